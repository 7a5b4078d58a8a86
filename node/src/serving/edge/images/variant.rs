//! The query parameters `width` and `format`, and the variant that they select.

use std::io::Write as _;

use bytes::Bytes;
use http::{HeaderMap, HeaderValue, header::ACCEPT};
use wcdn_resize::{Job, PIPELINE_VERSION, Target};

use crate::{
    content::etag,
    edge::error::{Code, ServeError},
};

/// The output formats. Their indexes appear in the peer protocol, in the disk cache and in `ETag` values.
const TARGETS: [Target; 5] =
    [Target::Source, Target::Jpeg, Target::Png, Target::Webp, Target::JpegOrPng];

/// Separates the source's `ETag` from the variant's suffix. No content ID contains it.
const ETAG_SEPARATOR: u8 = b'~';

/// One of the configured widths, in one format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) struct Variant {
    pub(in crate::edge) width: u16,
    /// The index in [`TARGETS`].
    pub(in crate::edge) format: u8,
    width_index: u8,
}

/// The variant that a request selects.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::edge) struct ImageOptions {
    pub(in crate::edge) variant: Variant,
    pub(in crate::edge) varies_by_accept: bool,
}

impl Variant {
    /// Returns `None` unless `width` is one of `widths`, and the format exists.
    pub(in crate::edge) fn new(widths: &[u32], width: u32, format: usize) -> Option<Self> {
        let width_index = widths.iter().position(|it| *it == width)?;
        Some(Self {
            width: u16::try_from(width).ok()?,
            format: u8::try_from(format).ok().filter(|_| format < TARGETS.len())?,
            width_index: u8::try_from(width_index).ok()?,
        })
    }

    /// Returns a number that identifies the variant as long as the configured widths stay the same.
    pub(super) fn number(self) -> u8 {
        (self.format << 4) | self.width_index
    }

    pub(in crate::edge) fn job(self) -> Job {
        Job { width: self.width.into(), target: TARGETS[usize::from(self.format)] }
    }

    /// Returns the variant's `ETag`. It is weak, because encoders can produce different bytes on different CPUs.
    pub(in crate::edge) fn etag(self, source: &HeaderValue) -> HeaderValue {
        let Some(unclosed) = source.as_bytes().strip_suffix(b"\"") else { return etag::NONE };
        let mut text = Vec::with_capacity(unclosed.len() + 20);
        text.extend_from_slice(b"W/");
        text.extend_from_slice(unclosed);
        text.push(ETAG_SEPARATOR);
        write!(text, "w{}f{}v{PIPELINE_VERSION}\"", self.width, self.format)
            .expect("the buffer grows");
        HeaderValue::from_maybe_shared(Bytes::from(text)).expect("the suffix is visible ASCII")
    }
}

/// Returns whether [`Variant::etag`] derived `etag` from `source`.
pub(in crate::edge) fn is_derived_etag(etag: &HeaderValue, source: &HeaderValue) -> bool {
    let unclosed = source.as_bytes().strip_suffix(b"\"").unwrap_or_default();
    let suffix = etag.as_bytes().strip_prefix(b"W/").and_then(|it| it.strip_prefix(unclosed));
    suffix.is_some_and(|suffix| suffix.starts_with(&[ETAG_SEPARATOR]))
}

impl ImageOptions {
    /// Parses a query. Returns `None` if it has neither parameter.
    pub(in crate::edge) fn parse(
        query: &str,
        headers: &HeaderMap,
        widths: &[u32],
    ) -> Result<Option<Self>, ServeError> {
        let mut width = None;
        let mut format = None;
        for pair in query.split('&') {
            width = pair.strip_prefix("width=").or(width);
            format = pair.strip_prefix("format=").or(format);
        }
        if width.is_none() && format.is_none() {
            return Ok(None);
        }
        // An empty value selects the default. It still gives a variant, which has no metadata.
        let requested = parse_width(width.unwrap_or_default())?;
        let format = format.unwrap_or_default();
        let is = |name: &str| format.eq_ignore_ascii_case(name);
        let target = match format {
            "" => Target::Source,
            _ if is("auto") && accepts_webp(headers) => Target::Webp,
            _ if is("auto") => Target::JpegOrPng,
            _ if is("webp") => Target::Webp,
            _ if is("jpeg") || is("jpg") => Target::Jpeg,
            _ if is("png") => Target::Png,
            other => return Err(invalid("format", other, "auto, webp, jpeg or png")),
        };
        let width = widths.iter().find(|width| f64::from(**width) >= requested).or(widths.last());
        let index = TARGETS.iter().position(|it| *it == target);
        let variant =
            width.zip(index).and_then(|(width, index)| Variant::new(widths, *width, index));
        Ok(variant.map(|variant| Self { variant, varies_by_accept: is("auto") }))
    }
}

