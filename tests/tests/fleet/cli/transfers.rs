//! `wcdn upload` and `wcdn download` against a real control plane and real edges.

use std::{fs, net::SocketAddr, path::Path, process::Output};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;
use wcdn_node::config::Mode;
use wcdn_tests::{Fleet, bytes, program::program};

use crate::uploads::{Uploader, fault, fleet};

/// A user with a working directory and an API key.
pub(crate) struct User {
    pub(crate) home: TempDir,
    endpoint: String,
    pub(crate) key: String,
}

impl User {
    pub(crate) fn of(fleet: &Fleet) -> Self {
        let control_plane = fleet.cluster.control_plane().unwrap();
        Self::at(control_plane.grpc, &control_plane.key)
    }

    pub(crate) fn at(grpc: SocketAddr, key: &str) -> Self {
        let endpoint = format!("http://{grpc}");
        Self { home: tempfile::tempdir().unwrap(), endpoint, key: key.to_owned() }
    }

    /// Creates a user whose key can only upload.
    async fn uploading(fleet: &Fleet, operator: &Uploader) -> Self {
        let key = json!({"name": "ci", "scopes": ["files:upload"], "allTenants": true}).to_string();
        let key = operator.ask(Method::POST, "/keys", "application/json", key).await.json();
        Self { key: key["key"].as_str().unwrap().to_owned(), ..Self::of(fleet) }
    }

    pub(crate) fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        let path = self.home.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }

    pub(crate) async fn run(&self, line: &str) -> Output {
        let mut command = Command::new(program("wcdn"));
        command.args(line.split_whitespace()).current_dir(&self.home).env_clear();
        command.env("HOME", self.home.path());
        command.env("WCDN_ENDPOINT", &self.endpoint).env("WCDN_API_KEY", &self.key);
        command.stdin(std::process::Stdio::null()).output().await.unwrap()
    }

    /// Runs a command that must succeed, and returns its standard output and standard error.
    pub(crate) async fn succeed(&self, line: &str) -> (String, String) {
        let output = self.run(line).await;
        assert!(output.status.success(), "{line}: {output:?}");
        (String::from_utf8(output.stdout).unwrap(), String::from_utf8(output.stderr).unwrap())
    }
}

fn after<'a>(text: &'a str, label: &str) -> &'a str {
    let (_, rest) = text.split_once(label).unwrap_or_else(|| panic!("no {label:?} in {text}"));
    rest.lines().next().unwrap().trim()
}

#[tokio::test]
async fn without_pending_files_a_page_is_sent_only_after_its_assets_are_stored() {
    let (fleet, operator) = fleet(|it| {
        it.regions = 1;
        it.control.uploads.serve_pending = false;
    })
    .await;
    operator.has_vault(json!({"name": "www", "site": true})).await;
    fault(&fleet.publisher(), json!({"store_ms": 500})).await;
    let users = [User::of(&fleet), User::uploading(&fleet, &operator).await];
    for (n, user) in users.iter().enumerate() {
        user.write("dist/index.html", format!("<script src=z{n}.js></script>"));
        for name in ["x", "y", "z"] {
            user.write(&format!("dist/{name}{n}.js"), format!("{name}({n})"));
        }
        let (json, summary) = user.succeed("upload dist/ --vault www --json").await;
        let files = serde_json::from_str::<Value>(&json).unwrap()["files"].take();
        let states: Vec<_> = files.as_array().unwrap().iter().map(|it| &it["status"]).collect();
        assert_eq!(states, ["received", "certified", "certified", "certified"], "{summary}");
        assert!(
            after(&summary, "wcdn: uploaded ").starts_with("4 files (39 B) to www"),
            "{summary}"
        );
        assert!(after(&summary, "cost: about").contains("1 file not stored yet"), "{summary}");
        assert!(after(&summary, "site URL: ").contains("/cdn/n/www/ "), "{summary}");
        assert!(after(&summary, "hint: ").ends_with("vaults update www --batch"), "{summary}");
    }
    let (_, summary) = users[0].succeed("upload dist/ --vault www --delete").await;
    assert!(
        summary.contains("3 moved to the trash") && summary.contains("cost: 0.0000"),
        "{summary}"
    );
}

