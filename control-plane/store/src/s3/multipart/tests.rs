use std::collections::BTreeMap;

use super::{MultipartRefused::*, *};
use crate::{
    audit::author::Author,
    testing::{Backend, add_vault, on_both},
};

on_both!(
    parts_are_replaced_and_are_known_to_the_spool_sweep,
    a_lease_freezes_the_upload_until_it_is_released_or_finished,
    limits_bound_the_uploads_and_bytes_of_one_key,
    uploads_expire_after_their_last_activity_or_with_their_vault,
    listings_page_through_keys_and_common_prefixes,
);

const MIB: u64 = 1 << 20;
const LIMITS: PartLimits = PartLimits {
    free_bytes: 100 * MIB,
    max_bytes_per_key: 8 * MIB,
    max_upload_bytes: 12 * MIB,
    idle_cutoff_ms: 0,
};

fn tomorrow() -> u64 {
    now_ms() + 86_400_000
}

async fn create(store: &Store, vault: &VaultId, id: &str, key: &str, api_key: &str) -> bool {
    let upload = MultipartUpload {
        id: id.into(),
        key: key.into(),
        api_key: api_key.into(),
        settings: UploadSettings::default(),
        created_at_ms: 1,
        completion: None,
    };
    store.add_multipart_upload(vault, &upload, tomorrow(), 6).await.unwrap()
}

fn part(number: u32, spool: &str, size: u64) -> Part {
    Part { number, spool: spool.into(), size, md5: [7; 16], checksum: None, created_at_ms: 1 }
}

async fn reserve(
    store: &Store,
    upload: &str,
    api_key: &str,
    part: &Part,
) -> Result<(), MultipartRefused> {
    let Part { number, ref spool, size, .. } = *part;
    let reservation =
        PartReservation { upload, api_key, number, spool, size, expires_at_ms: tomorrow() };
    store.reserve_part(reservation, LIMITS).await.unwrap()
}

async fn add(store: &Store, upload: &str, part: &Part) -> Result<Option<String>, MultipartRefused> {
    reserve(store, upload, "k1", part).await?;
    store.commit_part(upload, part, tomorrow()).await.unwrap()
}

async fn parts_are_replaced_and_are_known_to_the_spool_sweep(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, other) = (add_vault(&store, "a").await, add_vault(&store, "b").await);
    create(&store, &vault, "u", "key", "k1").await;
    assert_eq!(store.find_multipart_upload(&other, "u").await.unwrap(), None);
    let (first, second) = (part(1, "first", 5), part(2, "second", 3));
    assert_eq!(add(&store, "u", &second).await, Ok(None));
    assert_eq!(add(&store, "u", &part(1, "old", 9)).await, Ok(None));
    assert_eq!(add(&store, "u", &first).await, Ok(Some("old".into())));
    assert_eq!(store.list_parts("u", 0, 9).await.unwrap(), [first.clone(), second.clone()]);
    assert_eq!(store.list_parts("u", 1, 9).await.unwrap(), [second]);
    assert_eq!(store.size_of_other_parts("u", 2).await.unwrap(), 5);

    let arriving = part(3, "arriving", 1);
    reserve(&store, "u", "k1", &arriving).await.unwrap();
    let names = ["arriving", "first", "old"].map(String::from);
    let needed = store.filter_needed_spool_names(&names).await.unwrap();
    assert_eq!(Vec::from_iter(needed), ["arriving", "first"]);
    assert_eq!(store.expire_uploads(2 * tomorrow()).await.unwrap(), ["arriving"]);
    assert_eq!(store.commit_part("u", &arriving, tomorrow()).await.unwrap(), Err(NotOpen));

    store.reconcile_spool(&BTreeMap::from([("first".to_owned(), 5)])).await.unwrap();
    assert_eq!(store.list_parts("u", 0, 9).await.unwrap(), [first]);
    assert_eq!(store.abort_multipart_upload("u").await.unwrap(), Ok(vec!["first".to_owned()]));
    assert_eq!(store.abort_multipart_upload("u").await.unwrap(), Err(NotOpen));
    assert!(store.filter_needed_spool_names(&names).await.unwrap().is_empty());
}

async fn a_lease_freezes_the_upload_until_it_is_released_or_finished(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "a").await;
    create(&store, &vault, "u", "key", "k1").await;
    add(&store, "u", &part(1, "first", 5)).await.unwrap();
    let late = part(1, "late", 5);
    reserve(&store, "u", "k1", &late).await.unwrap();
    let acquire = async || store.acquire_completion_lease("u", tomorrow()).await.unwrap();

    let first = acquire().await.unwrap();
    assert!(!first.follows_interruption);
    store.renew_completion_lease(&first, tomorrow()).await.unwrap();
    assert_eq!(acquire().await.unwrap_err(), Completing);
    assert_eq!(store.commit_part("u", &late, tomorrow()).await.unwrap(), Err(Completing));
    assert_eq!(store.abort_multipart_upload("u").await.unwrap(), Err(Completing));
    assert!(store.find_multipart_upload(&vault, "u").await.unwrap().is_some());

    store.release_completion_lease(&first, true).await.unwrap();
    let second = acquire().await.unwrap();
    assert!(second.follows_interruption);
    store.release_completion_lease(&first, false).await.unwrap();
    assert_eq!(acquire().await.unwrap_err(), Completing);
    store.release_completion_lease(&second, false).await.unwrap();
    assert!(!acquire().await.unwrap().follows_interruption);

    let completion = Completion { etag: "etag-1".into(), checksum: None };
    assert_eq!(store.finish_multipart_upload("u", &completion).await.unwrap(), ["first"]);
    let found = store.find_multipart_upload(&vault, "u").await.unwrap().unwrap();
    assert_eq!(found.completion, Some(completion));
    assert_eq!(acquire().await.unwrap_err(), NotOpen);
    assert_eq!(store.commit_part("u", &late, tomorrow()).await.unwrap(), Err(NotOpen));
}

