//! Figures are what nodes told, however often and in whatever order, on both databases.

use wcdn_config as config;
use wcdn_proto::{BlobId, CertifiedBlob, ContentId, parse_time_ms};

use super::*;
use crate::{
    Store,
    audit::author::Author,
    files::{
        log_change::{Certification, CertificationEntry},
        model::{FileName, NewVersion},
    },
    fixtures::{record, told, turn, upload},
    testing::{Backend, on_both},
    uploads::tests::whole,
    vaults::model::{Vault, VaultId, VaultScope, VaultSettings},
};

on_both!(
    duplicate_records_count_once_and_gaps_are_tolerated,
    minute_hour_and_day_buckets_sum_to_the_reported_traffic,
    old_data_is_pruned_and_daily_totals_are_kept,
    blob_traffic_is_billed_to_its_first_uploader,
    top_contents_survive_hourly_compaction,
    name_traffic_is_scoped_to_its_vault_before_and_after_compaction,
    day_is_announced_once,
);

const MINUTE: u64 = 60_000;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;

fn noon() -> u64 {
    parse_time_ms("2026-12-22T12:00:00Z").unwrap()
}

/// Everything that is known of a kind in stretches of a length.
async fn all(
    store: &Store,
    subject: TrafficDimension,
    step: BucketSize,
) -> Vec<TrafficRow<BucketCounters>> {
    store.traffic_rows(&TrafficFilter::all(subject, step, 0, u64::MAX)).await.unwrap()
}

async fn requests(store: &Store, subject: TrafficDimension, step: BucketSize) -> u64 {
    all(store, subject, step).await.iter().map(|line| line.counters.requests).sum()
}

async fn duplicate_records_count_once_and_gaps_are_tolerated(on: Backend) {
    let (_fresh, store) = on.store().await;
    let tell = async |series: u64, numbers: &[u64]| {
        let records = numbers.iter().map(|number| record(*number, noon(), &[(1, 10)])).collect();
        store.add_traffic(told("a", series, records), noon()).await.unwrap().number
    };
    assert_eq!(tell(u64::MAX, &[1, 2]).await, 2);
    assert_eq!(tell(u64::MAX, &[1, 2, 3]).await, 3, "two of them are known");
    assert_eq!(tell(u64::MAX, &[7]).await, 7, "what is between is nowhere any more");
    assert_eq!(tell(u64::MAX, &[5, 6]).await, 7);
    assert_eq!(tell(u64::MAX, &[]).await, 7);
    assert_eq!(requests(&store, TrafficDimension::Node, BucketSize::Minute).await, 40);
    assert_eq!(tell(1, &[1]).await, 1, "the node lost its state, and begins anew");
    assert_eq!(requests(&store, TrafficDimension::Region, BucketSize::Day).await, 50);
    assert_eq!(store.traffic_watermarks_by_node().await.unwrap()["a"], noon() + MINUTE);

    let off = |number| IntervalTraffic { is_clock_skewed: true, ..record(number, noon(), &[]) };
    let went_off = async |records| {
        store.add_traffic(told("a", 1, records), noon()).await.unwrap().became_skewed
    };
    assert!(went_off(vec![off(2), off(3)]).await);
    assert!(!went_off(vec![off(4)]).await, "that is known");
    assert!(!went_off(vec![record(5, noon(), &[])]).await);
    assert!(went_off(vec![off(6)]).await);
}

async fn minute_hour_and_day_buckets_sum_to_the_reported_traffic(on: Backend) {
    let (_fresh, store) = on.store().await;
    let mut sum = BucketCounters::default();
    for number in 1..=29 {
        // Two hours apart, and the later first.
        let at_ms = noon() - number * 2 * HOUR - number * MINUTE;
        let (one, other) =
            (record(number, at_ms, &[(1, number)]), record(number, at_ms, &[(2, 3)]));
        sum.add(&one.tally);
        sum.add(&other.tally);
        store.add_traffic(told("a", 1, vec![one]), noon()).await.unwrap();
        store.add_traffic(told("b", 1, vec![other]), noon()).await.unwrap();
    }
    for step in [BucketSize::Minute, BucketSize::Hour, BucketSize::Day] {
        let stretches = sum_by_time(all(&store, TrafficDimension::Region, step).await);
        let mut found = BucketCounters::default();
        stretches.values().for_each(|tally| found.add(tally));
        assert_eq!(found.to_metrics(), sum.to_metrics(), "{step:?}");
        assert!(stretches.keys().all(|at_ms| step.bucket_start(*at_ms) == *at_ms));
        assert_eq!(requests(&store, TrafficDimension::Node, step).await, sum.requests);
    }
    let days = all(&store, TrafficDimension::Region, BucketSize::Day).await;
    assert_eq!(days.len(), 3);
    assert_eq!(days.iter().map(|day| day.counters.samples[0].requests).sum::<u64>(), sum.requests);
    let hours = async |region: Option<&str>, node: Option<&str>| {
        let hours = store.hourly_totals(noon() - DAY, noon(), region, node).await.unwrap();
        hours.iter().map(|(_, figures)| figures.requests).sum::<u64>()
    };
    let of_a = hours(None, Some("a")).await;
    assert_eq!(hours(None, None).await, of_a + hours(Some("eu"), Some("b")).await);
    assert_eq!((hours(Some("us"), None).await, hours(Some("us"), Some("a")).await), (0, 0));
}

