//! Changes to single files that would release the warm copy of an expired file.

use super::{FILE_CHARGE, Follower, Scene, settle};
use crate::{
    audit::author::{Author, DeployAccess},
    files::{FileChange, FileRefused},
    keep_warm::{maintenance::RECHECK_INTERVAL_MS, model::KeepWarm},
    now_ms,
    tenants::model::WarmAllowance,
    testing::{Backend, StoreExt as _, add_file, add_vault, author, on_both},
    vaults::model::VaultId,
};

on_both!(
    a_moved_file_stays_warm_until_no_recovery_needs_it,
    a_hold_outlasts_the_settings_and_the_deletion_of_its_vault,
    an_overwritten_file_stays_warm_until_its_successor_is_stored,
    a_move_that_cannot_keep_the_copy_needs_force,
);

const EXPIRE: &str = "UPDATE blobs SET state = 5, recoverable = 1, missing = 0 WHERE owner = 'ann'";
const RENEW: &str = "UPDATE blobs SET state = 3, recoverable = 0";

impl Scene {
    /// Creates a warm vault with one expired file, and a renewing vault of the same owner that is not warm.
    async fn with_expired_file(on: Backend) -> (Self, VaultId) {
        let scene = Self::new(on, 1, 1 << 30).await;
        let cold = add_vault(&scene.store, "cold").await;
        scene.store.run("UPDATE vaults SET owner = 'ann' WHERE name = 'cold'").await;
        scene.store.run("UPDATE vaults SET renews = 1").await;
        scene.store.run(EXPIRE).await;
        (scene, cold)
    }

    async fn move_file(&self, to: &VaultId, by: &Author) -> Result<(), FileRefused> {
        let file = "fil_000000000000000010000000".parse().unwrap();
        let change = FileChange { vault: Some(to.clone()), ..FileChange::default() };
        let result = self.store.update_file(&file, 0, change, by).await.unwrap();
        settle(&self.store).await;
        result.map(drop)
    }

    /// Runs the background work that is due after this many recheck intervals.
    async fn recheck(&self, intervals: u64) {
        let later_ms = now_ms() + intervals * RECHECK_INTERVAL_MS;
        while self.store.has_warm_work(later_ms).await.unwrap() {
            self.store.run_warm_step(later_ms).await.unwrap();
        }
    }
}

async fn a_moved_file_stays_warm_until_no_recovery_needs_it(on: Backend) {
    let (scene, cold) = Scene::with_expired_file(on).await;
    let store = &scene.store;
    let by = author("test");
    let mut edge = Follower::default();
    let releases = [RENEW, "UPDATE blobs SET missing = 1", "UPDATE files SET trashed_at_ms = 1"];
    for (round, release) in (1..).zip(releases) {
        scene.move_file(&scene.vault, &by).await.unwrap();
        store.run(EXPIRE).await;
        assert_eq!(edge.counts(store).await, (1, 1));

        scene.move_file(&cold, &by).await.unwrap();
        scene.recheck(2 * round - 1).await;
        assert!(edge.sync(store).await.removed_blobs.is_empty(), "{release}");
        assert_eq!(edge.counts(store).await, (0, 1), "{release}");
        assert_eq!(scene.summary().await.used_bytes, FILE_CHARGE);

        store.run(release).await;
        scene.recheck(2 * round).await;
        assert_eq!(edge.counts(store).await, (0, 0), "{release}");
        assert_eq!(scene.summary().await.used_bytes, 0);
    }
}

async fn a_hold_outlasts_the_settings_and_the_deletion_of_its_vault(on: Backend) {
    let (scene, cold) = Scene::with_expired_file(on).await;
    let store = &scene.store;
    let by = author("test");
    scene.move_file(&cold, &by).await.unwrap();
    store.run("UPDATE vaults SET owner = 'cat' WHERE name = 'cold'").await;
    scene.allow(WarmAllowance::Bytes(0)).await;
    scene.set(KeepWarm::Off).await;
    store.remove_vault(&scene.vault, &by).await.unwrap().unwrap();
    settle(store).await;
    scene.recheck(1).await;
    let mut edge = Follower::default();
    assert_eq!(edge.counts(store).await, (0, 1));

    store.run(RENEW).await;
    scene.recheck(2).await;
    assert_eq!(edge.counts(store).await, (0, 0));
    assert!(store.list_warm_vaults(1).await.unwrap().is_empty());
}

async fn an_overwritten_file_stays_warm_until_its_successor_is_stored(on: Backend) {
    let (scene, _) = Scene::with_expired_file(on).await;
    let store = &scene.store;
    let mut edge = Follower::default();
    edge.sync(store).await;
    let expired = edge.blobs.clone();
    store.set_serves_pending(true).await.unwrap();
    add_file(store, &scene.vault, "10000000", 2).await;
    store.run("UPDATE blobs SET cid = 'cid' WHERE state = 1").await;
    scene.announce().await;
    assert_eq!(scene.summary().await.pending_bytes, 10);
    scene.recheck(1).await;
    edge.sync(store).await;
    assert_eq!(edge.blobs, expired);

    store.run("UPDATE blobs SET state = 3, content = id, spool = '' WHERE state = 1").await;
    scene.announce().await;
    scene.recheck(2).await;
    assert_eq!(edge.counts(store).await, (1, 1));
    assert_ne!(edge.blobs, expired);
}

async fn a_move_that_cannot_keep_the_copy_needs_force(on: Backend) {
    let (scene, cold) = Scene::with_expired_file(on).await;
    let store = &scene.store;
    let by = Author { deploy_access: DeployAccess::Retained, ..author("test") };
    for (change, reason) in [
        ("UPDATE vaults SET renews = 0 WHERE name = 'cold'", "does not renew"),
        ("UPDATE vaults SET renews = 1, owner = 'cat' WHERE name = 'cold'", "another owner"),
    ] {
        store.run(change).await;
        let Err(FileRefused::LastCopy(message)) = scene.move_file(&cold, &by).await else {
            panic!("the move was not rejected after {change}");
        };
        assert!(message.contains(reason), "{message}");
    }
    scene.move_file(&cold, &by.with_force(true)).await.unwrap();
    assert_eq!(Follower::default().counts(store).await, (0, 0), "no hold for another owner");
}
