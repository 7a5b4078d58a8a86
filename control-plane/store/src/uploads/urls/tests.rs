use super::*;
use crate::{
    files::FileRefused,
    fixtures::{begin, upload},
    testing::{Backend, on_both},
    uploads::tests::whole,
};

on_both!(
    a_url_completes_one_upload_and_expires_with_its_unfinished_one,
    urls_are_listed_in_pages_and_a_revoked_one_cannot_complete,
);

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
        metadata: BTreeMap::new(),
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

async fn urls_are_listed_in_pages_and_a_revoked_one_cannot_complete(on: Backend) {
    let (_fresh, store) = on.store().await;
    let attempt = upload("url-a");
    let version = whole(&store, &attempt).await;
    let vault = store.vault(version.vault.as_str()).await.unwrap().unwrap();
    let url = UploadUrl {
        id: attempt.id.clone(),
        key: "ann".to_owned(),
        key_hash: ApiKeyHash::new([1; 32]),
        vault: vault.id.to_string(),
        name: version.name.to_string(),
        max_bytes: 10,
        types: Vec::new(),
        metadata: [("user".to_owned(), "é".to_owned())].into(),
        expires_at_ms: 5,
        completed: None,
    };
    for url in [
        url.clone(),
        UploadUrl { id: "url-b".to_owned(), key: "bob".to_owned(), ..url.clone() },
        UploadUrl { id: "url-c".to_owned(), expires_at_ms: 0, ..url.clone() },
        UploadUrl { id: "url-d".to_owned(), vault: "other".to_owned(), ..url.clone() },
    ] {
        store.add_upload_url(&url).await.unwrap();
    }
    let ids = async |key, after, limit| {
        let urls = store.list_upload_urls(&url.vault, key, after, limit).await.unwrap();
        assert!(urls.iter().all(|listed| listed.metadata == url.metadata));
        Vec::from_iter(urls.into_iter().map(|url| url.id))
    };
    assert_eq!(ids(None, (0, ""), 2).await, ["url-c", "url-a"]);
    assert_eq!(ids(None, (5, "url-a"), 2).await, ["url-b"]);
    assert_eq!(ids(Some("bob"), (0, ""), 9).await, ["url-b"]);

    let lease = begin(&store, &attempt).await;
    let author = Author::internal("test");
    assert!(store.revoke_upload_url(&vault, &url, &author).await.unwrap());
    assert!(!store.revoke_upload_url(&vault, &url, &author).await.unwrap());
    let completed = store.add_version_from_upload(&version, &lease).await.unwrap();
    assert!(matches!(completed, Err(FileRefused::Superseded)));
}
