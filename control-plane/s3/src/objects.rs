//! PutObject.

use axum::response::Response;
use http::StatusCode;
use wcdn_core::{
    publishing::ops::unstorable_object_warning,
    s3::{error::S3Result, objects},
};

use crate::{acl, conditions, headers, lifecycle::ActiveRules, request::S3Request, response};

/// Handles PutObject.
pub(crate) async fn put(request: S3Request) -> S3Result<Response> {
    let vault = request.vault().await?;
    let S3Request { services, parts, key, caller, payload, .. } = request;
    let is_private = acl::check_upload(&services.s3, &vault, &parts.headers).await?;
    let mut attributes = headers::attributes(&parts.headers)?;
    attributes.is_private = is_private;
    let conditions = conditions::for_write(&parts.headers);
    let rules = ActiveRules::load(&services.s3, &vault).await?;
    let object =
        objects::put(&services.s3, &caller, &vault, &key, attributes, conditions, payload).await?;
    let warning = unstorable_object_warning(&services.publishing, &vault, object.size).await;
    let mut response = response::empty(StatusCode::OK);
    response::set_etag(&mut response, &object.details.etag);
    response::set_checksum(&mut response, object.details.checksum.as_ref());
    response::set_storage(&mut response, &object);
    response::set_warning(&mut response, warning.as_deref());
    rules.set_header(&mut response, &object.key, object.modified_at_ms);
    Ok(response)
}
