//! The operations that create, fill, complete and abort a multipart upload.

mod list;

use std::{ops::Range, sync::Arc};

use axum::response::Response;
use data_encoding::HEXLOWER;
use http::{HeaderMap, StatusCode};
use wcdn_core::{
    publishing::ops::unstorable_object_warning,
    s3::{
        error::{S3Code, S3Result},
        multipart::{self, CompleteRequest, ListedPart, MAX_PARTS},
        objects,
    },
};
use wcdn_store::{
    now_ms,
    s3::{
        model::{ChecksumAlgorithm, ObjectChecksum},
        multipart::{ChecksumMode, MultipartUpload, UploadSettings},
    },
    vaults::model::Vault,
};

pub(crate) use self::list::{list_parts, list_uploads};
use crate::{
    acl, conditions, copy,
    headers::{self, AES256, CHECKSUM_ALGORITHM, ENCRYPTION},
    lifecycle::ActiveRules,
    request::{Query, S3Request},
    response,
    xml::{self, Element, XmlWriter},
};

const CHECKSUM_TYPE: &str = "x-amz-checksum-type";
const COPY_RANGE: &str = "x-amz-copy-source-range";
const OBJECT_SIZE: &str = "x-amz-mp-object-size";

/// Handles CreateMultipartUpload.
pub(crate) async fn create(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, bucket, key, caller, .. } = request;
    let is_private = acl::check_upload(&services.s3, &vault, &parts.headers).await?;
    let checksum = parse_checksum_mode(&parts.headers)?;
    let mut attributes = headers::attributes(&parts.headers)?;
    attributes.is_private = is_private;
    let settings = UploadSettings { attributes, checksum };
    let is_encrypted = check_encryption(&vault, &settings, false)?;
    let id = multipart::create(&services.s3, &caller, &vault, &key, settings).await?;
    let mut document = XmlWriter::new("InitiateMultipartUploadResult");
    document.element("Bucket", bucket).element("Key", key).element("UploadId", id);
    let mut response = response::xml(document);
    response::set_encryption(&mut response, is_encrypted);
    if let Some(mode) = checksum {
        response::set_header(&mut response, CHECKSUM_ALGORITHM, mode.algorithm.name());
        response::set_header(&mut response, CHECKSUM_TYPE, mode.checksum_type());
    }
    Ok(response)
}

/// Handles UploadPart.
pub(crate) async fn upload_part(request: S3Request) -> S3Result<Response> {
    let number = parse_part_number(&request.query)?;
    let (vault, upload) = find_open(&request).await?;
    let S3Request { services, parts, caller, payload, .. } = request;
    let is_required = headers::requests_encryption(&parts.headers)?;
    let is_encrypted = check_encryption(&vault, &upload.settings, is_required)?;
    let part =
        multipart::upload_part(&services.s3, &caller, &vault, &upload, number, payload).await?;
    let mut response = response::empty(StatusCode::OK);
    response::set_etag(&mut response, &HEXLOWER.encode(&part.md5));
    response::set_encryption(&mut response, is_encrypted);
    if let Some(checksum) = &part.checksum {
        response::set_header(&mut response, checksum.algorithm.header(), &checksum.value);
    }
    Ok(response)
}

/// Handles UploadPartCopy.
pub(crate) async fn upload_part_copy(request: S3Request) -> S3Result<Response> {
    let number = parse_part_number(&request.query)?;
    let (vault, upload) = find_open(&request).await?;
    let S3Request { services, parts, caller, .. } = request;
    let (source_vault, source) = copy::find_source(&services.s3, &caller, &parts.headers).await?;
    let is_required = headers::requests_encryption(&parts.headers)?;
    let is_encrypted = check_encryption(&vault, &upload.settings, is_required)?
        || source.details.attributes.server_side_encryption;
    let range = match headers::text(&parts.headers, COPY_RANGE) {
        Some(range) => parse_copy_range(&range, source.size)?,
        None => 0..source.size,
    };
    let (shared, request_id) = (Arc::clone(&services), caller.request_id.clone());
    let copy = async move {
        let source = (&source_vault, &source);
        let part =
            multipart::copy_part(&shared.s3, &caller, &vault, &upload, number, source, range)
                .await?;
        let mut document = XmlWriter::new("CopyPartResult");
        document
            .time("LastModified", whole_seconds(part.created_at_ms))
            .etag(&HEXLOWER.encode(&part.md5))
            .checksum(part.checksum.as_ref());
        Ok(document)
    };
    let mut response = response::keep_alive(&services.lifecycle, request_id, copy).await?;
    response::set_encryption(&mut response, is_encrypted);
    Ok(response)
}

