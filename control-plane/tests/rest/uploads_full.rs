//! A disk that has no room left while files come: one of its own, which only the control plane sees.

use bytes::Bytes;
use http::{HeaderMap, StatusCode};
use serde_json::Value;
use tokio::process::Command;
use wcdn_walrus::{Encoding, blob_id};

use crate::{uploads::noise, uploads_killed::Process};

/// Makes the disk, of 2 MiB, and becomes a program.
const DISK: &str =
    "mount -t tmpfs -o size=2m tmpfs wcdn-data/control-plane.db.spool && exec \"$0\" \"$@\"";

fn on_small_disk(program: &str) -> Command {
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--mount", "sh", "-c", DISK, program]);
    command
}

/// Begins an upload by tus to the vault "a": its path.
async fn begin(process: &Process, length: usize) -> String {
    let length = length.to_string();
    let headers =
        [("upload-length", length.as_str()), ("upload-metadata", "vault YQ==,filename cGFydHM=")];
    let (status, headers, _) = process.ask("POST", "/uploads", &headers, "").await;
    assert_eq!(status, 201);
    headers["location"].to_str().unwrap().strip_prefix("/api/v1").unwrap().to_owned()
}

async fn patch(
    process: &Process,
    upload: &str,
    at: usize,
    bytes: &[u8],
) -> (StatusCode, HeaderMap, Bytes) {
    let at = at.to_string();
    let headers =
        [("upload-offset", at.as_str()), ("content-type", "application/offset+octet-stream")];
    process.ask("PATCH", upload, &headers, bytes.to_vec()).await
}

#[tokio::test]
#[ignore = "needs Linux namespaces"]
async fn a_full_disk_rejects_uploads_and_keeps_acknowledged_files() {
    let home = tempfile::tempdir().unwrap();
    std::fs::create_dir_all(home.path().join("wcdn-data/control-plane.db.spool")).unwrap();
    let program = on_small_disk(env!("CARGO_BIN_EXE_wcdn-control-plane"));
    let process = Process::start_by(program, home.path()).await;
    let json = [("content-type", "application/json")];
    let vault = r#"{"name": "a", "access": "public", "batch": false, "renew": false}"#;
    assert_eq!(process.ask("POST", "/vaults", &json, vault).await.0, 201);
    let (bytes, large) = (noise(1_500_000), noise(3_000_000));
    let (kept, rest) = bytes.split_at(500_000);
    let upload = begin(&process, bytes.len()).await;
    let other = begin(&process, large.len()).await;
    assert_eq!(patch(&process, &upload, 0, kept).await.0, 204);
    for (upload, at, bytes) in [(&other, 0, &large[..]), (&upload, kept.len(), rest)] {
        let (status, _, answer) = patch(&process, upload, at, bytes).await;
        let said = String::from_utf8_lossy(&answer);
        assert!(status == 507 && said.contains("UPLOADS_FULL"), "{status}: {said}");
    }
    let (_, headers, _) = process.ask("HEAD", &upload, &[], "").await;
    assert_eq!(headers["upload-offset"], "500000");
    assert_eq!(process.ask("DELETE", &other, &[], "").await.0, 204);
    assert_eq!(patch(&process, &upload, kept.len(), rest).await.0, 204, "there is room again");
    let (_, _, files) = process.ask("GET", "/files?vault=a", &[], "").await;
    let files: Value = serde_json::from_slice(&files).unwrap();
    let id = blob_id(Encoding::PUBLIC, &[Bytes::from(bytes)]).unwrap().to_string();
    assert_eq!(files["items"][0]["blobId"], id, "{files}");
}
