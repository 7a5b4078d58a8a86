use super::Bucket;
use crate::{
    s3::{access::PublicAccess, model::ObjectKey},
    testing::{Backend, StoreExt as _, author, on_both},
    vaults::{change::VaultChange, model::VaultAccessPolicy},
};

on_both!(grants_follow_the_access_that_another_api_sets);
on_both!(tagging_keeps_plain_tags_and_the_modification_time);

async fn grants_follow_the_access_that_another_api_sets(on: Backend) {
    let (_fresh, Bucket { store, vault }) = Bucket::open(on).await;
    assert!(store.public_access(&vault).await.unwrap().has_public_acl);
    let by_policy = PublicAccess { policy: Some("{}".to_owned()), ..PublicAccess::default() };
    for (access, public_access, expected) in [
        (None, Some(by_policy.clone()), by_policy),
        (Some(VaultAccessPolicy::Key), None, PublicAccess::default()),
    ] {
        let change = VaultChange { access, public_access, ..VaultChange::default() };
        store.update_vault(&vault, 0, change, &author("test")).await.unwrap().unwrap();
        assert_eq!(store.public_access(&vault).await.unwrap(), expected);
    }
}

async fn tagging_keeps_plain_tags_and_the_modification_time(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    bucket.put("a", 1).await;
    bucket.store.run("UPDATE files SET tags = 'plain\nold=1', changed_at_ms = 1000").await;
    let (pairs, by) = (["new=2".to_owned()], author("test"));
    for (key, exists) in [("a", true), ("missing", false)] {
        let key = ObjectKey::parse(key).unwrap();
        let result = bucket.store.set_object_tags(&bucket.vault, &key, &pairs, &by).await;
        assert_eq!(result.unwrap(), exists);
    }
    assert_eq!(bucket.find("a").await.unwrap().modified_at_ms, 1000);
    assert_eq!(bucket.count("SELECT COUNT(*) FROM files WHERE tags = 'plain\nnew=2'").await, 1);
    assert_eq!(bucket.count("SELECT COUNT(*) FROM tagged WHERE tag = 'new=2'").await, 1);
}
