//! Uploaded bytes are stored once, and no day costs more than it may.

mod attempts;
mod copies;
mod due;
mod expiry;
mod found;
mod refused;
mod remote;
mod renewal;
mod repack;
mod scope;
mod served;
mod split_uploads;
mod stored_values;
mod told;
mod unsent;
mod withheld;

use std::{collections::BTreeMap, time::Duration};

use wcdn_proto::{BlobId, CertifiedBlob, ContentId, QuiltPatchId};

use super::{
    attempts::FailedAttemptCost,
    pending::{BackendKind, BeginAttemptOutcome, PendingBlob, PublishAttempt},
    *,
};
use crate::{
    Store,
    audit::author::Author,
    files::{
        log_change::{Certification, CertificationEntry},
        model::{FileName, ReceivedBlob, Version},
    },
    jobs::FencingToken,
    testing::{Backend, StoreExt as _, TestStore, on_both},
    vaults::model::{VaultAccessPolicy, VaultId, VaultSettings},
};

on_both!(
    blob_is_pending_until_certified_and_again_after_reupload,
    longest_requested_storage_term_wins,
    term_extended_during_publishing_triggers_another_store,
    daily_budget_holds_whatever_the_outcome_of_attempts,
    pending_files_are_listed_by_quilt_and_can_be_reassigned,
    served_region_is_recorded_once_per_blob,
    lost_lease_cannot_write,
);

const DAY_MS: u64 = 86_400_000;

struct Scene {
    _fresh: TestStore,
    store: Store,
    vault: Vault,
    fence: FencingToken,
}

fn blob(n: u8) -> BlobId {
    BlobId::from_bytes([n; 32])
}

fn key(n: u8) -> BlobKey {
    blob(n).into()
}

async fn scene(on: Backend, renews: bool, batches: bool) -> Scene {
    let (fresh, store) = on.store().await;
    let vault = Vault {
        id: VaultId::new(now_ms()),
        name: "photos".to_owned(),
        settings: VaultSettings {
            owner: "somebody".to_owned(),
            tags: Vec::new(),
            epochs: 5,
            renews,
            batches,
            access: VaultAccessPolicy::Public,
            ..VaultSettings::default()
        },
        created_at_ms: now_ms(),
        created_by: "test".to_owned(),
        revision: 1,
        files: 0,
        bytes: 0,
    };
    store.add_vault(&vault, &Author::internal("test")).await.unwrap().unwrap();
    let fence = store.take_job("storing", "test", Duration::from_secs(60)).await.unwrap().unwrap();
    Scene { _fresh: fresh, store, vault, fence }
}

impl Scene {
    /// Uploads a file with these bytes; whether they are needed where they are kept.
    async fn upload(&self, name: &str, n: u8, epochs: u32) -> bool {
        self.upload_as("text/plain", name, n, epochs).await
    }

    async fn upload_as(&self, media_type: &str, name: &str, n: u8, epochs: u32) -> bool {
        let blob = ReceivedBlob {
            id: blob(n),
            length: 100,
            digest: [n; 32],
            cid: Some(copies::cid(n)),
            spool: format!("place of {name}"),
            epochs,
            chunk_hashes: Vec::new(),
        };
        self.add_received(media_type, name, blob).await
    }

