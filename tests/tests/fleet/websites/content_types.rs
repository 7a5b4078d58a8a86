//! The type, charset, encoding and disposition of files that are served by name or signed URL.

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{Fleet, eventually};

use crate::{
    names::{from_each, signed_urls::link},
    uploads::{self, Uploader},
};

/// Uploads files as `(name, declared type, content)`, and waits until every edge resolves their names. Returns the files.
async fn upload(
    fleet: &Fleet,
    owner: &Uploader,
    vault: &str,
    files: &[(&str, &str, &[u8])],
) -> Value {
    let part = |head: &str| format!("--part\r\ncontent-disposition: form-data; {head}\r\n\r\n");
    let mut form = format!("{}{vault}\r\n", part("name=vault")).into_bytes();
    for (name, declared, content) in files {
        let head = format!("name=file; filename=\"{name}\"\r\ncontent-type: {declared}");
        form.extend([part(&head).as_bytes(), content, b"\r\n"].concat());
    }
    form.extend(b"--part--\r\n");
    let sent = owner.ask(Method::POST, "/files", "multipart/form-data; boundary=part", form).await;
    assert_eq!(sent.status, StatusCode::CREATED, "{sent:?}");
    for file in sent.json()["files"].as_array().unwrap() {
        owner.sees(file["id"].as_str().unwrap(), "certified", 0).await;
    }
    fleet.operator().barrier().await;
    sent.json()["files"].take()
}

async fn assert_type(fleet: &Fleet, path: &str, expected: &str) {
    for reply in from_each(fleet, path).await {
        assert_eq!(
            (reply.status, reply.header("content-type")),
            (StatusCode::OK, expected),
            "{path}"
        );
        assert_eq!(reply.header("x-content-type-options"), "nosniff");
        let is_sandboxed = reply.header("content-security-policy").starts_with("sandbox");
        assert!(is_sandboxed || !expected.starts_with("text/html"), "{path}");
    }
}

const GENERIC: &str = "application/octet-stream";

#[tokio::test]
async fn a_name_serves_the_declared_type_or_that_of_its_extension_with_a_verified_charset() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.has_vault(json!({"name": "a", "batch": true})).await;
    owner.has_vault(json!({"name": "b"})).await;
    let late_latin1 = [&b"<html>"[..], &[b' '; 10_000], b"caf\xE9"].concat();
    let files: [((_, _, &[u8]), _); 6] = [
        (("health.csv", GENERIC, b"BMI,age"), "text/csv; charset=utf-8"),
        (("late.html", "text/html; charset=utf-8", &late_latin1), "text/html"),
        (("old.html", "text/html; charset=iso-8859-1", b"\xE9"), "text/html; charset=iso-8859-1"),
        (("source.html", "text/plain", b"<html>"), "text/plain; charset=utf-8"),
        (("types.ts", "video/mp2t", b"let a: number"), "text/plain; charset=utf-8"),
        (("page.png", "text/html", b"GIF89a<script>"), "text/html; charset=utf-8"),
    ];
    let uploaded = upload(&fleet, &owner, "a", &files.map(|(file, _)| file)).await;
    for (n, ((name, ..), expected)) in files.into_iter().enumerate() {
        assert_type(&fleet, &format!("/cdn/n/a/{name}"), expected).await;
        assert_eq!(uploaded[n]["contentType"], expected, "{name}");
    }

    // The same bytes with another type correct the file, and no file of another vault.
    upload(&fleet, &owner, "b", &[("health.csv", GENERIC, b"BMI,age")]).await;
    upload(&fleet, &owner, "a", &[("health.csv", "application/x-table", b"BMI,age")]).await;
    eventually("every edge serves the corrected type", async || {
        let replies = from_each(&fleet, "/cdn/n/a/health.csv").await;
        replies.iter().all(|reply| reply.header("content-type") == "application/x-table")
    })
    .await;
    assert_type(&fleet, "/cdn/n/b/health.csv", "text/csv; charset=utf-8").await;
}

