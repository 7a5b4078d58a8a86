//! What `--wait` shows meanwhile, and how it ends.

use wcdn_proto::pb::{admin::v1::NodeState, edge::v1::RedisOutcome};

use super::{
    changes::{applied, other},
    control_plane::ControlPlane,
    program::{Shell, id},
};

#[tokio::test]
async fn progress_goes_to_standard_error_a_line_each_second() {
    let control_plane = ControlPlane::start().await;
    let pending = other("us-west-1", NodeState::Pending);
    control_plane.tell(vec![applied("eu-west-1", 4_000, RedisOutcome::None), pending]);
    let mut running = Shell::of(&control_plane).start(&format!("purge {} --wait --json", id(1)));
    assert_eq!(running.error_line().await, "applied on 1 of 2 edges; waiting for us-west-1");
    control_plane.tell(vec![
        applied("eu-west-1", 4_000, RedisOutcome::None),
        applied("us-west-1", 1_100_000, RedisOutcome::None),
    ]);
    let ran = running.end().await;
    assert_eq!(ran.code, Some(0));
    assert!(ran.stdout.contains("\"appliedAfterMs\":1100.0"), "{}", ran.stdout);
}

#[tokio::test]
async fn quiet_waiting_shows_no_progress() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![other("us-west-1", NodeState::Pending)]);
    let ran = Shell::of(&control_plane).run("barrier --wait --quiet --timeout 2s").await;
    assert_eq!((ran.code, ran.stdout.as_str()), (Some(5), "chg_1\n"));
    assert_eq!(ran.stderr.lines().count(), 1, "only the end is told: {}", ran.stderr);
}

#[tokio::test]
async fn waiting_ends_when_its_time_is_over_and_says_how_to_go_on() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![
        applied("eu-west-1", 4_000, RedisOutcome::None),
        other("us-west-1", NodeState::Pending),
    ]);
    let ran = Shell::of(&control_plane).run("barrier --wait --timeout 2s").await;
    assert_eq!(ran.code, Some(5));
    assert!(ran.stdout.contains("us-west-1  us-west  pending"), "{}", ran.stdout);
    let told = "wcdn: timed out after 2s waiting for change chg_1: applied on 1 of 2 edges; waiting for us-west-1; \
                to keep waiting, run: wcdn edges receipt chg_1 --wait";
    assert_eq!(ran.stderr.lines().last(), Some(told));
}

#[tokio::test]
async fn an_interrupted_wait_names_the_change_and_exits_with_130() {
    let control_plane = ControlPlane::start().await;
    control_plane.tell(vec![other("us-west-1", NodeState::Pending)]);
    let mut running = Shell::of(&control_plane).start("barrier --wait --verbose");
    assert_eq!(running.line().await, "Ping accepted (change chg_1, log position 1:42)");
    assert_eq!(running.error_line().await, "applied on 0 of 1 edge; waiting for us-west-1");
    running.interrupt();
    let ran = running.end().await;
    assert_eq!(ran.code, Some(130));
    let last = ran.stderr.lines().last();
    let told = "wcdn: interrupted, but change chg_1 continues: applied on 0 of 1 edge; waiting for us-west-1; \
                to check the edges, run: wcdn edges receipt chg_1";
    assert_eq!(last, Some(told));
}

#[tokio::test]
async fn a_control_plane_that_breaks_off_is_asked_again() {
    let control_plane = ControlPlane::start().await;
    control_plane.state().breaks = 2;
    let unsettled = other("us-west-1", NodeState::Pending);
    control_plane.tell(vec![applied("eu-west-1", 4_000, RedisOutcome::None), unsettled]);
    let mut running = Shell::of(&control_plane).start("barrier --wait");
    running.error_line().await;
    assert_eq!(control_plane.state().breaks, 0, "it was cut off twice, and came back");
    control_plane.tell(vec![applied("eu-west-1", 4_000, RedisOutcome::None)]);
    let ran = running.end().await;
    assert_eq!(ran.code, Some(0));
    assert_eq!(ran.stdout, "Applied on 1 of 1 edge\n");
}

#[tokio::test]
async fn a_receipt_of_an_unknown_change_is_refused() {
    let control_plane = ControlPlane::start().await;
    for line in ["receipt chg_7", "receipt chg_7 --wait"] {
        let told = Shell::of(&control_plane).run(line).await.failed(1);
        assert_eq!(told, "no change chg_7 (NOT_FOUND)");
    }
}
