use proptest::prelude::*;

use super::*;

fn used() -> AuditDraft {
    let author = Author { key_id: "0123456789".to_owned(), ..crate::testing::author("ci") };
    AuditDraft::new_successful(AuditCategory::Authentication, AuditAction::KEY_USED, author)
}

/// A call without a key that was refused.
fn refused(reason: &str, address: IpAddr) -> AuditDraft {
    let author = Author { address: address.to_string(), ..Author::default() };
    let done =
        AuditDraft::new_successful(AuditCategory::Authentication, AuditAction::KEY_REFUSED, author);
    AuditDraft { outcome: AuditOutcome::Refused, target: reason.to_owned(), ..done }
}

/// An address of the network of this number.
fn address(network: u32, host: u16) -> IpAddr {
    let [a, b, c, d] = network.to_be_bytes();
    let (high, low) = (u16::from_be_bytes([a, b]), u16::from_be_bytes([c, d]));
    Ipv6Addr::new(0x2001, 0xdb8, high, low, 0, 0, 0, host).into()
}

fn count(drafts: &[AuditDraft]) -> u64 {
    drafts.iter().map(|draft| draft.count).sum()
}

#[tokio::test(start_paused = true)]
async fn frequent_events_are_logged_at_once_then_every_minute() {
    let recorder = Recorder::default();
    let begin = Instant::now();
    for _ in 0..100 {
        recorder.note_often(used(), begin);
    }
    assert_eq!(recorder.take(begin, false), [used()]);
    assert_eq!(recorder.take(begin + MINUTE / 2, false), []);
    let told = recorder.take(begin + MINUTE, false);
    assert_eq!(told, [AuditDraft { count: 99, ..used() }]);
    assert_eq!(recorder.take(begin + 3 * MINUTE, true), []);
    recorder.note_often(used(), begin);
    recorder.note_often(used(), begin);
    assert_eq!(recorder.take(begin, true).len(), 2, "nothing is left at the end");
}

#[tokio::test(start_paused = true)]
async fn dropped_entries_are_counted() {
    let recorder = Recorder::default();
    for _ in 0..MAX_WAITING + 7 {
        recorder.note(used());
    }
    let taken = recorder.take(Instant::now(), false);
    assert_eq!((taken.len(), taken[MAX_WAITING].count), (MAX_WAITING + 1, 7));
    assert_eq!(taken[MAX_WAITING].action.as_str(), "audit.lost");
}

#[tokio::test(start_paused = true)]
async fn addresses_in_one_ipv6_network_count_as_one_client() {
    let (recorder, now) = (Recorder::default(), Instant::now());
    for host in 0..500 {
        recorder.note_often(refused("API_KEY_MISSING", address(7, host)), now);
    }
    let told = recorder.take(now, true);
    assert_eq!((told.len(), count(&told)), (2, 500));
    assert_eq!(told[0].author.address, "2001:db8:0:7::");
    assert_eq!(told[1].author.address, "2001:db8:0:7::/64");
}

#[tokio::test(start_paused = true)]
async fn over_limit_events_aggregate_across_sources() {
    let (recorder, now) = (Recorder::default(), Instant::now());
    for reason in BEYOND_LIMITS {
        for network in 0..500 {
            recorder.note_often(refused(reason, address(network, 1)), now);
        }
    }
    let told = recorder.take(now, true);
    assert_eq!((told.len(), count(&told)), (4, 1_000));
    assert!(told[2..].iter().all(|draft| draft.author.address == VARIOUS));
}

#[tokio::test(start_paused = true)]
async fn anonymous_flood_is_aggregated_and_displaces_no_entries() {
    let (recorder, now) = (Recorder::default(), Instant::now());
    let flood = 200_000;
    for network in 0..flood {
        recorder.note_often(refused("API_KEY_UNKNOWN", address(network, 1)), now);
    }
    let operation = AuditDraft::new_successful(
        AuditCategory::Operation,
        AuditAction::AUDIT_EXPORT,
        used().author,
    );
    recorder.note_often(used(), now);
    recorder.note(operation.clone());
    let told = recorder.take(now, true);
    assert!(told.len() <= MAX_ANONYMOUS_KINDS + 4, "{} entries", told.len());
    assert_eq!(count(&told), u64::from(flood) + 2);
    assert!(told.contains(&used()) && told.contains(&operation));
}

/// As when the store is away for an hour.
#[tokio::test(start_paused = true)]
async fn anonymous_events_do_not_displace_operations_during_a_store_outage() {
    let (recorder, begin) = (Recorder::default(), Instant::now());
    let mut waiting = Vec::new();
    for minute in 0..60 {
        for network in 0..1_000 {
            let noise = refused("API_KEY_UNKNOWN", address(network, 1));
            recorder.note_often(noise, begin + minute * MINUTE);
        }
        // What was counted is told, and waits again behind what could not be written.
        waiting.extend(recorder.take(begin + (minute + 1) * MINUTE, false));
        waiting.drain(..).for_each(|draft| recorder.0.lock().push(draft, MAX_WAITING_ANONYMOUS));
    }
    let operation = AuditDraft::new_successful(
        AuditCategory::Operation,
        AuditAction::AUDIT_EXPORT,
        used().author,
    );
    recorder.note(operation.clone());
    assert!(recorder.take(begin, true).contains(&operation));
}

proptest! {
    #[test]
    fn events_are_never_duplicated_or_silently_dropped(
        calls in proptest::collection::vec((0..400_u32, 0..3_u16, 0..4_usize, 0..3_u64), 0..1_500),
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
        let _entered = runtime.enter();
        let (recorder, mut now) = (Recorder::default(), Instant::now());
        let mut told = Vec::new();
        for (network, host, reason, seconds) in &calls {
            let reasons = ["API_KEY_MISSING", "API_KEY_UNKNOWN", "RATE_LIMITED", "SCOPE_MISSING"];
            let mut draft = refused(reasons[*reason], address(*network, *host));
            if *reason == 3 {
                draft.author.key_id = format!("{network:010}");
            }
            recorder.note_often(draft, now);
            now += Duration::from_secs(*seconds);
            if network % 7 == 0 {
                told.extend(recorder.take(now, false));
            }
        }
        told.extend(recorder.take(now, true));
        prop_assert_eq!(count(&told), calls.len() as u64);
        prop_assert_eq!(recorder.0.lock().anonymous, 0);
        prop_assert!(recorder.0.lock().often.is_empty());
    }
}
