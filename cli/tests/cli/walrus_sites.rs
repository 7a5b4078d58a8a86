//! `wcdn sites walrus`, and the `--walrus-site` option of `wcdn domains`.

use serde_json::{Value, json};
use wcdn_proto::pb::{
    admin::v1::{NodeState, PreloadJob, PreloadedRegion, WalrusSite},
    edge::v1::RedisOutcome,
};

use super::{
    changes::{applied, other},
    control_plane::ControlPlane,
    program::Shell,
};

const ID: &str = "0x5ac988828a0c9842d91e6d5bdd9552ec9fcdddf11c56bf82dff6d5566685a31e";
const BASE36_ID: &str = "29gjzk8yjl1v7zm2etee1siyzaqfj9jaru5ufs6yyh1yqsgun2";

fn site() -> WalrusSite {
    WalrusSite {
        object_id: ID.into(),
        name: "Docs".into(),
        url: format!("http://{BASE36_ID}.wal.test:4510/"),
        version: 7,
        files: 3,
        ..WalrusSite::default()
    }
}

fn single_spaced(line: &str) -> String {
    line.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn an_empty_list_explains_the_next_step() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    assert!(shell.run("walrus-sites").await.done().contains("set walrus_sites.domain"));
    assert_eq!(shell.run("walrus-sites --json").await.done(), "{\"domain\":null,\"sites\":[]}\n");
    control_plane.state().walrus_sites = Some(Vec::new());
    assert!(shell.run("walrus-sites").await.done().contains("open NAME.wal.test"));
    assert_eq!(shell.run("walrus-sites --quiet").await.done(), "");
}

#[tokio::test]
async fn the_list_identifies_sites_by_object_id_and_prints_no_control_characters() {
    let control_plane = ControlPlane::start().await;
    let named = WalrusSite {
        name: "\x1b[2J\u{9b}\u{202e}".into(),
        suins_names: vec!["a.b.sui".into(), "manual.sui".into()],
        bytes: 3 << 20,
        expires_at_ms: 1_700_000_000_000,
        ignored_entries: 2,
        problem: "too\x1b\nlarge".into(),
        ..site()
    };
    control_plane.state().walrus_sites = Some(vec![site(), named.clone()]);
    let shell = Shell::of(&control_plane);
    let table = shell.run("walrus-sites").await.done();
    let expected = [
        "SITE SUINS NAMES VERSION FILES SIZE EXPIRES PROBLEM".to_owned(),
        format!("{ID} - 7 3 - - -"),
        site().url,
        format!(
            "{ID} a.b.sui, manual.sui 7 3 3 MiB 2023-11-14 too large; a blob has expired; 2 invalid or excess \
             items ignored"
        ),
        "http://manual.wal.test:4510/".to_owned(),
    ];
    assert_eq!(table.lines().map(single_spaced).collect::<Vec<_>>(), expected);

    let printed = shell.run("walrus-sites --json").await.done();
    assert!(printed.trim_end().chars().all(|c| matches!(c, ' '..='~')), "{printed:?}");
    let list: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!((&list["domain"], &list["sites"][0]["bytes"]), (&json!("wal.test"), &Value::Null));
    assert_eq!(list["sites"][1]["name"], named.name);
    assert_eq!(list["sites"][1]["expiresAt"], "2023-11-14T22:13:20.000Z");
}

#[tokio::test]
async fn a_refresh_succeeds_only_when_every_edge_serves_the_current_version() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().walrus_sites = Some(vec![site()]);
    let shell = Shell::of(&control_plane);
    control_plane.tell(vec![other("eu-west-1", NodeState::Pending)]);
    assert_eq!(shell.run("walrus-sites refresh --no-wait --quiet").await.done(), "chg_1\n");
    let ran = shell.run("walrus-sites refresh docs.sui --timeout 100ms").await;
    assert!(ran.code == Some(5) && ran.stdout.contains(ID), "{ran:?}");
    let requests =
        ["", "docs.sui"].map(|site| format!("RefreshWalrusSitesRequest {{ site: {site:?} }}"));
    assert_eq!(control_plane.state().asked, requests);

    control_plane.tell(vec![applied("eu-west-1", 4_000, RedisOutcome::None)]);
    let printed = shell.run("walrus-sites refresh docs.sui --json").await.done();
    let result: Value = serde_json::from_str(&printed).unwrap();
    assert_eq!(
        (&result["sites"][0]["version"], &result["change"]["id"]),
        (&json!(7), &json!("chg_1"))
    );
    assert_eq!(result["receipt"]["complete"], true);

    let outdated = WalrusSite { problem: "too many files".into(), ..site() };
    control_plane.state().walrus_sites = Some(vec![outdated]);
    let ran = shell.run("walrus-sites refresh docs.sui").await;
    assert_eq!(ran.code, Some(5));
    assert!(ran.stderr.ends_with("stays at version 7: too many files\n"), "{ran:?}");
}

#[tokio::test]
async fn a_preload_reports_its_progress() {
    let control_plane = ControlPlane::start().await;
    let job = |done| PreloadJob {
        id: "pre_1".into(),
        regions: vec![PreloadedRegion {
            region: "eu".into(),
            wanted: 2,
            done,
            failed: 0,
            bytes: 9,
        }],
        settled: done == 2,
        ..PreloadJob::default()
    };
    control_plane.state().told_of_preload = vec![job(0), job(2)];
    let line = "walrus-sites preload docs.sui --region eu --wait";
    let printed = Shell::of(&control_plane).run(line).await.done();
    assert!(printed.starts_with("started preload pre_1 for 2 blobs in 1 region\n"), "{printed}");
    assert!(printed.ends_with("2 of 2 blobs cached across 1 region\n"), "{printed}");
    let request = "PreloadWalrusSiteRequest { site: \"docs.sui\", regions: [\"eu\"] }";
    assert_eq!(control_plane.state().asked, [request]);
}

#[tokio::test]
async fn domain_commands_send_the_object_id_in_hexadecimal() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for (command, id, code) in [
        ("", ID, 0),
        ("add a.test", BASE36_ID, 0),
        ("check a.test", &site().url, 5),
        ("certificate a.test --clear", ID, 0),
        ("delete a.test", BASE36_ID, 0),
    ] {
        let ran = shell.run(&format!("domains {command} --walrus-site {id}")).await;
        assert_eq!(ran.code, Some(code), "{ran:?}");
        let request = control_plane.state().asked.pop().unwrap();
        assert!(request.contains(&format!("site: {ID:?}")), "{request}");
    }
    for option in [&format!("--walrus-site {ID}"), "--site 0xa1"] {
        let printed = shell.run(&format!("domains add a.test {option}")).await.done();
        assert!(printed.ends_with(&format!("wcdn domains check a.test {option}\n")), "{printed}");
    }
}

#[tokio::test]
async fn a_domain_needs_either_a_site_name_or_an_object_id() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for (options, expected) in [
        ("", "--site <NAME>|--vault <VAULT>|--walrus-site <ID>"),
        (&format!("--site blog --walrus-site {ID}"), "cannot be used with"),
        ("--walrus-site docs.sui", "wcdn sites walrus refresh docs.sui"),
        ("--walrus-site 0xzz", "expected a Sui object ID"),
    ] {
        let ran = shell.run(&format!("domains add a.test {options}")).await;
        assert!(ran.code == Some(2) && ran.stderr.contains(expected), "{ran:?}");
    }
    assert_eq!(control_plane.state().calls, 0);
}
