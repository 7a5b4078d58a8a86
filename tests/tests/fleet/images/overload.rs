//! Resize requests while the worker makes no progress.

use futures_util::future::join_all;
use wcdn_proto::Span;
use wcdn_tests::{Fleet, client::Reply, sites};

use super::{JOBS, PHOTO, create_vaults, store};

const STALLED_WORKER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../image/tests/stalled-worker");

#[track_caller]
fn assert_overloaded(reply: &Reply) {
    assert_eq!(reply.status, 503, "{reply:?}");
    assert_eq!(reply.code(), "OVERLOADED");
    assert_eq!(reply.header("retry-after"), "1");
}

#[tokio::test]
async fn overload_returns_503_and_is_not_remembered() {
    let fleet = Fleet::single(|topology| {
        sites::configure(topology);
        topology.edge.images.program = STALLED_WORKER.into();
        topology.edge.images.max_queue = 1;
        topology.edge.images.timeout = Span::millis(300);
    })
    .await;
    create_vaults(&fleet).await;
    store(&fleet, "plain", "a.jpg", PHOTO).await;
    let paths = ["/cdn/n/plain/a.jpg?width=64", "/cdn/n/plain/a.jpg?width=128"];

    // Each request either finds the queue full or times out in the worker.
    for reply in join_all(paths.map(|path| fleet.get(path))).await {
        assert_overloaded(&reply);
    }
    // A remembered failure would start no further job.
    for path in paths {
        assert_overloaded(&fleet.get(path).await);
    }
    assert_eq!(fleet.metric(JOBS, "overloaded").await, 4.0);
    assert_eq!(fleet.get("/cdn/n/plain/a.jpg").await.body, PHOTO);
    fleet.stop().await;
}
