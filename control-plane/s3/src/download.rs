//! GetObject and HeadObject.

use std::ops::Range;

use axum::{body::Body, response::Response};
use http::{
    HeaderMap, HeaderName, Method, StatusCode,
    header::{
        ACCEPT_RANGES, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_SECURITY_POLICY, CONTENT_TYPE,
        LAST_MODIFIED, RANGE,
    },
    request::Parts,
};
use wcdn_core::s3::{
    api::S3Api,
    error::{S3Code, S3Result},
    objects,
};
use wcdn_store::{
    s3::model::{Object, ObjectChecksum},
    vaults::model::Vault,
};

use crate::{
    conditions,
    headers::{self, METADATA_PREFIX, STORED_HEADERS},
    lifecycle::ActiveRules,
    request::{Query, S3Request, check_version},
    response::{self, set_header},
    tag_set::TagSet,
};

/// The stored headers that a 304 response repeats.
const CACHE_HEADERS: [&str; 2] = ["cache-control", "expires"];

/// How often a read restarts because an overwrite removed the bytes before the first one was sent.
const MAX_OVERWRITE_RETRIES: u32 = 4;

/// The bytes that a request selects.
#[derive(Debug, PartialEq, Eq)]
enum Selection {
    Whole,
    Range(Range<u64>),
    /// A part, with its index from 0. An object from a single upload is its own only part.
    Part(usize, Range<u64>),
    Unsatisfiable,
}

/// Handles GetObject and HeadObject.
pub(crate) async fn get_object(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, query, key, caller, .. } = request;
    check_version(query.get("versionId"))?;
    objects::check_restriction(&services.s3, &vault, parts.method == Method::GET).await?;
    let mut object = match parts.method == Method::GET {
        true => objects::find_for_read(&services.s3, &vault, &key).await?,
        false => objects::head(&services.s3, &vault, &key).await?,
    };
    let mut retries = 0..MAX_OVERWRITE_RETRIES;
    loop {
        match respond(&services.s3, &vault, &object, &parts, &query, &caller.request_id).await {
            Err(error) if error.code == S3Code::ServiceUnavailable && retries.next().is_some() => {
                let current = objects::find_for_read(&services.s3, &vault, &key).await?;
                if current == object {
                    return Err(error);
                }
                object = current;
            }
            result => return result,
        }
    }
}

async fn respond(
    s3: &S3Api,
    vault: &Vault,
    object: &Object,
    parts: &Parts,
    query: &Query,
    request_id: &str,
) -> S3Result<Response> {
    let (mut response, range) = response_head(object, parts, query, request_id)?;
    let Some(range) = range else { return Ok(response) };
    set_metadata(&mut response, object);
    let rules = ActiveRules::load(s3, vault).await?;
    rules.set_header(&mut response, &object.key, object.modified_at_ms);
    if parts.method == Method::GET {
        let bytes = objects::serve(s3, vault, object, range).await?;
        *response.body_mut() = Body::from_stream(bytes);
    }
    Ok(response)
}

/// Evaluates the conditions and the range of a signed or unsigned read. Returns the response, and for 200 and 206 the bytes that it
/// describes.
pub(crate) fn response_head(
    object: &Object,
    parts: &Parts,
    query: &Query,
    request_id: &str,
) -> S3Result<(Response, Option<Range<u64>>)> {
    let mut response = response::empty(StatusCode::OK);
    response::set_etag(&mut response, &object.details.etag);
    set_header(&mut response, LAST_MODIFIED, &conditions::format_time(object.modified_at_ms));
    if !conditions::is_modified(&parts.headers, "", object)? {
        *response.status_mut() = StatusCode::NOT_MODIFIED;
        set_stored_headers(&mut response, &CACHE_HEADERS, object, query);
        return Ok((response, None));
    }
    let selection = select(&parts.headers, query, object)?;
    let range = match &selection {
        Selection::Whole => 0..object.size,
        Selection::Range(range) | Selection::Part(_, range) => range.clone(),
        Selection::Unsatisfiable => return Ok((unsatisfiable(object.size, request_id), None)),
    };
    if selection != Selection::Whole && !range.is_empty() {
        *response.status_mut() = StatusCode::PARTIAL_CONTENT;
        let content_range = format!("bytes {}-{}/{}", range.start, range.end - 1, object.size);
        set_header(&mut response, CONTENT_RANGE, &content_range);
    }
    response.headers_mut().insert(CONTENT_LENGTH, (range.end - range.start).into());
    if matches!(selection, Selection::Part(..)) && !object.details.parts.is_empty() {
        response.headers_mut().insert("x-amz-mp-parts-count", object.details.parts.len().into());
    }
    let checksum_mode = headers::text(&parts.headers, "x-amz-checksum-mode");
    if checksum_mode.is_some_and(|mode| mode.eq_ignore_ascii_case("ENABLED")) {
        set_checksum(&mut response, object, &selection);
    }
    describe(&mut response, object, query);
    Ok((response, Some(range)))
}