    async fn add_received(&self, media_type: &str, name: &str, blob: ReceivedBlob) -> bool {
        let new = NewVersion {
            vault: self.vault.id.clone(),
            name: FileName::parse(name).unwrap(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            media_type: media_type.to_owned(),
            blob,
            author: Author::internal("test"),
            headers: Default::default(),
            remaining_files: None,
            encryption: None,
        };
        self.store.add_version(&new).await.unwrap().unwrap().needs_spool
    }

    async fn open(&self) -> Vec<PendingBlob> {
        self.open_at(BackendKind::Publishers).await
    }

    async fn open_at(&self, at: BackendKind) -> Vec<PendingBlob> {
        self.store.due_blobs(at, now_ms(), 100).await.unwrap()
    }

    async fn begin(&self, n: u8, frost: u64) -> BeginAttemptOutcome {
        let of = [key(n)];
        self.store
            .begin_attempt(self.fence, &attempts::attempt(self, &of, "one", frost))
            .await
            .unwrap()
    }

    /// Walrus has these in a blob, until this epoch.
    async fn certify(&self, told: u8, files: &[(u8, ContentId)], end_epoch: u32, cost: u64) {
        self.certify_for(5, told, files, end_epoch, cost).await;
    }

    /// The same, stored for so many epochs, where 26 are configured.
    async fn certify_for(
        &self,
        epochs: u32,
        told: u8,
        files: &[(u8, ContentId)],
        end_epoch: u32,
        cost: u64,
    ) {
        let certification = self.certification(epochs, told, files, end_epoch, cost);
        let mut tx = self.store.write().await.unwrap();
        certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
        tx.commit().await.unwrap();
    }

    fn certification(
        &self,
        epochs: u32,
        told: u8,
        files: &[(u8, ContentId)],
        end_epoch: u32,
        cost: u64,
    ) -> Certification {
        let blobs =
            files.iter().map(|(n, content)| CertificationEntry { id: key(*n), content: *content });
        Certification {
            blobs: blobs.collect(),
            moves: Vec::new(),
            encrypted: Vec::new(),
            announced: CertifiedBlob { id: blob(told), length: 100, digest: [told; 32] },
            publisher: "one".to_owned(),
            object: "0x7".to_owned(),
            epochs,
            configured_epochs: 26,
            end_epoch,
            payer: self.vault.id.to_string(),
            cost_frost: cost,
            estimated_cost_frost: 0,
            fence: self.fence,
        }
    }

    async fn give_up(&self, n: u8, problem: &str) {
        let (payer, keys) = (self.vault.id.as_str(), [key(n)]);
        self.store.give_up_blobs(self.fence, &blob(n), payer, &keys, problem).await.unwrap();
    }

    async fn version(&self, name: &str) -> Version {
        let name = FileName::parse(name).unwrap();
        self.store.find_file_by_name("photos", &name).await.unwrap().unwrap().current
    }
}

async fn blob_is_pending_until_certified_and_again_after_reupload(on: Backend) {
    let scene = scene(on, false, false).await;
    assert!(scene.upload("a", 1, 0).await);
    assert!(!scene.upload_as("text/css", "b", 1, 0).await, "they are there");
    let open = scene.open().await;
    assert_eq!((open.len(), open[0].spool.as_str()), (1, "place of a"));
    assert_eq!((open[0].media_type.as_str(), open[0].end_epoch), ("text/plain", None));
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    assert!(scene.open().await.is_empty(), "somebody is at it");
    assert_eq!(scene.version("a").await.stored.state, VersionState::Storing);
    let ids = [key(1)];
    scene.store.postpone_blobs(scene.fence, &ids, "one is busy", false, now_ms()).await.unwrap();
    let stored = scene.version("b").await.stored;
    assert_eq!((stored.state, &*stored.problem), (VersionState::Received, "one is busy"));
    let open = scene.open().await;
    assert_eq!((open[0].attempts, open[0].last_publisher.as_str()), (1, "one"));

    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 7).await;
    assert_eq!(scene.store.count_pending_blobs().await.unwrap(), 0);
    let stored = scene.version("a").await.stored;
    assert_eq!(
        (stored.state, stored.end_epoch, stored.cost_frost),
        (VersionState::Certified, 40, 7)
    );
    assert!(stored.problem.is_empty());

    assert!(scene.upload("c", 1, 0).await, "it may end too early");
    assert_eq!(scene.open().await[0].end_epoch, Some(40));
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    assert_eq!(scene.version("a").await.stored.state, VersionState::Certified);
    scene.give_up(1, "no").await;
    assert_eq!(scene.version("a").await.stored.state, VersionState::Certified);
    assert_eq!(scene.store.count_pending_blobs().await.unwrap(), 0);

    assert!(scene.upload("d", 2, 0).await);
    scene.give_up(2, "too large").await;
    let stored = scene.version("d").await.stored;
    assert_eq!((stored.state, &*stored.problem), (VersionState::Failed, "too large"));
    assert!(scene.upload("e", 2, 0).await, "it is tried anew");
    assert_eq!(scene.version("d").await.stored.state, VersionState::Received);
    let gone = scene.begin(9, 0).await;
    assert_eq!(gone, BeginAttemptOutcome::Deleted);
}

