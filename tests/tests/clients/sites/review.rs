//! One table of risky folders gets the same review through curl, the CLI, the TypeScript SDK and the dashboard.

use std::{
    fs,
    path::{Path, PathBuf},
    process::{Output, Stdio},
};

use http::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_tests::{
    Fleet,
    browser::Browser,
    eventually,
    sites::{self, Deployer},
    uploader::Uploader,
};

use super::deploy_command;
use crate::{
    desk::{printed, script},
    typescript::install_client,
};

const HOME_PAGE: (&str, &str) = ("index.html", "<h1>New</h1>");

const CLIENTS: [&str; 4] = ["curl", "cli", "sdk", "dashboard"];

const NETLIFY_PROXY: &str =
    "[[redirects]]\nfrom = '/api/*'\nto = 'https://api.invalid/:splat'\nstatus = 200\n";

const UNSUPPORTED_RULE: Verdict = Verdict::by_kind("unsupported-rule");

const CASES: [Case; 10] = [
    Case::new("secret", &[("id_rsa", "a key")], Verdict::by_path("sensitive-file", "id_rsa")),
    Case::new("server", &[("_worker.js", "run()")], Verdict::by_path("private-file", "_worker.js")),
    Case::new(
        "source",
        &[("package.json", "{}"), ("src/main.js", "run()")],
        Verdict::by_path("source-code", "package.json"),
    ),
    Case::new(
        "hidden",
        &[("notes.txt", "a"), ("404.html", "b"), ("_redirects", "/notes.txt /404.html 404!")],
        Verdict::by_path("private-file", "notes.txt"),
    ),
    Case {
        live_rules: Some(("_headers", "/admin/*\n  Basic-Auth: staff:correct-horse")),
        ..Case::new("password", &[("admin/a.html", "a")], Verdict::by_kind("dropped-passwords"))
    },
    Case {
        live_rules: Some(("_redirects", "/* /index.html 200")),
        ..Case::new("fallback", &[], Verdict::by_kind("dropped-fallback"))
    },
    Case::new(
        "proxy",
        &[("_redirects", "/api/* https://api.invalid/:splat 200")],
        UNSUPPORTED_RULE,
    ),
    Case::new("netlify", &[("netlify.toml", NETLIFY_PROXY)], UNSUPPORTED_RULE),
    Case::new("windows", &[("assets\\app.js", "run()")], Verdict::Invalid("backslash")),
    Case::new("harmless", &[("assets/app.js", "run()"), ("Thumbs.db", "a")], Verdict::Harmless),
];

/// A folder, which also has [`HOME_PAGE`]. Each client deploys it to a site of its own.
#[derive(Debug, Clone, Copy)]
struct Case {
    name: &'static str,
    files: &'static [(&'static str, &'static str)],
    /// A rule file of the deploy that is live beforehand.
    live_rules: Option<(&'static str, &'static str)>,
    verdict: Verdict,
}

/// The expected result of a review.
#[derive(Debug, Clone, Copy)]
enum Verdict {
    Harmless,
    /// One risk, which `value` in the field or flag `field` accepts.
    Risk {
        kind: &'static str,
        field: &'static str,
        value: &'static str,
    },
    /// An error with this word, which nothing overrides.
    Invalid(&'static str),
}

/// A fleet, and a directory with the SDK and the folder of each case.
struct Scene {
    fleet: Fleet,
    deployer: Deployer,
    rest: Uploader,
    home: PathBuf,
}

/// Saves a screenshot as `target/tmp/deploy-review.png`.
#[tokio::test(flavor = "multi_thread")]
async fn every_client_stops_a_risky_folder_until_its_risk_is_accepted_by_name() {
    let home = tempfile::tempdir().unwrap();
    let scene = Box::pin(Scene::start(home.path())).await;
    let deploys = CASES.map(|case| {
        json!({
            "site": case.site("dashboard"),
            "folder": scene.home.join(case.name),
            "dropsFallback": case.name == "fallback",
        })
    });
    let deploys = json!(deploys).to_string();
    let arguments = [deploys.as_str(), concat!(env!("CARGO_TARGET_TMPDIR"), "/deploy-review.png")];
    let mut browser = Browser::open(&scene.fleet, "review.mjs", &scene.rest.key, &arguments).await;

    for case in CASES {
        let dialog = browser.tells("review").await;
        match case.verdict {
            Verdict::Harmless => assert_eq!(dialog["unaccepted"], 0, "{dialog}"),
            _ => Box::pin(scene.assert_refused(case, &dialog)).await,
        }
        scene.assert_untouched(case).await;
        browser.go_on().await;
        if !matches!(case.verdict, Verdict::Invalid(_)) {
            Box::pin(scene.assert_goes_live(case, &mut browser)).await;
            browser.go_on().await;
        }
    }
    browser.ends().await;
}

impl Scene {
    async fn start(home: &Path) -> Self {
        let ((fleet, deployer), ()) =
            tokio::join!(sites::fleet(|topology| topology.regions = 1), install_client(home));
        // Imports are resolved next to the script.
        fs::copy(script("deploy.mjs"), home.join("deploy.mjs")).unwrap();
        for case in CASES {
            for (path, content) in case.all_files() {
                let file = home.join(case.name).join(path);
                fs::create_dir_all(file.parent().unwrap()).unwrap();
                fs::write(file, content).unwrap();
            }
            for site in CLIENTS.map(|client| case.site(client)) {
                deployer.create_site(&site).await;
                if let Some(rules) = case.live_rules {
                    deployer.deploy(&site, &[("index.html", "<h1>Old</h1>"), rules]).await;
                }
            }
        }
        let rest = Uploader::of(&fleet);
        Self { fleet, deployer, rest, home: home.to_owned() }
    }

