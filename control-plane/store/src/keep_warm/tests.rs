mod last_copies;

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use wcdn_gossip::frame::SigningKey;
use wcdn_proto::pb::edge::v1::ListWarmChangesResponse;

use super::{
    maintenance::RECHECK_INTERVAL_MS,
    model::{KeepWarm, WarmDefaults, WarmSummary},
};
use crate::{
    Store,
    audit::author::Author,
    files::{log_change::FileDeletion, names},
    fixtures::{seed, turn},
    log::{
        Most,
        model::{Action, Request},
    },
    now_ms,
    publishing::epoch::{EpochClock, SavedEpoch},
    revision::RevisionPrecondition,
    tenants::model::{LimitChange, Subject, WarmAllowance},
    testing::{Backend, StoreExt as _, TestStore, on_both},
    vaults::model::VaultId,
};

on_both!(
    after_a_paged_listing_a_deletion_sends_only_its_own_records,
    regions_and_suspensions_add_and_remove_the_vault,
    admission_is_stable_and_follows_the_allowance,
    a_repacked_quilt_counts_once_and_stays_after_a_lapse,
    a_gap_in_the_feed_makes_edges_list_the_set_again,
    a_deleted_vault_leaves_no_rows,
    work_queued_by_a_fast_clock_runs_at_once,
    last_copies_stay_warm_through_every_reduction,
    a_deferred_reduction_applies_once_no_warm_file_is_at_risk,
    a_quilt_of_unknown_length_is_charged_in_full_once_it_is_measured,
);

/// The charge for a seeded file, which has one byte.
const FILE_CHARGE: u64 = 1_025;

/// An edge's copy of the set.
#[derive(Default)]
pub(crate) struct Follower {
    region: &'static str,
    cursor: Bytes,
    pub(crate) names: BTreeSet<Bytes>,
    pub(crate) blobs: BTreeSet<Bytes>,
}

impl Follower {
    /// Applies all changes, and returns the last page.
    pub(crate) async fn sync(&mut self, store: &Store) -> ListWarmChangesResponse {
        loop {
            let page = store.warm_changes(self.region, &self.cursor).await.unwrap().unwrap();
            self.names.retain(|key| !page.reset && !page.removed_names.contains(key));
            self.blobs.retain(|id| !page.reset && page.removed_blobs.iter().all(|it| it.id != *id));
            self.names.extend(page.names.iter().map(|name| name.key.clone()));
            self.blobs.extend(page.blobs.iter().map(|blob| blob.id.clone()));
            self.cursor = page.cursor.clone();
            if !page.more {
                return page;
            }
        }
    }

    /// Returns the numbers of names and blobs after a sync.
    async fn counts(&mut self, store: &Store) -> (usize, usize) {
        self.sync(store).await;
        (self.names.len(), self.blobs.len())
    }
}

/// Publishes the queued names, and finishes the background work.
pub(crate) async fn settle(store: &Store) {
    append(store, Action::MoveNames).await;
    while store.has_warm_work(now_ms()).await.unwrap() {
        store.run_warm_step(now_ms()).await.unwrap();
    }
}

/// Returns the new sequence number of the log.
async fn append(store: &Store, action: Action) -> u64 {
    let key = Arc::new(SigningKey::from_seed(&[7; 32]));
    let most = Most { blocks: 1, pins: 1, keys: 1 };
    let request = Request { action, by: Author::internal("test"), token: None };
    let committed = store.append(&key, most, &[request]).await.unwrap();
    assert!(committed.outcomes[0].is_ok());
    committed.head.seq
}

struct Scene {
    _fresh: TestStore,
    store: Store,
    vault: VaultId,
}

impl Scene {
    /// Creates a warm vault, and another one that is not warm.
    async fn new(on: Backend, files: u32, allowance_bytes: u64) -> Self {
        let (fresh, store) = on.store().await;
        store.set_warm_defaults(WarmDefaults { warms_sites: true, allowance_bytes }).await.unwrap();
        seed(&store, "ben", 5_000, 1).await;
        let vault = seed(&store, "ann", 0, files).await;
        let scene = Self { _fresh: fresh, store, vault };
        scene.set(KeepWarm::AllRegions).await;
        scene
    }

    async fn set(&self, setting: KeepWarm) {
        let author = Author::internal("test");
        self.store
            .set_keep_warm(&self.vault, &setting, &RevisionPrecondition::Any, &author)
            .await
            .unwrap()
            .unwrap();
        assert!(self.summary().await.is_updating);
        settle(&self.store).await;
    }

