//! The CLI's grammar, its released spellings and `wcdn.toml`, against a real control plane.

use std::{env, fs, path::Path, process::Stdio};

use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_tests::{Fleet, dns::NameServer, program::program, sites};

use crate::cli::transfers::User;

async fn run_json(user: &User, line: &str) -> Value {
    serde_json::from_str(&user.succeed(&format!("{line} --json")).await.0).unwrap()
}

/// Returns the directory of the Python interpreter. The `python3` on the path may be a version manager's shim, which
/// takes much longer to start.
async fn python_directory() -> String {
    let mut python = Command::new("python3");
    let output = python.args(["-c", "import sys; print(sys.executable)"]).output().await.unwrap();
    assert!(output.status.success(), "{output:?}");
    let interpreter = String::from_utf8(output.stdout).unwrap();
    Path::new(interpreter.trim()).parent().unwrap().display().to_string()
}

/// Runs `bash` as the user, with `wcdn` on its path, and returns its standard error.
async fn bash(fleet: &Fleet, user: &User, args: &[&str]) -> String {
    let programs = program("wcdn").parent().unwrap().display().to_string();
    let path = [programs, python_directory().await, env::var("PATH").unwrap()].join(":");
    let mut command = Command::new("bash");
    command.args(args).current_dir(&user.home).stdin(Stdio::null()).env_clear();
    command.env("PATH", path).env("HOME", user.home.path()).env("WCDN_API_KEY", &user.key);
    command.env("WCDN_ENDPOINT", format!("http://{}", fleet.cluster.control_plane().unwrap().grpc));
    let output = command.output().await.unwrap();
    let stderr = String::from_utf8(output.stderr).unwrap();
    assert!(output.status.success(), "{stderr}");
    stderr
}

#[tokio::test]
async fn a_script_of_released_spellings_passes() {
    let dns = NameServer::start().await;
    let (fleet, _) = sites::fleet(|it| it.control.sites.dns_servers = vec![dns.address()]).await;
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/clients/released-cli.sh");
    bash(&fleet, &User::of(&fleet), &[script]).await;
}

#[tokio::test]
async fn a_project_file_supplies_the_site_and_folder() {
    let dns = NameServer::start().await;
    let (fleet, _) = sites::fleet(|it| {
        it.regions = 1;
        it.control.sites.dns_servers = vec![dns.address()];
    })
    .await;
    let user = User::of(&fleet);
    user.write("dist/index.html", "one");
    user.write("wcdn.toml", "\u{feff}# Blog\r\nsite = 'old' # name");
    let save = "deploy ./dist/ --site blog --save";
    assert_eq!(user.run(save).await.status.code(), Some(2));
    let first = run_json(&user, &format!("{save} --accept new-site")).await["deploy"]["id"].take();
    let saved = fs::read_to_string(user.home.path().join("wcdn.toml")).unwrap();
    assert_eq!(saved, "# Blog\r\nsite = \"blog\" # name\r\ndir = \"dist\"\r\n");

    user.write("dist/index.html", "two");
    let notes = bash(&fleet, &user, &["-c", "mkdir src && cd src && wcdn deploy --preview"]).await;
    assert!(notes.contains("using ../wcdn.toml: site blog, folder ../dist"), "{notes}");
    let preview = run_json(&user, "deploys list").await["deploys"][0].take();
    let [id, url] = ["id", "url"].map(|field| preview[field].as_str().unwrap());
    assert_eq!(run_json(&user, &format!("deploys show {id}")).await["state"], "preview");
    User::of(&fleet).succeed(&format!("promote {url}")).await;
    assert_eq!(&sites::get(&fleet, 0, "blog.localhost", "/").await.body[..], b"two");
    assert_eq!(run_json(&user, "rollback").await["deploy"]["id"], first);
    user.succeed(&format!("promote {id}")).await;

    user.succeed("domains create www.example.com").await;
    assert_eq!(run_json(&user, "domains show www.example.com").await["site"], "blog");
    user.succeed("sites suspend --site blog --reason unpaid").await;
    let (shown, _) = user.succeed("sites show").await;
    for part in [id, "http://blog.localhost:", "automatic", "suspended: unpaid"] {
        assert!(shown.contains(part), "{part}: {shown}");
    }
    assert_eq!(user.run("sites delete --yes").await.status.code(), Some(2));

    // A complete command line can ignore an invalid file, and never publishes it.
    user.write("wcdn.toml", "not TOML");
    user.write("index.html", "root");
    user.succeed("deploy . --site root --no-saved-options").await;
    assert_eq!(sites::get(&fleet, 0, "root.localhost", "/wcdn.toml").await.status, 404);
}

#[tokio::test]
async fn every_noun_lists_and_files_are_filtered_by_expiry() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    user.write("a.txt", "a");
    user.succeed("vaults create list --access public --batch=false").await;
    user.succeed("upload a.txt --vault list --wait").await;
    let nouns = "sites,domains,sites walrus,files,vaults,blocks,cache pins,cache hooks,keys,webhooks,edges,origins,\
                 alerts,alerts rules,alerts channels,alerts silences,audit,vaults members --vault list,\
                 vaults invitations --vault list";
    for noun in nouns.split(',') {
        let (bare, list) =
            (run_json(&user, noun).await, run_json(&user, &format!("{noun} list")).await);
        assert!(bare.as_object().unwrap().keys().eq(list.as_object().unwrap().keys()), "{noun}");
    }
    assert_eq!(run_json(&user, "files list --expires-within 1s").await, json!({"files": []}));
    let (table, _) = user.succeed("files list --expires-within 1000d").await;
    assert!(table.contains("EXPIRES") && table.contains("list/a.txt"), "{table}");
    assert!(user.succeed("vaults export list").await.0.contains("a.txt"));

    assert!(run_json(&user, "whoami").await["scopes"].is_array());
    let edge = run_json(&user, "edges list").await["nodes"][0]["node"].take();
    assert_eq!(
        run_json(&user, &format!("edges show {}", edge.as_str().unwrap())).await["node"],
        edge
    );
    for line in ["edges show missing", "domains show missing.test", "sites show missing"] {
        assert_eq!(user.run(line).await.status.code(), Some(1), "{line}");
    }
}

#[tokio::test]
async fn a_deploy_that_times_out_is_not_saved() {
    let (fleet, _) = sites::fleet(|it| it.regions = 1).await;
    let user = User::of(&fleet);
    user.write("dist/index.html", "one");
    let output = user.run("deploy dist --site blog --save --timeout 1ms").await;
    assert_eq!(output.status.code(), Some(5), "{output:?}");
    assert!(!user.home.path().join("wcdn.toml").exists());
}

#[tokio::test]
async fn a_deploy_without_a_url_suggests_a_domain() {
    // Without edges, the fleet does not set sites.domain.
    let (fleet, _) = sites::fleet(|it| it.edges_per_region = 0).await;
    let user = User::of(&fleet);
    user.write("dist/index.html", "one");
    for (flags, hint) in
        [("", "wcdn domains create HOST --site blog"), (" --preview", "sites.domain")]
    {
        let (_, notes) = user.succeed(&format!("deploy dist --site blog --no-wait{flags}")).await;
        assert!(notes.contains(hint), "{notes}");
    }
}
