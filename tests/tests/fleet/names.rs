//! A name in a vault leads every region to the newest version that Walrus has, and nowhere once a receipt says so.

#[path = "names/downloads.rs"]
mod downloads;
#[path = "names/faults.rs"]
mod faults;
#[path = "names/outage.rs"]
mod outage;
#[path = "names/public_url.rs"]
mod public_url;
#[path = "names/signed_urls.rs"]
pub(crate) mod signed_urls;
#[path = "names/tenants.rs"]
mod tenants;
#[path = "names/version_deletion.rs"]
mod version_deletion;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_proto::{ContentId, Span, pb::admin::v1::Change};
use wcdn_tests::{Fleet, client::Reply};

use crate::uploads::{self, Uploader};

/// What each edge answers to a path.
pub(crate) async fn from_each(fleet: &Fleet, path: &str) -> Vec<Reply> {
    let mut replies = Vec::new();
    for edge in 0..fleet.cluster.edges().len() {
        replies.push(fleet.client.get(&fleet.edge(edge, path)).await);
    }
    replies
}

/// Fails unless a path leads to this on every edge.
pub(crate) async fn assert_leads(fleet: &Fleet, path: &str, content: &str) {
    for (edge, reply) in from_each(fleet, path).await.into_iter().enumerate() {
        assert_eq!(reply.status, StatusCode::OK, "{path} of edge {edge}: {reply:?}");
        assert_eq!(reply.body, content, "{path} of edge {edge}");
    }
}

/// Fails unless every edge answers a path with this error.
pub(crate) async fn assert_refused(fleet: &Fleet, path: &str, code: &str) {
    for (edge, reply) in from_each(fleet, path).await.into_iter().enumerate() {
        assert!(!reply.status.is_success(), "{path} of edge {edge}: {reply:?}");
        assert_eq!(reply.code(), code, "{path} of edge {edge}: {reply:?}");
    }
}

/// Changes something by REST, without a body if that is null; every edge has heard of it when this returns.
pub(crate) async fn changed(
    fleet: &Fleet,
    owner: &Uploader,
    (method, path): (Method, &str),
    body: &Value,
) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let done = owner.ask(method, path, "application/json", body).await;
    assert!(done.status.is_success(), "{path}: {done:?}");
    let told = done.json();
    let change = told["change"]["id"].as_str().or(told["purge"]["id"].as_str());
    let id = change.unwrap_or_else(|| panic!("edges hear nothing of it: {told}")).to_owned();
    fleet.operator().complete(&Change { id, ..Change::default() }).await;
    told
}

/// Uploads files, each with its name and its content. When this returns they are on Walrus and in every region, and every edge
/// has heard where their names lead.
pub(crate) async fn filled(
    fleet: &Fleet,
    owner: &Uploader,
    vault: &str,
    files: &[(&str, &str)],
) -> Vec<Value> {
    let mut ids = Vec::new();
    for (name, content) in files {
        let content = Bytes::copy_from_slice(content.as_bytes());
        ids.push(owner.upload_to(vault, name, &content).await);
    }
    let mut there = Vec::new();
    for id in &ids {
        there.push(owner.sees(id, "certified", fleet.cluster.edges().len()).await);
    }
    fleet.operator().barrier().await;
    there
}

#[tokio::test]
async fn name_resolves_to_the_newest_certified_version_in_every_region() {
    let (fleet, owner) = uploads::fleet(|it| it.control.uploads.serve_pending = false).await;
    owner.has_vault(json!({"name": "notes"})).await;
    let files = [("trip/day 1.txt", "sunny"), ("trip/map/way.txt", "north")];
    let there = filled(&fleet, &owner, "notes", &files).await;
    let path = "/cdn/n/notes/trip/day%201.txt";
    assert_leads(&fleet, path, "sunny").await;
    assert_leads(&fleet, "/cdn/n/notes/trip/map/way.txt", "north").await;
    let by_id = format!("/cdn/n/{}/trip/map/way.txt", there[0]["vaultId"].as_str().unwrap());
    assert_leads(&fleet, &by_id, "north").await;
    for folder in ["/cdn/n/notes", "/cdn/n/notes/", "/cdn/n/notes/trip", "/cdn/n/notes/trip/"] {
        assert_refused(&fleet, folder, "NAME_NOT_FOUND").await;
    }

    let publisher = fleet.publisher();
    uploads::fault(&publisher, json!({"status": 429})).await;
    let file = owner.upload_to("notes", "trip/day 1.txt", &Bytes::from("rainy")).await;
    owner.is_told(&file, "is overloaded").await;
    assert_leads(&fleet, path, "sunny").await;
    uploads::fault(&publisher, json!({})).await;
    owner.sees(&file, "certified", 3).await;
    fleet.operator().barrier().await;
    assert_leads(&fleet, path, "rainy").await;
    assert_leads(&fleet, &format!("{path}?version=1"), "sunny").await;
    assert_refused(&fleet, &format!("{path}?version=3"), "NAME_NOT_FOUND").await;

    let (current, first) = (format!("/files/{file}/current"), json!({"version": 1}));
    changed(&fleet, &owner, (Method::PUT, &current), &first).await;
    assert_leads(&fleet, path, "sunny").await;
    assert_leads(&fleet, &format!("{path}?version=2"), "rainy").await;
}