    async fn limit(&self, change: LimitChange) {
        let owner = Subject::Owner("ann".to_owned());
        let author = Author::internal("test");
        self.store
            .change_limits(&owner, &change, &RevisionPrecondition::Any, &author, now_ms())
            .await
            .unwrap()
            .unwrap();
        settle(&self.store).await;
    }

    async fn allow(&self, allowance: WarmAllowance) {
        let warm_allowance = Some(allowance);
        self.limit(LimitChange::ByOperator { cap: None, max_frost_per_day: None, warm_allowance })
            .await;
    }

    async fn delete_first_file(&self) -> u64 {
        let file = "fil_000000000000000010000000".parse().unwrap();
        append(&self.store, Action::DeleteFiles(FileDeletion::Files(vec![file]))).await
    }

    /// Publishes events for the first two files.
    async fn announce(&self) {
        let mut tx = self.store.write().await.unwrap();
        for name in [b"10000000", b"10000001"] {
            names::enqueue_file(&mut tx, self.vault.as_str(), name).await.unwrap();
        }
        tx.commit().await.unwrap();
        settle(&self.store).await;
    }

    async fn summary(&self) -> WarmSummary {
        self.store.warm_summary(&self.vault).await.unwrap().unwrap()
    }
}

async fn after_a_paged_listing_a_deletion_sends_only_its_own_records(on: Backend) {
    let scene = Scene::new(on, 510, 1 << 30).await;
    let mut edge = Follower::default();
    assert_eq!(edge.counts(&scene.store).await, (510, 510));
    assert!(!scene.summary().await.is_updating);

    // No background step runs between the event and the page.
    let log_seq = scene.delete_first_file().await;
    assert!(!scene.summary().await.is_covered_by(edge.region, &edge.cursor));
    let page = edge.sync(&scene.store).await;
    assert_eq!(page.position.unwrap().seq, log_seq);
    assert_eq!((page.removed_names.len(), page.removed_blobs.len()), (1, 1));
    assert!(page.names.is_empty() && page.blobs.is_empty() && !page.reset);
    assert!(scene.summary().await.is_covered_by(edge.region, &edge.cursor));
    assert_eq!(edge.sync(&scene.store).await.cursor, page.cursor);

    scene.store.run("UPDATE versions SET media_type = 'image/png'").await;
    scene.announce().await;
    let paths = ["10000001".to_owned()];
    let lookup = scene.store.resolve_file_paths(&scene.vault, &paths).await.unwrap();
    assert_eq!(edge.sync(&scene.store).await.names, [lookup[0].to_wire()]);
}

async fn regions_and_suspensions_add_and_remove_the_vault(on: Backend) {
    let scene = Scene::new(on, 2, 1 << 30).await;
    let mut edge = Follower { region: "eu", ..Follower::default() };
    assert_eq!(edge.counts(&scene.store).await, (2, 2));
    scene.set(KeepWarm::Regions(vec!["us".to_owned()])).await;
    assert_eq!(edge.counts(&scene.store).await, (0, 0));
    scene.set(KeepWarm::Regions(vec!["eu".to_owned(), "us".to_owned()])).await;
    assert_eq!(edge.counts(&scene.store).await, (2, 2));
    scene.limit(LimitChange::Suspend { reason: String::new() }).await;
    assert_eq!(edge.counts(&scene.store).await, (0, 0));
    scene.limit(LimitChange::Resume).await;
    assert_eq!(edge.counts(&scene.store).await, (2, 2));
    scene.set(KeepWarm::Default).await;
    assert_eq!(edge.counts(&scene.store).await, (0, 0));
    assert_eq!(scene.summary().await.used_bytes, 0);
}

async fn admission_is_stable_and_follows_the_allowance(on: Backend) {
    let scene = Scene::new(on, 4, 2 * FILE_CHARGE).await;
    let mut edge = Follower::default();
    assert_eq!(edge.counts(&scene.store).await, (2, 2));
    assert_eq!(scene.summary().await.rejected_bytes, 2);
    scene.announce().await;
    assert!(edge.sync(&scene.store).await.removed_blobs.is_empty());

    scene.delete_first_file().await;
    settle(&scene.store).await;
    assert_eq!(edge.counts(&scene.store).await, (2, 2));
    for (allowance, files) in [
        (WarmAllowance::Bytes(u64::MAX), 3),
        (WarmAllowance::Bytes(FILE_CHARGE), 1),
        (WarmAllowance::Bytes(0), 0),
        (WarmAllowance::Default, 2),
    ] {
        scene.allow(allowance).await;
        assert_eq!(edge.counts(&scene.store).await, (files, files));
        assert_eq!(scene.summary().await.used_bytes, files as u64 * FILE_CHARGE);
    }
}

