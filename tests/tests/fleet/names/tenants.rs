//! Isolation between tenants at the edge: signed URLs of a reused vault name, and billing of identical bytes.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{client::Client, eventually};

use crate::{
    names::{assert_leads, changed, filled, from_each, signed_urls::link},
    uploads::{self, Uploader},
};

const JSON: &str = "application/json";

async fn get(caller: &Uploader, path: &str) -> Value {
    let reply = caller.ask(Method::GET, path, JSON, "").await;
    assert_eq!(reply.status, StatusCode::OK, "{path}: {reply:?}");
    reply.json()
}

/// Creates a key that is bound to an owner, and limited to files of 1 byte.
async fn tenant(operator: &Uploader, owner: &str) -> Uploader {
    operator.has_tenant(owner).await;
    let key = json!({"name": owner, "scopes": ["*"], "owners": [owner], "maxFile": 1});
    let created = operator.ask(Method::POST, "/keys", JSON, key.to_string()).await.json();
    let key = created["key"].as_str().unwrap().to_owned();
    Uploader { client: Client::default(), api: operator.api.clone(), key }
}

#[tokio::test]
async fn a_signed_url_never_opens_the_next_vault_of_the_same_name() {
    let (fleet, operator) = uploads::fleet(|_| {}).await;
    operator.has_vault(json!({"name": "app", "owner": "bob", "access": "private"})).await;
    let old = [
        link(&operator, json!({"vault": "app", "path": "docs/index.html"})).await,
        link(&operator, json!({"vault": "app", "covers": "vault"})).await + "docs/index.html",
    ];
    for path in ["/vaults/app", "/reserved-names/app"] {
        assert!(operator.ask(Method::DELETE, path, JSON, "").await.status.is_success(), "{path}");
    }
    operator.has_vault(json!({"name": "app", "owner": "ann", "site": true})).await;
    filled(&fleet, &operator, "app", &[("docs/index.html", "ann")]).await;
    for path in &old {
        for reply in from_each(&fleet, path).await {
            assert_eq!(reply.status, StatusCode::FORBIDDEN, "{path}: {reply:?}");
        }
    }

    // A public vault's own signed URLs keep working, also after they are revoked.
    let own = link(&operator, json!({"vault": "app", "path": "docs/index.html"})).await;
    changed(&fleet, &operator, (Method::POST, "/vaults/app/link-key/rotate"), &json!({})).await;
    assert_leads(&fleet, &own, "ann").await;
    let file = link(&operator, json!({"vault": "app", "path": "docs"})).await;
    let folder = link(&operator, json!({"vault": "app", "covers": "vault"})).await;
    for (from, to) in
        [(file, "/cdn/n/app/docs/".to_owned()), (folder.clone() + "docs", folder + "docs/")]
    {
        assert_eq!(fleet.client.get(&fleet.edge(0, &from)).await.header("location"), to);
        assert_leads(&fleet, &to, "ann").await;
    }

    // An API key that may read the new vault does not make the old URL valid.
    changed(&fleet, &operator, (Method::PATCH, "/vaults/app"), &json!({"access": "key"})).await;
    let with_key = async |path: &str| {
        let request = fleet.client.request(Method::GET, &fleet.edge(0, path));
        request.header("x-api-key", &operator.key).send().await.status
    };
    assert_eq!(with_key(&own).await, StatusCode::OK);
    assert_eq!(with_key(&old[0]).await, StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn requests_for_identical_bytes_are_billed_to_the_vault_in_the_url() {
    let (fleet, operator) = uploads::fleet(|_| {}).await;
    operator.has_vault(json!({"name": "spa", "owner": "ann"})).await;
    operator.has_vault(json!({"name": "spa2", "owner": "bob", "site": true})).await;
    let first = filled(&fleet, &operator, "spa", &[("first.html", "0123456789")]).await;
    filled(&fleet, &operator, "spa2", &[("index.html", "0123456789")]).await;
    let blob = first[0]["blobId"].as_str().unwrap();
    let signed = link(&operator, json!({"vault": "spa2", "path": "index.html"})).await;
    let (named, by_id) = ("/cdn/n/spa2/index.html", format!("/cdn/{blob}"));
    for path in [named, "/cdn/n/spa2/", &signed, "/cdn/n/spa/first.html", &by_id] {
        assert_leads(&fleet, path, "0123456789").await;
    }
    let etag = format!("\"{blob}\"");
    for (header, value, status) in [("range", "bytes=0-3", 206), ("if-none-match", &etag, 304)] {
        let request = fleet.client.request(Method::GET, &fleet.edge(0, named));
        assert_eq!(request.header(header, value).send().await.status, status);
    }

    let usage = async || {
        let usage = get(&operator, "/analytics/usage").await;
        ["spa", "spa2"].map(|vault| {
            let line = usage["usages"].as_array().unwrap().iter().find(|it| it["vault"] == vault);
            ["requests", "bytes"].map(|name| line.and_then(|it| it[name].as_u64()).unwrap_or(0))
        })
    };
    eventually("every edge has reported", async || {
        usage().await.iter().map(|[requests, _]| requests).sum::<u64>() >= 17
    })
    .await;
    assert_eq!(usage().await, [[6, 60], [11, 94]]);

    let (ann, bob) = (tenant(&operator, "ann").await, tenant(&operator, "bob").await);
    for (caller, file, requests) in [
        (&ann, "spa/first.html", 6),
        (&bob, "spa2/index.html", 11),
        (&operator, "spa2/index.html", 17),
    ] {
        let top = get(caller, "/analytics/top?kind=content").await;
        assert_eq!(
            (&top["items"][0]["file"], &top["items"][0]["requests"]),
            (&json!(file), &json!(requests))
        );
        let traffic = get(caller, &format!("/analytics/traffic?content={blob}")).await;
        assert_eq!(traffic["total"]["requests"], requests);
    }
}

#[tokio::test]
async fn an_import_does_not_bypass_a_tenants_file_size_limit() {
    let (fleet, operator) = uploads::fleet(|it| it.regions = 1).await;
    operator.has_vault(json!({"name": "anns", "owner": "ann"})).await;
    let stored = filled(&fleet, &operator, "anns", &[("large.txt", "0123456789")]).await;
    let list =
        json!({"vault": "anns", "files": [{"name": "copy.txt", "blobId": stored[0]["blobId"]}]});
    let ann = tenant(&operator, "ann").await;
    let imported = ann.ask(Method::POST, "/imports/files", JSON, list.to_string()).await.json();
    assert!(imported.to_string().contains("FILE_TOO_LARGE"), "{imported}");
}
