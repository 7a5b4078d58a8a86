//! The media types that an upload URL accepts. The type that the holder declares is never used.

use wcdn_config::MediaRange;
use wcdn_site::media_type::is_text;
use wcdn_store::files::media_type::for_name;

use crate::{refusal::Refusal, uploads::media::sniff};

const MAX_RANGES: usize = 20;
const MAX_RANGE_LEN: usize = 100;

const UNKNOWN_TYPE: &str = "application/octet-stream";

/// Validates media ranges, and returns them in lowercase.
pub(super) fn parse_ranges(ranges: &[String]) -> Result<Vec<String>, Refusal> {
    if ranges.len() > MAX_RANGES || ranges.iter().any(|range| range.len() > MAX_RANGE_LEN) {
        let problem = format!("must have at most {MAX_RANGES} entries of {MAX_RANGE_LEN} bytes");
        return Err(Refusal::invalid("types", problem));
    }
    let parse = |text: &String| match text.parse::<MediaRange>() {
        Ok(range) => Ok(range.to_string()),
        Err(error) => Err(Refusal::invalid("types", format!("has an {error}"))),
    };
    ranges.iter().map(parse).collect()
}

/// Returns the type with which to serve a file that starts with `prefix`.
///
/// # Errors
/// [`Refusal::MediaRefused`] if `ranges` do not allow it.
pub(super) fn served_type(ranges: &[String], prefix: &[u8], name: &str) -> Result<String, Refusal> {
    let detected = match sniff(prefix) {
        // Text in an encoding other than UTF-8.
        UNKNOWN_TYPE if !prefix.is_empty() && is_text(prefix) => "text/plain",
        detected => detected,
    };
    let served = for_name(detected, name);
    let served = served.split(';').next().unwrap_or_default();
    // The name tells kinds of text apart, but must not make arbitrary bytes pass as an image.
    let verified = if detected == UNKNOWN_TYPE { UNKNOWN_TYPE } else { served };
    let matches = |range: &String| range.parse::<MediaRange>().is_ok_and(|it| it.matches(verified));
    if !ranges.is_empty() && !ranges.iter().any(matches) {
        return Err(Refusal::MediaRefused { media: verified.to_owned() });
    }
    if can_run_scripts(served) && !ranges.iter().any(|range| range == served) {
        return Err(Refusal::MediaRefused { media: served.to_owned() });
    }
    Ok(served.to_owned())
}

fn can_run_scripts(essence: &str) -> bool {
    ["/html", "/xml", "+xml", "/xsl", "/javascript"].iter().any(|end| essence.ends_with(end))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_decides_the_type_and_scripts_need_an_exact_entry() {
        const PNG: &[u8] = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR";
        let cases: [(&str, &[u8], &str, Option<&str>); 11] = [
            ("image/*", PNG, "a.html", Some("image/png")),
            ("image/jpeg", PNG, "a.jpg", None),
            ("image/*", b"\x01\x02\x03", "a.jpg", None),
            ("image/*", b"hello", "a.jpg", None),
            ("image/*", b"", "a.jpg", None),
            ("image/*", b"<svg/>", "a.jpg", None),
            ("image/svg+xml", b"<svg/>", "a", Some("image/svg+xml")),
            ("", b"<html>", "a.txt", None),
            ("", b"hello", "a.html", None),
            ("", b"\x01\x02\x03", "a", Some(UNKNOWN_TYPE)),
            ("text/csv", b"caf\xe9,1\n", "a.csv", Some("text/csv")),
        ];
        for (ranges, content, name, expected) in cases {
            let ranges = Vec::from_iter(ranges.split_whitespace().map(str::to_owned));
            let served = served_type(&ranges, content, name).ok();
            assert_eq!(served.as_deref(), expected, "{ranges:?} {content:?} {name}");
        }
    }
}