/// Handles CompleteMultipartUpload.
pub(crate) async fn complete(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, query, bucket, key, caller, payload } = request;
    let document = xml::read(payload, "CompleteMultipartUpload").await?;
    let completion = parse_complete_request(&parts.headers, &document)?;
    drop(document);
    let is_required = headers::requests_encryption(&parts.headers)?;
    let open = multipart::find_open(&services.s3, &caller, &vault, &key, upload_id(&query)).await;
    // A slow completion sends its headers before the object exists.
    let size = match &open {
        Ok(upload) => multipart::expected_size(&services.s3, &vault, upload, &completion).await,
        Err(_) => None,
    };
    let warning = unstorable_object_warning(&services.publishing, &vault, size.unwrap_or(0)).await;
    let is_encrypted = match open {
        Ok(upload) => check_encryption(&vault, &upload.settings, is_required)?,
        // The request may repeat a completion, whose result is now the object.
        Err(error) if error.code == S3Code::NoSuchUpload => {
            objects::head(&services.s3, &vault, &key)
                .await
                .is_ok_and(|object| object.details.attributes.server_side_encryption)
        }
        Err(error) => return Err(error),
    };
    let (rules, written_key) = (ActiveRules::load(&services.s3, &vault).await?, key.clone());
    let public_url = services.s3.config.public_url.as_ref().map(ToString::to_string);
    let location = response::request_url(&parts, public_url.as_deref());
    let (shared, request_id) = (Arc::clone(&services), caller.request_id.clone());
    let complete = async move {
        let id = upload_id(&query);
        let result =
            multipart::complete(&shared.s3, &caller, &vault, &key, id, &completion).await?;
        let checksum = result.checksum.as_ref();
        let mut document = XmlWriter::new("CompleteMultipartUploadResult");
        document
            .element("Location", location)
            .element("Bucket", bucket)
            .element("Key", key)
            .etag(&result.etag)
            .checksum(checksum)
            .optional("ChecksumType", checksum.map(ObjectChecksum::checksum_type));
        Ok(document)
    };
    let mut response = response::keep_alive(&services.lifecycle, request_id, complete).await?;
    response::set_encryption(&mut response, is_encrypted);
    response::set_warning(&mut response, warning.as_deref());
    rules.set_header(&mut response, &written_key, now_ms());
    Ok(response)
}

/// Handles AbortMultipartUpload.
pub(crate) async fn abort(request: S3Request) -> S3Result<Response> {
    let (_, upload) = find_open(&request).await?;
    multipart::abort(&request.services.s3, upload).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}

/// Returns the vault and the open upload that a request addresses.
async fn find_open(request: &S3Request) -> S3Result<(Vault, MultipartUpload)> {
    let vault = request.vault().await?;
    let S3Request { services, query, key, caller, .. } = request;
    let upload = multipart::find_open(&services.s3, caller, &vault, key, upload_id(query)).await?;
    Ok((vault, upload))
}

/// Returns whether an upload's object will be encrypted. Fails if it will not, but the request requires that.
fn check_encryption(vault: &Vault, upload: &UploadSettings, is_required: bool) -> S3Result<bool> {
    let is_encrypted =
        vault.settings.server_side_encryption || upload.attributes.server_side_encryption;
    if is_required && !is_encrypted {
        return Err(S3Code::InvalidRequest.error(format!(
            "this data must be encrypted, but the multipart upload is not; create the upload with \
             {ENCRYPTION}: {AES256}, or enable encryption for the bucket"
        )));
    }
    Ok(is_encrypted)
}

fn upload_id(query: &Query) -> &str {
    query.get("uploadId").unwrap_or_default()
}

fn whole_seconds(unix_ms: u64) -> u64 {
    unix_ms - unix_ms % 1000
}

fn parse_part_number(query: &Query) -> S3Result<u32> {
    let text = query.get("partNumber").unwrap_or_default();
    let number = text.parse().ok().filter(|number| (1..=MAX_PARTS).contains(number));
    number.ok_or_else(|| {
        headers::invalid("partNumber", text, &format!("an integer from 1 to {MAX_PARTS}"))
    })
}

/// Parses `bytes=FIRST-LAST`, which must be within an object of `size` bytes.
fn parse_copy_range(text: &str, size: u64) -> S3Result<Range<u64>> {
    let offset = |digits: &str| digits.parse::<u64>().ok().filter(|_| !digits.starts_with('+'));
    let bounds = text.strip_prefix("bytes=").and_then(|bounds| bounds.split_once('-'));
    match bounds.and_then(|(first, last)| offset(first).zip(offset(last))) {
        Some((first, last)) if first <= last && last < size => Ok(first..last + 1),
        Some((first, last)) if first <= last => Err(S3Code::InvalidRange
            .error(format!("{COPY_RANGE} ends at byte {last}, but the source has {size} bytes"))),
        _ => Err(headers::invalid(COPY_RANGE, text, "bytes=FIRST-LAST, with offsets from 0")),
    }
}