async fn a_repacked_quilt_counts_once_and_stays_after_a_lapse(on: Backend) {
    let scene = Scene::new(on, 2, 10_000).await;
    let mut edge = Follower::default();
    edge.sync(&scene.store).await;
    let mut patch = vec![9_u8; 32];
    patch.extend([1, 1, 0, 2, 0]);
    let repack = sqlx::query("UPDATE blobs SET content = $1, walrus_length = 50000").bind(patch);
    repack.execute(&scene.store.writer).await.unwrap();
    scene.announce().await;
    assert_eq!(edge.counts(&scene.store).await, (0, 0));
    scene.allow(WarmAllowance::Bytes(52_048)).await;
    assert_eq!(edge.counts(&scene.store).await, (2, 1));

    scene.store.run("UPDATE blobs SET state = 5, recoverable = 1").await;
    scene.announce().await;
    scene.delete_first_file().await;
    assert_eq!(edge.counts(&scene.store).await, (1, 1));
    assert_eq!(scene.summary().await.blob_bytes, 50_000);
}

async fn last_copies_stay_warm_through_every_reduction(on: Backend) {
    let scene = Scene::new(on, 1, 1 << 30).await;
    let store = &scene.store;
    let mut edge = Follower { region: "eu", ..Follower::default() };
    scene.set(KeepWarm::Regions(vec!["eu".to_owned()])).await;
    store.run("UPDATE vaults SET renews = 1").await;
    store.run("UPDATE blobs SET state = 5, recoverable = 1").await;

    scene.set(KeepWarm::Regions(vec!["us".to_owned()])).await;
    for (region, files) in [("eu", 1), ("us", 1), ("asia", 0)] {
        let mut edge = Follower { region, ..Follower::default() };
        assert_eq!(edge.counts(store).await, (files, files), "{region}");
    }
    scene.allow(WarmAllowance::Bytes(0)).await;
    // The new name sorts before the old one on the second rename.
    for rename in [
        "UPDATE files SET name = CAST('10000001' AS BLOB)",
        "UPDATE files SET name = CAST('10000000' AS BLOB)",
    ] {
        store.run(rename).await;
        scene.announce().await;
        assert_eq!(edge.counts(store).await, (1, 1));
    }
    scene.limit(LimitChange::Suspend { reason: String::new() }).await;
    assert_eq!(edge.counts(store).await, (1, 1));
    scene.limit(LimitChange::Resume).await;
    scene.set(KeepWarm::Off).await;
    assert_eq!(edge.counts(store).await, (1, 1));
    assert!(!scene.summary().await.is_updating);
    assert!(store.list_warm_vaults(1).await.unwrap()[0].is_reduction_deferred);

    scene.delete_first_file().await;
    assert_eq!(edge.counts(store).await, (0, 0));
}

async fn a_deferred_reduction_applies_once_no_warm_file_is_at_risk(on: Backend) {
    let scene = Scene::new(on, 1, 1 << 30).await;
    let store = &scene.store;
    let mut edge = Follower::default();
    // Epoch 9 has begun by the estimate, but no row is marked as expired.
    let clock = EpochClock::without_schedule(8, 86_400_000, now_ms() - 60_000);
    store.save_epoch("test", &SavedEpoch { clock, committee: Vec::new() }).await.unwrap();
    for release in [
        "UPDATE blobs SET end_epoch = 20 WHERE owner = 'ann'",
        "UPDATE vaults SET renews = 0",
        "UPDATE blobs SET state = 5, recoverable = 1, missing = 1",
    ] {
        store.run("UPDATE vaults SET renews = 1").await;
        store.run("UPDATE blobs SET end_epoch = 9").await;
        scene.set(KeepWarm::AllRegions).await;
        scene.set(KeepWarm::Off).await;
        assert_eq!(edge.counts(store).await, (1, 1), "{release}");

        store.run(release).await;
        let later_ms = now_ms() + RECHECK_INTERVAL_MS;
        while store.has_warm_work(later_ms).await.unwrap() {
            store.run_warm_step(later_ms).await.unwrap();
        }
        assert_eq!(edge.counts(store).await, (0, 0), "{release}");
    }
}

