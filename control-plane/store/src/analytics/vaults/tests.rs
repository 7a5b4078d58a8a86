use crate::{
    Store,
    analytics::{
        BucketCounters, BucketSize, ContentTraffic, IntervalTraffic, SampledCount,
        TrafficDimension, TrafficFilter,
    },
    audit::author::Author,
    fixtures::{record, told, turn},
    now_ms,
    testing::{Backend, add_file, add_vault, on_both},
    vaults::model::{VaultId, VaultScope},
};

on_both!(
    identical_bytes_are_billed_to_the_vault_in_the_url,
    requests_reported_by_an_older_edge_are_attributed_by_file,
    a_vault_that_was_deleted_before_the_report_is_still_billed,
    each_vault_has_its_own_bounded_list_of_failing_paths,
);

const DAY_MS: u64 = 86_400_000;

fn taken(content: &[u8], requests: u64, vault: &str) -> ContentTraffic {
    ContentTraffic {
        content: content.to_vec(),
        requests,
        bytes: 10 * requests,
        vault: vault.to_owned(),
    }
}

async fn report(store: &Store, record: IntervalTraffic) {
    store.add_traffic(told("a", 1, vec![record]), now_ms()).await.unwrap();
}

/// Returns the requests and bytes billed to an owner.
async fn billed(store: &Store, owner: &str) -> (u64, u64) {
    let lines = store
        .traffic_rows::<BucketCounters>(&TrafficFilter::all(
            TrafficDimension::Vault,
            BucketSize::Month,
            0,
            u64::MAX,
        ))
        .await
        .unwrap();
    let own = lines.iter().filter(|line| line.owner == owner);
    own.fold((0, 0), |sum, line| (sum.0 + line.counters.requests, sum.1 + line.counters.bytes))
}

async fn top(store: &Store, vault: &VaultId) -> Vec<ContentTraffic> {
    let reach = VaultScope::Only { owners: Vec::new(), vaults: vec![vault.clone()] };
    let asked = TrafficFilter {
        scope: reach,
        ..TrafficFilter::all(TrafficDimension::VaultContents, BucketSize::Day, 0, u64::MAX)
    };
    store.top_contents(&asked, false).await.unwrap()
}

async fn identical_bytes_are_billed_to_the_vault_in_the_url(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, bob) = (add_vault(&store, "ann").await, add_vault(&store, "bob").await);
    add_file(&store, &ann, "first.js", 1).await;
    add_file(&store, &bob, "second.js", 1).await;
    let (shared, now) = ([1; 32], now_ms());
    let contents = vec![
        taken(&shared, 2, ""),
        taken(&shared, 3, ann.as_str()),
        taken(&shared, 50, bob.as_str()),
        // The edge had no room for more content IDs.
        taken(&[], 7, bob.as_str()),
    ];
    report(&store, IntervalTraffic { contents, ..record(1, now, &[]) }).await;
    assert_eq!((billed(&store, "ann").await, billed(&store, "bob").await), ((5, 50), (57, 570)));

    let fence = turn(&store).await;
    for is_packed in [false, true] {
        if is_packed {
            store.compact_contents(now + DAY_MS, fence).await.unwrap();
        }
        assert_eq!(top(&store, &ann).await, [taken(&shared, 5, ann.as_str())]);
        assert_eq!(top(&store, &bob).await, [taken(&shared, 50, bob.as_str())]);
        let all =
            TrafficFilter::all(TrafficDimension::RegionContents, BucketSize::Hour, 0, u64::MAX);
        assert_eq!(
            store.top_contents(&all, false).await.unwrap(),
            [taken(&shared, 55, bob.as_str())]
        );
        let by_time = store.content_time_series(&all, &shared).await.unwrap();
        assert_eq!(by_time.values().map(|it| it.requests).collect::<Vec<_>>(), [55]);
    }
    let file = store.file_with_content(bob.as_str(), &shared).await.unwrap().unwrap();
    assert_eq!((&*file.vault_name, &*file.file), ("bob", "second.js"));
}

async fn requests_reported_by_an_older_edge_are_attributed_by_file(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (ann, bob) = (add_vault(&store, "ann").await, add_vault(&store, "bob").await);
    add_file(&store, &ann, "lib.js", 1).await;
    let file = add_file(&store, &bob, "lib.js", 1).await;
    let names = vec![taken(file.as_str().as_bytes(), 50, "")];
    let old = |number, total| IntervalTraffic {
        has_vaults: false,
        names: names.clone(),
        ..record(number, now_ms(), &[(1, total)])
    };
    report(&store, old(1, 52)).await;
    assert_eq!((billed(&store, "ann").await, billed(&store, "bob").await), ((2, 20), (50, 500)));
    // The other 46 requests were for another version, or are in another record.
    report(&store, old(2, 4)).await;
    assert_eq!((billed(&store, "ann").await, billed(&store, "bob").await), ((2, 20), (54, 540)));
}

async fn a_vault_that_was_deleted_before_the_report_is_still_billed(on: Backend) {
    let (_fresh, store) = on.store().await;
    let bob = add_vault(&store, "bob").await;
    store.remove_vault(&bob, &Author::internal("test")).await.unwrap().unwrap();
    let contents = vec![taken(&[1; 32], 9, bob.as_str())];
    report(&store, IntervalTraffic { contents, ..record(1, now_ms(), &[]) }).await;
    assert_eq!(billed(&store, "bob").await, (9, 90));
}

async fn each_vault_has_its_own_bounded_list_of_failing_paths(on: Backend) {
    let (_fresh, store) = on.store().await;
    let failure = |n: u64| SampledCount {
        kind: 10,
        name: format!("/{n}"),
        requests: n,
        bytes: 0,
        status: 404,
    };
    let mut traffic = record(1, now_ms(), &[]);
    for (owner, paths) in [("ann", 1), ("bob", 1_000)] {
        let vault = add_vault(&store, owner).await;
        traffic.vault_samples.insert(vault.to_string(), (1..=paths).map(failure).collect());
    }
    report(&store, traffic).await;
    for (owner, kept, top) in [("ann", 1, 1), ("bob", 60, 1_000)] {
        let filter = TrafficFilter {
            scope: VaultScope::Only { owners: vec![owner.to_owned()], vaults: Vec::new() },
            ..TrafficFilter::all(TrafficDimension::VaultSamples, BucketSize::Day, 0, u64::MAX)
        };
        let rows = store.traffic_rows::<BucketCounters>(&filter).await.unwrap();
        assert_eq!(rows.len(), 1);
        assert_eq!(rows[0].counters.samples.len(), kept);
        assert!(rows[0].counters.samples.contains(&failure(top)));
    }
}
