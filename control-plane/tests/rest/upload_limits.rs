//! Uploads to names that exist: tag and metadata limits, large responses, finished tus uploads, and `?wait`.

use std::{path::Path, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};
use sqlx::{AnyConnection, Connection as _};
use tokio::time::{Instant, sleep, timeout};

use crate::{
    stage::{Answer, Asking, PATIENCE, Stage, plain_vault},
    uploads::{FORM, form, send, with_vault},
};

const BYTES: &str = "application/offset+octet-stream";

fn tus<'a>(stage: &'a Stage, method: &str, path: &str) -> Asking<'a> {
    stage.bare(method, path).header("x-api-key", &stage.key).header("tus-resumable", "1.0.0")
}

/// Uploads "hello" to the vault "a" in one tus request.
async fn upload(stage: &Stage, name: &str, metadata: &[(String, String)]) -> Answer {
    let mut header = format!("vault YQ==,filename {}", STANDARD.encode(name));
    for (name, value) in metadata {
        header = format!("{header},{name} {}", STANDARD.encode(value));
    }
    let request = tus(stage, "POST", "/api/v1/uploads").header("upload-length", "5");
    request.header("upload-metadata", &header).body("hello", BYTES).send().await
}

fn numbered(prefix: &str, count: usize) -> Vec<String> {
    (0..count).map(|n| format!("{prefix}{n}")).collect()
}

fn fields(prefix: &str, count: usize) -> Vec<(String, String)> {
    numbered(prefix, count).into_iter().map(|name| (name, "x".to_owned())).collect()
}

async fn upload_tagged(stage: &Stage, tags: &[String], bytes: &[u8]) -> Answer {
    let tags = tags.iter().map(|tag| ("tag", tag.as_str()));
    let fields: Vec<_> = [("vault", "a")].into_iter().chain(tags).collect();
    stage.ask("POST", "/files").body(form(&fields, &[("f", bytes)]), FORM).send().await
}

async fn patch(stage: &Stage, name: &str, patch: &Value) -> Answer {
    let request = stage.ask("PATCH", &format!("/files/a%2F{name}")).header("if-match", "*");
    request.json(patch).send().await
}

fn rejected_field(answer: &Answer) -> Value {
    assert_eq!(answer.status, 400, "{answer:?}");
    answer.json()["error"]["fields"][0]["field"].clone()
}

/// Gives every file 60 tags and 60 metadata fields, as earlier releases allowed.
async fn exceed_limits(spool: &Path) {
    let url = format!("sqlite://{}", spool.with_extension("").display());
    let mut store = AnyConnection::connect(&url).await.unwrap();
    let update = sqlx::query("UPDATE files SET tags = $1, metadata = $2")
        .bind(numbered("t", 60).join("\n"))
        .bind(fields("k", 60).into_iter().collect::<Value>().to_string());
    update.execute(&mut store).await.unwrap();
}

#[tokio::test]
async fn repeated_uploads_cannot_pass_the_tag_and_metadata_limits() {
    let (stage, _) = with_vault(|_| {}).await;
    assert_eq!(upload_tagged(&stage, &numbered("t", 30), b"hello").await.status, 201);
    assert_eq!(upload_tagged(&stage, &numbered("t", 50), b"hello").await.status, 201);
    for bytes in [&b"hello"[..], b"a new version"] {
        assert_eq!(rejected_field(&upload_tagged(&stage, &numbered("u", 1), bytes).await), "tags");
    }
    assert_eq!(upload(&stage, "f", &fields("k", 50)).await.status, 201);
    assert_eq!(rejected_field(&upload(&stage, "f", &fields("l", 1)).await), "metadata");
    let file = stage.ask("GET", "/files/a%2Ff").send().await.json();
    assert_eq!((&file["tags"], &file["versions"]), (&json!(numbered("t", 50)), &json!(1)));
    assert_eq!(file["metadata"].as_object().unwrap().len(), 50);
}

#[tokio::test]
async fn a_file_above_the_limits_can_shrink_but_not_grow() {
    let (stage, spool) = with_vault(|_| {}).await;
    send(&stage, "f", b"first").await;
    exceed_limits(&spool).await;
    assert_eq!(upload_tagged(&stage, &numbered("t", 2), b"second").await.status, 201);
    assert_eq!(upload(&stage, "f", &fields("k", 2)).await.status, 201);
    assert_eq!(rejected_field(&upload_tagged(&stage, &numbered("u", 1), b"x").await), "tags");
    let smaller = json!({"tags": numbered("t", 59), "metadata": {"k0": null, "k1": "y"}});
    assert_eq!(patch(&stage, "f", &smaller).await.status, 200);
    for (field, larger) in [("tags", json!(numbered("t", 60))), ("metadata", json!({"k0": "x"}))] {
        assert_eq!(rejected_field(&patch(&stage, "f", &json!({field: larger})).await), field);
    }
}

