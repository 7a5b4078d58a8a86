//! Alert delivery through providers that reject or throttle some requests.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use axum::{Json, Router, routing::post};
use http::StatusCode;
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    sync::watch,
    time::{Instant, sleep, timeout},
};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use super::{ask, stage, update};
use crate::stage::{PATIENCE, Stage};

#[derive(Debug, Clone)]
struct Received {
    body: Value,
    status: u16,
    at: Instant,
}

/// An HTTP provider that logs every request. Its responses carry `Retry-After: 2`.
struct Provider {
    url: String,
    log: watch::Receiver<Vec<Received>>,
    _serving: AbortOnDropHandle<()>,
}

impl Provider {
    /// `respond` gets the body and the number of earlier requests, and returns the status.
    async fn start(respond: impl Fn(&Value, usize) -> u16 + Clone + Send + Sync + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let (sender, log) = watch::channel(Vec::new());
        let handler = move |Json(body): Json<Value>| {
            let status = respond(&body, sender.borrow().len());
            sender.send_modify(|log| log.push(Received { body, status, at: Instant::now() }));
            async move { (StatusCode::from_u16(status).unwrap(), [("retry-after", "2")]) }
        };
        let router = Router::new().route("/", post(handler));
        let serving = TaskTracker::new().spawn(async move {
            axum::serve(listener, router).await.unwrap();
        });
        Self { url, log, _serving: AbortOnDropHandle::new(serving) }
    }

    async fn wait_for(&mut self, condition: impl Fn(&[Received]) -> bool) -> Vec<Received> {
        let waiting = self.log.wait_for(|log| condition(log));
        timeout(3 * PATIENCE, waiting).await.expect("the requests arrive").unwrap().clone()
    }
}

/// Starts a control plane with one channel that no built-in rule notifies.
async fn with_channel(kind: &str, settings: Value) -> Stage {
    let stage = stage().await;
    let rules = stage.ask("GET", "/alert-rules").send().await.json();
    for rule in rules["items"].as_array().unwrap() {
        if rule["severity"] == "critical" && rule["name"] != "channel-failing" {
            let mut rule = rule.clone();
            rule["enabled"] = json!(false);
            assert_eq!(update(&stage, "/alert-rules", &rule).await.status, 200);
        }
    }
    let channel = json!({"name": "ops", "kind": kind, "settings": settings, "least": "critical"});
    let created = ask(&stage, "POST", "/alert-channels", channel).await;
    assert_eq!(created.status, 200, "{created:?}");
    stage
}

/// Creates a rule that fires at once.
async fn fire(stage: &Stage, name: &str) {
    let rule = json!({
        "name": name, "kind": "threshold", "figure": "uploads_waiting", "below": true, "bound": 1,
        "severity": "critical",
    });
    assert_eq!(ask(stage, "POST", "/alert-rules", rule).await.status, 200);
}

async fn resolve(stage: &Stage, name: &str) {
    assert_eq!(stage.ask("DELETE", &format!("/alert-rules/{name}")).send().await.status, 204);
}

/// Polls a list until its items meet a condition.
pub(crate) async fn wait_for_items(
    stage: &Stage,
    path: &str,
    condition: impl Fn(&[Value]) -> bool,
) {
    let polling = async {
        while !condition(stage.ask("GET", path).send().await.json()["items"].as_array().unwrap()) {
            sleep(Duration::from_millis(100)).await;
        }
    };
    timeout(PATIENCE, polling).await.expect(path);
}

fn statuses(log: &[Received], to: &str) -> Vec<u16> {
    log.iter().filter(|request| request.body["to"] == to).map(|request| request.status).collect()
}

#[tokio::test]
async fn each_number_gets_one_sms_despite_a_rejection_throttling_and_a_restart() {
    let recovered = Arc::new(AtomicBool::new(false));
    let has_recovered = Arc::clone(&recovered);
    let mut gateway = Provider::start(move |body, _| match body["to"].as_str().unwrap() {
        "222" => 400,
        "333" if !has_recovered.load(SeqCst) => 429,
        _ => 200,
    })
    .await;
    let body = r#"{"to": "{to}", "text": "{text}"}"#;
    let settings = json!({"url": gateway.url, "to": "111, 222, 333, 444", "body": body});
    let stage = with_channel("sms", settings).await;
    fire(&stage, "a").await;
    // A request after the one for 444 shows that the result for 444 is stored.
    gateway.wait_for(|log| log.iter().rev().skip(1).any(|it| it.body["to"] == "444")).await;

    let stage = stage.restart().await;
    recovered.store(true, SeqCst);
    let log = gateway.wait_for(|log| statuses(log, "333").contains(&200)).await;
    assert_eq!(["111", "222", "444"].map(|to| statuses(&log, to)), [[200], [400], [200]]);

    wait_for_items(&stage, "/alerts", |all| all.iter().any(|it| it["rule"] == "channel-failing"))
        .await;
    let channels = stage.ask("GET", "/alert-channels").send().await.json();
    let problem = channels["items"][0]["problem"].as_str().unwrap();
    assert!(problem.starts_with("222: the provider returned 400"), "{problem}");

    // The test message also reaches the numbers after the rejected one.
    let test = ask(&stage, "POST", "/alert-channels/ops/test", json!({})).await.json();
    assert_eq!(test["delivered"], false, "{test}");
    let log = gateway.wait_for(|_| true).await;
    assert_eq!(["111", "444"].map(|to| statuses(&log, to)), [[200, 200]; 2]);
}

#[tokio::test]
async fn pagerduty_events_are_paced_and_only_the_throttled_one_is_repeated() {
    let mut service = Provider::start(|_, earlier| match earlier {
        1 => 429,
        2 => 400,
        _ => 202,
    })
    .await;
    let settings = json!({"url": service.url, "routing_key": "0123456789abcdef0123456789abcdef"});
    let stage = with_channel("pagerduty", settings).await;
    for rule in ["a", "b", "c"] {
        fire(&stage, rule).await;
    }
    service.wait_for(|log| log.len() >= 4).await;
    for rule in ["a", "b", "c"] {
        resolve(&stage, rule).await;
    }
    let log = service.wait_for(|log| log.len() >= 6).await;

    let accepted = |action: &str, requests: &[Received]| -> BTreeSet<String> {
        let events =
            requests.iter().filter(|it| it.status == 202 && it.body["event_action"] == action);
        events.map(|it| it.body["dedup_key"].to_string()).collect()
    };
    let opened = accepted("trigger", &log[..4]);
    assert_eq!(opened.len(), 2, "{log:?}");
    assert_eq!(accepted("resolve", &log[4..]), opened, "{log:?}");
    assert!(log[2].at - log[1].at >= Duration::from_millis(1_990), "Retry-After: {log:?}");
    assert!(log.windows(2).all(|pair| pair[1].at - pair[0].at >= Duration::from_millis(500)));

    // The resolve events were queued after the rejection, so their delivery clears it.
    wait_for_items(&stage, "/alert-channels", |all| {
        all[0]["problem"].as_str().is_none_or(str::is_empty)
    })
    .await;
}