#[tokio::test]
async fn a_private_vault_offers_a_signed_url_before_the_public_one() {
    let (fleet, operator) = fleet(|it| it.regions = 1).await;
    operator.has_vault(json!({"name": "priv", "access": "private"})).await;
    let user = User::of(&fleet);
    user.write("a.txt", "private");
    let (result, notes) = user.succeed("upload a.txt --vault priv --wait").await;
    let summary = result + &notes;
    let (shown, _) = user.succeed("files show priv/a.txt").await;
    for (text, label) in [(&summary, "signed URL: "), (&shown, "signed URL ")] {
        let url = after(text, label).split(' ').next().unwrap();
        let reply = fleet.client.get(url).await;
        assert_eq!((reply.status, &reply.body[..]), (StatusCode::OK, &b"private"[..]), "{url}");
        assert_eq!(text.find("http"), text.find(url), "{text}");
        assert!(after(text, "blob URLs").contains("ciphertext"), "{text}");
    }
    let user = User::uploading(&fleet, &operator).await;
    user.write("b.txt", "private too");
    let (summary, _) = user.succeed("upload b.txt --vault priv").await;
    assert_eq!(after(&summary, "signed URL: "), "run `wcdn links create priv/b.txt`");
}

#[tokio::test]
async fn downloads_are_verified_when_edges_verify_nothing() {
    let (fleet, operator) = fleet(|it| {
        it.regions = 1;
        it.edge.verify.mode = Mode::Off;
    })
    .await;
    operator.has_vault(json!({"name": "v"})).await;
    let (user, longest) = (User::of(&fleet), "n".repeat(255));
    let contents = [bytes(1, 70_000), bytes(2, 70_000), bytes(3, 70_000)];
    let names = [longest.as_str(), "blob", "patch"];
    user.write(&format!("up/{longest}"), &contents[0]);
    user.succeed("upload up/ --vault v --wait").await;
    let blob = fleet.store(contents[1].clone()).await;
    let files = [("a", bytes(4, 9_000), "text/plain"), ("b", contents[2].clone(), "text/plain")];
    let (_, quilt) = fleet.store_quilt(&files).await;
    let patch = quilt["storedQuiltBlobs"][1]["quiltPatchId"].as_str().unwrap();
    user.write("list.csv", format!("blob,{blob}\npatch,{patch}\n"));
    user.succeed("import list list.csv --vault v").await;
    for (name, content) in names.iter().zip(&contents) {
        user.succeed(&format!("download v/{name}")).await;
        let path = user.home.path().join(name);
        assert!(fs::read(&path).unwrap() == *content, "{name}");
        fs::remove_file(path).unwrap();
        assert_eq!(
            user.run(&format!("download v/{name} --range 7-9 -o -")).await.stdout,
            content[7..10]
        );
    }

    fleet.fault_all(json!({"corrupt": true})).await;
    user.succeed("purge --all --wait").await;
    let entries = |folder: &Path| fs::read_dir(folder).unwrap().count();
    let before = entries(user.home.path());
    for name in names {
        for place in ["", "-o -", "-o - --range 0-9"] {
            let output = user.run(&format!("download v/{name} {place}")).await;
            let message = String::from_utf8(output.stderr).unwrap();
            assert!(message.contains("failed its integrity check"), "{name}: {message}");
            assert_eq!((output.status.code(), output.stdout.len()), (Some(1), 0));
        }
    }
    assert_eq!(entries(user.home.path()), before);
    assert_eq!(user.run("export --vault v --to out").await.status.code(), Some(1));
    assert_eq!(entries(&user.home.path().join("out")), 1, "only the record of the export");
}