fn parse_checksum_mode(headers: &HeaderMap) -> S3Result<Option<ChecksumMode>> {
    let is_composite = parse_is_composite(headers)?;
    match headers::checksum_algorithm(headers)? {
        Some(algorithm) => multipart::checksum_mode(algorithm, is_composite).map(Some),
        None if is_composite.is_some() => {
            Err(S3Code::InvalidRequest
                .error(format!("{CHECKSUM_TYPE} requires {CHECKSUM_ALGORITHM}")))
        }
        None => Ok(None),
    }
}

fn parse_is_composite(headers: &HeaderMap) -> S3Result<Option<bool>> {
    match headers::text(headers, CHECKSUM_TYPE) {
        None => Ok(None),
        Some(name) if name.eq_ignore_ascii_case("COMPOSITE") => Ok(Some(true)),
        Some(name) if name.eq_ignore_ascii_case("FULL_OBJECT") => Ok(Some(false)),
        Some(name) => Err(S3Code::InvalidRequest
            .error(format!("{CHECKSUM_TYPE} is {name:?}; use COMPOSITE or FULL_OBJECT"))),
    }
}

fn parse_complete_request(headers: &HeaderMap, document: &Element) -> S3Result<CompleteRequest> {
    let mut checksums = ChecksumAlgorithm::ALL.into_iter().filter_map(|algorithm| {
        let value = headers::text(headers, algorithm.header())?.into_owned();
        Some(ObjectChecksum { algorithm, value })
    });
    let checksum = checksums.next();
    if checksums.next().is_some() {
        return Err(S3Code::InvalidRequest
            .error("the request has several x-amz-checksum-* headers; send one"));
    }
    let size = headers::text(headers, OBJECT_SIZE).map(|size| {
        size.parse().map_err(|_| {
            S3Code::InvalidRequest
                .error(format!("{OBJECT_SIZE} is {size:?}; use a number of bytes"))
        })
    });
    Ok(CompleteRequest {
        parts: document.all("Part").map(parse_listed_part).collect::<S3Result<_>>()?,
        checksum,
        is_composite: parse_is_composite(headers)?,
        size: size.transpose()?,
        conditions: conditions::for_write(headers),
    })
}

fn parse_listed_part(part: &Element) -> S3Result<ListedPart> {
    let number =
        part.value("PartNumber")?.ok_or_else(|| xml::malformed("Part has no PartNumber"))?;
    let etag = part.require("ETag")?.trim().trim_matches('"').to_owned();
    // Some clients send an empty element for each algorithm that they do not use.
    let checksums = part.children.iter().filter_map(|child| {
        let algorithm = ChecksumAlgorithm::parse(child.name.strip_prefix("Checksum")?)?;
        let value = Some(child.text.trim()).filter(|value| !value.is_empty())?;
        Some(ObjectChecksum { algorithm, value: value.to_owned() })
    });
    Ok(ListedPart { number, etag, checksums: checksums.collect() })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_range_needs_both_bounds_within_the_source() {
        let parse = |text| parse_copy_range(text, 5).map_err(|error| error.code);
        assert_eq!(parse("bytes=0-4"), Ok(0..5));
        assert_eq!(parse("bytes=4-4"), Ok(4..5));
        for text in ["bytes=0-5", "bytes=5-5", "bytes=0-18446744073709551615"] {
            assert_eq!(parse(text), Err(S3Code::InvalidRange), "{text}");
        }
        for text in [
            "",
            "1-2",
            "bytes=1",
            "bytes=1-",
            "bytes=-1",
            "bytes=2-1",
            "bytes=+1-2",
            "bytes=0-1,3-4",
        ] {
            assert_eq!(parse(text), Err(S3Code::InvalidArgument), "{text}");
        }
    }

    #[test]
    fn a_listed_part_needs_a_number_and_an_etag() {
        let parse = |fields: &str| {
            let part = xml::parse(format!("<Part>{fields}</Part>").as_bytes(), "Part").unwrap();
            parse_listed_part(&part).map_err(|error| error.code)
        };
        let (number, etag) = ("<PartNumber> 7 </PartNumber>", "<ETag>&quot;ab&quot;</ETag>");
        let part =
            parse(&format!("{etag}<ChecksumSHA1/><ChecksumCRC32C>x</ChecksumCRC32C>{number}"))
                .unwrap();
        let checksum = ObjectChecksum { algorithm: ChecksumAlgorithm::Crc32c, value: "x".into() };
        assert_eq!((part.number, part.etag.as_str(), part.checksums), (7, "ab", vec![checksum]));
        for fields in [number, etag, "<PartNumber>x</PartNumber><ETag>ab</ETag>"] {
            assert_eq!(parse(fields).unwrap_err(), S3Code::MalformedXML, "{fields}");
        }
    }
}
