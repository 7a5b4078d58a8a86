//! Purge, block, unblock, barrier, and receipts that are there already.

use serde_json::json;
use wcdn_proto::{
    BlobId,
    pb::{
        admin::v1::{NodeReceipt, NodeState, PinnedId},
        edge::v1::{Outcome, ReadBack, RedisOutcome},
    },
};

use super::{
    control_plane::ControlPlane,
    program::{Shell, id},
};

/// A node that applied the change, and told what it removed.
pub(crate) fn applied(node: &str, after_us: u64, redis: RedisOutcome) -> NodeReceipt {
    NodeReceipt {
        node: node.into(),
        region: node.rsplit_once('-').expect("a region and a number").0.into(),
        state: NodeState::Applied.into(),
        applied_after_us: after_us,
        outcome: Some(Outcome {
            memory_removed: 1,
            redis: redis.into(),
            redis_removed: 2,
            read_back: ReadBack::Clean.into(),
            ..Outcome::default()
        }),
    }
}

/// A node that did not, or not yet.
pub(crate) fn other(node: &str, state: NodeState) -> NodeReceipt {
    let region = node.rsplit_once('-').expect("a region and a number").0.into();
    NodeReceipt { node: node.into(), region, state: state.into(), ..NodeReceipt::default() }
}

#[tokio::test]
async fn a_purge_names_the_change_and_where_it_stands_in_the_log() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let line = format!("purge {} {} --force --idempotency-token t1 --verbose", id(1), id(2));
    assert_eq!(
        shell.run(&line).await.done(),
        "Purge of 2 IDs accepted (change chg_1, log position 1:42); to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let asked = control_plane.state().asked.join("\n");
    let expected = format!(
        "PurgeRequest {{ ids: [{:?}, {:?}], all: false, force: true, idempotency_token: \"t1\", \
         files: None, dry_run: false, all_vaults: false, all_files: false }}",
        id(1),
        id(2)
    );
    assert_eq!(asked, expected);
}

#[tokio::test]
async fn a_change_whose_answer_was_lost_is_sent_again_under_the_same_token() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    for command in ["purge", "block", "unblock", "pin", "unpin"] {
        control_plane.state().losses = 1;
        shell.run(&format!("{command} {}", id(1))).await.done();
        let asked = std::mem::take(&mut control_plane.state().asked);
        assert_eq!(asked.len(), 2, "{asked:?}");
        assert_eq!(asked[0], asked[1]);
        assert!(asked[0].contains("idempotency_token: \"cli-"), "{asked:?}");
    }
}

#[tokio::test]
async fn where_one_control_plane_is_gone_another_is_asked_for_the_same_change() {
    let (one, other) = (ControlPlane::start().await, ControlPlane::start().await);
    // Bound but not listening: connections are refused, and no other test gets the port.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let gone = closed.local_addr().expect("a bound socket has an address");
    let all = format!("{gone}, {},{}", one.url(), other.url());
    let shell = Shell::of(&one).set("WCDN_ENDPOINT", all);
    shell.run(&format!("purge {}", id(1))).await.done();
    assert_eq!((one.state().asked.len(), other.state().asked.len()), (1, 0));
    one.state().losses = 1;
    shell.run(&format!("purge {}", id(2))).await.done();
    assert_eq!(one.state().asked[1], other.state().asked[0], "token and all");
    let told = shell.run(&format!("status --endpoint {gone},{gone}")).await.failed(4);
    assert!(told.starts_with(&format!("cannot reach {gone}: ")), "{told}");
    let told = shell.run(&format!("status --endpoint {gone},")).await.failed(2);
    assert!(told.starts_with("invalid address \"\"; "), "{told}");
}

