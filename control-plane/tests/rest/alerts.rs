//! What is wrong, and who hears of it, on a socket of its own.

#[path = "alerts_delivery.rs"]
pub(crate) mod delivery;
#[path = "alerts_writes.rs"]
mod writes;

use axum::{Json, Router, routing::post};
use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection, sqlite::SqliteConnectOptions};
use tokio::{net::TcpListener, sync::mpsc, time::timeout};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use crate::stage::{Answer, PATIENCE, Stage};

/// Who is told.
struct Program {
    url: String,
    told: mpsc::Receiver<Value>,
    _serving: AbortOnDropHandle<()>,
}

impl Program {
    async fn start() -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}/secret", listener.local_addr().unwrap());
        let (sender, told) = mpsc::channel(100);
        let hear = move |Json(message): Json<Value>| {
            let sender = sender.clone();
            async move { sender.send(message).await.unwrap() }
        };
        let router = Router::new().route("/secret", post(hear));
        let serving = TaskTracker::new().spawn(async move {
            axum::serve(listener, router).await.unwrap();
        });
        Self { url, told, _serving: AbortOnDropHandle::new(serving) }
    }

    /// The next alert of this rule that it is told of.
    async fn next(&mut self, rule: &str) -> Value {
        loop {
            let message = timeout(PATIENCE, self.told.recv()).await.expect("a word comes").unwrap();
            let alerts = message["alerts"].as_array().unwrap();
            if let Some(alert) = alerts.iter().find(|alert| alert["rule"] == rule) {
                return alert.clone();
            }
        }
    }
}

async fn stage() -> Stage {
    let change = |config: &mut wcdn_control_plane::Config| {
        config.outgoing.allow_private = true;
        config.alerts.interval = "100ms".parse().unwrap();
        config.alerts.gather = "0s".parse().unwrap();
    };
    Stage::with(change).await
}

async fn ask(stage: &Stage, method: &str, path: &str, body: Value) -> Answer {
    stage.ask(method, path).json(&body).send().await
}

/// Replaces a rule or a channel of `collection`, at the revision that `item` has.
async fn update(stage: &Stage, collection: &str, item: &Value) -> Answer {
    let path = format!("{collection}/{}", item["name"].as_str().unwrap());
    let etag = format!("\"r{}\"", item["revision"]);
    stage.ask("PUT", &path).header("if-match", &etag).json(item).send().await
}

#[tokio::test]
async fn channel_is_notified_when_an_alert_fires_and_resolves() {
    let (stage, mut program) = (stage().await, Program::start().await);
    let channel = json!({"name": "ops", "kind": "webhook", "settings": {"url": program.url}, "least": "critical"});
    let set = ask(&stage, "POST", "/alert-channels", channel).await;
    assert_eq!(set.status, 200, "{set:?}");
    let shown = stage.ask("GET", "/alert-channels").send().await;
    assert!(!format!("{set:?}{shown:?}").contains("secret"));
    let tried = ask(&stage, "POST", "/alert-channels/ops/test", json!({})).await.json();
    assert_eq!(tried["delivered"], true, "{tried}");
    program.next("test").await;

    // Nothing waits, and that is what this one takes for wrong.
    let rule = json!({
        "name": "calm", "kind": "threshold", "figure": "uploads_waiting", "below": true, "bound": 1,
        "severity": "critical", "note": "Upload something.",
    });
    let set = ask(&stage, "POST", "/alert-rules", rule).await;
    assert_eq!((set.status.as_u16(), &set.json()["builtIn"]), (200, &json!(false)));
    let began = program.next("calm").await;
    assert_eq!((&began["note"], &began["endedAt"]), (&json!("Upload something."), &Value::Null));
    let silence = json!({"rule": "calm", "for": "1h", "reason": "it is night"});
    let silence = ask(&stage, "POST", "/silences", silence).await.json();
    let listed = stage.ask("GET", "/alerts").send().await.json();
    assert_eq!(
        (&listed["items"][0]["id"], &listed["items"][0]["silenced"]),
        (&began["id"], &json!(true))
    );
    let path = format!("/silences/{}", silence["id"].as_str().unwrap());
    assert_eq!(stage.ask("DELETE", &path).send().await.status, 204);
    assert_eq!(stage.ask("DELETE", &path).send().await.code(), "SILENCE_UNKNOWN");

    assert_eq!(stage.ask("DELETE", "/alert-rules/calm").send().await.status, 204);
    let ended = program.next("calm").await;
    assert!(ended["id"] == began["id"] && ended["endedAt"].is_string(), "{ended}");
    let listed = stage.ask("GET", "/alerts?ended=true").send().await.json();
    assert_eq!(listed["items"][0]["told"], json!(["ops"]), "{listed}");
}

