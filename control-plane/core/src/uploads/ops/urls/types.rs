//! The media types that an upload URL accepts. The type that the holder declares is never used.

use wcdn_config::MediaRange;
use wcdn_site::media_type::canonical;
use wcdn_store::files::media_type::for_name;

use super::formats::{UNKNOWN_TYPE, audio_alternative, detect, is_form};
use crate::refusal::Refusal;

const MAX_RANGES: usize = 20;
const MAX_RANGE_LEN: usize = 100;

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
/// [`Refusal::UploadUrlType`] if `ranges` do not allow it, and [`Refusal::UploadUrlForm`].
pub(super) fn served_type(ranges: &[String], prefix: &[u8], name: &str) -> Result<String, Refusal> {
    // A client can send a form under any `Content-Type`.
    if is_form(prefix) {
        return Err(Refusal::UploadUrlForm);
    }
    let detected = detect(prefix);
    let served = for_name(detected, name);
    let served = served.split(';').next().unwrap_or_default();
    // The name tells kinds of text apart, but must not make arbitrary bytes pass as an image.
    let verified = if detected == UNKNOWN_TYPE { UNKNOWN_TYPE } else { served };
    if !allows(ranges, verified) {
        if let Some(audio) = audio_alternative(detected, prefix).filter(|it| allows(ranges, it)) {
            return Ok(audio.to_owned());
        }
        let cause = match verified {
            _ if prefix.is_empty() => "the file is empty".to_owned(),
            UNKNOWN_TYPE => "the file's format is not recognized".to_owned(),
            media => format!("the file's type is {media}"),
        };
        return Err(type_refusal(&cause, ranges));
    }
    if can_run_scripts(served) && !ranges.iter().any(|range| range == served) {
        let cause = format!("the file's type, {served}, can run scripts and needs an exact entry");
        return Err(type_refusal(&cause, ranges));
    }
    Ok(served.to_owned())
}

fn allows(ranges: &[String], media: &str) -> bool {
    let mut parsed = ranges.iter().filter_map(|range| canonical(range).parse::<MediaRange>().ok());
    ranges.is_empty() || parsed.any(|range| range.matches(media))
}

fn type_refusal(cause: &str, ranges: &[String]) -> Refusal {
    let allowed = match ranges {
        [] => "any type except HTML, SVG, XML and JavaScript".to_owned(),
        _ => ranges.join(", "),
    };
    Refusal::UploadUrlType { problem: format!("{cause}; this upload URL allows {allowed}") }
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

    #[test]
    fn aliases_and_containers_match_their_standard_types() {
        let ogg = |codec: &[u8]| [b"OggS".as_slice(), &[0; 24], codec].concat();
        let webm = |codec: &[u8]| [b"\x1aE\xdf\xa3\x9fB\x82\x84webm".as_slice(), codec].concat();
        let iso = |brands: &[u8]| [b"\0\0\0\x14ftyp".as_slice(), brands].concat();
        let packets = |start: &[u8]| [start, &[0; 187]].concat().repeat(4);
        for (range, mut content, expected) in [
            ("image/jpg", b"\xff\xd8\xff\xe0".to_vec(), Some("image/jpeg")),
            ("image/heic", iso(b"heix\0\0\0\0mif1"), Some("image/heif")),
            ("audio/wav", b"RIFF\0\0\0\0WAVE".to_vec(), Some("audio/wav")),
            ("audio/flac", b"fLaC".to_vec(), Some("audio/flac")),
            ("audio/mp3", b"\xff\xe3".to_vec(), Some("audio/mpeg")),
            ("audio/x-m4a", iso(b"M4A "), Some("audio/mp4")),
            ("audio/ogg", ogg(b"OpusHead"), Some("audio/ogg")),
            ("audio/*", webm(b"\x86\x86A_OPUS"), Some("audio/webm")),
            ("audio/*", webm(b"\x86\x85V_VP9"), None),
            ("audio/*", iso(b"isom"), Some("audio/mp4")),
            ("audio/*", iso(b"isom\0\0\0\0iso2hdlr\0\0\0\0\0\0\0\0vide"), None),
            ("video/*", ogg(b"\x80theora"), Some("video/ogg")),
            ("video/*", iso(b"3gp4\0\0\0\0isom"), Some("video/3gpp")),
            ("video/*", iso(b"XAVC"), Some("video/mp4")),
            ("video/*", iso(b"abcd\0\0\0\0iso8"), Some("video/mp4")),
            ("video/*", iso(b"crx \0\0\0\0isom"), None),
            ("video/*", packets(b"G"), Some("video/mp2t")),
            ("video/*", packets(b"\0\0\0\0G"), Some("video/mp2t")),
            ("video/*", packets(b"<br>G"), None),
            ("video/*", vec![b'G'; 600], None),
        ] {
            content.resize(600, 0);
            let served = served_type(&[range.to_owned()], &content, "a.html").ok();
            assert_eq!(served.as_deref(), expected, "{range} {:?}", &content[..40]);
        }
    }

    #[test]
    fn a_rejection_gives_the_cause_and_the_allowed_types() {
        let ranges = ["image/*", "video/mp4"].map(str::to_owned);
        let message = served_type(&ranges, b"", "a").unwrap_err().message();
        assert_eq!(message, "the file is empty; this upload URL allows image/*, video/mp4");
    }
}
