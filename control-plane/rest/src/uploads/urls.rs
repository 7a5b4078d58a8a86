//! REST handlers to manage upload URLs, and to upload to one with `PUT` or tus.

use std::pin::pin;

use axum::{
    Json,
    body::Body,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use futures_util::{Stream, TryStreamExt as _};
use http::{
    HeaderMap, HeaderValue, Method, StatusCode,
    header::{CONTENT_LENGTH, CONTENT_TYPE, LOCATION},
};
use serde::Serialize;
use wcdn_core::{
    auth::{Operation, request_id},
    refusal::Refusal,
    services::Services,
    uploads::{
        Checksum, PartParams,
        ops::urls::{PATH_PREFIX, UrlHolder},
    },
};
use wcdn_json::{
    Page, time,
    upload_urls::{NewUploadUrl, UploadUrl, UploadUrlStatus},
};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::uploads::Upload;

use super::tus::{headers, parse_patch, set_progress_headers, with_tus_headers};
use crate::server::{
    error::Problem,
    id::{Id, PathParams},
    read,
    read::Cursor,
    request::ApiCall,
};

/// Concatenation and deferred lengths are omitted, because they would let one URL reserve more than its maximum size.
const TUS_EXTENSIONS: &str = "creation,creation-with-upload,expiration,checksum,termination";

/// The settings and the result of an upload URL, as its holder may see them.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct UrlStatus<'a> {
    name: &'a str,
    max_bytes: u64,
    types: &'a [String],
    expires_at: Option<String>,
    file: Option<UploadedFile<'a>>,
}

#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct UploadedFile<'a> {
    id: &'a str,
    name: &'a str,
    version: u32,
    size: u64,
    content_type: &'a str,
    url: Option<String>,
}

/// Create an upload URL
///
/// Anyone with an upload URL can upload one file under the given name, without an API key and from any web page. Send
/// the file to the URL with `PUT`, or use the URL as a tus endpoint. `GET` on the URL returns the result.
///
/// The upload counts against your API key's quotas. The URL stops working when you revoke it, or when your key is
/// revoked, expires or loses access to the vault.
#[utoipa::path(post, path = "/upload-urls", tag = "files", operation_id = "createUploadUrl",
    request_body = NewUploadUrl,
    responses((status = 200, body = UploadUrl)))]
pub(crate) async fn create(call: ApiCall, body: Body) -> Result<Json<UploadUrl>, Problem> {
    let caller = call.admit(Operation::CreateUploadUrl).await?;
    let params: NewUploadUrl = read::json(&call.head, body, read::BODY).await?;
    let created = call.services.run(&caller, params.into_request()?).await?;
    Ok(Json(created.into()))
}

/// List upload URLs
///
/// Lists a vault's upload URLs in order of expiry, without their secrets. A URL is listed until ten minutes after it
/// expires. An owner of the vault with the `files:write` scope sees all URLs. Other API keys see those that they created.
#[utoipa::path(get, path = "/vaults/{id}/upload-urls", tag = "files", operation_id = "listUploadUrls",
    params(("id" = String, Path, description = "Vault ID or name."), Cursor),
    responses((status = 200, body = Page<UploadUrlStatus>)))]
pub(crate) async fn list(call: ApiCall, vault: Id) -> Result<Json<Page<UploadUrlStatus>>, Problem> {
    let (caller, query) = call.admit_asking::<Cursor>(Operation::ListUploadUrls).await?;
    let request = admin::ListUploadUrlsRequest {
        vault: vault.read()?,
        page_size: query.limit.0,
        page_token: query.cursor,
    };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.upload_urls, list.next_page_token)))
}

/// Get an upload URL
///
/// Returns the URL's state and the file that it uploaded, until ten minutes after the URL expires.
#[utoipa::path(get, path = "/vaults/{id}/upload-urls/{uploadUrl}", tag = "files", operation_id = "getUploadUrl",
    params(("id" = String, Path, description = "Vault ID or name."),
        ("uploadUrl" = String, Path, description = "Upload URL ID.")),
    responses((status = 200, body = UploadUrlStatus)))]
