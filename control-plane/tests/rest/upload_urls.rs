//! Uploads without an API key, through upload URLs.

use futures_util::future::join_all;
use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

use crate::{
    stage::{Answer, Asking, PATIENCE, Stage, plain_vault},
    uploads::{lengths, with_vault},
    webhooks::Receiver,
};

const MAX_BYTES: usize = 10_000;

fn png(length: usize) -> Vec<u8> {
    let mut bytes = b"\x89PNG\r\n\x1a\n\0\0\0\rIHDR".to_vec();
    bytes.resize(length, 0);
    bytes
}

fn settings(vault: &str) -> Value {
    json!({"vault": vault, "name": "me", "maxBytes": MAX_BYTES, "types": ["image/*"]})
}

/// Creates an upload URL for an image called "me", and returns its path.
async fn create(stage: &Stage, key: &str, vault: &str) -> String {
    let request = stage.ask("POST", "/upload-urls").header("x-api-key", key);
    let created = request.json(&settings(vault)).send().await;
    assert_eq!(created.status, 200, "{created:?}");
    created.json()["path"].as_str().unwrap().to_owned()
}

/// Uploads a file, and declares a type that must be ignored.
async fn put(stage: &Stage, url: &str, bytes: &[u8]) -> Answer {
    stage.bare("PUT", url).body(bytes.to_vec(), "text/html").send().await
}

fn tus<'a>(stage: &'a Stage, method: &str, url: &str) -> Asking<'a> {
    stage.bare(method, url).header("tus-resumable", "1.0.0")
}

/// Starts a tus upload whose metadata asks for another name and a tag, and returns its location.
async fn start(stage: &Stage, url: &str) -> String {
    let request = tus(stage, "POST", url).header("upload-length", &MAX_BYTES.to_string());
    let started = request.header("upload-metadata", "filename eA==,tags eA==").send().await;
    assert_eq!(started.status, 201, "{started:?}");
    started.header("location").to_owned()
}

async fn patch(stage: &Stage, location: &str, offset: usize, bytes: &[u8]) -> Answer {
    let request = tus(stage, "PATCH", location).header("upload-offset", &offset.to_string());
    request.body(bytes.to_vec(), "application/offset+octet-stream").send().await
}

/// Sends the head of a `PUT`, and waits for the interim response, which shows that the upload has started.
async fn begin_put(stage: &Stage, url: &str, length: usize) -> TcpStream {
    let mut socket = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
    let head = format!(
        "PUT {url} HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\
         expect: 100-continue\r\nconnection: close\r\n\r\n"
    );
    socket.write_all(head.as_bytes()).await.unwrap();
    let mut interim = [0; 12];
    socket.read_exact(&mut interim).await.unwrap();
    assert_eq!(&interim, b"HTTP/1.1 100");
    socket
}

async fn list(stage: &Stage, path: &str) -> Vec<Value> {
    stage.ask("GET", path).send().await.json()["items"].as_array().unwrap().clone()
}

#[tokio::test]
async fn rejected_files_leave_the_url_valid_and_one_concurrent_upload_wins() {
    let (stage, spool) = with_vault(|_| {}).await;
    let url = create(&stage, &stage.key, "a").await;
    assert_eq!(put(&stage, &url, &png(MAX_BYTES + 1)).await.status, 413);
    for content in ["<svg/>", "<html>", "hello"] {
        assert_eq!(put(&stage, &url, content.as_bytes()).await.status, 415, "{content}");
    }
    assert!(lengths(&spool).is_empty());

    let images = Vec::from_iter((100..106).map(png));
    let responses = join_all(images.iter().map(|image| put(&stage, &url, image))).await;
    let (won, lost): (Vec<_>, Vec<_>) = responses.into_iter().partition(|it| it.status == 201);
    assert_eq!(won.len(), 1, "{lost:?}");
    assert!(lost.iter().all(|it| it.status == 409 || it.status == 423), "{lost:?}");
    assert_eq!(won[0].json()["file"]["contentType"], "image/png");
    assert_eq!(stage.bare("GET", &url).send().await.json(), won[0].json());

    let again = put(&stage, &url, &png(200)).await;
    assert_eq!(again.code(), "UPLOAD_URL_USED");
    assert_eq!(list(&stage, "/files/a%2Fme/versions").await.len(), 1);
    let token = url.rsplit('/').next().unwrap();
    for response in [again, stage.ask("GET", "/audit/export").send().await] {
        assert!(!String::from_utf8_lossy(&response.body).contains(token));
    }
    assert_eq!(stage.ask("GET", "/files").header("x-api-key", token).send().await.status, 401);
}

