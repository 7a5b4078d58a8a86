//! The command line with arguments that are omitted or empty.

use serde_json::Value;
use wcdn_node::config::Only;

use crate::{cli::transfers::User, uploads::fleet};

#[tokio::test]
async fn omitted_and_empty_arguments_never_widen_a_command() {
    let (fleet, _) = fleet(|topology| {
        topology.regions = 1;
        // Exports then sign the whole vault.
        topology.edge.content.only = Some(Only::Names);
    })
    .await;
    let user = User::of(&fleet);
    user.write("d/a.txt", "a");
    user.write("d/b.txt", "b");
    for line in [
        "vaults create v --access private",
        "upload d --vault v --wait",
        "upload d --vault v --prefix / --delete",
        "vaults export v --to copy",
        "links create v/d/a.txt",
        "links create v/d/ --folder",
        "links create v/ --folder",
        "purge --vault v",
        "purge --prefix d/ --dry-run",
        "keys create all --scope files:read --all-tenants",
        "keys create any-tenant --scope files:read --any-tenant",
        "keys create guest --scope files:read --member-only",
        "keys create one --scope files:read --vault v",
        "keys update one --any-vault",
        "webhooks create all https://hooks.example/ --event custom.a --any-vault",
        "webhooks create one https://hooks.example/ --event custom.a --vault v",
        "webhooks update one --any-vault",
        "vaults create quiet",
        "webhooks create any https://hooks.example/ --any-event --vault quiet",
        "webhooks create star https://hooks.example/ --event * --vault quiet",
        "webhooks update any --any-event",
        "alerts silences create --all-rules --for 1h --reason test",
        "alerts silences create --all-rules --subject eu-west --for 1h --reason test",
    ] {
        user.succeed(line).await;
    }
    for (line, flag) in [
        ("keys create k --scope files:read", "pass --all-tenants"),
        ("keys create k --scope files:read --member-only=false", "pass --all-tenants"),
        ("keys create k --scope files:read --any-vault", "pass --all-tenants"),
        ("keys create k --scope files:read --any-network", "pass --all-tenants"),
        ("keys create k --scope files:read --vault v --all-tenants", "--all-tenants"),
        ("keys create k --scope files:read --member-only --all-tenants", "--all-tenants"),
        ("webhooks create w https://hooks.example/ --vault v", "pass --any-event"),
        ("webhooks create w https://hooks.example/ --any-vault", "pass --any-event"),
        ("webhooks create w https://hooks.example/ --event custom.a", "pass --any-vault"),
        ("webhooks create w https://hooks.example/ --any-event", "pass --any-vault"),
        ("alerts silences create --for 1h --reason test", "pass --all-rules"),
        ("alerts silences create --subject eu-west --for 1h --reason test", "pass --all-rules"),
        ("alerts silences create node-lost --all-rules --for 1h --reason test", "--all-rules"),
    ] {
        let output = user.run(line).await;
        let error = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{line}: {error}");
        assert!(output.stdout.is_empty() && error.contains(flag), "{line}: {error}");
    }
    // No flag lets a restricted key create keys, so its error must not suggest one.
    let (key, _) = user.succeed("keys create bound --scope * --vault v -q").await;
    let restricted = User::at(fleet.cluster.control_plane().unwrap().grpc, key.trim());
    let output = restricted.run("keys create k --scope files:read").await;
    let error = String::from_utf8_lossy(&output.stderr);
    assert!(error.contains("use an unrestricted key") && !error.contains("--all-"), "{error}");

    let (_, warning) = user.succeed("links create v/d").await;
    assert!(warning.contains("to sign a folder, pass `v/d/ --folder`"), "{warning}");
    // This is what a script sends for "v/$name" with an empty name.
    let unconfirmed = user.run("links create v/ -q").await;
    let message = String::from_utf8_lossy(&unconfirmed.stderr);
    assert!(unconfirmed.stdout.is_empty() && message.contains("add --folder"), "{unconfirmed:?}");

    for line in [
        "purge --vault v --prefix=",
        "purge --site=",
        "keys create k --scope files:read --vault=",
        "keys create k --scope files:read --site=",
        "keys create k --scope files:read --tenant=",
        "keys create k --scope files:read --all-tenants --network=",
        "webhooks create w https://hooks.example/ --event custom.a --vault=",
        "webhooks create w https://hooks.example/ --event custom.a --site=",
        "webhooks create w https://hooks.example/ --event= --any-vault",
        "links upload v/ --max-bytes 1KiB",
        "links upload v/n --max-bytes 1KiB --type=",
        "links create v// --folder",
        "vaults create w --tenant=",
        "sites create w --tenant=",
        "tenants suspend acne",
        "alerts silences create --all-rules --for 1h --reason test --subject=",
        "alerts rules update errors --channel=",
        "files delete v/",
        "files trash v/d/",
        "upload d/ --vault v --prefix= --delete",
    ] {
        let output = user.run(line).await;
        assert!(!output.status.success(), "{line}: {output:?}");
    }

    let json = async |line: &str| -> Value {
        serde_json::from_str(&user.succeed(&format!("{line} --json")).await.0).unwrap()
    };
    let avatar = "links create v/a.jpg --width 64 --height 64 --fit cover";
    let rejected = String::from_utf8(user.run(avatar).await.stderr).unwrap();
    assert!(rejected.contains("does not resize images"), "{rejected}");
    user.succeed("vaults update v --resize-images").await;
    assert_eq!(json(avatar).await["image"]["fit"], "cover");

    let created = json("links upload v/n --max-bytes 1KiB --metadata user=a=b").await;
    let id = created["id"].as_str().unwrap();
    let shown = json(&format!("links uploads show {id} --vault v")).await;
    assert_eq!(shown["metadata"]["user"], "a=b");
    assert_eq!(json("links uploads list --vault v").await["uploadUrls"][0], shown);
    user.succeed(&format!("links uploads delete {id} --vault v")).await;
    assert!(!user.succeed("links uploads list --vault v").await.0.contains(id));
    fleet.stop().await;
}