pub(crate) async fn get(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<Json<UploadUrlStatus>, Problem> {
    let caller = call.admit(Operation::GetUploadUrl).await?;
    let (vault, upload_url) = path.read()?;
    let found =
        call.services.run(&caller, admin::GetUploadUrlRequest { vault, upload_url }).await?;
    Ok(Json(found.upload_url.unwrap_or_default().into()))
}

/// Revoke an upload URL
///
/// The URL stops working immediately, and an upload in progress is discarded. A URL that has uploaded its file cannot be
/// revoked.
#[utoipa::path(delete, path = "/vaults/{id}/upload-urls/{uploadUrl}", tag = "files", operation_id = "revokeUploadUrl",
    params(("id" = String, Path, description = "Vault ID or name."),
        ("uploadUrl" = String, Path, description = "Upload URL ID.")),
    responses((status = 204)))]
pub(crate) async fn revoke(
    call: ApiCall,
    path: PathParams<(String, String)>,
) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::RevokeUploadUrl).await?;
    let (vault, upload_url) = path.read()?;
    call.services.run(&caller, admin::RevokeUploadUrlRequest { vault, upload_url }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Handles `GET`: returns the URL's settings and result.
pub(crate) async fn status(call: ApiCall, token: Id) -> Result<Response, Problem> {
    let holder = admit(&call, &token.read()?).await?;
    status_response(&call, &holder, StatusCode::OK).await
}

/// Handles `PUT`: the body is the file.
pub(crate) async fn put_file(call: ApiCall, token: Id, body: Body) -> Result<Response, Problem> {
    let mut holder = admit(&call, &token.read()?).await?;
    if declares_form(&call.head.headers) {
        return Err(Refusal::UploadUrlForm.into());
    }
    let length = headers::parse_u64_header(&call.head.headers, &CONTENT_LENGTH)?;
    let length = length.ok_or_else(|| missing_length("Content-Length"))?;
    let work = Box::pin(async move {
        let bytes = pin!(chunks(body));
        Box::pin(holder.put(length, bytes)).await?;
        Ok::<_, Refusal>(holder)
    });
    let holder = call.services.intake.run_detached(work).await?;
    status_response(&call, &holder, StatusCode::CREATED).await
}

/// Handles `OPTIONS`: lists the tus version, extensions and size limit.
pub(crate) async fn tus_options(call: ApiCall, token: Id) -> Result<Response, Problem> {
    let holder = admit(&call, &token.read()?).await?;
    let capabilities = [
        (headers::TUS_VERSION, headers::VERSION),
        (headers::TUS_EXTENSION, HeaderValue::from_static(TUS_EXTENSIONS)),
        (headers::TUS_MAX_SIZE, HeaderValue::from(holder.url().max_bytes)),
        (headers::TUS_CHECKSUM_ALGORITHM, HeaderValue::from_static(Checksum::ALGORITHMS)),
    ];
    Ok(with_tus_headers(Ok((StatusCode::NO_CONTENT, capabilities).into_response())))
}

/// Handles `POST`: starts a tus upload. `Upload-Metadata` is ignored.
pub(crate) async fn tus_create(call: ApiCall, token: Id, body: Body) -> Response {
    with_tus_headers(start_attempt(&call, token, body).await)
}

/// Handles `HEAD`, `PATCH` and `DELETE` of a tus upload, also as `POST` with `X-HTTP-Method-Override`.
pub(crate) async fn tus_attempt(
    call: ApiCall,
    path: PathParams<(String, String)>,
    body: Body,
) -> Response {
    let intake = call.services.intake.clone();
    with_tus_headers(intake.run_detached(Box::pin(continue_attempt(call, path, body))).await)
}

async fn start_attempt(call: &ApiCall, token: Id, body: Body) -> Result<Response, Problem> {
    let token = token.read()?;
    let mut holder = admit(call, &token).await?;
    let request = &call.head.headers;
    check_tus_version(request)?;
    if request.contains_key(headers::UPLOAD_CONCAT) {
        let problem = "is not supported by upload URLs; disable parallel uploads";
        return Err(Refusal::invalid("Upload-Concat", problem).into());
    }
    let length = headers::parse_u64_header(request, &headers::UPLOAD_LENGTH)?;
    let length = length.ok_or_else(|| missing_length("Upload-Length"))?;
    let checksum = headers::parse_upload_checksum(request)?;
    // An empty file is complete immediately.
    let has_data = headers::has_upload_body(request)? || length == 0;
    let url_expiry_ms = holder.url().expires_at_ms;
    let work = Box::pin(async move {
        let writer = Box::pin(holder.start(length)).await?;
        if !has_data {
            return writer.release().await;
        }
        let bytes = pin!(chunks(body));
        let part = PartParams { checksum, ..PartParams::default() };
        Box::pin(holder.append(writer, part, bytes)).await
    });
    let upload = call.services.intake.run_detached(work).await?;
    let location = format!("{PATH_PREFIX}{token}/{}", upload.head.token);
    let response = progress_response(StatusCode::CREATED, upload, url_expiry_ms);
    Ok(([(LOCATION, location)], response).into_response())
}

async fn continue_attempt(
    call: ApiCall,
    path: PathParams<(String, String)>,
    body: Body,
) -> Result<Response, Problem> {
    let (token, attempt) = path.read()?;
    let mut holder = admit(&call, &token).await?;
    let request = &call.head.headers;
    check_tus_version(request)?;
    let method = match request.get("x-http-method-override") {
        Some(method) if call.head.method == Method::POST => method.to_str().unwrap_or_default(),
        _ => call.head.method.as_str(),
    };
    let (status, upload) = match method.to_ascii_uppercase().as_str() {
        "HEAD" => match Box::pin(holder.progress(&attempt)).await {
            // Clients restart the upload after any error other than "busy".
            Err(refusal) if refusal.retry_after().is_some() => {
                return Err(Refusal::UploadBusy.into());
            }
            upload => (StatusCode::OK, upload?),
        },
        "PATCH" => {
            let part = parse_patch(request)?;
            let writer = Box::pin(holder.resume(&attempt)).await?;
            let bytes = pin!(chunks(body));
            (StatusCode::NO_CONTENT, Box::pin(holder.append(writer, part, bytes)).await?)
        }
        "DELETE" => {
            Box::pin(holder.terminate(&attempt)).await?;
            return Ok(StatusCode::NO_CONTENT.into_response());
        }
        _ => return Err(Problem::Method),
    };
    Ok(progress_response(status, upload, holder.url().expires_at_ms))
}

async fn admit(call: &ApiCall, token: &str) -> Result<Box<UrlHolder>, Refusal> {
    let Services { records, access, intake, .. } = &*call.services;
    let request_id = request_id(&call.head.headers);
    Box::pin(UrlHolder::admit(records, access, intake, token, call.address(), &request_id)).await
}

fn declares_form(request: &HeaderMap) -> bool {
    let declared = request.get(CONTENT_TYPE).and_then(|value| value.to_str().ok());
    declared.is_some_and(|it| it.to_ascii_lowercase().starts_with("multipart/form-data"))
}

/// Checks `Tus-Resumable`, with advice for a client that has no API key.
fn check_tus_version(request: &HeaderMap) -> Result<(), Problem> {
    let message = "tus requests require the header Tus-Resumable: 1.0.0; for a plain upload, \
                   PUT the file to this upload URL, for example with `curl -T FILE URL`";
    headers::check_version(request)
        .map_err(|_| Problem::PreconditionFailed { message: message.to_owned() })
}

fn chunks(body: Body) -> impl Stream<Item = Result<Bytes, Refusal>> + Send {
    body.into_data_stream().map_err(|_| Refusal::UploadBroken)
}

fn missing_length(header: &str) -> Refusal {
    Refusal::invalid(header, "is missing; an upload URL needs the size of the file in advance")
}

fn progress_response(status: StatusCode, mut upload: Upload, url_expiry_ms: u64) -> Response {
    upload.expires_at_ms = upload.expires_at_ms.min(url_expiry_ms);
    let mut response = status.into_response();
    set_progress_headers(&upload, response.headers_mut());
    if let Some(length) = upload.length {
        response.headers_mut().insert(headers::UPLOAD_LENGTH, length.into());
    }
    response
}

async fn status_response(
    call: &ApiCall,
    holder: &UrlHolder,
    status: StatusCode,
) -> Result<Response, Problem> {
    let file_url = holder.public_file_url(&call.services.file_view).await?;
    let url = holder.url();
    let body = UrlStatus {
        name: &url.name,
        max_bytes: url.max_bytes,
        types: &url.types,
        expires_at: time(url.expires_at_ms),
        file: url.completed.as_ref().map(|completed| UploadedFile {
            id: completed.file.as_str(),
            name: &url.name,
            version: completed.version,
            size: completed.size,
            content_type: &completed.media_type,
            url: file_url,
        }),
    };
    Ok((status, Json(body)).into_response())
}
