//! Each way to move a name is told, and none is lost.

mod ids;
mod validators;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
    time::Duration,
};

use futures_util::future::join_all;
use wcdn_gossip::frame::SigningKey;
use wcdn_proto::{BlobId, CertifiedBlob, Change, ContentId, NamedFile};

use super::*;
use crate::{
    audit::author::Author,
    db::query_plan,
    files::{
        FileChange,
        log_change::{Certification, CertificationEntry, FileDeletion},
        model::{File, NewVersion, ReceivedBlob},
    },
    fixtures::upload,
    imports::model::LinkedContent,
    jobs::FencingToken,
    log::{
        Committed, Most,
        model::{Action, Request},
    },
    testing::{Backend, StoreExt as _, TestStore, on_both},
    uploads::tests::whole,
    vaults::model::Vault,
};

on_both!(
    no_statement_looks_through_all_files,
    a_pending_version_is_announced_beside_the_certified_one,
    every_name_change_announces_the_current_target,
    name_resolves_to_the_newest_certified_version_up_to_the_current_one,
    losing_and_restoring_a_blob_updates_all_its_names,
    an_expired_file_of_a_renewing_vault_keeps_its_target,
    concurrent_name_changes_announce_the_final_state,
    receipt_is_returned_whichever_writer_announced_the_names,
    receipt_request_does_not_wait_for_the_backlog,
    vault_change_is_announced_for_raw_and_normalized_names,
);

/// What names lead to.
type Led = BTreeMap<NameKey, Option<NameTarget>>;

struct Scene {
    _fresh: TestStore,
    store: Store,
    /// The first version of `a.txt`, which is not added yet.
    first: NewVersion,
}

fn blob(n: u8) -> BlobId {
    BlobId::from_bytes([n; 32])
}

fn author() -> Author {
    Author::internal("test")
}

/// Returns the certified version of a target, without its details.
fn certified(target: NameTarget) -> Option<NameTarget> {
    match target {
        NameTarget::Detailed(file, _) => file.map(NameTarget::File),
        other => Some(other),
    }
}

/// Names of which some events tell.
fn led(changes: &[Change]) -> Led {
    let names = changes.iter().filter_map(|change| match change {
        Change::Names(names) => Some(names.clone()),
        _ => None,
    });
    names.flatten().map(|name| (name.key, name.leads_to.and_then(certified))).collect()
}

async fn scene(on: Backend) -> Scene {
    let (fresh, store) = on.store().await;
    let first = whole(&store, &upload("one")).await;
    let scene = Scene { _fresh: fresh, store, first };
    // That the vault is new is told, too.
    scene.told().await;
    scene
}

impl Scene {
    /// Adds a version of these bytes to a file in the vault.
    async fn add(&self, name: &str, n: u8) -> File {
        self.store.add_version(&self.version(name, n)).await.unwrap().unwrap().file
    }

    fn version(&self, name: &str, n: u8) -> NewVersion {
        let (id, digest, spool) = (blob(n), [n; 32], format!("place-{n}"));
        let blob = ReceivedBlob { id, digest, spool, ..self.first.blob.clone() };
        NewVersion { name: FileName::parse(name).unwrap(), blob, ..self.first.clone() }
    }

    async fn append(&self, requests: &[Request]) -> Committed {
        let key = Arc::new(SigningKey::from_seed(&[7; 32]));
        let most = Most { blocks: 1, pins: 1, keys: 1 };
        let committed = self.store.append(&key, most, requests).await.unwrap();
        assert!(committed.outcomes.iter().all(Result::is_ok));
        committed
    }

    /// The events that an action becomes.
    async fn events(&self, action: Action) -> Vec<Change> {
        self.events_by(author(), action).await
    }

    async fn events_by(&self, by: Author, action: Action) -> Vec<Change> {
        let committed = self.append(&[Request { action, by, token: None }]).await;
        committed.frames.iter().flat_map(|frame| frame.events().changes.clone()).collect()
    }

    /// What is told of names that wait.
    async fn told(&self) -> Led {
        led(&self.events(Action::MoveNames).await)
    }

    async fn fence(&self) -> FencingToken {
        self.store.take_job("storing", "test", Duration::ZERO).await.unwrap().unwrap()
    }

