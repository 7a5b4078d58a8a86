//! Files that are sent by forms, in good weather and bad.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{sleep, timeout},
};
use wcdn_control_plane::Config;
use wcdn_walrus::blob_id;

use crate::{
    alerts::delivery::wait_for_items,
    stage::{Answer, PATIENCE, Stage, plain_vault},
};

pub(crate) const FORM: &str = "multipart/form-data; boundary=part";

/// A form with these fields, and then these files.
pub(crate) fn form(fields: &[(&str, &str)], files: &[(&str, &[u8])]) -> Vec<u8> {
    let mut form = Vec::new();
    for (name, text) in fields {
        let field =
            format!("--part\r\ncontent-disposition: form-data; name={name}\r\n\r\n{text}\r\n");
        form.extend_from_slice(field.as_bytes());
    }
    for (name, bytes) in files {
        let head = format!("content-disposition: form-data; name=\"file\"; filename=\"{name}\"");
        form.extend_from_slice(format!("--part\r\n{head}\r\n\r\n").as_bytes());
        form.extend_from_slice(bytes);
        form.extend_from_slice(b"\r\n");
    }
    form.extend_from_slice(b"--part--\r\n");
    form
}

/// A control plane with the vault "a", and where it keeps bytes that Walrus does not have.
pub(crate) async fn with_vault(change: impl FnOnce(&mut Config)) -> (Stage, PathBuf) {
    let mut spool = PathBuf::new();
    let stage = Stage::with(|config| {
        let mut path = config.store.path.clone().into_os_string();
        path.push(".spool");
        spool = path.into();
        change(config);
    })
    .await;
    let made = stage.ask("POST", "/vaults").json(&plain_vault(&json!({"name": "a"}))).send().await;
    assert_eq!(made.status, 201, "{made:?}");
    (stage, spool)
}

/// Sends one file to the vault "a".
pub(crate) async fn send(stage: &Stage, name: &str, bytes: &[u8]) -> Answer {
    let form = form(&[("vault", "a")], &[(name, bytes)]);
    stage.ask("POST", "/files").body(form, FORM).send().await
}

pub(crate) fn noise(length: usize) -> Vec<u8> {
    (0..length).map(|n| n.wrapping_mul(2_654_435_761).to_be_bytes()[4]).collect()
}

/// Bytes of each file in a folder.
pub(crate) fn lengths(folder: &Path) -> Vec<u64> {
    let files = std::fs::read_dir(folder).unwrap().map(Result::unwrap);
    // One may be gone meanwhile.
    files.filter_map(|file| file.metadata().ok()).map(|about| about.len()).collect()
}