    /// Deploys without accepting anything, and compares each client's refusal with the REST API's.
    async fn assert_refused(&self, case: Case, dialog: &Value) {
        let name = case.name;
        let nothing = json!({});
        let (curl, sdk, cli) = tokio::join!(
            self.create_with_curl(case, &nothing),
            self.deploy_with_sdk(case, &nothing),
            self.deploy_with_cli(case, &[])
        );
        let error = &curl["error"];
        let stderr = String::from_utf8_lossy(&cli.stderr);
        assert_eq!(sdk["code"], error["code"], "{name}: {sdk}");
        assert_eq!(cli.status.code(), Some(2), "{name}: {stderr}");
        assert_eq!(dialog["isBlocked"], true, "{name}: {dialog}");
        let expected = match case.verdict {
            Verdict::Harmless => unreachable!("{name} is not refused"),
            Verdict::Invalid(word) => {
                assert_eq!(error["code"], "INVALID_REQUEST", "{name}: {curl}");
                word
            }
            Verdict::Risk { kind, field, value } => {
                assert_eq!(error["code"], "RISKS_NOT_ACCEPTED", "{name}: {curl}");
                assert_eq!(dialog["unaccepted"], 1, "{name}: {dialog}");
                assert!(stderr.contains(&format!("--{field} {value}")), "{name}: {stderr}");
                let dry_run = self.deploy_with_cli(case, &["--dry-run", "--json"]).await;
                let dry_run: Value = serde_json::from_slice(&dry_run.stdout).unwrap();
                for report in [error, &sdk, &dry_run] {
                    assert_eq!(report["risks"].as_array().unwrap().len(), 1, "{name}: {report}");
                    assert_eq!(report["risks"][0]["kind"], kind, "{name}: {report}");
                }
                for report in [error, &sdk] {
                    assert_eq!(report["risks"][0]["field"], field, "{name}: {report}");
                    assert_eq!(report["risks"][0]["value"], value, "{name}: {report}");
                }
                error["risks"][0]["message"].as_str().unwrap()
            }
        };
        let messages = [&error["message"], &sdk["message"], &dialog["text"]];
        for text in messages.map(|text| text.as_str().unwrap()).into_iter().chain([&*stderr]) {
            assert!(text.contains(expected), "{name}: {expected:?} is not in {text}");
        }
    }

    /// Checks that no client has created a deploy or stored a file.
    async fn assert_untouched(&self, case: Case) {
        let earlier = usize::from(case.live_rules.is_some());
        for site in CLIENTS.map(|client| case.site(client)) {
            let vault = self.deployer.site(&site).await.vault_id;
            for list in [format!("/sites/{site}/deploys"), format!("/files?vault={vault}")] {
                let page = self.rest.ask(Method::GET, &list, "text/plain", "").await.json();
                assert_eq!(page["items"].as_array().unwrap().len(), earlier, "{site}: {page}");
            }
        }
    }

