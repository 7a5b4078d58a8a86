//! A reverse proxy for existing clients of Tusky's API. `wcdn_core::tusky_proxy` decides what is forwarded.

use std::{io, time::Duration};

use axum::{
    body::Body,
    response::{IntoResponse, Response},
};
use bytes::Bytes;
use http::{HeaderMap, HeaderName, Method, Request, StatusCode, header::CONTENT_LENGTH};
use http_body_util::{BodyExt as _, Full};
use hyper::body::Body as _;
use serde::de::IgnoredAny;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, timeout},
};
use wcdn_core::{
    auth::{Caller, Operation},
    refusal::Refusal,
    tusky_proxy,
};
use wcdn_daemon::api_key;
use wcdn_store::audit::model::{AuditAction, AuditCategory, AuditDraft, AuditOutcome};
use wcdn_walrus::{HttpClient, Payload, StreamingBody};

use crate::server::{error::Problem, paths::TUSKY_PREFIX, read, request::ApiCall};

/// The header in which Tusky clients send their API key.
const API_KEY_HEADER: &str = "api-key";

/// Timeout for the response, counted from the end of the request body.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(60);

/// Proxies a request to a Tusky endpoint.
pub(crate) async fn proxy(mut call: ApiCall, body: Body) -> Result<Response, Problem> {
    translate_api_key_header(&mut call.head.headers);
    // The override can name any method, so treat the request as a write.
    let has_method_override = call.head.headers.contains_key("x-http-method-override");
    let is_read_only = !has_method_override
        && matches!(call.head.method, Method::GET | Method::HEAD | Method::OPTIONS);
    let operation = if is_read_only { Operation::ListFiles } else { Operation::UpdateVault };
    let (caller, IgnoredAny) = call.admit_asking(operation).await?;
    // A restricted key would gain access to the whole Tusky account.
    if caller.key.settings.is_bound() {
        return Err(Refusal::VaultsOnly { key: caller.key.name.clone() }.into());
    }
    let uri = &call.head.uri;
    let (name, path) = uri
        .path()
        .strip_prefix(TUSKY_PREFIX)
        .and_then(|path| path.split_once('/'))
        .ok_or(Problem::NoPath)?;
    let tusky = &call.services.tusky;
    let endpoint = tusky.get(name).ok_or(Problem::NoPath)?.tusky.endpoint();
    let target = tusky_proxy::upstream_uri(endpoint, path, uri.query()).ok_or(Problem::NoPath)?;
    if !is_read_only && tusky_proxy::is_upload_path(path) {
        call.services.intake.check_enabled()?;
    }
    let mut request = Request::new(());
    *request.method_mut() = call.head.method.clone();
    *request.uri_mut() = target;
    *request.headers_mut() = tusky_proxy::upstream_request_headers(endpoint, &call.head.headers);
    let body = match body.size_hint().exact() {
        // Some clients send an empty JSON object with every read request.
        _ if is_read_only => Body::empty(),
        Some(_) => body,
        // The body is at most one chunk of a file, so the normal request timeout applies.
        None => {
            let read_timeout = call.services.limits.call_timeout.duration();
            let buffered = timeout(read_timeout, read::bytes(body, read::LARGE_BODY)).await;
            Body::from(buffered.map_err(|_| Problem::Overdue)??)
        }
    };
    let response =
        send_upstream(tusky.http_client(), request, body, call.services.intake.stall_timeout())
            .await?;
    let (head, body) = response.into_parts();
    if !is_read_only {
        audit_proxied_write(&call, &caller, name, head.status);
    }
    let base_path = format!("{TUSKY_PREFIX}{name}");
    let mut headers =
        tusky_proxy::client_response_headers(endpoint, &base_path, head.status, &head.headers);
    if call.head.method == Method::HEAD {
        // For other methods the length comes from the body.
        let length = head.headers.get(CONTENT_LENGTH).cloned();
        headers.extend(length.map(|length| (CONTENT_LENGTH, length)));
    }
    Ok((head.status, headers, Body::new(body)).into_response())
}

/// Moves the API key from Tusky's header to WCDN's.
fn translate_api_key_header(headers: &mut HeaderMap) {
    if let Some(key) = headers.remove(API_KEY_HEADER) {
        headers.entry(HeaderName::from_static(api_key::HEADER)).or_insert(key);
    }
}

/// Records a write in the audit log, because Tusky sees only the operator's account.
fn audit_proxied_write(call: &ApiCall, caller: &Caller, endpoint: &str, status: StatusCode) {
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        AuditAction::TUSKY_WRITE,
        caller.author(),
    );
    let outcome = if status.is_success() { AuditOutcome::Done } else { AuditOutcome::Failed };
    let draft = AuditDraft { outcome, target: endpoint.to_owned(), ..draft };
    call.services.records.audit.note_often(draft, Instant::now());
}

/// Sends a request and streams its body, whose length is known. `chunk_timeout` applies to each chunk.
async fn send_upstream(
    http: &HttpClient,
    request: Request<()>,
    body: Body,
    chunk_timeout: Duration,
) -> Result<http::Response<wcdn_walrus::Body>, Problem> {
    let length = body.size_hint().lower();
    let (sender, pieces) = StreamingBody::new(length);
    let payload = match length {
        0 => Payload::Whole(Full::default()),
        _ => pieces.into(),
    };
    let sending = http.send(request.map(|()| payload));
    let deadline = async {
        forward_body(body, sender, chunk_timeout).await;
        sleep(RESPONSE_TIMEOUT).await;
    };
    tokio::select! {
        biased;
        response = sending => response.map_err(|error| {
            tracing::debug!(error = &error as &dyn std::error::Error, "request to a Tusky endpoint failed");
            Problem::from(Refusal::TuskyFailed)
        }),
        () = deadline => Err(Problem::Overdue),
    }
}

/// Forwards body chunks until the body ends or the receiver closes. A timeout aborts the body.
async fn forward_body(
    mut body: Body,
    sender: mpsc::Sender<io::Result<Bytes>>,
    chunk_timeout: Duration,
) {
    while let Ok(Some(Ok(frame))) = timeout(chunk_timeout, body.frame()).await {
        let Ok(chunk) = frame.into_data() else { continue };
        if !matches!(timeout(chunk_timeout, sender.send(Ok(chunk))).await, Ok(Ok(()))) {
            return;
        }
    }
}
