//! What comes through hooks.

use axum::{body::Body, extract::Path, response::Response};
use wcdn_core::purge::ops::hooks;

use super::purged;
use crate::server::{error::Problem, read, read::LARGE_BODY, request::ApiCall};

/// A call through a hook: signed, and answered as `/invalidate` is. Nothing of the body is read before it is known
/// which hook it is.
pub(crate) async fn call(
    call: ApiCall,
    Path(token): Path<String>,
    body: Body,
) -> Result<Response, Problem> {
    let hook_call = hooks::recognise(
        &call.services.records,
        &call.services.access,
        &token,
        &call.head.headers,
        call.address(),
    )
    .await?;
    let body = read::bytes(body, LARGE_BODY).await?;
    Ok(purged(hook_call.receive(&call.services.urls, &body).await?))
}
