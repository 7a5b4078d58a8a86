//! What was acknowledged is there after the process was killed.

use std::{path::Path, process::Stdio};

use bytes::Bytes;
use http::{HeaderMap, Request, StatusCode};
use http_body_util::{BodyExt as _, Full};
use hyper_util::{client::legacy::Client, rt::TokioExecutor};
use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader},
    net::TcpStream,
    process::{Child, Command},
    time::timeout,
};

use crate::{
    stage::PATIENCE,
    uploads::{FORM, form, noise, until},
};

/// A control plane as a process.
pub(crate) struct Process {
    child: Child,
    /// Of the REST API.
    address: String,
    key: String,
}

impl Process {
    async fn start(home: &Path) -> Self {
        Self::start_by(Command::new(env!("CARGO_BIN_EXE_wcdn-control-plane")), home).await
    }

    /// The same by a command that becomes one, with the arguments that follow.
    pub(crate) async fn start_by(mut command: Command, home: &Path) -> Self {
        let mut child = command
            .current_dir(home)
            .env("WCDN_LISTEN__GRPC", "127.0.0.1:0")
            .env("WCDN_LISTEN__HTTP", "127.0.0.1:0")
            .env("WCDN_LISTEN__ADMIN", "127.0.0.1:0")
            .env("WCDN_WALRUS__NETWORK", "local")
            .arg("--log-format=json")
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .unwrap();
        let key = home.join("wcdn-data/first.key");
        let last =
            if key.exists() { "control plane started" } else { "the first API key is in this" };
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        let serving = async {
            let mut said = String::new();
            while !said.contains(last) {
                said.push_str(&lines.next_line().await.unwrap().expect("it serves"));
            }
            said
        };
        let said = timeout(PATIENCE, serving).await.expect("it serves");
        #[expect(clippy::disallowed_methods, reason = "the task ends with the process's log")]
        tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                eprintln!("{line}");
            }
        });
        let address = said.split("\"http\":\"").nth(1).unwrap().split('"').next().unwrap();
        let key = std::fs::read_to_string(key).unwrap();
        Self { child, address: address.to_owned(), key: key.trim().to_owned() }
    }

    pub(crate) async fn ask(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: impl Into<Bytes>,
    ) -> (StatusCode, HeaderMap, Bytes) {
        let url = format!("http://{}/api/v1{path}", self.address);
        let mut request = Request::builder().method(method).uri(url).header("x-api-key", &self.key);
        request = request.header("tus-resumable", "1.0.0");
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let client = Client::builder(TokioExecutor::new()).build_http();
        let asking = client.request(request.body(Full::new(body.into())).unwrap());
        let (head, body) = timeout(PATIENCE, asking).await.unwrap().unwrap().into_parts();
        (head.status, head.headers, body.collect().await.unwrap().to_bytes())
    }

    /// As `kill -9` does.
    pub(crate) async fn kill(mut self) {
        self.child.kill().await.unwrap();
    }
}

#[tokio::test]
async fn uploads_resume_and_files_survive_after_the_process_is_killed() {
    let home = tempfile::tempdir().unwrap();
    let spool = home.path().join("wcdn-data/control-plane.db.spool");
    let process = Process::start(home.path()).await;
    let json = [("content-type", "application/json")];
    let vault = r#"{"name": "a", "access": "public", "batch": false, "renew": false}"#;
    assert_eq!(process.ask("POST", "/vaults", &json, vault).await.0, 201);
    let (whole, parts) = (noise(400_000), noise(900_000));
    let asked = form(&[("vault", "a")], &[("whole.bin", &whole)]);
    let (status, _, answer) = process.ask("POST", "/files", &[("content-type", FORM)], asked).await;
    assert_eq!(status, 201);
    let file = serde_json::from_slice::<Value>(&answer).unwrap()["files"][0].clone();
    // The vault "a", and the name "parts".
    let metadata =
        [("upload-length", "900000"), ("upload-metadata", "vault YQ==,filename cGFydHM=")];
    let (status, headers, _) = process.ask("POST", "/uploads", &metadata, "").await;
    assert_eq!(status, 201);
    let upload = headers["location"].to_str().unwrap().strip_prefix("/api/v1").unwrap().to_owned();
    let bytes = ("content-type", "application/offset+octet-stream");
    let first = parts[..300_000].to_vec();
    let sent = process.ask("PATCH", &upload, &[bytes, ("upload-offset", "0")], first).await;
    assert_eq!(sent.0, 204);

    // More is on its way when it is killed.
    let mut sender = TcpStream::connect(&process.address).await.unwrap();
    let head = format!(
        "PATCH /api/v1{upload} HTTP/1.1\r\nhost: a\r\nx-api-key: {}\r\ntus-resumable: 1.0.0\r\n\
         upload-offset: 300000\r\ncontent-type: {}\r\ncontent-length: 600000\r\n\r\n",
        process.key, bytes.1
    );
    sender.write_all(head.as_bytes()).await.unwrap();
    sender.write_all(&parts[300_000..800_000]).await.unwrap();
    until(&spool, |lengths| lengths.iter().any(|length| *length > 500_000)).await;
    process.kill().await;

    let process = Process::start(home.path()).await;
    let path = format!("/files/{}", file["id"].as_str().unwrap());
    let (status, _, there) = process.ask("GET", &path, &[], "").await;
    assert_eq!(status, 200);
    assert_eq!(serde_json::from_slice::<Value>(&there).unwrap()["blobId"], file["blobId"]);
    let (status, headers, _) = process.ask("HEAD", &upload, &[], "").await;
    assert_eq!(status, 200);
    let at: usize = headers["upload-offset"].to_str().unwrap().parse().unwrap();
    assert!(at >= 300_000, "{at}");
    let offset = at.to_string();
    let going_on = async {
        loop {
            // The turn of the one that was killed ends by itself.
            let headers = [bytes, ("upload-offset", offset.as_str())];
            let (status, ..) = process.ask("PATCH", &upload, &headers, parts[at..].to_vec()).await;
            if status != 423 {
                return status;
            }
            tokio::time::sleep(std::time::Duration::from_millis(200)).await;
        }
    };
    assert_eq!(timeout(PATIENCE, going_on).await.expect("its turn ends"), 204);
    let kept: Vec<_> = std::fs::read_dir(&spool)
        .unwrap()
        .map(|file| std::fs::read(file.unwrap().path()).unwrap())
        .collect();
    assert!(kept.contains(&whole) && kept.contains(&parts), "{} files", kept.len());
}
