//! `wcdn deploy --immutable`.

use std::{fs, time::Duration};

use serde_json::json;
use wcdn_tests::{Fleet, eventually, sites};

use super::run_json;
use crate::cli::transfers::User;

const SCRIPT: &str = "assets/index-B3xK9aQz.js";
const STYLE: &str = "assets/index-DgxCpBHj.css";
const IMMUTABLE: &str = "max-age=31536000, immutable";
const DEFAULT: &str = "public, max-age=0, must-revalidate";

async fn cache_control(fleet: &Fleet, path: &str) -> String {
    let request = sites::request(fleet, 0, "app.localhost", &format!("/{path}"));
    // The login is `me:secret`.
    let reply = request.header("authorization", "Basic bWU6c2VjcmV0").send().await;
    reply.header("cache-control").to_owned()
}

#[tokio::test]
async fn fingerprinted_files_are_immutable_on_request_until_their_name_is_reused() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    let own = "assets/own-CFk57K7x.js";
    for name in ["index.html", SCRIPT, STYLE, own, "assets/logo-darkmode.svg"] {
        user.write(&format!("dist/{name}"), name);
    }
    let own_rules = "/assets/own-*\n  Cache-Control: no-cache";
    user.write("dist/_headers", own_rules);
    let (_, notes) = user.succeed("deploy dist --site app --spa --strict --save").await;
    assert!(notes.contains("found 2 fingerprinted files"), "{notes}");
    assert_eq!(cache_control(&fleet, SCRIPT).await, DEFAULT);

    let first = run_json(&user, "deploy --immutable --save").await;
    assert_eq!(first["immutable"], json!({"files": 2, "reused": [], "overLimit": 0}));
    for (path, expected) in [
        (SCRIPT, IMMUTABLE),
        (own, "no-cache"),
        ("assets/logo-darkmode.svg", DEFAULT),
        ("assets/missing-B3xK9aQz.js", "no-store"),
    ] {
        assert_eq!(cache_control(&fleet, path).await, expected, "{path}");
    }
    user.succeed("sites download app --to copy").await;
    assert_eq!(fs::read_to_string(user.home.path().join("copy/_headers")).unwrap(), own_rules);

    // The name returns with other content after a deploy without it.
    fs::remove_file(user.home.path().join("dist").join(SCRIPT)).unwrap();
    user.succeed("deploy").await;
    user.write(&format!("dist/{SCRIPT}"), "changed");
    let (_, notes) = user.succeed("deploy").await;
    assert!(notes.contains(&format!("different content: {SCRIPT}")), "{notes}");
    assert_eq!(cache_control(&fleet, SCRIPT).await, DEFAULT);

    user.succeed(&format!("rollback --to {}", first["deploy"]["id"].as_str().unwrap())).await;
    assert_eq!(cache_control(&fleet, SCRIPT).await, DEFAULT);
    assert_eq!(cache_control(&fleet, STYLE).await, IMMUTABLE);

    // The site remembers the name after every deploy with the first content is deleted.
    let latest = run_json(&user, "deploy").await;
    for deploy in run_json(&user, "deploys list").await["deploys"].as_array().unwrap() {
        if deploy["id"] != latest["deploy"]["id"] {
            user.succeed(&format!("deploys delete {} --yes", deploy["id"].as_str().unwrap())).await;
        }
    }
    eventually("the deleted deploys are pruned", async || {
        fleet.cluster.control_plane().unwrap().advance_job_clock(Duration::from_secs(60));
        let listed = run_json(&user, "files list --site app").await;
        let files = listed["files"].as_array().unwrap().iter();
        files.filter(|file| file["name"].as_str().unwrap().ends_with(SCRIPT)).count() == 1
    })
    .await;
    assert_eq!(run_json(&user, "deploy").await["immutable"]["reused"], json!([SCRIPT]));

    user.write("password", "secret");
    user.succeed("sites protect app --password-file password --wait").await;
    let protected = cache_control(&fleet, STYLE).await;
    assert!(protected.starts_with("private") && !protected.contains("immutable"), "{protected}");
}

#[tokio::test]
async fn a_name_that_is_reused_while_a_deploy_uploads_is_not_immutable() {
    let (fleet, deployer) = sites::fleet(|it| it.regions = 1).await;
    deployer.create_site("app").await;
    let files = [("index.html", "home"), (SCRIPT, "first"), (STYLE, "style")];
    let mut request = sites::manifest("app", &files);
    request.immutable = true;
    let staged = deployer.stage(request, &files).await;

    let other_files = [("index.html", "home"), (SCRIPT, "second")];
    let mut other = sites::manifest("app", &other_files);
    other.preview = true;
    deployer.publish(&deployer.stage(other, &other_files).await).await;

    deployer.publish(&staged).await;
    assert_eq!(cache_control(&fleet, SCRIPT).await, DEFAULT);
    assert_eq!(cache_control(&fleet, STYLE).await, IMMUTABLE);
}
