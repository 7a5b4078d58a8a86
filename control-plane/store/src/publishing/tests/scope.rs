//! Identical bytes share nothing between vaults, including rows that older versions wrote.

use super::*;
use crate::{
    files::{FileChange, FileRefused},
    testing::StoreExt as _,
    vaults::model::VaultAccessPolicy,
};

on_both!(
    renewal_follows_the_vaults_term_unless_the_upload_set_its_own,
    another_owner_gets_its_own_pending_row_and_the_same_owner_reuses_a_whole_blob,
    a_shared_row_of_an_older_version_is_split_by_the_next_upload,
    a_move_takes_its_row_along_unless_it_exposes_private_neighbours,
    a_block_by_one_patch_covers_the_same_bytes_in_every_vault,
    an_unconfirmed_purchase_stays_with_its_vault,
    retained_bytes_are_retried_or_released,
    deleting_its_last_file_frees_a_pending_upload,
    delayed_uploads_count_against_their_owner_only_among_several_owners,
    a_short_renewal_by_another_vault_leaves_a_failed_extension_retained,
);

fn patch(quilt: u8, start: u16) -> ContentId {
    ContentId::Patch(QuiltPatchId::new(blob(quilt), start, start + 1).unwrap())
}

impl Scene {
    /// Creates a vault, to which the following uploads go. Returns the previous one.
    async fn switch(&mut self, name: &str, owner: &str, access: VaultAccessPolicy) -> Vault {
        let mut vault =
            Vault { id: VaultId::new(now_ms()), name: name.to_owned(), ..self.vault.clone() };
        (vault.settings.owner, vault.settings.access) = (owner.to_owned(), access);
        self.store.add_vault(&vault, &Author::internal("test")).await.unwrap().unwrap();
        std::mem::replace(&mut self.vault, vault)
    }

    async fn file_in(&self, vault: &str, name: &str) -> crate::files::model::File {
        self.store.find_file_by_name(vault, &FileName::parse(name).unwrap()).await.unwrap().unwrap()
    }

    /// Certifies the current vault's pending rows as patches of a quilt.
    async fn certify_quilt(&self, quilt: u8, cost: u64) {
        let mut open = self.open().await;
        open.retain(|it| it.vault == self.vault.id.as_str());
        let mut certification = self.certification(5, quilt, &[], 40, cost);
        let certified = |(it, n): (&PendingBlob, u16)| CertificationEntry {
            id: it.id,
            content: patch(quilt, n),
        };
        certification.blobs = open.iter().zip(1..).map(certified).collect();
        let mut tx = self.store.write().await.unwrap();
        certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
        tx.commit().await.unwrap();
    }

    async fn move_file(&self, from: &str, name: &str, to: &Vault) -> Result<(), FileRefused> {
        let change = FileChange { vault: Some(to.id.clone()), ..FileChange::default() };
        let (id, by) = (self.file_in(from, name).await.id, Author::internal("test"));
        self.store.update_file(&id, 0, change, &by).await.unwrap().map(drop)
    }
}

async fn another_owner_gets_its_own_pending_row_and_the_same_owner_reuses_a_whole_blob(
    on: Backend,
) {
    let mut scene = scene(on, false, false).await;
    scene.upload("a", 1, 2).await;
    scene.certify(1, &[(1, ContentId::Blob(blob(1)))], 40, 7).await;
    scene.switch("theirs", "another", VaultAccessPolicy::Public).await;
    assert!(scene.upload("b", 1, 53).await);
    let theirs = scene.file_in("theirs", "b").await.current;
    assert_eq!((theirs.blob, theirs.stored.state), (blob(1), VersionState::Received));
    assert_eq!((theirs.stored.cost_frost, theirs.stored.end_epoch), (0, 0));
    let open = scene.open().await;
    assert_eq!((open.len(), open[0].epochs.longest_with_default(26)), (1, 53));
    assert_eq!(open[0].vault, scene.vault.id.as_str());

    scene.switch("second", "somebody", VaultAccessPolicy::Public).await;
    scene.upload("c", 1, 2).await;
    let own = scene.file_in("second", "c").await.current.stored;
    assert_eq!((own.state, own.end_epoch, own.cost_frost), (VersionState::Certified, 40, 0));
    assert_eq!(scene.version("a").await.stored.cost_frost, 7);

    // Only the renewal of the upload's own vault counts, and the copy may be shorter than the upload's own term.
    scene.store.run("UPDATE vaults SET renews = 1 WHERE name = 'photos'").await;
    let open = scene.open().await;
    let second = open.iter().find(|it| it.vault == scene.vault.id.as_str()).unwrap();
    assert_eq!((second.is_renewed, second.extend_epochs), (false, 2));
}