#[tokio::test]
async fn whoever_does_not_know_what_became_of_a_change_is_told_its_token() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().losses = 3;
    let shell = Shell::of(&control_plane);
    let told = shell.run(&format!("purge {}", id(1))).await.failed(4);
    let (_, token) = told.split_once("--idempotency-token ").expect("it is shown");
    assert!(control_plane.state().asked[1].contains(&format!("{token:?}")), "{told}");
    let told = shell.run("barrier").await.failed(4);
    assert!(!told.contains("token"), "{told}");
}

#[tokio::test]
async fn a_time_that_is_no_longer_known_is_not_shown_as_none_at_all() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![applied("eu-west-1", 0, RedisOutcome::Removed)]);
    let shell = Shell::of(&control_plane);
    let printed = shell.run("purge --all --wait --json").await.json();
    assert_eq!(printed["nodes"][0]["appliedAfterMs"], json!(null));
    let printed = shell.run("receipt chg_1 --verbose").await.done();
    assert!(!printed.contains(" ms"), "{printed}");
}

#[tokio::test]
async fn a_change_in_json_is_one_document() {
    let control_plane = ControlPlane::start().await;
    let printed = Shell::of(&control_plane).run(&format!("purge {} --json", id(1))).await.json();
    let change = json!({
        "id": "chg_1", "kind": "purge", "first": "1:41", "last": "1:42",
        "committedAt": "2026-11-25T12:00:00.250Z", "ids": 1, "by": "ci",
    });
    assert_eq!(printed, json!({ "change": change }));
}

#[tokio::test]
async fn a_quiet_change_prints_only_its_id() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![applied("eu-west-1", 4_000, RedisOutcome::Removed)]);
    let shell = Shell::of(&control_plane);
    assert_eq!(shell.run(&format!("block {} -q", id(1))).await.done(), "chg_1\n");
    assert_eq!(shell.run("purge --all --wait --quiet").await.done(), "chg_1\n");
}

#[tokio::test]
async fn a_purge_of_everything_says_so() {
    let control_plane = ControlPlane::start().await;
    let printed = Shell::of(&control_plane).run("purge --all").await.done();
    assert_eq!(
        printed,
        "Purge of everything accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    assert!(control_plane.state().asked[0].contains("ids: [], all: true, force: false"));
}

#[tokio::test]
async fn a_dry_run_tells_what_would_be_purged_and_does_nothing() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let told = shell.run("purge --all --dry-run").await.done();
    assert_eq!(told, "everything would be purged from every edge\n");
    control_plane.state().pins = vec![PinnedId { id: id(1), ..PinnedId::default() }];
    let line = format!("purge {} {} --dry-run", id(1), id(2));
    let told = shell.run(&line).await.failed(1);
    assert_eq!(
        told,
        "a purge of 2 IDs would be rejected because it includes 1 pinned blob; add --force to purge pinned content"
    );
    let told = shell.run(&format!("{line} --force --json")).await.json();
    assert_eq!(told, json!({"dryRun": true, "all": false, "ids": 2, "pinned": 1}));
    assert!(control_plane.state().asked.is_empty());
}

#[tokio::test]
async fn a_list_is_read_however_people_saved_it() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let rows =
        format!("\u{feff}blob_id;note\r\n{};\"a; b\"\r\nhttps://a/cdn/{};\r\n", id(1), id(2));
    shell.file("list.csv", &rows);
    for command in ["purge", "pin", "unpin", "unblock"] {
        let told = shell.run(&format!("{command} --from-file list.csv")).await.done();
        assert!(told.to_lowercase().starts_with(&format!("{command} of 2 ids ")), "{told}");
    }
    let ran = shell.run("block --from-file list.csv").await;
    assert_eq!(ran.code, Some(0));
    assert!(ran.stderr.contains("use `wcdn blocks import` to keep them"), "{ran:?}");
    let told = shell.run(&format!("block {} --reason {}", id(1), id(2))).await;
    assert_eq!(told.code, Some(2));
    assert!(told.stderr.contains("which would be ignored"), "{told:?}");
}

