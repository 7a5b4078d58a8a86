use std::time::Duration;

use wcdn_proto::{BlobId, CertifiedBlob, ContentId};

use super::Bucket;
use crate::{
    files::{
        delete::delete_next_batch,
        log_change::{Certification, CertificationEntry},
    },
    now_ms,
    publishing::{
        blob_key::{BlobKey, placeholder_id},
        certify::mark_certified,
        pending::BackendKind,
    },
    purge::bulk::model::BulkJob,
    s3::model::WriteConditions,
    testing::{Backend, StoreExt as _, add_file, author, on_both},
    vaults::VaultRefused,
};

on_both!(
    a_key_that_is_overwritten_constantly_is_still_stored,
    an_expired_version_stays_until_its_successor_is_stored,
    members_of_a_sent_quilt_stay_until_it_is_settled,
    the_outcome_of_an_attempt_skips_another_tenants_row,
    s3_keeps_versions_that_another_api_chose,
    deleting_a_bucket_spares_restored_files_and_new_markers,
);

fn key(byte: u8) -> BlobKey {
    placeholder_id(&[byte; 32]).into()
}

fn patch(quilt: u8) -> ContentId {
    ContentId::try_from(&[&[quilt; 32][..], &[1, 1, 0, 2, 0]].concat()[..]).unwrap()
}

async fn prune(bucket: &Bucket, bytes: &[u8]) -> Vec<String> {
    let keys: Vec<_> = bytes.iter().copied().map(key).collect();
    bucket.store.prune_s3_versions(&keys, &author("test")).await.unwrap()
}

async fn a_key_that_is_overwritten_constantly_is_still_stored(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let store = &bucket.store;
    bucket.put("a", 1).await;
    store.run("UPDATE blobs SET received_at_ms = received_at_ms - 3000").await;
    let waiting_since = bucket.count("SELECT received_at_ms FROM blobs").await;
    assert_eq!(bucket.put("a", 2).await.released_spool, ["a-1"]);
    assert_eq!(bucket.count("SELECT received_at_ms FROM blobs").await, waiting_since);

    // An overdue version stays, and so does one that is being stored.
    store.run("UPDATE blobs SET received_at_ms = 1").await;
    assert_eq!(bucket.put("a", 3).await.released_spool, [""; 0]);
    store.run("UPDATE blobs SET state = 2 WHERE spool = 'a-2'").await;
    assert_eq!(bucket.put("a", 4).await.released_spool, ["a-3"]);
    store.run("UPDATE blobs SET state = 3, content = id, spool = '' WHERE state = 2").await;
    prune(&bucket, &[2]).await;
    assert_eq!(bucket.usage().await, (1, 20));
    bucket.certify().await;
    prune(&bucket, &[4]).await;
    assert_eq!(bucket.usage().await, (1, 10));
    assert_eq!(bucket.find("a").await.unwrap().details.etag, "e4");
}

async fn an_expired_version_stays_until_its_successor_is_stored(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    bucket.put("a", 1).await;
    bucket.certify().await;
    bucket.store.run("UPDATE blobs SET state = 5, recoverable = 1").await;
    bucket.put("a", 2).await;
    prune(&bucket, &[2]).await;
    assert_eq!(bucket.usage().await, (1, 20));

    bucket.store.run("UPDATE blobs SET state = 3, content = id, spool = '' WHERE state = 1").await;
    prune(&bucket, &[2]).await;
    assert_eq!(bucket.usage().await, (1, 10));
}

async fn members_of_a_sent_quilt_stay_until_it_is_settled(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, by) = (&bucket.store, author("test"));
    bucket.put("overwritten", 1).await;
    bucket.put("deleted", 2).await;
    let restored = bucket.put("restored", 3).await.object.content.unwrap().file;
    bucket.put("unpaid", 5).await;
    // Each row has a quilt of its own. One is being stored, two may have been paid for, and one was rejected.
    let fence = store.take_job("storing", "test", Duration::from_secs(60)).await.unwrap().unwrap();
    let patches = [1, 2, 3, 5].map(|byte| (key(byte), Some(patch(byte))));
    assert!(store.assign_patch_ids(fence, bucket.vault.as_str(), &patches).await.unwrap());
    store.run("UPDATE blobs SET state = 2 WHERE spool = 'restored-3'").await;
    let paid = "INSERT INTO unconfirmed_purchases (blob, publisher, attempts, frost, at_ms) \
        SELECT content, 'one', 1, 1, 1 FROM blobs WHERE spool IN ('overwritten-1', 'deleted-2')";
    store.run(paid).await;
    assert_eq!(bucket.put("overwritten", 4).await.released_spool, [""; 0]);
    let keys = ["deleted", "restored", "unpaid"].map(|key| (key, WriteConditions::default()));
    assert_eq!(bucket.delete(&keys).await.released_spool, ["unpaid-5"]);
    assert_eq!(bucket.find("deleted").await, None);
    for is_trashed in [false, true] {
        store.set_trashed(&restored, is_trashed, &by).await.unwrap().unwrap();
    }
    prune(&bucket, &[1, 2, 3]).await;
    assert_eq!(bucket.usage().await, (3, 40));

    let (quilt, members) = (BlobId::from_bytes([9; 32]), [1, 2, 3].map(key));
    store.give_up_blobs(fence, &quilt, bucket.vault.as_str(), &members, "failed").await.unwrap();
    prune(&bucket, &[1, 2, 3]).await;
    assert_eq!(bucket.usage().await, (2, 20));
    let mut released = store.release_retained_uploads().await.unwrap();
    released.sort();
    assert_eq!(released, ["deleted-2", "overwritten-1"]);
}

