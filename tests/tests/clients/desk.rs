//! Where somebody uploads: a file, a vault for it, and a fleet that is to serve it.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::{process::Command, time::timeout};
use wcdn_tests::{Fleet, bytes, eventually};

/// How long a client may take for all that it does: each upload takes a fraction of a second.
const DEADLINE: Duration = Duration::from_secs(120);

const VAULT: &str = "others";

/// Somebody with a file.
pub(crate) struct Desk {
    fleet: Fleet,
    /// `http://…/api/v1`.
    api: String,
    key: String,
    content: Bytes,
    home: TempDir,
}

/// Where this script for a client is.
pub(crate) fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("clients").join(name)
}

impl Desk {
    pub(crate) async fn open() -> Self {
        let fleet = Fleet::with(|topology| topology.control_plane = true).await;
        let control_plane = fleet.cluster.control_plane().unwrap();
        let (api, key) =
            (format!("http://{}/api/v1", control_plane.http), control_plane.key.clone());
        let (content, home) = (bytes(1, 3_500_000), tempfile::tempdir().unwrap());
        fs::write(home.path().join("file"), &content).unwrap();
        let desk = Self { fleet, api, key, content, home };
        let vault = desk
            .ask(
                Method::POST,
                "/vaults",
                wcdn_tests::uploader::plain_vault(&json!({"name": VAULT})).to_string(),
            )
            .await;
        assert_eq!(vault["name"], VAULT, "{vault}");
        desk
    }

    fn file(&self) -> PathBuf {
        self.home.path().join("file")
    }

    async fn ask(&self, method: Method, path: &str, body: String) -> Value {
        let asking = self.fleet.client.request(method, &format!("{}{path}", self.api));
        let asking = asking.header("x-api-key", &self.key);
        let reply = asking.header("content-type", "application/json").body(body).send().await;
        assert!(reply.status.is_success(), "{path}: {reply:?}");
        reply.json()
    }

    /// Has a client upload the file, as often as it likes; the names that it prints.
    pub(crate) async fn upload(&self, mut client: Command) -> Vec<String> {
        client.arg(format!("{}/uploads", self.api)).args([self.key.as_str(), VAULT]);
        client.arg(self.file());
        serde_json::from_str(&printed(&mut client).await).unwrap()
    }

    /// Uploads the file under these names, in one form.
    pub(crate) async fn upload_by_curl(&self, names: &[&str]) -> Vec<String> {
        let mut curl = Command::new("curl");
        curl.args(["--silent", "--show-error", "--fail-with-body"]);
        curl.args(["--header", &format!("X-API-Key: {}", self.key)]);
        curl.args(["--form", &format!("vault={VAULT}")]);
        for name in names {
            curl.args(["--form", &format!("file=@{};filename={name}", self.file().display())]);
        }
        let answer = printed(curl.arg(format!("{}/files", self.api))).await;
        let answer: Value = serde_json::from_str(&answer).unwrap();
        let files = answer["files"].as_array().unwrap().iter();
        files.map(|file| file["name"].as_str().unwrap().to_owned()).collect()
    }

    /// Waits until Walrus has all of these, and compares what each region serves. Nothing else is in the vault.
    pub(crate) async fn all_are_served(&self, names: &[String]) {
        let list = format!("/files?vault={VAULT}");
        let files = || async {
            let page = self.ask(Method::GET, &list, String::new()).await;
            page["items"].as_array().unwrap().clone()
        };
        eventually("Walrus has all files", || async {
            files().await.iter().all(|file| file["status"] == "certified")
        })
        .await;
        let files = files().await;
        let stored: BTreeSet<_> = files.iter().map(|file| file["name"].as_str().unwrap()).collect();
        let sent: BTreeSet<_> = names.iter().map(String::as_str).collect();
        assert_eq!(stored, sent);
        let urls = files.iter().flat_map(|file| file["urls"].as_object().unwrap().values());
        let urls: BTreeSet<_> = urls.map(|url| url.as_str().unwrap()).collect();
        assert_eq!(urls.len(), 3, "one content, in three regions: {urls:?}");
        for url in urls {
            let reply = self.fleet.client.get(url).await;
            assert_eq!(reply.status, StatusCode::OK, "{url}: {reply:?}");
            assert!(reply.body == self.content, "{url} serves something else");
        }
    }
}

/// What a program prints; it must succeed.
pub(crate) async fn printed(program: &mut Command) -> String {
    let running = program.stdin(Stdio::null()).kill_on_drop(true).output();
    let output = timeout(DEADLINE, running).await.expect("it comes to an end").unwrap();
    let text = |bytes| String::from_utf8_lossy(bytes).into_owned();
    let (said, complained) = (text(&output.stdout), text(&output.stderr));
    assert!(output.status.success(), "{}: {said}{complained}", output.status);
    said
}
