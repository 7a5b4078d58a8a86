use super::*;
use crate::{
    files::FileRefused,
    fixtures::{begin, upload},
    testing::{Backend, on_both},
    uploads::tests::whole,
};

on_both!(a_url_completes_one_upload_and_expires_with_its_unfinished_one,);

async fn a_url_completes_one_upload_and_expires_with_its_unfinished_one(on: Backend) {
    let (_fresh, store) = on.store().await;
    let hash = ApiKeyHash::new([1; 32]);
    let attempt = upload(&UploadUrl::id_of(&hash));
    let version = whole(&store, &attempt).await;
    let url = UploadUrl {
        id: attempt.id.clone(),
        key: attempt.key.clone(),
        key_hash: hash,
        vault: version.vault.to_string(),
        name: version.name.to_string(),
        max_bytes: 10,
        types: Vec::new(),
        expires_at_ms: 5,
        completed: None,
    };
    store.add_upload_url(&url).await.unwrap();
    assert_eq!(store.count_upload_urls(&url.key, 4).await.unwrap(), 1);
    assert_eq!(store.count_upload_urls(&url.key, 5).await.unwrap(), 0);

    let first = begin(&store, &attempt).await;
    store.add_version_from_upload(&version, &first).await.unwrap().unwrap();
    let used = store.upload_url(&url.id).await.unwrap().unwrap();
    assert_eq!(used.completed.unwrap().size, 10);

    // Every restore starts a log epoch, which expires only the unused URLs.
    let unused = UploadUrl { id: "url-unused".to_owned(), ..url.clone() };
    store.add_upload_url(&unused).await.unwrap();
    store.raise_epoch(0).await.unwrap();
    assert_eq!(store.expire_upload_urls(RESULT_GRACE_MS).await.unwrap(), 1);
    assert!(store.upload_url(&unused.id).await.unwrap().is_none());

    store.remove_upload(&url.id, None).await.unwrap();
    let second = begin(&store, &attempt).await;
    let repeated = store.add_version_from_upload(&version, &second).await.unwrap();
    assert!(matches!(repeated, Err(FileRefused::Superseded)));

    assert_eq!(store.expire_upload_urls(RESULT_GRACE_MS + 4).await.unwrap(), 0);
    assert_eq!(store.expire_upload_urls(RESULT_GRACE_MS + 5).await.unwrap(), 1);
    assert_eq!(store.expire_uploads(0).await.unwrap(), [attempt.spool]);
}