async fn a_shared_row_of_an_older_version_is_split_by_the_next_upload(on: Backend) {
    let mut scene = scene(on, false, true).await;
    scene.upload("robots", 1, 0).await;
    scene.certify_quilt(9, 8).await;
    scene.switch("theirs", "another", VaultAccessPolicy::Private).await;
    scene.upload("old", 1, 0).await;
    scene.store.run("UPDATE versions SET blob = SUBSTR(blob, 1, 32)").await;
    scene.store.run("DELETE FROM blobs WHERE LENGTH(id) > 32").await;
    scene.store.run("UPDATE blobs SET vault = '', epochs = 53, own_epochs = NULL").await;
    scene.store.run("UPDATE vaults SET renews = 1 WHERE name = 'photos'").await;
    let renewals = scene
        .store
        .expiry_page(crate::publishing::expiry::Cohort::Certified(40), None, 10)
        .await
        .unwrap()
        .renewals(26);
    assert_eq!(renewals[0].holders[0].epochs, 5, "the term of the vault that pays");
    for rows in [0, 100] {
        let (mixed, _) = scene.store.find_cross_vault_quilts(&[], rows).await.unwrap();
        let vaults = mixed[0].vaults.iter().map(|it| (&*it.name, it.is_public, it.files));
        assert_eq!(vaults.collect::<Vec<_>>(), [("photos", true, 1), ("theirs", false, 1)]);
    }

    scene.upload("new", 1, 0).await;
    assert_eq!(scene.file_in("theirs", "new").await.current.stored.content, None);
    scene.upload("old", 1, 53).await;
    let old = scene.file_in("theirs", "old").await.current.stored;
    assert_eq!((old.content, old.cost_frost), (Some(patch(9, 1)), 0), "its URLs keep working");
    assert!(scene.open().await.iter().all(|it| it.vault == scene.vault.id.as_str()));
    // The other vault extends the quilt, and pays for that.
    let mut certification = scene.certification(53, 9, &[], 90, 500);
    certification.blobs = scene.store.uploads_in_blob(&blob(9)).await.unwrap();
    let mut tx = scene.store.write().await.unwrap();
    certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
    tx.commit().await.unwrap();
    assert_eq!(scene.version("robots").await.stored.cost_frost, 8);
    assert_eq!(scene.file_in("theirs", "old").await.current.stored.cost_frost, 500);
}

