//! Faults that every daemon has.

use serde_json::json;
use wcdn_walrus::AggregatorError;

use super::*;

#[tokio::test]
async fn every_status_that_can_be_set_is_understood() {
    use AggregatorError as E;
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    type Holds = fn(&E) -> bool;
    let is: [(u16, Holds); 9] = [
        (403, |error| matches!(error, E::TooLarge)),
        (404, |error| matches!(error, E::BlobNotFound)),
        (429, |error| matches!(error, E::TooManyRequests { retry_after: None })),
        (451, |error| matches!(error, E::Blocked)),
        (500, |error| matches!(error, E::Internal { reason } if reason == "INTERNAL_ERROR")),
        (502, |error| matches!(error, E::Gateway { .. })),
        (503, |error| matches!(error, E::BlobUnavailable)),
        (522, |error| matches!(error, E::Gateway { .. })),
        (302, |error| matches!(error, E::Unexpected { .. })),
    ];
    for (status, is_right) in is {
        walrus.fault(json!({ "status": status })).await;
        let error = walrus.aggregator.blob(&id).await.unwrap_err();
        assert!(is_right(&error), "{status}: {error:?}");
    }
    walrus.fault(json!({"error_rate": 1.0})).await;
    let error = walrus.aggregator.blob(&id).await.unwrap_err();
    assert!(matches!(error, E::Internal { .. }), "{error:?}");
    walrus.fault(json!({"status": 503, "error_rate": 0.0})).await;
    assert!(walrus.aggregator.blob(&id).await.is_ok());
}

#[tokio::test]
async fn damaged_bodies_are_damaged_as_asked() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("0123456789").await;
    let read = async |faults: Value| {
        walrus.fault(faults).await;
        let response = walrus.aggregator.blob(&id).await.unwrap();
        (response.total(), all(response).await)
    };
    let (total, (body, end)) = read(json!({"corrupt": true})).await;
    assert_eq!((total, end.is_ok()), (10, true));
    assert_eq!(body, b"0123446789", "one bit, in the middle");
    let (total, (body, end)) = read(json!({"extra_bytes": 3})).await;
    assert_eq!((total, end.is_ok(), &body[..]), (13, true, &b"0123456789!!!"[..]));
    let (total, (body, end)) = read(json!({"truncate_at": 4})).await;
    assert_eq!((total, &body[..]), (10, &b"0123"[..]));
    assert!(matches!(end, Err(BodyError::Broken { received: 4, length: 10, .. })), "{end:?}");
    let (total, (body, end)) = read(json!({"html": true})).await;
    assert!(body.starts_with(b"<!doctype html>") && end.is_ok() && total == body.len() as u64);
}

#[tokio::test]
async fn a_large_body_is_cut_at_the_very_byte() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store(vec![b'x'; 8 << 20]).await;
    for at in [0, 1, (5 << 20) + 7] {
        walrus.fault(json!({"truncate_at": at})).await;
        let (body, end) = all(walrus.aggregator.blob(&id).await.unwrap()).await;
        assert_eq!(body.len(), at);
        assert!(matches!(end, Err(BodyError::Broken { .. })), "{end:?}");
    }
}

#[tokio::test]
async fn a_reset_body_breaks_within_the_bytes_asked_for() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store(vec![b'x'; 1 << 20]).await;
    walrus.fault(json!({"reset_at": 500_000})).await;
    let (body, end) = all(walrus.aggregator.blob(&id).await.unwrap()).await;
    assert!(body.len() <= 500_000, "{}", body.len());
    let end = format!("{:?}", end.unwrap_err());
    assert!(end.contains("ConnectionReset"), "{end}");
}

#[tokio::test]
async fn only_the_share_of_requests_that_is_asked_for_waits() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    let hour = 3_600_000;
    walrus.fault(json!({"latency_ms": hour, "latency_share": 0.0})).await;
    assert!(walrus.aggregator.blob(&id).await.is_ok());
    walrus.fault(json!({"latency_ms": hour, "latency_share": 0.5})).await;
    let impatient = || tokio::time::timeout(Duration::from_millis(50), walrus.aggregator.blob(&id));
    let (mut waited, mut served) = (false, false);
    while !(waited && served) {
        match impatient().await {
            Ok(blob) => served |= blob.is_ok(),
            Err(_) => waited = true,
        }
    }
}

#[tokio::test]
async fn a_stalled_body_gives_its_beginning_and_keeps_the_connection() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("0123456789").await;
    walrus.fault(json!({"stall_at": 4})).await;
    let mut response = walrus.aggregator.blob(&id).await.unwrap();
    assert_eq!(response.chunk().await.unwrap().unwrap(), "0123");
    let more = tokio::time::timeout(Duration::from_millis(50), response.chunk()).await;
    assert!(more.is_err(), "{more:?}");
}

#[tokio::test]
async fn faults_can_be_cleared_while_connections_are_refused() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    walrus.fault(json!({"refuse": true})).await;
    let error = walrus.aggregator.blob(&id).await.unwrap_err();
    assert!(matches!(error, AggregatorError::Connect { .. }), "{error:?}");
    walrus.fault(json!({})).await;
    assert!(walrus.aggregator.blob(&id).await.is_ok());
}

#[tokio::test]
async fn an_aggregator_may_be_made_to_serve_small_blobs_only() {
    let walrus = walrus(|_| {}).await;
    let (blob, object) = walrus.store_new("0123456789").await;
    walrus.fault(json!({"max_body": 9})).await;
    let error = walrus.aggregator.blob(&blob).await.unwrap_err();
    assert!(matches!(error, AggregatorError::TooLarge), "{error:?}");
    let error = walrus.aggregator.resolve_object(&object.parse().unwrap()).await.unwrap_err();
    assert!(matches!(error, AggregatorError::TooLarge), "{error:?}");
    walrus.fault(json!({"max_body": 10})).await;
    assert!(walrus.aggregator.blob(&blob).await.is_ok());
}