    /// Walrus has these bytes.
    async fn certify(&self, n: u8) -> Vec<Change> {
        let certification = Certification {
            moves: Vec::new(),
            encrypted: Vec::new(),
            blobs: vec![CertificationEntry {
                id: blob(n).into(),
                content: ContentId::Blob(blob(n)),
            }],
            announced: CertifiedBlob { id: blob(n), length: 10, digest: [n; 32] },
            publisher: "one".to_owned(),
            object: String::new(),
            epochs: 2,
            configured_epochs: 2,
            end_epoch: 9,
            payer: String::new(),
            cost_frost: 0,
            estimated_cost_frost: 0,
            fence: self.fence().await,
        };
        self.events(Action::Certify(certification.into())).await
    }

    /// A name in the vault that leads to a version of a file, which has these bytes.
    fn to(&self, name: &str, file: &File, version: u32, n: u8) -> (NameKey, Option<NameTarget>) {
        let file = NamedFile {
            content: ContentId::Blob(blob(n)),
            file: file.id.as_str().into(),
            version,
            media_type: "text/plain; charset=utf-8".into(),
        };
        (self.nowhere(name).0, Some(NameTarget::File(file)))
    }

    fn nowhere(&self, name: &str) -> (NameKey, Option<NameTarget>) {
        (NameKey::of_file(self.first.vault.as_str(), name), None)
    }
}

async fn every_name_change_announces_the_current_target(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    let file = scene.add("a.txt", 1).await;
    assert!(scene.told().await.is_empty(), "Walrus does not have it yet");
    let certified = scene.certify(1).await;
    assert!(matches!(&certified[..], [Change::Certified(_), Change::Names(_)]), "{certified:?}");
    assert_eq!(led(&certified), Led::from([scene.to("a.txt", &file, 1, 1)]));
    assert!(led(&scene.certify(1).await).is_empty(), "it is where it was");

    let update = async |change| store.update_file(&file.id, 0, change, &author()).await.unwrap();
    let name = Some(FileName::parse("b.txt").unwrap());
    update(FileChange { name, ..FileChange::default() }).await.unwrap();
    let renamed = [scene.nowhere("a.txt"), scene.to("b.txt", &file, 1, 1)];
    assert!(store.is_name_pending(&file.vault, &file.name).await.unwrap());
    assert_eq!(scene.told().await, Led::from(renamed));
    assert!(!store.is_name_pending(&file.vault, &file.name).await.unwrap());
    update(FileChange { tags: Some(Vec::new()), ..FileChange::default() }).await.unwrap();
    assert!(scene.told().await.is_empty());

    store.set_trashed(&file.id, true, &author()).await.unwrap().unwrap();
    assert_eq!(scene.told().await, Led::from([scene.nowhere("b.txt")]));
    store.set_trashed(&file.id, false, &author()).await.unwrap().unwrap();
    assert_eq!(scene.told().await, Led::from([scene.to("b.txt", &file, 1, 1)]));

    let other = scene.add("other.txt", 2).await;
    assert_eq!(led(&scene.certify(2).await), Led::from([scene.to("other.txt", &other, 1, 2)]));
    scene.add("b.txt", 2).await;
    let again = Led::from([scene.to("b.txt", &file, 2, 2)]);
    assert_eq!(scene.told().await, again, "Walrus has these bytes already");
    store.set_current_version(&file.id, 1, &author()).await.unwrap().unwrap();
    assert_eq!(scene.told().await, Led::from([scene.to("b.txt", &file, 1, 1)]));

    let home = store.vault("a").await.unwrap().unwrap();
    let away = Vault { id: VaultId::new(2), name: "away".to_owned(), ..home };
    store.add_vault(&away, &author()).await.unwrap().unwrap();
    scene.told().await;
    update(FileChange { vault: Some(away.id.clone()), ..FileChange::default() }).await.unwrap();
    let there = NameKey::of_file(away.id.as_str(), "b.txt");
    let moved = [scene.nowhere("b.txt"), (there, scene.to("b.txt", &file, 1, 1).1)];
    assert_eq!(scene.told().await, Led::from(moved));

    let deleted =
        scene.events(Action::DeleteFiles(FileDeletion::Files(vec![file.id.clone()]))).await;
    assert!(matches!(&deleted[..], [Change::Names(_), Change::Purge(_)]), "{deleted:?}");
    assert_eq!(led(&deleted), Led::from([(there, None)]));
    store.set_trashed(&other.id, true, &author()).await.unwrap().unwrap();
    scene.told().await;
    let emptied =
        scene.events(Action::DeleteFiles(FileDeletion::OfVault(scene.first.vault.clone())));
    assert!(led(&emptied.await).is_empty(), "nothing led there");
    let folded = store.fold().await.unwrap();
    assert_eq!(folded.position(), store.head().await.unwrap());
}

