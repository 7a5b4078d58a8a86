//! Reads image options from a URL's query, as pages write them.
//!
//! An option that goes unnoticed gives the viewer the original with its metadata, so common mistakes are accepted.

use std::num::NonZeroU32;

use percent_encoding::percent_decode_str;

use super::{ImageOptions, ImageParameter, InvalidImageOption};

/// The image options in a query.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ImageQuery {
    /// The last valid value of each option.
    pub options: ImageOptions,
    /// For each parameter, its last value if that is invalid.
    invalid: [Option<InvalidValue>; ImageParameter::ALL.len()],
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct InvalidValue {
    error: InvalidImageOption,
    is_fatal: bool,
}

impl ImageQuery {
    /// Parses a query without its `?`. Returns `None` if it has no image option.
    pub fn parse(query: &str) -> Option<Self> {
        let mut parsed: Option<Self> = None;
        for segment in query.split('&') {
            // Pages append `?width=64` to URLs that already have a query.
            for (index, pair) in segment.split('?').enumerate() {
                let Some((name, value)) = pair.split_once('=') else { continue };
                let Some(parameter) = parameter_named(name) else { continue };
                let is_fatal = index == 0 && matches!(name, "width" | "format");
                let parsed = parsed.get_or_insert_default();
                let error = set_option(&mut parsed.options, parameter, value).err();
                parsed.invalid[parameter as usize] =
                    error.map(|error| InvalidValue { error, is_fatal });
            }
        }
        let mut parsed = parsed?;
        if let Err(error) = parsed.options.check_fit() {
            let invalid = &mut parsed.invalid[ImageParameter::Fit as usize];
            invalid.get_or_insert(InvalidValue { error, is_fatal: false });
        }
        Some(parsed)
    }

    /// Adds the image options in `query` to `location`, the target of a redirect, unless that has its own.
    pub fn carry_over(query: &str, location: &mut String) {
        let end = location.find('#').unwrap_or(location.len());
        let own_query = location.split_at(end).0.split_once('?').map(|(_, query)| query);
        let pairs: Vec<_> = query.split('&').filter(|pair| Self::parse(pair).is_some()).collect();
        if pairs.is_empty() || own_query.and_then(Self::parse).is_some() {
            return;
        }
        let separator = if own_query.is_some() { '&' } else { '?' };
        location.insert_str(end, &format!("{separator}{}", pairs.join("&")));
    }

    /// Returns the first option whose value is invalid.
    pub fn invalid(&self) -> Option<&InvalidImageOption> {
        self.invalid.iter().flatten().map(|invalid| &invalid.error).next()
    }

    /// Returns an invalid `width` or `format` with exactly that name. Other invalid options must not fail a request by
    /// default, because URLs that have them worked while edges did not read them.
    pub fn fatal(&self) -> Option<&InvalidImageOption> {
        self.invalid.iter().flatten().find(|invalid| invalid.is_fatal).map(|it| &it.error)
    }
}

fn parameter_named(mut name: &str) -> Option<ImageParameter> {
    // A URL that was escaped for HTML once too often has `&amp;` between its parameters.
    while let Some(rest) = name.strip_prefix("amp;").or_else(|| name.strip_prefix("amp%3B")) {
        name = rest;
    }
    ImageParameter::ALL.into_iter().find(|parameter| parameter.as_str().eq_ignore_ascii_case(name))
}

/// Sets one option. An empty value selects its default, and an invalid one changes nothing.
fn set_option(
    options: &mut ImageOptions,
    parameter: ImageParameter,
    encoded: &str,
) -> Result<(), InvalidImageOption> {
    let decoded = percent_decode_str(encoded).decode_utf8_lossy();
    let value = Some(decoded.trim_matches([' ', '+'])).filter(|value| !value.is_empty());
    let pixels = || value.map_or(Ok(None), |value| parse_pixels(parameter, value));
    match parameter {
        ImageParameter::Width => options.width = pixels()?,
        ImageParameter::Height => options.height = pixels()?,
        ImageParameter::Fit => options.fit = value.map(str::parse).transpose()?.unwrap_or_default(),
        ImageParameter::Format => options.format = value.map(str::parse).transpose()?,
    }
    Ok(())
}