#[tokio::test]
async fn ids_come_from_a_file_or_a_pipe_each_once() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let list = format!("# stale\n{}\n{} # twice\n\n{}\n", id(1), id(2), id(1));
    shell.file("ids.txt", &list);
    let from_file = shell.run("purge --from-file ids.txt").await.done();
    let piped = shell.pipe(&list, &format!("purge {} --from-file -", id(2))).await.done();
    assert_eq!(from_file, piped);
    let asked = &control_plane.state().asked;
    assert!(asked[0].contains(&format!("ids: [{:?}, {:?}]", id(1), id(2))), "{asked:?}");
    assert!(asked[1].contains(&format!("ids: [{:?}, {:?}]", id(2), id(1))), "{asked:?}");
}

#[tokio::test]
async fn as_many_ids_as_a_purge_may_name_go_into_one_call() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let numbered = |number: u32| {
        let mut bytes = [0; 32];
        bytes[..4].copy_from_slice(&number.to_be_bytes());
        BlobId::from_bytes(bytes).to_string()
    };
    let mut list: Vec<String> = (0..100_000).map(numbered).collect();
    let printed = shell.pipe(&list.join("\n"), "purge --from-file -").await.done();
    assert_eq!(
        printed,
        "Purge of 100000 IDs accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    list.push(numbered(100_000));
    let told = shell.pipe(&list.join("\n"), "purge --from-file -").await.failed(2);
    let most = "too many IDs: got 100001, but one change allows at most 100000; split them across several commands";
    assert_eq!(told, most);
}

#[tokio::test]
async fn an_id_that_looks_like_an_option_needs_no_quoting() {
    let control_plane = ControlPlane::start().await;
    let dashed = id(0xfb);
    assert!(dashed.starts_with('-'), "{dashed}");
    let printed = Shell::of(&control_plane).run(&format!("purge {dashed} --force")).await.done();
    assert_eq!(
        printed,
        "Purge of 1 ID accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
}

#[tokio::test]
async fn block_and_unblock_say_what_they_did() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let blocked = shell.run(&format!("block {} --reason court-order", id(1))).await.done();
    assert_eq!(
        blocked,
        "Block of 1 ID accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let unblocked = shell.run(&format!("unblock {}", id(1))).await.done();
    assert_eq!(
        unblocked,
        "Unblock of 1 ID accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let json = shell.run(&format!("unblock {} --json", id(1))).await.json();
    assert_eq!(json["change"]["kind"], "unblock");
    let asked = &control_plane.state().asked;
    assert!(asked[0].contains("reason: \"court-order\""), "{asked:?}");
    assert!(asked[1].starts_with("UnblockRequest"), "{asked:?}");
}

#[tokio::test]
async fn a_receipt_has_a_line_for_each_node_and_a_summary() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    control_plane.tell(vec![
        applied("eu-west-1", 4_210, RedisOutcome::Removed),
        applied("us-west-1", 37_400, RedisOutcome::None),
        applied("us-west-2", 12_000, RedisOutcome::Unreachable),
    ]);
    let printed = shell.run(&format!("purge {} --wait --verbose", id(1))).await.done();
    let expected = "\
Purge of 1 ID accepted (change chg_1, log position 1:42)
EDGE       REGION   STATE    LATENCY  MEMORY  REDIS        READ BACK
eu-west-1  eu-west  applied  4.3 ms   1       2            clean
us-west-1  us-west  applied  38 ms    1       none         clean
us-west-2  us-west  applied  12 ms    1       unreachable  clean
Purged on 3 of 3 edges in 38 ms; Redis unreachable from us-west-2
";
    let hint = "To check the edges, run: wcdn edges receipt chg_1\n";
    assert_eq!(printed, format!("{expected}{hint}"));
    let (_, receipt) = expected.split_once('\n').expect("lines");
    assert_eq!(shell.run("receipt chg_1 --verbose").await.done(), receipt);
    assert_eq!(
        shell.run("receipt chg_1 --wait --verbose").await.done(),
        format!("{receipt}{hint}")
    );
    assert_eq!(shell.run("barrier --wait -q").await.done(), "chg_1\n");
}

#[tokio::test]
async fn a_receipt_in_json_has_what_the_nodes_told() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    control_plane.tell(vec![applied("eu-west-1", 4_250, RedisOutcome::Removed)]);
    let printed = shell.run("barrier --wait --json").await.json();
    let node = json!({
        "node": "eu-west-1", "region": "eu-west", "state": "applied", "appliedAfterMs": 4.25,
        "memoryRemoved": 1, "fillsMarked": 0, "redis": "removed", "redisRemoved": 2,
        "readBack": "clean",
    });
    assert_eq!(printed["change"]["kind"], "barrier");
    assert_eq!(printed["nodes"], json!([node]));
    assert_eq!((&printed["settled"], &printed["complete"]), (&json!(true), &json!(true)));
    assert_eq!(shell.run("receipt chg_1 --json").await.json(), printed);
}