async fn work_queued_by_a_fast_clock_runs_at_once(on: Backend) {
    let scene = Scene::new(on, 1, 1 << 30).await;
    let store = &scene.store;
    store.run("UPDATE warm_vaults SET due_ms = 9000000000000").await;
    assert!(scene.summary().await.is_updating);
    assert!(!store.list_warm_vaults(1).await.unwrap()[0].is_reduction_deferred);
    settle(store).await;
    assert!(!scene.summary().await.is_updating);
}

async fn a_gap_in_the_feed_makes_edges_list_the_set_again(on: Backend) {
    let scene = Scene::new(on, 3, 1 << 30).await;
    let store = &scene.store;
    let mut edge = Follower::default();
    edge.sync(store).await;
    assert!(store.warm_changes("other", &edge.cursor).await.unwrap().unwrap().reset);

    // An index that an older release filled lacks long media types.
    let feed_id = sqlx::query_scalar("SELECT feed_id FROM warm_head").fetch_one(&store.readers);
    let feed_id: i64 = feed_id.await.unwrap();
    let old_tag =
        blake3::hash(&[feed_id.to_be_bytes().as_slice(), edge.region.as_bytes()].concat());
    let old_cursor = [&old_tag.as_bytes()[..8], &edge.cursor[8..]].concat();
    assert!(store.warm_changes(edge.region, &old_cursor).await.unwrap().unwrap().reset);

    scene.delete_first_file().await;
    store.run_warm_step(now_ms() + 25 * 3_600_000).await.unwrap();
    assert!(edge.sync(store).await.reset, "the removal was pruned");
    assert_eq!(edge.counts(store).await, (2, 2));

    store.run("UPDATE files SET trashed_at_ms = 1 WHERE folded = '10000001'").await;
    // An older control plane appends an event, and then the log gets a new epoch.
    for gap in ["UPDATE head SET seq = seq + 1", "UPDATE head SET epoch = epoch + 1"] {
        store.run(gap).await;
        append(store, Action::Barrier).await;
        assert!(store.warm_changes(edge.region, &edge.cursor).await.unwrap().is_none());
        settle(store).await;
        assert!(edge.sync(store).await.reset);
        assert_eq!(edge.counts(store).await, (1, 1));
    }
}

async fn a_quilt_of_unknown_length_is_charged_in_full_once_it_is_measured(on: Backend) {
    let scene = Scene::new(on, 2, 10_000).await;
    let store = &scene.store;
    let mut patch = vec![9_u8; 32];
    patch.extend([1, 1, 0, 2, 0]);
    sqlx::query("UPDATE blobs SET content = $1").bind(patch).execute(&store.writer).await.unwrap();
    scene.announce().await;
    assert_eq!(scene.summary().await.blob_bytes, 667);

    let fence = turn(store).await;
    let due_at =
        async |at_ms: u64| store.warm_quilts_to_measure(at_ms, 8).await.unwrap().pop_first();
    let quilt = due_at(1).await.unwrap();
    store.record_warm_quilt_length(fence, &quilt, None, 1).await.unwrap();
    assert_eq!(due_at(2).await, None);
    assert_eq!(due_at(now_ms()).await, Some(quilt));

    store.record_warm_quilt_length(fence, &quilt, Some(50_000), 1).await.unwrap();
    settle(store).await;
    assert_eq!(Follower::default().counts(store).await, (0, 0));
    scene.allow(WarmAllowance::Bytes(60_000)).await;
    assert_eq!(scene.summary().await.blob_bytes, 50_000);
    assert_eq!(due_at(now_ms()).await, None);
}

async fn a_deleted_vault_leaves_no_rows(on: Backend) {
    let scene = Scene::new(on, 3, 2 * FILE_CHARGE).await;
    let store = &scene.store;
    let mut edge = Follower::default();
    assert_eq!(edge.counts(store).await, (2, 2));
    append(store, Action::DeleteFiles(FileDeletion::OfVault(scene.vault.clone()))).await;
    store.remove_vault(&scene.vault, &Author::internal("test")).await.unwrap().unwrap();
    settle(store).await;
    assert_eq!(edge.counts(store).await, (0, 0));

    store.run_warm_step(now_ms() + 25 * 3_600_000).await.unwrap();
    let select = sqlx::query(
        "SELECT vault FROM warm_vaults UNION SELECT vault FROM warm_files \
         UNION SELECT vault FROM warm_blobs",
    );
    assert!(select.fetch_all(&store.readers).await.unwrap().is_empty());
}
