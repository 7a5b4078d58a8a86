//! Uploads that go on where they broke off, as clients of tus make them.

use std::{path::Path, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::json;
use sqlx::{Connection as _, SqliteConnection};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{sleep, timeout},
};

use crate::{
    stage::{Answer, Asking, PATIENCE, Stage, plain_vault},
    uploads::{noise, send, until, with_vault},
};

const BYTES: &str = "application/offset+octet-stream";

/// A request as tus makes it; the path is that of an upload, or none.
fn ask<'a>(stage: &'a Stage, method: &str, upload: &str) -> Asking<'a> {
    let path = if upload.is_empty() { "/api/v1/uploads" } else { upload };
    stage.bare(method, path).header("x-api-key", &stage.key).header("tus-resumable", "1.0.0")
}

fn metadata(pairs: &[(&str, &str)]) -> String {
    let pair = |(name, value): &(&str, &str)| format!("{name} {}", STANDARD.encode(value));
    pairs.iter().map(pair).collect::<Vec<_>>().join(",")
}

fn in_vault(name: &str) -> String {
    metadata(&[("vault", "a"), ("filename", name)])
}

/// Begins an upload: where it is.
async fn begin(stage: &Stage, name: &str, length: usize) -> String {
    let asking = ask(stage, "POST", "").header("upload-length", &length.to_string());
    let begun = asking.header("upload-metadata", &in_vault(name)).send().await;
    assert_eq!((begun.status.as_u16(), begun.header("tus-resumable")), (201, "1.0.0"), "{begun:?}");
    let location = begun.header("location").to_owned();
    assert!(location.starts_with("/api/v1/uploads/"), "it is relative: {location}");
    location
}

async fn patch(stage: &Stage, upload: &str, at: usize, bytes: &[u8]) -> Answer {
    let asking = ask(stage, "PATCH", upload).header("upload-offset", &at.to_string());
    asking.body(bytes.to_vec(), BYTES).send().await
}

async fn offset(stage: &Stage, upload: &str) -> usize {
    let told = ask(stage, "HEAD", upload).send().await;
    assert_eq!(told.status, 200, "{told:?}");
    told.header("upload-offset").parse().unwrap()
}

/// The file that an upload became, and that its bytes are these.
async fn became(stage: &Stage, upload: &str, spool: &Path, bytes: &[u8]) -> serde_json::Value {
    let upload = stage.bare("GET", upload).header("x-api-key", &stage.key).send().await.json();
    assert_eq!(upload["received"], bytes.len());
    let is_there = |file: std::io::Result<std::fs::DirEntry>| {
        std::fs::read(file.unwrap().path()).is_ok_and(|found| found == bytes)
    };
    assert!(std::fs::read_dir(spool).unwrap().any(is_there), "{upload}");
    upload["file"].clone()
}

#[tokio::test]
async fn an_upload_cannot_resume_after_uploads_are_disabled() {
    let (mut stage, _) = with_vault(|_| {}).await;
    let upload = begin(&stage, "a.txt", 4).await;
    assert_eq!(patch(&stage, &upload, 0, b"ab").await.status, 204);
    stage.config.uploads.enabled = false;
    let stage = stage.restart().await;
    assert_eq!(patch(&stage, &upload, 2, b"cd").await.code(), "UPLOADS_DISABLED");
    assert_eq!(offset(&stage, &upload).await, 2);
}

