use wcdn_store::walrus_sites::model::Dependencies;

use super::{Reason::*, *};

const NOW_MS: u64 = 1_800_000_000_000;
const SETTLE_TIME: Duration = Duration::from_secs(2);

fn id(byte: u8) -> ObjectId {
    ObjectId::from_bytes([byte; 32])
}

/// Returns a settled site at version 5, read at checkpoint 100.
fn site(byte: u8) -> WatchedSite {
    WatchedSite {
        id: id(byte),
        version: 5,
        checkpoint: Some(100),
        is_settled: true,
        rejected_version: 0,
        updated_at_ms: NOW_MS,
    }
}

/// Returns a name whose record is object 9, read at checkpoint 100.
fn mapping(name: &str, site: u8, version: Option<u64>) -> NameMapping {
    NameMapping {
        name: name.parse().unwrap(),
        site: id(site),
        dependencies: Dependencies {
            record: Some(Dependency { id: id(9), version }),
            pointers: Vec::new(),
        },
        checkpoint: Some(100),
        expires_at_ms: None,
        checked_at_ms: NOW_MS,
    }
}

fn polled(byte: u8, value: Option<u64>, checkpoint: u64) -> Snapshot {
    let versions = [(id(byte), Observed { value, checkpoint: Some(checkpoint) })].into();
    Snapshot { versions, ..Snapshot::default() }
}

/// A planner with a clock, for polls of one site.
struct Polls {
    planner: Planner,
    start: Instant,
    site: WatchedSite,
}

impl Polls {
    fn of(site: WatchedSite) -> Self {
        Self { planner: Planner::new(SETTLE_TIME), start: Instant::now(), site }
    }

    /// Returns the reason and the settled version of the load that a poll makes due.
    fn at(
        &mut self,
        second: u64,
        version: Option<u64>,
        checkpoint: u64,
    ) -> Option<(Reason, Option<u64>)> {
        let snapshot = Snapshot { sites: vec![self.site], ..polled(1, version, checkpoint) };
        let now = self.start + Duration::from_secs(second);
        let load = self.planner.plan(&snapshot, now, NOW_MS + second * 1_000).pop();
        load.map(|(reason, load)| (reason, load.settled_version))
    }
}

#[test]
fn a_new_version_is_read_once_it_has_rested() {
    let mut polls = Polls::of(site(1));
    assert_eq!(polls.at(0, Some(6), 101), None);
    assert_eq!(polls.planner.next_due(polls.start), Some(polls.start + SETTLE_TIME));
    assert_eq!(polls.at(2, Some(7), 102), None);
    assert_eq!(polls.at(4, Some(6), 101), None, "a lagging node confirms nothing");
    assert_eq!(polls.planner.next_due(polls.start + 2 * SETTLE_TIME), None);
    assert_eq!(polls.at(5, Some(7), 103), Some((Update, Some(7))));
}

#[test]
fn a_site_that_keeps_changing_is_read_every_twenty_seconds() {
    let mut polls = Polls::of(site(1));
    assert!((0..20).all(|second| polls.at(second, Some(6 + second), 101).is_none()));
    assert_eq!(polls.at(20, Some(26), 101), Some((Update, None)));
    polls.site.version = 26;
    assert_eq!(polls.at(21, Some(27), 101), None);
}

#[test]
fn a_lagging_node_causes_no_update_and_no_removal() {
    let mut polls = Polls::of(site(1));
    assert_eq!(polls.at(0, Some(4), 200), None);
    assert_eq!(polls.at(30, Some(4), 200), None);
    assert_eq!(polls.at(31, None, 99), None);
    assert_eq!(polls.at(32, None, 100), Some((Update, None)));
}

#[test]
fn a_first_read_is_repeated_after_the_settle_time() {
    let mut polls = Polls::of(WatchedSite { is_settled: false, ..site(1) });
    assert_eq!(polls.at(1, Some(5), 101), None);
    assert_eq!(polls.at(2, Some(5), 101), Some((Recheck, Some(5))));
    polls.site.is_settled = true;
    assert_eq!(polls.at(3, Some(5), 101), None);
}

#[test]
fn a_rejected_version_is_not_read_again() {
    let mut polls = Polls::of(WatchedSite { rejected_version: 7, ..site(1) });
    assert_eq!((polls.at(0, Some(7), 101), polls.at(60, Some(7), 101)), (None, None));
    assert_eq!(polls.at(61, Some(8), 102), None);
    assert_eq!(polls.at(63, Some(8), 102), Some((Update, Some(8))));
}

#[test]
fn a_name_is_resolved_again_when_its_record_changes() {
    for (stored, version, checkpoint, expected) in [
        (None, Some(3), 101, Some(Update)),
        (Some(3), Some(3), 101, None),
        (Some(3), Some(4), 101, Some(Update)),
        (Some(3), Some(2), 101, None),
        (Some(3), None, 99, None),
        (Some(3), None, 101, Some(Update)),
        (Some(0), None, 101, None),
    ] {
        let reason =
            polled(9, version, checkpoint).name_reason(&mapping("docs", 1, stored), NOW_MS);
        assert_eq!(reason, expected, "{stored:?} {version:?} {checkpoint}");
    }
    let snapshot = Snapshot { names: vec![mapping("docs", 1, None)], ..polled(9, Some(3), 101) };
    let record = snapshot.changed(NOW_MS).remove(0).polled_record.unwrap();
    assert_eq!((record.value.version, record.checkpoint), (Some(3), Some(101)));
}