async fn name_resolves_to_the_newest_certified_version_up_to_the_current_one(on: Backend) {
    let scene = scene(on).await;
    let (store, vault) = (&scene.store, &scene.first.vault);
    let file = scene.add("a.txt", 1).await;
    scene.certify(1).await;
    scene.add("a.txt", 2).await;
    assert!(scene.told().await.is_empty(), "until then it leads to the first one");
    let paths = ["a.txt", "a.txt/", "none"].map(str::to_owned);
    let asked = async || {
        let names = store.resolve_file_paths(vault, &paths).await.unwrap();
        assert_eq!(names.iter().filter(|name| name.leads_to.is_some()).count(), 1);
        (names[0].key, names[0].leads_to.clone().and_then(certified))
    };
    assert_eq!(asked().await, scene.to("a.txt", &file, 1, 1));
    assert_eq!(led(&scene.certify(2).await), Led::from([scene.to("a.txt", &file, 2, 2)]));
    assert_eq!(asked().await, scene.to("a.txt", &file, 2, 2));
    // One that was put aside is the latest before a new one.
    store.set_current_version(&file.id, 1, &author()).await.unwrap().unwrap();
    scene.told().await;
    scene.add("a.txt", 3).await;
    assert_eq!(scene.told().await, Led::from([scene.to("a.txt", &file, 2, 2)]));

    let version = async |number| store.resolve_file_version(vault, &file.id, number).await.unwrap();
    assert_eq!(version(1).await.leads_to.and_then(certified), scene.to("a.txt", &file, 1, 1).1);
    assert_eq!(version(1).await.key, NameKey::of_version(file.id.as_str(), 1));
    assert_eq!(version(3).await.leads_to, None, "Walrus does not have it yet");
    store.set_trashed(&file.id, true, &author()).await.unwrap().unwrap();
    assert_eq!(version(1).await.leads_to, None);
}

async fn losing_and_restoring_a_blob_updates_all_its_names(on: Backend) {
    let scene = scene(on).await;
    let (one, two) = (scene.add("1.txt", 1).await, scene.add("2.txt", 1).await);
    let both = Led::from([scene.to("1.txt", &one, 1, 1), scene.to("2.txt", &two, 1, 1)]);
    assert_eq!(led(&scene.certify(1).await), both);
    assert_eq!(scene.store.expire_blobs(scene.fence().await, 9).await.unwrap(), 1);
    let lost = Led::from([scene.nowhere("1.txt"), scene.nowhere("2.txt")]);
    assert_eq!(scene.told().await, lost);
    let link = LinkedContent { content: ContentId::Blob(blob(1)), end_epoch: 0, renews: true };
    let third = scene.version("3.txt", 1);
    let linked = scene.store.add_version_from_link(&third, &link, None);
    let three = linked.await.unwrap().unwrap().file;
    let mut all = both;
    all.extend([scene.to("3.txt", &three, 1, 1)]);
    assert_eq!(scene.told().await, all);
}

async fn an_expired_file_of_a_renewing_vault_keeps_its_target(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    store.run("UPDATE vaults SET renews = 1").await;
    let file = scene.add("a.txt", 1).await;
    scene.certify(1).await;
    assert_eq!(store.expire_blobs(scene.fence().await, 9).await.unwrap(), 1);

    let expected = scene.to("a.txt", &file, 1, 1);
    let version = store.resolve_file_version(&file.vault, &file.id, 1).await.unwrap();
    assert_eq!(version.leads_to.and_then(certified), expected.1);
    assert_eq!(scene.told().await, Led::from([expected]));
    let content = store.content_for_name(&file.vault, "a.txt", None).await.unwrap();
    assert_eq!(content, Some((ContentId::Blob(blob(1)).into(), true)));
    assert!(store.pending_for_name(&file.vault, "a.txt").await.unwrap().is_none());
    assert!(store.is_version_served_by_id(&file.id, 1).await.unwrap());
}

