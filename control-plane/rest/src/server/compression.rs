//! Compression of JSON responses. Time series in particular are very repetitive.

use axum::body::HttpBody;
use http::{
    Response,
    header::{CONTENT_TYPE, ETAG},
};
use tower_http::compression::{CompressionLayer, Predicate};

/// Minimum body size to compress, in bytes. A smaller body already fits in one packet.
const MIN_BYTES_TO_COMPRESS: u64 = 1_400;

/// Returns the layer that compresses large JSON responses.
pub(crate) fn layer() -> CompressionLayer<LargeJsonPredicate> {
    CompressionLayer::new().compress_when(LargeJsonPredicate)
}

/// A predicate that selects large JSON responses. It skips streams, which have no length, and responses with an ETag,
/// which identifies the uncompressed bytes.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LargeJsonPredicate;

impl Predicate for LargeJsonPredicate {
    fn should_compress<B: HttpBody>(&self, response: &Response<B>) -> bool {
        let headers = response.headers();
        response.body().size_hint().exact().is_some_and(|length| length >= MIN_BYTES_TO_COMPRESS)
            && headers.get(CONTENT_TYPE).is_some_and(|it| it == "application/json")
            && !headers.contains_key(ETAG)
    }
}

#[cfg(test)]
mod tests {
    use axum::{
        Json, Router,
        body::{Body, to_bytes},
        extract::Request,
        routing::get,
    };
    use http::{
        HeaderMap,
        header::{ACCEPT_ENCODING, CONTENT_ENCODING, VARY},
    };
    use tower::ServiceExt as _;

    use super::*;

    async fn answer(path: &str, codings: &str) -> (HeaderMap, usize) {
        let router = Router::new()
            .route("/long", get(|| async { Json(vec![0; 5_000]) }))
            .route("/short", get(|| async { Json(vec![0; 5]) }))
            .route("/tagged", get(|| async { ([(ETAG, "\"r1\"")], Json(vec![0; 5_000])) }))
            .layer(layer());
        let request = Request::get(path).header(ACCEPT_ENCODING, codings).body(Body::empty());
        let (head, body) = router.oneshot(request.unwrap()).await.unwrap().into_parts();
        (head.headers, to_bytes(body, usize::MAX).await.unwrap().len())
    }

    #[tokio::test]
    async fn large_responses_are_gzipped_if_the_client_accepts_it() {
        let (headers, plain) = answer("/long", "br").await;
        assert!(!headers.contains_key(CONTENT_ENCODING));
        let (headers, packed) = answer("/long", "gzip, br").await;
        assert_eq!(
            (&headers[CONTENT_ENCODING], &headers[VARY]),
            (&"gzip".parse().unwrap(), &"accept-encoding".parse().unwrap())
        );
        assert!(packed < plain / 10, "{packed}");
    }

    #[tokio::test]
    async fn small_responses_and_those_with_an_etag_are_not_compressed() {
        for path in ["/short", "/tagged"] {
            let (headers, _) = answer(path, "gzip").await;
            assert!(!headers.contains_key(CONTENT_ENCODING), "{path}");
        }
    }
}
