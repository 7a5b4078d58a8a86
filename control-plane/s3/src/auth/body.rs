//! The headers that declare a body's framing, length and digests.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use axum::body::Body;
use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use data_encoding::HEXLOWER_PERMISSIVE;
use futures_util::{StreamExt as _, stream, stream::BoxStream};
use http::{
    HeaderMap, Method,
    header::{CONTENT_LENGTH, TRANSFER_ENCODING},
    request::Parts,
};
use tokio::time::timeout;
use wcdn_core::{
    auth::Operation,
    s3::{
        checksum,
        error::{S3Code, S3Result},
        payload::{ExpectedDigests, Payload},
    },
};
use wcdn_store::s3::model::ChecksumAlgorithm;

use super::{chunked::ChunkDecoder, sigv4::Signer};
use crate::{
    headers::{invalid, text},
    request::Query,
};

/// The bytes of a request body.
pub(crate) type ByteStream = BoxStream<'static, S3Result<Bytes>>;

pub(super) const CONTENT_SHA256: &str = "x-amz-content-sha256";
pub(super) const UNSIGNED_PAYLOAD: &str = "UNSIGNED-PAYLOAD";

const DECODED_LENGTH: &str = "x-amz-decoded-content-length";
const TRAILER: &str = "x-amz-trailer";
const CHECKSUM_PREFIX: &str = "x-amz-checksum-";

/// Returns the bytes of a body. It fails if the client sends nothing for `stall_timeout` while the stream is polled.
pub(crate) fn with_stall_timeout(body: Body, stall_timeout: Duration) -> ByteStream {
    let next = move |mut body: axum::body::BodyDataStream| async move {
        match timeout(stall_timeout, body.next()).await {
            Ok(None) => Ok(None),
            Ok(Some(Ok(bytes))) => Ok(Some((bytes, body))),
            Ok(Some(Err(_))) => Err(S3Code::IncompleteBody
                .error("the connection ended before the request body was complete")),
            Err(_) => Err(S3Code::RequestTimeout.error(format!(
                "the client sent no data for {} s (limits.stall_timeout)",
                stall_timeout.as_secs()
            ))),
        }
    };
    stream::try_unfold(body.into_data_stream(), next).boxed()
}

/// Rejects an upload that declares neither a length nor a chunked body. HTTP would treat it as empty.
pub(super) fn check_length(parts: &Parts, operation: Operation) -> S3Result<()> {
    let has = |name: &str| parts.headers.contains_key(name);
    let is_upload = parts.method == Method::PUT
        && operation == Operation::UploadFile
        && !has("x-amz-copy-source");
    let is_delimited =
        has(CONTENT_LENGTH.as_str()) || has(DECODED_LENGTH) || has(TRANSFER_ENCODING.as_str());
    if is_upload && !is_delimited {
        return Err(S3Code::MissingContentLength.error("an upload needs a Content-Length header"));
    }
    Ok(())
}

/// Returns the payload of an authenticated request. `seed` is its signature, which starts the chain of chunk signatures.
pub(super) fn payload(
    parts: &Parts,
    query: &Query,
    bytes: ByteStream,
    signer: Signer,
    seed: &str,
) -> S3Result<Payload> {
    let headers = &parts.headers;
    // When a multipart upload is created or completed, the checksum headers describe the object.
    let is_multipart =
        parts.method == Method::POST && (query.has("uploads") || query.has("uploadId"));
    let mut expected = if is_multipart {
        ExpectedDigests { md5: content_md5(headers)?, ..ExpectedDigests::default() }
    } else {
        expected_digests(headers, "x-amz-sdk-checksum-algorithm")?
    };
    let mode = text(headers, CONTENT_SHA256);
    let (is_chunked, is_signed, has_trailer) = match mode.as_deref() {
        None | Some(UNSIGNED_PAYLOAD) => (false, false, false),
        Some("STREAMING-UNSIGNED-PAYLOAD-TRAILER") => (true, false, true),
        Some("STREAMING-AWS4-HMAC-SHA256-PAYLOAD") => (true, true, false),
        Some("STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER") => (true, true, true),
        Some(hex) => {
            let digest = HEXLOWER_PERMISSIVE.decode(hex.as_bytes()).ok();
            let modes = "a hexadecimal SHA-256 digest, UNSIGNED-PAYLOAD or a SigV4 streaming mode";
            let digest = digest.and_then(|digest| digest.try_into().ok());
            expected.sha256 = Some(digest.ok_or_else(|| invalid(CONTENT_SHA256, hex, modes))?);
            (false, false, false)
        }
    };
    let trailer = announced_trailer(headers, has_trailer, &mut expected)?;
    if !is_chunked {
        return Ok(Payload::new(bytes, length(headers, CONTENT_LENGTH.as_str())?, expected));
    }
    let size = length(headers, DECODED_LENGTH)?.ok_or_else(|| {
        S3Code::MissingContentLength.error(format!("an aws-chunked body needs {DECODED_LENGTH}"))
    })?;
    let decoder = ChunkDecoder::new(size, trailer);
    let decoder = if is_signed { decoder.signed(signer, seed, has_trailer) } else { decoder };
    let decoded = decode_chunks(bytes, decoder, Arc::clone(&expected.checksum_value));
    Ok(Payload::new(decoded, Some(size), expected))
}