    /// Deploys with the acceptance that the refusal named. The browser is already doing so.
    async fn assert_goes_live(&self, case: Case, browser: &mut Browser) {
        let name = case.name;
        let mut fields = json!({});
        let mut flags = String::new();
        if let Verdict::Risk { field, value, .. } = case.verdict {
            fields[field] = json!([value]);
            flags = format!(" --{field} {value}");
        }
        let arguments: Vec<&str> = flags.split_whitespace().collect();
        let ((), sdk, cli, command) = tokio::join!(
            self.deploy_with_curl(case, &fields),
            self.deploy_with_sdk(case, &fields),
            self.deploy_with_cli(case, &arguments),
            browser.tells("command")
        );
        assert!(sdk.is_null(), "{name}: {sdk}");
        assert!(cli.status.success(), "{name}: {}", String::from_utf8_lossy(&cli.stderr));
        assert_eq!(command, format!("$ wcdn deploy {name} --site {name}-dashboard{flags}"));
        for host in CLIENTS.map(|client| format!("{}.localhost", case.site(client))) {
            eventually(&format!("{host} serves the new deploy"), async || {
                sites::get(&self.fleet, 0, &host, "/").await.body == HOME_PAGE.1
            })
            .await;
            assert_eq!(sites::get(&self.fleet, 0, &host, "/Thumbs.db").await.status, 404, "{host}");
        }
    }

    async fn deploy_with_cli(&self, case: Case, flags: &[&str]) -> Output {
        let mut wcdn = deploy_command(&self.fleet, &self.home, case.name, &case.site("cli"));
        wcdn.args(flags).stdin(Stdio::null()).kill_on_drop(true).output().await.unwrap()
    }

    /// Returns the error, or null if the deploy is live.
    async fn deploy_with_sdk(&self, case: Case, options: &Value) -> Value {
        let url = self.rest.api.trim_end_matches("/api/v1");
        let mut node = Command::new("node");
        node.current_dir(&self.home).args(["deploy.mjs", url, self.rest.key.as_str()]);
        node.arg(case.site("sdk")).arg(case.name).arg(options.to_string());
        serde_json::from_str(&printed(&mut node).await).unwrap()
    }

    async fn deploy_with_curl(&self, case: Case, fields: &Value) {
        let site = case.site("curl");
        let created = self.create_with_curl(case, fields).await;
        let id = created["id"].as_str().unwrap_or_else(|| panic!("{site}: {created}"));
        let vault = format!("vault={}", self.deployer.site(&site).await.vault_id);
        for missing in created["missing"].as_array().unwrap() {
            let path = missing["path"].as_str().unwrap();
            let upload_name = missing["uploadName"].as_str().unwrap();
            let file = format!("file=@{}/{path};filename={upload_name}", case.name);
            let uploaded = self.curl("/files", &["--form", &vault, "--form", &file]).await;
            assert!(uploaded["error"].is_null(), "{site}: {uploaded}");
        }
        let deploy = format!("/sites/{site}/deploys/{id}");
        eventually("the deploy is ready", async || {
            self.curl(&deploy, &[]).await["state"] == "ready"
        })
        .await;
        let published = self.curl(&format!("{deploy}/publish"), &["--request", "POST"]).await;
        assert_eq!(published["state"], "live", "{published}");
    }

    /// Sends the manifest together with `fields`.
    async fn create_with_curl(&self, case: Case, fields: &Value) -> Value {
        let mut body = fields.clone();
        let mut files = Vec::new();
        for (path, content) in case.all_files() {
            match path {
                "_redirects" => body["redirects"] = json!(content),
                "netlify.toml" => body["configs"] = json!([{"name": path, "content": content}]),
                _ => {
                    let digest = blake3::hash(content.as_bytes()).to_string();
                    files.push(json!({"path": path, "digest": digest, "size": content.len()}));
                }
            }
        }
        body["files"] = Value::Array(files);
        let path = format!("/sites/{}/deploys", case.site("curl"));
        self.curl(&path, &["--json", &body.to_string()]).await
    }

    async fn curl(&self, path: &str, arguments: &[&str]) -> Value {
        let mut curl = Command::new("curl");
        curl.current_dir(&self.home).args(["--silent", "--show-error"]).args(arguments);
        curl.arg("--header").arg(format!("X-API-Key: {}", self.rest.key));
        let response = printed(curl.arg(format!("{}{path}", self.rest.api))).await;
        serde_json::from_str(&response).unwrap()
    }
}

impl Case {
    const fn new(
        name: &'static str,
        files: &'static [(&'static str, &'static str)],
        verdict: Verdict,
    ) -> Self {
        Self { name, files, live_rules: None, verdict }
    }

    fn site(self, client: &str) -> String {
        format!("{}-{client}", self.name)
    }

    fn all_files(self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.files.iter().copied().chain([HOME_PAGE])
    }
}

impl Verdict {
    const fn by_path(kind: &'static str, path: &'static str) -> Self {
        Self::Risk { kind, field: "allow", value: path }
    }

    const fn by_kind(kind: &'static str) -> Self {
        Self::Risk { kind, field: "accept", value: kind }
    }
}
