//! The rule that a public vault holds no private version outside its trash.

use super::Bucket;
use crate::{
    files::{FileRefused, model::PrivateVersion},
    s3::model::{ObjectKey, ObjectRefused},
    testing::{Backend, StoreExt as _, author, on_both},
    vaults::{VaultRefused, change::VaultChange, model::VaultAccessPolicy},
};

on_both!(a_private_version_never_enters_a_public_vault);

impl Bucket {
    async fn set_access(&self, access: VaultAccessPolicy) -> Result<(), VaultRefused> {
        let change = VaultChange { access: Some(access), ..VaultChange::default() };
        self.store.update_vault(&self.vault, 0, change, &author("ann")).await.unwrap().map(drop)
    }
}

async fn a_private_version_never_enters_a_public_vault(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let store = &bucket.store;
    let version = |name: &str| PrivateVersion { name: name.to_owned(), number: 1 };
    let key = ObjectKey::parse("a").unwrap();
    let file = bucket.put("a", 1).await.object.content.unwrap().file;
    bucket.certify().await;
    let mark =
        async || store.set_object_private(&bucket.vault, &key, true, &author("ann")).await.unwrap();
    bucket.set_access(VaultAccessPolicy::Public).await.unwrap();
    assert_eq!(mark().await, Err(FileRefused::MarkedPrivate(version("a"))));

    // The upload began while the bucket was private.
    let (new, mut write) = bucket.upload("b", 2);
    write.details.attributes.is_private = true;
    let refused = store.put_object(new, write).await.unwrap().unwrap_err();
    assert_eq!(refused, ObjectRefused::File(FileRefused::MarkedPrivate(version("b"))));

    store.run("UPDATE vaults SET access = 3").await;
    mark().await.unwrap();
    // An earlier version counts, because a rollback would serve it.
    bucket.put("a", 3).await;
    let refused = bucket.set_access(VaultAccessPolicy::Public).await;
    assert_eq!(refused, Err(VaultRefused::HasPrivateObject(version("a"))));

    store.set_trashed(&file, true, &author("ann")).await.unwrap().unwrap();
    bucket.set_access(VaultAccessPolicy::Public).await.unwrap();
    let restored = store.set_trashed(&file, false, &author("ann")).await.unwrap();
    assert_eq!(restored, Err(FileRefused::MarkedPrivate(version("a"))));
}
