//! The object tagging operations.

use axum::response::Response;
use http::StatusCode;
use wcdn_core::s3::{error::S3Result, objects};

use crate::{
    request::S3Request,
    response,
    tag_set::TagSet,
    xml::{self, MAX_SETTINGS, XmlWriter},
};

/// Handles GetObjectTagging.
pub(crate) async fn get(request: S3Request) -> S3Result<Response> {
    let (_, object) = request.object().await?;
    let mut document = XmlWriter::new("Tagging");
    document.open("TagSet");
    for (key, value) in TagSet::from_file_tags(&object.details.attributes.tags).0 {
        document.open("Tag").element("Key", key).element("Value", value).close();
    }
    Ok(response::xml(document))
}

/// Handles PutObjectTagging.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let (vault, object) = request.object().await?;
    let S3Request { services, caller, payload, .. } = request;
    let tags = TagSet::from_document(&xml::read_bytes(payload, MAX_SETTINGS).await?)?;
    objects::set_tags(&services.s3, &caller, &vault, object, tags.to_file_tags()).await?;
    Ok(response::empty(StatusCode::OK))
}

/// Handles DeleteObjectTagging.
pub(crate) async fn delete(request: S3Request) -> S3Result<Response> {
    let (vault, object) = request.object().await?;
    objects::set_tags(&request.services.s3, &request.caller, &vault, object, Vec::new()).await?;
    Ok(response::empty(StatusCode::NO_CONTENT))
}
