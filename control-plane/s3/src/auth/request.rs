//! The signature in a request's `Authorization` header or query string, and the canonical request that it signs.

use std::collections::HashSet;

use http::{
    HeaderName, HeaderValue,
    header::{AUTHORIZATION, DATE, HOST},
    request::Parts,
};
use jiff::{Timestamp, fmt::rfc2822::DateTimeParser};
use percent_encoding::{percent_decode_str, percent_encode, utf8_percent_encode};
use wcdn_core::s3::error::{S3Code, S3Result};

use super::{
    AMZ_PREFIX,
    body::{CONTENT_SHA256, UNSIGNED_PAYLOAD},
    sigv4::{self, ALGORITHM, Claim, PATH_ESCAPES, QUERY_ESCAPES, Signer},
};
use crate::{headers, request::Query};

/// The query parameter with the signature of a presigned URL.
pub(super) const SIGNATURE: &str = "X-Amz-Signature";

/// The query parameters that every presigned URL has.
pub(super) const PARAMETERS: [&str; 6] = [
    "X-Amz-Algorithm",
    "X-Amz-Credential",
    "X-Amz-Date",
    "X-Amz-Expires",
    "X-Amz-SignedHeaders",
    SIGNATURE,
];

/// Maximum difference between the client's clock and ours.
const MAX_SKEW_MS: i64 = 15 * 60 * 1_000;

/// Maximum lifetime of a presigned URL: seven days.
const MAX_EXPIRES_S: i64 = 7 * 86_400;

/// A request whose signature is well-formed, is valid at this time and covers the headers that it must.
#[derive(Debug)]
pub(super) struct SignedRequest {
    pub(super) claim: Claim,
    /// The digest of the canonical request, for each accepted spelling of the path.
    digests: Vec<String>,
}

impl SignedRequest {
    /// Returns `None` for an anonymous request.
    pub(super) fn parse(parts: &Parts, query: &Query, now_ms: u64) -> S3Result<Option<Self>> {
        let now_ms = i64::try_from(now_ms).unwrap_or(i64::MAX);
        let authorization = headers::text(&parts.headers, AUTHORIZATION);
        let is_presigned = PARAMETERS.iter().any(|name| query.has(name));
        let (claim, signed_headers) = match authorization.as_deref().filter(|it| !it.is_empty()) {
            Some(_) if query.has(SIGNATURE) => {
                return Err(S3Code::InvalidArgument
                    .error("a presigned URL cannot also have an Authorization header"));
            }
            Some(authorization) => parse_authorization(parts, authorization, now_ms)?,
            None if is_presigned => parse_presigned(query, now_ms)?,
            None if query.has("AWSAccessKeyId") => return Err(sigv4::version_2_unsupported()),
            None => return Ok(None),
        };
        check_signed_headers(parts, query, signed_headers)?;

        // Some clients sign the path as they send it, instead of in its canonical encoding.
        let sent = parts.uri.path();
        let decoded: Vec<u8> = percent_decode_str(sent).collect();
        let canonical = percent_encode(&decoded, PATH_ESCAPES).to_string();
        let paths = [canonical.as_str()].into_iter().chain((sent != canonical).then_some(sent));
        let digest =
            |path| sigv4::sha256_hex(&canonical_request(parts, path, query, signed_headers));
        Ok(Some(Self { claim, digests: paths.map(digest).collect() }))
    }

    /// Returns whether `signer` produces the request's signature.
    pub(super) fn verify(&self, signer: &Signer) -> bool {
        self.digests.iter().any(|digest| signer.verify(ALGORITHM, digest, &self.claim.signature))
    }
}

/// Returns the claim and the list of signed headers from an `Authorization` header.
fn parse_authorization<'a>(
    parts: &Parts,
    authorization: &'a str,
    now_ms: i64,
) -> S3Result<(Claim, &'a str)> {
    let fields = match authorization.split_once(' ') {
        Some((ALGORITHM, fields)) => fields,
        Some(("AWS", credentials)) if credentials.contains(':') => {
            return Err(sigv4::version_2_unsupported());
        }
        _ => {
            let message = format!("the Authorization header must start with {ALGORITHM}");
            return Err(S3Code::InvalidArgument.error(message));
        }
    };
    let malformed = |problem: String| S3Code::AuthorizationHeaderMalformed.error(problem);
    let field = |name: &str| {
        let value =
            fields.split(',').find_map(|it| it.trim().strip_prefix(name)?.strip_prefix('='));
        value.ok_or_else(|| malformed(format!("the Authorization header has no {name}")))
    };
    let (credential, signed_headers) = (field("Credential")?, field("SignedHeaders")?);
    let time = request_time(parts).ok_or_else(|| {
        S3Code::AccessDenied.error("a signed request needs a valid x-amz-date or Date header")
    })?;
    if time.as_millisecond().abs_diff(now_ms) > MAX_SKEW_MS.unsigned_abs() {
        let now = Timestamp::from_millisecond(now_ms).unwrap_or_default();
        return Err(S3Code::RequestTimeTooSkewed.error(format!(
            "the request time {time} is more than 15 minutes from the server time {now:.0}; set the client's clock"
        )));
    }
    let claim = Claim::new(credential, time, field("Signature")?).map_err(malformed)?;
    if !parts.headers.contains_key(CONTENT_SHA256) {
        return Err(S3Code::InvalidRequest.error(format!(
            "the {CONTENT_SHA256} header is required; send the body's SHA-256 digest or {UNSIGNED_PAYLOAD}"
        )));
    }
    Ok((claim, signed_headers))
}

