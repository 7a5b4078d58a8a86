//! Response bodies and headers that several operations share.

use std::{convert::Infallible, time::Duration};

use axum::{body::Body, response::Response};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use futures_util::{StreamExt as _, stream};
use http::{
    HeaderValue, StatusCode,
    header::{CONTENT_TYPE, ETAG, IntoHeaderName},
    request::Parts,
};
use tokio::time::timeout;
use wcdn_core::{
    lifecycle::Lifecycle,
    s3::error::{S3Code, S3Error, S3Result},
};
use wcdn_store::s3::model::{Object, ObjectChecksum};

use crate::{
    headers::{self, AES256, ENCRYPTION},
    xml::{DECLARATION, XmlWriter},
};

/// How long a slow operation may stay silent. The read timeout of SDKs is 30 seconds or more.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// Returns a response without a body.
pub(crate) fn empty(status: StatusCode) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = status;
    response
}

/// Returns a 200 response with a document.
pub(crate) fn xml(document: XmlWriter) -> Response {
    with_xml_body(document.finish().into())
}

/// Returns the response for an error.
pub(crate) fn error(error: &S3Error, request_id: &str) -> Response {
    let mut response = xml(error_document(error, request_id));
    *response.status_mut() = error.code.status();
    response
}

/// Runs a slow operation to its end, even if the client disconnects.
///
/// A result that is ready within ten seconds gets its own status. Otherwise the status is 200, whitespace keeps the connection
/// alive, and the body ends with the document or an `Error`. Clients expect this of copies and of CompleteMultipartUpload.
pub(crate) async fn keep_alive(
    lifecycle: &Lifecycle,
    request_id: String,
    operation: impl Future<Output = S3Result<XmlWriter>> + Send + 'static,
) -> S3Result<Response> {
    let cancel = lifecycle.close_connections.clone();
    let task = lifecycle.tasks.spawn(cancel.run_until_cancelled_owned(Box::pin(operation)));
    let mut result = Box::pin(async move {
        let interrupted = || S3Code::InternalError.error("the operation was interrupted; retry it");
        task.await.ok().flatten().unwrap_or_else(|| Err(interrupted()))
    });
    if let Ok(result) = timeout(KEEP_ALIVE_INTERVAL, &mut result).await {
        return result.map(xml);
    }
    let rest = stream::unfold(Some((result, request_id)), |state| async move {
        let (mut result, request_id) = state?;
        let Ok(outcome) = timeout(KEEP_ALIVE_INTERVAL, &mut result).await else {
            return Some((" ".to_owned(), Some((result, request_id))));
        };
        let document = outcome.unwrap_or_else(|error| {
            tracing::debug!(request_id, %error, "S3 operation failed after its status was sent");
            error_document(&error, &request_id)
        });
        Some((document.finish().split_off(DECLARATION.len()), None))
    });
    // Whitespace is only valid after the declaration.
    let chunks = stream::iter([DECLARATION.to_owned()]).chain(rest);
    Ok(with_xml_body(Body::from_stream(chunks.map(Ok::<_, Infallible>))))
}

/// Sets a header. Text that a header cannot hold, such as a line break, is encoded as in RFC 2047.
pub(crate) fn set_header(response: &mut Response, name: impl IntoHeaderName, value: &str) {
    let value = HeaderValue::from_bytes(value.as_bytes()).unwrap_or_else(|_| {
        let encoded = format!("=?UTF-8?B?{}?=", STANDARD.encode(value));
        HeaderValue::try_from(encoded).expect("Base64 is visible ASCII")
    });
    response.headers_mut().insert(name, value);
}

/// Returns the absolute URL of a request, without its query. The scheme is that of `s3.public_url`, because a proxy may
/// have terminated TLS.
pub(crate) fn request_url(parts: &Parts, public_url: Option<&str>) -> String {
    let is_https = public_url.is_some_and(|url| url.starts_with("https:"));
    let scheme = if is_https { "https" } else { parts.uri.scheme_str().unwrap_or("http") };
    let authority = parts.uri.authority().map(|authority| authority.as_str().into());
    let host = authority.or_else(|| headers::text(&parts.headers, "host")).unwrap_or_default();
    format!("{scheme}://{host}{}", parts.uri.path())
}

/// Sets the header that explains why an accepted object cannot be stored on Walrus.
pub(crate) fn set_warning(response: &mut Response, warning: Option<&str>) {
    if let Some(warning) = warning {
        set_header(response, "x-wcdn-warning", warning);
    }
}

/// Sets `ETag`, adding the quotes.
pub(crate) fn set_etag(response: &mut Response, etag: &str) {
    set_header(response, ETAG, &format!("\"{etag}\""));
}

/// Sets the header of a checksum and `x-amz-checksum-type`, if there is a checksum.
pub(crate) fn set_checksum(response: &mut Response, checksum: Option<&ObjectChecksum>) {
    if let Some(checksum) = checksum {
        set_header(response, checksum.algorithm.header(), &checksum.value);
        set_header(response, "x-amz-checksum-type", checksum.checksum_type());
    }
}

/// Sets `x-amz-server-side-encryption` if the object is encrypted.
pub(crate) fn set_encryption(response: &mut Response, is_encrypted: bool) {
    if is_encrypted {
        set_header(response, ENCRYPTION, AES256);
    }
}

/// Sets the headers that tell how an object is stored on Walrus.
///
/// They are not `x-amz-meta-*`, because clients compare user metadata and write it back.
pub(crate) fn set_storage(response: &mut Response, object: &Object) {
    let Some(content) = &object.content else { return };
    set_encryption(response, object.details.attributes.server_side_encryption);
    let stored = &content.version.stored;
    let state = stored.state.as_str_name().trim_start_matches("VERSION_STATE_");
    set_header(response, "x-wcdn-state", &state.to_ascii_lowercase());
    if let Some(id) = &stored.content {
        set_header(response, "x-wcdn-content-id", &id.to_string());
    }
}

fn with_xml_body(body: Body) -> Response {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/xml"));
    response
}

fn error_document(error: &S3Error, request_id: &str) -> XmlWriter {
    let mut document = XmlWriter::without_namespace("Error");
    document
        .element("Code", error.code.name())
        .element("Message", &error.message)
        .element("RequestId", request_id);
    document
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;
    use tokio_util::sync::CancellationToken;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_operation_sends_whitespace_and_then_its_error() {
        let lifecycle = Lifecycle::new(CancellationToken::new());
        let fail_after = |seconds| {
            keep_alive(&lifecycle, "id".to_owned(), async move {
                sleep(Duration::from_secs(seconds)).await;
                Err(S3Code::SlowDown.error("busy"))
            })
        };
        assert_eq!(fail_after(1).await.unwrap_err().code, S3Code::SlowDown);
        let response = fail_after(35).await.unwrap();
        assert_eq!(response.status(), StatusCode::OK);
        let body = axum::body::to_bytes(response.into_body(), 1024).await.unwrap();
        assert!(body.starts_with(format!("{DECLARATION}  <Error>").as_bytes()), "{body:?}");
        assert_eq!(crate::xml::parse(&body, "Error").unwrap().get("Code"), Some("SlowDown"));
    }
}