async fn old_data_is_pruned_and_daily_totals_are_kept(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ages = [0, HOUR, 3 * DAY, 100 * DAY, 800 * DAY];
    let records = (1..).zip(ages).map(|(n, age)| record(n, noon() - age, &[(1, 1)])).collect();
    store.add_traffic(told("a", 1, records), noon()).await.unwrap();
    let (fence, keeps) = (turn(&store).await, config::Analytics::default());
    while store.prune_analytics(&keeps, noon(), fence).await.unwrap() {}
    for (step, left) in [(BucketSize::Minute, 2), (BucketSize::Hour, 3), (BucketSize::Day, 4)] {
        assert_eq!(requests(&store, TrafficDimension::Region, step).await, left, "{step:?}");
    }
    store.add_traffic(told("a", 1, vec![record(6, noon(), &[])]), noon()).await.unwrap();
    store.prune_analytics(&keeps, noon() + 91 * DAY, fence).await.unwrap();
    assert!(store.traffic_watermarks_by_node().await.unwrap().is_empty());
}

async fn blob_traffic_is_billed_to_its_first_uploader(on: Backend) {
    let (_fresh, store) = on.store().await;
    let new = whole(&store, &upload("one")).await;
    let bobs = Vault {
        id: VaultId::new(2),
        name: "b".to_owned(),
        settings: VaultSettings { owner: "bob".to_owned(), ..VaultSettings::default() },
        created_at_ms: 1,
        created_by: "test".to_owned(),
        revision: 1,
        files: 0,
        bytes: 0,
    };
    store.add_vault(&bobs, &Author::internal("test")).await.unwrap().unwrap();
    let name = FileName::parse("same.txt").unwrap();
    let same = NewVersion { vault: bobs.id.clone(), name, ..new.clone() };
    for new in [&new, &same] {
        store.add_version(new).await.unwrap().unwrap();
    }
    let now = crate::now_ms();
    let records = vec![record(1, now, &[(1, 5), (2, 70)]), record(2, now, &[(1, 6)])];
    store.add_traffic(told("a", 1, records), now).await.unwrap();
    let fence = turn(&store).await;
    let blob = BlobId::from_bytes([1; 32]);
    let certification = Certification {
        moves: Vec::new(),
        encrypted: Vec::new(),
        blobs: vec![CertificationEntry { id: blob.into(), content: ContentId::Blob(blob) }],
        announced: CertifiedBlob { id: blob, length: 10, digest: [1; 32] },
        publisher: "one".to_owned(),
        object: String::new(),
        epochs: 1,
        configured_epochs: 1,
        end_epoch: 7,
        payer: new.vault.to_string(),
        cost_frost: 1_001,
        estimated_cost_frost: 0,
        fence,
    };
    let mut tx = store.write().await.unwrap();
    record_purchase(&mut tx, &certification).await.unwrap();
    tx.commit().await.unwrap();
    while store.aggregate_activity(fence).await.unwrap() {}
    store.snapshot_stored_bytes(now, fence).await.unwrap();

    let month = BucketSize::Month.bucket_start(now);
    // As of now, and as it will be known later.
    for seen_ms in [now, now + 40 * DAY] {
        let usage = store.usage(month, seen_ms, &VaultScope::All).await.unwrap();
        let of = |vault: &VaultId, owner: &str| {
            let tally = &usage[&(vault.to_string(), owner.to_owned())];
            (tally.requests, tally.bytes, tally.uploads, tally.cost_frost, tally.stored_bytes)
        };
        assert_eq!(of(&new.vault, "ann"), (11, 110, 1, 1_001, 10));
        assert_eq!(of(&bobs.id, "bob"), (0, 0, 1, 0, 10));
        assert_eq!(usage.len(), 2, "what is in no vault is nobody's: {usage:?}");
    }
    let reach = VaultScope::Only { owners: vec!["bob".to_owned()], vaults: Vec::new() };
    assert_eq!(store.usage(month, now, &reach).await.unwrap().len(), 1);
    let all = sum_by_time(all(&store, TrafficDimension::Region, BucketSize::Day).await);
    assert_eq!(all.values().map(|day| (day.requests, day.uploads)).collect::<Vec<_>>(), [(81, 2)]);
}