#[tokio::test]
async fn the_edge_corrects_the_type_of_linked_content_by_its_bytes() {
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "a"})).await;
    let source = fleet.store(Bytes::from("let a: number")).await;
    let latin1 = [&b"<html>"[..], &[b' '; 10_000], b"caf\xE9"].concat();
    let latin1 = fleet.store(latin1.into()).await;
    let files = json!([
        {"name": "a.ts", "blobId": source.to_string(), "contentType": "binary/octet-stream"},
        {"name": "a.html", "blobId": latin1.to_string(), "contentType": "text/html; charset=utf-8"},
    ]);
    let list = json!({"vault": "a", "files": files}).to_string();
    let linked = owner.ask(Method::POST, "/imports/files", "application/json", list).await;
    assert!(linked.status.is_success(), "{linked:?}");
    fleet.operator().barrier().await;
    assert_type(&fleet, "/cdn/n/a/a.ts", "text/plain; charset=utf-8").await;
    assert_type(&fleet, "/cdn/n/a/a.html", "text/html").await;
    assert_type(&fleet, &format!("/cdn/{latin1}"), "text/html").await;
}

#[tokio::test]
async fn a_site_serves_precompressed_files_and_downloads() {
    // Long enough for two ranges that are not merged. The edge looks only at the signature.
    let gzip = &[&b"\x1f\x8b\x08"[..], &[0; 2_000]].concat()[..];
    let (fleet, owner) = uploads::fleet(|it| it.regions = 1).await;
    owner.has_vault(json!({"name": "www", "site": true, "batch": true})).await;
    let headers = b"/*.gz\n Content-Encoding: gzip\n/*.br\n Content-Encoding: br\n";
    let files: [(&str, &str, &[u8]); 5] = [
        ("game.js.gz", GENERIC, gzip),
        ("plain.gz", GENERIC, b"not compressed"),
        ("404.html", GENERIC, b"<h1>Missing</h1>"),
        ("_headers", GENERIC, headers),
        ("_redirects", GENERIC, b"/game.js /game.js.gz 200"),
    ];
    upload(&fleet, &owner, "www", &files).await;
    for name in ["game.js.gz", "game.js"] {
        let reply = fleet.get(&format!("/cdn/n/www/{name}")).await;
        let described = (reply.header("content-type"), reply.header("content-encoding"));
        assert_eq!((described, &reply.body[..]), (("text/javascript", "gzip"), gzip), "{name}");
    }
    for name in ["plain.gz", "missing.js.gz", "missing.js.br"] {
        let reply = fleet.get(&format!("/cdn/n/www/{name}")).await;
        assert_eq!(reply.header("content-encoding"), "", "{name}");
    }
    let url = fleet.edge(0, "/cdn/n/www/game.js.gz");
    let one = fleet.client.range(&url, "bytes=0-1").await;
    assert_eq!((one.header("content-encoding"), &one.body[..]), ("gzip", &gzip[..2]));
    let several = fleet.client.range(&url, "bytes=0-1,1900-1901").await;
    assert_eq!((several.status, &several.body[..]), (StatusCode::OK, gzip));

    let signed = link(&owner, json!({"vault": "www", "path": "plain.gz"})).await;
    for path in ["/cdn/n/www/plain.gz", &signed] {
        for (query, expected) in [
            ("", ""),
            ("?download=true", "attachment; filename=\"plain.gz\""),
            ("?filename=a.html", "inline; filename=\"a.html\""),
            ("?download=true&filename=%0A", "attachment; filename=\"_\"; filename*=UTF-8''%0A"),
        ] {
            let reply = fleet.get(&format!("{path}{query}")).await;
            let described = (reply.header("content-type"), reply.header("content-disposition"));
            assert_eq!(described, ("application/gzip", expected), "{path}{query}");
        }
    }
    let missing = fleet.get("/cdn/n/www/missing?download=true").await;
    assert_eq!(
        (missing.status, missing.header("content-disposition")),
        (StatusCode::NOT_FOUND, "")
    );
}