async fn a_move_takes_its_row_along_unless_it_exposes_private_neighbours(on: Backend) {
    let mut scene = scene(on, false, true).await;
    let public = scene.switch("private", "somebody", VaultAccessPolicy::Private).await;
    for (name, n) in [("a", 1), ("b", 2), ("pending", 3), ("twin", 3)] {
        scene.upload(name, n, 0).await;
    }
    scene.move_file("private", "pending", &public).await.unwrap();
    let open = scene.open().await;
    let moved: Vec<_> = open.iter().filter(|it| it.vault == public.id.as_str()).collect();
    assert_eq!((open.len(), moved.len(), moved[0].id.blob()), (4, 1, blob(3)));
    scene.certify_quilt(9, 0).await;
    assert_eq!(scene.version("pending").await.stored.content, None);
    assert_eq!(
        scene
            .store
            .filter_needed_spool_names(&["place of pending".to_owned()])
            .await
            .unwrap()
            .len(),
        1
    );
    assert_eq!(scene.store.find_cross_vault_quilts(&[], 100).await.unwrap(), (Vec::new(), None));

    let refused = Err(FileRefused::QuiltShared);
    assert_eq!(scene.move_file("private", "a", &public).await, refused);
    scene.switch("theirs", "another", VaultAccessPolicy::Private).await;
    assert_eq!(scene.move_file("private", "a", &scene.vault).await, refused);
    scene.switch("archive", "somebody", VaultAccessPolicy::Private).await;
    let member = "INSERT INTO members (vault, member, role, until_ms, recipient, created_at_ms, \
                  created_by) SELECT id, 'guest', 1, 0, '', 1, 'test' FROM vaults WHERE name = 'archive'";
    scene.store.run(member).await;
    assert_eq!(scene.move_file("private", "a", &scene.vault).await, refused);
    scene.store.run("DELETE FROM members").await;
    scene.move_file("private", "a", &scene.vault).await.unwrap();
    assert_eq!(scene.move_file("archive", "a", &public).await, refused, "nor in two steps");

    let encrypt_neighbours = "UPDATE versions SET key_id = 'key' WHERE file IN \
        (SELECT f.id FROM files f JOIN vaults v ON v.id = f.vault WHERE v.name = 'private')";
    scene.store.run(encrypt_neighbours).await;
    scene.move_file("archive", "a", &public).await.unwrap();
    assert_eq!(scene.store.find_cross_vault_quilts(&[], 100).await.unwrap(), (Vec::new(), None));
}

async fn a_block_by_one_patch_covers_the_same_bytes_in_every_vault(on: Backend) {
    let mut scene = scene(on, false, true).await;
    scene.upload("a", 1, 0).await;
    scene.certify_quilt(8, 0).await;
    scene.switch("theirs", "another", VaultAccessPolicy::Public).await;
    scene.upload("b", 1, 0).await;
    scene.certify_quilt(9, 0).await;
    for content in [patch(8, 1), patch(9, 1), ContentId::Blob(blob(1))] {
        let mut tx = scene.store.write().await.unwrap();
        let found = crate::publishing::aliases::all_content_aliases(&mut tx, &[&content.into()])
            .await
            .unwrap();
        assert_eq!((found.len(), found[0].len()), (1, 4), "two patches, the blob ID and the CID");
        tx.commit().await.unwrap();
    }
}

async fn an_unconfirmed_purchase_stays_with_its_vault(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    scene.fail(1, "one", 30, FailedAttemptCost::Unknown).await;
    for (vault, count) in [(scene.vault.id.as_str(), 1), ("vlt_another", 0)] {
        assert_eq!(scene.store.unconfirmed_purchases(&blob(1), vault).await.unwrap().len(), count);
    }
}

async fn retained_bytes_are_retried_or_released(on: Backend) {
    let scene = scene(on, false, false).await;
    let (store, by) = (&scene.store, Author::internal("test"));
    for (name, n) in [("a", 1), ("b", 2)] {
        scene.upload(name, n, 0).await;
        scene.give_up(n, "no publisher").await;
    }
    let names = ["place of a".to_owned(), "place of b".to_owned()];
    assert_eq!(store.filter_needed_spool_names(&names).await.unwrap().len(), 2);
    assert_eq!(store.alert_metrics(now_ms() + 9 * DAY_MS).await.unwrap().uploads_retained, 2);
    assert_eq!(store.spool_usage("somebody", None, 0, 0).await.unwrap().0, 200);
    assert_eq!(store.spool_usage("another", None, 0, 0).await.unwrap().0, 0);
    assert_eq!(store.retry_uploads(&VaultId::new(1), None, &by).await.unwrap(), 0);

    let file = scene.file_in("photos", "a").await.id;
    assert_eq!(store.retry_uploads(&scene.vault.id, Some(&file), &by).await.unwrap(), 1);
    assert_eq!(scene.open().await[0].spool, "place of a");
    assert_eq!(scene.version("a").await.stored.state, VersionState::Received);
    assert!(store.release_retained_uploads().await.unwrap().is_empty(), "both are needed");
    assert!(scene.upload("c", 2, 0).await, "a new copy replaces the retained one");
    assert_eq!(store.release_retained_uploads().await.unwrap(), ["place of b"]);
}

