//! The control plane with a real `clamd`, configured as the deployments configure it.

use std::{fs, path::Path, process::Stdio};

use serde_json::json;
use tokio::{
    net::UnixStream,
    process::{Child, Command},
};
use wcdn_tests::{
    Fleet, bytes, eventually,
    uploader::{self, Uploader},
};

/// Starts clamd with the configuration that `scanner.sh` writes for uploads of up to 2 MiB. Returns the process and its address.
async fn start_clamd(home: &Path) -> (Child, String) {
    let (config, socket) = (home.join("clamd.conf"), home.join("socket"));
    // MD5, length and name.
    let line = "3e6918737675828ed9c5f79811a41020:34:Wcdn.Test\n";
    std::fs::write(home.join("test.hdb"), line).unwrap();
    // The rest of the script downloads signatures.
    let (script, _) =
        include_str!("../../../deploy/config/scanner.sh").split_once("\nEND\n").unwrap();
    let script = script.replace("/var/lib/clamav", home.to_str().unwrap());
    let script = script.replace("TCPSocket 3310", &format!("LocalSocket {}", socket.display()));
    let mut shell = Command::new("sh");
    shell.arg("-c").arg(script + "\nEND\n").env("SCANNER_MAX_FILE", "2");
    assert!(shell.status().await.unwrap().success());
    let mut command = Command::new("clamd");
    // Debian has it where only root looks.
    command.env("PATH", format!("{}:/usr/sbin", std::env::var("PATH").unwrap()));
    command.arg("--foreground").arg("--config-file").arg(&config).kill_on_drop(true);
    let clamd = command.stdout(Stdio::null()).spawn().expect("`make test-deploy` installs clamd");
    eventually("clamd listens", async || UnixStream::connect(&socket).await.is_ok()).await;
    (clamd, format!("unix:{}", socket.display()))
}

/// Returns a file of `mebibytes` of zeros inside `depth` nested ZIP archives.
async fn zip(mebibytes: u32, depth: u32) -> Vec<u8> {
    const SCRIPT: &str = "
import io, sys, zipfile
data = bytes(int(sys.argv[1]) << 20)
for _ in range(int(sys.argv[2])):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, 'w', zipfile.ZIP_DEFLATED) as writer:
        writer.writestr('member', data)
    data = archive.getvalue()
sys.stdout.buffer.write(data)";
    let mut python = Command::new("python3");
    python.args(["-c", SCRIPT, &mebibytes.to_string(), &depth.to_string()]);
    let output = python.output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    output.stdout
}

/// Starts `clamd` and a fleet that scans uploads with it, and creates the vault "a".
async fn start(home: &Path) -> (Child, Fleet, Uploader) {
    let (clamd, address) = start_clamd(home).await;
    let (fleet, uploader) = uploader::fleet(|topology| {
        topology.data = Some(home.join("data"));
        topology.control.uploads.scanner = Some(address.parse().unwrap());
    })
    .await;
    uploader.has_vault(json!({"name": "a"})).await;
    (clamd, fleet, uploader)
}

/// Waits until the accepted file has left the spool for Walrus. A rejected file must not remain there.
async fn wait_for_empty_spool(home: &Path) {
    let spool = home.join("data/control-plane/control-plane.db.spool");
    eventually("the spool is empty", async || fs::read_dir(&spool).unwrap().count() == 0).await;
}

#[tokio::test]
async fn clamd_accepts_a_clean_file_and_rejects_an_infected_one() {
    let home = tempfile::tempdir().unwrap();
    let (_clamd, _fleet, uploader) = start(home.path()).await;
    uploader.upload_to("a", "a.bin", &bytes(1, 700_000)).await;
    let rejected = uploader.send_file("a", "b.txt", b"what every scanner is to find here").await;
    assert_eq!(rejected.status, 422, "{rejected:?}");
    assert_eq!(rejected.json()["error"]["code"], "FILE_INFECTED");
    assert!(rejected.json()["detail"].as_str().unwrap().contains("Wcdn.Test"), "{rejected:?}");
    wait_for_empty_spool(home.path()).await;
}

#[tokio::test]
async fn an_archive_that_clamd_cannot_scan_completely_is_rejected() {
    let home = tempfile::tempdir().unwrap();
    let (_clamd, _fleet, uploader) = start(home.path()).await;
    uploader.upload_to("a", "within-limits.zip", &zip(3, 2).await.into()).await;
    for (archive, limit) in [(zip(9, 1).await, "MaxScanSize"), (zip(1, 20).await, "MaxRecursion")] {
        let rejected = uploader.send_file("a", "a.zip", &archive).await;
        assert_eq!(rejected.status, 422, "{limit}: {rejected:?}");
        assert_eq!(rejected.json()["error"]["code"], "FILE_UNSCANNABLE");
        let detail = rejected.json()["detail"].to_string();
        assert!(detail.contains("cannot be scanned") && detail.contains(limit), "{detail}");
    }
    wait_for_empty_spool(home.path()).await;
}
