//! Nothing of an account comes twice, or takes the place of what is here.

use std::{collections::BTreeMap, time::Duration};

use wcdn_proto::{BlobId, ContentId, QuiltPatchId, pb::admin::v1::VersionState};

use super::{
    model::{FileImportResult, ImportFile, LinkedContent},
    *,
};
use crate::{
    db::query_plan::explain,
    files::{
        FileRefused, delete,
        log_change::{FileDeletion, Selector},
        model::{FileId, FileName, NewVersion, ReceivedBlob},
    },
    publishing::pending::BackendKind,
    testing::{Backend, TestStore, on_both},
    vaults::model::{Vault, VaultId, VaultScope, VaultSettings},
};

on_both!(
    no_step_of_an_import_looks_through_all_of_its_files,
    reimport_skips_imported_files_and_adds_new_ones,
    interrupted_files_come_first_and_versions_are_sequential,
    import_does_not_overwrite_an_existing_name,
    files_published_to_the_account_are_not_imported_back,
    import_cannot_write_to_another_owners_vault,
    second_import_request_returns_the_running_import,
    file_on_walrus_is_certified_and_can_be_uploaded_later,
    linked_file_cannot_purge_another_owners_quilt,
    a_catalog_file_that_exceeds_the_quota_adds_no_version,
);

struct Scene {
    _fresh: TestStore,
    store: Store,
    vault: Vault,
    fence: FencingToken,
}

fn vault(name: &str, owner: &str) -> Vault {
    Vault {
        id: VaultId::new(now_ms()),
        name: name.to_owned(),
        settings: VaultSettings { owner: owner.to_owned(), ..VaultSettings::default() },
        created_at_ms: now_ms(),
        created_by: "test".to_owned(),
        revision: 1,
        files: 0,
        bytes: 0,
    }
}

async fn scene(on: Backend) -> Scene {
    let ((fresh, store), vault) = (on.store().await, vault("photos", "ann"));
    store.add_vault(&vault, &Author::internal("test")).await.unwrap().unwrap();
    let fence = store.take_job("importing", "test", Duration::from_secs(60)).await.unwrap();
    Scene { _fresh: fresh, store, vault, fence: fence.unwrap() }
}

fn new_import(is_dry: bool) -> Import {
    Import {
        id: ImportId::new(now_ms()),
        publisher: "tusky".to_owned(),
        prefix: String::new(),
        is_dry_run: is_dry,
        renews: true,
        state: ImportState::Reading,
        problem: String::new(),
        started_at_ms: now_ms(),
        ended_at_ms: 0,
        author: Author::internal("test"),
        counts: ImportCounts::default(),
    }
}

fn file(remote: &str, name: &str, created_at_ms: u64) -> ImportFile {
    ImportFile {
        remote_id: remote.to_owned(),
        vault: "photos".to_owned(),
        name: FileName::parse(name).unwrap(),
        media_type: String::new(),
        bytes: 7,
        content: None,
        metadata: BTreeMap::new(),
        created_at_ms,
        expires_at_ms: 0,
        end_epoch: 0,
        outcome: ImportOutcome::Left,
        problem: String::new(),
    }
}

impl Scene {
    async fn begin(&self) -> Import {
        self.store.begin_import(&new_import(false)).await.unwrap()
    }

    async fn plan(&self, import: &Import, files: &[ImportFile]) {
        self.store.plan_import(self.fence, import, files).await.unwrap();
    }

    /// The ids of what is to come next.
    async fn next(&self, import: &Import) -> Vec<String> {
        let next = self.store.next_import_files(self.fence, import, 8).await.unwrap();
        next.into_iter().map(|file| file.remote_id).collect()
    }

    /// Adds a file as the import does, or as anybody else.
    async fn add(&self, name: &str, n: u8) -> FileId {
        let blob = BlobId::from_bytes([n; 32]);
        let added = self.store.add_version(&self.version(name, blob)).await.unwrap();
        added.unwrap().file.id
    }

