//! Authentication of requests by AWS Signature Version 4, in headers or in a presigned URL.

pub(crate) mod body;
pub(crate) mod chunked;
mod request;
pub(crate) mod sigv4;
#[cfg(test)]
mod tests;

use std::net::IpAddr;

use axum::body::Body;
use http::{HeaderMap, HeaderName, HeaderValue, header::AUTHORIZATION, request::Parts};
use wcdn_core::{
    auth::{Caller, Operation, s3::Signature},
    refusal::Refusal,
    s3::{
        error::{S3Code, S3Error, S3Result},
        payload::Payload,
    },
    services::Services,
};
use wcdn_store::now_ms;

use self::{
    request::SignedRequest,
    sigv4::{Claim, Signer},
};
use crate::request::Query;

/// The prefix of the headers that must be signed.
pub(crate) const AMZ_PREFIX: &str = "x-amz-";

/// The JavaScript SDK adds the CRC32 of an empty body to presigned PUTs, although it does not know the body.
const EMPTY_BODY_CHECKSUM: (&str, &str) = ("x-amz-checksum-crc32", "AAAAAA==");

/// Verifies a request's signature and authorizes `operation`. The body is not read.
pub(crate) async fn authenticate(
    services: &Services,
    parts: &Parts,
    query: &Query,
    body: Body,
    address: Option<IpAddr>,
    operation: Operation,
) -> S3Result<(Caller, Payload)> {
    // This rejects expired URLs first, so that replaying one cannot use up the key's rate limit.
    let request = SignedRequest::parse(parts, query, now_ms())?;
    let claim = request.as_ref().map(|request| &request.claim);
    let verify = |signer: &Signer| request.as_ref().is_some_and(|request| request.verify(signer));
    let (caller, signer) =
        admit(services, &parts.headers, address, operation, claim, verify).await?;
    let seed = claim.map_or("", |claim| &claim.signature);
    body::check_length(parts, operation)?;
    let bytes = body::with_stall_timeout(body, services.intake.stall_timeout());
    Ok((caller, body::payload(parts, query, bytes, signer, seed)?))
}

/// Returns whether a request has no signature of any version.
pub(crate) fn is_unsigned(headers: &HeaderMap, query: &Query) -> bool {
    !headers.contains_key(AUTHORIZATION)
        && !query.has("AWSAccessKeyId")
        && !request::PARAMETERS.iter().any(|name| query.has(name))
}

/// Copies the `x-amz-*` parameters of a presigned URL to its headers, so that handlers find metadata, ACLs and checksums in one
/// place. The signature covers all parameters. A header of the same name takes precedence, and must be signed itself.
pub(crate) fn promote_query_headers(headers: &mut HeaderMap, query: &Query) -> S3Result<()> {
    if !query.has(request::SIGNATURE) {
        return Ok(());
    }
    for (name, value) in query.iter().filter(|(name, _)| !request::PARAMETERS.contains(name)) {
        let name = name.to_ascii_lowercase();
        if name.starts_with(AMZ_PREFIX)
            && (name.as_str(), value) != EMPTY_BODY_CHECKSUM
            && !headers.contains_key(&name)
        {
            insert_header(headers, &name, value)?;
        }
    }
    Ok(())
}

/// Adds a query parameter or a form field to `headers`.
pub(crate) fn insert_header(headers: &mut HeaderMap, name: &str, value: &str) -> S3Result<()> {
    let header =
        HeaderName::try_from(name).ok().zip(HeaderValue::from_bytes(value.as_bytes()).ok());
    let inserted = header.and_then(|(name, value)| headers.try_insert(name, value).ok());
    inserted.map(drop).ok_or_else(|| {
        let message = format!("the name or the value of {name:?} is not valid in an HTTP header");
        S3Code::InvalidArgument.error(message)
    })
}

/// Authorizes `operation` for the key whose signer passes `verify`. A request without a `claim` is anonymous, and is denied.
pub(crate) async fn admit(
    services: &Services,
    headers: &HeaderMap,
    address: Option<IpAddr>,
    operation: Operation,
    claim: Option<&Claim>,
    verify: impl Fn(&Signer) -> bool + Send + Sync,
) -> S3Result<(Caller, Signer)> {
    let Services { s3, access, records, .. } = services;
    let disabled = || S3Code::ServiceUnavailable.error("the S3 API is disabled; set listen.s3");
    let credentials = s3.credentials.as_ref().ok_or_else(disabled)?;
    let (mut key_exists, mut signer) = (false, None);
    let mut try_secret = |secret: &str| {
        key_exists = true;
        signer = claim.map(|claim| claim.signer(secret)).filter(&verify);
        signer.is_some()
    };
    let signature = claim.map(|Claim { access_key_id, .. }| Signature {
        credentials,
        access_key_id,
        verify: &mut try_secret,
    });
    let per_minute = s3.config.per_minute;
    match access.admit_signed(records, headers, address, operation, signature, per_minute).await {
        Ok(caller) => Ok((caller, signer.ok_or_else(wrong_signature)?)),
        Err(Refusal::KeyMissing) => Err(S3Code::AccessDenied.error(
            "anonymous requests can only read objects in a public bucket; sign the request with \
             credentials from `wcdn keys s3`",
        )),
        Err(Refusal::KeyUnknown) if key_exists => Err(wrong_signature()),
        Err(Refusal::KeyUnknown) => Err(S3Code::InvalidAccessKeyId
            .error("the access key ID is unknown; get credentials with `wcdn keys s3`")),
        Err(refusal) => Err(refusal.into()),
    }
}

fn wrong_signature() -> S3Error {
    S3Code::SignatureDoesNotMatch.error(
        "the signature does not match the request; check the secret access key, and that proxies do not change the \
         Host header or the path",
    )
}