async fn concurrent_name_changes_announce_the_final_state(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    let paths: Vec<String> = (0..6).map(|n| format!("{n}.txt")).collect();
    let mut files = Vec::new();
    for path in &paths {
        scene.add(path, 1).await;
        files.push(scene.add(path, 2).await);
    }
    scene.certify(1).await;
    scene.certify(2).await;
    let is_done = AtomicBool::new(false);
    let moving = async {
        let moves = files.iter().map(|file| async move {
            for number in [1, 2, 1] {
                store.set_current_version(&file.id, number, &author()).await.unwrap().unwrap();
            }
        });
        join_all(moves).await;
        is_done.store(true, SeqCst);
    };
    let telling = async {
        let mut told = Led::new();
        loop {
            let is_last = is_done.load(SeqCst);
            told.extend(scene.told().await);
            if is_last {
                return told;
            }
        }
    };
    let ((), told) = tokio::join!(moving, telling);
    let expected = paths.iter().zip(&files).map(|(path, file)| scene.to(path, file, 1, 1));
    assert_eq!(told, expected.collect::<Led>());
    assert_eq!(store.count_pending_names(9).await.unwrap(), 0);
}

async fn receipt_is_returned_whichever_writer_announced_the_names(on: Backend) {
    let scene = scene(on).await;
    scene.add("a.txt", 1).await;
    scene.certify(1).await;
    scene.add("b.txt", 1).await;
    let by = Author { key_id: "0123456789".to_owned(), ..author() };
    let request = || Request { action: Action::MoveNames, by: by.clone(), token: None };
    let committed = scene.append(&[request(), request(), request()]).await;
    let counts: Vec<u64> = committed.new.iter().map(|change| change.ids).collect();
    assert_eq!(counts, [1, 0, 0]);
    assert_eq!(committed.new[2].last, committed.head);
    assert!(scene.store.change(&committed.new[2].id).await.unwrap().is_some());
    let by_itself = Request { by: author(), ..request() };
    assert!(scene.append(&[by_itself]).await.new.is_empty());
}

async fn receipt_request_does_not_wait_for_the_backlog(on: Backend) {
    /// Names that moved with their blobs, later than all others.
    const BACKLOG: &str = "INSERT INTO moved_names (id, vault, name) \
        WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 2500) \
        SELECT '09999999999999' || CAST(i AS TEXT), 'vlt', CAST('x' AS BLOB) FROM n";
    let scene = scene(on).await;
    scene.add("a.txt", 1).await;
    scene.certify(1).await;
    let file = scene.add("b.txt", 1).await;
    scene.store.run(BACKLOG).await;
    let by = Author { key_id: "0123456789".to_owned(), ..author() };
    let told = scene.events_by(by, Action::MoveNames).await;
    assert_eq!(led(&told), Led::from([scene.to("b.txt", &file, 1, 1)]));
    assert_eq!(scene.store.count_pending_names(9_000).await.unwrap(), 2_500);
    scene.told().await;
    let left = 2_500 - u64::from(NAME_BATCH_SIZE);
    assert_eq!(
        scene.store.count_pending_names(9_000).await.unwrap(),
        left,
        "they are told in parts"
    );
}

async fn vault_change_is_announced_for_raw_and_normalized_names(on: Backend) {
    let (_fresh, store) = on.store().await;
    let mut tx = store.write().await.unwrap();
    enqueue_vault(&mut tx, &["u\u{308}"]).await.unwrap();
    let changed =
        |text| Name { key: NameKey::of_vault(text), leads_to: Some(NameTarget::ChangedVault) };
    let told = dequeue_names(&mut tx, NameChangeCause::Caller).await.unwrap();
    assert_eq!(told.len(), 2);
    assert!(told.contains(&changed("u\u{308}")) && told.contains(&changed("\u{fc}")));
    assert!(dequeue_names(&mut tx, NameChangeCause::Caller).await.unwrap().is_empty());
}

