//! The tus 1.0 protocol for resumable uploads.
//!
//! ```text
//! POST /uploads                 creates: Upload-Length, Upload-Metadata; optionally the first bytes      → 201, Location
//! PATCH Location                appends: Upload-Offset                                                   → 204, Upload-Offset
//! HEAD Location                 returns the offset at which to resume
//! ```
//!
//! Acknowledged bytes are durable, so a client that resumes at the returned offset never sends them twice.

pub(super) mod headers;

use std::{pin::pin, sync::Arc};

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use futures_util::StreamExt as _;
use http::{
    HeaderMap, HeaderValue, StatusCode,
    header::{ALLOW, LOCATION},
};
use wcdn_core::{
    auth::{Caller, Operation},
    refusal::Refusal,
    services::Services,
    uploads::{Checksum, PartParams, UploadWriter, ops, ops::ResumableUploadParams},
};
use wcdn_store::uploads::{Upload, UploadConcatRole};

use self::headers::{
    ConcatRole, TUS_CHECKSUM_ALGORITHM, TUS_EXTENSION, TUS_MAX_SIZE, TUS_RESUMABLE, TUS_VERSION,
    UPLOAD_CONCAT, UPLOAD_DEFER_LENGTH, UPLOAD_EXPIRES, UPLOAD_LENGTH, UPLOAD_METADATA,
    UPLOAD_OFFSET,
};
use super::metadata;
use crate::server::{error::Problem, id::Id, paths::HOME, request::ApiCall};

const SUPPORTED_EXTENSIONS: &str = "creation,creation-with-upload,creation-defer-length,expiration,checksum,\
    termination,concatenation";

/// The methods allowed on an upload's URL.
const ALLOWED_METHODS: HeaderValue = HeaderValue::from_static("GET,HEAD,PATCH,DELETE,OPTIONS");

/// Handles `OPTIONS`: lists the supported version, extensions and limits.
pub(crate) async fn options(call: ApiCall) -> Response {
    let result = async {
        call.anybody().await?;
        let mut response = StatusCode::NO_CONTENT.into_response();
        let headers = response.headers_mut();
        headers.insert(TUS_VERSION, headers::VERSION);
        headers.insert(TUS_EXTENSION, HeaderValue::from_static(SUPPORTED_EXTENSIONS));
        headers.insert(TUS_MAX_SIZE, call.services.intake.max_file_bytes().into());
        let algorithms = HeaderValue::from_static(Checksum::ALGORITHMS);
        headers.insert(TUS_CHECKSUM_ALGORITHM, algorithms);
        Ok(response)
    };
    with_tus_headers(result.await)
}

/// Handles `POST`: creates an upload.
pub(crate) async fn create(call: ApiCall, body: Body) -> Response {
    with_tus_headers(create_upload(&call, body).await)
}

/// Handles `HEAD`: returns the offset at which to resume.
pub(crate) async fn head(call: ApiCall, upload: Id) -> Response {
    with_tus_headers(upload_status(&call, upload).await)
}

/// Handles `PATCH`: appends bytes to an upload.
pub(crate) async fn patch(call: ApiCall, upload: Id, body: Body) -> Response {
    with_tus_headers(patch_upload(&call, upload, body).await)
}

/// Handles `DELETE`: terminates an upload.
pub(crate) async fn delete(call: ApiCall, upload: Id) -> Response {
    with_tus_headers(delete_upload(&call, upload).await)
}

/// Dispatches on `X-HTTP-Method-Override`, for clients that can only send `POST`.
pub(crate) async fn method_override(call: ApiCall, upload: Id, body: Body) -> Response {
    let method = call.head.headers.get("x-http-method-override").map(HeaderValue::as_bytes);
    let result = match method.unwrap_or_default().to_ascii_uppercase().as_slice() {
        b"PATCH" => patch_upload(&call, upload, body).await,
        b"DELETE" => delete_upload(&call, upload).await,
        b"HEAD" => upload_status(&call, upload).await,
        _ => {
            let mut response = with_tus_headers(Err(Problem::Method));
            response.headers_mut().insert(ALLOW, ALLOWED_METHODS);
            return response;
        }
    };
    with_tus_headers(result)
}

/// Adds the tus version headers to a response, including an error response.
pub(super) fn with_tus_headers(result: Result<Response, Problem>) -> Response {
    let mut response = result.into_response();
    let is_version_mismatch = response.status() == StatusCode::PRECONDITION_FAILED;
    let headers = response.headers_mut();
    headers.insert(TUS_RESUMABLE, headers::VERSION);
    if is_version_mismatch {
        headers.insert(TUS_VERSION, headers::VERSION);
    }
    response
}

async fn create_upload(call: &ApiCall, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UploadFile).await?;
    let headers = &call.head.headers;
    headers::check_version(headers)?;
    let concat = headers::parse_upload_concat(headers)?;
    let text = headers::header_text(headers, &UPLOAD_METADATA)?;
    let is_part = matches!(concat, ConcatRole::Partial);
    let mut params = ResumableUploadParams {
        metadata: text.to_owned(),
        is_part,
        ..ResumableUploadParams::default()
    };
    params.head = metadata::parse_upload_metadata(text)?;
    let services = Arc::clone(&call.services);
    let upload = if let ConcatRole::Final(parts) = concat {
        let work = async move {
            ops::concatenate(&services.records, &services.intake, &caller, params, parts).await
        };
        call.services.intake.run_detached(work).await?
    } else {
        params.length = headers::parse_upload_length(headers)?;
        let checksum = headers::parse_upload_checksum(headers)?;
        // An empty file is complete immediately.
        let has_data = headers::has_upload_body(headers)? || params.length == Some(0);
        let part = has_data.then(|| PartParams { checksum, ..PartParams::default() });
        let work = async move { begin_upload(&services, &caller, params, part, body).await };
        call.services.intake.run_detached(work).await?
    };
    let location = format!("{HOME}/uploads/{}", upload.id);
    let mut response = (StatusCode::CREATED, [(LOCATION, location)]).into_response();
    set_progress_headers(&upload, response.headers_mut());
    Ok(response)
}

