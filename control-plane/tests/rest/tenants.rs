//! Isolation between tenants: vault names, operator limits, memberships and fixed limits.

use serde_json::{Value, json};

use crate::{
    stage::{Answer, Stage},
    webhooks::Receiver,
};

/// An API key and the control plane that it calls.
struct Caller<'a> {
    stage: &'a Stage,
    key: String,
}

impl<'a> Caller<'a> {
    fn operator(stage: &'a Stage) -> Self {
        Self { stage, key: stage.key.clone() }
    }

    /// Creates a key that is bound to the owner `name`, and is called "`name` secret".
    async fn tenant(stage: &'a Stage, name: &str, scope: &str) -> Self {
        stage.ensure_tenant(name).await;
        let key = json!({"name": format!("{name} secret"), "scopes": [scope], "owners": [name]});
        let created = Self::operator(stage).ok("POST /keys", key).await;
        Self { stage, key: created["key"].as_str().unwrap().to_owned() }
    }

    fn id(&self) -> &str {
        self.key.split('_').nth(1).unwrap()
    }

    async fn send(&self, request: &str, body: Value) -> Answer {
        let (method, path) = request.split_once(' ').unwrap();
        let mut request = self.stage.ask(method, path).header("x-api-key", &self.key);
        if method == "PATCH" {
            request = request.header("if-match", "*");
        }
        if body.is_null() { request.send().await } else { request.json(&body).send().await }
    }

    async fn ok(&self, request: &str, body: Value) -> Value {
        let response = self.send(request, body).await;
        assert!(response.status.is_success(), "{request}: {response:?}");
        if response.status == 204 { Value::Null } else { response.json() }
    }

    /// Asserts the status and error code, such as "404 VAULT_UNKNOWN", and returns the message.
    async fn fails(&self, request: &str, body: Value, expected: &str) -> String {
        let response = self.send(request, body).await;
        assert!(response.status.is_client_error(), "{request}: {response:?}");
        assert_eq!(format!("{} {}", response.status.as_u16(), response.code()), expected);
        response.json()["detail"].as_str().unwrap().to_owned()
    }
}

const NONE: Value = Value::Null;

async fn tenants(stage: &Stage) -> (Caller<'_>, Caller<'_>) {
    (Caller::tenant(stage, "ann", "*").await, Caller::tenant(stage, "bob", "*").await)
}

#[tokio::test]
async fn a_freed_vault_name_is_reserved_until_an_operator_releases_it() {
    let stage = Stage::begin().await;
    let (operator, (ann, bob)) = (Caller::operator(&stage), tenants(&stage).await);
    let name = |name: &str| json!({"name": name});
    for vault in ["deleted", "renamed"] {
        ann.ok("POST /vaults", name(vault)).await;
    }
    bob.ok("POST /vaults", name("bobs")).await;
    ann.ok("DELETE /vaults/deleted", NONE).await;
    ann.ok("PATCH /vaults/renamed", name("anns")).await;
    for vault in ["deleted", "renamed"] {
        bob.fails("POST /vaults", name(vault), "409 VAULT_NAME_TAKEN").await;
        bob.fails("PATCH /vaults/bobs", name(vault), "409 VAULT_NAME_TAKEN").await;
    }
    // A member with the role of an owner can only restore this vault's own former name.
    ann.ok("POST /vaults/anns/members", json!({"key": bob.id(), "role": "owner"})).await;
    bob.fails("PATCH /vaults/anns", name("deleted"), "409 VAULT_NAME_TAKEN").await;
    bob.ok("PATCH /vaults/anns", name("renamed")).await;

    for request in ["GET /reserved-names", "DELETE /reserved-names/deleted"] {
        bob.fails(request, NONE, "403 KEY_LIMITED_TO_VAULTS").await;
    }
    let first = operator.ok("GET /reserved-names?limit=1&owner=ann", NONE).await;
    let next = format!("GET /reserved-names?cursor={}", first["next"].as_str().unwrap());
    let second = operator.ok(&next, NONE).await;
    assert_eq!([&first["items"][0]["name"], &second["items"][0]["name"]], ["anns", "deleted"]);
    assert_eq!((&second["items"][0]["owner"], &second["next"]), (&json!("ann"), &NONE));
    assert_eq!(operator.ok("GET /reserved-names?owner=bob", NONE).await["items"], json!([]));

    ann.ok("POST /vaults", name("anns")).await;
    operator.ok("DELETE /reserved-names/deleted", NONE).await;
    for unknown in ["DELETE /reserved-names/deleted", "DELETE /reserved-names/a%00"] {
        operator.fails(unknown, NONE, "404 VAULT_NAME_NOT_RESERVED").await;
    }
    bob.ok("POST /vaults", name("deleted")).await;
}

