//! Following changes only its own files, and only under its current settings.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use wcdn_proto::{BlobId, ContentId, ObjectId, pb::admin::v1::FollowedBlobState as State};

use super::{
    model::{
        ANYONE, ChainObject, FileAction, FollowedObject, FoundBy, ObjectUpdate, UpdateRefused,
    },
    *,
};
use crate::{
    files::model::{File, FileName, NewVersion, ReceivedBlob},
    imports::model::LinkedContent,
    publishing::expiry::ImportExpiry,
    testing::{Backend, StoreExt as _, TestStore, add_file, add_vault, author, on_both},
};

on_both!(
    a_vault_follows_one_address_within_its_tenants_limit,
    an_object_is_due_again_only_after_a_change,
    only_files_that_following_added_are_changed,
    a_file_stays_until_the_last_object_of_its_blob_leaves,
    another_tenants_upload_hides_only_a_blob_that_was_first_stored_here,
);

const ADDRESS: ObjectId = ObjectId::from_bytes([0xa1; 32]);

struct Scene {
    _fresh: TestStore,
    store: Store,
    fence: FencingToken,
    follow: Follow,
}

fn following(address: ObjectId) -> FollowChange {
    FollowChange { address: Some(address), ..FollowChange::default() }
}

fn blob(byte: u8) -> BlobId {
    BlobId::from_bytes([byte; 32])
}

fn object(id: u8, blob_byte: u8, end_epoch: u32) -> ChainObject {
    ChainObject {
        id: ObjectId::from_bytes([id; 32]),
        version: 1,
        blob: blob(blob_byte),
        length: 10,
        end_epoch,
        is_certified: true,
        last_transaction: "digest".to_owned(),
    }
}

impl Scene {
    async fn new(on: Backend) -> Self {
        let (fresh, store) = on.store().await;
        let vault = add_vault(&store, "ann").await;
        let fence = store.take_job("following", "test", Duration::from_secs(60)).await.unwrap();
        let follow = store.follow_address(&vault, &following(ADDRESS), &author("a")).await.unwrap();
        Self { _fresh: fresh, store, fence: fence.unwrap(), follow: follow.unwrap() }
    }

    async fn record(&self, objects: &[ChainObject]) {
        let record =
            self.store.record_owned_objects(self.fence, &self.follow, objects, FoundBy::Scan);
        assert!(!record.await.unwrap());
    }

    async fn depart(&self, ids: &[u8]) {
        let ids = Vec::from_iter(ids.iter().map(|id| ObjectId::from_bytes([*id; 32])));
        self.store.record_departed_objects(self.fence, &self.follow.id, &ids).await.unwrap();
    }

    async fn due(&self) -> Vec<FollowedObject> {
        self.store.due_followed_objects(&self.follow.id, 9, 100).await.unwrap()
    }

    /// Adds the due objects as plain blobs, or releases those that have left.
    async fn process(&self) -> Result<(), UpdateRefused> {
        let updates = Vec::from_iter(self.due().await.into_iter().map(|it| self.to_update(it)));
        let author = author("a");
        let update =
            self.store.update_followed_objects(self.fence, &self.follow, &updates, &author);
        update.await.unwrap()
    }

    fn to_update(&self, object: FollowedObject) -> ObjectUpdate {
        let ChainObject { id, blob, length, end_epoch, .. } = object.chain;
        let link = LinkedContent { content: ContentId::Blob(blob), end_epoch: 0, renews: false };
        let version = NewVersion {
            vault: self.follow.vault.clone(),
            name: FileName::parse(&blob.to_string()).unwrap(),
            tags: Vec::new(),
            metadata: BTreeMap::new(),
            media_type: String::new(),
            blob: ReceivedBlob {
                id: blob,
                length,
                digest: [0; 32],
                cid: None,
                spool: String::new(),
                epochs: 0,
                chunk_hashes: Vec::new(),
            },
            author: author("a"),
            headers: BTreeMap::new(),
            remaining_files: None,
            encryption: None,
        };
        let expiry = ImportExpiry {
            blob,
            end_epoch,
            object: Some(id),
            is_object_read: true,
            next_check_ms: 1,
        };
        let files = match object.is_owned {
            true => FileAction::Add(vec![(version, link)], expiry),
            false => FileAction::Release,
        };
        ObjectUpdate { object: FollowedObject { state: State::Added, due_ms: 0, ..object }, files }
    }

    async fn file(&self, byte: u8) -> Option<File> {
        let name = FileName::parse(&blob(byte).to_string()).unwrap();
        self.store.find_file_by_name(self.follow.vault.as_str(), &name).await.unwrap()
    }
}

async fn a_vault_follows_one_address_within_its_tenants_limit(on: Backend) {
    let Scene { _fresh, store, fence, follow } = Scene::new(on).await;
    let by = author("a");
    let other = ObjectId::from_bytes([2; 32]);
    let senders = |sender: &str| BTreeSet::from([sender.to_owned()]);
    let trust = FollowChange { trust: senders(ANYONE), ..FollowChange::default() };
    let distrust =
        FollowChange { distrust: senders(&other.to_string()), ..FollowChange::default() };
    for (change, expected) in [
        (following(other), Err(FollowRefused::OtherAddress(ADDRESS))),
        (trust, Ok(2)),
        (distrust, Err(FollowRefused::StillTrusted(other.to_string()))),
    ] {
        let changed = store.follow_address(&follow.vault, &change, &by).await.unwrap();
        assert_eq!(changed.map(|follow| follow.revision), expected);
    }

    let mut vaults = Vec::new();
    for number in 0..MAX_FOLLOWS_PER_TENANT {
        vaults.push(add_vault(&store, &format!("v{number}")).await);
    }
    store.run("UPDATE vaults SET owner = 'ann'").await;
    let last = vaults.pop().unwrap();
    let change = following(other);
    for vault in &vaults {
        store.follow_address(vault, &change, &by).await.unwrap().unwrap();
    }
    let refused = store.follow_address(&last, &change, &by).await.unwrap();
    assert!(matches!(refused, Err(FollowRefused::LimitReached { .. })), "{refused:?}");
    store.unfollow_address(&follow.vault, &by).await.unwrap().unwrap();
    store.follow_address(&last, &change, &by).await.unwrap().unwrap();
    assert_eq!(store.ended_follow().await.unwrap(), Some(follow.id.clone()));
    store.prune_follow(fence, &follow.id).await.unwrap();
    assert_eq!(store.ended_follow().await.unwrap(), None);
}