#[tokio::test]
async fn nodes_that_did_not_apply_are_named_and_exit_with_5() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![
        applied("eu-west-1", 4_210, RedisOutcome::Removed),
        other("eu-west-2", NodeState::Lost),
        other("us-west-1", NodeState::Unconfirmed),
        other("us-west-2", NodeState::Fenced),
    ]);
    let ran = Shell::of(&control_plane).run("barrier --wait").await;
    let expected = "\
EDGE       REGION   STATE        LATENCY  MEMORY  REDIS  READ BACK
eu-west-1  eu-west  applied      4.3 ms   1       2      clean
eu-west-2  eu-west  lost         -        -       -      -
us-west-1  us-west  unconfirmed  -        -       -      -
us-west-2  us-west  fenced       -        -       -      -
Applied on 1 of 4 edges; not confirmed: eu-west-2 (lost), us-west-1 (unconfirmed), us-west-2 (fenced)
To check the edges, run: wcdn edges receipt chg_1
";
    assert_eq!((ran.code, ran.stdout.as_str(), ran.stderr.as_str()), (Some(5), expected, ""));
}

#[tokio::test]
async fn a_receipt_that_still_grows_exits_with_5() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    control_plane.tell(vec![other("eu-west-1", NodeState::Pending)]);
    shell.run("barrier").await.done();
    let ran = shell.run("receipt chg_1").await;
    assert_eq!(ran.code, Some(5));
    assert!(
        ran.stdout.ends_with("Applied on 0 of 1 edge; not confirmed: eu-west-1 (pending)\n"),
        "{ran:?}"
    );
}

#[tokio::test]
async fn a_confirmed_change_prints_one_line() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    control_plane.tell(vec![applied("eu-1", 4_000, RedisOutcome::None)]);
    for (command, result) in
        [("purge", "Purged"), ("block", "Blocked"), ("unblock", "Unblocked"), ("unpin", "Unpinned")]
    {
        let printed = shell.run(&format!("{command} {} --wait", id(1))).await.done();
        assert_eq!(printed, format!("{result} on 1 of 1 edge\n"));
    }
    let quiet = shell.run("receipt chg_1 -q").await.done();
    assert_eq!(quiet, "eu-1  eu  applied  4.0 ms  1  none  clean\n");
}

#[tokio::test]
async fn a_stale_copy_is_reported_without_verbose() {
    let control_plane = ControlPlane::start().await;
    let outcome = Some(Outcome { read_back: ReadBack::Stale.into(), ..Outcome::default() });
    control_plane.tell(vec![NodeReceipt { outcome, ..other("eu-1", NodeState::Applied) }]);
    let printed = Shell::of(&control_plane).run("purge --all --wait").await.done();
    assert!(printed.starts_with("EDGE "), "{printed}");
    assert!(printed.contains("; stale copy found on eu-1\n"), "{printed}");
}