/// Reads `Content-MD5` and the checksum headers. `algorithm_header` can request a checksum without giving its value.
pub(crate) fn expected_digests(
    headers: &HeaderMap,
    algorithm_header: &str,
) -> S3Result<ExpectedDigests> {
    let mut expected = ExpectedDigests { md5: content_md5(headers)?, ..ExpectedDigests::default() };
    if let Some(name) = text(headers, algorithm_header) {
        select_algorithm(&name, &mut expected)?;
    }
    for header in headers.keys() {
        let name = header.as_str().strip_prefix(CHECKSUM_PREFIX);
        let Some(name) = name.filter(|name| !["algorithm", "mode", "type"].contains(name)) else {
            continue;
        };
        let algorithm = select_algorithm(name, &mut expected)?;
        let value = text(headers, header).unwrap_or_default();
        if checksum::decode(algorithm, &value).is_none() {
            let message = format!("{header} is not a base64-encoded {} digest", algorithm.name());
            return Err(S3Code::BadDigest.error(message));
        }
        expected.checksum_value = Arc::new(value.into_owned().into());
    }
    Ok(expected)
}

/// Sets the checksum algorithm. All headers that name one must agree.
fn select_algorithm(name: &str, expected: &mut ExpectedDigests) -> S3Result<ChecksumAlgorithm> {
    let algorithm = ChecksumAlgorithm::parse(name).ok_or_else(|| {
        let supported = ChecksumAlgorithm::ALL.map(ChecksumAlgorithm::name).join(", ");
        S3Code::InvalidRequest.error(format!(
            "the checksum algorithm {name:?} is not supported; use one of {supported}"
        ))
    })?;
    if *expected.checksum_algorithm.get_or_insert(algorithm) != algorithm {
        return Err(S3Code::InvalidRequest.error("a request can use only one checksum algorithm"));
    }
    Ok(algorithm)
}

/// Returns the name of the checksum trailer that the body must end with, if any.
fn announced_trailer(
    headers: &HeaderMap,
    mode_has_trailer: bool,
    expected: &mut ExpectedDigests,
) -> S3Result<Option<&'static str>> {
    let Some(name) = text(headers, TRAILER) else { return Ok(None) };
    if !mode_has_trailer || expected.checksum_value.get().is_some() {
        return Err(S3Code::InvalidRequest.error(format!(
            "{TRAILER} needs an {CONTENT_SHA256} that ends in -TRAILER, and no checksum header"
        )));
    }
    let name = name.to_ascii_lowercase();
    let algorithm = name.strip_prefix(CHECKSUM_PREFIX).unwrap_or(&name);
    Ok(Some(select_algorithm(algorithm, expected)?.header()))
}

fn content_md5(headers: &HeaderMap) -> S3Result<Option<[u8; 16]>> {
    let Some(value) = text(headers, "content-md5") else { return Ok(None) };
    let digest = BASE64_STANDARD.decode(&*value).ok().and_then(|digest| digest.try_into().ok());
    let invalid = || S3Code::InvalidDigest.error("Content-MD5 is not a base64-encoded MD5 digest");
    digest.ok_or_else(invalid).map(Some)
}

fn length(headers: &HeaderMap, name: &str) -> S3Result<Option<u64>> {
    let parse = |value: &str| value.parse().map_err(|_| invalid(name, value, "a number of bytes"));
    text(headers, name).as_deref().map(parse).transpose()
}

/// Decodes an aws-chunked body, and stores the value of its trailer in `checksum` before it ends.
fn decode_chunks(
    bytes: ByteStream,
    decoder: ChunkDecoder,
    checksum: Arc<OnceLock<String>>,
) -> ByteStream {
    let state = (bytes, Bytes::new(), Box::new(decoder), checksum);
    let decoded =
        stream::try_unfold(state, |(mut bytes, mut input, mut decoder, checksum)| async {
            loop {
                if let Some(data) = decoder.decode(&mut input)? {
                    return Ok(Some((data, (bytes, input, decoder, checksum))));
                }
                let Some(next) = bytes.next().await.transpose()? else { break };
                input = next;
            }
            if let Some(value) = decoder.finish()? {
                checksum.get_or_init(|| value);
            }
            Ok(None)
        });
    decoded.boxed()
}