fn select(headers: &HeaderMap, query: &Query, object: &Object) -> S3Result<Selection> {
    match (query.number("partNumber")?, headers::text(headers, RANGE)) {
        (Some(_), Some(_)) => {
            Err(S3Code::InvalidRequest.error("send either Range or partNumber, not both"))
        }
        (Some(number), None) => select_part(number, object),
        (None, Some(range)) if conditions::is_range_current(headers, object) => {
            Ok(select_range(&range, object.size).unwrap_or(Selection::Whole))
        }
        (None, _) => Ok(Selection::Whole),
    }
}

fn select_part(number: u32, object: &Object) -> S3Result<Selection> {
    if !(1..=10_000).contains(&number) {
        let expected = "an integer from 1 to 10000";
        return Err(headers::invalid("partNumber", &number.to_string(), expected));
    }
    let (index, parts) = (number as usize - 1, &object.details.parts);
    let start: u64 = parts.iter().take(index).map(|part| part.size).sum();
    match parts.get(index) {
        Some(part) => Ok(Selection::Part(index, start..start + part.size)),
        None if index == 0 => Ok(Selection::Part(0, 0..object.size)),
        None => Err(S3Code::InvalidPart.error(format!(
            "partNumber is {number}, but the object's last part is {}",
            parts.len().max(1)
        ))),
    }
}

/// Parses a single byte range. Returns `None` for invalid syntax and for multiple ranges, which S3 ignores.
fn select_range(header: &str, size: u64) -> Option<Selection> {
    let position = |digits: &str| {
        let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
        is_number.then(|| digits.parse().unwrap_or(u64::MAX))
    };
    let range = match header.strip_prefix("bytes=")?.trim().split_once('-')? {
        ("", suffix) => size.saturating_sub(position(suffix)?)..size,
        (first, "") => position(first)?..size,
        (first, last) => {
            let (first, last) = (position(first)?, position(last)?);
            (first <= last).then(|| first..last.saturating_add(1).min(size))?
        }
    };
    Some(if range.is_empty() { Selection::Unsatisfiable } else { Selection::Range(range) })
}

fn unsatisfiable(size: u64, request_id: &str) -> Response {
    let message = format!("the range is outside the object, which has {size} bytes");
    let mut response = response::error(&S3Code::InvalidRange.error(message), request_id);
    set_header(&mut response, CONTENT_RANGE, &format!("bytes */{size}"));
    response
}

/// Sets the checksum of the selected bytes. A range has none, because clients would compare the object's checksum with it.
fn set_checksum(response: &mut Response, object: &Object, selection: &Selection) {
    let (whole, parts) = (object.details.checksum.as_ref(), &object.details.parts);
    let checksum = match selection {
        Selection::Whole => whole,
        Selection::Part(index, _) => parts.get(*index).map_or(whole, |part| part.checksum.as_ref()),
        Selection::Range(_) | Selection::Unsatisfiable => None,
    };
    response::set_checksum(response, checksum);
    // The type describes the object, even in the response for a part.
    if let Some(kind) = checksum.and(whole).map(ObjectChecksum::checksum_type) {
        set_header(response, "x-amz-checksum-type", kind);
    }
}

/// Sets the headers that are the same for every range of the object.
fn describe(response: &mut Response, object: &Object, query: &Query) {
    set_header(response, ACCEPT_RANGES, "bytes");
    set_header(response, CONTENT_TYPE, "binary/octet-stream");
    set_stored_headers(response, &STORED_HEADERS, object, query);
    // All tenants share this origin, so documents must not run scripts in it. Browsers do not display a sandboxed PDF.
    if response.headers()[CONTENT_TYPE] != "application/pdf" {
        set_header(response, CONTENT_SECURITY_POLICY, "sandbox");
    }
    if query.has("versionId") {
        set_header(response, "x-amz-version-id", "null");
    }
}

/// Sets the headers that only signed requests get, because edges do not publish them either.
fn set_metadata(response: &mut Response, object: &Object) {
    // Other APIs allow metadata names that a header cannot have.
    let mut missing = 0_usize;
    for (name, value) in &object.details.attributes.metadata {
        match HeaderName::try_from(format!("{METADATA_PREFIX}{name}")) {
            Ok(name) => set_header(response, name, value),
            Err(_) => missing += 1,
        }
    }
    if missing > 0 {
        response.headers_mut().insert("x-amz-missing-meta", missing.into());
    }
    let tags = TagSet::from_file_tags(&object.details.attributes.tags).count();
    if tags > 0 {
        response.headers_mut().insert("x-amz-tagging-count", tags.into());
    }
    response::set_storage(response, object);
}

