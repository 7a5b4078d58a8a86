//! Somebody is told that something is wrong, and that it is over: with the rules and the times that come with the program.

use std::time::Duration;

use http::Method;
use serde_json::json;
use tokio::time::{Instant, interval};
use wcdn_tests::{Fleet, bytes, eventually, slack::Slack, timed};

use crate::uploads::{Uploader, fleet};

/// What was promised of an alert.
const SOON: Duration = Duration::from_secs(30);

/// It is told that something is over once it was well for a minute.
const CALM: Duration = Duration::from_secs(150);

const ILL: &str = "aggregator-1";

/// Viewers who ask every edge for what none of them has, for as long as this takes.
async fn meanwhile<T>(fleet: &Fleet, doing: impl Future<Output = T>) -> T {
    let viewing = async {
        let mut rhythm = interval(Duration::from_millis(100));
        for seed in u64::from(rand::random::<u32>()).. {
            rhythm.tick().await;
            let path = format!("/cdn/{}", fleet.store(bytes(seed, 2_000)).await);
            for edge in 0..3 {
                let reply = fleet.client.get(&fleet.edge(edge, &path)).await;
                assert_eq!(reply.status, 200, "others have it: {reply:?}");
            }
        }
    };
    tokio::select! {
        done = doing => done,
        () = viewing => unreachable!("seeds do not end"),
    }
}

async fn tell_slack(uploader: &Uploader, slack: &Slack) {
    let channel = json!({
        "name": "ops", "kind": "slack", "settings": {"url": slack.url()}, "least": "notice",
    });
    let path = "/alert-channels";
    let set = uploader.ask(Method::POST, path, "application/json", channel.to_string()).await;
    assert!(set.status.is_success(), "{set:?}");
}

#[tokio::test]
async fn timed_slack_is_notified_once_when_an_origin_fails_and_once_when_it_recovers() {
    let ((fleet, uploader), mut slack) = (fleet(|_| {}).await, Slack::start().await);
    let operator = fleet.operator();
    tell_slack(&uploader, &slack).await;
    // Each edge has asked it, and was answered.
    let labels = format!("origin=\"{ILL}\"");
    let asked = eventually("every edge has asked it", || async {
        let mut count = 0;
        for edge in 0..3 {
            let asked = fleet.metric_of(edge, "wcdn_origin_requests_total", &labels).await;
            count += usize::from(asked > 0.0);
        }
        count == 3
    });
    meanwhile(&fleet, asked).await;

    fleet.fault(0, json!({"refuse": true})).await;
    let failed_at = Instant::now();
    let told = meanwhile(&fleet, slack.hears(ILL, CALM)).await.expect("the alert fires");
    timed::assert_within(failed_at.elapsed(), SOON);
    assert!(told.starts_with("warning: Origin aggregator-1 has stopped responding."), "{told}");
    assert!(told.contains("Run `wcdn origins list` to see why"), "it says what to do: {told}");

    // It comes and goes, and each time somebody notices.
    for _ in 0..10 {
        fleet.fault(0, json!({})).await;
        assert_eq!(operator.probe(&[ILL]).await[0].1.result, "ok");
        fleet.fault(0, json!({"refuse": true})).await;
        for _ in 0..3 {
            assert_ne!(operator.probe(&[ILL]).await[0].1.result, "ok");
        }
    }
    fleet.fault(0, json!({})).await;
    operator.probe(&[ILL]).await;
    let told = slack.hears(ILL, CALM).await.expect("it is told that it is back");
    assert!(told.starts_with("resolved after "), "one alert for all of it: {told}");
}

#[tokio::test]
async fn a_default_alert_fires_for_files_that_are_about_to_expire() {
    let (mut fleet, uploader) = fleet(|it| it.regions = 1).await;
    uploader.has_vault(json!({"name": "photos", "epochs": 20})).await;
    let file = uploader.upload("a", &bytes(1, 100)).await;
    let end = uploader.sees(&file, "certified", 1).await["endEpoch"].as_u64().unwrap();
    // An epoch lasts a day. The control plane reads the new epoch when it starts.
    fleet.cluster.stop_control_plane().await;
    let chain = &fleet.cluster.standin().unwrap().chain;
    chain.change(|state| state.epoch = u32::try_from(end).unwrap() - 1);
    fleet.start_control_plane().await;
    let uploader = Uploader::of(&fleet);
    eventually("the alert fires", async || {
        let alerts = uploader.ask(Method::GET, "/alerts", "text/plain", "").await.json();
        alerts["items"].as_array().unwrap().iter().any(|alert| alert["rule"] == "files-expiring")
    })
    .await;
}
