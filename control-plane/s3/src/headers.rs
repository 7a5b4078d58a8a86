//! Request headers that describe an object to write: attributes and unsupported features.

use std::borrow::Cow;

use http::{HeaderMap, HeaderValue, header::AsHeaderName};
use wcdn_core::s3::error::{S3Code, S3Error, S3Result};
use wcdn_store::s3::model::{ChecksumAlgorithm, ObjectAttributes};

use crate::{request::Query, tag_set::TagSet};

/// The header that selects a checksum algorithm.
pub(crate) const CHECKSUM_ALGORITHM: &str = "x-amz-checksum-algorithm";

/// The header that requests and reports server-side encryption.
pub(crate) const ENCRYPTION: &str = "x-amz-server-side-encryption";

/// S3's name for encryption with keys that the service manages. It does not select the cipher here.
pub(crate) const AES256: &str = "AES256";

/// The error message for every other kind of server-side encryption.
pub(crate) const UNSUPPORTED_ENCRYPTION: &str =
    "SSE-C and SSE-KMS are not supported; use server-side encryption with AES256 (SSE-S3)";

/// The prefix of user metadata.
pub(crate) const METADATA_PREFIX: &str = "x-amz-meta-";

/// The standard headers that are stored with an object.
pub(crate) const STORED_HEADERS: [&str; 6] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    "expires",
];

/// Maximum bytes in the names and values of user metadata.
const MAX_METADATA: usize = 2 << 10;

/// Maximum bytes in the values of [`STORED_HEADERS`].
const MAX_STORED_HEADERS: usize = 8 << 10;

/// Header prefixes that request an unsupported feature: the prefix, the values that request nothing, and the feature.
const UNSUPPORTED: [(&str, &[&str], &str); 10] = [
    // Both of these rows match `x-amz-server-side-encryption-bucket-key-enabled: false`.
    (ENCRYPTION, &[AES256, "false"], UNSUPPORTED_ENCRYPTION),
    ("x-amz-server-side-encryption-", &["false"], UNSUPPORTED_ENCRYPTION),
    ("x-amz-copy-source-server-side-encryption", &[], UNSUPPORTED_ENCRYPTION),
    ("x-amz-object-lock-", &["OFF"], "object lock is not supported"),
    ("x-amz-bucket-object-lock-", &["false"], "object lock is not supported"),
    ("x-amz-object-ownership", &["BucketOwnerEnforced"], "the bucket's owner owns every object"),
    ("x-amz-website-redirect-location", &[], "website redirects are not supported"),
    ("x-amz-storage-class", &["STANDARD"], "the only storage class is STANDARD"),
    ("x-amz-write-offset-bytes", &[], "appending to an object is not supported"),
    ("x-amz-rename-source", &[], "renaming is not supported; copy and delete the object"),
];

/// Returns a header as text, with repeated values joined by commas. Bytes that are not UTF-8 are read as ISO 8859-1.
pub(crate) fn text(headers: &HeaderMap, name: impl AsHeaderName) -> Option<Cow<'_, str>> {
    let values = headers.get_all(name).into_iter().map(decode);
    values.reduce(|joined, value| format!("{joined},{value}").into())
}

/// Returns the attributes to store with an object.
pub(crate) fn attributes(headers: &HeaderMap) -> S3Result<ObjectAttributes> {
    let tags = tags(headers)?.to_file_tags();
    let server_side_encryption = requests_encryption(headers)?;
    let mut attributes =
        ObjectAttributes { tags, server_side_encryption, ..ObjectAttributes::default() };
    for name in headers.keys().map(http::HeaderName::as_str) {
        let value = || text(headers, name).unwrap_or_default().into_owned();
        if let Some(name) = name.strip_prefix(METADATA_PREFIX) {
            attributes.metadata.insert(name.to_owned(), value());
        } else if STORED_HEADERS.contains(&name) {
            let value = if name == "content-encoding" { stored_encoding(value()) } else { value() };
            if !value.is_empty() {
                attributes.headers.insert(name.to_owned(), value);
            }
        }
    }
    let metadata: usize =
        attributes.metadata.iter().map(|(name, value)| name.len() + value.len()).sum();
    let standard: usize = attributes.headers.values().map(String::len).sum();
    for (what, size, limit) in [
        ("the x-amz-meta-* headers", metadata, MAX_METADATA),
        ("the headers to store", standard, MAX_STORED_HEADERS),
    ] {
        if size > limit {
            let message = format!("{what} have {size} bytes; the limit is {limit}");
            return Err(S3Code::MetadataTooLarge.error(message));
        }
    }
    Ok(attributes)
}

/// Returns `NotImplemented` if a header requests a feature that would otherwise be ignored.
///
/// The router calls this for every request. A POST form must also call it for its fields.
pub(crate) fn reject_unsupported(headers: &HeaderMap) -> S3Result<()> {
    for (name, value) in headers.iter().filter(|(_, value)| !value.is_empty()) {
        for (prefix, harmless, reason) in UNSUPPORTED {
            let is_value = |text: &&str| text.as_bytes().eq_ignore_ascii_case(value.as_bytes());
            if name.as_str().starts_with(prefix) && !harmless.iter().any(is_value) {
                return Err(S3Code::NotImplemented.error(format!("remove {name}: {reason}")));
            }
        }
    }
    Ok(())
}