/// Accepts fractions, because pages multiply a width by `devicePixelRatio`.
fn parse_width(text: &str) -> Result<f64, ServeError> {
    if text.is_empty() {
        return Ok(f64::MAX);
    }
    let width = text.parse::<f64>().ok().filter(|width| width.is_finite() && *width > 0.0);
    width.ok_or_else(|| invalid("width", text, "a positive number of pixels"))
}

fn invalid(name: &str, value: &str, expected: &str) -> ServeError {
    let message = format!("invalid {name} \"{value:.32}\"; use {expected}");
    ServeError::new(Code::InvalidImageOptions, message)
}

/// Returns whether `Accept` lists WebP. Wildcards do not count, because clients without a decoder send them too.
fn accepts_webp(headers: &HeaderMap) -> bool {
    let lines = headers.get_all(ACCEPT).iter();
    lines.flat_map(|line| line.as_bytes().split(|byte| *byte == b',')).any(|range| {
        let mut fields = range.split(|byte| *byte == b';').map(<[u8]>::trim_ascii);
        fields.next().is_some_and(|media| media.eq_ignore_ascii_case(b"image/webp"))
            && !fields.any(is_zero_weight)
    })
}

fn is_zero_weight(parameter: &[u8]) -> bool {
    let decimals = parameter.strip_prefix(b"q=0");
    decimals.is_some_and(|decimals| decimals.iter().all(|byte| b".0".contains(byte)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const WIDTHS: [u32; 2] = [64, 256];

    fn parse(query: &str, accept: &'static str) -> Result<Option<Job>, ServeError> {
        let headers = HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(accept))]);
        Ok(ImageOptions::parse(query, &headers, &WIDTHS)?.map(|it| it.variant.job()))
    }

    #[test]
    fn widths_round_up_and_auto_follows_accept() {
        for (query, accept, width, target) in [
            ("width=64", "image/webp", 64, Target::Source),
            ("width=64.0&format=JPEG", "", 64, Target::Jpeg),
            ("width=64.25&format=", "", 256, Target::Source),
            ("width=", "", 256, Target::Source),
            ("v=2&width=65&format=png", "", 256, Target::Png),
            ("width=9000&format=auto", "image/*", 256, Target::JpegOrPng),
            ("format=auto", "image/avif, image/webp;q=0.5", 256, Target::Webp),
            ("format=auto", "image/webp; q=0.0", 256, Target::JpegOrPng),
        ] {
            assert_eq!(parse(query, accept), Ok(Some(Job { width, target })), "{query} {accept}");
        }
        assert_eq!(parse("maxwidth=5", ""), Ok(None));
        for query in ["width=0", "width=NaN", "width=Infinity", "width=-1", "format=avif"] {
            assert_eq!(parse(query, "").unwrap_err().code(), Code::InvalidImageOptions);
        }
    }

    #[test]
    fn an_etag_belongs_to_exactly_one_source() {
        let derived = Variant::new(&WIDTHS, 64, 0).unwrap().etag(&etag::etag(&"id.1"));
        assert!(is_derived_etag(&derived, &etag::etag(&"id.1")));
        assert!(!is_derived_etag(&derived, &etag::etag(&"id")));
    }

    proptest! {
        #[test]
        fn only_configured_widths_are_selected(query in "(width=|format=|auto|[0-9]{1,11}|&|.){0,6}") {
            if let Ok(Some(job)) = parse(&query, "") {
                prop_assert!(WIDTHS.contains(&job.width));
            }
        }
    }
}
