//! Single sign-on with a real OpenID Connect provider: in Chromium, with the CLI, and after offboarding.

use std::{fs, path::Path, process::Stdio, time::Duration};

use http::Method;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, BufReader},
    process::{Child, ChildStderr, Command},
    time::timeout,
};
use wcdn_tests::{
    browser::Browser, control_plane::quiet_ports, eventually, program::program, relay::Relay,
    sites, uploader,
};

use crate::{dashboard::has, sites::run};

const CLIENT_SECRET: &str = "the-secret-of-the-test-client";

/// The CLI's exit code for rejected credentials.
const EXIT_REJECTED: i32 = 3;

const LOGIN_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the `[sso]` section. Both roles match, so the person must choose one.
fn sso_config(issuer: &str, dashboard_url: &str, secret_file: &Path) -> String {
    let secret_file = secret_file.display();
    format!(
        r#"
        issuer = "{issuer}"
        client_id = "wcdn"
        client_secret_file = "{secret_file}"
        dashboard_url = "{dashboard_url}"
        allow_private = true

        [[role]]
        name = "acme-developer"
        groups = ["acme-web"]
        scopes = ["files:write", "analytics:read"]
        tenants = ["acme"]

        [[role]]
        name = "rival-viewer"
        groups = ["rival-web"]
        scopes = ["files:read"]
        tenants = ["rival"]
        "#
    )
}

/// Builds a CLI command that has no credentials other than those saved in `home`.
fn wcdn(home: &Path, line: &str) -> Command {
    let mut command = Command::new(program("wcdn"));
    command.args(line.split(' ')).current_dir(home).env_clear().env("HOME", home);
    command.stdin(Stdio::null()).kill_on_drop(true);
    command
}

/// A `wcdn login --sso` that waits for approval.
struct PendingLogin {
    process: Child,
    stderr: BufReader<ChildStderr>,
    code: String,
}

impl PendingLogin {
    async fn start(home: &Path, url: &str) -> Self {
        let mut command = wcdn(home, &format!("login {url} --sso"));
        let mut process = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        let mut stderr = BufReader::new(process.stderr.take().unwrap());
        let mut line = String::new();
        timeout(LOGIN_TIMEOUT, stderr.read_line(&mut line)).await.unwrap().unwrap();
        let prompt = format!("open {url}/device and enter the code ");
        let (_, code) = line.split_once(prompt.as_str()).expect(&line);
        Self { process, stderr, code: code.trim().to_owned() }
    }

    async fn expect_success(mut self) {
        let mut errors = String::new();
        timeout(LOGIN_TIMEOUT, self.stderr.read_to_string(&mut errors)).await.unwrap().unwrap();
        assert!(self.process.wait().await.unwrap().success(), "{errors}");
    }
}

/// Deploys a site with the login that is saved in `home`, and checks that the CLI lists no other tenant's.
async fn deploy_as_tenant(home: &Path) {
    fs::create_dir(home.join("dist")).unwrap();
    fs::write(home.join("dist/index.html"), "<h1>Blog</h1>").unwrap();
    run(&mut wcdn(home, "deploy dist --site blog")).await;
    for (line, own) in [("sites list --json", "blog"), ("tenants list --json", "acme")] {
        let listed = String::from_utf8(run(&mut wcdn(home, line)).await).unwrap();
        assert!(listed.contains(own) && !listed.contains("rival"), "{line}: {listed}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_person_signs_in_approves_a_cli_login_and_loses_both_sessions_when_offboarded() {
    // The dashboard's URL is configured before the control plane has an HTTP port, so a relay stands in front of it.
    let relay = Relay::bind().await.unwrap();
    let dashboard_url = format!("http://{}", relay.address());
    let issuer = format!("http://127.0.0.1:{}", quiet_ports().0);
    let secret_file = tempfile::NamedTempFile::new().unwrap();
    fs::write(secret_file.path(), CLIENT_SECRET).unwrap();
    let config = sso_config(&issuer, &dashboard_url, secret_file.path());
    let (fleet, operator) = uploader::fleet(|topology| {
        sites::configure(topology);
        topology.control.sso = toml::from_str(&config).unwrap();
    })
    .await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    relay.lead_to(control_plane.http);
    for name in ["acme", "rival"] {
        has(&operator, Method::POST, "/tenants", json!({"name": name})).await;
    }
    has(&operator, Method::POST, "/sites", json!({"name": "rival-shop", "owner": "rival"})).await;

    let home = tempfile::tempdir().unwrap();
    let home = home.path();
    let code_file = home.join("code");
    let provider = json!({
        "issuer": issuer, "clientId": "wcdn", "clientSecret": CLIENT_SECRET,
        "redirectUri": format!("{dashboard_url}/sign-in"), "groups": ["acme-web", "rival-web"],
    });
    let provider = provider.to_string();
    let arguments = [provider.as_str(), code_file.to_str().unwrap()];
    let mut browser = Browser::open(&fleet, "team.mjs", "", &arguments).await;

    browser.tells("signedIn").await;
    let login = PendingLogin::start(home, &dashboard_url).await;
    fs::write(&code_file, &login.code).unwrap();
    browser.go_on().await;

    browser.tells("approved").await;
    login.expect_success().await;
    deploy_as_tenant(home).await;
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/").await.body, "<h1>Blog</h1>");
    browser.go_on().await;

    browser.tells("isolated").await;
    run(&mut wcdn(home, "domains create ann.example.com --site blog")).await;
    let operator_home = tempfile::tempdir().unwrap();
    let mut offboard =
        wcdn(operator_home.path(), "team offboard ann@example.com --revoke all --json");
    offboard.env("WCDN_API_KEY", &control_plane.key);
    offboard.env("WCDN_ENDPOINT", format!("http://{}", control_plane.grpc));
    let output = String::from_utf8(run(&mut offboard).await).unwrap();
    let report: Value = serde_json::from_str(output.lines().last().unwrap()).unwrap();
    assert_eq!(report["remains"], json!([]), "{output}");
    assert_eq!(has(&operator, Method::GET, "/domains", Value::Null).await["items"], json!([]));
    eventually("the CLI's session has ended", async || {
        let output = wcdn(home, "whoami").output().await.unwrap();
        output.status.code() == Some(EXIT_REJECTED)
    })
    .await;
    browser.go_on().await;

    browser.tells("refused").await;
    browser.ends().await;
}
