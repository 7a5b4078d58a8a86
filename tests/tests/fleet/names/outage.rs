//! Vaults and API keys while the control plane is down or restarting.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_proto::Span;
use wcdn_tests::{Fleet, client::Client, eventually};

use super::{assert_leads, assert_refused, changed};
use crate::{names::signed_urls::link, uploads::Uploader};

const JSON: &str = "application/json";

async fn post(owner: &Uploader, path: &str, body: Value) -> Value {
    let reply = owner.ask(Method::POST, path, JSON, body.to_string()).await;
    assert!(reply.status.is_success(), "{path}: {reply:?}");
    reply.json()
}

/// Creates an API key that is a member of the vault `team`, and returns its secret.
async fn add_member(owner: &Uploader, name: &str) -> String {
    let settings = json!({"name": name, "scopes": ["files:read"], "memberOnly": true});
    let created = post(owner, "/keys", settings).await;
    post(owner, "/vaults/team/members", json!({"key": name, "role": "viewer"})).await;
    created["key"].as_str().unwrap().to_owned()
}

async fn wait_for_replica(fleet: &Fleet) {
    fleet.operator().barrier().await;
    let is_ready = async || fleet.metric("wcdn_vaults_ready", "").await == 1.0;
    eventually("the edge has loaded every vault", is_ready).await;
}

#[tokio::test]
async fn vaults_and_api_keys_work_from_the_first_request_of_an_outage() {
    let mut fleet = Fleet::single(|topology| topology.control_plane = true).await;
    let owner = Uploader::of(&fleet);
    for vault in
        [json!({"name": "docs", "site": true}), json!({"name": "notes"}), json!({"name": "team"})]
    {
        owner.has_vault(vault.clone()).await;
        let name = vault["name"].as_str().unwrap();
        let file = owner.upload_to(name, "index.html", &name.to_owned().into()).await;
        owner.sees(&file, "certified", 0).await;
    }
    owner.set_access("team", "key").await;
    let member = add_member(&owner, "member").await;
    let removed = add_member(&owner, "removed").await;
    let revoked = add_member(&owner, "revoked").await;
    // A change with a receipt also publishes the queued changes of other vaults.
    changed(&fleet, &owner, (Method::PATCH, "/vaults/notes"), &json!({"maxAge": 77})).await;
    wait_for_replica(&fleet).await;

    for path in ["/vaults/team/members?key=removed", "/keys/revoked"] {
        let reply = owner.ask(Method::DELETE, path, JSON, "").await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
    }
    changed(&fleet, &owner, (Method::PATCH, "/vaults/notes"), &json!({"access": "private"})).await;
    let signed = link(&owner, json!({"vault": "notes", "path": "index.html"})).await;
    wait_for_replica(&fleet).await;

    fleet.stop_control_plane().await;
    for is_restarted in [false, true] {
        if is_restarted {
            fleet.restart_edge(0, |_| {}).await;
        }
        assert_leads(&fleet, "/cdn/n/docs/", "docs").await;
        assert_leads(&fleet, &signed, "notes").await;
        assert_refused(&fleet, "/cdn/n/notes/index.html", "ACCESS_DENIED").await;
        let url = fleet.edge(0, "/cdn/n/team/index.html");
        // A restarted edge cannot tell a revoked key from one that was created while it was down.
        let unknown = if is_restarted { 503 } else { 401 };
        for (key, status) in
            [(&owner.key, 200), (&member, 200), (&removed, 403), (&revoked, unknown)]
        {
            let reply =
                fleet.client.request(Method::GET, &url).header("x-api-key", key).send().await;
            assert_eq!(reply.status.as_u16(), status, "restarted: {is_restarted}: {reply:?}");
        }
    }
}

#[tokio::test]
async fn a_lookup_waits_for_a_restarting_control_plane() {
    let mut fleet = Fleet::single(|topology| {
        topology.control_plane = true;
        topology.edge.control.restart_wait = Span::secs(3_600);
    })
    .await;
    fleet.stop_control_plane().await;

    let client = Client::default();
    let url = fleet.edge(0, "/cdn/n/unknown/a.txt");
    let restart = async {
        eventually("the first lookup has failed", async || {
            fleet.metric("wcdn_names_asked_total", "result=\"unanswered\"").await >= 1.0
        })
        .await;
        fleet.start_control_plane().await;
    };
    let (reply, ()) = tokio::join!(client.get(&url), Box::pin(restart));
    // Only a control plane can tell that a vault does not exist.
    assert_eq!(reply.status, StatusCode::NOT_FOUND, "{reply:?}");
}