async fn the_outcome_of_an_attempt_skips_another_tenants_row(on: Backend) {
    let (_fresh, ann) = Bucket::open(on).await;
    let (store, ben) = (&ann.store, Bucket::create(ann.store.clone(), "ben").await);
    ann.put("a", 1).await;
    let sent = store.due_blobs(BackendKind::Publishers, now_ms(), 9).await.unwrap();
    assert_eq!(store.omit_replaced_blobs(&[&sent[0]]).await.unwrap().len(), 1);
    ann.delete(&[("a", WriteConditions::default())]).await;
    ben.put("b", 1).await;
    assert!(store.omit_replaced_blobs(&[&sent[0]]).await.unwrap().is_empty());

    let content = patch(9);
    let certification = Certification {
        moves: Vec::new(),
        encrypted: Vec::new(),
        blobs: vec![CertificationEntry { id: key(1), content }],
        announced: CertifiedBlob { id: content.blob(), length: 10, digest: [9; 32] },
        publisher: "one".to_owned(),
        object: String::new(),
        epochs: 99,
        configured_epochs: 99,
        end_epoch: 99,
        payer: ann.vault.to_string(),
        cost_frost: 0,
        estimated_cost_frost: 0,
        fence: store.take_job("storing", "test", Duration::from_secs(60)).await.unwrap().unwrap(),
    };
    // In the second round the row is a member of the quilt, as after a move.
    for certified in [0, 1] {
        let mut tx = store.write().await.unwrap();
        let (_, keys) = mark_certified(&mut tx, &certification, 1).await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!(keys.len() as u64, certified);
        assert_eq!(store.count_pending_blobs().await.unwrap(), 1 - certified);
        let member = [(key(1), Some(content))];
        store.assign_patch_ids(certification.fence, ben.vault.as_str(), &member).await.unwrap();
    }
}

async fn s3_keeps_versions_that_another_api_chose(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let file = bucket.put("a", 1).await.object.content.unwrap().file;
    bucket.store.add_version(&bucket.upload("a", 1).0).await.unwrap().unwrap();
    bucket.put("a", 2).await;
    bucket.store.set_current_version(&file, 2, &author("test")).await.unwrap().unwrap();
    bucket.put("a", 3).await;
    assert_eq!(bucket.delete(&[("a", WriteConditions::default())]).await.released_spool, ["a-3"]);
    assert_eq!(bucket.usage().await, (1, 20));
}

async fn deleting_a_bucket_spares_restored_files_and_new_markers(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, by) = (&bucket.store, author("test"));
    let other = Bucket::create(store.clone(), "other").await;
    let trashed = add_file(store, &bucket.vault, "trashed", 1).await;
    let moved = add_file(store, &other.vault, "moved", 2).await;
    let restored = add_file(store, &bucket.vault, "restored", 3).await;
    for file in [&trashed, &moved] {
        store.set_trashed(file, true, &by).await.unwrap().unwrap();
    }
    let files = vec![trashed, moved, restored];
    let mut job = BulkJob::for_trash(by.clone(), bucket.vault.clone(), files, now_ms());
    let mut tx = store.write().await.unwrap();
    assert_eq!(delete_next_batch(&mut tx, &mut job.task).await.unwrap().files.len(), 1);
    tx.commit().await.unwrap();
    assert_eq!(bucket.count("SELECT COUNT(*) FROM files").await, 2);
    assert!(bucket.find("restored").await.is_some());

    let marked = Bucket::create(store.clone(), "marked").await;
    marked.put_marker("dir/").await;
    let refused = store.remove_bucket(&marked.vault, &by).await.unwrap();
    assert_eq!(refused, Err(VaultRefused::NotEmpty { files: 1 }));
    assert!(marked.find("dir/").await.is_some());
}
