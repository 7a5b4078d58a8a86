//! Pin, unpin, pins.

use serde_json::json;
use wcdn_proto::pb::admin::v1::{PinStanding, PinState, PinnedId, WatchPinsResponse};

use super::{
    control_plane::{COMMITTED_AT_MS, ControlPlane},
    program::{Shell, id},
};

fn standing(state: PinState, held: u32) -> PinStanding {
    PinStanding { state: state.into(), held, expected: 4, ..PinStanding::default() }
}

fn pin(byte: u8, standing: PinStanding) -> PinnedId {
    PinnedId {
        id: id(byte),
        note: "front page".into(),
        by: "ops".into(),
        pinned_at_ms: COMMITTED_AT_MS,
        standing: Some(standing),
    }
}

fn pins() -> Vec<PinnedId> {
    let failed = PinStanding {
        failed: 1,
        reason: "eu-2: no origin has the blob".into(),
        ..standing(PinState::Degraded, 3)
    };
    let requested = standing(PinState::Requested, 0);
    vec![pin(1, standing(PinState::Held, 4)), pin(2, failed), pin(3, requested)]
}

#[tokio::test]
async fn pins_are_listed_over_all_pages_with_how_far_each_is() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    assert_eq!(shell.run("pins").await.done(), "no content is pinned\n");
    control_plane.state().pins = pins();
    let expected = "\
ID                                           STATE      EDGES  PINNED AT                 PINNED BY  NOTE        REASON
AQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQEBAQE  held       4/4    2026-11-25T12:00:00.250Z  ops        front page
AgICAgICAgICAgICAgICAgICAgICAgICAgICAgICAgI  degraded   3/4    2026-11-25T12:00:00.250Z  ops        front page  eu-2: no origin has the blob
AwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwMDAwM  requested  0/4    2026-11-25T12:00:00.250Z  ops        front page
";
    assert_eq!(shell.run("pins").await.done(), expected);
    let printed = shell.run("pins --json").await.json();
    let degraded = json!({
        "id": id(2), "state": "degraded", "held": 3, "expected": 4, "overBudget": 0, "failed": 1,
        "reason": "eu-2: no origin has the blob", "note": "front page", "by": "ops",
        "pinnedAt": "2026-11-25T12:00:00.250Z",
    });
    assert_eq!(printed["pins"][1], degraded);
    assert_eq!(printed["pins"][0]["reason"], json!(null));
}

#[tokio::test]
async fn pins_of_one_state_are_listed_alone() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().pins = pins();
    let shell = Shell::of(&control_plane);
    let printed = shell.run("pins --state requested --json").await.json();
    assert_eq!(printed["pins"].as_array().map(Vec::len), Some(1));
    assert_eq!(printed["pins"][0]["id"], json!(id(3)));
    let none = shell.run("pins --state over-budget").await.done();
    assert_eq!(none, "no pins are in state over_budget\n");
}

#[tokio::test]
async fn pin_and_unpin_say_what_they_did() {
    let control_plane = ControlPlane::start().await;
    let shell = Shell::of(&control_plane);
    let line = format!("pin {} --note front --idempotency-token t1", id(1));
    assert_eq!(
        shell.run(&line).await.done(),
        "Pin of 1 ID accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let expected =
        format!("PinRequest {{ ids: [{:?}], note: \"front\", idempotency_token: \"t1\" }}", id(1));
    assert_eq!(control_plane.state().asked.join("\n"), expected);
    let printed = shell.run(&format!("unpin {} {}", id(1), id(2))).await.done();
    assert_eq!(
        printed,
        "Unpin of 2 IDs accepted; to check the edges, run: wcdn edges receipt chg_1\n"
    );
    let printed = shell.run(&format!("pin {} --json", id(1))).await.json();
    assert_eq!(printed["change"]["kind"], "pin");
    let list = shell.file("ids", &format!("{} # the logo\n{}\n", id(1), id(2)));
    let printed = shell.run(&format!("pin --file {} -q", list.display())).await.done();
    assert_eq!(printed, "chg_1\n");
}

#[tokio::test]
async fn waiting_ends_once_every_pin_is_held() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().pin_updates = vec![
        WatchPinsResponse { requested: 1, filling: 1, ..WatchPinsResponse::default() },
        WatchPinsResponse { held: 2, ..WatchPinsResponse::default() },
    ];
    // The first stream breaks off, and is opened again.
    control_plane.state().breaks = 1;
    let shell = Shell::of(&control_plane);
    let printed = shell.run(&format!("pin {} {} --wait", id(1), id(2))).await.done();
    assert_eq!(printed, "2 of 2 pins held in cache\n");
    let printed = shell.run(&format!("pin {} --wait --json", id(1))).await.json();
    let counts = json!({
        "requested": 0, "filling": 0, "held": 2, "degraded": 0, "overBudget": 0, "unpinned": 0,
    });
    assert_eq!((&printed["counts"], &printed["troubled"]), (&counts, &json!([])));
}

#[tokio::test]
async fn a_pin_that_cannot_be_held_is_named_with_the_reason_and_exits_with_5() {
    let control_plane = ControlPlane::start().await;
    let over = PinStanding {
        over_budget: 2,
        reason: "eu-1: 64 MiB are full".into(),
        ..standing(PinState::OverBudget, 2)
    };
    control_plane.state().pin_updates = vec![WatchPinsResponse {
        held: 1,
        over_budget: 1,
        troubled: vec![pin(2, over)],
        ..WatchPinsResponse::default()
    }];
    let ran = Shell::of(&control_plane).run(&format!("pin {} {} --wait", id(1), id(2))).await;
    let expected = format!(
        "{:<43}  STATE        EDGES  REASON\n\
         {}  over_budget  2/4    eu-1: 64 MiB are full\n1 of 2 pins held in cache; 1 over budget\n",
        "ID",
        id(2)
    );
    assert_eq!((ran.code, ran.stdout), (Some(5), expected));
}

#[tokio::test]
async fn waiting_for_pins_ends_when_its_time_is_over() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().pin_updates =
        vec![WatchPinsResponse { filling: 1, ..WatchPinsResponse::default() }];
    control_plane.state().hangs = true;
    let ran = Shell::of(&control_plane).run(&format!("pin {} --wait --timeout 2s", id(1))).await;
    assert_eq!(ran.code, Some(5));
    let told = "wcdn: timed out after 2s waiting for the pins of chg_1: 0 of 1 pin held in cache; 1 filling; \
                edges keep fetching them; check with `wcdn cache pins list`";
    assert_eq!(ran.stderr.lines().last(), Some(told));
}
