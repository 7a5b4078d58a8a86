//! GetObjectAttributes.

use std::collections::BTreeSet;

use axum::response::Response;
use http::{HeaderMap, header::LAST_MODIFIED};
use wcdn_core::s3::{error::S3Result, objects};
use wcdn_store::s3::model::ObjectPart;

use crate::{conditions, headers, request::S3Request, response, xml::XmlWriter};

const HEADER: &str = "x-amz-object-attributes";

/// Maximum number of parts in a response.
const MAX_PARTS: usize = 1000;

/// Handles GetObjectAttributes.
pub(crate) async fn get(request: S3Request) -> S3Result<Response> {
    let (vault, object) = request.object().await?;
    objects::check_restriction(&request.services.s3, &vault, false).await?;
    let (headers, details) = (&request.parts.headers, &object.details);
    let names = headers::text(headers, HEADER).unwrap_or_default();
    let mut document = XmlWriter::new("GetObjectAttributesResponse");
    for name in names.split(',').map(str::trim).collect::<BTreeSet<_>>() {
        match name {
            // Unlike every other ETag in S3, this one has no quotes.
            "ETag" => document.element("ETag", &details.etag),
            "Checksum" => {
                let Some(checksum) = &details.checksum else { continue };
                document.open("Checksum").checksum(Some(checksum));
                document.element("ChecksumType", checksum.checksum_type()).close()
            }
            "ObjectParts" if details.parts.is_empty() => continue,
            "ObjectParts" => {
                write_parts(document.open("ObjectParts"), &details.parts, headers)?;
                document.close()
            }
            "ObjectSize" => document.element("ObjectSize", object.size),
            "StorageClass" => document.element("StorageClass", "STANDARD"),
            _ => {
                let expected = "ETag, Checksum, ObjectParts, ObjectSize or StorageClass";
                return Err(headers::invalid(HEADER, name, expected));
            }
        };
    }
    let mut response = response::xml(document);
    let modified = conditions::format_time(object.modified_at_ms);
    response::set_header(&mut response, LAST_MODIFIED, &modified);
    Ok(response)
}

/// Writes one page of parts. They are numbered consecutively, as in GetObject.
fn write_parts(
    document: &mut XmlWriter,
    parts: &[ObjectPart],
    headers: &HeaderMap,
) -> S3Result<()> {
    let marker = number(headers, "x-amz-part-number-marker")?.unwrap_or(0);
    let limit = number(headers, "x-amz-max-parts")?.unwrap_or(MAX_PARTS).min(MAX_PARTS);
    let end = marker.saturating_add(limit).min(parts.len());
    document
        .element("PartsCount", parts.len())
        .element("PartNumberMarker", marker)
        .element("NextPartNumberMarker", end)
        .element("MaxParts", limit)
        .element("IsTruncated", end < parts.len());
    for (index, part) in parts.iter().enumerate().take(end).skip(marker) {
        document.open("Part").element("PartNumber", index + 1).element("Size", part.size);
        document.checksum(part.checksum.as_ref()).close();
    }
    Ok(())
}

fn number(headers: &HeaderMap, name: &str) -> S3Result<Option<usize>> {
    let Some(text) = headers::text(headers, name) else { return Ok(None) };
    text.parse().map(Some).map_err(|_| headers::invalid(name, &text, "a non-negative integer"))
}