/// Accepts CSS's `auto` and `px`. Rounds fractions up, because pages multiply a size by `devicePixelRatio`.
fn parse_pixels(
    parameter: ImageParameter,
    text: &str,
) -> Result<Option<NonZeroU32>, InvalidImageOption> {
    if text.eq_ignore_ascii_case("auto") {
        return Ok(None);
    }
    let number = match text.split_at_checked(text.len().saturating_sub(2)) {
        Some((number, unit)) if unit.eq_ignore_ascii_case("px") => number,
        _ => text,
    };
    let pixels = number.parse::<f64>().ok().filter(|pixels| pixels.is_finite() && *pixels > 0.0);
    let pixels = pixels.ok_or_else(|| parameter.invalid(text))?;
    #[allow(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "it saturates")]
    let pixels = pixels.ceil() as u32;
    Ok(NonZeroU32::new(pixels))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn options(field: &str) -> ImageOptions {
        ImageOptions::from_token_field(field).unwrap()
    }

    #[test]
    fn options_are_read_as_pages_write_them() {
        for (query, expected) in [
            ("width=128&height=96&fit=cover&format=webp", "i_w128_h96_cover_webp"),
            ("width=412.5&height=256.0", "i_w413_h256"),
            ("width=0.1", "i_w1"),
            ("width=1e30", "i_w4294967295"),
            ("width=256px&height=100PX", "i_w256_h100"),
            ("width=256&height=auto", "i_w256"),
            ("width=%20256+&format=%77ebp", "i_w256_webp"),
            ("v=2&amp;width=64&amp;amp;height=32&amp%3Bfit=cover", "i_w64_h32_cover"),
            ("v=2?width=64", "i_w64"),
            ("Width=64&HEIGHT=32&FIT=Cover&format=JPG", "i_w64_h32_cover_jpeg"),
            ("width=64&width=128", "i_w128"),
            ("width=wide&width=128", "i_w128"),
            ("width=64&width=", "i"),
            ("height=&fit=&format=", "i"),
        ] {
            let parsed = ImageQuery::parse(query).expect(query);
            assert_eq!(parsed.options, options(expected), "{query}");
            assert_eq!(parsed.invalid(), None, "{query}");
        }
        for query in ["", "maxwidth=5", "width", "w=64", "filename=width%3D5"] {
            assert_eq!(ImageQuery::parse(query), None, "{query}");
        }
    }

    #[test]
    fn only_an_exact_width_or_format_is_fatal() {
        for (query, expected, parameter, is_fatal) in [
            ("width=0", "i", "width", true),
            ("width=-1", "i", "width", true),
            ("width=NaN", "i", "width", true),
            ("width=Infinity", "i", "width", true),
            ("width=px", "i", "width", true),
            ("height=x&format=avif", "i", "height", true),
            ("width=64&height=undefined", "i_w64", "height", false),
            ("width=64&height=0", "i_w64", "height", false),
            ("width=64&fit=fill", "i_w64", "fit", false),
            ("width=64&amp;format=avif", "i_w64", "format", false),
            ("width=64&Width=100%25", "i_w64", "width", false),
            ("next=/a?format=xml", "i", "format", false),
        ] {
            let parsed = ImageQuery::parse(query).expect(query);
            assert_eq!(parsed.options, options(expected), "{query}");
            assert_eq!(parsed.invalid().expect(query).parameter.as_str(), parameter, "{query}");
            assert_eq!(parsed.fatal().is_some(), is_fatal, "{query}");
        }
    }

    #[test]
    fn an_error_quotes_the_value_without_control_characters() {
        let parsed = ImageQuery::parse("fit=%1B[2J").unwrap();
        let message = parsed.invalid().unwrap().to_string();
        assert_eq!(
            message,
            r#"invalid fit "\u{1b}[2J"; use contain, or cover with a width and a height"#
        );
    }

    #[test]
    fn a_crop_without_both_sides_is_reported_but_not_fatal() {
        for (query, is_invalid) in
            [("width=64&fit=cover", true), ("fit=cover&width=64&height=64", false)]
        {
            let parsed = ImageQuery::parse(query).unwrap();
            assert_eq!((parsed.invalid().is_some(), parsed.fatal()), (is_invalid, None), "{query}");
        }
    }

    #[test]
    fn a_redirect_keeps_image_options() {
        for (query, location, expected) in [
            ("v=2&width=64&fit=cover", "/a.jpg", "/a.jpg?width=64&fit=cover"),
            ("width=64", "/a.jpg?v=3#top", "/a.jpg?v=3&width=64#top"),
            ("width=64", "/a.jpg?height=9", "/a.jpg?height=9"),
            ("v=2", "/a.jpg", "/a.jpg"),
        ] {
            let mut location = location.to_owned();
            ImageQuery::carry_over(query, &mut location);
            assert_eq!(location, expected);
        }
    }

    proptest! {
        #[test]
        fn a_valid_width_at_the_end_always_applies(
            start in "(width=|height=|fit=|amp;|px|%[0-9A-F]{2}|[&?]|.){0,8}",
        ) {
            let parsed = ImageQuery::parse(&format!("{start}&width=64")).unwrap();
            prop_assert_eq!(parsed.options.width, NonZeroU32::new(64));
        }
    }
}
