//! What is checked, when, and what is said of it.

#[path = "verification/committee.rs"]
mod committee;
#[path = "verification/mixes.rs"]
mod mixes;
#[path = "verification/proofs.rs"]
mod proofs;

use http::StatusCode;
use serde_json::json;
use wcdn_node::config::Mode;
use wcdn_proto::Span;
use wcdn_tests::{Fleet, bytes};

#[tokio::test]
async fn without_checking_a_blob_is_served_as_its_origin_sends_it_and_says_so() {
    let fleet = Fleet::single(|topology| topology.edge.verify.mode = Mode::Off).await;
    let id = fleet.store(bytes(1, 9_000)).await;
    fleet.fault_all(json!({"corrupt": true})).await;
    for cache in ["MISS", "HIT"] {
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert_eq!((reply.status, reply.header("x-cache")), (StatusCode::OK, cache));
        assert!(reply.header("cache-status").ends_with("detail=origin"));
        assert_eq!(reply.header("cache-control"), "public, max-age=60");
    }
}

#[tokio::test]
async fn busy_workers_cause_503_instead_of_unverified_bytes() {
    let fleet = Fleet::single(|topology| {
        topology.encoding = wcdn_walrus::Encoding::PUBLIC;
        topology.edge.verify.workers = 1;
        topology.edge.verify.wait = Span::millis(1);
    })
    .await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    let mut paths = Vec::new();
    for n in 0..6 {
        paths.push(format!("/cdn/{}", fleet.store(bytes(n, 100_000)).await));
    }
    fleet.fault(0, json!({"corrupt": true})).await;
    let replies = futures_util::future::join_all(paths.iter().map(|path| fleet.get(path))).await;
    for (n, reply) in (0..).zip(&replies) {
        if reply.status == StatusCode::OK {
            assert_eq!(reply.body, bytes(n, 100_000));
            assert!(reply.header("cache-status").ends_with("detail=full"), "{reply:?}");
        } else {
            assert_eq!(reply.code(), "OVERLOADED");
        }
    }
    assert!(replies.iter().any(|reply| reply.status == StatusCode::SERVICE_UNAVAILABLE));
}