#[tokio::test]
async fn built_in_rule_can_be_overridden_and_restored() {
    let stage = Stage::begin().await;
    let find = async || {
        let rules = stage.ask("GET", "/alert-rules").send().await.json();
        let is_it = |rule: &&Value| rule["name"] == "region-busy";
        rules["items"].as_array().unwrap().iter().find(is_it).unwrap().clone()
    };
    let before = find().await;
    assert_eq!((&before["builtIn"], &before["for"]), (&json!(true), &json!("10m")));
    let mut changed = before.clone();
    changed["bound"] = json!(70.0);
    assert_eq!(update(&stage, "/alert-rules", &changed).await.status, 200);
    let after = find().await;
    assert_eq!((&after["builtIn"], &after["bound"]), (&json!(false), &json!(70.0)));
    let path = "/alert-rules/region-busy";
    assert_eq!(stage.ask("DELETE", path).send().await.status, 204);
    assert_eq!(find().await, before);
    assert_eq!(stage.ask("DELETE", path).send().await.code(), "INVALID_REQUEST");
    assert_eq!(stage.ask("DELETE", "/alert-rules/luck").send().await.code(), "ALERT_RULE_UNKNOWN");
}

#[tokio::test]
async fn revoking_a_key_reports_the_channels_it_configured() {
    let (stage, program) = (stage().await, Program::start().await);
    let scopes = ["nodes:admin", "keys:admin"];
    let maker = stage.make("maker", &scopes).await;
    let about = json!({"name": "child", "scopes": scopes, "allTenants": true});
    let child = stage.ask("POST", "/keys").header("x-api-key", &maker).json(&about).send().await;
    let child = child.json()["key"].as_str().unwrap().to_owned();
    for (key, name) in [(&maker, "night"), (&child, "ops"), (&stage.key, "own")] {
        let settings = json!({"url": program.url});
        let channel =
            json!({"name": name, "kind": "webhook", "settings": settings, "least": "critical"});
        let asking = stage.ask("POST", "/alert-channels").header("x-api-key", key);
        assert_eq!(asking.json(&channel).send().await.status, 200, "{name}");
    }
    // Whoever changes something else of it leaves it where it leads.
    let shown = stage.ask("GET", "/alert-channels").send().await.json();
    let mut night = shown["items"][0].clone();
    night["enabled"] = json!(false);
    assert_eq!(update(&stage, "/alert-channels", &night).await.status, 200);
    let revoked = stage.ask("DELETE", "/keys/maker").send().await.json();
    assert_eq!(
        (&revoked["made"], &revoked["channels"]),
        (&json!(["child"]), &json!(["night", "ops"]))
    );
    let revoked = stage.ask("DELETE", "/keys/child").send().await.json();
    assert_eq!(revoked["channels"], json!(["ops"]));
}

#[tokio::test]
async fn invalid_fields_are_reported_by_their_request_names() {
    let stage = Stage::begin().await;
    let fields = async |path: &str, body: Value| {
        let refused = ask(&stage, "POST", path, body).await.json();
        let fields = refused["error"]["fields"].as_array().cloned().unwrap_or_default();
        fields.iter().map(|it| it["field"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    let rule = json!({
        "name": "a b", "kind": "trend", "figure": "luck", "bound": 1, "for": "99d", "channels": ["none"],
    });
    assert_eq!(fields("/alert-rules", rule).await, ["name", "for", "figure"]);
    let rule = json!({
        "name": "a", "kind": "threshold", "figure": "requests", "bound": 1, "channels": ["none"],
    });
    assert_eq!(fields("/alert-rules", rule).await, ["channels[0]"]);
    let channel = json!({"name": "ops", "kind": "slack", "settings": {"url": "http://a b"}});
    assert_eq!(fields("/alert-channels", channel).await, ["url"]);
    assert_eq!(fields("/silences", json!({"for": "31d", "reason": "a"})).await, ["until"]);
    let node = ask(&stage, "POST", "/nodes/eu-1/cordon", json!({"reason": "new disks"})).await;
    assert_eq!(node.code(), "NODE_UNKNOWN");
}

#[tokio::test]
async fn damaged_audit_head_fires_its_alert_while_other_rules_fail() {
    let (stage, mut program) = (stage().await, Program::start().await);
    let channel = json!({"name": "ops", "kind": "webhook", "settings": {"url": program.url}});
    assert_eq!(ask(&stage, "POST", "/alert-channels", channel).await.status, 200);
    let options =
        SqliteConnectOptions::new().filename(&stage.config.store.path).busy_timeout(PATIENCE);
    let mut database = SqliteConnection::connect_with(&options).await.unwrap();
    // A head of 0 is damage only once the chain has an entry.
    let mut pace = tokio::time::interval(std::time::Duration::from_millis(10));
    let is_chained = async {
        let entries = || sqlx::query_scalar::<_, i64>("SELECT COUNT(*) FROM audit");
        while entries().fetch_one(&mut database).await.unwrap() == 0 {
            pace.tick().await;
        }
    };
    timeout(PATIENCE, is_chained).await.expect("the first entry is chained");
    // The query for the upload and budget rules reads `spent`.
    for damage in ["DROP TABLE spent", "UPDATE audit_head SET seq = 0"] {
        sqlx::query(damage).execute(&mut database).await.unwrap();
    }
    program.next("audit-rewritten").await;
}