/// Sets each header from its `response-*` parameter, or else from the object.
fn set_stored_headers(
    response: &mut Response,
    names: &[&'static str],
    object: &Object,
    query: &Query,
) {
    for &name in names {
        let stored = object.details.attributes.headers.get(name).map(String::as_str);
        let requested = query.get(&format!("response-{name}")).filter(|value| !value.is_empty());
        if let Some(value) = requested.or(stored) {
            set_header(response, name, value);
        }
    }
}

#[cfg(test)]
mod tests {
    use wcdn_store::s3::model::{ObjectDetails, ObjectPart};

    use super::*;

    fn object() -> Object {
        let parts = [6, 4].map(|size| ObjectPart { size, checksum: None }).into();
        let details = ObjectDetails { etag: "e".into(), parts, ..ObjectDetails::default() };
        Object {
            key: "k".into(),
            size: 10,
            modified_at_ms: 1000,
            details,
            content: None,
            marker_body: Vec::new(),
        }
    }

    fn header_map(pairs: &[(&'static str, &str)]) -> HeaderMap {
        pairs.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap())).collect()
    }

    #[test]
    fn ranges_are_clamped_and_invalid_ones_are_ignored() {
        for (range, expected) in [
            ("bytes=2-4", Selection::Range(2..5)),
            ("bytes=2-", Selection::Range(2..10)),
            ("bytes=-3", Selection::Range(7..10)),
            ("bytes=-30", Selection::Range(0..10)),
            ("bytes=9-99999999999999999999999", Selection::Range(9..10)),
            ("bytes=10-", Selection::Unsatisfiable),
            ("bytes=-0", Selection::Unsatisfiable),
            ("bytes=4-2", Selection::Whole),
            ("bytes=0-1,3-4", Selection::Whole),
            ("bytes=-", Selection::Whole),
            ("lines=1-2", Selection::Whole),
        ] {
            let headers = header_map(&[("range", range), ("if-range", "\"e\"")]);
            assert_eq!(select(&headers, &Query::default(), &object()), Ok(expected), "{range}");
        }
        let stale = header_map(&[("range", "bytes=2-4"), ("if-range", "\"old\"")]);
        assert_eq!(select(&stale, &Query::default(), &object()), Ok(Selection::Whole));
    }

    #[test]
    fn a_part_number_selects_the_bytes_of_that_part() {
        assert_eq!(select_part(2, &object()), Ok(Selection::Part(1, 6..10)));
        assert_eq!(select_part(3, &object()).unwrap_err().code, S3Code::InvalidPart);
        assert_eq!(select_part(0, &object()).unwrap_err().code, S3Code::InvalidArgument);
    }

    #[test]
    fn etag_conditions_take_precedence_over_dates() {
        let (before, same) = ("Thu, 01 Jan 1970 00:00:00 GMT", "Thu, 01 Jan 1970 00:00:01 GMT");
        let cases: [(&[_], _); 8] = [
            (&[("if-match", "\"x\", \"e\""), ("if-unmodified-since", before)], Some(true)),
            (&[("if-match", "x")], None),
            (&[("if-unmodified-since", before)], None),
            (&[("if-unmodified-since", "never")], Some(true)),
            (&[("if-none-match", "W/\"e\""), ("if-modified-since", before)], Some(false)),
            (&[("if-none-match", "x"), ("if-modified-since", same)], Some(true)),
            (&[("if-none-match", "*")], Some(false)),
            (&[("if-modified-since", same)], Some(false)),
        ];
        for (headers, expected) in cases {
            let result = conditions::is_modified(&header_map(headers), "", &object());
            assert_eq!(result.ok(), expected, "{headers:?}");
        }
    }

    #[test]
    fn stored_text_and_overrides_cannot_add_headers_or_leave_the_sandbox() {
        let mut object = object();
        object.details.attributes.metadata =
            [("a", "é"), ("b", "x\r\ny"), ("c d", "")].map(|(k, v)| (k.into(), v.into())).into();
        let query = Query::parse("response-content-type=application/pdf,text/html").unwrap();
        let mut response = response::empty(StatusCode::OK);
        describe(&mut response, &object, &query);
        set_metadata(&mut response, &object);
        let headers = response.headers();
        assert_eq!(headers["x-amz-meta-a"].as_bytes(), "é".as_bytes());
        assert_eq!(headers["x-amz-meta-b"], "=?UTF-8?B?eA0KeQ==?=");
        assert_eq!(headers["x-amz-missing-meta"], "1");
        assert_eq!(headers[CONTENT_SECURITY_POLICY], "sandbox");
    }
}
