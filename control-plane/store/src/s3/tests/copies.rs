use wcdn_proto::pb::admin::v1::VersionState;

use super::{Bucket, write};
use crate::{
    s3::model::{
        CopyTarget, ObjectContent, ObjectRefused,
        ObjectRefused::{NeedsBytes, SourceChanged},
        WriteConditions,
    },
    testing::{Backend, StoreExt as _, add_file, author, on_both},
};

on_both!(copies_share_a_blob_only_where_that_is_safe);

async fn copy(
    source: &ObjectContent,
    to: &Bucket,
    key: &str,
) -> Result<ObjectContent, ObjectRefused> {
    let target = CopyTarget { vault: to.vault.clone(), media_type: None, author: author("test") };
    let written = to.store.copy_object(source, &target, &write(key, 1)).await.unwrap()?;
    Ok(written.object.content.unwrap())
}

async fn copies_share_a_blob_only_where_that_is_safe(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, other) = (&bucket.store, Bucket::create(bucket.store.clone(), "other").await);
    store.run("UPDATE vaults SET owner = 'ann'").await;

    // A copy of a pending object keeps the bytes after its source is deleted.
    let pending = bucket.put("a", 1).await.object.content.unwrap();
    assert_eq!(copy(&pending, &bucket, "a").await.as_ref(), Ok(&pending));
    assert_eq!(copy(&pending, &bucket, "b").await.unwrap().spool, pending.spool);
    assert_eq!(copy(&pending, &other, "b").await, Err(NeedsBytes));
    assert_eq!(bucket.delete(&[("a", WriteConditions::default())]).await.released_spool, [""; 0]);
    assert_eq!(copy(&pending, &bucket, "c").await, Err(SourceChanged));
    assert_eq!(bucket.usage().await, (1, 10));

    // Nothing would store a copy of a suspended or failed upload, but uploading the bytes queues them again.
    let stuck = bucket.find("b").await.unwrap().content.unwrap();
    for change in ["UPDATE blobs SET state = 1", "UPDATE blobs SET state = 4"] {
        store.run("UPDATE blobs SET retained = spool, spool = ''").await;
        store.run(change).await;
        assert_eq!(copy(&stuck, &bucket, "c").await, Err(NeedsBytes));
        assert!(bucket.put("b", 1).await.needs_spool);
        assert_eq!(
            bucket.count("SELECT COUNT(*) FROM blobs WHERE state = 1 AND spool <> ''").await,
            1
        );
    }

    add_file(store, &bucket.vault, "blob", 2).await;
    bucket.certify().await;
    let source = bucket.find("blob").await.unwrap().content.unwrap();
    for (change, undo) in [
        ("UPDATE vaults SET owner = name", "UPDATE vaults SET owner = 'ann'"),
        ("UPDATE vaults SET epochs = 3", "UPDATE vaults SET epochs = 2"),
        ("UPDATE vaults SET renews = 0", "UPDATE vaults SET renews = 1"),
        ("UPDATE vaults SET encrypted = 1", "UPDATE vaults SET encrypted = 0"),
        ("UPDATE blobs SET state = 5", "UPDATE blobs SET state = 3"),
        (
            "UPDATE blobs SET content = CAST(id || SUBSTR(id, 1, 5) AS BLOB)",
            "UPDATE blobs SET content = id",
        ),
    ] {
        store.run(change).await;
        assert_eq!(copy(&source, &other, "c").await, Err(NeedsBytes), "{change}");
        store.run(undo).await;
    }
    store.run("DELETE FROM moved_names").await;
    let stored = copy(&source, &other, "c").await.unwrap().version.stored;
    assert_eq!(
        (stored.state, stored.content),
        (VersionState::Certified, source.version.stored.content)
    );
    assert_eq!(store.count_pending_names(9).await.unwrap(), 1);
    assert_eq!((other.usage().await, store.count_pending_blobs().await.unwrap()), ((1, 10), 0));
}
