//! Resumable uploads by [tus](https://tus.io/protocols/resumable-upload) 1.0.0, and single-request uploads.
//!
//! Tusky runs many servers behind one host name, and each knows only its own uploads. A request without the session
//! cookie reaches a different server.

use std::sync::Arc;

use axum::{
    Json, Router,
    body::Body,
    extract::{Path, Query, Request, State},
    response::{IntoResponse, Response},
    routing::{patch, post},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use http::{HeaderMap, StatusCode, header};
use http_body_util::BodyExt as _;
use serde_json::json;
use wcdn_tusky::MAX_FILE;

use super::{
    account::{Account, PendingUpload, UploadMetadata},
    error::ApiError,
    resources::new_id,
    rules::destination_fields,
};

type AccountState = State<Arc<Account>>;

const TUS_RESUMABLE_HEADER: (&str, &str) = ("tus-resumable", "1.0.0");

const FILE_TOO_LARGE_ERROR: ApiError =
    ApiError(StatusCode::PAYLOAD_TOO_LARGE, "the file is too large");

/// Returns the upload routes under `prefix`.
pub(super) fn routes(prefix: &str) -> Router<Arc<Account>> {
    Router::new()
        .route(&format!("{prefix}/uploads"), post(create_upload))
        .route(&format!("{prefix}/uploads/{{id}}"), patch(append_to_upload).head(get_upload_offset))
}

async fn create_upload(
    State(account): AccountState,
    Query(query): Query<UploadMetadata>,
    request: Request,
) -> Result<Response, ApiError> {
    let (head, body) = request.into_parts();
    let mut about = parse_metadata(&head.headers);
    about.extend(query);
    check_quota_and_destination(&account, &about)?;
    let tus_length = parse_u64_header(&head.headers, "upload-length");
    let length =
        tus_length.or_else(|| parse_u64_header(&head.headers, header::CONTENT_LENGTH.as_str()));
    match length {
        None | Some(0) => return Err(ApiError::bad_request("the file is empty")),
        Some(length) if length > MAX_FILE => return Err(FILE_TOO_LARGE_ERROR),
        Some(_) => {}
    }
    let (id, length) = (new_id(), length.unwrap_or_default());
    let upload = PendingUpload { metadata: about, length, bytes: Vec::new() };
    account.uploads.lock().insert(id.clone(), upload);
    let received = receive_body(&account, &id, body).await?;
    let host = head.headers.get(header::HOST).and_then(|host| host.to_str().ok());
    let location = format!("http://{}{}/{id}", host.unwrap_or_default(), head.uri.path());
    let headers = [("location", location), ("upload-offset", received.to_string())];
    let file = if received == length { json!({"uploadId": id}) } else { json!({}) };
    Ok((StatusCode::CREATED, [TUS_RESUMABLE_HEADER], headers, Json(file)).into_response())
}

async fn append_to_upload(
    State(account): AccountState,
    Path(id): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    let (head, body) = request.into_parts();
    if !has_session_cookie(&head.headers, &id) {
        return Err(ApiError(StatusCode::NOT_FOUND, "this server has no such upload"));
    }
    if account.faults.lock().full {
        return Err(ApiError::QUOTA_EXCEEDED);
    }
    let received = account.uploads.lock().get(&id).map(|upload| upload.bytes.len() as u64);
    if received.ok_or(ApiError::NOT_FOUND)?
        != parse_u64_header(&head.headers, "upload-offset").unwrap_or(u64::MAX)
    {
        return Err(ApiError(StatusCode::CONFLICT, "the offset is another one"));
    }
    let received = receive_body(&account, &id, body).await?;
    let headers = [("upload-offset", received.to_string())];
    Ok((StatusCode::NO_CONTENT, [TUS_RESUMABLE_HEADER], headers).into_response())
}

/// Reports an upload's offset. A completed upload is no longer found.
async fn get_upload_offset(
    State(account): AccountState,
    Path(id): Path<String>,
) -> Result<Response, ApiError> {
    let uploads = account.uploads.lock();
    let upload = uploads.get(&id).ok_or(ApiError::NOT_FOUND)?;
    let metadata = upload.metadata.iter().map(|(key, it)| format!("{key} {}", STANDARD.encode(it)));
    let headers = [
        ("upload-offset", upload.bytes.len().to_string()),
        ("upload-length", upload.length.to_string()),
        ("upload-metadata", metadata.collect::<Vec<_>>().join(",")),
        ("cache-control", "no-store".to_owned()),
    ];
    Ok(([TUS_RESUMABLE_HEADER], headers).into_response())
}

fn has_session_cookie(headers: &HeaderMap, id: &str) -> bool {
    let cookies = headers.get_all(header::COOKIE).into_iter().filter_map(|it| it.to_str().ok());
    let session = format!("tusky.upload.session.id={id}");
    cookies.flat_map(|it| it.split(';')).any(|cookie| cookie.trim() == session)
}

/// Checks the quota and that the destination exists.
fn check_quota_and_destination(
    account: &Account,
    metadata: &UploadMetadata,
) -> Result<(), ApiError> {
    if account.faults.lock().full {
        return Err(ApiError::QUOTA_EXCEEDED);
    }
    destination_fields(&account.resources.lock(), metadata).map(drop)
}

/// Appends the request body, keeping partial data if the connection drops. Returns the new offset.
async fn receive_body(account: &Arc<Account>, id: &str, mut body: Body) -> Result<u64, ApiError> {
    while let Some(Ok(frame)) = body.frame().await {
        let mut uploads = account.uploads.lock();
        let PendingUpload { length, bytes, .. } = uploads.get_mut(id).ok_or(ApiError::NOT_FOUND)?;
        bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
        if bytes.len() as u64 > *length {
            uploads.remove(id);
            return Err(FILE_TOO_LARGE_ERROR);
        }
    }
    let mut uploads = account.uploads.lock();
    let upload = uploads.get(id).ok_or(ApiError::NOT_FOUND)?;
    let (received, length) = (upload.bytes.len() as u64, upload.length);
    let completed = if received == length { uploads.remove(id) } else { None };
    drop(uploads);
    if let Some(upload) = completed {
        account.complete_upload(id, upload)?;
    }
    Ok(received)
}

/// Parses `Upload-Metadata`, whose values are base64. A single-request upload may name the file in
/// `Content-Disposition`.
fn parse_metadata(headers: &HeaderMap) -> UploadMetadata {
    let text = |name: &str| headers.get(name).and_then(|value| value.to_str().ok());
    let pairs = text("upload-metadata").unwrap_or_default().split(',').filter_map(|pair| {
        let (key, value) = pair.trim().split_once(' ')?;
        Some((key.to_owned(), String::from_utf8(STANDARD.decode(value).ok()?).ok()?))
    });
    let disposition = text("content-disposition").unwrap_or_default();
    let name = disposition.split_once("filename=\"").and_then(|(_, name)| name.split_once('"'));
    let name = name.map(|(name, _)| ("filename".to_owned(), name.to_owned()));
    name.into_iter().chain(pairs).collect()
}

fn parse_u64_header(headers: &HeaderMap, name: &str) -> Option<u64> {
    headers.get(name)?.to_str().ok()?.parse().ok()
}