#[tokio::test]
async fn a_response_larger_than_a_page_lists_every_uploaded_version() {
    let (stage, _) = with_vault(|_| {}).await;
    send(&stage, "f", b"first").await;
    let metadata: Value = (0..50).map(|n| (format!("k{n}"), "\u{1f40b}".repeat(1_000))).collect();
    patch(&stage, "f", &json!({"metadata": metadata})).await;
    let contents = numbered("version ", 14);
    let files: Vec<_> = contents.iter().map(|text| ("f", text.as_bytes())).collect();
    let answer = stage.ask("POST", "/files").body(form(&[("vault", "a")], &files), FORM);
    let answer = answer.send().await;
    assert_eq!((answer.status.as_u16(), answer.header("content-length")), (201, ""));
    let files = answer.json()["files"].as_array().unwrap().clone();
    let versions: Vec<_> = files.iter().map(|file| file["version"].as_u64().unwrap()).collect();
    assert_eq!(versions, (2..=15).collect::<Vec<_>>());
    assert!(files.iter().all(|file| file["metadata"] == metadata));
}

#[tokio::test]
async fn a_finished_tus_upload_is_unknown_once_its_name_resolves_to_something_else() {
    let (stage, _) = with_vault(|_| {}).await;
    stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "b"}))).send().await;
    for name in ["tagged", "deleted", "trashed", "renamed", "moved", "replaced", "reverted"] {
        send(&stage, name, b"older").await;
        let url = upload(&stage, name, &[]).await.header("location").to_owned();
        assert_eq!(tus(&stage, "HEAD", &url).send().await.header("upload-offset"), "5");
        let file = format!("/files/a%2F{name}");
        let changed = match name {
            "tagged" => patch(&stage, name, &json!({"tags": ["new"]})).await,
            "deleted" => stage.ask("DELETE", &file).send().await,
            "trashed" => stage.ask("POST", &format!("{file}/trash")).send().await,
            "renamed" => patch(&stage, name, &json!({"name": "other"})).await,
            "moved" => patch(&stage, name, &json!({"vault": "b"})).await,
            "replaced" => send(&stage, name, b"newer").await,
            _ => {
                stage
                    .ask("PUT", &format!("{file}/current"))
                    .json(&json!({"version": 1}))
                    .send()
                    .await
            }
        };
        assert!(changed.status.is_success(), "{name}: {changed:?}");
        let head = tus(&stage, "HEAD", &url).send().await;
        let resume = tus(&stage, "PATCH", &url).header("upload-offset", "5").body("", BYTES);
        let statuses = (head.status.as_u16(), resume.send().await.status.as_u16());
        assert_eq!(statuses, if name == "tagged" { (200, 204) } else { (404, 404) }, "{name}");
    }
}

async fn upload_and_wait(stage: &Stage, wait: &str) -> Answer {
    let form = form(&[("vault", "a")], &[("f", b"hello")]);
    stage.ask("POST", &format!("/files?wait={wait}")).body(form, FORM).send().await
}

#[tokio::test]
async fn an_invalid_wait_is_rejected_before_anything_is_stored() {
    let (stage, _) = with_vault(|_| {}).await;
    for wait in ["25", "soon", "-1s"] {
        assert_eq!(rejected_field(&upload_and_wait(&stage, wait).await), "wait");
    }
    assert_eq!(stage.ask("GET", "/files").send().await.json()["items"], json!([]));
}

#[tokio::test]
async fn a_wait_ends_at_its_deadline_with_the_usual_response() {
    // There is no publisher, so the file is never stored.
    let (stage, _) = with_vault(|_| {}).await;
    let start = Instant::now();
    let answer = upload_and_wait(&stage, "700ms").await;
    assert!(start.elapsed() >= Duration::from_millis(700));
    assert_eq!(
        (answer.status.as_u16(), &answer.json()["files"][0]["status"]),
        (201, &json!("received"))
    );
}

#[tokio::test]
async fn a_wait_holds_no_upload_or_stream_slot_and_ends_at_shutdown() {
    let (stage, _) = with_vault(|config| {
        config.uploads.max_at_once = 1;
        config.limits.max_watches = 1;
    })
    .await;
    let meanwhile = async {
        while stage.ask("GET", "/files/a%2Ff").send().await.status != 200 {
            sleep(Duration::from_millis(100)).await;
        }
        assert_eq!(stage.ask("GET", "/files/a%2Ff?wait=100ms").send().await.status, 200);
        assert_eq!(send(&stage, "other", b"other").await.status, 201);
        stage.shutdown.cancel();
    };
    let both = async { tokio::join!(upload_and_wait(&stage, "1h"), meanwhile) };
    let (answer, ()) = timeout(PATIENCE, Box::pin(both)).await.unwrap();
    assert_eq!(answer.status, 201, "{answer:?}");
}