#[tokio::test]
async fn a_tenant_sets_any_size_limit_up_to_the_operators() {
    const REFUSED: &str = "403 OPERATOR_LIMIT";
    let stage = Stage::begin().await;
    let (operator, (ann, _)) = (Caller::operator(&stage), tenants(&stage).await);
    let limit = |bytes: u64| json!({"maxBytes": bytes});
    ann.ok("POST /vaults", json!({"name": "v", "maxBytes": 10})).await;
    ann.ok("PATCH /vaults/v", limit(0)).await;
    operator.ok("PATCH /vaults/v", limit(100)).await;
    for bytes in [100, 50, 100, 70] {
        assert_eq!(ann.ok("PATCH /vaults/v", limit(bytes)).await["maxBytes"], bytes);
    }
    for change in [limit(101), limit(0), limit(u64::MAX), json!({"maxBytes": null})] {
        assert!(ann.fails("PATCH /vaults/v", change, REFUSED).await.contains("100 bytes"));
    }
    // The limit stays with the name.
    ann.ok("DELETE /vaults/v", NONE).await;
    assert_eq!(ann.ok("POST /vaults", json!({"name": "v"})).await["maxBytes"], 100);
    ann.fails("PATCH /vaults/v", limit(101), REFUSED).await;
    ann.ok("DELETE /vaults/v", NONE).await;
    ann.ok("POST /vaults", json!({"name": "other"})).await;
    assert_eq!(ann.ok("PATCH /vaults/other", json!({"name": "v"})).await["maxBytes"], 100);
    ann.fails("PATCH /vaults/v", limit(101), REFUSED).await;

    operator.ok("PATCH /vaults/v", limit(0)).await;
    ann.ok("PATCH /vaults/v", limit(1_000)).await;
    let key = json!({"name": "more", "scopes": ["*"], "owners": ["ann"]});
    ann.fails("POST /keys", key, "403 KEY_LIMITED_TO_VAULTS").await;
}

