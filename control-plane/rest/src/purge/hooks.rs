//! Hooks: made, listed and ended.

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use http::StatusCode;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    purge::hooks::{Hook, MadeHook, NewHook},
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// List purge hooks
#[utoipa::path(get, path = "/hooks", tag = "hooks", operation_id = "listHooks",
    responses((status = 200, body = Page<Hook>)))]
pub(crate) async fn list(call: ApiCall) -> Result<Json<Page<Hook>>, Problem> {
    let caller = call.admit(Operation::ListHooks).await?;
    let list = call.services.run(&caller, admin::ListHooksRequest {}).await?;
    Ok(Json(Page::new(list.hooks, String::new())))
}

/// Create a purge hook
///
/// A purge hook is a URL that lets another system purge content without an API key. To trigger a purge, send a `POST`
/// request to the hook's path with the same JSON body as `POST /invalidate`. Sign each request to the hook as described
/// in the Standard Webhooks specification. Save the hook's URL path and signing secret, because they cannot be
/// retrieved later.
#[utoipa::path(post, path = "/hooks", tag = "hooks", operation_id = "createHook",
    request_body = NewHook,
    responses((status = 201, body = MadeHook)))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::CreateHook).await?;
    let NewHook { name, all, force } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::CreateHookRequest { name, all, force };
    let made = call.services.run(&caller, request).await?;
    let hook = made.hook.map(Hook::from);
    let response = MadeHook { hook, path: made.path, secret: made.secret };
    Ok((StatusCode::CREATED, Json(response)).into_response())
}

/// Delete a purge hook
#[utoipa::path(delete, path = "/hooks/{id}", tag = "hooks", operation_id = "deleteHook",
    params(("id" = String, Path, description = "Purge hook ID or name.")),
    responses((status = 204)))]
pub(crate) async fn delete(call: ApiCall, id: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteHook).await?;
    let id = id.read()?;
    call.services.run(&caller, admin::DeleteHookRequest { id }).await?;
    Ok(StatusCode::NO_CONTENT)
}