/// Waits until this is true of them.
pub(crate) async fn until(folder: &Path, is_so: impl Fn(&[u64]) -> bool) {
    let looking = async {
        while !is_so(&lengths(folder)) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(PATIENCE, looking).await.unwrap_or_else(|_| panic!("still: {:?}", lengths(folder)));
}

#[tokio::test]
async fn upload_returns_the_final_blob_ids() {
    let (stage, spool) = with_vault(|_| {}).await;
    let (cat, dog) = (noise(500_000), b"a dog".to_vec());
    let fields = [("vault", "a"), ("tag", "pets"), ("tag", "2026"), ("epochs", "7")];
    let asked = form(&fields, &[("pets/cat.bin", &cat), ("dog.txt", &dog)]);
    let answer = stage.ask("POST", "/files").body(asked, FORM).send().await;
    assert_eq!(answer.status, 201, "{answer:?}");
    let files = answer.json()["files"].as_array().unwrap().clone();
    for (file, (name, bytes)) in files.iter().zip([("pets/cat.bin", cat), ("dog.txt", dog)]) {
        let id = blob_id(crate::stage::encoding(), &[Bytes::from(bytes)]).unwrap().to_string();
        assert_eq!((&file["name"], &file["blobId"]), (&json!(name), &json!(id)));
        assert_eq!((&file["tags"], &file["version"]), (&json!(["pets", "2026"]), &json!(1)));
    }
    assert_eq!(files.len(), 2);
    assert_eq!(files[1]["contentType"], "text/plain; charset=utf-8");
    // The same bytes again are no new version, and are not kept twice.
    let again = send(&stage, "dog.txt", b"a dog").await.json();
    assert_eq!(
        (&again["files"][0]["id"], &again["files"][0]["version"]),
        (&files[1]["id"], &json!(1))
    );
    let other = send(&stage, "dog.txt", b"another dog").await.json();
    assert_eq!(other["files"][0]["version"], 2);
    until(&spool, |lengths| lengths.len() == 3).await;
}

#[tokio::test]
async fn invalid_upload_is_rejected_and_nothing_is_stored() {
    let (stage, spool) =
        with_vault(|config| config.uploads.max_file = "1 MiB".parse().unwrap()).await;
    let file: (&str, &[u8]) = ("a.txt", b"a");
    let mut late = form(&[("vault", "a")], &[file]);
    late.truncate(late.len() - "--part--\r\n".len());
    late.extend_from_slice(&form(&[("tag", "late")], &[]));
    for (asked, status, told) in [
        (form(&[], &[file]), 400, "vault is missing; send it before the first file"),
        (form(&[("vault", "a"), ("vault", "b")], &[file]), 400, "vault was sent twice"),
        (form(&[("vault", "a")], &[]), 400, "file is missing"),
        (form(&[("vault", "a"), ("colour", "red")], &[file]), 400, "colour is an unknown field"),
        (form(&[("vault", "a"), ("epochs", "54")], &[file]), 400, "epochs is 54"),
        (form(&[("vault", "none")], &[file]), 404, "vault \"none\" does not exist"),
        (form(&[("vault", "a")], &[("a.txt", &noise(9 << 20))]), 413, "the maximum is 1 MiB"),
        (b"no form".to_vec(), 400, "was interrupted"),
    ] {
        let answer = stage.ask("POST", "/files").body(asked, FORM).send().await;
        let detail = answer.json()["detail"].as_str().unwrap().to_owned();
        assert_eq!(answer.status, status, "{detail}");
        assert!(detail.contains(told), "{detail}");
    }
    until(&spool, <[u64]>::is_empty).await;
    let late = stage.ask("POST", "/files").body(late, FORM).send().await;
    assert!(
        late.json()["detail"].as_str().unwrap().contains("tag was sent after a file"),
        "{late:?}"
    );
    let json = stage.ask("POST", "/files").json(&json!({})).send().await;
    assert_eq!((json.status.as_u16(), json.code()), (415, "MEDIA_TYPE_UNSUPPORTED".into()));
    let short = stage.bare("POST", "/upload/file").header("x-api-key", &stage.key);
    let short = short.body(form(&[("vault", "a")], &[file]), FORM).send().await;
    assert_eq!(short.status, 201, "{short:?}");
}

#[tokio::test]
async fn unicode_names_are_accepted_and_path_traversal_is_rejected() {
    let (stage, spool) = with_vault(|_| {}).await;
    let long = "x".repeat(255);
    for (sent, name) in [
        ("Größe/日本語/Прод 🐋.txt", "Größe/日本語/Прод 🐋.txt"),
        ("it's %22quoted%22 & 100%.txt", "it's \"quoted\" & 100%.txt"),
        ("..hidden", "..hidden"),
        (long.as_str(), long.as_str()),
    ] {
        let answer = send(&stage, sent, name.as_bytes()).await;
        assert_eq!(answer.status, 201, "{answer:?}");
        assert_eq!(answer.json()["files"][0]["name"], name);
    }
    let kept = lengths(&spool).len();
    let longer = "x".repeat(256);
    for sent in ["", "a%0D%0Ab", "../../etc/passwd", "/etc/passwd", "a//b", "a/./b", &longer] {
        let answer = send(&stage, sent, b"a").await;
        assert_eq!(
            (answer.status.as_u16(), answer.code()),
            (400, "INVALID_REQUEST".into()),
            "{sent}"
        );
    }
    assert_eq!(lengths(&spool).len(), kept);
    let names = std::fs::read_dir(&spool).unwrap();
    let is_plain = |name: &str| name.bytes().all(|byte| byte.is_ascii_alphanumeric());
    assert!(names.into_iter().all(|it| is_plain(it.unwrap().file_name().to_str().unwrap())));
}

#[tokio::test]
async fn empty_file_is_accepted() {
    let (stage, _) = with_vault(|_| {}).await;
    let file = send(&stage, "empty", b"").await.json()["files"][0].clone();
    let id = blob_id(crate::stage::encoding(), &[]).unwrap().to_string();
    assert_eq!((&file["size"], &file["blobId"]), (&json!(0), &json!(id)));
}

#[tokio::test]
async fn ten_uploads_of_one_name_at_once_are_ten_versions_of_one_file() {
    let (stage, _) = with_vault(|_| {}).await;
    let contents: Vec<_> = (0..10).map(|n| format!("version {n}")).collect();
    let sending = contents.iter().map(|text| send(&stage, "one.txt", text.as_bytes()));
    let answers = futures_util::future::join_all(sending).await;
    let files: Vec<Value> = answers.iter().map(|it| it.json()["files"][0].clone()).collect();
    assert!(files.iter().all(|file| file["id"] == files[0]["id"]), "{files:?}");
    let mut versions: Vec<_> = files.iter().map(|file| file["version"].as_u64().unwrap()).collect();
    versions.sort_unstable();
    assert_eq!(versions, (1..=10).collect::<Vec<_>>());
}

#[tokio::test]
async fn full_vault_or_spool_rejects_uploads_and_keeps_existing_files() {
    let (stage, spool) = with_vault(|config| {
        config.uploads.max_file = "1 MiB".parse().unwrap();
        config.uploads.max_spool = "1 MiB".parse().unwrap();
        config.alerts.interval = "1s".parse().unwrap();
    })
    .await;
    let small = json!({"name": "small", "maxBytes": 300_000});
    assert_eq!(stage.ask("POST", "/vaults").json(&plain_vault(&small)).send().await.status, 201);
    let to_small = |length: usize| {
        let form = form(&[("vault", "small")], &[("a.bin", &noise(length))]);
        stage.ask("POST", "/files").body(form, FORM).send()
    };
    assert_eq!(to_small(200_000).await.status, 201);
    // One is too large for the vault as it is, the other for any vault like it.
    for length in [200_001, 900_000] {
        let full = to_small(length).await;
        assert_eq!((full.status.as_u16(), full.code()), (409, "VAULT_FULL".into()));
        until(&spool, |lengths| lengths == [200_000]).await;
    }
    assert_eq!(to_small(200_000).await.status, 201, "it has them already");
    assert_eq!(send(&stage, "b.bin", &noise(700_000)).await.status, 201);
    let full = send(&stage, "c.bin", &noise(500_000)).await;
    assert_eq!((full.status.as_u16(), full.code()), (507, "UPLOADS_FULL".into()));
    until(&spool, |lengths| lengths.iter().sum::<u64>() == 900_000).await;
    assert_eq!(send(&stage, "c.bin", &noise(100_000)).await.status, 201);

    stage.plane.advance_job_clock(Duration::from_secs(5));
    wait_for_items(&stage, "/alerts", |all| all.iter().any(|it| it["rule"] == "uploads-rejected"))
        .await;
    let health = &stage.ask("GET", "/status").send().await.json()["health"];
    assert!(health["serving"].to_string().contains("An upload was rejected"), "{health}");
    let diagnosis = stage.ask("POST", "/doctor").json(&json!({})).send().await.json();
    assert!(diagnosis.to_string().contains("has the most pending uploads, 1 MiB"), "{diagnosis}");
}

#[tokio::test]
async fn media_type_rules_apply_to_the_sniffed_content() {
    let (stage, spool) = with_vault(|config| {
        config.uploads.allow = vec!["image/*".parse().unwrap()];
        config.uploads.deny = vec!["image/svg+xml".parse().unwrap()];
    })
    .await;
    assert_eq!(send(&stage, "a", b"GIF89a\x01\0\x01\0\0\0\0;").await.status, 201);
    let page = [&b"<!doctype html>"[..], &noise(1 << 20)].concat();
    for (name, bytes) in [("a.png", &b"words"[..]), ("b.svg", &b"<svg/>"[..]), ("c.gif", &page[..])]
    {
        let refused = send(&stage, name, bytes).await;
        assert_eq!((refused.status.as_u16(), refused.code()), (415, "MEDIA_TYPE_REFUSED".into()));
    }
    until(&spool, |lengths| lengths.len() == 1).await;
}

#[tokio::test]
async fn html_extension_is_rejected_when_html_is_denied() {
    let (stage, _) =
        with_vault(|config| config.uploads.deny = vec!["text/html".parse().unwrap()]).await;
    let refused = |answer: &Answer| (answer.status.as_u16(), answer.code());
    let not_taken = (415, "MEDIA_TYPE_REFUSED".to_owned());
    assert_eq!(refused(&send(&stage, "a.html", b"no tag").await), not_taken);
    let sent = send(&stage, "a.txt", b"no tag").await.json();
    let path = format!("/files/{}", sent["files"][0]["id"].as_str().unwrap());
    let rename = async |name: &str| {
        let asking = stage.ask("PATCH", &path).json(&json!({"name": name}));
        asking.header("if-match", "*").send().await
    };
    assert_eq!(refused(&rename("a.html").await), not_taken);
    assert_eq!(rename("b.txt").await.status, 200);
}

/// The head of a form of so many bytes.
fn head(stage: &Stage, length: usize) -> String {
    format!(
        "POST /api/v1/files HTTP/1.1\r\nhost: a\r\nx-api-key: {}\r\ncontent-type: {FORM}\r\n\
         content-length: {length}\r\n\r\n",
        stage.key
    )
}

#[tokio::test]
async fn truncated_upload_stores_nothing() {
    let (stage, spool) = with_vault(|_| {}).await;
    let form = form(&[("vault", "a")], &[("a.bin", &noise(900_000))]);
    // Within a field, within the head of the file, within its bytes, and before the last boundary.
    for cut in [30, 120, 600_000, form.len() - 5] {
        let mut sender = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
        sender.write_all(head(&stage, form.len()).as_bytes()).await.unwrap();
        sender.write_all(&form[..cut]).await.unwrap();
        if cut > 500_000 {
            until(&spool, |lengths| lengths.iter().any(|length| *length > 0)).await;
        }
        drop(sender);
        until(&spool, <[u64]>::is_empty).await;
    }
    let files = stage.ask("GET", "/files?vault=a").send().await.json();
    assert_eq!(files["items"], json!([]));
}

#[tokio::test]
async fn slow_upload_succeeds_and_a_stalled_one_times_out() {
    // Each timeout is shortened only for the step that tests it.
    let (mut stage, spool) = with_vault(|_| {}).await;
    stage.config.limits.call_timeout = "1s".parse().unwrap();
    let mut stage = stage.restart().await;
    let form = form(&[("vault", "a")], &[("a.txt", b"slow and steady")]);
    let (first, rest) = form.split_at(form.len() / 2);
    let mut answer = vec![0; 12];
    let mut slow = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
    slow.write_all(head(&stage, form.len()).as_bytes()).await.unwrap();
    slow.write_all(first).await.unwrap();
    sleep(Duration::from_millis(1_300)).await;
    slow.write_all(rest).await.unwrap();
    timeout(PATIENCE, slow.read_exact(&mut answer)).await.unwrap().unwrap();
    assert_eq!(answer, b"HTTP/1.1 201");
    drop(slow);
    stage.config.limits.stall_timeout = "2s".parse().unwrap();
    let stage = stage.restart().await;
    let mut silent = TcpStream::connect(stage.plane.http_addr()).await.unwrap();
    silent.write_all(head(&stage, form.len()).as_bytes()).await.unwrap();
    silent.write_all(first).await.unwrap();
    timeout(PATIENCE, silent.read_exact(&mut answer)).await.unwrap().unwrap();
    assert_eq!(answer, b"HTTP/1.1 400");
    until(&spool, |lengths| lengths.len() == 1).await;
}

#[tokio::test]
async fn browser_upload_is_limited_and_hides_data_of_other_uploads() {
    let (stage, _) = with_vault(|_| {}).await;
    let asked = form(&[("vault", "a"), ("tag", "of ann")], &[("image.jpg", b"ann")]);
    assert_eq!(stage.ask("POST", "/files").body(asked, FORM).send().await.status, 201);
    let asked =
        json!({"name": "web", "scopes": ["files:upload"], "vaults": ["a"], "maxFile": 1_000});
    let made = stage.ask("POST", "/keys").json(&asked).send().await.json();
    let send = |bytes: &[u8]| {
        let asked = form(&[("vault", "a")], &[("image.jpg", bytes)]);
        let asking = stage.ask("POST", "/files").header("x-api-key", made["key"].as_str().unwrap());
        asking.body(asked, FORM).send()
    };
    let file = send(b"bob").await.json()["files"][0].clone();
    assert_eq!((&file["version"], &file["tags"]), (&json!(2), &json!([])));
    let large = send(&[7; 1_001]).await;
    assert_eq!((large.status.as_u16(), large.code()), (413, "FILE_TOO_LARGE".into()));
}
