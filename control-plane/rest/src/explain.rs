//! Explanations of the response that a URL gets.

use axum::{Json, body::Body};
use serde::Deserialize;
use utoipa::ToSchema;
use wcdn_core::auth::Operation;
use wcdn_json::explain::UrlExplanation;
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, read, request::ApiCall};

/// The URL to explain. It is in the body because it may have a signature.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UrlToExplain {
    /// The URL, or a path on an edge such as `/cdn/n/VAULT/NAME`. At most 8,192 bytes.
    #[schema(example = "https://cdn.example.com/cdn/n/photos/cat.jpg")]
    url: String,
}

/// Explain the response to a URL
///
/// Returns the status that an edge gives the URL, the site, vault, rule and version that apply, the cause of a failure, and
/// suggested fixes. The URL's host is not contacted, and nothing changes.
#[utoipa::path(post, path = "/explain", tag = "blobs", operation_id = "explainUrl",
    request_body = UrlToExplain,
    responses((status = 200, body = UrlExplanation)))]
pub(crate) async fn explain_url(
    call: ApiCall,
    body: Body,
) -> Result<Json<UrlExplanation>, Problem> {
    let caller = call.admit(Operation::ExplainUrl).await?;
    let UrlToExplain { url } = read::json(&call.head, body, read::BODY).await?;
    Ok(Json(call.services.run(&caller, admin::ExplainUrlRequest { url }).await?.into()))
}
