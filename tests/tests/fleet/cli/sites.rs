//! The website hosting commands against a real control plane and real edges.

#[path = "sites/fingerprints.rs"]
mod fingerprints;
#[path = "sites/review.rs"]
mod review;

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt as _,
    process::Stdio,
};

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Command,
};
use wcdn_proto::Span;
use wcdn_tests::{
    Fleet,
    dns::NameServer,
    program::program,
    relay::Relay,
    sites,
    uploader::{Uploader, fault},
};

use crate::cli::transfers::User;

async fn run_json(user: &User, line: &str) -> Value {
    serde_json::from_str(&user.succeed(&format!("{line} --json")).await.0).unwrap()
}

/// Runs a command that must exit with `code`, and returns its standard error.
async fn fail(user: &User, line: &str, code: i32) -> String {
    let output = user.run(line).await;
    assert_eq!(output.status.code(), Some(code), "{line}: {output:?}");
    String::from_utf8(output.stderr).unwrap()
}

async fn assert_home_page(fleet: &Fleet, host: &str, expected: &str) {
    for edge in 0..3 {
        let reply = sites::get(fleet, edge, host, "/").await;
        assert_eq!(
            (reply.status, &reply.body[..]),
            (StatusCode::OK, expected.as_bytes()),
            "{host}"
        );
    }
}