#[tokio::test]
async fn tus_keeps_one_attempt_and_resumes_it_after_a_restart() {
    let (stage, spool) = with_vault(|_| {}).await;
    let vault = json!({"name": "b", "access": "private", "serverSideEncryption": true});
    assert_eq!(stage.ask("POST", "/vaults").json(&plain_vault(&vault)).send().await.status, 201);
    let url = create(&stage, &stage.key, "b").await;
    let image = png(MAX_BYTES);
    let (first, rest) = image.split_at(5_000);

    let text = start(&stage, &url).await;
    assert_eq!(patch(&stage, &text, 0, &[b'a'; 5_000]).await.status, 415);
    let replaced = start(&stage, &url).await;
    assert_eq!(patch(&stage, &replaced, 0, first).await.status, 204);
    let current = start(&stage, &url).await;
    assert_eq!(patch(&stage, &current, 0, first).await.status, 204);
    assert_eq!(patch(&stage, &replaced, 5_000, rest).await.status, 404);
    assert_eq!(lengths(&spool).len(), 1);

    let stage = stage.restart().await;
    assert_eq!(tus(&stage, "HEAD", &current).send().await.header("upload-offset"), "5000");
    assert_eq!(patch(&stage, &current, 5_000, rest).await.status, 204);
    assert_eq!(tus(&stage, "DELETE", &current).send().await.code(), "UPLOAD_URL_USED");
    assert_eq!(tus(&stage, "HEAD", &current).send().await.header("upload-offset"), "10000");
    let files = list(&stage, "/files").await;
    assert_eq!(files.len(), 1);
    assert_eq!(files[0]["name"], "me");
    assert_eq!(files[0]["tags"], json!([]));
    assert_eq!(stage.bare("GET", &url).send().await.json()["file"]["size"], MAX_BYTES);
}

#[tokio::test]
async fn a_url_has_the_quota_of_its_key_and_ends_with_it_during_an_upload() {
    let (stage, _spool) = with_vault(|_| {}).await;
    let key =
        json!({"name": "app", "scopes": ["files:upload"], "maxBytes": 500, "allTenants": true});
    let key = stage.ask("POST", "/keys").json(&key).send().await.json();
    let url = create(&stage, key["key"].as_str().unwrap(), "a").await;
    assert_eq!(put(&stage, &url, &png(501)).await.code(), "KEY_FULL");

    let mut socket = begin_put(&stage, &url, 100).await;
    assert!(stage.ask("DELETE", "/keys/app").send().await.status.is_success());
    socket.write_all(&png(100)).await.unwrap();
    let mut response = String::new();
    socket.read_to_string(&mut response).await.unwrap();
    assert!(response.contains("UPLOAD_URL_INVALID"), "{response}");
    assert_eq!(stage.bare("GET", &url).send().await.status, 403);
    assert!(list(&stage, "/files").await.is_empty());
}

#[tokio::test]
async fn a_url_is_invalid_once_its_key_loses_its_role_or_membership() {
    let (stage, _spool) = with_vault(|_| {}).await;
    let key = json!({"name": "app", "scopes": ["files:write"], "memberOnly": true});
    let key = stage.ask("POST", "/keys").json(&key).send().await.json();
    let set_role = async |role: &str| {
        let member = json!({"key": "app", "role": role});
        assert_eq!(stage.ask("POST", "/vaults/a/members").json(&member).send().await.status, 200);
    };
    set_role("contributor").await;
    let url = create(&stage, key["key"].as_str().unwrap(), "a").await;
    let attempt = start(&stage, &url).await;

    set_role("viewer").await;
    assert_eq!(patch(&stage, &attempt, 0, &png(MAX_BYTES)).await.code(), "UPLOAD_URL_INVALID");

    set_role("contributor").await;
    assert_eq!(stage.bare("GET", &url).send().await.status, 200);
    assert!(stage.ask("DELETE", "/vaults/a/members?key=app").send().await.status.is_success());
    assert_eq!(put(&stage, &url, &png(100)).await.code(), "UPLOAD_URL_INVALID");
    assert!(list(&stage, "/files").await.is_empty());
}