async fn longest_requested_storage_term_wins(on: Backend) {
    let scene = scene(on, false, false).await;
    let wanted = async || scene.open().await[0].epochs.longest_with_default(26);
    scene.upload("a", 1, 3).await;
    assert_eq!(wanted().await, 3);
    scene.upload("b", 1, 0).await;
    assert_eq!(wanted().await, 5, "as the vault has it");
    scene.upload("c", 1, 4).await;
    assert_eq!(wanted().await, 5);
    assert_eq!(
        [0, -30, -5]
            .map(RequestedEpochs::from_db_value)
            .map(|epochs| epochs.longest_with_default(26)),
        [26, 30, 26]
    );
}

async fn term_extended_during_publishing_triggers_another_store(on: Backend) {
    let scene = scene(on, false, false).await;
    let content = [(1, ContentId::Blob(blob(1)))];
    scene.upload("staging", 1, 1).await;
    let before = scene.open().await.remove(0);
    assert_eq!(scene.begin(1, 0).await, BeginAttemptOutcome::Started);
    assert!(!scene.upload("production", 1, 7).await);
    scene.certify_for(1, 1, &content, 35, 0).await;
    let open = scene.open().await.remove(0);
    assert_eq!(
        (open.end_epoch, open.attempts, open.epochs.longest_with_default(26)),
        (Some(35), 0, 7)
    );
    // Who knows no more than before does not end it.
    scene.store.finish_already_stored_upload(scene.fence, &before).await.unwrap();
    let needed =
        scene.store.filter_needed_spool_names(std::slice::from_ref(&open.spool)).await.unwrap();
    assert_eq!(needed.len(), 1);
    scene.store.finish_already_stored_upload(scene.fence, &open).await.unwrap();
    assert!(scene.open().await.is_empty());

    scene.upload("again", 1, 0).await;
    scene.store.run("UPDATE blobs SET epochs = -7").await;
    scene.certify_for(25, 1, &content, 59, 0).await;
    assert_eq!(scene.open().await.len(), 1, "whoever left it open wants 26");
    scene.certify_for(26, 1, &content, 60, 0).await;
    assert!(scene.open().await.is_empty());
}

async fn daily_budget_holds_whatever_the_outcome_of_attempts(on: Backend) {
    let scene = scene(on, false, false).await;
    for n in 1..=3 {
        scene.upload(&n.to_string(), n, 0).await;
    }
    assert_eq!(scene.begin(1, 60).await, BeginAttemptOutcome::Started);
    assert_eq!(scene.begin(2, 60).await, BeginAttemptOutcome::OverBudget);
    assert_eq!(scene.begin(1, 70).await, BeginAttemptOutcome::Started, "the same is tried again");
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 30).await;
    assert_eq!(scene.begin(2, 60).await, BeginAttemptOutcome::Started, "it was cheaper");
    scene.fail(2, "one", 60, FailedAttemptCost::Unknown).await;
    assert_eq!(
        scene.begin(2, 60).await,
        BeginAttemptOutcome::OverBudget,
        "it may have been paid for"
    );
    assert_eq!(scene.begin(3, 10).await, BeginAttemptOutcome::Started);
    // Whoever takes over does not know what became of that.
    scene.store.take_over_pending_uploads(scene.fence).await.unwrap();
    assert_eq!(scene.open().await.len(), 2);
    assert_eq!(scene.begin(3, 1).await, BeginAttemptOutcome::OverBudget);

    scene.store.run("INSERT INTO spent (id, at_ms, frost) VALUES ('old', 1, 5)").await;
    scene.give_up(3, "no").await;
    let old: Option<i64> = sqlx::query_scalar("SELECT frost FROM spent WHERE id = 'old'")
        .fetch_optional(&scene.store.readers)
        .await
        .unwrap();
    assert_eq!(old, None, "what counts no more is forgotten");
}