async fn limits_bound_the_uploads_and_bytes_of_one_key(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "a").await;
    for id in ["a", "b", "c", "d", "e", "f"] {
        assert!(create(&store, &vault, id, "key", "k1").await);
    }
    assert!(!create(&store, &vault, "g", "key", "k1").await);
    assert!(create(&store, &vault, "g", "key", "k2").await);

    // One upload may exceed the share, and a replaced part does not count.
    add(&store, "b", &part(1, "tiny", 0)).await.unwrap();
    add(&store, "a", &part(1, "large", 12 * MIB)).await.unwrap();
    add(&store, "a", &part(1, "again", 12 * MIB)).await.unwrap();
    assert_eq!(add(&store, "a", &part(2, "x", 1)).await, Err(NoSpace));
    assert_eq!(add(&store, "b", &part(2, "x", 1)).await, Err(NoSpace));
    reserve(&store, "g", "k2", &part(1, "other-key", 8 * MIB)).await.unwrap();

    // Empty parts count too.
    store.abort_multipart_upload("a").await.unwrap().unwrap();
    for number in 2..=5 {
        add(&store, "b", &part(number, &format!("tiny{number}"), 0)).await.unwrap();
    }
    assert_eq!(add(&store, "c", &part(1, "x", 7 * MIB)).await, Err(NoSpace));

    // The other key's reservation holds free space until it is idle.
    let reservation = PartReservation {
        upload: "c",
        api_key: "k1",
        number: 1,
        spool: "x",
        size: 1,
        expires_at_ms: tomorrow(),
    };
    let full = PartLimits { free_bytes: 8 * MIB, ..LIMITS };
    assert_eq!(store.reserve_part(reservation, full).await.unwrap(), Err(NoSpace));
    let idle = PartLimits { idle_cutoff_ms: tomorrow(), ..full };
    assert_eq!(store.reserve_part(reservation, idle).await.unwrap(), Ok(()));
}

async fn uploads_expire_after_their_last_activity_or_with_their_vault(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (vault, deleted) = (add_vault(&store, "a").await, add_vault(&store, "b").await);
    for (vault, id) in [(&vault, "idle"), (&vault, "active"), (&deleted, "orphan")] {
        create(&store, vault, id, "key", "k1").await;
        add(&store, id, &part(1, id, 1)).await.unwrap();
    }
    let (later, second) = (tomorrow() + 1, part(2, "second", 1));
    reserve(&store, "active", "k1", &second).await.unwrap();
    store.commit_part("active", &second, 2 * later).await.unwrap().unwrap();
    store.remove_vault(&deleted, &Author::internal("test")).await.unwrap().unwrap();

    assert_eq!(store.expired_multipart_uploads(now_ms()).await.unwrap(), ["orphan"]);
    assert_eq!(store.expire_multipart_upload("orphan", now_ms()).await.unwrap(), ["orphan"]);
    assert_eq!(store.expired_multipart_uploads(later).await.unwrap(), ["idle"]);
    assert_eq!(store.expire_multipart_upload("idle", later).await.unwrap(), ["idle"]);
    assert!(store.expire_multipart_upload("active", later).await.unwrap().is_empty());
    assert_eq!(store.list_parts("active", 0, 9).await.unwrap().len(), 2);
}

async fn listings_page_through_keys_and_common_prefixes(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "a").await;
    for (id, key) in
        [("1", "a"), ("2", "a"), ("3", "b/é/1"), ("4", "b/é/2"), ("5", "b/x"), ("6", "c")]
    {
        create(&store, &vault, id, key, "k1").await;
    }
    create(&store, &vault, "7", "b0", "k2").await;
    let list = async |api_key, prefix: &str, delimiter: &str, marker: &str, limit| {
        let (prefix, delimiter, key_marker) = (prefix.into(), delimiter.into(), marker.into());
        let mut query = UploadListQuery { prefix, delimiter, key_marker, id_marker: None, limit };
        let mut pages = Vec::new();
        loop {
            let page = store.list_multipart_uploads(&vault, api_key, &query).await.unwrap();
            let ids = page.uploads.into_iter().map(|upload| upload.id);
            pages.push(ids.chain(page.common_prefixes).collect::<Vec<_>>().join(" "));
            if !page.is_truncated {
                return pages;
            }
            (query.key_marker, query.id_marker) = (page.last.0, Some(page.last.1));
        }
    };
    assert_eq!(list(None, "", "", "", 4).await, ["1 2 5 3", "4 7 6"]);
    assert_eq!(list(None, "", "/", "", 1).await, ["1", "2", "b/", "7", "6"]);
    assert_eq!(list(None, "", "/", "a", 2).await, ["7 b/", "6"]);
    assert_eq!(list(None, "b/", "é/", "", 2).await, ["5 b/é/"]);
    assert_eq!(list(None, "a", "", "", 9).await, ["1 2"]);
    assert_eq!(list(Some("k2"), "", "/", "", 9).await, ["7"]);
    assert_eq!(list(None, "", "", "", 0).await, [""]);
}