#[tokio::test]
async fn an_upload_in_parts_becomes_a_file() {
    let (stage, spool) = with_vault(|_| {}).await;
    let bytes = noise(700_000);
    let upload = begin(&stage, "a/b.bin", bytes.len()).await;
    for (n, part) in bytes.chunks(300_000).enumerate() {
        let at = n * 300_000;
        assert_eq!(offset(&stage, &upload).await, at);
        let answer = patch(&stage, &upload, at, part).await;
        assert_eq!(answer.status, 204, "{answer:?}");
        let reached = at + part.len();
        assert_eq!(answer.header("upload-offset"), reached.to_string());
        assert_eq!(answer.header("upload-expires").is_empty(), reached == bytes.len());
    }
    let told = ask(&stage, "HEAD", &upload).send().await;
    assert_eq!(
        (told.header("upload-length"), told.header("cache-control")),
        ("700000", "no-store")
    );
    assert_eq!(told.header("upload-metadata"), in_vault("a/b.bin"), "as it came");
    let file = became(&stage, &upload, &spool, &bytes).await;
    assert_eq!((&file["name"], &file["vault"]), (&json!("a/b.bin"), &json!("a")));
    // Whoever lost the last answer asks again.
    assert_eq!(patch(&stage, &upload, bytes.len(), b"").await.status, 204);
    assert_eq!(ask(&stage, "DELETE", &upload).send().await.status, 204);
    assert_eq!(ask(&stage, "HEAD", &upload).send().await.status, 404);
    let path = format!("/files/{}", file["id"].as_str().unwrap());
    assert_eq!(stage.ask("GET", &path).send().await.status, 200, "the file stays");
}

#[tokio::test]
async fn options_lists_capabilities_and_other_tus_versions_are_rejected() {
    let (stage, _) = with_vault(|config| config.uploads.max_file = "1 KiB".parse().unwrap()).await;
    let options = stage.bare("OPTIONS", "/api/v1/uploads").send().await;
    assert_eq!((options.status.as_u16(), options.header("tus-version")), (204, "1.0.0"));
    assert_eq!(options.header("tus-max-size"), "1024");
    assert!(options.header("tus-extension").contains("creation-with-upload"));
    assert_eq!(options.header("tus-checksum-algorithm"), "sha1,sha256,md5");
    let without = ask(&stage, "POST", "").without("tus-resumable").send().await;
    assert_eq!((without.status.as_u16(), without.header("tus-version")), (412, "1.0.0"));
    let large = ask(&stage, "POST", "").header("upload-length", "1025");
    let large = large.header("upload-metadata", &in_vault("a")).send().await;
    assert_eq!((large.status.as_u16(), large.header("tus-resumable")), (413, "1.0.0"));
    let small = json!({"name": "small", "maxBytes": 9});
    assert_eq!(stage.ask("POST", "/vaults").json(&plain_vault(&small)).send().await.status, 201);
    let full = ask(&stage, "POST", "").header("upload-length", "10");
    let in_small = metadata(&[("vault", "small"), ("filename", "a")]);
    let full = full.header("upload-metadata", &in_small).send().await;
    assert_eq!(full.json()["error"]["code"], "VAULT_FULL", "before it is sent");
    let none = ask(&stage, "POST", "").header("upload-length", "5").send().await;
    assert_eq!(none.json()["error"]["fields"][0]["field"], "vault");
}

#[tokio::test]
async fn an_upload_may_begin_with_its_bytes_or_without_its_length() {
    let (stage, spool) = with_vault(|_| {}).await;
    let asking = ask(&stage, "POST", "").header("upload-length", "11");
    let asking = asking.header("upload-metadata", &in_vault("at once.txt"));
    let at_once = asking.body("hello world", BYTES).send().await;
    assert_eq!((at_once.status.as_u16(), at_once.header("upload-offset")), (201, "11"));
    became(&stage, at_once.header("location"), &spool, b"hello world").await;

    let asking = ask(&stage, "POST", "").header("upload-defer-length", "1");
    let later = asking.header("upload-metadata", &in_vault("later.txt")).send().await;
    let later = later.header("location").to_owned();
    assert_eq!(patch(&stage, &later, 0, b"good").await.status, 204);
    let told = ask(&stage, "HEAD", &later).send().await;
    assert_eq!((told.header("upload-defer-length"), told.header("upload-length")), ("1", ""));
    // By a client that can send no PATCH.
    let last = ask(&stage, "POST", &later).header("x-http-method-override", "PATCH");
    let last = last.header("upload-offset", "4").header("upload-length", "8");
    assert_eq!(last.body(" day", BYTES).send().await.status, 204);
    became(&stage, &later, &spool, b"good day").await;

    let empty = begin(&stage, "empty.txt", 0).await;
    assert_eq!(became(&stage, &empty, &spool, b"").await["size"], 0);
}