async fn pending_files_are_listed_by_quilt_and_can_be_reassigned(on: Backend) {
    let scene = scene(on, false, true).await;
    for n in 1..=3 {
        scene.upload(&n.to_string(), n, 0).await;
    }
    assert!(scene.version("1").await.stored.content.is_none());
    let patch = |n: u8| ContentId::Patch(QuiltPatchId::new(blob(9), n.into(), 9).unwrap());
    let places = [1, 2].map(|n| (key(n), Some(patch(n))));
    assert!(!scene.store.assign_patch_ids(scene.fence, "vlt_former", &places).await.unwrap());
    assert!(
        scene.store.pending_blobs_in_quilt(&blob(9)).await.unwrap().is_empty(),
        "they have moved"
    );
    assert!(
        scene.store.assign_patch_ids(scene.fence, scene.vault.id.as_str(), &places).await.unwrap()
    );
    let of = scene.store.pending_blobs_in_quilt(&blob(9)).await.unwrap();
    assert_eq!(of.len(), 2);
    assert!(of.iter().all(|file| file.quilt == Some(blob(9)) && file.is_batchable));
    assert_eq!(scene.version("1").await.stored.content, Some(patch(1)));
    scene.store.assign_patch_ids(scene.fence, "", &[(key(2), None)]).await.unwrap();
    assert_eq!(scene.store.pending_blobs_in_quilt(&blob(9)).await.unwrap().len(), 1);
    scene.certify(9, &[(1, patch(1))], 40, 0).await;
    assert!(scene.upload("again", 1, 0).await, "its quilt may end too early");
    assert_eq!(scene.open().await.iter().filter(|file| file.quilt == Some(blob(9))).count(), 1);
    assert!(
        scene.store.pending_blobs_in_quilt(&blob(9)).await.unwrap().is_empty(),
        "it is made already"
    );
    assert_eq!(scene.store.blob_blake3_digest(&blob(9)).await.unwrap(), None);
    let inside = scene.store.uploads_in_blob(&blob(9)).await.unwrap();
    assert_eq!(inside, [CertificationEntry { id: key(1), content: patch(1) }]);
}

async fn served_region_is_recorded_once_per_blob(on: Backend) {
    let scene = scene(on, false, false).await;
    for n in 1..=2 {
        scene.upload(&n.to_string(), n, 0).await;
        scene.certify(n, &[(n, ContentId::Blob(blob(n)))], 40, 0).await;
    }
    for region in ["us-west", "west", "us-west"] {
        scene.store.mark_served_in_region(scene.fence, region, &[blob(1)]).await.unwrap();
    }
    assert_eq!(scene.version("1").await.stored.served_regions, ["us-west", "west"]);
    assert!(scene.version("2").await.stored.served_regions.is_empty());
    let blobs = [blob(1)];
    for region in ["west", "east", "east"] {
        scene.store.mark_served_with_skipped(scene.fence, region, &blobs, &blobs).await.unwrap();
    }
    assert_eq!(scene.version("1").await.stored.preload_skipped, ["east"]);
    let there = scene.store.referenced_blobs(&[blob(1), blob(9)]).await.unwrap();
    assert_eq!(there, [blob(1)]);
    let recent = scene.store.blobs_certified_since(now_ms() - DAY_MS, 10).await.unwrap();
    assert_eq!(recent.len(), 2);
    assert!(scene.store.blobs_certified_since(now_ms() + DAY_MS, 10).await.unwrap().is_empty());
}

async fn lost_lease_cannot_write(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    scene.store.leave_job(scene.fence).await.unwrap();
    let next = scene.store.take_job("storing", "another", Duration::from_secs(60)).await;
    next.unwrap().unwrap();
    let (store, fence, ids) = (&scene.store, scene.fence, [key(1)]);
    let lost = |done: Result<(), StoreError>| matches!(done, Err(StoreError::Superseded { .. }));
    assert!(lost(store.postpone_blobs(fence, &ids, "", false, 0).await));
    assert!(lost(store.give_up_blobs(fence, &blob(1), "", &ids, "").await));
    assert!(lost(store.finish_already_stored_upload(fence, &scene.open().await[0]).await));
    assert!(lost(store.assign_patch_ids(fence, "", &[(ids[0], None)]).await.map(drop)));
    assert!(lost(store.mark_served_in_region(fence, "here", &[blob(1)]).await));
    assert!(lost(store.take_over_pending_uploads(fence).await));
    assert!(lost(store.expire_blobs(fence, 99).await.map(drop)));
    assert_eq!(scene.open().await.len(), 1);
}