async fn begin_upload(
    services: &Services,
    caller: &Caller,
    params: ResumableUploadParams,
    part: Option<PartParams>,
    body: Body,
) -> Result<Upload, Refusal> {
    let writer = ops::start_upload(&services.records, &services.intake, caller, params).await?;
    match part {
        Some(part) => append_part(services, caller, writer, part, body).await,
        None => writer.release().await,
    }
}

async fn append_part(
    services: &Services,
    caller: &Caller,
    writer: UploadWriter,
    part: PartParams,
    body: Body,
) -> Result<Upload, Refusal> {
    let bytes = body.into_data_stream().map(|chunk| chunk.map_err(|_| Refusal::UploadBroken));
    let bytes = pin!(bytes);
    let append = ops::append_part(&services.records, caller, writer, part, bytes);
    append.await.map(|(upload, _file)| upload)
}

async fn upload_status(call: &ApiCall, upload: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::GetUpload).await?;
    headers::check_version(&call.head.headers)?;
    let Services { records, intake, .. } = &*call.services;
    let id = upload.read()?;
    let lookup = async {
        let upload = ops::get_upload(records, intake, &caller, &id).await?;
        ops::check_file_is_current(records, &caller, &upload).await.map(|()| upload)
    };
    let found = Box::pin(lookup).await;
    // Clients restart the upload after any error other than "busy", so report retryable errors as that.
    let is_retryable = |refusal: &Refusal| refusal.retry_after().is_some();
    let upload = found.map_err(|it| if is_retryable(&it) { Refusal::UploadBusy } else { it })?;
    let mut response = StatusCode::OK.into_response();
    let headers = response.headers_mut();
    set_progress_headers(&upload, headers);
    match upload.length {
        Some(length) => headers.insert(UPLOAD_LENGTH, length.into()),
        None => headers.insert(UPLOAD_DEFER_LENGTH, HeaderValue::from_static("1")),
    };
    let concat = match &upload.kind {
        UploadConcatRole::Whole => String::new(),
        UploadConcatRole::Part => "partial".to_owned(),
        UploadConcatRole::Concatenated(parts) => {
            let urls: Vec<_> = parts.iter().map(|id| format!("{HOME}/uploads/{id}")).collect();
            format!("final;{}", urls.join(" "))
        }
    };
    for (name, value) in [(UPLOAD_CONCAT, concat), (UPLOAD_METADATA, upload.metadata)] {
        if let Some(value) =
            HeaderValue::try_from(value.into_bytes()).ok().filter(|value| !value.is_empty())
        {
            headers.insert(name, value);
        }
    }
    Ok(response)
}

async fn patch_upload(call: &ApiCall, upload: Id, body: Body) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UploadFile).await?;
    let headers = &call.head.headers;
    headers::check_version(headers)?;
    let part = parse_patch(headers)?;
    let upload = call.services.intake.find_upload(&upload.read()?, caller.key.id.as_str()).await?;
    ops::check_file_is_current(&call.services.records, &caller, &upload).await?;
    if let UploadConcatRole::Concatenated(_) = upload.kind {
        return Err(Refusal::UploadJoined.into());
    }
    let services = Arc::clone(&call.services);
    let work = async move {
        let max_file = caller.key.settings.max_file;
        let writer = services.intake.resume_upload(&upload.id, max_file).await?;
        append_part(&services, &caller, writer, part, body).await
    };
    let upload = call.services.intake.run_detached(work).await?;
    let mut response = StatusCode::NO_CONTENT.into_response();
    set_progress_headers(&upload, response.headers_mut());
    Ok(response)
}

/// Parses the headers of a `PATCH` request.
pub(super) fn parse_patch(headers: &HeaderMap) -> Result<PartParams, Problem> {
    if !headers::has_upload_body(headers)? {
        return Err(Problem::MediaType { wanted: headers::UPLOAD_CONTENT_TYPE });
    }
    let offset = headers::parse_u64_header(headers, &UPLOAD_OFFSET)?;
    let offset = offset.ok_or_else(|| Refusal::invalid("Upload-Offset", "is missing"))?;
    let length = headers::parse_u64_header(headers, &UPLOAD_LENGTH)?;
    let checksum = headers::parse_upload_checksum(headers)?;
    Ok(PartParams { offset, length, checksum, ..PartParams::default() })
}

async fn delete_upload(call: &ApiCall, upload: Id) -> Result<Response, Problem> {
    let caller = call.admit(Operation::UploadFile).await?;
    headers::check_version(&call.head.headers)?;
    ops::terminate_upload(&call.services.intake, &caller, &upload.read()?).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Sets the headers for an upload's offset and expiry.
pub(super) fn set_progress_headers(upload: &Upload, headers: &mut HeaderMap) {
    headers.insert(UPLOAD_OFFSET, upload.received.into());
    let is_complete = upload.length == Some(upload.received);
    if let Some(expires) = headers::format_http_date(upload.expires_at_ms).filter(|_| !is_complete)
    {
        headers.insert(UPLOAD_EXPIRES, expires);
    }
}
