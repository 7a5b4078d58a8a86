//! What a publisher takes, and what it costs.

use std::collections::BTreeMap;

use serde_json::json;
use wcdn_walrus::{PublisherError, QuiltPart, TokenSecret, blob_id};

use super::*;

const PERMANENT: StoreOptions =
    StoreOptions { epochs: Some(3), permanent: true, send_object_to: None, reuse_resources: false };

/// What each MiB on storage nodes costs for that time.
const PRICE: u64 = chain::FIRST_PRICES.unit_cost(3);

/// What was paid, and how often.
async fn paid(walrus: &Walrus) -> (u64, u64) {
    let stats = get(&walrus.standin.publisher_url, "/_stats", "").await.1;
    let stats: Value = serde_json::from_slice(&stats).unwrap();
    let purchases = stats["purchases"].as_object().unwrap().values();
    (stats["paid_frost"].as_u64().unwrap(), purchases.filter_map(Value::as_u64).sum())
}

/// Stores a blob, and hangs up as soon as this is so.
async fn hang_up(walrus: &Walrus, blob: &'static str, is_so: impl AsyncFn() -> bool) {
    let waiting = async { while !is_so().await {} };
    tokio::select! {
        stored = walrus.publisher.store(blob.into(), PERMANENT) => panic!("{stored:?}"),
        () = waiting => {}
    }
}

fn part(identifier: &str) -> QuiltPart {
    QuiltPart { identifier: identifier.into(), content: "x".into(), tags: BTreeMap::new() }
}

#[tokio::test]
async fn permanent_blob_is_paid_for_once_and_a_deletable_one_each_time() {
    let walrus = walrus(|_| {}).await;
    let stored = walrus.publisher.store("twice".into(), PERMANENT).await.unwrap();
    let Stored::NewlyCreated { blob, cost, end_epoch, .. } = stored else { panic!("{stored:?}") };
    assert_eq!((cost % PRICE, end_epoch), (0, EPOCH + 3));
    let shorter = StoreOptions { epochs: Some(2), ..PERMANENT };
    let again = walrus.publisher.store("twice".into(), shorter).await.unwrap();
    assert_eq!(again, Stored::AlreadyCertified { blob, end_epoch: EPOCH + 3 });
    assert_eq!(paid(&walrus).await, (cost, 1));
    let longer = StoreOptions { epochs: Some(4), ..PERMANENT };
    let again = walrus.publisher.store("twice".into(), longer).await.unwrap();
    assert!(matches!(again, Stored::NewlyCreated { .. }), "{again:?}");
    for _ in 0..2 {
        let stored = walrus.publisher.store("deletable".into(), StoreOptions::default()).await;
        assert!(matches!(stored, Ok(Stored::NewlyCreated { .. })), "{stored:?}");
    }
    assert_eq!(paid(&walrus).await.1, 4);
    // A permanent copy does not make a deletable one free, nor the other way round.
    let permanent = StoreOptions { epochs: Some(1), ..PERMANENT };
    for (body, options) in [("twice", StoreOptions::default()), ("deletable", permanent)] {
        let stored = walrus.publisher.store(body.into(), options).await;
        assert!(matches!(stored, Ok(Stored::NewlyCreated { .. })), "{body}: {stored:?}");
    }
}

#[tokio::test]
async fn empty_wallet_and_too_many_epochs_are_internal_errors() {
    let walrus = walrus(|_| {}).await;
    let store = async |body: &'static str, epochs| {
        let options = StoreOptions { epochs: Some(epochs), ..PERMANENT };
        walrus.publisher.store(body.into(), options).await
    };
    let is_internal = |error: PublisherError| match error {
        PublisherError::Internal { reason } => reason == "INTERNAL_ERROR",
        _ => false,
    };
    assert!(is_internal(store("long", 54).await.unwrap_err()));
    let Stored::NewlyCreated { cost, .. } = store("first", 3).await.unwrap() else { panic!() };
    fault(&walrus.standin.publisher_url, json!({"wallet_frost": cost + 1})).await;
    assert!(store("second", 3).await.is_ok());
    assert!(is_internal(store("third", 3).await.unwrap_err()));
    assert_eq!(paid(&walrus).await, (2 * cost, 2));
}

#[tokio::test]
async fn unconfirmed_purchase_is_reused_on_request() {
    let walrus = walrus(|_| {}).await;
    let url = &walrus.standin.publisher_url;
    fault(url, json!({"unconfirmed": true})).await;
    let failed = walrus.publisher.store("slow".into(), PERMANENT).await;
    assert!(matches!(failed, Err(PublisherError::InsufficientConfirmations)), "{failed:?}");
    // It has bought when nobody waits for it any more.
    fault(url, json!({"store_ms": 3_600_000})).await;
    hang_up(&walrus, "left", async || paid(&walrus).await.1 == 2).await;
    fault(url, json!({})).await;
    let before = paid(&walrus).await;
    let options = StoreOptions { reuse_resources: true, ..PERMANENT };
    for body in ["slow", "left"] {
        let again = walrus.publisher.store(body.into(), options.clone()).await;
        assert!(matches!(again, Ok(Stored::NewlyCreated { cost: 0, .. })), "{again:?}");
    }
    assert_eq!(paid(&walrus).await, before);
}