#[tokio::test]
async fn a_folder_is_deployed_previewed_rolled_back_and_deleted() {
    let (fleet, _) = sites::fleet(|_| {}).await;
    let (operator, user) = (Uploader::of(&fleet), User::of(&fleet));
    user.write("dist/index.html", "one");
    user.write("dist/_redirects", "/old /new 302");
    for name in ["a.js", "copy/a.js", ".well-known/proof", ".env", ".git/config", "Thumbs.db"] {
        user.write(&format!("dist/{name}"), "same");
    }
    user.write("dist/empty.css", "");
    let (text, notes) = user.succeed("deploy dist --site blog -m first").await;
    for part in [
        "Live on 3 of 3 edges\n",
        "5 uploaded (11 B), 0 unchanged",
        " WAL\n",
        "storage  renews automatically; paid until about 20",
        "http://blog.localhost:",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    assert!(
        notes.contains("3 hidden or excluded paths: dist/.env, dist/.git/, dist/Thumbs.db"),
        "{notes}"
    );
    assert_home_page(&fleet, "blog.localhost", "one").await;
    for (path, status) in
        [("/old", 302), ("/.well-known/proof", 200), ("/empty.css", 200), ("/.env", 404)]
    {
        assert_eq!(sites::get(&fleet, 0, "blog.localhost", path).await.status, status, "{path}");
    }
    let site = run_json(&user, "sites").await["sites"][0].take();
    assert!(run_json(&user, "stats --site blog").await["total"].is_object());
    assert!(fail(&user, "stats --site other", 1).await.contains("SITE_UNKNOWN"));

    // A CI key needs only one scope, and access to the site's vault.
    let key = json!({"name": "ci", "scopes": ["files:write"], "vaults": [site["vaultId"]]});
    let key = operator.ask(Method::POST, "/keys", "application/json", key.to_string()).await.json();
    user.write("ci.key", key["key"].as_str().unwrap());
    fs::set_permissions(user.home.path().join("ci.key"), Permissions::from_mode(0o600)).unwrap();
    user.write("dist/index.html", "two");
    let preview = run_json(&user, "deploy dist/ --site blog --preview --api-key-file ci.key").await;
    let id = preview["deploy"]["id"].as_str().unwrap();
    assert_eq!((&preview["uploaded"], &preview["unchanged"]), (&json!(1), &json!(4)));
    assert_eq!(preview["url"], preview["deploy"]["url"]);
    assert_home_page(&fleet, &format!("{id}--blog.localhost"), "two").await;
    assert_home_page(&fleet, "blog.localhost", "one").await;

    let second = run_json(&user, "deploy dist --site blog --api-key-file ci.key").await;
    assert_eq!((&second["uploaded"], &second["deploy"]["costFrost"]), (&json!(0), &json!(0)));
    assert_eq!((&second["url"], &second["receipt"]["complete"]), (&site["url"], &json!(true)));
    assert_home_page(&fleet, "blog.localhost", "two").await;
    assert_eq!(user.succeed("rollback blog -q").await.0.trim(), site["liveDeploy"]);
    assert_home_page(&fleet, "blog.localhost", "one").await;
    let (list, _) = user.succeed("deployments blog -q").await;
    let states: Vec<_> = list.lines().filter_map(|line| line.split_whitespace().nth(1)).collect();
    assert_eq!(states, ["superseded", "preview", "live"], "{list}");

    let promoted = run_json(&user, &format!("rollback blog {id} --no-wait")).await;
    assert_eq!(
        (&promoted["deploy"]["state"], &promoted["receipt"]),
        (&json!("live"), &Value::Null)
    );
    assert!(fail(&user, &format!("deployments blog rm {id}"), 1).await.contains("DEPLOY_LIVE"));
    let first = site["liveDeploy"].as_str().unwrap();
    user.succeed(&format!("deployments blog rm {first} --wait")).await;
    assert_eq!(run_json(&user, "deployments blog").await["deploys"].as_array().unwrap().len(), 2);
    assert_eq!(run_json(&user, "sites rm blog --wait").await["complete"], true);
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/").await.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn a_deploy_that_fails_changes_nothing() {
    let (fleet, _) = sites::fleet(|it| it.control.storing.give_up_after = Span::secs(3)).await;
    let user = User::of(&fleet);
    user.write("dist/app.js", "app");
    assert!(fail(&user, "deploy dist --site blog", 2).await.contains("no index.html"));
    user.write("dist/index.html", "one");
    assert!(fail(&user, "deploy dist --site Not_A_Label", 2).await.contains("lowercase"));
    user.write("dist/slides.key", "not a secret");
    assert!(fail(&user, "deploy dist --site blog", 2).await.contains("sensitive: slides.key"));
    assert_eq!(run_json(&user, "sites").await, json!({"sites": []}));

    // Both deploys create the site. The older one is overtaken if it publishes second.
    let line = "deploy dist --site blog --allow slides.key";
    let outputs: [_; 2] = tokio::join!(user.run(line), user.run(line)).into();
    assert!(outputs.iter().any(|output| output.status.success()), "{outputs:?}");
    for output in outputs.iter().filter(|output| !output.status.success()) {
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(error.contains("was overtaken"), "{error}");
        assert!(error.ends_with("(DEPLOY_CONFLICT)\n"), "{error}");
    }

    // The notice about hidden files follows the hashing, and the relay holds back the first request.
    user.write("dist/.hidden", "");
    user.write("dist/index.html", "two");
    let relay = Relay::bind().await.unwrap();
    relay.lead_to(fleet.cluster.control_plane().unwrap().grpc);
    relay.cut();
    let mut command = Command::new(program("wcdn"));
    command.args(["deploy", "dist", "--site", "blog"]).current_dir(&user.home).env_clear();
    command
        .env("WCDN_ENDPOINT", relay.address().to_string())
        .env("WCDN_API_KEY", Uploader::of(&fleet).key);
    let mut child = command.stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
    assert!(lines.next_line().await.unwrap().unwrap().contains("skipped"));
    user.write("dist/app.js", "rebuilt");
    relay.heal();
    let mut last = String::new();
    while let Some(line) = lines.next_line().await.unwrap() {
        last = line;
    }
    assert!(last.contains("dist/app.js changed during the deploy"), "{last}");
    assert_eq!(child.wait().await.unwrap().code(), Some(1));

    fault(&fleet.publisher(), json!({"status": 400})).await;
    let error = fail(&user, "deploy dist --site blog --timeout 100ms", 5).await;
    assert!(error.contains("to be stored") && error.contains("nothing was published"), "{error}");
    let error = fail(&user, "deploy dist --site blog", 1).await;
    assert!(
        error.contains("failed, so nothing was published") && error.contains("rejected the upload"),
        "{error}"
    );
    assert_home_page(&fleet, "blog.localhost", "one").await;

    fault(&fleet.publisher(), json!({})).await;
    user.succeed("deploy dist --site blog").await;
    assert_home_page(&fleet, "blog.localhost", "two").await;
}

#[tokio::test]
async fn a_domain_is_added_verified_given_a_certificate_and_removed() {
    let dns = NameServer::start().await;
    let (fleet, _) = sites::fleet(|it| {
        it.regions = 1;
        it.control.sites.dns_servers = vec![dns.address()];
    })
    .await;
    let user = User::of(&fleet);
    assert_eq!(user.succeed("sites create blog -q").await.0, "blog\n");
    let domain = "www.example.com --site blog";
    let (added, _) = user.succeed(&format!("domains add {domain}")).await;
    let records = run_json(&user, "domains --site blog").await["domains"][0]["records"].take();
    let txt = records.as_array().unwrap().iter().find(|record| record["type"] == "TXT").unwrap();
    let [name, token] = ["name", "expected"].map(|field| txt[field].as_str().unwrap());
    for part in ["pending", name, token, "CNAME", "ALIAS"] {
        assert!(added.contains(part), "{part}: {added}");
    }
    fail(&user, &format!("domains check {domain}"), 5).await;

    dns.txt(name, &[token]);
    for host in ["www.example.com", "blog.localhost"] {
        dns.name(host, &["127.0.0.1"]);
    }
    user.succeed(&format!("domains check {domain}")).await;
    let issued = rcgen::generate_simple_self_signed(["www.example.com".to_owned()]).unwrap();
    user.write("cert.pem", issued.cert.pem());
    user.write("key.pem", issued.signing_key.serialize_pem());
    user.succeed(&format!("domains certificate {domain} --cert cert.pem --key key.pem")).await;
    let (list, _) = user.succeed("domains").await;
    assert!(
        list.contains("active  uploaded, expires") && list.matches(token).count() == 2,
        "{list}"
    );
    let cleared = run_json(&user, &format!("domains certificate {domain} --clear")).await;
    assert_eq!(cleared["certificate"], Value::Null);
    user.succeed(&format!("domains rm {domain} --wait")).await;
    assert_eq!(run_json(&user, "domains").await, json!({"domains": []}));

    user.succeed("domains add example.com --site blog").await;
    dns.fail(true);
    fail(&user, "domains check example.com --site blog", 5).await;
    let (list, _) = user.succeed("domains").await;
    assert!(list.contains("ALIAS  example.com"), "{list}");
    assert!(list.contains("lookup failed") && !list.contains("missing"), "{list}");
}
