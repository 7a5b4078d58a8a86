//! Nodes, blocks, explain, status: what is, as tables and as JSON.

use serde_json::json;
use wcdn_proto::pb::{
    admin::v1::{BlockedId, Node, NodeHolding, NodeLoad},
    edge::v1::{DiskCacheStatus, Holding, Keeping, PinState},
};

use super::{
    control_plane::{COMMITTED_AT_MS, ControlPlane, at},
    program::{Shell, id},
};

fn nodes() -> Vec<Node> {
    let live = Node {
        node: "eu-west-1".into(),
        region: "eu-west".into(),
        version: "0.1.0".into(),
        edge_url: "http://10.0.0.5:8080".into(),
        applied: at(1, 42),
        state: "live".into(),
        confirmed_ago_ms: 350,
        has_session: true,
        strict: true,
        load: Some(NodeLoad {
            cpu: 257,
            memory_bytes: 1_000,
            memory_limit_bytes: 4_000,
            disk_bytes: 500,
            disk_free_bytes: 450,
            ..NodeLoad::default()
        }),
        disk_cache: Some(DiskCacheStatus {
            state: "ready".into(),
            error: String::new(),
            capacity_bytes: 4 << 30,
            used_bytes: 1 << 20,
        }),
        ..Node::default()
    };
    let lost = Node {
        node: "us-1".into(),
        region: "us".into(),
        applied: at(1, 30),
        state: "lost".into(),
        confirmed_ago_ms: 61_000,
        ..Node::default()
    };
    vec![live, lost]
}

#[tokio::test]
async fn nodes_are_listed_with_how_far_each_is() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().nodes = nodes();
    let shell = Shell::of(&control_plane);
    let expected = "\
EDGE       REGION   STATE          APPLIED  BEHIND  CONFIRMED   SESSION  VERSION  URL                   CPU   MEMORY  DISK  DISK CACHE
eu-west-1  eu-west  live (strict)  1:42     0       350 ms ago  yes      0.1.0    http://10.0.0.5:8080  25 %  25 %    10 %  1 MiB of 4 GiB
us-1       us       lost           1:30     12      61 s ago    no                                      -     -       -     -
1 of 2 edges live; latest event log position: 1:42
";
    assert_eq!(shell.run("nodes --verbose").await.done(), expected);
    let quiet = shell.run("nodes --quiet").await.done();
    assert_eq!(quiet.lines().count(), 2, "no headings, no summary: {quiet}");
    let printed = shell.run("nodes --json").await.json();
    assert_eq!(printed["head"], "1:42");
    assert_eq!(
        printed["nodes"][0],
        json!({
            "node": "eu-west-1", "region": "eu-west", "state": "live", "applied": "1:42",
            "confirmedAgoMs": 350, "version": "0.1.0", "hasSession": true, "strict": true,
            "edgeUrl": "http://10.0.0.5:8080", "cordoned": false, "cordonReason": null,
            "load": {
                "cpu": 257, "memoryBytes": 1_000, "memoryLimitBytes": 4_000,
                "diskBytes": 500, "diskFreeBytes": 450,
                "cacheBytes": 0, "cacheLimitBytes": 0, "connections": 0, "uptimeS": 0,
            },
            "diskCache": {
                "state": "ready", "error": null, "capacityBytes": 4_u64 << 30, "usedBytes": 1 << 20,
            },
        })
    );
    assert!(printed["nodes"][1]["load"].is_null());
}

#[tokio::test]
async fn a_node_that_is_cordoned_says_why_until_it_takes_viewers_again() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().nodes = nodes();
    let shell = Shell::of(&control_plane);
    let told = shell.run("nodes cordon eu-west-1 --reason disks").await.done();
    assert_eq!(told, "eu-west-1 is cordoned and receives no new traffic\n");
    let listed = shell.run("nodes").await.done();
    assert!(listed.contains("live (strict), cordoned"), "{listed}");
    assert!(listed.contains("\neu-west-1 is cordoned: disks\n"), "{listed}");
    let told = shell.run("nodes uncordon eu-west-1 --json").await.json();
    assert_eq!((&told["cordoned"], &told["node"]), (&json!(false), &json!("eu-west-1")));
}

