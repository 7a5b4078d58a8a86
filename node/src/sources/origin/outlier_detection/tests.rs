use proptest::prelude::*;

use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Until when it is ejected, from `now`.
fn ejected_for(health: &Health, now: Instant) -> Option<Duration> {
    match health.availability(now) {
        Availability::Ejected(until) => Some(until.saturating_duration_since(now)),
        Availability::Passing | Availability::BackingOff(_) => None,
    }
}

#[tokio::test(start_paused = true)]
async fn outage_ejects_immediately_and_each_failed_probe_doubles_the_time() {
    let (mut health, mut now) = (Health::default(), Instant::now());
    let mut spans = Vec::new();
    for _ in 0..8 {
        assert_eq!(health.availability(now), Availability::Passing);
        health.admit(now);
        health.note(Verdict::Outage, now);
        let span = ejected_for(&health, now).unwrap();
        spans.push(span.as_secs());
        now += span;
    }
    assert_eq!(spans, [1, 2, 4, 8, 16, 32, 60, 60]);
}

#[tokio::test(start_paused = true)]
async fn an_ejected_origin_gets_one_probe_after_its_time_out() {
    let (mut health, start) = (Health::default(), Instant::now());
    health.note(Verdict::Outage, start);
    let now = start + SECOND;
    assert_eq!(health.availability(now), Availability::Passing, "somebody may try");
    assert!(health.admit(now));
    assert!(health.is_probed());
    assert_eq!(health.availability(now), Availability::Ejected(now), "nobody else may");
    assert!(!health.admit(now));
    health.probe_ended(now);
    assert!(health.admit(now), "a probe without a verdict is made again");
    health.note(Verdict::Answered, now);
    assert_eq!(health.availability(now), Availability::Passing);
    assert!(!health.is_probed() && !health.admit(now));
}

#[tokio::test(start_paused = true)]
async fn ejected_origin_used_as_a_last_resort_can_recover_early() {
    let (mut health, now) = (Health::default(), Instant::now());
    health.note(Verdict::Outage, now);
    assert!(health.admit(now));
    health.note(Verdict::Outage, now);
    assert_eq!(ejected_for(&health, now), Some(SECOND), "failing costs it nothing more");
    assert!(health.admit(now));
    health.probe_ended(now);
    assert_eq!(ejected_for(&health, now), Some(SECOND));
    assert!(health.admit(now));
    health.note(Verdict::Answered, now);
    assert_eq!(health.availability(now), Availability::Passing);
    health.note(Verdict::Lie, now);
    assert!(!health.admit(now), "but one that lied stays away");
}

#[tokio::test(start_paused = true)]
async fn answers_that_were_under_way_do_not_end_an_ejection() {
    let (mut health, now) = (Health::default(), Instant::now());
    health.note(Verdict::Outage, now);
    health.note(Verdict::Answered, now);
    health.note(Verdict::Outage, now);
    assert_eq!(ejected_for(&health, now), Some(SECOND), "and failures do not make it longer");
}

#[tokio::test(start_paused = true)]
async fn three_consecutive_faults_eject_and_a_success_resets_the_count() {
    let (mut health, now) = (Health::default(), Instant::now());
    for verdict in [Verdict::Fault, Verdict::Fault, Verdict::Answered, Verdict::Fault] {
        health.note(verdict, now);
    }
    health.note(Verdict::Fault, now);
    assert_eq!(ejected_for(&health, now), None);
    assert_eq!(health.strikes(), 2);
    health.note(Verdict::Fault, now);
    assert_eq!(ejected_for(&health, now), Some(SECOND));
}

#[tokio::test(start_paused = true)]
async fn majority_of_faults_ejects_after_ten_samples() {
    let (mut health, now) = (Health::default(), Instant::now());
    let mut seen = 0;
    for verdict in [Verdict::Fault, Verdict::Fault, Verdict::Answered].into_iter().cycle() {
        health.note(verdict, now);
        seen += 1;
        if ejected_for(&health, now).is_some() {
            break;
        }
        assert!(seen < 20, "never ejected");
    }
    assert!(seen >= 10, "ejected after {seen}");
}

