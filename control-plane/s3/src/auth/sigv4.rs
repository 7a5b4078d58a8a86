//! The parts of AWS Signature Version 4 that headers, presigned URLs, forms and chunks share.

use aws_lc_rs::{digest, hmac};
use data_encoding::HEXLOWER;
use jiff::{Timestamp, civil::DateTime, tz::Offset};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC};
use wcdn_core::s3::error::{S3Code, S3Error};

/// The only supported signature algorithm.
pub(crate) const ALGORITHM: &str = "AWS4-HMAC-SHA256";

/// The bytes that are percent-encoded in a query parameter: all but the unreserved characters of RFC 3986.
pub(crate) const QUERY_ESCAPES: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The bytes that are percent-encoded in a path.
pub(crate) const PATH_ESCAPES: &AsciiSet = &QUERY_ESCAPES.remove(b'/');

const TIME_FORMAT: &str = "%Y%m%dT%H%M%SZ";

/// A signature that is not verified yet, with the key and the time that it names.
#[derive(Debug)]
pub(crate) struct Claim {
    pub(crate) access_key_id: String,
    pub(crate) signature: String,
    pub(crate) time: Timestamp,
    /// `DATE/REGION/s3/aws4_request`.
    scope: String,
}

/// The signing key of one request.
#[derive(Debug)]
pub struct Signer {
    key: hmac::Key,
    /// The lines with the time and the scope, which each string to sign contains.
    context: String,
}

impl Claim {
    /// Parses `ACCESS_KEY_ID/DATE/REGION/s3/aws4_request`, with any region. The error describes what is wrong with it.
    pub(crate) fn new(credential: &str, time: Timestamp, signature: &str) -> Result<Self, String> {
        let (access_key_id, scope) = credential.split_once('/').unwrap_or_default();
        let [date, _region, "s3", "aws4_request"] = scope.split('/').collect::<Vec<_>>()[..] else {
            return Err("the credential must be ACCESS_KEY_ID/DATE/REGION/s3/aws4_request".into());
        };
        let expected = time.strftime("%Y%m%d").to_string();
        if date != expected {
            return Err(format!("the credential's date must be that of the request, {expected}"));
        }
        let (access_key_id, signature) = (access_key_id.to_owned(), signature.to_owned());
        Ok(Self { access_key_id, signature, time, scope: scope.to_owned() })
    }

    /// Returns the signer that the client used if its secret access key is `secret`.
    pub(crate) fn signer(&self, secret: &str) -> Signer {
        Signer::new(secret, &self.time.strftime(TIME_FORMAT).to_string(), &self.scope)
    }
}

impl Signer {
    /// Derives the signing key for a time such as `20130524T000000Z` and a scope such as `20130524/auto/s3/aws4_request`.
    pub fn new(secret: &str, time: &str, scope: &str) -> Self {
        let new_key = |bytes: &[u8]| hmac::Key::new(hmac::HMAC_SHA256, bytes);
        let key =
            scope.split('/').fold(new_key(format!("AWS4{secret}").as_bytes()), |key, part| {
                new_key(hmac::sign(&key, part.as_bytes()).as_ref())
            });
        Self { key, context: format!("{time}\n{scope}") }
    }

    /// Verifies the signature of a request, a chunk or a trailer. `digests` are the lines after the scope.
    pub(crate) fn verify(&self, algorithm: &str, digests: &str, signature: &str) -> bool {
        self.verify_text(&format!("{algorithm}\n{}\n{digests}", self.context), signature)
    }

    /// Verifies a hexadecimal signature of `text`, in constant time.
    pub(crate) fn verify_text(&self, text: &str, signature: &str) -> bool {
        let tag = HEXLOWER.decode(signature.as_bytes());
        tag.is_ok_and(|tag| hmac::verify(&self.key, text.as_bytes(), &tag).is_ok())
    }
}

/// Parses a time such as `20130524T000000Z`.
pub(crate) fn parse_time(text: &str) -> Option<Timestamp> {
    Offset::UTC.to_timestamp(DateTime::strptime(TIME_FORMAT, text).ok()?).ok()
}

/// Returns a SHA-256 digest in hexadecimal.
pub(crate) fn sha256_hex(bytes: &[u8]) -> String {
    HEXLOWER.encode(digest::digest(&digest::SHA256, bytes).as_ref())
}

/// Returns the error for a request that uses Signature Version 2.
pub(crate) fn version_2_unsupported() -> S3Error {
    S3Code::InvalidRequest.error(
        "Signature Version 2 is not supported; use AWS4-HMAC-SHA256: set the region to auto, or set \
         signature_version to s3v4 in boto3, aws-cli and django-storages, or signature_v2 to False in s3cmd; \
         `s3cmd signurl` is unsupported because it always uses Version 2, so use `aws s3 presign` instead",
    )
}
