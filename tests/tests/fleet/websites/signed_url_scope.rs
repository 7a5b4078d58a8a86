//! A signed URL gives access to its own files only.

use http::{Method, StatusCode};
use serde_json::json;

use crate::{
    names::{assert_leads, assert_refused, filled, signed_urls::link},
    uploads,
};

#[tokio::test]
async fn rewrites_and_fallback_pages_never_leave_the_signed_folder() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "www", "site": true, "access": "private", "batch": true})).await;
    let rules = "/guest/app/* /guest/shell.html 200\n/guest/forced /index.html 200!\n\
                 /guest/spa/* /index.html 200";
    let files = [
        ("index.html", "internal index"),
        ("404.html", "internal 404"),
        ("guest.html", "internal page"),
        ("guest/shell.html", "shell"),
        ("guest/app/a.txt", "a"),
        ("_redirects", rules),
    ];
    filled(&fleet, &owner, "www", &files).await;
    let folder = link(&owner, json!({"vault": "www", "path": "guest/", "covers": "folder"})).await;
    assert_leads(&fleet, &format!("{folder}shell"), "shell").await;
    assert_leads(&fleet, &format!("{folder}app/users/7"), "shell").await;
    for path in ["", "forced", "spa/x", "missing"] {
        assert_refused(&fleet, &format!("{folder}{path}"), "NAME_NOT_FOUND").await;
    }
    assert_refused(&fleet, folder.trim_end_matches('/'), "NAME_NOT_FOUND").await;

    let whole = link(&owner, json!({"vault": "www", "covers": "vault"})).await;
    assert_leads(&fleet, &format!("{whole}guest/spa/x"), "internal index").await;
}

#[tokio::test]
async fn no_response_reveals_the_quilt_of_a_private_file() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "private", "access": "private", "batch": true})).await;
    let files =
        filled(&fleet, &owner, "private", &[("a.txt", "shared"), ("b.txt", "secret")]).await;
    let id = files[0]["blobId"].as_str().unwrap();
    let quilt = id.get(..42).unwrap();
    let path = link(&owner, json!({"vault": "private", "path": "a.txt"})).await;
    let url = fleet.edge(0, &path);
    let etag = fleet.client.get(&url).await.header("etag").to_owned();
    let range = ("range", "bytes=0-1");
    for (headers, status) in [
        (vec![], 200),
        (vec![("if-none-match", &*etag)], 304),
        (vec![range, ("if-range", &etag)], 206),
        (vec![range, ("if-range", "\"other\"")], 200),
        (vec![("range", "bytes=0-1,4-5")], 206),
        (vec![("range", "bytes=99-")], 416),
        (vec![("if-match", "\"other\"")], 412),
    ] {
        let request = fleet.client.request(Method::GET, &url);
        let request = headers.iter().fold(request, |it, (name, value)| it.header(name, value));
        let reply = request.send().await;
        assert_eq!(reply.status, status, "{headers:?}");
        let text = format!("{:?} {:?}", reply.headers, reply.body);
        assert!(!text.contains(quilt) && !text.contains("x-quilt-patch-identifier\":"), "{text}");
    }

    // Origins choose the text of their errors, which may quote the ID.
    fleet.fault_all(json!({"status": 400})).await;
    fleet.fault_storage_nodes(json!({"status": 500})).await;
    let purged = owner.ask(Method::DELETE, &format!("/cache/{id}"), "text/plain", "").await;
    assert!(purged.status.is_success(), "{purged:?}");
    fleet.operator().barrier().await;
    let failed = fleet.get(&path).await;
    assert_eq!(failed.status, StatusCode::BAD_GATEWAY, "{failed:?}");
    assert_eq!(failed.json()["error"]["message"], "no origin served the file");
}