#[tokio::test]
async fn bytes_beyond_upload_length_are_rejected_and_earlier_ones_are_kept() {
    let (stage, spool) = with_vault(|_| {}).await;
    let upload = begin(&stage, "a.txt", 5).await;
    assert_eq!(patch(&stage, &upload, 0, b"wo").await.status, 204);
    let refused = patch(&stage, &upload, 2, b"rds, and more").await;
    assert_eq!((refused.status.as_u16(), refused.code()), (400, "INVALID_REQUEST".into()));
    assert_eq!(refused.json()["detail"], "Upload-Length is 5, but more bytes than that were sent");
    let asking = ask(&stage, "PATCH", &upload).header("upload-offset", "2");
    let other = asking.header("upload-length", "6").body("rds", BYTES).send().await;
    assert_eq!(other.json()["detail"], "Upload-Length is 6, but an earlier request declared 5");
    let at = offset(&stage, &upload).await;
    assert_eq!(at, 2);
    assert_eq!(patch(&stage, &upload, at, &b"words"[at..]).await.status, 204);
    became(&stage, &upload, &spool, b"words").await;
}

#[tokio::test]
async fn chunk_with_a_wrong_checksum_is_discarded() {
    let (stage, spool) = with_vault(|_| {}).await;
    let upload = begin(&stage, "a.txt", 11).await;
    let with = |checksum: &str, bytes: &'static str| {
        let asking = ask(&stage, "PATCH", &upload).header("upload-offset", "0");
        asking.header("upload-checksum", checksum).body(bytes, BYTES).send()
    };
    let sha1 = "sha1 Kq5sNclPz7QV2+lfQIuc6R7oRu0=";
    assert_eq!(with(sha1, "hello_world").await.status, 460);
    assert_eq!(with("crc32 AAAA", "hello world").await.status, 400);
    assert_eq!(offset(&stage, &upload).await, 0);
    assert_eq!(with(sha1, "hello world").await.status, 204);
    became(&stage, &upload, &spool, b"hello world").await;
}

#[tokio::test]
async fn parts_that_were_sent_at_once_become_one_file() {
    let (stage, spool) = with_vault(|_| {}).await;
    let mut parts = Vec::new();
    for text in ["one, ", "", "two"] {
        let asking = ask(&stage, "POST", "").header("upload-concat", "partial");
        let asking = asking.header("upload-length", &text.len().to_string());
        let part = asking.body(text, BYTES).send().await;
        assert_eq!(part.status, 201, "{part:?}");
        parts.push(part.header("location").to_owned());
    }
    let join = |parts: &[String]| {
        let all = format!("final;{}", parts.join(" "));
        let asking = ask(&stage, "POST", "").header("upload-concat", &all);
        asking.header("upload-metadata", &in_vault("both.txt")).send()
    };
    let open = begin(&stage, "open", 5).await;
    assert_eq!(join(&[parts[0].clone(), open]).await.status, 400);
    let (joined, concurrent) = tokio::join!(Box::pin(join(&parts)), Box::pin(join(&parts)));
    for retry in [concurrent, join(&parts).await] {
        assert_eq!(retry.status, 201, "{retry:?}");
        assert_eq!(retry.header("location"), joined.header("location"));
    }
    assert_eq!((joined.status.as_u16(), joined.header("upload-offset")), (201, "8"));
    let joined = joined.header("location").to_owned();
    became(&stage, &joined, &spool, b"one, two").await;
    assert_eq!(patch(&stage, &joined, 8, b"!").await.status, 403);
    assert_eq!(ask(&stage, "HEAD", &parts[0]).send().await.status, 404);
}

