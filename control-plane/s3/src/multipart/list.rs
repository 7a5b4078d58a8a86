//! ListParts and ListMultipartUploads.

use axum::response::Response;
use data_encoding::HEXLOWER;
use wcdn_core::s3::{error::S3Result, multipart};
use wcdn_store::{
    s3::multipart::{ChecksumMode, MultipartUpload, UploadListQuery},
    vaults::model::Vault,
};

use super::{find_open, whole_seconds};
use crate::{request::S3Request, response, xml::XmlWriter};

/// Default and maximum number of entries per page.
const MAX_PAGE: u32 = 1_000;

/// Handles ListParts.
pub(crate) async fn list_parts(request: S3Request) -> S3Result<Response> {
    let limit = request.query.number("max-parts")?.unwrap_or(MAX_PAGE).min(MAX_PAGE);
    let after = request.query.number("part-number-marker")?.unwrap_or(0);
    let (vault, upload) = find_open(&request).await?;
    let (parts, is_truncated) =
        multipart::list_parts(&request.services.s3, &vault, &upload, after, limit).await?;
    let mut document = XmlWriter::new("ListPartsResult");
    document.element("Bucket", &request.bucket).element("Key", &upload.key);
    write_upload(&mut document, &vault, &upload)
        .element("PartNumberMarker", after)
        .element("NextPartNumberMarker", parts.last().map_or(0, |part| part.number))
        .element("MaxParts", limit)
        .element("IsTruncated", is_truncated);
    for part in parts {
        document
            .open("Part")
            .element("PartNumber", part.number)
            .time("LastModified", whole_seconds(part.created_at_ms))
            .etag(&HEXLOWER.encode(&part.md5))
            .element("Size", part.size)
            .checksum(part.checksum.as_ref())
            .close();
    }
    Ok(response::xml(document))
}

/// Handles ListMultipartUploads.
pub(crate) async fn list_uploads(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, query, bucket, caller, .. } = request;
    let encoding = query.key_encoding()?;
    let text = |name: &str| query.get(name).unwrap_or_default().to_owned();
    let (key_marker, id_marker) = (text("key-marker"), text("upload-id-marker"));
    let list = UploadListQuery {
        prefix: text("prefix"),
        delimiter: text("delimiter"),
        id_marker: Some(id_marker).filter(|id| !id.is_empty() && !key_marker.is_empty()),
        key_marker,
        limit: query.number("max-uploads")?.unwrap_or(MAX_PAGE).min(MAX_PAGE),
    };
    let page = multipart::list(&services.s3, &caller, &vault, &list).await?;

    let mut document = XmlWriter::new("ListMultipartUploadsResult");
    document
        .element("Bucket", bucket)
        .key("KeyMarker", &list.key_marker, encoding)
        .element("UploadIdMarker", list.id_marker.unwrap_or_default())
        .key("NextKeyMarker", &page.last.0, encoding)
        .element("NextUploadIdMarker", &page.last.1);
    for (name, value) in [("Prefix", &list.prefix), ("Delimiter", &list.delimiter)] {
        if !value.is_empty() {
            document.key(name, value, encoding);
        }
    }
    document
        .element("MaxUploads", list.limit)
        .encoding_type(encoding)
        .element("IsTruncated", page.is_truncated);
    for upload in &page.uploads {
        document.open("Upload").key("Key", &upload.key, encoding);
        write_upload(&mut document, &vault, upload)
            .time("Initiated", whole_seconds(upload.created_at_ms))
            .close();
    }
    for prefix in &page.common_prefixes {
        document.open("CommonPrefixes").key("Prefix", prefix, encoding).close();
    }
    Ok(response::xml(document))
}

/// Writes the elements that describe an upload in both listings.
fn write_upload<'a>(
    document: &'a mut XmlWriter,
    vault: &Vault,
    upload: &MultipartUpload,
) -> &'a mut XmlWriter {
    let checksum = upload.settings.checksum;
    document
        .element("UploadId", &upload.id)
        .owner("Initiator", &upload.api_key)
        .owner("Owner", &vault.settings.owner)
        .element("StorageClass", "STANDARD")
        .optional("ChecksumAlgorithm", checksum.map(|mode| mode.algorithm.name()))
        .optional("ChecksumType", checksum.map(ChecksumMode::checksum_type))
}
