//! Events that reach a receiver on a socket of its own.

use std::{collections::VecDeque, sync::Arc, time::Duration};

use aws_lc_rs::hmac;
use axum::{Router, extract::State};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::{
    net::TcpListener,
    process::Command,
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_util::task::{AbortOnDropHandle, TaskTracker};

use crate::{
    files::upload,
    stage::{Answer, PATIENCE, Stage, blob, plain_vault},
    uploads_killed::Process,
};

/// What arrived.
#[derive(Debug)]
pub(crate) struct Message {
    id: String,
    timestamp: String,
    signatures: Vec<String>,
    body: Bytes,
}

/// What comes back: with nothing more to say, 200.
type Answers = Arc<Mutex<VecDeque<(u16, &'static [u8])>>>;

/// The body of an answer that says nothing.
const NOTHING: &[u8] = b"";

pub(crate) struct Receiver {
    pub(crate) url: String,
    arriving: mpsc::Receiver<Message>,
    _serving: AbortOnDropHandle<()>,
}

async fn receive(
    State((answers, arrived)): State<(Answers, mpsc::Sender<Message>)>,
    headers: HeaderMap,
    body: Bytes,
) -> (StatusCode, &'static [u8]) {
    let text = |name: &str| headers[name].to_str().unwrap().to_owned();
    let signatures = text("webhook-signature").split(' ').map(str::to_owned).collect();
    let (id, timestamp) = (text("webhook-id"), text("webhook-timestamp"));
    assert_eq!(headers["content-type"], "application/json");
    arrived.send(Message { id, timestamp, signatures, body }).await.unwrap();
    let (status, body) = answers.lock().pop_front().unwrap_or((200, NOTHING));
    (StatusCode::from_u16(status).unwrap(), body)
}

impl Receiver {
    pub(crate) async fn start(answers: &[(u16, &'static [u8])]) -> Self {
        Self::at(TcpListener::bind("127.0.0.1:0").await.unwrap(), answers)
    }

    fn at(listener: TcpListener, answers: &[(u16, &'static [u8])]) -> Self {
        let url = format!("http://{}/in", listener.local_addr().unwrap());
        let answers: Answers = Arc::new(Mutex::new(answers.iter().copied().collect()));
        let (arrived, arriving) = mpsc::channel(1_000);
        let router = Router::new().fallback(receive).with_state((answers, arrived));
        let serving = TaskTracker::new().spawn(async move {
            axum::serve(listener, router).await.unwrap();
        });
        Self { url, arriving, _serving: AbortOnDropHandle::new(serving) }
    }

    pub(crate) async fn next(&mut self) -> Message {
        timeout(PATIENCE, self.arriving.recv()).await.expect("a message arrives").unwrap()
    }

    /// The next so many, by their types, with what is said of each.
    async fn events(&mut self, count: usize) -> Vec<(String, Value)> {
        let mut events = Vec::new();
        for _ in 0..count {
            let mut event = self.next().await.json();
            assert!(event["timestamp"].as_str().unwrap().ends_with('Z'), "{event}");
            events.push((event["type"].as_str().unwrap().to_owned(), event["data"].take()));
        }
        events
    }
}

impl Message {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }

    /// Which of its signatures are made with this secret, as Standard Webhooks describe it.
    fn signed(&self, secret: &str) -> Vec<bool> {
        let key = STANDARD.decode(secret.strip_prefix("whsec_").unwrap()).unwrap();
        let key = hmac::Key::new(hmac::HMAC_SHA256, &key);
        let head = format!("{}.{}.", self.id, self.timestamp);
        let tag = hmac::sign(&key, &[head.as_bytes(), &self.body].concat());
        let expected = format!("v1,{}", STANDARD.encode(tag));
        self.signatures.iter().map(|signature| *signature == expected).collect()
    }
}

async fn stage() -> Stage {
    let stage = Stage::with(|config| config.outgoing.allow_private = true).await;
    let made =
        stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "photos"}))).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    stage
}

/// Makes a webhook of this name: its secret.
async fn make(stage: &Stage, key: &str, name: &str, url: &str, events: &[&str]) -> String {
    let asked = json!({"name": name, "url": url, "events": events, "allVaults": true});
    let made = stage.ask("POST", "/webhooks").header("x-api-key", key).json(&asked).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    made.json()["secret"].as_str().unwrap().to_owned()
}

async fn post(stage: &Stage, path: &str, body: Value) -> Answer {
    stage.ask("POST", path).json(&body).send().await
}

/// The deliveries of a webhook, once one of them is as it should be.
async fn deliveries(stage: &Stage, name: &str, is_so: impl Fn(&Value) -> bool) -> Value {
    let path = format!("/webhooks/{name}/deliveries");
    let looking = async {
        loop {
            let list = stage.ask("GET", &path).send().await.json();
            if list["items"].as_array().unwrap().iter().any(&is_so) {
                return list;
            }
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(PATIENCE, looking).await.expect("it is noted")
}

#[tokio::test]
async fn file_events_arrive_signed_and_in_order() {
    let (stage, mut receiver) = (stage().await, Receiver::start(&[]).await);
    let secret = make(&stage, &stage.key, "cms", &receiver.url, &["file.*"]).await;
    let file = upload(&stage, &stage.key, "photos", "a.txt", "some text").await;
    let path = format!("/files/{}", file["id"].as_str().unwrap());
    let renaming = stage.ask("PATCH", &path).header("if-match", "*");
    assert_eq!(renaming.json(&json!({"name": "b.txt"})).send().await.status, 200);
    assert!(post(&stage, &format!("{path}/trash"), json!({})).await.status.is_success());
    assert!(stage.ask("DELETE", &path).send().await.status.is_success());
    let first = receiver.next().await;
    assert_eq!(first.signed(&secret), [true], "{first:?}");
    let told = &first.json()["data"];
    assert_eq!((&told["id"], &told["vault"]), (&file["id"], &json!("photos")));
    assert_eq!((&told["name"], &told["blobId"]), (&json!("a.txt"), &file["blobId"]));
    let rest = receiver.events(3).await;
    let kinds: Vec<&str> = rest.iter().map(|(kind, _)| kind.as_str()).collect();
    assert_eq!(kinds, ["file.updated", "file.updated", "file.deleted"]);
    assert!(rest.iter().all(|(_, data)| data["id"] == file["id"] && data["name"] == "b.txt"));
    assert_eq!((&rest[0].1["change"], &rest[1].1["change"]), (&json!("update"), &json!("trash")));
}

#[tokio::test]
async fn retry_and_redelivery_keep_the_message_id() {
    let answers: [(u16, &[u8]); 2] = [(500, b"no"), (200, b"<html>\0\xff")];
    let (stage, mut receiver) = (stage().await, Receiver::start(&answers).await);
    make(&stage, &stage.key, "cms", &receiver.url, &["custom.*"]).await;
    let event = r#"{"name": "sold", "data": {"b": 1.0, "a": [2]}}"#;
    let sent = stage.ask("POST", "/custom-events").body(event, "application/json").send().await;
    assert_eq!(sent.json(), json!({"webhooks": 1}));
    let (first, second) = (receiver.next().await, receiver.next().await);
    assert_eq!((&first.id, &first.body), (&second.id, &second.body));
    let text = String::from_utf8(first.body.to_vec()).unwrap();
    assert!(text.ends_with(r#""data":{"b": 1.0, "a": [2]}}"#), "as it was written: {text}");
    let list = deliveries(&stage, "cms", |it| it["state"] == "delivered").await;
    let delivery = &list["items"][0];
    assert_eq!((&delivery["tries"], &delivery["status"]), (&json!(2), &json!(200)));
    assert_eq!(delivery["answer"], "<html>\u{fffd}\u{fffd}");
    let again = post(&stage, &format!("/deliveries/{}/resend", first.id), json!({})).await;
    assert_eq!(again.status, 202, "{again:?}");
    assert_eq!(receiver.next().await.id, first.id);
}

#[tokio::test]
async fn both_secrets_sign_during_rotation() {
    let (stage, mut receiver) = (stage().await, Receiver::start(&[]).await);
    let former = make(&stage, &stage.key, "cms", &receiver.url, &["*"]).await;
    let rotated = post(&stage, "/webhooks/cms/rotate", json!({"grace": "1h"})).await.json();
    let latter = rotated["secret"].as_str().unwrap().to_owned();
    let tried = post(&stage, "/webhooks/cms/test", json!({})).await.json();
    assert_eq!((&tried["state"], &tried["event"]), (&json!("delivered"), &json!("test")));
    let mut test = receiver.next().await;
    while test.json()["type"] != "test" {
        test = receiver.next().await;
    }
    assert_eq!(test.signed(&latter), [true, false]);
    assert_eq!(test.signed(&former), [false, true]);
}

#[tokio::test]
async fn dead_receiver_blocks_no_others_and_a_gone_one_is_disabled() {
    let (stage, mut receiver) = (stage().await, Receiver::start(&[]).await);
    let gone = Receiver::start(&[(410, NOTHING)]).await;
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let silent = format!("http://{}", silent.local_addr().unwrap());
    make(&stage, &stage.key, "dead", &silent, &["custom.*"]).await;
    make(&stage, &stage.key, "gone", &gone.url, &["custom.*"]).await;
    let wanted = ["custom.*", "webhook.disabled"];
    make(&stage, &stage.key, "good", &receiver.url, &wanted).await;
    let created = stage.ask("GET", "/webhooks/gone").send().await;
    let sent = post(&stage, "/custom-events", json!({"name": "sold"})).await;
    assert_eq!(sent.json(), json!({"webhooks": 3}));
    let mut events = receiver.events(2).await;
    events.sort_by(|(a, _), (b, _)| a.cmp(b));
    assert_eq!((events[0].0.as_str(), events[1].0.as_str()), ("custom.sold", "webhook.disabled"));
    assert_eq!(events[1].1["name"], "gone");
    let shown = stage.ask("GET", "/webhooks/gone").send().await.json();
    assert_eq!((&shown["enabled"], &shown["waiting"]), (&json!(false), &json!(0)), "{shown}");
    assert_eq!(shown["disabledReason"], "the endpoint returned 410 Gone");
    assert_eq!(shown["revision"], created.json()["revision"], "deliveries keep the revision");
    let enabling = stage.ask("PATCH", "/webhooks/gone").json(&json!({"enabled": true}));
    assert_eq!(enabling.send().await.json()["disabledReason"], Value::Null);
}

#[tokio::test]
async fn restricted_key_sees_only_its_own_vault_events_and_webhooks() {
    let (stage, mut receiver) = (stage().await, Receiver::start(&[]).await);
    post(&stage, "/vaults", json!({"name": "private"})).await;
    let scopes = ["hooks:admin", "files:read"];
    let about = json!({"name": "ann", "scopes": scopes, "vaults": ["photos"]});
    let ann = post(&stage, "/keys", about).await.json()["key"].as_str().unwrap().to_owned();
    make(&stage, &ann, "anns", &receiver.url, &["*"]).await;
    make(&stage, &stage.key, "ours", "http://127.0.0.1:1/", &["system.*"]).await;
    upload(&stage, &stage.key, "private", "secret.txt", "a").await;
    upload(&stage, &stage.key, "photos", "a.txt", "b").await;
    let events = receiver.events(1).await;
    assert_eq!((events[0].0.as_str(), &events[0].1["name"]), ("file.uploaded", &json!("a.txt")));
    let ask = async |method: &str, path: &str| {
        stage.ask(method, path).header("x-api-key", &ann).send().await
    };
    let list = ask("GET", "/webhooks").await.json();
    assert_eq!(list["items"].as_array().unwrap().len(), 1, "{list}");
    for path in ["/webhooks/ours", "/webhooks/ours/deliveries"] {
        assert_eq!(ask("GET", path).await.code(), "WEBHOOK_UNKNOWN");
    }
    let system = json!({"name": "more", "url": receiver.url, "events": ["system.*"]});
    let refused = stage.ask("POST", "/webhooks").header("x-api-key", &ann).json(&system);
    assert_eq!(refused.send().await.code(), "SCOPE_MISSING");
    // Whoever had the key hears nothing more.
    assert!(stage.ask("DELETE", "/keys/ann").send().await.status.is_success());
    let shown = stage.ask("GET", "/webhooks/anns").send().await.json();
    assert_eq!(shown["enabled"], false, "{shown}");
}

#[tokio::test]
async fn stored_webhook_without_events_still_gets_all_of_them() {
    let (stage, mut receiver) = (stage().await, Receiver::start(&[]).await);
    make(&stage, &stage.key, "cms", &receiver.url, &["custom.a"]).await;
    stage.run_sql("UPDATE webhooks SET events = ''").await;
    let renamed = stage.ask("PATCH", "/webhooks/cms").json(&json!({"name": "all"})).send().await;
    assert_eq!(renamed.json()["events"], json!(["*"]), "{renamed:?}");
    post(&stage, "/custom-events", json!({"name": "b"})).await;
    while receiver.next().await.json()["type"] != "custom.b" {}
}

#[tokio::test]
async fn internal_addresses_are_rejected_unless_configured() {
    let stage = Stage::begin().await;
    for url in ["https://127.0.0.1/", "https://localhost/", "https://[::ffff:10.0.0.1]/"] {
        let refused = post(&stage, "/webhooks", json!({"name": "a", "url": url})).await;
        assert_eq!((refused.status.as_u16(), refused.code()), (400, "INVALID_REQUEST".into()));
        let told = refused.json()["detail"].as_str().unwrap().to_owned();
        assert!(told.contains("outgoing.allow_private"), "{told}");
    }
}

#[tokio::test]
async fn cache_and_key_events_arrive_and_key_expiry_reaches_its_creator() {
    let (stage, mut receiver) = (stage().await, Receiver::start(&[]).await);
    make(&stage, &stage.key, "ours", &receiver.url, &["cache.*", "key.*"]).await;
    let id = blob(1);
    let none = Value::Null;
    for (method, path, body, kind) in [
        ("DELETE", format!("/cache/{id}"), &none, "cache.purged"),
        ("PUT", format!("/pins/{id}"), &none, "cache.pinned"),
        ("DELETE", format!("/pins/{id}"), &none, "cache.unpinned"),
        ("PUT", format!("/blocks/{id}"), &none, "cache.blocked"),
        ("DELETE", format!("/blocks/{id}"), &none, "cache.unblocked"),
        (
            "POST",
            "/keys".to_owned(),
            &json!({"name": "ci", "scopes": ["cache:purge"], "allTenants": true}),
            "key.created",
        ),
        ("POST", "/keys/ci/rotate".to_owned(), &json!({"grace": "0s"}), "key.rotated"),
        ("DELETE", "/keys/ci".to_owned(), &none, "key.revoked"),
    ] {
        let asking = stage.ask(method, &path);
        let done = if body.is_null() { asking } else { asking.json(body) }.send().await;
        assert!(done.status.is_success(), "{kind}: {done:?}");
        let (arrived, data) = receiver.events(1).await.remove(0);
        assert_eq!(arrived, kind);
        match kind.starts_with("key.") {
            true => assert_eq!(data["name"], "ci", "{kind}: {data}"),
            false => assert_eq!(data["some"], json!([id]), "{kind}: {data}"),
        }
        assert!(!data.to_string().contains("wcdn_"), "no key travels: {kind}");
    }
}

#[tokio::test]
async fn events_from_before_a_crash_are_delivered_after_restart() {
    let home = tempfile::tempdir().unwrap();
    let start = || {
        let mut command = Command::new(env!("CARGO_BIN_EXE_wcdn-control-plane"));
        command.env("WCDN_OUTGOING__ALLOW_PRIVATE", "true");
        Process::start_by(command, home.path())
    };
    // Nobody takes it from the first process.
    let (process, silent) = (start().await, TcpListener::bind("127.0.0.1:0").await.unwrap());
    let json = [("content-type", "application/json")];
    let url = format!("http://{}", silent.local_addr().unwrap());
    let webhook =
        json!({"name": "cms", "url": url, "events": ["vault.*"], "allVaults": true}).to_string();
    assert_eq!(process.ask("POST", "/webhooks", &json, webhook).await.0, 201);
    let vault = r#"{"name": "a", "access": "public", "batch": false, "renew": false}"#;
    assert_eq!(process.ask("POST", "/vaults", &json, vault).await.0, 201);
    let (under_way, _) = timeout(PATIENCE, silent.accept()).await.unwrap().unwrap();
    assert_eq!(process.ask("DELETE", "/vaults/a", &[], "").await.0.as_u16() / 100, 2);
    process.kill().await;
    drop(under_way);
    let (_process, mut receiver) = (start().await, Receiver::at(silent, &[]));
    let events = receiver.events(2).await;
    assert_eq!([events[0].0.as_str(), events[1].0.as_str()], ["vault.created", "vault.deleted"]);
}
