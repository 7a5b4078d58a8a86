//! The `hold_at` fault, with which a test decides when a body ends.

use std::convert::Infallible;

use axum::{body::Body, response::Response};
use futures_util::{StreamExt as _, stream};
use http::{HeaderValue, header};
use http_body_util::BodyExt as _;

use crate::standin::answer::internal;

/// Sends the first `at` bytes of a response at once, and the rest after `release`.
pub(super) async fn hold_body(
    response: Response,
    at: usize,
    release: impl Future<Output = ()> + Send + 'static,
) -> Response {
    let (mut head, body) = response.into_parts();
    let Ok(body) = body.collect().await else { return internal() };
    let mut rest = body.to_bytes();
    head.headers.entry(header::CONTENT_LENGTH).or_insert(HeaderValue::from(rest.len()));
    if rest.len() <= at {
        return Response::from_parts(head, Body::from(rest));
    }
    let first = rest.split_to(at);
    let held = stream::once(async move {
        release.await;
        rest
    });
    let chunks = stream::iter([first]).chain(held).map(Ok::<_, Infallible>);
    Response::from_parts(head, Body::from_stream(chunks))
}
