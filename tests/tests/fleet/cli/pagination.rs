//! The CLI reads on when a page is cut short by its size limit.

use std::time::Duration;

use futures_util::{StreamExt as _, stream};
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_tests::{program::program, receiver::Receiver};

use crate::uploads::fleet;

#[tokio::test]
async fn the_cli_lists_as_many_deliveries_as_requested_across_short_pages() {
    let (fleet, owner) = fleet(|it| it.regions = 1).await;
    let mut receiver = Receiver::start(|_| (StatusCode::OK, "")).await;
    let post = async |path, body: Value| {
        let reply = owner.ask(Method::POST, path, "application/json", body.to_string()).await;
        assert!(reply.status.is_success(), "{reply:?}");
    };
    post(
        "/webhooks",
        json!({"name": "cms", "url": receiver.url(), "events": ["custom.*"], "allVaults": true}),
    )
    .await;
    let event = json!({"name": "large", "data": {"text": "\"".repeat(8_000)}});
    stream::iter(0..80).for_each_concurrent(8, |_| post("/custom-events", event.clone())).await;
    // Deliveries are created in the background.
    for _ in 0..80 {
        receiver.next(Duration::from_secs(60)).await.expect("every event is delivered");
    }

    let page = owner.ask(Method::GET, "/webhooks/cms/deliveries?limit=75", "text/plain", "").await;
    let page = page.json();
    assert!(page["items"].as_array().unwrap().len() < 75 && page["next"].is_string());
    let output = Command::new(program("wcdn"))
        .args(["webhooks", "deliveries", "cms", "--limit", "75", "--json"])
        .env("XDG_CONFIG_HOME", "/nonexistent")
        .env("WCDN_ENDPOINT", format!("http://{}", fleet.cluster.control_plane().unwrap().grpc))
        .env("WCDN_API_KEY", &owner.key)
        .output();
    let output = output.await.unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let listed: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(listed["deliveries"].as_array().unwrap().len(), 75);
}