    fn version(&self, name: &str, id: BlobId) -> NewVersion {
        let (digest, spool) = ([1; 32], format!("place of {name}"));
        NewVersion {
            vault: self.vault.id.clone(),
            name: FileName::parse(name).unwrap(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            media_type: "text/plain".to_owned(),
            blob: ReceivedBlob {
                id,
                length: 7,
                digest,
                cid: None,
                spool,
                epochs: 0,
                chunk_hashes: Vec::new(),
            },
            author: Author::internal("test"),
            headers: Default::default(),
            remaining_files: None,
            encryption: None,
        }
    }

    async fn note(&self, import: &Import, remote: &str, moved: FileImportResult) {
        let moved = [(remote.to_owned(), moved)];
        self.store.record_import_outcomes(self.fence, import, &moved).await.unwrap();
    }

    async fn end(&self, import: &Import) -> ImportCounts {
        let (id, state) = (&import.id, ImportState::Done);
        assert!(self.store.set_import_state(self.fence, id, state, "").await.unwrap());
        self.store.find_import(id).await.unwrap().unwrap().counts
    }
}

async fn reimport_skips_imported_files_and_adds_new_ones(on: Backend) {
    let scene = scene(on).await;
    let first = scene.begin().await;
    scene.plan(&first, &[file("a", "a.txt", 1)]).await;
    assert_eq!(scene.next(&first).await, ["a"]);
    let id = scene.add("a.txt", 1).await;
    scene.note(&first, "a", FileImportResult::Copied(id)).await;
    assert!(scene.next(&first).await.is_empty());
    assert_eq!(scene.end(&first).await.for_outcome(ImportOutcome::Copied).files, 1);

    let second = scene.begin().await;
    assert_ne!(second.id, first.id);
    while scene.store.prune_old_imports(scene.fence, &second).await.unwrap() {}
    assert_eq!(scene.store.list_recent_imports().await.unwrap().len(), 1);
    scene.plan(&second, &[file("a", "a.txt", 1), file("b", "b.txt", 1)]).await;
    assert_eq!(scene.next(&second).await, ["b"]);
    scene.note(&second, "b", FileImportResult::Failed("gone".to_owned())).await;
    let counts = scene.end(&second).await;
    let [known, failed] =
        [ImportOutcome::Known, ImportOutcome::Failed].map(|it| counts.for_outcome(it));
    assert_eq!((known.files, known.bytes, failed.files), (1, 7, 1));
}

async fn interrupted_files_come_first_and_versions_are_sequential(on: Backend) {
    let scene = scene(on).await;
    let import = scene.begin().await;
    let files = [file("new", "a.txt", 9), file("old", "a.txt", 2), file("z", "z.txt", 1)];
    scene.plan(&import, &files).await;
    assert_eq!(scene.next(&import).await, ["old", "z"]);
    // Whoever did it is gone, after the first was there and before that was noted.
    let id = scene.add("a.txt", 1).await;
    assert_eq!(scene.next(&import).await, ["old", "z"]);
    scene.note(&import, "old", FileImportResult::Copied(id)).await;
    scene.note(&import, "z", FileImportResult::Failed("gone".to_owned())).await;
    assert_eq!(scene.next(&import).await, ["new"]);
}

async fn import_does_not_overwrite_an_existing_name(on: Backend) {
    let scene = scene(on).await;
    scene.add("a.txt", 1).await;
    let import = scene.begin().await;
    scene.plan(&import, &[file("a", "a.txt", 1), file("b", "b.txt", 1)]).await;
    scene.add("b.txt", 2).await;
    assert!(scene.next(&import).await.is_empty());
    let list = scene.store.import_files(&import.id, Some(ImportOutcome::Failed), "", 9).await;
    let list = list.unwrap();
    assert_eq!(list.len(), 2);
    assert!(list.iter().all(|file| file.problem.contains("name already exists")), "{list:?}");
}

async fn second_import_request_returns_the_running_import(on: Backend) {
    let scene = scene(on).await;
    let dry = scene.store.begin_import(&new_import(true)).await.unwrap();
    let meant = scene.begin().await;
    assert_ne!(dry.id, meant.id);
    assert_eq!(scene.begin().await.id, meant.id);
    assert_eq!(scene.store.next_unfinished_import().await.unwrap().unwrap().id, meant.id);
    let by = Author::internal("test");
    let stopped = scene.store.stop_import(&meant.id, &by).await.unwrap().unwrap();
    assert_eq!(stopped.state, ImportState::Stopped);
    let noting = scene.store.set_import_state(scene.fence, &meant.id, ImportState::Moving, "");
    assert!(!noting.await.unwrap());
}

async fn file_on_walrus_is_certified_and_can_be_uploaded_later(on: Backend) {
    let scene = scene(on).await;
    let id = BlobId::from_bytes([7; 32]);
    let link = LinkedContent { content: ContentId::Blob(id), end_epoch: 40, renews: true };
    let version = scene.version("a.txt", id);
    let adding = scene.store.add_version_from_link(&version, &link, Some(scene.fence));
    let added = adding.await.unwrap().unwrap();
    let stored = &added.file.current.stored;
    assert_eq!((stored.state, stored.end_epoch), (VersionState::Certified, 40));
    assert_eq!(stored.content, Some(link.content));
    let open =
        async || scene.store.due_blobs(BackendKind::Publishers, now_ms() + 1, 9).await.unwrap();
    assert!(open().await.is_empty());
    // Its bytes come after all, and may be wanted for longer.
    scene.add("b.txt", 7).await;
    let open = open().await;
    assert_eq!(
        open.iter().map(|blob| (blob.id.blob(), blob.digest)).collect::<Vec<_>>(),
        [(id, [1; 32])]
    );
}

async fn files_published_to_the_account_are_not_imported_back(on: Backend) {
    let scene = scene(on).await;
    let file_here = scene.add("a.txt", 1).await;
    let storing = scene.store.take_job("storing", "test", Duration::from_secs(60)).await.unwrap();
    let blob = BlobId::from_bytes([1; 32]);
    let key = blob.into();
    let noting = scene.store.set_remote_file(storing.unwrap(), &key, "tusky", "991f", &file_here);
    noting.await.unwrap();
    let import = scene.begin().await;
    scene.plan(&import, &[file("991f", "a.txt", 1)]).await;
    assert!(scene.next(&import).await.is_empty());
    assert_eq!(scene.end(&import).await.for_outcome(ImportOutcome::Known).files, 1);
}

async fn import_cannot_write_to_another_owners_vault(on: Backend) {
    let scene = scene(on).await;
    let import = scene.begin().await;
    let may = async |name: &str| {
        let new = vault(name, &import.author.name);
        scene.store.ensure_import_vault(scene.fence, &import, &new).await.unwrap()
    };
    assert!(may("letters").await && may("letters").await, "it is made, and the importer's");
    assert!(!may("photos").await, "it is ann's");
    scene.plan(&import, &[file("a", "a.txt", 1)]).await;
    assert_eq!(scene.next(&import).await, ["a"]);
    let id = scene.add("a.txt", 1).await;
    scene.note(&import, "a", FileImportResult::Copied(id)).await;
    assert!(may("photos").await, "some of them are there");
    let dry = Import { is_dry_run: true, ..import.clone() };
    let new = vault("new", &import.author.name);
    assert!(scene.store.ensure_import_vault(scene.fence, &dry, &new).await.unwrap());
    assert!(scene.store.vault("new").await.unwrap().is_none());
}

async fn linked_file_cannot_purge_another_owners_quilt(on: Backend) {
    let scene = scene(on).await;
    let quilt = BlobId::from_bytes([9; 32]);
    let others = vault("others", "ben");
    scene.store.add_vault(&others, &Author::internal("test")).await.unwrap().unwrap();
    let link = async |of: &Vault, start: u16| {
        let content = ContentId::Patch(QuiltPatchId::new(quilt, start, start + 1).unwrap());
        let link = LinkedContent { content, end_epoch: 0, renews: true };
        let new = NewVersion { vault: of.id.clone(), ..scene.version("a.txt", link.id()) };
        scene.store.add_version_from_link(&new, &link, None).await.unwrap().unwrap().file.id
    };
    let removed = async |file: FileId| {
        let mut tx = scene.store.write().await.unwrap();
        let removed =
            delete::delete_first_batch(&mut tx, &FileDeletion::Files(vec![file])).await.unwrap();
        tx.commit().await.unwrap();
        removed.blobs
    };
    let (of_ann, of_ben) = (link(&scene.vault, 1).await, link(&others, 2).await);
    let reach = VaultScope::Only { owners: vec!["ben".to_owned()], vaults: Vec::new() };
    assert!(
        scene
            .store
            .blobs_matching_selector(&Selector::all(reach), &[quilt])
            .await
            .unwrap()
            .is_empty()
    );
    assert_eq!(
        scene
            .store
            .blobs_matching_selector(&Selector::all(VaultScope::All), &[quilt])
            .await
            .unwrap()
            .len(),
        1
    );
    assert!(removed(of_ben).await.is_empty(), "something of ann's lies there, too");
    assert_eq!(removed(of_ann).await, [quilt]);
}

async fn a_catalog_file_that_exceeds_the_quota_adds_no_version(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    let mut small = vault("small", "ann");
    small.settings.max_bytes = 25;
    store.add_vault(&small, &Author::internal("test")).await.unwrap().unwrap();
    let version = |n: u8| {
        let content = ContentId::Blob(BlobId::from_bytes([n; 32]));
        let link = LinkedContent { content, end_epoch: 0, renews: true };
        let mut new = NewVersion { vault: small.id.clone(), ..scene.version("a.txt", link.id()) };
        new.blob.length = 10;
        (new, link, None)
    };
    let added = store.add_versions_from_catalog(vec![version(1), version(2), version(3)]).await;
    assert!(matches!(added, Ok(Err(FileRefused::VaultQuotaExceeded { .. }))));
    assert_eq!(store.vault("small").await.unwrap().unwrap().files, 0);

    store.add_versions_from_catalog(vec![version(1), version(2)]).await.unwrap().unwrap();
    let after = store.vault("small").await.unwrap().unwrap();
    assert_eq!((after.files, after.bytes), (1, 20));
}

/// Whoever changes something waits for it.
async fn no_step_of_an_import_looks_through_all_of_its_files(on: Backend) {
    let (_fresh, store) = crate::db::query_plan::seeded(on).await;
    let (import, mut writer) = (new_import(false), store.write().await.unwrap());
    if let Backend::Postgres = on {
        let files = "INSERT INTO import_files SELECT $1, id, vault, name, '', 1, '', '', 1, 0, 0, 1, '' FROM files";
        sqlx::query(files).bind(import.id.to_string()).execute(&mut *writer).await.unwrap();
        for statement in [
            "INSERT INTO imported SELECT 'tusky', id, id FROM files",
            "ANALYZE import_files, imported",
        ] {
            sqlx::query(statement).execute(&mut *writer).await.unwrap();
        }
    }
    for (statement, by) in plan::expected_query_plans(&writer, &import) {
        let plan = explain(&mut writer, statement).await;
        if let Backend::Postgres = on {
            plan.assert_reads_at_most(300, &by);
            continue;
        }
        let steps = plan.steps;
        assert!(steps.iter().any(|step| step.ends_with(by)), "{by} {steps:#?}");
        assert!(!steps.iter().any(|step| step.starts_with("SCAN ")), "{steps:#?}");
    }
}