#[tokio::test]
async fn forget_removes_the_named_node() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().nodes = nodes();
    let (shell, name) = (Shell::of(&control_plane), nodes().remove(1).node);
    let printed = shell.run(&format!("nodes forget {name} --json")).await.json();
    assert_eq!(printed, json!({"node": name, "forgotten": true}));
    assert!(!shell.run("nodes").await.done().contains(&name));
    let printed = shell.run("nodes forget eu-west-1").await.done();
    assert_eq!(printed, "forgot eu-west-1; receipts omit it until it connects again\n");
}

#[tokio::test]
async fn blocks_are_listed_over_all_pages() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    assert_eq!(shell.run("blocks").await.done(), "no content is blocked\n");
    let block = |byte| BlockedId {
        id: id(byte),
        reason: format!("court \x1b[2J order {byte}"),
        by: "ops".into(),
        blocked_at_ms: COMMITTED_AT_MS,
        cid: String::new(),
    };
    control_plane.state().blocks = (1..=3).map(block).collect();
    let expected = "\
ID                                           BLOCKED AT                BLOCKED BY  REASON
AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE  2026-11-25T12:00:00.250Z  ops         court  [2J order 1
AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI  2026-11-25T12:00:00.250Z  ops         court  [2J order 2
AwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwM  2026-11-25T12:00:00.250Z  ops         court  [2J order 3
";
    assert_eq!(shell.run("blocks").await.done(), expected);
    let printed = shell.run("blocks --json").await.json();
    assert_eq!(printed["blocks"].as_array().map(Vec::len), Some(3));
    assert_eq!(
        printed["blocks"][2],
        json!({
            "id": id(3), "reason": "court \u{1b}[2J order 3", "by": "ops",
            "blockedAt": "2026-11-25T12:00:00.250Z",
        })
    );
    let cid = "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq".to_owned();
    control_plane.state().blocks = vec![BlockedId { cid: cid.clone(), ..block(4) }];
    assert!(shell.run("blocks").await.done().contains(&format!("\n{cid}  2026")));
    assert_eq!(shell.run("blocks --json").await.json()["blocks"][0]["cid"], json!(cid));
}

#[tokio::test]
async fn explain_tells_what_each_node_holds_and_why_one_is_silent() {
    let control_plane = ControlPlane::start().await;
    let holding = |node: &str, holding, unanswered: &str| NodeHolding {
        node: node.into(),
        region: "eu".into(),
        holding,
        unanswered: unanswered.into(),
        pin: None,
    };
    let held = Holding {
        tier: "memory".into(),
        length: 2 << 20,
        verified: "full".into(),
        content_type: "image/png".into(),
        token: at(1, 42),
        removed: at(1, 40),
        inserted_at_ms: COMMITTED_AT_MS,
        applied: at(1, 42),
        blocked: false,
        pinned: true,
        partial: false,
    };
    let failed = PinState {
        keeping: Keeping::Failed.into(),
        reason: "no origin has the blob".into(),
        ..PinState::default()
    };
    let blocked = Holding { blocked: true, removed: at(1, 41), ..Holding::default() };
    control_plane.state().holdings = vec![
        holding("eu-1", Some(held), ""),
        holding("eu-2", Some(blocked), ""),
        holding("eu-3", None, "no session"),
        NodeHolding { pin: Some(failed), ..holding("eu-4", Some(Holding::default()), "") },
    ];
    let shell = Shell::of(&control_plane);
    let expected = format!(
        "\
EDGE  REGION  CACHE            SIZE   VERIFIED  FILL POS  PURGE POS  FETCHED                   NOTE
eu-1  eu      memory (pinned)  2 MiB  full      1:42      1:40       2026-11-25T12:00:00.250Z  image/png
eu-2  eu      none             -      -         -         1:41       -                         blocked
eu-3  eu      ?                -      -         -         -          -                         no response: no session
eu-4  eu      none             -      -         -         -          -                         pin failed: no origin has the blob
{} is cached on 1 of 4 edges; the content is blocked; the content is pinned
",
        id(1)
    );
    assert_eq!(shell.run(&format!("explain {} --verbose", id(1))).await.done(), expected);
    let short = shell.run(&format!("explain {}", id(1))).await.done();
    assert!(short.contains("VERIFIED  FETCHED") && !short.contains("1:42"), "{short}");
    let printed = shell.run(&format!("explain {} --json", id(1))).await.json();
    assert_eq!((&printed["id"], &printed["blocked"]), (&json!(id(1)), &json!(true)));
    assert_eq!(
        printed["nodes"][0]["holding"],
        json!({
            "tier": "memory", "blocked": false, "pinned": true, "length": 2_097_152, "verified": "full",
            "contentType": "image/png", "token": "1:42", "removed": "1:40",
            "fetchedAt": "2026-11-25T12:00:00.250Z", "applied": "1:42", "partial": false,
        })
    );
    let silent = json!({
        "node": "eu-3", "region": "eu", "unanswered": "no session", "holding": null, "pin": null,
    });
    assert_eq!(printed["nodes"][2], silent);
    let pin = json!({ "state": "failed", "reason": "no origin has the blob" });
    assert_eq!((&printed["pinned"], &printed["nodes"][3]["pin"]), (&json!(true), &pin));
}

#[tokio::test]
async fn status_is_that_of_the_control_plane() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let url = control_plane.url();
    let expected = format!(
        "{:<w$}  VERSION  LOG POSITION  OLDEST SEQ  LIVE EDGES\n{url}  0.1.0    1:42          7           3\n\
         Walrus committee: 101 storage nodes in epoch 34, updated 5 min ago; 2 skipped\n\
         75 % of 4 blob verifications used hashes from storage nodes\n\n\
         HEALTH   STATE     DETAILS\n\
         serving  warning   Drained. Capped.\n\
         funding  unknown   Hidden.\n\
         backups  ok        Current.\n\
         jobs     critical  Failing.\n",
        "CONTROL PLANE",
        w = url.len()
    );
    assert_eq!(shell.run("status --verbose").await.done(), expected);
    let short = shell.run("status").await.done();
    assert!(short.contains(&format!("VERSION  LIVE EDGES\n{url}  0.1.0    3\n")), "{short}");
    assert_eq!(shell.run("status -q").await.done(), format!("{url}  0.1.0  1:42  7  3\n"));
    let committee =
        json!({ "epoch": 34, "nodes": 101, "leftOut": 2, "ageMs": 300_000, "problem": "" });
    let document = json!({
        "endpoint": url, "version": "0.1.0", "head": "1:42", "floorSeq": 7, "nodesLive": 3,
        "committee": committee, "checksByProof": 3, "checksById": 1,
        "backups": {"state": "ok", "summary": "catalog 5 s old", "catalogAt": "1970-01-01T00:00:01.000Z", "snapshotAt": null},
        "jobs": [{
            "name": "renew-files", "controlPlane": "first", "problem": "the disk is full",
            "failingForMs": 300_000, "lastSuccessAt": null, "lastError": "", "lastErrorAt": null,
            "backlogMs": 0, "backlogItems": 2,
        }],
        "health": {
            "state": "critical", "summary": "In short", "fundedUntil": null,
            "serving": {"state": "warning", "summary": "Drained.", "details": ["Capped."]},
            "funding": {"state": "unknown", "summary": "Hidden.", "details": []},
            "backups": {"state": "ok", "summary": "Current.", "details": []},
            "jobs": {"state": "critical", "summary": "Failing.", "details": []},
        },
    });
    assert_eq!(shell.run("status --json").await.json(), document);
    assert_eq!(
        shell.run("status --jobs").await.done(),
        "JOB          CONTROL PLANE  STATE    LAST SUCCESS  BACKLOG  LAST ERROR\n\
         renew-files  first          failing  -             2 items  the disk is full\n"
    );
    // Without a scheme, as most servers write their addresses.
    let bare = url.trim_start_matches("http://");
    let named = shell.run(&format!("status --json --endpoint {bare}")).await.json();
    assert_eq!(named["endpoint"], bare);
}
