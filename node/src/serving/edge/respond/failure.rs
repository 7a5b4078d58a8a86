//! Error responses.

use http::{HeaderMap, HeaderValue, Response, header};

use crate::edge::{
    body::Body,
    error::{Code, ServeError},
    range,
    request::Request,
};

/// Builds the response for an error: an HTML page for a browser on a site, and JSON otherwise.
pub(super) fn error_response(request: &Request, error: &ServeError) -> Response<Body> {
    let id = request.id.as_str();
    let is_walrus_site = request.is_walrus_site();
    let (text, media) =
        match request.site.is_some().then(|| error.html_page(&request.headers, id)).flatten() {
            Some(page) => (page, "text/html; charset=utf-8"),
            None => (error.body(request.family, id), "application/json"),
        };
    let mut headers = HeaderMap::with_capacity(12);
    headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(media));
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    headers.insert(header::X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
    if let Some(seconds) = error.retry_after() {
        headers.insert(header::RETRY_AFTER, seconds);
    }
    match error.code() {
        Code::MethodNotAllowed => {
            let methods = if is_walrus_site { "GET, HEAD" } else { "GET, HEAD, OPTIONS" };
            headers.insert(header::ALLOW, HeaderValue::from_static(methods));
        }
        Code::Unauthenticated => {
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        Code::PasswordRequired => {
            let challenge = r#"Basic realm="Protected site", charset="UTF-8""#;
            headers.insert(header::WWW_AUTHENTICATE, HeaderValue::from_static(challenge));
        }
        Code::RangeNotSatisfiable => {
            let length = error.length().unwrap_or_default();
            headers.insert(header::CONTENT_RANGE, range::unsatisfied(length));
        }
        _ => {}
    }
    let mut response = Response::new(Body::bytes(text));
    *response.status_mut() = error.status();
    *response.headers_mut() = headers;
    response
}