/// Returns the `InvalidArgument` error for a header or a parameter.
pub(crate) fn invalid(name: &str, value: &str, expected: &str) -> S3Error {
    S3Code::InvalidArgument.error(format!("{name} is {value:?}; use {expected}"))
}

/// Parses `x-amz-server-side-encryption`.
pub(crate) fn requests_encryption(headers: &HeaderMap) -> S3Result<bool> {
    match text(headers, ENCRYPTION).as_deref() {
        None | Some("") => Ok(false),
        Some(AES256) => Ok(true),
        Some(other) => Err(invalid(ENCRYPTION, other, AES256)),
    }
}

/// Parses `x-amz-checksum-algorithm`.
pub(crate) fn checksum_algorithm(headers: &HeaderMap) -> S3Result<Option<ChecksumAlgorithm>> {
    let Some(name) = text(headers, CHECKSUM_ALGORITHM) else { return Ok(None) };
    ChecksumAlgorithm::parse(&name).map(Some).ok_or_else(|| {
        let valid = ChecksumAlgorithm::ALL.map(ChecksumAlgorithm::name).join(", ");
        S3Code::InvalidRequest
            .error(format!("{CHECKSUM_ALGORITHM} is {name:?}; use one of {valid}"))
    })
}

fn decode(value: &HeaderValue) -> Cow<'_, str> {
    let bytes = value.as_bytes();
    str::from_utf8(bytes)
        .map_or_else(|_| bytes.iter().copied().map(char::from).collect(), Cow::from)
}

/// Removes `aws-chunked`, which describes the request and not the object.
fn stored_encoding(encoding: String) -> String {
    let is_framing = |coding: &str| coding.trim().eq_ignore_ascii_case("aws-chunked");
    if !encoding.split(',').any(is_framing) {
        return encoding;
    }
    let codings: Vec<&str> = encoding.split(',').filter(|coding| !is_framing(coding)).collect();
    codings.join(",").trim().to_owned()
}

/// Parses `x-amz-tagging`, which has the form of a query string.
pub(crate) fn tags(headers: &HeaderMap) -> S3Result<TagSet> {
    const HEADER: &str = "x-amz-tagging";
    let text = text(headers, HEADER).unwrap_or_default();
    let invalid = |_| invalid(HEADER, &text, "URL-encoded key=value pairs");
    let mut tags = TagSet::default();
    for (key, value) in Query::parse(&text).map_err(invalid)?.iter() {
        tags.add(key, value)?;
    }
    Ok(tags)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header_map(pairs: &[(&str, &str)]) -> HeaderMap {
        pairs
            .iter()
            .map(|(name, value)| (name.parse().unwrap(), value.as_bytes().try_into().unwrap()))
            .collect()
    }

    #[test]
    fn attributes_omit_request_framing_and_have_a_size_limit() {
        let parsed = attributes(&header_map(&[
            ("content-encoding", "aws-chunked, gzip"),
            ("content-length", "1"),
            ("x-amz-meta-a", "é"),
            ("x-amz-meta-a", "2"),
            ("x-amz-meta-empty", ""),
        ]))
        .unwrap();
        assert_eq!(parsed.headers, [("content-encoding".into(), "gzip".into())].into());
        let metadata = [("a".into(), "é,2".into()), ("empty".into(), String::new())];
        assert_eq!(parsed.metadata, metadata.into());
        let with_size = |size| attributes(&header_map(&[("x-amz-meta-a", &"v".repeat(size))]));
        assert!(with_size(2047).is_ok());
        assert_eq!(with_size(2048).unwrap_err().code, S3Code::MetadataTooLarge);
    }

    #[test]
    fn only_headers_that_request_an_unsupported_feature_are_rejected() {
        for (name, value, is_accepted) in [
            ("x-amz-server-side-encryption-customer-key", "k", false),
            ("x-amz-server-side-encryption-customer-algorithm", AES256, false),
            ("x-amz-server-side-encryption-bucket-key-enabled", "false", true),
            (ENCRYPTION, "aws:kms", false),
            (ENCRYPTION, AES256, true),
            ("x-amz-object-lock-mode", "COMPLIANCE", false),
            ("x-amz-bucket-object-lock-enabled", "False", true),
            ("x-amz-storage-class", "GLACIER", false),
            ("x-amz-storage-class", "STANDARD", true),
            ("x-amz-write-offset-bytes", "0", false),
        ] {
            let headers = header_map(&[(name, value)]);
            let error = reject_unsupported(&headers).err();
            let expected = (!is_accepted).then_some(S3Code::NotImplemented);
            assert_eq!(error.map(|error| error.code), expected, "{name}: {value}");
        }
    }
}