#[tokio::test]
async fn any_page_can_read_that_a_url_is_incorrect_or_expired() {
    let (stage, _spool) = with_vault(|_| {}).await;
    let url = create(&stage, &stage.key, "a").await;
    let from_page =
        |method: &str, path: &str| stage.bare(method, path).header("origin", "https://app.example");
    for (path, origin) in [(url.as_str(), "*"), ("/api/v1/upload-urls", "")] {
        let preflight = from_page("OPTIONS", path).header("access-control-request-method", "PUT");
        assert_eq!(preflight.send().await.header("access-control-allow-origin"), origin);
    }
    assert_eq!(from_page("GET", &format!("{url}0")).send().await.status, 403);

    let database = format!("sqlite://{}", stage.config.store.path.display());
    let mut database = SqliteConnection::connect(&database).await.unwrap();
    let age = sqlx::query("UPDATE upload_urls SET expires_at_ms = expires_at_ms - 3600001");
    age.execute(&mut database).await.unwrap();
    let expired = from_page("PUT", &url).body(png(100), "image/png").send().await;
    assert_eq!(expired.code(), "UPLOAD_URL_INVALID");
    assert_eq!(expired.header("access-control-allow-origin"), "*");
}

#[tokio::test]
async fn creation_validates_each_field_and_uses_the_public_url() {
    let base = "https://control.example";
    let (stage, _spool) =
        with_vault(|config| config.uploads.public_url = Some(base.parse().unwrap())).await;
    let created = stage.ask("POST", "/upload-urls").json(&settings("a")).send().await.json();
    assert_eq!(created["url"], format!("{base}{}", created["path"].as_str().unwrap()));
    for (field, value) in [
        ("maxBytes", json!(0)),
        ("maxBytes", json!(1_u64 << 40)),
        ("name", json!("")),
        ("types", json!(["png"])),
        ("expiresIn", json!("8d")),
        ("metadata", json!({"": "a"})),
        ("metadata", json!({"a": "é".repeat(1_000), "b": "x".repeat(47)})),
    ] {
        let mut request = settings("a");
        request[field] = value;
        let response = stage.ask("POST", "/upload-urls").json(&request).send().await;
        assert_eq!(response.json()["error"]["fields"][0]["field"], field, "{response:?}");
    }
}

#[tokio::test]
async fn a_form_is_rejected_with_advice_and_leaves_the_url_valid() {
    const FORM: &str = "multipart/form-data; boundary=x";
    let (stage, _spool) = with_vault(|_| {}).await;
    let any_type = json!({"vault": "a", "name": "me", "maxBytes": MAX_BYTES});
    let created = stage.ask("POST", "/upload-urls").json(&any_type).send().await.json();
    let url = created["path"].as_str().unwrap();
    let form = b"--x\r\nContent-Disposition: form-data; name=\"f\"\r\n\r\nhello\r\n--x--\r\n";
    for (method, declared, status) in
        [("PUT", FORM, 415), ("PUT", "image/png", 415), ("POST", FORM, 412)]
    {
        let response = stage.bare(method, url).body(form.to_vec(), declared).send().await;
        assert_eq!(response.status.as_u16(), status, "{response:?}");
        assert!(String::from_utf8_lossy(&response.body).contains("PUT the file"), "{response:?}");
    }
    assert_eq!(put(&stage, url, &png(100)).await.status, 201);
}

#[tokio::test]
async fn metadata_reaches_the_file_and_its_events_but_not_the_uploader() {
    let (stage, _spool) = with_vault(|config| config.outgoing.allow_private = true).await;
    let mut receiver = Receiver::start(&[]).await;
    let webhook =
        json!({"name": "app", "url": receiver.url, "events": ["file.uploaded"], "allVaults": true});
    assert_eq!(stage.ask("POST", "/webhooks").json(&webhook).send().await.status, 201);

    // The second upload has the same bytes, so it adds no version.
    for user in ["private-ann", "private-bob"] {
        let mut request = settings("a");
        request["metadata"] = json!({"user": user});
        let created = stage.ask("POST", "/upload-urls").json(&request).send().await.json();
        let url = created["path"].as_str().unwrap();
        let attempt = start(&stage, url).await;
        assert_eq!(patch(&stage, &attempt, 0, &png(MAX_BYTES)).await.status, 204);
        for response in
            [tus(&stage, "HEAD", &attempt).send().await, stage.bare("GET", url).send().await]
        {
            assert_eq!(response.header("upload-metadata"), "");
            assert!(!String::from_utf8_lossy(&response.body).contains(user));
        }
        assert_eq!(stage.bare("GET", url).send().await.json()["file"]["name"], "me");

        let file = stage.ask("GET", "/files/a%2Fme").send().await.json();
        assert_eq!(file["metadata"], request["metadata"]);
        let path = format!("/vaults/a/upload-urls/{}", created["id"].as_str().unwrap());
        let status = stage.ask("GET", &path).send().await.json();
        assert_eq!(status["state"], "used");
        assert_eq!(status["metadata"], request["metadata"]);
        assert_eq!(status["file"]["id"], file["id"]);
        assert_eq!(status["file"]["name"], "me");
        assert_eq!(stage.ask("DELETE", &path).send().await.code(), "UPLOAD_URL_USED");

        assert_eq!(receiver.next().await.json()["data"]["metadata"], request["metadata"]);
    }
}

