//! Names and parsers of the tus headers.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{
    HeaderMap, HeaderName, HeaderValue,
    header::{CONTENT_LENGTH, CONTENT_TYPE, TRANSFER_ENCODING},
};
use jiff::{Timestamp, fmt::rfc2822::DateTimePrinter};
use wcdn_core::{refusal::Refusal, uploads::Checksum};

use crate::server::error::Problem;

pub(super) const TUS_RESUMABLE: HeaderName = HeaderName::from_static("tus-resumable");
pub(crate) const TUS_VERSION: HeaderName = HeaderName::from_static("tus-version");
pub(crate) const TUS_EXTENSION: HeaderName = HeaderName::from_static("tus-extension");
pub(crate) const TUS_MAX_SIZE: HeaderName = HeaderName::from_static("tus-max-size");
pub(crate) const TUS_CHECKSUM_ALGORITHM: HeaderName =
    HeaderName::from_static("tus-checksum-algorithm");
pub(crate) const UPLOAD_CONCAT: HeaderName = HeaderName::from_static("upload-concat");
pub(super) const UPLOAD_DEFER_LENGTH: HeaderName = HeaderName::from_static("upload-defer-length");
pub(super) const UPLOAD_EXPIRES: HeaderName = HeaderName::from_static("upload-expires");
pub(crate) const UPLOAD_LENGTH: HeaderName = HeaderName::from_static("upload-length");
pub(super) const UPLOAD_METADATA: HeaderName = HeaderName::from_static("upload-metadata");
pub(super) const UPLOAD_OFFSET: HeaderName = HeaderName::from_static("upload-offset");
const UPLOAD_CHECKSUM: HeaderName = HeaderName::from_static("upload-checksum");

/// The supported protocol version.
pub(crate) const VERSION: HeaderValue = HeaderValue::from_static("1.0.0");

/// The content type of upload data.
pub(super) const UPLOAD_CONTENT_TYPE: &str = "application/offset+octet-stream";

/// An upload's role in the concatenation extension.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ConcatRole {
    /// A standalone upload.
    None,
    /// A part of a later concatenation.
    Partial,
    /// The concatenation of the uploads with these IDs.
    Final(Vec<String>),
}

/// # Errors
/// If `Tus-Resumable` is missing or names another version.
pub(crate) fn check_version(headers: &HeaderMap) -> Result<(), Problem> {
    if headers.get(TUS_RESUMABLE) == Some(&VERSION) {
        return Ok(());
    }
    let message = "this endpoint uses tus 1.0.0 and requires the header Tus-Resumable: 1.0.0; \
                   for a plain upload, use POST /api/v1/files"
        .to_owned();
    Err(Problem::PreconditionFailed { message })
}

/// Returns a header as text, or an empty string if it is absent.
pub(super) fn header_text<'a>(
    headers: &'a HeaderMap,
    name: &HeaderName,
) -> Result<&'a str, Refusal> {
    let Some(value) = headers.get(name) else { return Ok("") };
    value.to_str().map_err(|_| Refusal::invalid(name.as_str(), "must contain only printable ASCII"))
}

/// Parses an optional numeric header.
pub(crate) fn parse_u64_header(
    headers: &HeaderMap,
    name: &HeaderName,
) -> Result<Option<u64>, Refusal> {
    let text = header_text(headers, name)?;
    if text.is_empty() {
        return Ok(None);
    }
    let is_number = text.bytes().all(|byte| byte.is_ascii_digit());
    let number = text.parse().ok().filter(|_| is_number);
    let truncated: String = text.chars().take(40).collect();
    let invalid =
        || Refusal::invalid(name.as_str(), format!("is {truncated:?}; expected a number of bytes"));
    number.map(Some).ok_or_else(invalid)
}

/// Returns the length of a new upload, or `None` if it is deferred.
pub(super) fn parse_upload_length(headers: &HeaderMap) -> Result<Option<u64>, Refusal> {
    match (parse_u64_header(headers, &UPLOAD_LENGTH)?, header_text(headers, &UPLOAD_DEFER_LENGTH)?)
    {
        (Some(length), "") => Ok(Some(length)),
        (None, "1") => Ok(None),
        _ => {
            let problem =
                "is missing; send it, or send Upload-Defer-Length: 1 if the size is not known yet";
            Err(Refusal::invalid("Upload-Length", problem))
        }
    }
}