#[tokio::test]
async fn upload_is_accessible_only_to_the_key_that_created_it() {
    let (stage, _) = with_vault(|_| {}).await;
    let other = stage.make("other", &["files:write"]).await;
    let upload = begin(&stage, "a.txt", 5).await;
    for method in ["HEAD", "DELETE", "GET"] {
        let theirs = ask(&stage, method, &upload).header("x-api-key", &other).send().await;
        assert_eq!(theirs.status, 404, "{method}");
    }
    let asking = ask(&stage, "PATCH", &upload).header("x-api-key", &other);
    let theirs = asking.header("upload-offset", "0").body("words", BYTES).send().await;
    assert_eq!((theirs.status.as_u16(), theirs.code()), (404, "UPLOAD_UNKNOWN".into()));
    assert_eq!(offset(&stage, &upload).await, 0);
}

#[tokio::test]
async fn invalid_and_abandoned_uploads_are_removed() {
    let (stage, spool) = with_vault(|config| {
        config.uploads.deny = vec!["text/html".parse().unwrap()];
        config.uploads.expire_after = "1h".parse().unwrap();
    })
    .await;
    let page = begin(&stage, "a.html", 6).await;
    let refused = patch(&stage, &page, 0, b"<html>").await;
    assert_eq!((refused.status.as_u16(), refused.code()), (415, "MEDIA_TYPE_REFUSED".into()));
    assert_eq!(ask(&stage, "HEAD", &page).send().await.status, 404);
    let left = begin(&stage, "a.txt", 6).await;
    assert_eq!(patch(&stage, &left, 0, b"abc").await.status, 204);
    let url = format!("sqlite:{}", stage.config.store.path.display());
    let mut store = SqliteConnection::connect(&url).await.unwrap();
    let age = "UPDATE uploads SET expires_at_ms = expires_at_ms - 3600000";
    sqlx::query(age).execute(&mut store).await.unwrap();
    assert_eq!(ask(&stage, "HEAD", &left).send().await.status, 410);
    until(&spool, <[u64]>::is_empty).await;
}

/// Sends a part by hand, and stops before its end.
async fn stuck(
    stage: &Stage,
    spool: &Path,
    upload: &str,
    length: usize,
    bytes: &[u8],
) -> TcpStream {
    let mut sender = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
    let head = format!(
        "PATCH {upload} HTTP/1.1\r\nhost: a\r\nx-api-key: {}\r\ntus-resumable: 1.0.0\r\n\
         upload-offset: 0\r\ncontent-type: {BYTES}\r\ncontent-length: {length}\r\n\r\n",
        stage.key
    );
    sender.write_all(head.as_bytes()).await.unwrap();
    sender.write_all(bytes).await.unwrap();
    until(spool, |lengths| lengths.iter().any(|length| *length > 0)).await;
    sender
}

