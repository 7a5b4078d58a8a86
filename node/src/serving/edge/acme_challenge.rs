//! What an authority asks the plain port for, to see whose the name is (RFC 8555 §8.3).

use bytes::Bytes;
use http::{HeaderValue, Method, Response, header, request::Parts};

use super::{body::Body, context::Edge, error::ServeError, request::Request};

/// The path in front of a challenge token.
pub(super) const PATH_PREFIX: &str = "/.well-known/acme-challenge/";

/// Maximum length of a token in bytes. Certificate authorities use 43.
const MAX_TOKEN_BYTES: usize = 256;

/// The proof of a name that is being proved right now; `None` for whatever else is asked for.
///
/// It costs a comparison, and nobody can guess the path, so it comes before limits: an authority's
/// requests are few, and must not be refused because of others'. They come to the plain port, but follow whoever
/// redirects them from there to TLS.
pub(super) fn answer(edge: &Edge, head: &Parts) -> Option<Response<Body>> {
    if !matches!(head.method, Method::GET | Method::HEAD) {
        return None;
    }
    edge.challenges.answer(head.uri.path()).map(key_authorization_response)
}

/// Returns the host and the token, if the request is for a challenge path on a custom domain.
pub(super) fn custom_domain_challenge(request: &Request) -> Option<(&str, &str)> {
    let host = request.custom_domain()?;
    let token = request.path.as_ref()?.path().strip_prefix(PATH_PREFIX)?;
    let is_base64url =
        token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte));
    (is_base64url && (1..=MAX_TOKEN_BYTES).contains(&token.len())).then_some((host, token))
}

/// Returns the key authorization of a custom domain's challenge, if a control plane reports that it is pending.
///
/// # Errors
/// If the client's miss budget is used up.
pub(super) async fn find_for_custom_domain(
    edge: &Edge,
    request: &Request,
) -> Result<Option<Bytes>, ServeError> {
    let Some((host, token)) = custom_domain_challenge(request) else { return Ok(None) };
    let charge = edge.fills.charge(request.account()).map_err(|error| ServeError::from(&error))?;
    charge.spend();
    let body = edge.hosting.find_challenge(host, token).await;
    Ok(body.map(Bytes::from))
}

pub(super) fn key_authorization_response(body: Bytes) -> Response<Body> {
    let mut response = Response::new(Body::bytes(body));
    let headers = response.headers_mut();
    let media = HeaderValue::from_static("application/octet-stream");
    headers.insert(header::CONTENT_TYPE, media);
    headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-store"));
    response
}