async fn deleting_its_last_file_frees_a_pending_upload(on: Backend) {
    let scene = scene(on, false, true).await;
    scene.upload("a", 1, 0).await;
    scene.upload("same bytes", 1, 0).await;
    for (name, released) in [("a", &[][..]), ("same bytes", &["place of a"])] {
        super::repack::delete(&scene, name).await;
        assert_eq!(scene.store.release_retained_uploads().await.unwrap(), released, "{name}");
    }
}

async fn delayed_uploads_count_against_their_owner_only_among_several_owners(on: Backend) {
    let mut scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    scene.upload("b", 2, 0).await;
    scene.store.postpone_blobs(scene.fence, &[key(1)], "no publisher", true, 0).await.unwrap();
    assert_eq!(scene.store.spool_usage("somebody", None, 0, 0).await.unwrap().0, 0);
    scene.switch("theirs", "another", VaultAccessPolicy::Public).await;
    scene.upload("c", 3, 0).await;
    assert_eq!(scene.store.spool_usage("somebody", None, 0, 0).await.unwrap().0, 200);
    assert_eq!(scene.store.spool_usage("another", None, 0, 0).await.unwrap().0, 100);
}

async fn a_short_renewal_by_another_vault_leaves_a_failed_extension_retained(on: Backend) {
    let scene = scene(on, false, false).await;
    let content = [(1, ContentId::Blob(blob(1)))];
    scene.upload("a", 1, 0).await;
    scene.certify(1, &content, 40, 0).await;
    scene.upload("a", 1, 53).await;
    scene.give_up(1, "no publisher").await;
    for (epochs, retained) in [(2, 100), (53, 0)] {
        scene.certify_for(epochs, 1, &content, 40 + epochs, 0).await;
        assert_eq!(scene.store.spool_usage("somebody", None, 0, 0).await.unwrap().0, retained);
        assert_eq!(scene.version("a").await.stored.problem.is_empty(), retained == 0);
    }
}

async fn renewal_follows_the_vaults_term_unless_the_upload_set_its_own(on: Backend) {
    let mut scene = scene(on, true, false).await;
    // Blob 1 follows the vault, 2 has its own term, 3 has an upload of each kind, and 4 predates the column.
    for (name, n, epochs) in [("a", 1, 0), ("b", 2, 3), ("c", 3, 7), ("d", 3, 0), ("e", 4, 4)] {
        scene.upload(name, n, epochs).await;
    }
    scene.store.run("UPDATE blobs SET own_epochs = NULL WHERE own_epochs = 4").await;
    scene.store.run("UPDATE blobs SET state = 3, spool = '', end_epoch = 40").await;
    let store = scene.store.clone();
    let terms = async || {
        let page = store.expiry_page(crate::publishing::expiry::Cohort::Certified(40), None, 10);
        Vec::from_iter(page.await.unwrap().blobs(26).iter().map(|it| it.holders[0].epochs))
    };
    for (change, expected) in [
        ("UPDATE vaults SET epochs = 5", [5, 3, 7, 5]),
        ("UPDATE vaults SET epochs = 20", [20, 3, 20, 20]),
        ("UPDATE vaults SET epochs = 0", [26, 3, 26, 26]),
        ("UPDATE vaults SET epochs = 2", [2, 3, 7, 4]),
    ] {
        store.run(change).await;
        assert_eq!(terms().await, expected, "{change}");
    }
    scene.switch("second", "somebody", VaultAccessPolicy::Public).await;
    store.run("UPDATE vaults SET epochs = 9 WHERE name = 'second'").await;
    for name in ["a", "b"] {
        scene.move_file("photos", name, &scene.vault).await.unwrap();
    }
    assert_eq!(terms().await, [9, 3, 7, 4]);
}