#[tokio::test]
async fn received_bytes_are_kept_after_a_dropped_connection() {
    let (stage, spool) = with_vault(|_| {}).await;
    let bytes = noise(900_000);
    let upload = begin(&stage, "a.bin", bytes.len()).await;
    drop(stuck(&stage, &spool, &upload, bytes.len(), &bytes[..600_001]).await);
    let noting = async {
        while offset(&stage, &upload).await == 0 {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(PATIENCE, noting).await.expect("it is noted");
    let at = offset(&stage, &upload).await;
    assert!(at > 500_000 && at <= 600_001, "{at}");
    let answer = patch(&stage, &upload, at, &bytes[at..]).await;
    assert_eq!(answer.status, 204, "{answer:?}");
    became(&stage, &upload, &spool, &bytes).await;
}

#[tokio::test]
async fn second_writer_is_locked_out_until_the_first_stalls() {
    let (stage, spool) = with_vault(|_| {}).await;
    let bytes = noise(600_000);
    let upload = begin(&stage, "a.bin", bytes.len()).await;
    // It sends other bytes, and then none: its connection may be dead.
    let mut first = stuck(&stage, &spool, &upload, bytes.len(), &[7; 300_000]).await;
    let busy = patch(&stage, &upload, 0, &bytes).await;
    assert_eq!((busy.status.as_u16(), busy.code()), (423, "UPLOAD_BUSY".into()));
    assert_eq!(ask(&stage, "HEAD", &upload).send().await.status, 200, "it can be asked");
    let taking_over = async {
        loop {
            let answer = patch(&stage, &upload, 0, &bytes).await;
            if answer.status != 423 {
                return answer;
            }
            sleep(Duration::from_millis(200)).await;
        }
    };
    let answer = timeout(PATIENCE, taking_over).await.expect("the first one is silent");
    assert_eq!(answer.status, 204, "{answer:?}");
    became(&stage, &upload, &spool, &bytes).await;
    let mut told = [0; 12];
    timeout(PATIENCE, first.read_exact(&mut told)).await.unwrap().unwrap();
    assert_eq!(&told, b"HTTP/1.1 423");
}

#[tokio::test]
async fn finished_upload_is_kept_while_the_scanner_is_unavailable() {
    let (stage, spool) = with_vault(|config| {
        // Nobody is there.
        config.uploads.scanner = Some("unix:/nowhere/clamd.ctl".parse().unwrap());
    })
    .await;
    let upload = begin(&stage, "a.txt", 5).await;
    assert_eq!(patch(&stage, &upload, 0, b"words").await.status, 503);
    assert_eq!(ask(&stage, "HEAD", &upload).send().await.status, 423, "clients ask again then");
    until(&spool, |lengths| lengths == [5]).await;
    assert_eq!(send(&stage, "b.txt", b"b").await.status, 503);
}

#[tokio::test]
async fn uploads_reserve_spool_space_and_one_key_cannot_take_it_all() {
    const LENGTH: usize = 1 << 20;
    let (stage, _) = with_vault(|config| {
        config.uploads.max_file = "1 MiB".parse().unwrap();
        config.uploads.max_spool = "4 MiB".parse().unwrap();
    })
    .await;
    let second = stage.make("second", &["files:write"]).await;
    let third = stage.make("third", &["files:write"]).await;
    let (first, second, third) = (&stage.key, &second, &third);
    let mut begun = Vec::new();
    for (key, status) in
        [(first, 201), (first, 201), (first, 507), (second, 201), (second, 201), (third, 507)]
    {
        let asking = ask(&stage, "POST", "").header("x-api-key", key);
        let asking = asking.header("upload-length", &LENGTH.to_string());
        let name = in_vault(&format!("{}.bin", begun.len()));
        let answer = asking.header("upload-metadata", &name).send().await;
        assert_eq!(answer.status, status, "{answer:?}");
        if status == 201 {
            begun.push((key, answer.header("location").to_owned()));
        }
    }
    for (n, (key, upload)) in begun.iter().enumerate() {
        let mut bytes = noise(LENGTH);
        bytes[0] = u8::try_from(n).unwrap();
        let asking = ask(&stage, "PATCH", upload).header("x-api-key", key);
        let answer = asking.header("upload-offset", "0").body(bytes, BYTES).send().await;
        assert_eq!(answer.status, 204, "{answer:?}");
    }
}

#[tokio::test]
async fn a_finished_upload_is_unknown_while_a_job_is_going_to_delete_its_file() {
    let mut url = String::new();
    let (stage, spool) =
        with_vault(|config| url = format!("sqlite:{}", config.store.path.display())).await;
    let upload = begin(&stage, "a.txt", 5).await;
    assert_eq!(patch(&stage, &upload, 0, b"hello").await.status, 204);
    let file = became(&stage, &upload, &spool, b"hello").await;
    assert_eq!(offset(&stage, &upload).await, 5);
    // A stored job whose lease another control plane holds.
    let job = json!({
        "by": {"key_id": "", "name": "first", "address": "", "request_id": ""},
        "summary": {"is_deletion": true, "digest": vec![0; 32], "detail": {}, "ids": 0},
        "task": {"Delete": {"deletion": {"OfVault": file["vaultId"]}, "changed_until_ms": i64::MAX, "from": []}},
        "force": true,
        "names": [],
    });
    let insert =
        sqlx::query("INSERT INTO bulk_jobs VALUES ('chg_a', 'first', 'a', $1, x'', 'other', $2)");
    let mut store = SqliteConnection::connect(&url).await.unwrap();
    insert.bind(job.to_string()).bind(i64::MAX).execute(&mut store).await.unwrap();
    assert_eq!(ask(&stage, "HEAD", &upload).send().await.status, 404);
}
