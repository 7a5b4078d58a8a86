use wcdn_proto::Span;

use super::*;

const MINUTE_MS: u64 = 60_000;
const NOW_MS: u64 = 10_000 * MINUTE_MS;

fn monitor(destination: Option<&str>) -> BackupMonitor {
    let destination = destination.map(|text| text.parse().unwrap());
    BackupMonitor { config: Backup { destination, ..Backup::default() }, started_at_ms: NOW_MS }
}

/// Returns the state of backups with these ages.
fn saved(catalog_minutes: u64, snapshot_minutes: u64) -> BackupState {
    BackupState {
        recipient: Some("age1".to_owned()),
        destination: Some("/backup".to_owned()),
        enabled_at_ms: 1,
        catalog_at_ms: NOW_MS - catalog_minutes * MINUTE_MS,
        snapshot_at_ms: NOW_MS - snapshot_minutes * MINUTE_MS,
        ..BackupState::default()
    }
}

fn on_sqlite(state: BackupState) -> BackupHealth {
    monitor(Some("/backup")).evaluate(state, Vec::new(), false, NOW_MS)
}

#[test]
fn a_hung_job_becomes_overdue_without_an_error() {
    for (state, expected, summary) in [
        (saved(5, 150), "ok", "catalog 5 min old; snapshot 2 h old"),
        (saved(6, 1), "failing", "catalog 6 min old (overdue); snapshot 60 s old"),
        (saved(0, 151), "failing", "catalog 0 s old; snapshot 2 h old (overdue)"),
    ] {
        let status = on_sqlite(state).to_wire();
        assert_eq!((&*status.state, &*status.summary), (expected, summary));
    }
}

#[test]
fn the_limit_follows_the_interval() {
    let mut daily = monitor(Some("/backup"));
    daily.config.snapshot_interval = Span::secs(86_400);
    let is_overdue =
        |hours: u64| daily.evaluate(saved(0, hours * 60), Vec::new(), false, NOW_MS).is_overdue();
    assert_eq!([48, 49].map(is_overdue), [false, true]);
}

#[test]
fn a_first_backup_becomes_overdue_despite_a_restart() {
    let state = |minutes: u64| {
        let enabled_at_ms = NOW_MS - minutes * MINUTE_MS;
        on_sqlite(BackupState { enabled_at_ms, snapshot_at_ms: 0, ..saved(0, 0) }).to_wire().state
    };
    assert_eq!([1, 151].map(state), ["pending", "failing"]);
}

#[test]
fn a_job_that_never_starts_becomes_overdue() {
    let mut monitor = monitor(Some("/backup"));
    monitor.config.initial_recipient = Some("age1".to_owned());
    let state = |now_ms| {
        monitor.evaluate(BackupState::default(), Vec::new(), false, now_ms).to_wire().state
    };
    assert_eq!([NOW_MS, NOW_MS + 6 * MINUTE_MS].map(state), ["pending", "failing"]);
}

#[test]
fn an_error_is_reported_before_the_backup_is_overdue() {
    let health = on_sqlite(BackupState { snapshot_problem: "disk full".to_owned(), ..saved(0, 0) });
    assert!(health.is_failing() && !health.is_overdue());
    assert!(health.summary().ends_with("; last error: disk full"));
}

#[test]
fn postgres_needs_no_snapshot_and_uses_another_replicas_destination() {
    let status = monitor(None).evaluate(saved(0, 9_000), Vec::new(), true, NOW_MS).to_wire();
    assert_eq!((&*status.state, &*status.summary), ("ok", "catalog 0 s old"));
}

#[test]
fn old_problems_do_not_count_without_a_destination() {
    let state = BackupState { catalog_problem: "timeout".to_owned(), ..saved(900, 900) };
    let key = KeyFingerprint { name: "master.key".to_owned(), id: "ab".to_owned() };
    let health = monitor(None).evaluate(state, vec![key], false, NOW_MS);
    assert!(!health.is_overdue() && !health.is_failing() && health.recovery_file.is_none());
    assert_eq!(health.to_wire().state, "off");
}

#[test]
fn declining_is_a_choice_and_does_not_hide_another_replicas_backups() {
    for (destination, is_postgres, lacks_choice, state) in [
        (None, false, true, "off"),
        (Some("none"), false, false, "off"),
        (Some("none"), true, false, "ok"),
    ] {
        let health = monitor(destination).evaluate(saved(0, 0), Vec::new(), is_postgres, NOW_MS);
        assert_eq!((health.lacks_choice(), &*health.to_wire().state), (lacks_choice, state));
    }
}