/// Whoever changes something waits for it.
async fn no_statement_looks_through_all_files(on: Backend) {
    let (_fresh, store) = query_plan::seeded(on).await;
    let mut writer = store.write().await.unwrap();
    let places = [1, 2].map(|n: u8| (format!("vlt_{n}"), vec![n]));
    let statements = [
        name_targets_statement(&writer, &places),
        enqueue_for_blobs_statement(&writer, &[vec![1], vec![2]]),
    ];
    for statement in statements {
        let plan = query_plan::explain(&mut writer, statement).await;
        if let Backend::Postgres = on {
            // All 102 vaults fit in a few pages.
            plan.assert_reads_at_most(300, &on);
            continue;
        }
        let steps = plan.steps;
        assert!(steps.iter().any(|step| step.starts_with("SEARCH f ")), "{steps:#?}");
        let tables = ["f", "v", "r", "s", "c", "b"];
        let mut scanned = steps.iter().filter_map(|step| step.strip_prefix("SCAN "));
        let is_table = |step: &str| tables.contains(&step.split(' ').next().unwrap_or_default());
        assert!(!scanned.any(is_table), "{steps:#?}");
    }
}

/// SQLite's plan can depend on the length of a `VALUES` list.
#[tokio::test]
async fn sqlite_looks_up_large_batches_of_names_by_index() {
    let (_fresh, store) = query_plan::seeded(Backend::Sqlite).await;
    let mut writer = store.write().await.unwrap();
    for count in [100, 200, ROWS] {
        let names = vec![("vlt_1".to_owned(), b"a.txt".to_vec()); count];
        let statement = name_targets_statement(&writer, &names);
        let steps = query_plan::explain(&mut writer, statement).await.steps;
        let scans: Vec<&String> = steps
            .iter()
            .filter(|step| step.starts_with("SCAN ") || step.contains("AUTOMATIC"))
            .filter(|step| !step.contains("CONSTANT ROWS") && !step.contains("VALUES CLAUSE"))
            .collect();
        assert_eq!(scans, ["SCAN m"], "{count} names: {steps:#?}");
        let by_name = "SEARCH f USING INDEX files_name (vault=? AND name=?)";
        assert!(steps.iter().any(|step| step == by_name), "{count} names: {steps:#?}");
    }
}

async fn a_pending_version_is_announced_beside_the_certified_one(on: Backend) {
    let scene = scene(on).await;
    scene.store.set_serves_pending(true).await.unwrap();
    scene.add("a.txt", 1).await;
    scene.certify(1).await;
    let mut second = scene.version("a.txt", 2);
    second.blob.cid = "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku".parse().ok();
    second.headers.insert("content-language".to_owned(), "de".to_owned());
    scene.store.add_version(&second).await.unwrap().unwrap();

    let changes = scene.events(Action::MoveNames).await;
    let [Change::Names(announced)] = &changes[..] else { panic!("{changes:?}") };
    let found = scene.store.resolve_file_paths(&second.vault, &["a.txt".to_owned()]).await.unwrap();
    let headers = "content-language: de\n";
    for name in [&announced[0], &found[0]] {
        let Some(NameTarget::Detailed(Some(file), details)) = &name.leads_to else {
            panic!("{name:?}")
        };
        // Older edges read only `file`.
        assert_eq!((file.version, details.pending.as_ref().unwrap().version), (1, 2));
        assert_eq!(details.upload.as_ref().unwrap().digest[..], [2; 32]);
        assert_eq!((details.headers.as_str(), details.headers_digest.len()), (headers, 16));
    }
}

#[test]
fn events_omit_long_headers_and_file_names() {
    assert!(belongs_in_event("cache-control: max-age=60\ncontent-disposition: inline\n"));
    assert!(!belongs_in_event("content-disposition: attachment; FileName=a.pdf\n"));
    assert!(!belongs_in_event(&"x".repeat(MAX_EVENT_HEADER_BYTES + 1)));
}
