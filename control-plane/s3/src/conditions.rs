//! Conditional requests.

use std::time::{Duration, UNIX_EPOCH};

use http::HeaderMap;
use jiff::{Timestamp, fmt::rfc2822::DateTimeParser};
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};
use wcdn_store::s3::model::{Object, WriteConditions};

use crate::headers::{invalid, text};

/// Returns the conditions of PutObject, CopyObject or CompleteMultipartUpload on the object that they replace.
pub(crate) fn for_write(headers: &HeaderMap) -> WriteConditions {
    WriteConditions {
        if_match: etag_header(headers, "if-match").unwrap_or_default(),
        if_none_match: etag_header(headers, "if-none-match").unwrap_or_default(),
        ..WriteConditions::default()
    }
}

/// Returns the conditions of DeleteObject.
pub(crate) fn for_delete(headers: &HeaderMap) -> S3Result<WriteConditions> {
    const SIZE: &str = "x-amz-if-match-size";
    const TIME: &str = "x-amz-if-match-last-modified-time";
    let size = text(headers, SIZE)
        .map(|size| size.parse().map_err(|_| invalid(SIZE, &size, "a number of bytes")));
    let time = text(headers, TIME)
        .map(|time| parse_time(&time).ok_or_else(|| invalid(TIME, &time, "an HTTP date")));
    Ok(WriteConditions {
        if_size: size.transpose()?,
        if_modified_at_ms: time.transpose()?,
        ..for_write(headers)
    })
}

/// Evaluates the conditions of a read in the order of RFC 9110, and returns false if the client's copy is current.
///
/// `prefix` is empty for GET and HEAD, and `x-amz-copy-source-` for the source of a copy.
pub(crate) fn is_modified(headers: &HeaderMap, prefix: &str, object: &Object) -> S3Result<bool> {
    let matches = |name: &str| {
        let etags = etag_header(headers, &format!("{prefix}{name}"))?;
        Some(etags.iter().any(|etag| etag == "*" || *etag == object.details.etag))
    };
    // HTTP requires that an invalid date is ignored.
    let is_newer = |name: &str| {
        Some(object.modified_at_ms > parse_time(&text(headers, format!("{prefix}{name}"))?)?)
    };
    match (matches("if-match"), is_newer("if-unmodified-since")) {
        (Some(false), _) => return Err(failed(&format!("{prefix}if-match"))),
        (None, Some(true)) => return Err(failed(&format!("{prefix}if-unmodified-since"))),
        _ => {}
    }
    let is_other = matches("if-none-match").map(|is_same| !is_same);
    Ok(is_other.or_else(|| is_newer("if-modified-since")).unwrap_or(true))
}

/// Returns whether `If-Range` is absent or names the current object.
pub(crate) fn is_range_current(headers: &HeaderMap, object: &Object) -> bool {
    text(headers, "if-range").is_none_or(|validator| {
        validator.trim_matches('"') == object.details.etag
            || parse_time(&validator) == Some(object.modified_at_ms)
    })
}

/// Returns the error for a condition that does not hold.
pub(crate) fn failed(condition: &str) -> S3Error {
    S3Code::PreconditionFailed.error(format!("the object does not meet the condition {condition}"))
}

/// Splits a list of ETags and removes their quotes. The result is never empty.
pub(crate) fn parse_etags(list: &str) -> Vec<String> {
    let unquote = |etag: &str| etag.trim().trim_start_matches("W/").trim_matches('"').to_owned();
    list.split(',').map(unquote).collect()
}

/// Parses an HTTP date or an ISO 8601 time into Unix milliseconds, rounded down to a second. Times before 1970 become 0.
pub(crate) fn parse_time(text: &str) -> Option<u64> {
    let seconds = match httpdate::parse_http_date(text) {
        Ok(time) => time.duration_since(UNIX_EPOCH).ok()?.as_secs(),
        Err(_) => {
            let lenient = DateTimeParser::new().relaxed_weekday(true);
            let time = lenient.parse_timestamp(text).or_else(|_| text.parse::<Timestamp>()).ok()?;
            u64::try_from(time.as_second()).unwrap_or(0)
        }
    };
    Some(seconds * 1000)
}

/// Formats Unix milliseconds as an HTTP date.
pub(crate) fn format_time(unix_ms: u64) -> String {
    httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_millis(unix_ms))
}

fn etag_header(headers: &HeaderMap, name: &str) -> Option<Vec<String>> {
    text(headers, name).filter(|list| !list.is_empty()).map(|list| parse_etags(&list))
}