fn request_time(parts: &Parts) -> Option<Timestamp> {
    let header = parts.headers.get("x-amz-date").or_else(|| parts.headers.get(DATE))?;
    let text = header.to_str().ok()?;
    // botocore writes the zone as "-0000", which is not valid in an HTTP date.
    sigv4::parse_time(text).or_else(|| DateTimeParser::new().parse_timestamp(text).ok())
}

/// Returns the claim and the list of signed headers from a presigned URL.
fn parse_presigned(query: &Query, now_ms: i64) -> S3Result<(Claim, &str)> {
    let malformed = |problem: String| S3Code::AuthorizationQueryParametersError.error(problem);
    let [algorithm, credential, date, expires, signed_headers, signature] =
        PARAMETERS.map(|name| {
            query.get(name).ok_or_else(|| malformed(format!("the presigned URL has no {name}")))
        });
    if algorithm? != ALGORITHM {
        return Err(malformed(format!("X-Amz-Algorithm must be {ALGORITHM}")));
    }
    let time = sigv4::parse_time(date?)
        .ok_or_else(|| malformed("X-Amz-Date must have the form 20270131T235959Z".into()))?;
    let claim = Claim::new(credential?, time, signature?).map_err(malformed)?;
    let expires_s: i64 =
        expires?.parse().map_err(|_| malformed("X-Amz-Expires must be an integer".into()))?;
    let denied = |problem: String| Err(S3Code::AccessDenied.error(problem));
    if !(1..=MAX_EXPIRES_S).contains(&expires_s) {
        return denied(format!("X-Amz-Expires is {expires_s}; use 1 to {MAX_EXPIRES_S} seconds"));
    }
    let age_ms = now_ms.saturating_sub(time.as_millisecond());
    if age_ms < -MAX_SKEW_MS {
        return denied(format!("the presigned URL is not valid before {time}"));
    }
    if age_ms >= expires_s * 1_000 {
        let expiry = Timestamp::from_second(time.as_second() + expires_s).unwrap_or(time);
        return denied(format!("the presigned URL expired at {expiry}; request a new one"));
    }
    Ok((claim, signed_headers?))
}

/// Requires a signature for `Host` and every `x-amz-*` header. Otherwise, the holder of a presigned PUT could add
/// `x-amz-copy-source`, and obtain any object that the signer may read.
fn check_signed_headers(parts: &Parts, query: &Query, signed_headers: &str) -> S3Result<()> {
    let mut signed = HashSet::new();
    if !signed_headers.split(';').all(|name| signed.insert(name)) {
        return Err(S3Code::InvalidArgument.error("the list of signed headers repeats a name"));
    }
    let is_in_query = |name: &str| {
        let parameter = query.iter().find(|(parameter, _)| parameter.eq_ignore_ascii_case(name));
        parameter.map(|(_, value)| value) == headers::text(&parts.headers, name).as_deref()
    };
    // The canonical request always ends with the value of x-amz-content-sha256.
    let is_signed =
        |name: &str| signed.contains(name) || name == CONTENT_SHA256 || is_in_query(name);
    let mut names = parts.headers.keys().map(HeaderName::as_str);
    let unsigned = names.find(|name| name.starts_with(AMZ_PREFIX) && !is_signed(name));
    match unsigned.or((!signed.contains("host")).then_some("host")) {
        Some(name) => Err(S3Code::AccessDenied
            .error(format!("the header {name} is not signed; add it to the signed headers"))),
        None => Ok(()),
    }
}

/// Builds the canonical request. It is not text, because header values may be in any encoding.
fn canonical_request(parts: &Parts, path: &str, query: &Query, signed_headers: &str) -> Vec<u8> {
    let mut request =
        format!("{}\n{path}\n{}\n", parts.method, canonical_query(query)).into_bytes();
    for name in signed_headers.split(';') {
        request.extend_from_slice(name.as_bytes());
        request.push(b':');
        let values: Vec<_> = parts.headers.get_all(name).iter().map(collapse_spaces).collect();
        // HTTP/2 has :authority instead. If a request has both, Host selects the bucket, so it is the one to verify.
        match parts.uri.authority().filter(|_| name == HOST && values.is_empty()) {
            Some(authority) => request.extend_from_slice(authority.as_str().as_bytes()),
            None => request.extend(values.join(&b',')),
        }
        request.push(b'\n');
    }
    request.extend_from_slice(format!("\n{signed_headers}\n").as_bytes());
    let payload = parts.headers.get(CONTENT_SHA256);
    request.extend_from_slice(payload.map_or(UNSIGNED_PAYLOAD.as_bytes(), HeaderValue::as_bytes));
    request
}

fn canonical_query(query: &Query) -> String {
    let encode = |text: &str| utf8_percent_encode(text, QUERY_ESCAPES).to_string();
    let signed = query.iter().filter(|(name, _)| *name != SIGNATURE);
    let mut pairs: Vec<_> = signed.map(|(name, value)| [encode(name), encode(value)]).collect();
    pairs.sort_unstable();
    pairs.iter().map(|pair| pair.join("=")).collect::<Vec<_>>().join("&")
}

fn collapse_spaces(value: &HeaderValue) -> Vec<u8> {
    let words = value.as_bytes().split(u8::is_ascii_whitespace).filter(|word| !word.is_empty());
    words.collect::<Vec<_>>().join(&b' ')
}
