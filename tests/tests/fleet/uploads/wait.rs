//! `POST /api/v1/files?wait=…` returns once the URLs in its response work.

use std::time::Duration;

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::time::Instant;
use wcdn_proto::Span;

use crate::uploads::{Uploader, fault, fleet};

/// Uploads text files in one form, and waits for them.
async fn upload_and_wait(uploader: &Uploader, vault: &str, files: &[(&str, &str)]) -> Vec<Value> {
    let part = |head: &str, text: &str| {
        format!("--part\r\ncontent-disposition: form-data; name={head}\r\n\r\n{text}\r\n")
    };
    let mut form = part("vault", vault);
    form.extend(files.iter().map(|(name, text)| part(&format!("file; filename={name}"), text)));
    let media = "multipart/form-data; boundary=part";
    let reply = uploader.ask(Method::POST, "/files?wait=25s", media, form + "--part--").await;
    assert_eq!(reply.status, StatusCode::CREATED, "{reply:?}");
    reply.json()["files"].as_array().unwrap().clone()
}

#[tokio::test]
async fn every_url_works_when_an_upload_that_waits_returns() {
    let (fleet, operator) = fleet(|it| it.control.storing.quilt_delay = Span::millis(200)).await;
    operator.has_vault(json!({"name": "single"})).await;
    operator.has_vault(json!({"name": "batched", "batch": true})).await;
    let key = json!({"name": "web", "scopes": ["files:upload"], "vaults": ["single", "batched"]});
    let key = operator.ask(Method::POST, "/keys", "application/json", key.to_string()).await.json();
    let uploader =
        Uploader { key: key["key"].as_str().unwrap().to_owned(), ..Uploader::of(&fleet) };
    // The second round replaces names that the edges have cached with bytes that Walrus already has.
    for (vault, files) in [
        ("single", [("a", "one"), ("b", "two")]),
        ("single", [("a", "two"), ("b", "one")]),
        ("batched", [("a", "three"), ("b", "four")]),
    ] {
        let uploaded = upload_and_wait(&uploader, vault, &files).await;
        assert_eq!(uploaded.len(), files.len());
        for (file, (_, text)) in uploaded.iter().zip(files) {
            assert_eq!(file["status"], "certified", "{file}");
            let urls = ["urls", "urlsByName"].map(|field| file[field].as_object().unwrap());
            assert_eq!(urls.map(serde_json::Map::len), [3, 3]);
            for url in urls.into_iter().flat_map(serde_json::Map::values) {
                let reply = fleet.client.get(url.as_str().unwrap()).await;
                assert_eq!(
                    (reply.status, &reply.body[..]),
                    (StatusCode::OK, text.as_bytes()),
                    "{url}"
                );
            }
        }
    }
}

#[tokio::test]
async fn a_wait_ends_as_soon_as_a_file_fails() {
    let (fleet, uploader) = fleet(|it| {
        it.regions = 1;
        it.control.storing.give_up_after = Span::secs(1);
    })
    .await;
    uploader.has_vault(json!({"name": "photos"})).await;
    fault(&fleet.publisher(), json!({"status": 400})).await;
    let start = Instant::now();
    let files = upload_and_wait(&uploader, "photos", &[("a", "one")]).await;
    assert!(start.elapsed() < Duration::from_secs(25), "the wait ran until its timeout");
    assert_eq!(files[0]["status"], "failed", "{files:?}");
}
