//! Lists of what is to be withheld.

use serde_json::json;
use tonic::Status;
use wcdn_proto::ContentId;

use super::{
    control_plane::ControlPlane,
    program::{Shell, id},
};

/// A list of a hundred ids more than fit into two changes.
const MANY: usize = 20_100;

fn many() -> String {
    let id = |n: usize| {
        let mut bytes = [0; 32];
        bytes[..8].copy_from_slice(&(n as u64).to_le_bytes());
        wcdn_proto::BlobId::from_bytes(bytes)
    };
    (0..MANY).map(|n| format!("{}\n", id(n))).collect()
}

/// What the control plane withholds.
fn withheld(control_plane: &ControlPlane) -> Vec<(String, String)> {
    let state = control_plane.state();
    let told = |(id, reason): (&ContentId, &String)| (id.to_string(), reason.clone());
    state.withheld.iter().map(told).collect()
}

#[tokio::test]
async fn a_list_is_withheld_once_and_what_is_not_served_here_is_counted() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let list = format!(
        "version: 1\nname: ours\n---\n# two of ours\n/walrus/{} court order\n\
         https://a.example/cdn/{}\n//QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM\n/ipns/a.example\n",
        id(1),
        id(2)
    );
    shell.file("ours.deny", &list);
    let dry = shell.run("blocks import ours.deny --dry-run").await.done();
    let counted = "skipped unsupported entries: 1 IPNS, 1 hashed\n";
    assert_eq!(dry, format!("2 would be blocked, 0 already blocked; {counted}"));
    assert_eq!(withheld(&control_plane), []);
    let done = shell.run("blocks import ours.deny --reason law").await.done();
    let expected = format!(
        "Block of 2 IDs accepted; to check the edges, run: wcdn edges receipt chg_1\n2 newly blocked, 0 already blocked; {counted}"
    );
    assert_eq!(done, expected);
    let expected = [(id(1), "court order".to_owned()), (id(2), "law".to_owned())];
    assert_eq!(withheld(&control_plane), expected);
    let again = shell.pipe(&list, "blocks import - --json").await.json();
    assert_eq!(
        again,
        json!({
            "lines": 8, "ids": 2, "blocked": 0, "already": 2, "allowed": 0,
            "notServed": {"ipfs": 0, "ipns": 1, "hashed": 1}, "damaged": 0, "damagedLines": [],
            "dryRun": false, "changes": [],
        })
    );
    assert_eq!(control_plane.state().asked.len(), 1, "there was nothing to change");
    shell.file("empty", "# nothing\n");
    let none = shell.run("blocks import empty").await.done();
    assert_eq!(none, "0 newly blocked, 0 already blocked\n");
}

#[tokio::test]
async fn a_damaged_list_is_not_sent_unless_its_damaged_lines_are_left_out() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("list", &format!("{}\nshort\n{}x why\n", id(1), id(2)));
    let told = shell.run("blocks import list").await.failed(2);
    assert!(
        told.starts_with("2 of 3 lines invalid, so nothing was sent: line 2, \"short\" ("),
        "{told}"
    );
    assert!(told.contains("; line 3, \"") && told.ends_with("use --lenient to skip invalid lines"));
    assert_eq!(withheld(&control_plane), []);
    let ran = shell.run("blocks import list --lenient").await;
    assert_eq!(ran.code, Some(0), "{ran:?}");
    assert!(ran.stdout.ends_with("0 already blocked; 2 invalid lines skipped\n"), "{ran:?}");
    assert!(ran.stderr.starts_with("wcdn: skipped: line 2, \"short\" ("), "{ran:?}");
    assert_eq!(withheld(&control_plane).len(), 1);
    let told = shell.run("blocks import nothing-there").await.failed(2);
    assert!(told.starts_with("cannot read the list nothing-there: "), "{told}");
}

#[tokio::test]
async fn a_long_list_goes_in_pieces_and_a_run_that_broke_off_goes_on() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    shell.file("list", &many());
    // One answer is lost: the piece is sent again.
    control_plane.state().losses = 1;
    let done = shell.run("blocks import list --json").await.json();
    assert_eq!((&done["blocked"], &done["already"]), (&json!(MANY - 10_000), &json!(10_000)));
    assert_eq!(control_plane.state().asked.len(), 3);
    assert_eq!(withheld(&control_plane).len(), MANY);

    control_plane.state().refusal = Some(Status::unavailable("stopping"));
    let told = shell.run("blocks import list").await.failed(4);
    let expected = format!("0 of {MANY} IDs were sent; run the same command again to resume");
    assert!(told.ends_with(&expected), "{told}");
    // One piece had been taken before it broke off.
    control_plane.state().refusal = None;
    let first = control_plane.state().withheld.keys().nth(10_000).copied().expect("there are more");
    drop(control_plane.state().withheld.split_off(&first));
    let printed = shell.run("blocks import list --quiet").await.done();
    assert_eq!(printed, "chg_1\nchg_1\n", "two pieces were left");
    control_plane.state().refusal = Some(Status::resource_exhausted("there is no room"));
    let told = shell.run("blocks import list").await.failed(1);
    assert!(told.contains("there is no room"), "{told}");
}
