//! Purges and blocks by URL, and purges by tenants who share content.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{Fleet, client::Client};

use crate::{
    names::{assert_leads, changed, filled, from_each, signed_urls::link},
    uploads::{self, Uploader},
};

const JSON: &str = "application/json";

/// Creates a key that is bound to the owner `name`, and a vault with the same name.
async fn tenant(operator: &Uploader, name: &str) -> Uploader {
    operator.has_tenant(name).await;
    let key = json!({"name": name, "scopes": ["*"], "owners": [name]});
    let key = operator.ask(Method::POST, "/keys", JSON, key.to_string()).await.json();
    let key = key["key"].as_str().unwrap().to_owned();
    let tenant = Uploader { client: Client::default(), api: operator.api.clone(), key };
    tenant.has_vault(json!({"name": name})).await;
    tenant
}

async fn purge(fleet: &Fleet, caller: &Uploader, request: Value) -> Value {
    changed(fleet, caller, (Method::POST, "/invalidate"), &request).await
}

/// Returns the `X-Cache` header of every edge.
async fn cached(fleet: &Fleet, id: &str) -> Vec<String> {
    let replies = from_each(fleet, &format!("/cdn/{id}")).await;
    replies.iter().map(|reply| reply.header("x-cache").to_owned()).collect()
}

#[tokio::test]
async fn a_tenant_cannot_evict_content_that_another_tenant_has() {
    let (fleet, operator) = uploads::fleet(|_| {}).await;
    let (ann, ben) = (tenant(&operator, "ann").await, tenant(&operator, "ben").await);
    let files = filled(&fleet, &ben, "ben", &[("a", "common"), ("b", "only Ben's")]).await;
    let [common, bens] = [0, 1].map(|n| files[n]["blobId"].as_str().unwrap());
    let files = filled(&fleet, &ann, "ann", &[("a", "common"), ("c", "only Ann's")]).await;
    let anns = files[1]["blobId"].as_str().unwrap();
    let import = json!({"vault": "ann", "files": [{"name": "b", "blobId": bens}]});
    let imported = ann.ask(Method::POST, "/imports/files", JSON, import.to_string()).await;
    assert!(imported.status.is_success(), "{imported:?}");
    for id in [common, bens, anns] {
        fleet.everywhere(&format!("/cdn/{id}")).await;
    }

    for id in [bens, "/cdn/n/ann/b", "/cdn/n/ben/b"] {
        let request = json!({"ids": [id], "force": true}).to_string();
        assert_eq!(ann.ask(Method::POST, "/invalidate", JSON, request).await.status, 400, "{id}");
    }
    // The responses count the shared blob like any other.
    assert_eq!(
        purge(&fleet, &ann, json!({"ids": [common], "force": true})).await["purge"]["ids"],
        1
    );
    assert_eq!(purge(&fleet, &ann, json!({"vault": "ann"})).await["matched"], 2);
    assert_eq!(cached(&fleet, anns).await, ["MISS"; 3]);
    assert_eq!(cached(&fleet, bens).await, ["HIT"; 3]);
    // Ann's import does not stop Ben from purging his upload.
    purge(&fleet, &ben, json!({"ids": [bens]})).await;
    assert_eq!(cached(&fleet, bens).await, ["MISS"; 3]);

    let deleted = ann.ask(Method::DELETE, "/vaults/ann?files=true", JSON, "").await;
    assert_eq!(deleted.json()["changes"][0]["ids"], 3, "{deleted:?}");
    fleet.operator().barrier().await;
    assert_eq!([cached(&fleet, common).await, cached(&fleet, bens).await], [["HIT"; 3]; 2]);
    changed(&fleet, &ben, (Method::DELETE, "/files/ben%2Fa"), &Value::Null).await;
    // Edges no longer serve the ID, so only their cache status shows the purge.
    let nodes = fleet.operator().explain(&common).await;
    assert!(nodes.iter().filter_map(|node| node.holding.as_ref()).all(|it| it.tier.is_empty()));
}

#[tokio::test]
async fn a_block_by_url_hits_the_bytes_that_the_url_serves() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.has_vault(json!({"name": "www", "site": true})).await;
    let rules = "/old.html /new.html 200!\n/news/* /blog/:splat 301\n/shop https://shop.example/\n";
    let files = [
        ("_redirects", rules),
        ("404.html", "missing"),
        ("old.html", "old"),
        ("new.html", "new"),
        ("blog/index.html", "blog"),
        ("blog/größe 1.html", "first"),
    ];
    let files = filled(&fleet, &owner, "www", &files).await;
    let explain = async |path: &str| {
        let url = fleet.edge(0, path).replace('%', "%25").replace('/', "%2F").replace('?', "%3F");
        owner.ask(Method::GET, &format!("/blobs/{url}/explain"), JSON, "").await
    };
    let signed = link(&owner, json!({"vault": "www", "path": "blog/", "covers": "folder"})).await;
    for (path, file) in [
        ("/cdn/n/www/old.html", 3),
        ("/cdn/n/www/blog", 4),
        (signed.as_str(), 4),
        ("/cdn/n/www/news/gr%C3%B6%C3%9Fe%201?version=1", 5),
    ] {
        assert_eq!(explain(path).await.json()["id"], files[file]["blobId"], "{path}");
    }
    for path in ["/cdn/n/www/gone", "/cdn/n/www/shop", "/cdn/n/www/new?version=2"] {
        assert_eq!(explain(path).await.status, StatusCode::BAD_REQUEST, "{path}");
    }

    let list = format!("{} court order\n", fleet.edge(0, "/cdn/n/www/old.html"));
    let blocked = owner.ask(Method::POST, "/blocks/import", "text/plain", list).await;
    assert_eq!(blocked.status, StatusCode::ACCEPTED, "{blocked:?}");
    fleet.operator().barrier().await;
    for reply in from_each(&fleet, "/cdn/n/www/old.html").await {
        assert_eq!(reply.status, StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS);
    }
    assert_leads(&fleet, &format!("/cdn/{}", files[2]["blobId"].as_str().unwrap()), "old").await;
}