#[tokio::test]
async fn unconfirmed_purchase_is_not_reused_across_wallets() {
    let walrus = walrus(|_| {}).await;
    let options = StoreOptions { reuse_resources: true, ..PERMANENT };
    for (wallets, body, purchases) in [(1, "of one", [1, 1, 1]), (2, "of two", [2, 3, 3])] {
        let faults = json!({"wallets": wallets, "unconfirmed": true});
        fault(&walrus.standin.publisher_url, faults).await;
        for expected in purchases {
            let failed = walrus.publisher.store(body.into(), options.clone()).await;
            assert!(matches!(failed, Err(PublisherError::InsufficientConfirmations)), "{failed:?}");
            assert_eq!(paid(&walrus).await.1, expected, "{wallets}");
        }
    }
}

#[tokio::test]
async fn publisher_can_hang_store_another_blob_or_fail_with_a_200() {
    let walrus = walrus(|_| {}).await;
    let url = &walrus.standin.publisher_url;
    fault(url, json!({"silent": true})).await;
    let id = blob_id(Encoding::new(100).unwrap(), &["told".into()]).unwrap();
    hang_up(&walrus, "told", async || walrus.aggregator.blob(&id).await.is_ok()).await;
    fault(url, json!({"other_blob": true})).await;
    let other = walrus.publisher.store("told".into(), PERMANENT).await.unwrap().blob_id();
    fault(url, json!({"error_in_success": true})).await;
    let failed = walrus.publisher.store("told".into(), PERMANENT).await;
    assert!(matches!(failed, Err(PublisherError::Failed { .. })), "{failed:?}");
    fault(url, json!({})).await;
    let told = walrus.publisher.store("told".into(), PERMANENT).await.unwrap();
    assert!(matches!(told, Stored::AlreadyCertified { blob, .. } if blob == id), "{told:?}");
    assert_ne!(other, id);
}

#[tokio::test]
async fn seventeenth_concurrent_request_is_rejected() {
    let walrus = walrus(|_| {}).await;
    fault(&walrus.standin.publisher_url, json!({"store_ms": 3_600_000})).await;
    let storing = |n: u8| walrus.publisher.store(vec![n].into(), PERMANENT);
    let refused = futures_util::future::select_all((0..17).map(|n| Box::pin(storing(n)))).await.0;
    assert!(matches!(refused, Err(PublisherError::TooManyRequests)), "{refused:?}");
}

#[tokio::test]
async fn store_requires_a_valid_unexpired_jwt_with_matching_claims() {
    let walrus = walrus(|_| {}).await;
    let url = &walrus.standin.publisher_url;
    let with = |secret: &str, lifetime| {
        let secret = TokenSecret::parse(secret, Duration::from_secs(lifetime)).unwrap();
        walrus.publisher.clone().with_secret(secret)
    };
    fault(url, json!({"jwt_secret": "a secret", "jwt_verify": true})).await;
    let nobody = walrus.publisher.store("x".into(), PERMANENT).await;
    assert!(matches!(nobody, Err(PublisherError::BadRequest { .. })), "{nobody:?}");
    let stranger = with("another", 60).store("x".into(), PERMANENT).await.unwrap_err();
    assert!(matches!(stranger, PublisherError::Token { reason } if reason == "INVALID_SIGNATURE"));
    for _ in 0..2 {
        with("a secret", 60).store("x".into(), PERMANENT).await.unwrap();
    }
    with("0x6120736563726574", 60).store_quilt(vec![part("a")], PERMANENT).await.unwrap();

    fault(url, json!({})).await;
    let bearer = |token: &str| format!("authorization: Bearer {token}\r\n");
    let reply = exchange(url, "PUT", "/v1/blobs", &bearer("wcdn_key"), "x").await;
    assert!(reply.starts_with(b"HTTP/1.1 500"), "{}", String::from_utf8_lossy(&reply));
}

#[tokio::test]
async fn publisher_rejects_an_oversized_body_of_any_size() {
    let walrus = walrus(|options| {
        options.max_body = 1_000;
        options.max_quilt_body = 1_000;
    })
    .await;
    for length in [1_001, 100_000, 32 << 20] {
        let content = Bytes::from(vec![0; length]);
        let blob = walrus.publisher.store(content.clone(), StoreOptions::default()).await;
        assert!(matches!(blob, Err(PublisherError::TooLarge)), "{length}: {blob:?}");
        let part = QuiltPart { content, ..part("large") };
        let quilt = walrus.publisher.store_quilt(vec![part], StoreOptions::default()).await;
        let Err(PublisherError::BadRequest { reason, message }) = quilt else {
            panic!("{length}: {quilt:?}")
        };
        assert_eq!(reason, "MALFORMED_REQUEST");
        assert!(message.contains("failed to parse multipart form"), "{message}");
    }
}

#[tokio::test]
async fn publisher_rejects_invalid_quilts() {
    let walrus = walrus(|_| {}).await;
    for parts in [vec![], vec![part("twice"), part("twice")], vec![part("blank ")]] {
        let refused = walrus.publisher.store_quilt(parts, StoreOptions::default()).await;
        assert!(
            matches!(&refused, Err(PublisherError::BadRequest { reason, .. }) if reason == "MALFORMED_REQUEST"),
            "{refused:?}"
        );
    }
}
