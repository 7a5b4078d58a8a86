use std::{sync::Arc, time::Duration};

use prost::Message as _;
use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{Position, pb::admin::v1::SiteProtection};

use super::{Scene, author};
use crate::{
    audit::author::DeployAccess,
    db::query_plan,
    files::{log_change::FileDeletion, names},
    jobs::FencingToken,
    log::{
        Most,
        model::{Action, Request},
    },
    sites::stored_manifests::{StoredManifest, select_current},
    testing::{Backend, StoreExt as _, on_both},
};

on_both!(
    a_copy_is_not_read_after_any_input_changes,
    a_copy_is_not_read_if_a_file_changed_between_its_build_and_its_save,
    a_fallback_copy_is_read_only_with_the_same_sources,
    pending_files_are_not_stored,
    copies_are_deleted_with_their_deploy_and_site,
    a_corrupt_copy_is_rejected,
    the_same_rows_give_the_same_files_in_one_format,
    reading_a_copy_scans_no_table,
);

const BOTH: [bool; 2] = [true, true];
const NEITHER: [bool; 2] = [false, false];

impl Scene {
    /// Creates a site with a live deploy and a fallback asset, and stores both manifests.
    async fn with_copies(on: Backend) -> Self {
        let scene = Self::new(on).await;
        scene.publish(&scene.upload(&[("index.html", 1), ("old.5f0e3a1b.js", 2)]).await.0).await;
        scene.publish(&scene.upload(&[("index.html", 1), ("new.js", 3)]).await.0).await;
        assert_eq!(scene.copies().await, NEITHER);
        scene.store_copies().await;
        assert_eq!(scene.copies().await, BOTH);
        scene
    }

    async fn fence(&self) -> FencingToken {
        self.store.take_job("manifests", "test", Duration::ZERO).await.unwrap().unwrap()
    }

    async fn build(&self, id: &str) -> StoredManifest {
        StoredManifest::new(id.to_owned(), self.store.manifest(id).await.unwrap().unwrap()).unwrap()
    }

    async fn store_copies(&self) {
        let fence = self.fence().await;
        self.store.prune_manifests(fence).await.unwrap();
        for id in self.store.unstored_manifests().await.unwrap() {
            self.store.save_manifest(&self.build(&id).await, fence).await.unwrap();
        }
        assert!(self.store.unstored_manifests().await.unwrap().is_empty());
    }

    /// Returns whether a manifest has a readable copy, and asserts that such a copy equals a new build.
    async fn has_copy(&self, id: &str) -> bool {
        let Some(copy) = self.store.stored_manifest(id).await.unwrap() else { return false };
        let built = self.store.manifest(id).await.unwrap().unwrap();
        assert_eq!(copy.decompress().unwrap(), built.into_wire().encode_to_vec());
        true
    }

    /// Checks the live manifest and the fallback manifest with [`Self::has_copy`].
    async fn copies(&self) -> [bool; 2] {
        let route = self.site().await.live_route().unwrap();
        [self.has_copy(&route.manifest).await, self.has_copy(&route.fallback_manifest).await]
    }

    async fn count_copies(&self) -> i64 {
        let count = sqlx::query_scalar("SELECT COUNT(*) FROM site_manifests");
        count.fetch_one(&self.store.readers).await.unwrap()
    }

    async fn delete_file(&self, path: &str) {
        let (id, _) = self.files().await.into_iter().find(|file| file.1 == path).unwrap();
        let deletion = FileDeletion::Files(vec![id.parse().unwrap()]);
        let mut by = author();
        by.deploy_access = DeployAccess::Live;
        let request = Request { action: Action::DeleteFiles(deletion), by, token: None };
        let key = Arc::new(SigningKey::from_seed(&[7; 32]));
        self.store.append(&key, Most { blocks: 1, pins: 1, keys: 1 }, &[request]).await.unwrap();
    }

    /// Changes the blob of `new.js`, and publishes its name as the log writer does.
    async fn change_blob(&self, update: &'static str) {
        let mut tx = self.store.write().await.unwrap();
        let select = sqlx::query_scalar(update).bind(vec![3_u8; 32]);
        let blobs: Vec<Vec<u8>> = select.fetch_all(&mut *tx).await.unwrap();
        assert_eq!(names::enqueue_for_blobs(&mut tx, &blobs).await.unwrap(), 1);
        names::dequeue_names(&mut tx, names::NameChangeCause::BlobState).await.unwrap();
        tx.commit().await.unwrap();
    }
}

async fn a_copy_is_not_read_after_any_input_changes(on: Backend) {
    let scene = Scene::with_copies(on).await;
    let store = &scene.store;
    let expect_rebuild = async |change: &str| {
        assert_eq!(scene.copies().await, NEITHER, "{change}");
        scene.store_copies().await;
        assert_eq!(scene.copies().await, BOTH, "{change}");
        assert_eq!(scene.count_copies().await, 2, "{change}");
    };
    for change in [
        "UPDATE deploys SET instant = 1 WHERE number = 1",
        "UPDATE vaults SET server_side_encryption = 1",
        // Another version wrote the copies.
        "UPDATE site_manifests SET revision = '9' || revision",
    ] {
        store.run(change).await;
        expect_rebuild(change).await;
    }
    scene.change_blob("UPDATE blobs SET state = 5 WHERE digest = $1 RETURNING id").await;
    expect_rebuild("expiry").await;
    scene.delete_file("old.5f0e3a1b.js").await;
    expect_rebuild("deletion").await;
    assert_eq!(scene.served().await, [vec!["index.html"], vec![]]);
    store.raise_if_replaced(Position { epoch: 1 << 50, seq: 0 }).await.unwrap();
    expect_rebuild("new epoch").await;
}