#[tokio::test]
async fn revoking_one_url_stops_its_upload_and_leaves_the_others() {
    let (stage, spool) = with_vault(|_| {}).await;
    let other = create(&stage, &stage.key, "a").await;
    let created = stage.ask("POST", "/upload-urls").json(&settings("a")).send().await.json();
    let url = created["path"].as_str().unwrap();
    let path = format!("/vaults/a/upload-urls/{}", created["id"].as_str().unwrap());

    // The client never sends the rest, so only the revocation can end the request.
    let mut socket = begin_put(&stage, url, MAX_BYTES).await;
    socket.write_all(&png(5_000)).await.unwrap();
    assert_eq!(stage.ask("DELETE", &path).send().await.status, 204);
    let mut response = Vec::new();
    while !String::from_utf8_lossy(&response).contains("UPLOAD_URL_INVALID") {
        let read = timeout(PATIENCE, socket.read_buf(&mut response)).await.unwrap().unwrap();
        assert!(read > 0, "{}", String::from_utf8_lossy(&response));
    }
    assert!(lengths(&spool).is_empty());
    assert!(list(&stage, "/files").await.is_empty());
    assert_eq!(put(&stage, url, &png(100)).await.code(), "UPLOAD_URL_INVALID");
    assert_eq!(stage.ask("DELETE", &path).send().await.code(), "UPLOAD_URL_UNKNOWN");
    let entries = list(&stage, "/audit?action=upload_url.revoke").await;
    assert_eq!(entries[0]["detail"]["uploadUrl"], created["id"], "{entries:?}");
    assert_eq!(put(&stage, &other, &png(100)).await.status, 201);
}

#[tokio::test]
async fn a_key_manages_its_own_urls_and_an_owner_all_of_them() {
    let (stage, _spool) = with_vault(|_| {}).await;
    let app = stage.make("app", &["files:upload"]).await;
    let own = create(&stage, &app, "a").await;
    create(&stage, &stage.key, "a").await;
    let as_app = |method: &str, path: &str| stage.ask(method, path).header("x-api-key", &app);

    let seen = as_app("GET", "/vaults/a/upload-urls").send().await.json();
    assert_eq!(seen["items"].as_array().unwrap().len(), 1);
    assert_eq!(seen["items"][0]["state"], "unused");
    assert!(!seen.to_string().contains(own.rsplit('/').next().unwrap()));

    let first = stage.ask("GET", "/vaults/a/upload-urls?limit=1").send().await.json();
    let next = format!("/vaults/a/upload-urls?cursor={}", first["next"].as_str().unwrap());
    let mut all = list(&stage, &next).await;
    all.push(first["items"][0].clone());
    all.sort_by_key(|url| url["id"] != seen["items"][0]["id"]);
    let paths = all.iter().map(|url| url["id"].as_str().unwrap());
    let paths = Vec::from_iter(paths.map(|id| format!("/vaults/a/upload-urls/{id}")));
    assert_eq!(paths.len(), 2);
    for method in ["GET", "DELETE"] {
        assert_eq!(as_app(method, &paths[1]).send().await.code(), "UPLOAD_URL_UNKNOWN");
    }

    assert!(stage.ask("DELETE", "/keys/app").send().await.status.is_success());
    assert_eq!(stage.ask("GET", &paths[0]).send().await.json()["state"], "invalid");
    assert_eq!(stage.ask("DELETE", &paths[0]).send().await.status, 204);
}
