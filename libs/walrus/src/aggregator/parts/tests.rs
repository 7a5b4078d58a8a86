use std::sync::Arc;

use axum::{Router, extract::Request, response::IntoResponse as _};
use tokio::net::TcpListener;
use tokio_util::task::TaskTracker;

use super::*;
use crate::{HttpClient, HttpOptions};

const ID: BlobId = BlobId::from_bytes([9; 32]);

const NOT_FOUND: &str = r#"{"error":{"details":[{"reason":"BLOB_NOT_FOUND"}]}}"#;

const OUT_OF_BOUNDS: &str = r#"{"error":{"details":[{"reason":"INVALID_BYTE_RANGE"}],
    "message":"byte range out of bounds: requested 20-21, blob size is 10"}}"#;

/// The requests received so far: the query, or `range` or `whole` for the plain route.
type Requests = Arc<Mutex<Vec<String>>>;

/// A status, an `ETag` and a body.
type Reply = (u16, String, &'static str);

/// Starts a server that replies according to `reply`. It never replies if that returns `None`.
async fn server(reply: fn(&str) -> Option<Reply>) -> (Aggregator, Requests) {
    let requests = Requests::default();
    let seen = Arc::clone(&requests);
    let router = Router::new().fallback(move |request: Request| {
        let has = |name| request.headers().contains_key(name);
        let plain = if has(header::RANGE) { "range" } else { "whole" };
        let bypass = if has(header::CACHE_CONTROL) { " no-cache" } else { "" };
        let summary = format!("{}{bypass}", request.uri().query().unwrap_or(plain));
        seen.lock().unwrap().push(summary.clone());
        async move {
            let Some((status, etag, body)) = reply(&summary) else {
                return std::future::pending().await;
            };
            (StatusCode::from_u16(status).unwrap(), [(header::ETAG, etag)], body).into_response()
        }
    });
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    TaskTracker::new().spawn(axum::serve(listener, router).into_future());
    (Aggregator::new(HttpClient::new(HttpOptions::default()), url), requests)
}

/// A current aggregator behind a cache that removes `Range`.
fn cached(request: &str) -> Reply {
    match request {
        "range" | "whole" => (200, ID.to_string(), "0123456789"),
        "start=0&length=1" => (200, format!("{ID}-0-1"), "0"),
        "start=2&length=1" => (200, format!("{ID}-2-1"), "2"),
        "start=2&length=3" => (200, format!("W/\"{ID}-2-3\""), "234"),
        _ => (400, String::new(), OUT_OF_BOUNDS),
    }
}

#[tokio::test]
async fn a_part_of_a_blob_of_known_length_uses_the_byte_range_route() {
    let (aggregator, requests) = server(|request| Some(cached(request))).await;
    let mut part = aggregator.blob_part(&ID, 2..=4, Some(10)).await.unwrap();
    assert_eq!((part.offset(), part.body_length(), part.total()), (2, 3, 10));
    assert_eq!(part.chunk().await.unwrap().unwrap(), "234");
    let outside = aggregator.blob_part(&ID, 20..=20, Some(30)).await.unwrap_err();
    assert!(matches!(outside, AggregatorError::RangeNotSatisfiable), "{outside:?}");
    aggregator.first_byte(&ID).await.unwrap();
    assert_eq!(aggregator.blob_length(&ID).await.unwrap(), 10);
    assert!(requests.lock().unwrap().iter().all(|request| request.starts_with("start=")));
}

#[tokio::test]
async fn range_is_not_sent_again_once_it_was_ignored() {
    let (aggregator, requests) = server(|request| Some(cached(request))).await;
    for body_length in [10, 1, 1] {
        let part = aggregator.blob_part(&ID, 0..=0, None).await.unwrap();
        assert_eq!((part.total(), part.body_length()), (10, body_length));
    }
    assert_eq!(requests.lock().unwrap().iter().filter(|request| *request == "range").count(), 1);
}

#[tokio::test]
async fn a_length_probe_does_not_wait_for_a_whole_blob_read() {
    let (aggregator, _) = server(|request| (request != "range").then(|| cached(request))).await;
    assert_eq!(aggregator.blob_part(&ID, 0..=0, None).await.unwrap().total(), 10);
    assert!(aggregator.ignores_range());
}

#[tokio::test]
async fn a_missing_route_is_remembered_and_the_whole_blob_is_accepted() {
    let (aggregator, requests) = server(|request| {
        Some(if request == "range" { cached(request) } else { (404, String::new(), "") })
    })
    .await;
    for _ in 0..2 {
        let part = aggregator.blob_part(&ID, 2..=4, Some(10)).await.unwrap();
        assert_eq!((part.offset(), part.body_length()), (0, 10));
    }
    assert_eq!(aggregator.blob_length(&ID).await.unwrap(), 10);
    assert_eq!(*requests.lock().unwrap(), ["start=2&length=3", "range", "range", "range"]);
}

#[tokio::test]
async fn a_size_limit_of_a_proxy_affects_only_the_request_that_exceeds_it() {
    let (aggregator, _) = server(|request| {
        Some(if request.ends_with("length=9") { (413, String::new(), "") } else { cached(request) })
    })
    .await;
    assert_eq!(aggregator.blob_part(&ID, 1..=9, Some(10)).await.unwrap().offset(), 0);
    assert_eq!(aggregator.blob_part(&ID, 2..=4, Some(10)).await.unwrap().offset(), 2);
}

#[tokio::test]
async fn a_cache_that_ignores_the_query_string_is_detected() {
    let (aggregator, _) = server(|_| Some(cached("start=2&length=3"))).await;
    for range in [5..=7, 2..=5] {
        let error = aggregator.byte_range(&ID, range, 10).await.unwrap_err();
        assert!(error.is_byte_range_unusable() && !error.is_fault_of_origin(), "{error:?}");
    }
}

#[tokio::test]
async fn a_part_without_an_etag_is_accepted_only_if_the_query_string_counts() {
    let (ignoring, _) = server(|_| Some((200, String::new(), "234"))).await;
    let error = ignoring.byte_range(&ID, 5..=7, 10).await.unwrap_err();
    assert!(error.is_byte_range_unusable() && !ignoring.has_byte_range(), "{error:?}");

    let (honouring, requests) = server(|request| {
        let (status, _, body) = cached(request);
        Some((status, String::new(), body))
    })
    .await;
    for _ in 0..2 {
        let mut part = honouring.byte_range(&ID, 2..=4, 10).await.unwrap();
        assert_eq!(part.chunk().await.unwrap().unwrap(), "234");
    }
    assert_eq!(requests.lock().unwrap().len(), 4, "the check runs once");
}

#[tokio::test]
async fn a_chunked_error_page_is_not_a_part() {
    let page = || async {
        let chunks = [Ok::<_, std::io::Error>("<html>Down for maintenance</html>")];
        axum::body::Body::from_stream(tonic::codegen::tokio_stream::iter(chunks))
    };
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap()).parse().unwrap();
    TaskTracker::new().spawn(axum::serve(listener, Router::new().fallback(page)).into_future());
    let aggregator = Aggregator::new(HttpClient::new(HttpOptions::default()), url);
    aggregator.blob_part(&ID, 0..=99, Some(100)).await.unwrap_err();
}