async fn a_copy_is_not_read_if_a_file_changed_between_its_build_and_its_save(on: Backend) {
    let scene = Scene::with_copies(on).await;
    let site = scene.site().await;
    let early = scene.build(&site.live).await;
    scene.store.run("DELETE FROM site_manifests").await;
    scene.delete_file("new.js").await;
    scene.store.save_manifest(&early, scene.fence().await).await.unwrap();
    assert_eq!(scene.copies().await, NEITHER);
    // An edge that still has the old route gets the current files too.
    assert!(!scene.has_copy(&site.live_route().unwrap().manifest).await);
}

async fn a_fallback_copy_is_read_only_with_the_same_sources(on: Backend) {
    let scene = Scene::with_copies(on).await;
    scene.store.run("UPDATE deploys SET protected = 1").await;
    assert_eq!(scene.copies().await, [true, false]);

    let protected = scene.set_protection(SiteProtection::All).await.live_route().unwrap();
    scene.store_copies().await;
    assert_eq!(scene.copies().await, BOTH);
    assert_eq!(scene.served().await[1], ["old.5f0e3a1b.js"]);
    scene.set_protection(SiteProtection::None).await;
    assert_eq!(scene.copies().await, [true, false]);
    assert!(!scene.has_copy(&protected.fallback_manifest).await);
}

async fn pending_files_are_not_stored(on: Backend) {
    let scene = Scene::with_copies(on).await;
    let upload = "UPDATE blobs SET state = 1, spool = 'entry', \
        cid = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku' \
        WHERE digest = $1 RETURNING id";
    scene.change_blob(upload).await;
    scene.store_copies().await;
    assert_eq!(scene.copies().await, [false, true]);
    scene
        .change_blob("UPDATE blobs SET state = 3, spool = '' WHERE digest = $1 RETURNING id")
        .await;
    scene.store_copies().await;
    assert_eq!(scene.copies().await, BOTH);
}

async fn copies_are_deleted_with_their_deploy_and_site(on: Backend) {
    let scene = Scene::with_copies(on).await;
    scene.prune(8).await;
    scene.store_copies().await;
    assert_eq!(scene.count_copies().await, 1);

    let replaced = scene.site().await.live;
    scene.publish(&scene.upload(&[("index.html", 4)]).await.0).await;
    let site = scene.site().await;
    scene.store.remove_deploy(&site, &replaced, &author()).await.unwrap().unwrap();
    assert!(!scene.has_copy(&replaced).await);
    scene.store_copies().await;
    assert_eq!(scene.count_copies().await, 1);

    scene.store.remove_site(&site, &author()).await.unwrap().unwrap();
    assert!(!scene.has_copy(&site.live).await);
    scene.store_copies().await;
    assert_eq!(scene.count_copies().await, 0);
}

async fn a_corrupt_copy_is_rejected(on: Backend) {
    let scene = Scene::with_copies(on).await;
    scene.store.run("UPDATE site_manifests SET gzip = SUBSTR(gzip, 1, LENGTH(gzip) - 1)").await;
    let copy = scene.store.stored_manifest(&scene.site().await.live).await.unwrap();
    assert_eq!(copy.unwrap().decompress(), None);
}

async fn reading_a_copy_scans_no_table(on: Backend) {
    let scene = Scene::with_copies(on).await;
    let live = scene.site().await.live;
    let mut connection = scene.store.readers.acquire().await.unwrap();
    let select = select_current(&connection, &live, &live);
    let plan = query_plan::explain(&mut connection, select).await;
    plan.assert_reads_at_most(2, &"stored manifest");
    if !scene.store.is_shared() {
        assert!(plan.steps.iter().any(|step| step.contains("deploys_instant")), "{plan:#?}");
    }
}

/// If the digest changes, raise the format number in `revision!`. Otherwise an upgraded control plane would serve the old copies.
async fn the_same_rows_give_the_same_files_in_one_format(on: Backend) {
    let scene = Scene::new(on).await;
    let files = [("index.html", 1), ("app.js", 2), ("site.css", 3), ("logo.svg", 4), ("data", 5)];
    scene.publish(&scene.upload(&files).await.0).await;
    let id = scene.site().await.live_route().unwrap().manifest;
    let mut manifest = scene.store.manifest(&id).await.unwrap().unwrap();
    for entry in &mut manifest.files {
        // A file's ID is random.
        entry.file.as_mut().unwrap().file.clear();
    }
    let format = manifest.revision.split(['/', ' ']).nth(1).unwrap();
    let encoded: Vec<u8> = manifest.files.iter().flat_map(|file| file.encode_to_vec()).collect();
    let digest = blake3::hash(&encoded).to_hex();
    let expected = "c1d7178fe8aee3ee60d65a63c39e52f1925928c7d0a07d22248225b856d6e3e5";
    assert_eq!((format, digest.as_str()), ("2", expected), "{:?}", manifest.files);
}