async fn an_object_is_due_again_only_after_a_change(on: Backend) {
    let mut scene = Scene::new(on).await;
    let first = [object(1, 1, 40)];
    let extended = [ChainObject { version: 2, ..object(1, 1, 45) }];
    for (objects, due) in [(&first, 1), (&first, 0), (&extended, 1), (&first, 0)] {
        scene.record(objects).await;
        assert_eq!(scene.due().await.len(), due);
        scene.process().await.unwrap();
    }
    let file = scene.file(1).await.unwrap();
    assert_eq!((file.versions, file.current.stored.end_epoch), (1, 45));

    let vault = scene.follow.vault.clone();
    let changed = scene.store.follow_address(&vault, &following(ADDRESS), &author("b")).await;
    assert!(matches!(scene.process().await, Err(UpdateRefused::Outdated)));
    scene.follow = changed.unwrap().unwrap();
    scene.record(&extended).await;
    assert_eq!(scene.due().await.len(), 1);
    scene.process().await.unwrap();

    // The owner's changes to a certified object do not replace the transaction that names its sender.
    for (version, digest, recorded) in
        [(1, "register", "register"), (2, "certify", "certify"), (3, "extend", "certify")]
    {
        let last_transaction = digest.to_owned();
        let is_certified = version > 1;
        let changed = ChainObject { version, is_certified, last_transaction, ..object(2, 2, 40) };
        scene.record(&[changed]).await;
        assert_eq!(scene.due().await[0].chain.last_transaction, recorded);
    }
}

async fn only_files_that_following_added_are_changed(on: Backend) {
    let scene = Scene::new(on).await;
    let Scene { store, follow, .. } = &scene;
    // The first name has other content, and the second has the same.
    add_file(store, &follow.vault, &blob(1).to_string(), 9).await;
    add_file(store, &follow.vault, &blob(2).to_string(), 2).await;
    scene.record(&[1, 2, 3, 4].map(|byte| object(byte, byte, 40))).await;
    scene.process().await.unwrap();
    assert_eq!(scene.file(1).await.unwrap().current.blob, blob(9));
    let skipped = store.skipped_followed_objects(&follow.id, &[], 10).await.unwrap();
    assert_eq!(Vec::from_iter(skipped.iter().map(|it| it.state)), [State::Incomplete]);
    let counts = store.follow_counts(&follow.id).await.unwrap();
    assert_eq!((counts.added, counts.skipped), (3, 1));

    add_file(store, &follow.vault, &blob(3).to_string(), 8).await;
    scene.depart(&[1, 2, 3, 4]).await;
    scene.process().await.unwrap();
    for (byte, is_kept) in [(1, true), (2, true), (3, true), (4, false)] {
        assert_eq!(scene.file(byte).await.is_some(), is_kept, "{byte}");
    }
    assert!(store.followed_object_ids(&follow.id, None, 10).await.unwrap().is_empty());
}

async fn a_file_stays_until_the_last_object_of_its_blob_leaves(on: Backend) {
    let scene = Scene::new(on).await;
    let end_epoch = async || scene.file(7).await.map(|file| file.current.stored.end_epoch);
    scene.record(&[object(1, 7, 50), object(2, 7, 40)]).await;
    scene.process().await.unwrap();
    assert_eq!(end_epoch().await, Some(50));

    // A recovery from the catalog restores the file, but not its objects. The next scan adopts the file.
    let before = scene.file(7).await.unwrap();
    scene.store.run("DELETE FROM followed_objects").await;
    scene.record(&[object(1, 7, 50), object(2, 7, 40)]).await;
    scene.process().await.unwrap();
    let after = scene.file(7).await.unwrap();
    assert_eq!((after.id, after.versions), (before.id, 1));

    for (id, expected) in [(1, Some(40)), (2, None)] {
        scene.depart(&[id]).await;
        while !scene.due().await.is_empty() {
            scene.process().await.unwrap();
        }
        assert_eq!(end_epoch().await, expected);
    }
}

async fn another_tenants_upload_hides_only_a_blob_that_was_first_stored_here(on: Backend) {
    let Scene { _fresh, store, fence, follow } = Scene::new(on).await;
    for (byte, was_stored) in [(1, false), (2, true), (3, true)] {
        store.record_prior_storage(fence, &blob(byte), was_stored).await.unwrap();
    }
    // The second upload has no verdict yet.
    add_file(&store, &follow.vault, "a", 3).await;
    add_file(&store, &follow.vault, "b", 4).await;
    store.run("UPDATE blobs SET content = id").await;
    let blobs = [1, 2, 3, 4, 5].map(blob);
    for (tenant, expected) in [(follow.owner.as_str(), vec![1, 3, 4]), ("bob", vec![1, 4])] {
        let stored = store.blobs_stored_here(&blobs, tenant).await.unwrap();
        assert_eq!(stored, BTreeSet::from_iter(expected.into_iter().map(blob)), "{tenant:?}");
    }
}