#[tokio::test]
async fn the_length_probe_also_learns_that_the_route_is_missing() {
    let (aggregator, _) = server(|request| {
        Some(if request == "range" { cached(request) } else { (404, String::new(), "") })
    })
    .await;
    assert_eq!(aggregator.blob_length(&ID).await.unwrap(), 10);
    assert!(!aggregator.has_byte_range());
}

#[tokio::test]
async fn one_rejection_disables_a_working_route_only_briefly() {
    let (aggregator, _) = server(|request| {
        Some(if request.ends_with("length=9") { (403, String::new(), "") } else { cached(request) })
    })
    .await;
    aggregator.byte_range(&ID, 2..=4, 10).await.unwrap();
    aggregator.byte_range(&ID, 1..=9, 10).await.unwrap_err();
    let retry_at = aggregator.ranges.lock_byte_range_route_state().unusable_until.unwrap();
    assert!(retry_at <= Instant::now() + REJECTION_RETRY_DELAY);
}

#[tokio::test]
async fn a_cached_404_is_bypassed_only_on_request_and_only_once() {
    let (aggregator, requests) = server(|request| {
        let is_fresh = request == "whole no-cache";
        Some(if is_fresh { cached("whole") } else { (404, String::new(), NOT_FOUND) })
    })
    .await;
    assert!(aggregator.blob(&ID).await.unwrap_err().is_not_found());
    let bypassing = aggregator.bypassing_cached_404();
    assert_eq!(bypassing.blob(&ID).await.unwrap().total(), 10);
    assert!(bypassing.blob_range(&ID, 0..=0).await.unwrap_err().is_not_found());
    let expected = ["whole", "whole", "whole no-cache", "range", "range no-cache"];
    assert_eq!(*requests.lock().unwrap(), expected);
}

#[tokio::test]
async fn a_weak_etag_resolves_an_object_and_a_missing_one_is_not_a_fault() {
    let object = "0x2a".parse().unwrap();
    let (aggregator, _) = server(|_| Some((200, format!("W/\"{ID}\""), "x"))).await;
    assert_eq!(aggregator.resolve_object(&object).await.unwrap().blob, ID);
    let (aggregator, _) = server(|_| Some((200, String::new(), "x"))).await;
    assert!(!aggregator.resolve_object(&object).await.unwrap_err().is_fault_of_origin());
}