async fn top_contents_survive_hourly_compaction(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = turn(&store).await;
    let count = async |step: BucketSize| {
        let asked =
            TrafficFilter::all(TrafficDimension::RegionContents, step, noon() - DAY, noon() + DAY);
        let mut taken = store.top_contents(&asked, false).await.unwrap();
        taken.sort_by_key(|taken| taken.content.clone());
        taken.into_iter().map(|taken| (taken.content[0], taken.requests)).collect::<Vec<_>>()
    };
    let tell = async |number, at_ms, contents: &[(u8, u64)]| {
        let records = vec![record(number, at_ms, contents)];
        store.add_traffic(told("a", 1, records), at_ms).await.unwrap();
    };
    tell(1, noon(), &[(1, 5), (2, 7)]).await;
    store.compact_contents(noon() + 30 * MINUTE, fence).await.unwrap();
    assert_eq!(count(BucketSize::Hour).await, [(1, 5), (2, 7)], "the hour goes on");
    tell(2, noon() + 31 * MINUTE, &[(1, 1)]).await;
    store.compact_contents(noon() + 71 * MINUTE, fence).await.unwrap();
    for step in [BucketSize::Hour, BucketSize::Day] {
        assert_eq!(count(step).await, [(1, 6), (2, 7)], "{step:?}");
    }
    // What comes late is added to what is packed.
    tell(3, noon() + 59 * MINUTE, &[(2, 10), (3, 1)]).await;
    let all = [(1, 6), (2, 17), (3, 1)];
    assert_eq!(count(BucketSize::Day).await, all);
    store.compact_contents(noon() + 131 * MINUTE, fence).await.unwrap();
    assert_eq!(
        (count(BucketSize::Hour).await, count(BucketSize::Day).await),
        (all.to_vec(), all.to_vec())
    );
    let asked = TrafficFilter::all(
        TrafficDimension::RegionContents,
        BucketSize::Hour,
        noon(),
        noon() + DAY,
    );
    let hours = store.content_time_series(&asked, &[2; 32]).await.unwrap();
    assert_eq!(
        hours.into_iter().map(|(at, it)| (at, it.bytes)).collect::<Vec<_>>(),
        [(noon(), 170)]
    );
    let rows: i64 = sqlx::query_scalar("SELECT COUNT(*) FROM traffic_contents")
        .fetch_one(&store.readers)
        .await
        .unwrap();
    assert_eq!(rows, 0);
}

async fn name_traffic_is_scoped_to_its_vault_before_and_after_compaction(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (fence, new) = (turn(&store).await, whole(&store, &upload("one")).await);
    let file = store.add_version(&new).await.unwrap().unwrap().file.id.to_string().into_bytes();
    let taken = |file: &[u8]| ContentTraffic {
        content: file.to_vec(),
        requests: 3,
        bytes: 30,
        vault: String::new(),
    };
    let names = vec![taken(&file), taken(b"fil_that_was_deleted")];
    let records = vec![IntervalTraffic { names, ..record(1, noon(), &[(1, 9)]) }];
    store.add_traffic(told("a", 1, records), noon()).await.unwrap();
    let of = |owner: &str| VaultScope::Only { owners: vec![owner.to_owned()], vaults: Vec::new() };
    for hours in [0, 2] {
        store.compact_contents(noon() + hours * HOUR, fence).await.unwrap();
        for (subject, reach, found) in [
            (TrafficDimension::RegionNames, VaultScope::All, vec![taken(&file)]),
            (TrafficDimension::VaultNames, of("ann"), vec![taken(&file)]),
            (TrafficDimension::VaultNames, of("bob"), vec![]),
        ] {
            let day = TrafficFilter::all(subject, BucketSize::Day, noon() - DAY, noon() + DAY);
            let asked = TrafficFilter { scope: reach, ..day };
            assert_eq!(store.top_contents(&asked, false).await.unwrap(), found, "{asked:?}");
        }
    }
    let place = &store.file_owners(std::slice::from_ref(&file)).await.unwrap()[&file];
    assert_eq!((place.vault_name.as_str(), place.file.as_str()), ("a", "a.txt"));
}

async fn day_is_announced_once(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence = turn(&store).await;
    let day = BucketSize::Day.bucket_start(noon());
    assert_eq!(store.last_reported_day().await.unwrap(), 0);
    for _ in 0..2 {
        let detail = serde_json::json!({"requests": 7});
        store.write_daily_report(day, "2026-12-22", detail, fence).await.unwrap();
    }
    assert_eq!(store.last_reported_day().await.unwrap(), day);
    let filter =
        crate::audit::Filter { action: Some("report.daily".to_owned()), ..Default::default() };
    let latest = crate::audit::Order::LatestBefore(u64::MAX);
    assert_eq!(store.audit(&filter, latest, 10).await.unwrap().len(), 1);
}
