//! A public vault that hides its old versions.

use http::Method;
use serde_json::json;

use crate::{
    names::{assert_leads, assert_refused, changed, filled},
    serving::compression::get,
    uploads,
};

const OLD: &str = "/cdn/n/notes/a.txt?version=1";
const VAULT: (Method, &str) = (Method::PATCH, "/vaults/notes");

#[tokio::test]
async fn a_hidden_version_needs_an_api_key_even_if_it_is_cached() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.create_vault(json!({"name": "notes", "access": "public", "batch": false})).await;
    for content in ["draft", "final"] {
        filled(&fleet, &owner, "notes", &[("a.txt", content)]).await;
    }
    assert_refused(&fleet, OLD, "NAME_NOT_FOUND").await;
    changed(&fleet, &owner, VAULT, &json!({"hideOldVersions": false})).await;
    assert_leads(&fleet, OLD, "draft").await;

    changed(&fleet, &owner, VAULT, &json!({"hideOldVersions": true})).await;
    assert_refused(&fleet, OLD, "NAME_NOT_FOUND").await;
    assert_leads(&fleet, "/cdn/n/notes/a.txt", "final").await;
    assert_leads(&fleet, "/cdn/n/notes/a.txt?version=2", "final").await;
    let url = fleet.edge(0, OLD);
    for header in [("if-none-match", "*"), ("x-api-key", "unknown")] {
        assert_eq!(get(&fleet.client, &url, &[header]).await.status, 404, "{header:?}");
    }
    let with_key = get(&fleet.client, &url, &[("x-api-key", owner.key.as_str())]).await;
    assert_eq!(with_key.body, "draft");
    assert!(with_key.header("cache-control").starts_with("private"), "{with_key:?}");

    let query = json!({"url": url}).to_string();
    let explained = owner.ask(Method::POST, "/explain", "application/json", query).await.json();
    assert_eq!(explained["reason"], "VERSION_HIDDEN", "{explained}");
}
