//! The public health check.

use wcdn_types::Span;

use super::{Running, Scene, eventually, viewer};

async fn until_health(node: &Running, status: u16, body: &str) {
    eventually(&format!("/health returns {body}"), async || {
        let reply = viewer::get(node.edge(), "/health").await;
        reply.status == status && reply.body == body.as_bytes()
    })
    .await;
}

#[tokio::test]
async fn health_fails_while_the_edge_is_fenced_or_has_no_sites() {
    let scene = Scene::new().await;
    scene.control_plane.stop();
    let waiting = scene.start(|_| {});
    until_health(&waiting, 503, "fenced").await;
    waiting.stop().await;
    let empty = scene.start(|config| config.control.start_grace = Span::millis(50));
    empty.is_ready().await;
    until_health(&empty, 503, "sites_not_loaded").await;
}

#[tokio::test]
async fn health_is_not_limited_or_counted_and_fails_during_a_shutdown() {
    let scene = Scene::new().await;
    let node = scene.start(|config| {
        config.limits.requests_per_second_per_client = 1;
        config.limits.drain_delay = Span::secs(60);
    });
    until_health(&node, 200, "OK").await;
    for _ in 0..10 {
        let reply = viewer::request(node.edge(), "HEAD", "/health", "").await;
        assert_eq!(reply.status, 200);
        assert_eq!(reply.header("cache-control"), "no-store");
        assert_eq!(reply.header("content-length"), "2");
        assert!(reply.body.is_empty());
    }
    node.shutdown.cancel();
    until_health(&node, 503, "shutting_down").await;

    let metrics = viewer::get(node.node.admin_addr(), "/metrics").await.body;
    let metrics = String::from_utf8(metrics).unwrap();
    for line in metrics.lines().filter(|line| line.starts_with("wcdn_requests_total{")) {
        assert!(line.ends_with(" 0"), "{line}");
    }
    assert_eq!(viewer::request(node.edge(), "POST", "/health", "").await.status, 405);
}