#[tokio::test]
async fn no_edge_serves_the_old_name_after_a_move_is_confirmed() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    for name in ["notes", "archive"] {
        owner.has_vault(json!({"name": name})).await;
    }
    let there = filled(&fleet, &owner, "notes", &[("a.txt", "words")]).await;
    let file = format!("/files/{}", there[0]["id"].as_str().unwrap());
    let (trash, restore) = (format!("{file}/trash"), format!("{file}/restore"));
    let (nothing, attic) = (Value::Null, json!({"name": "attic"}));
    let mut path = "notes/a.txt";
    // Where it is found after each change; nowhere, if there is nothing.
    for (method, asked, body, next) in [
        (Method::PATCH, file.as_str(), &json!({"name": "2026/b.txt"}), "notes/2026/b.txt"),
        (Method::PATCH, &file, &json!({"vault": "archive"}), "archive/2026/b.txt"),
        (Method::POST, &trash, &nothing, ""),
        (Method::POST, &restore, &nothing, "archive/2026/b.txt"),
        (Method::PATCH, "/vaults/archive", &attic, "attic/2026/b.txt"),
        (Method::DELETE, &file, &nothing, ""),
    ] {
        if !path.is_empty() {
            assert_leads(&fleet, &format!("/cdn/n/{path}"), "words").await;
        }
        changed(&fleet, &owner, (method, asked), body).await;
        if !path.is_empty() {
            assert_refused(&fleet, &format!("/cdn/n/{path}"), "NAME_NOT_FOUND").await;
        }
        path = next;
    }
}

#[tokio::test]
async fn named_url_serves_the_same_file_as_its_id_even_from_a_quilt() {
    let (fleet, owner) = uploads::fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.quilt_delay = Span::millis(50);
    })
    .await;
    for (vault, style) in [("alone", "h1 { color: red }"), ("shared", "h1 { color: blue }")] {
        owner.has_vault(json!({"name": vault, "batch": vault == "shared"})).await;
        let there = filled(&fleet, &owner, vault, &[("a.css", style)]).await;
        let id: ContentId = there[0]["blobId"].as_str().unwrap().parse().unwrap();
        assert_eq!(matches!(id, ContentId::Patch(_)), vault == "shared", "{id}");
        let url = fleet.edge(0, &format!("/cdn/n/{vault}/a.css"));
        let whole = fleet.client.get(&url).await;
        assert_eq!((whole.status, &whole.body[..]), (StatusCode::OK, style.as_bytes()));
        assert_eq!(whole.header("content-type"), "text/css; charset=utf-8");
        assert_eq!(whole.header("cache-control"), "public, max-age=0, must-revalidate");
        // A batched file keeps the ETag that it had before it got a patch ID.
        assert_eq!(whole.header("etag") == format!("\"{id}\""), vault == "alone");
        let part = fleet.client.range(&url, "bytes=3-6").await;
        assert_eq!(part.status, StatusCode::PARTIAL_CONTENT, "{part:?}");
        assert_eq!(part.body, style.as_bytes()[3..=6]);
        let head = fleet.client.head(&url).await;
        let length = style.len().to_string();
        assert_eq!((head.status, head.header("content-length")), (StatusCode::OK, length.as_str()));

        // No edge has its bytes any more, and none needs them to tell a viewer that they are the newest.
        fleet.operator().purge(&[id]).await;
        let fetches = fleet.fetches(&id.blob()).await;
        let asking = fleet.client.request(Method::GET, &url);
        let known = asking.header("if-none-match", whole.header("etag")).send().await;
        assert_eq!(known.status, StatusCode::NOT_MODIFIED, "{known:?}");
        assert_eq!(known.header("cache-control"), "public, max-age=0, must-revalidate");
        assert_eq!(fleet.fetches(&id.blob()).await, fetches);
    }
}

#[tokio::test]
async fn reported_named_url_works_for_any_file_name() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    let vault = "it's \"so\" & 100%";
    owner.has_vault(json!({"name": vault})).await;
    let there = filled(&fleet, &owner, vault, &[("a", "content")]).await;
    let file = format!("/files/{}", there[0]["id"].as_str().unwrap());
    for name in [
        "<img src=x onerror=alert(1)>.html",
        "'\"; a=b&c?d#e.svg",
        " 100%/%2e%2e/a%2Fb ",
        "..hidden\\",
        "日本語/🐋",
        "a/b.txt",
        // An "o", and two dots for it.
        "Gro\u{308}\u{df}e.txt",
    ] {
        let renamed = changed(&fleet, &owner, (Method::PATCH, &file), &json!({"name": name})).await;
        let urls = renamed["urlsByName"].as_object().unwrap();
        assert_eq!(urls.len(), 3, "{renamed}");
        for url in urls.values() {
            let reply = fleet.client.get(url.as_str().unwrap()).await;
            assert_eq!(reply.status, StatusCode::OK, "{url}: {reply:?}");
            assert_eq!(reply.body, "content", "{url}");
        }
    }
    let vault = format!("/cdn/n/{}", there[0]["vaultId"].as_str().unwrap());
    for name in ["Gr%C3%B6%C3%9Fe.txt", "Gro%CC%88%C3%9Fe.txt"] {
        assert_leads(&fleet, &format!("{vault}/{name}"), "content").await;
    }
    changed(&fleet, &owner, (Method::PATCH, &file), &json!({"name": "a/b.txt"})).await;
    for name in ["a%2Fb.txt", "./a/%2e/b.txt"] {
        assert_leads(&fleet, &format!("{vault}/{name}"), "content").await;
    }

    for name in ["", "a\nb", "../a", "a//b", "a/"] {
        let asked = json!({"name": name}).to_string();
        let refused = owner.ask(Method::PATCH, &file, "application/json", asked).await;
        assert_eq!(refused.status, StatusCode::BAD_REQUEST, "{name:?}: {refused:?}");
    }
    for name in ["a%0Ab", "..%2Fa", "%2e%2e/a", "a//b", "%FF", "%00"] {
        assert_refused(&fleet, &format!("{vault}/{name}"), "INVALID_IDENTIFIER").await;
    }
}