#[test]
fn a_name_is_resolved_again_when_it_expires_and_hourly() {
    let (snapshot, docs) = (polled(9, Some(3), 101), mapping("docs", 1, Some(3)));
    let reasons = |mapping: &NameMapping, delay_ms: u64| {
        [delay_ms - 1, delay_ms].map(|delay_ms| snapshot.name_reason(mapping, NOW_MS + delay_ms))
    };
    assert_eq!(reasons(&docs, NAME_INTERVAL_MS), [None, Some(Revalidate)]);
    let expiring = NameMapping { expires_at_ms: Some(NOW_MS + 500), ..docs.clone() };
    assert_eq!(reasons(&expiring, 500), [None, Some(Update)]);
    let overdue = NameMapping { expires_at_ms: Some(NOW_MS - 8_000), ..docs };
    assert_eq!(reasons(&overdue, 8_000), [None, Some(Update)]);
}

#[test]
fn the_lists_and_domains_decide_what_is_dropped_and_preloaded() {
    let object = |byte| WalrusSiteName::Object(id(byte));
    let name = |text: &str| text.parse::<WalrusSiteName>().unwrap();
    let allow = [name("docs"), name("new"), name("bad"), name("evil"), object(2)];
    let policy = Policy::new(&allow, &[name("evil"), object(5)]);
    let snapshot = Snapshot {
        sites: (1..=5).map(site).collect(),
        names: vec![mapping("docs", 1, None), mapping("blog", 4, None), mapping("bad", 5, None)],
        domains: [id(3), id(6)].into(),
        ..Snapshot::default()
    };
    assert_eq!(snapshot.excluded(&policy), (vec![id(4), id(5)], vec![name("blog"), name("bad")]));
    let preloads = snapshot.preloads(&allow, &policy).into_iter();
    let preloads: Vec<_> = preloads.map(|(_, load)| (load.name, load.allow_list)).collect();
    assert_eq!(preloads, [(name("new"), AllowList::Apply), (object(6), AllowList::Ignore)]);
    assert_eq!(snapshot.watched_objects(), [1, 2, 3, 4, 5, 9].map(id));
}

#[test]
fn pinned_sites_are_updated_first_and_the_others_least_recently_updated_first() {
    let updated = |byte| WatchedSite { updated_at_ms: NOW_MS - u64::from(byte), ..site(byte) };
    let mut snapshot = Snapshot {
        sites: (1..=4).map(updated).collect(),
        names: vec![mapping("docs", 1, None), mapping("blog", 3, None)],
        domains: [id(2)].into(),
        versions: (1..=4).flat_map(|byte| polled(byte, Some(6), 101).versions).collect(),
        ..Snapshot::default()
    };
    snapshot.pin(&["docs".parse().unwrap()]);
    let loads = Planner::new(Duration::ZERO).plan(&snapshot, Instant::now(), NOW_MS);
    let loads: Vec<_> = loads.into_iter().map(|(why, it)| (it.name, (why, it.priority))).collect();
    let (pinned, other) = ((Pinned, Priority::Sync), (Update, Priority::Update));
    let expected = [(2, pinned), (1, pinned), (4, other), (3, other)];
    assert_eq!(loads, expected.map(|(byte, class)| (WalrusSiteName::Object(id(byte)), class)));
}

#[test]
fn with_a_short_settle_time_an_update_is_read_again_after_two_seconds() {
    let plan = |site, version, age_ms| {
        let snapshot = Snapshot { sites: vec![site], ..polled(1, Some(version), 101) };
        let load =
            Planner::new(Duration::ZERO).plan(&snapshot, Instant::now(), NOW_MS + age_ms).pop();
        load.map(|(reason, load)| (reason, load.is_indexed))
    };
    assert_eq!(plan(site(1), 6, 0), Some((Update, false)));
    let unsettled = WatchedSite { is_settled: false, ..site(1) };
    assert_eq!(plan(unsettled, 5, 1_999), None);
    assert_eq!(plan(unsettled, 5, 2_000), Some((Recheck, true)));
}

#[test]
fn a_poll_of_the_pending_sites_is_enough_to_settle_them() {
    let (mut planner, start) = (Planner::new(SETTLE_TIME), Instant::now());
    let snapshot = Snapshot { sites: vec![site(1), site(2)], ..polled(1, Some(6), 101) };
    assert!(planner.plan(&snapshot, start, NOW_MS).is_empty());
    assert_eq!(planner.pending_sites(), [id(1)]);
    let loads = planner.plan(&snapshot, start + SETTLE_TIME, NOW_MS);
    let loads: Vec<_> = loads.iter().map(|(_, it)| (it.settled_version, it.is_indexed)).collect();
    assert_eq!(loads, [(Some(6), true)]);
}

#[test]
fn a_version_is_current_only_if_an_up_to_date_response_confirms_it() {
    let freshness = |site, served, version, checkpoint| {
        Snapshot { sites: vec![site], ..polled(1, version, checkpoint) }.freshness(&id(1), served)
    };
    assert_eq!(freshness(site(1), 5, Some(5), 101), Freshness::Current);
    assert_eq!(freshness(site(1), 5, Some(5), 99), Freshness::Unspecified);
    assert_eq!(freshness(site(1), 5, Some(6), 101), Freshness::Outdated);
    assert_eq!(freshness(site(1), 5, None, 101), Freshness::Outdated);
    assert_eq!(freshness(site(1), 4, Some(5), 101), Freshness::Outdated);
    assert_eq!(freshness(site(2), 5, Some(5), 101), Freshness::Outdated);
    let too_large = WatchedSite { rejected_version: 6, ..site(1) };
    assert_eq!(freshness(too_large, 5, Some(6), 101), Freshness::Current);
}