/// Parses `Upload-Concat`.
pub(super) fn parse_upload_concat(headers: &HeaderMap) -> Result<ConcatRole, Refusal> {
    let text = header_text(headers, &UPLOAD_CONCAT)?;
    let invalid =
        || Refusal::invalid("Upload-Concat", "must be \"partial\" or \"final;URL URL …\"");
    match text.split_once(';') {
        None if text.is_empty() => Ok(ConcatRole::None),
        None if text == "partial" => Ok(ConcatRole::Partial),
        Some(("final", urls)) => {
            // The last path segment is the ID, in both absolute and relative URLs.
            let id =
                |url: &str| url.trim_end_matches('/').rsplit('/').next().unwrap_or("").to_owned();
            let ids: Vec<String> = urls.split_whitespace().map(id).collect();
            if ids.is_empty() { Err(invalid()) } else { Ok(ConcatRole::Final(ids)) }
        }
        _ => Err(invalid()),
    }
}

/// Parses the optional `Upload-Checksum`.
pub(crate) fn parse_upload_checksum(headers: &HeaderMap) -> Result<Option<Checksum>, Refusal> {
    let text = header_text(headers, &UPLOAD_CHECKSUM)?;
    if text.is_empty() {
        return Ok(None);
    }
    let checksum = text.split_once(' ').and_then(|(algorithm, digest)| {
        Checksum::new(algorithm, STANDARD.decode(digest.trim()).ok()?)
    });
    let invalid = || {
        let problem =
            format!("must be one of {}, followed by a base64 checksum", Checksum::ALGORITHMS);
        Refusal::invalid("Upload-Checksum", problem)
    };
    checksum.map(Some).ok_or_else(invalid)
}

/// Whether the request body is upload data.
///
/// # Errors
/// If there is a body of another content type.
pub(crate) fn has_upload_body(headers: &HeaderMap) -> Result<bool, Problem> {
    let content_type = header_text(headers, &CONTENT_TYPE)?.split(';').next().unwrap_or_default();
    if content_type.trim().eq_ignore_ascii_case(UPLOAD_CONTENT_TYPE) {
        return Ok(true);
    }
    let is_empty = headers.get(CONTENT_LENGTH).is_none_or(|length| length == "0");
    match is_empty && !headers.contains_key(TRANSFER_ENCODING) {
        true => Ok(false),
        false => Err(Problem::MediaType { wanted: UPLOAD_CONTENT_TYPE }),
    }
}

/// Formats Unix time in milliseconds as an HTTP date.
pub(super) fn format_http_date(unix_ms: u64) -> Option<HeaderValue> {
    let time = Timestamp::from_millisecond(i64::try_from(unix_ms).ok()?).ok()?;
    HeaderValue::try_from(DateTimePrinter::new().timestamp_to_rfc9110_string(&time).ok()?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(name: HeaderName, text: &str) -> HeaderMap {
        HeaderMap::from_iter([(name, text.parse().unwrap())])
    }

    #[test]
    fn numeric_header_accepts_only_digits() {
        let read = |text: &str| parse_u64_header(&with(UPLOAD_OFFSET, text), &UPLOAD_OFFSET);
        assert_eq!(read("18446744073709551615").unwrap(), Some(u64::MAX));
        assert_eq!(read("").unwrap(), None);
        for wrong in ["-1", "+1", "1.0", "0x1", "18446744073709551616", "1 "] {
            assert!(read(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn upload_length_is_known_or_deferred() {
        assert_eq!(parse_upload_length(&with(UPLOAD_LENGTH, "5")).unwrap(), Some(5));
        assert_eq!(parse_upload_length(&with(UPLOAD_DEFER_LENGTH, "1")).unwrap(), None);
        assert!(parse_upload_length(&with(UPLOAD_DEFER_LENGTH, "2")).is_err());
        assert!(parse_upload_length(&HeaderMap::new()).is_err());
    }

    #[test]
    fn parts_are_named_by_absolute_urls_or_others() {
        let read = |text: &str| parse_upload_concat(&with(UPLOAD_CONCAT, text));
        let parts = ConcatRole::Final(vec!["a".to_owned(), "b".to_owned()]);
        assert_eq!(
            read("final;https://x.example/api/v1/uploads/a /api/v1/uploads/b").unwrap(),
            parts
        );
        assert_eq!(read("partial").unwrap(), ConcatRole::Partial);
        assert_eq!(parse_upload_concat(&HeaderMap::new()).unwrap(), ConcatRole::None);
        assert!(read("final;").is_err() && read("last;a").is_err());
    }

    #[test]
    fn time_is_formatted_as_an_http_date() {
        assert_eq!(format_http_date(784_111_777_000).unwrap(), "Sun, 06 Nov 1994 08:49:37 GMT");
    }
}