#[tokio::test]
async fn a_webhook_receives_events_of_another_tenants_vault_only_with_consent() {
    let stage = Stage::with(|config| config.outgoing.allow_private = true).await;
    let ((ann, bob), mut receiver) = (tenants(&stage).await, Receiver::start(&[]).await);
    ann.ok("POST /vaults", json!({"name": "anns"})).await;
    let vault = bob.ok("POST /vaults", json!({"name": "bobs"})).await;
    let webhook = json!({
        "name": "all", "url": receiver.url, "events": ["custom.*", "vault.*"], "allVaults": true,
    });
    bob.ok("POST /webhooks", webhook).await;
    let event = |vault: &str| json!({"name": "paid", "vault": vault, "data": {"sender": "x"}});
    let recipients = async || ann.ok("POST /custom-events", event("anns")).await["webhooks"].take();

    ann.ok("POST /vaults/anns/members", json!({"key": bob.id(), "role": "viewer"})).await;
    ann.ok("PATCH /vaults/anns", json!({"tags": ["x"]})).await;
    assert_eq!(recipients().await, 0);
    bob.ok("POST /custom-events", event("bobs")).await;
    let mut received = receiver.next().await.json();
    received["timestamp"].take();
    let expected = json!({
        "type": "custom.paid", "timestamp": null, "vault": "bobs", "vaultId": vault["id"],
        "sender": "bob secret", "senderId": bob.id(), "data": {"sender": "x"},
    });
    assert_eq!(received, expected);
    let deliveries = bob.ok("GET /webhooks/all/deliveries", NONE).await;
    assert_eq!(deliveries["items"].as_array().unwrap().len(), 1, "{deliveries}");

    let named = json!({"name": "named", "url": receiver.url, "events": ["*"], "vaults": ["anns"]});
    bob.ok("POST /webhooks", named).await;
    assert_eq!(recipients().await, 1);
    let invitation = ann.ok("POST /vaults/anns/invitations", json!({"role": "viewer"})).await;
    bob.ok(&format!("POST /invitations/{}", invitation["code"].as_str().unwrap()), json!({})).await;
    assert_eq!(recipients().await, 2);
    bob.ok(&format!("DELETE /vaults/anns/members?key={}", bob.id()), NONE).await;
    assert_eq!(recipients().await, 0);
    ann.ok("POST /vaults/anns/members", json!({"key": bob.id(), "role": "viewer"})).await;
    assert_eq!(recipients().await, 1, "consent ended with the membership");
}

#[tokio::test]
async fn a_member_added_by_id_keeps_its_name_private_and_can_leave() {
    let stage = Stage::begin().await;
    let (operator, ann) = (Caller::operator(&stage), Caller::tenant(&stage, "ann", "*").await);
    let bob = Caller::tenant(&stage, "bob", "files:read").await;
    ann.ok("POST /vaults", json!({"name": "anns"})).await;
    let (members, member) = ("/vaults/anns/members", json!({"key": bob.id(), "role": "viewer"}));
    let [add, list] = ["POST", "GET"].map(|method| format!("{method} {members}"));
    let remove = format!("DELETE {members}?key={}", bob.id());
    assert_eq!(ann.ok(&add, member.clone()).await["key"], bob.id());
    assert_eq!(ann.ok(&list, NONE).await["items"][0]["key"], bob.id());
    assert_eq!(operator.ok(&list, NONE).await["items"][0]["key"], "bob secret");

    bob.fails(&format!("DELETE {members}?key={}", ann.id()), NONE, "403 SCOPE_MISSING").await;
    bob.ok(&remove, NONE).await;
    bob.fails("GET /vaults/anns", NONE, "404 VAULT_UNKNOWN").await;
    assert!(!ann.fails(&remove, NONE, "404 MEMBER_UNKNOWN").await.contains("secret"));
    operator.ok(&format!("DELETE /keys/{}", bob.id()), NONE).await;
    assert!(!ann.fails(&add, member, "409 KEY_ENDED").await.contains("secret"));
}

#[tokio::test]
async fn a_fixed_limit_is_a_permanent_error_that_names_it() {
    let stage = Stage::with(|config| config.outgoing.allow_private = true).await;
    let (operator, receiver) = (Caller::operator(&stage), Receiver::start(&[]).await);
    let webhook = |n| {
        json!({
            "name": format!("w{n}"), "url": receiver.url, "events": ["custom.x"], "allVaults": true,
        })
    };
    let channel =
        |n| json!({"name": format!("c{n}"), "kind": "webhook", "settings": {"url": receiver.url}});
    for n in 0..50 {
        operator.ok("POST /webhooks", webhook(n)).await;
        operator.ok("POST /alert-channels", channel(n)).await;
    }
    let message = operator.fails("POST /webhooks", webhook(50), "409 LIMIT_REACHED").await;
    assert!(message.contains("50 webhooks per key"), "{message}");
    let message = operator.fails("POST /alert-channels", channel(50), "409 LIMIT_REACHED").await;
    assert!(message.contains("50 alert channels"), "{message}");
}