#[tokio::test(start_paused = true)]
async fn corrupt_data_ejects_for_a_minute_and_then_allows_one_probe() {
    let (mut health, start) = (Health::default(), Instant::now());
    health.note(Verdict::Outage, start);
    health.note(Verdict::Lie, start);
    assert_eq!(ejected_for(&health, start), Some(LONGEST_EJECTION));
    let now = start + LONGEST_EJECTION;
    assert!(health.admit(now));
    health.note(Verdict::Lie, now);
    assert_eq!(ejected_for(&health, now), Some(LONGEST_EJECTION));
}

#[tokio::test(start_paused = true)]
async fn an_origin_that_flaps_is_ejected_longer_each_time_until_it_behaves() {
    let (mut health, mut now) = (Health::default(), Instant::now());
    for expected in [1, 2, 4] {
        health.note(Verdict::Outage, now);
        let span = ejected_for(&health, now).unwrap();
        assert_eq!(span.as_secs(), expected);
        now += span;
        health.note(Verdict::Answered, now);
    }
    now += LONGEST_EJECTION;
    health.note(Verdict::Outage, now);
    assert_eq!(ejected_for(&health, now), Some(SECOND), "a minute of peace is forgotten");
}

#[tokio::test(start_paused = true)]
async fn a_busy_origin_is_backed_off_from_and_not_ejected() {
    let (mut health, mut now) = (Health::default(), Instant::now());
    let mut spans = Vec::new();
    for _ in 0..8 {
        health.note(Verdict::Busy(None), now);
        let Availability::BackingOff(end) = health.availability(now) else { panic!() };
        spans.push((end - now).as_millis());
        now = end;
    }
    assert_eq!(spans, [500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000]);
    assert_eq!(health.strikes(), 0);
    health.note(Verdict::Answered, now);
    health.note(Verdict::Busy(None), now);
    assert_eq!(health.availability(now), Availability::BackingOff(now + SECOND / 2));
}

#[tokio::test(start_paused = true)]
async fn retry_after_is_honoured_within_reason() {
    let (mut health, now) = (Health::default(), Instant::now());
    health.note(Verdict::Busy(Some(7 * SECOND)), now);
    assert_eq!(health.availability(now), Availability::BackingOff(now + 7 * SECOND));
    health.note(Verdict::Busy(Some(86_400 * SECOND)), now);
    assert_eq!(health.availability(now), Availability::BackingOff(now + LONGEST_RETRY_AFTER));
}

#[tokio::test(start_paused = true)]
async fn the_smallest_blob_refused_is_remembered_for_ten_minutes() {
    let (mut health, now) = (Health::default(), Instant::now());
    health.refused(500, now);
    health.refused(900, now);
    health.refused(300, now);
    assert_eq!(health.refused_from(now), Some(300));
    health.serves(200);
    assert_eq!(health.refused_from(now), Some(300));
    health.serves(300);
    assert_eq!(health.refused_from(now), None, "it serves them after all");
    health.refused(300, now);
    assert_eq!(health.refused_from(now + REFUSAL_TTL), None);
}

fn verdict() -> impl Strategy<Value = Verdict> {
    prop_oneof![
        Just(Verdict::Answered),
        (0u64..1_000).prop_map(|s| Verdict::Busy(Some(Duration::from_secs(s)))),
        Just(Verdict::Busy(None)),
        Just(Verdict::Fault),
        Just(Verdict::Outage),
        Just(Verdict::Lie),
    ]
}

proptest! {
    #[test]
    fn ejection_and_backoff_are_bounded_for_any_event_sequence(
        events in prop::collection::vec((verdict(), 0u64..3_000, any::<bool>()), 0..60),
    ) {
        let (mut health, mut now) = (Health::default(), Instant::now());
        for (verdict, ms, ends) in events {
            now += Duration::from_millis(ms);
            let probes = health.admit(now);
            prop_assert!(!probes || health.is_probed());
            if ends {
                health.probe_ended(now);
            }
            health.note(verdict, now);
            prop_assert!(!health.is_probed(), "a verdict ends a probe");
            let longest = match health.availability(now) {
                Availability::Passing => now,
                Availability::BackingOff(end) => end,
                Availability::Ejected(end) => end,
            };
            prop_assert!(longest <= now + LONGEST_RETRY_AFTER);
            prop_assert_eq!(
                health.availability(now + LONGEST_RETRY_AFTER),
                Availability::Passing
            );
        }
    }
}
