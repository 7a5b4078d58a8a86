use futures_util::{FutureExt as _, future::join_all};
use wcdn_proto::Scopes;

use super::{Bucket, if_match, if_none_match};
use crate::{
    files::{FileChange, FileRefused, model::FileName},
    keys::api_key::ApiKey,
    s3::model::{
        ChecksumAlgorithm, CorsRule, ObjectChecksum, ObjectPart,
        ObjectRefused::{File, NeedsBytes, NoSuchKey, PreconditionFailed},
        WriteConditions,
    },
    testing::{Backend, StoreExt as _, add_file, author, on_both},
};

on_both!(
    details_follow_the_current_version_through_other_apis,
    overwrites_and_deletions_drop_only_what_s3_wrote,
    concurrent_writes_commit_together_and_fail_separately,
    markers_and_cors_rules_belong_to_their_bucket,
    a_key_that_ends_in_a_slash_is_one_object_with_or_without_a_body,
);

async fn details_follow_the_current_version_through_other_apis(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, by) = (&bucket.store, author("test"));
    let first = bucket.put("u\u{308}", 1).await;
    assert!(first.needs_spool);
    assert_eq!(bucket.find("\u{fc}").await.as_ref(), Some(&first.object));
    let content = first.object.content.unwrap();
    assert_eq!((&*first.object.key, content.spool.as_deref()), ("u\u{308}", Some("u\u{308}-1")));
    assert_eq!(
        bucket.count("SELECT COUNT(*) FROM audit WHERE detail LIKE '%\"blob\":null%'").await,
        1
    );

    // The same bytes replace the details, the spelling and the time, but add no version.
    store.run("UPDATE files SET changed_at_ms = 1").await;
    let (new, mut write) = bucket.upload("\u{fc}", 1);
    let checksum =
        ObjectChecksum { algorithm: ChecksumAlgorithm::Crc32, value: "AAAAAA==-1".into() };
    write.details.parts = vec![ObjectPart { size: 10, checksum: None }];
    write.details.checksum = Some(checksum);
    write.details.attributes.headers.insert("content-type".into(), "a/b".into());
    let again = store.put_object(new.clone(), write.clone()).await.unwrap().unwrap();
    assert!(!again.needs_spool && again.object.modified_at_ms >= first.object.modified_at_ms);
    assert_eq!((&*again.object.key, &again.object.details), ("\u{fc}", &write.details));

    // So does another API, which computes the real blob ID, and here changes the type.
    let mut retyped = new;
    (retyped.media_type, retyped.blob.id) =
        ("image/png".into(), wcdn_proto::BlobId::from_bytes([1; 32]));
    store.add_version(&retyped).await.unwrap().unwrap();
    let details = bucket.find("\u{fc}").await.unwrap().details;
    assert_eq!((&*details.etag, &*details.attributes.headers["content-type"]), ("e1", "image/png"));
    assert_eq!(bucket.usage().await, (1, 10));

    bucket.put("u\u{308}", 1).await;
    let file = add_file(store, &bucket.vault, "\u{fc}", 2).await;
    let change = FileChange {
        name: FileName::parse("b").ok(),
        metadata: Some([("Color".to_owned(), "red".to_owned())].into()),
        ..FileChange::default()
    };
    store.update_file(&file, 0, change, &by).await.unwrap().unwrap();
    let renamed = bucket.find("b").await.unwrap();
    assert_eq!((&*renamed.key, renamed.details.etag), ("b", format!("{}-1", "02".repeat(16))));
    assert_eq!(renamed.details.attributes.metadata["color"], "red");
    store.set_current_version(&file, 1, &by).await.unwrap().unwrap();
    assert_eq!(bucket.find("b").await.unwrap().details.etag, "e1");
    store.set_trashed(&file, true, &by).await.unwrap().unwrap();
    assert_eq!(bucket.find("b").await, None);
}

async fn overwrites_and_deletions_drop_only_what_s3_wrote(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, any) = (&bucket.store, WriteConditions::default);
    let file = add_file(store, &bucket.vault, "a", 1).await;
    let versions = async || -> Vec<u32> {
        store.list_file_versions(&file, 0, 9).await.unwrap().iter().map(|it| it.number).collect()
    };
    for byte in [2, 3] {
        bucket.put("a", byte).await;
        bucket.certify().await;
    }
    assert_eq!(bucket.put("a", 4).await.released_spool, [""; 0]);
    assert_eq!(bucket.put("a", 5).await.released_spool, ["a-4"]);
    assert_eq!(versions().await, [5, 3, 1]);
    // Bytes that another key uses stay in the spool.
    assert!(!bucket.put("b", 5).await.needs_spool);
    assert_eq!(bucket.put("b", 6).await.released_spool, [""; 0]);

    // A full vault accepts an overwrite that frees as much as it adds.
    store.run("UPDATE vaults SET max_bytes = 40").await;
    bucket.put("b", 7).await;
    let full = File(FileRefused::VaultQuotaExceeded { max_bytes: 40 });
    assert_eq!(bucket.put_if("c", 8, any()).await.unwrap_err(), full);
    assert_eq!(bucket.usage().await, (2, 40));

    let wrong_size = WriteConditions { if_size: Some(9), ..any() };
    let wrong_time = WriteConditions { if_modified_at_ms: Some(0), ..any() };
    let kept = bucket.delete(&[("a", if_match("e4")), ("a", wrong_size), ("b", wrong_time)]).await;
    assert_eq!(kept.results, vec![Err(PreconditionFailed); 3]);
    store.run("DELETE FROM moved_names").await;
    let keys = [("a", if_match("e5")), ("b", any()), ("b", any()), ("missing", if_match("*"))];
    let mut deleted = bucket.delete(&keys).await;
    deleted.released_spool.sort();
    assert_eq!(deleted.results, vec![Ok(()); 4]);
    assert_eq!(deleted.released_spool, ["a-5", "b-7"]);
    assert_eq!((bucket.usage().await, versions().await), ((1, 20), vec![3, 1]));
    assert_eq!(store.count_pending_blobs().await.unwrap(), 0);
    assert_eq!(store.count_pending_names(9).await.unwrap(), 2, "edges serve pending files too");
    assert!(!store.has_objects(&bucket.vault).await.unwrap());
    assert_eq!(store.trashed_files(&bucket.vault, 9).await.unwrap(), std::slice::from_ref(&file));
    store.set_trashed(&file, false, &author("test")).await.unwrap().unwrap();
    assert_eq!(bucket.find("a").await.unwrap().details.etag, "e3");
    // A version number is never used twice.
    assert_eq!(bucket.put("a", 9).await.object.content.unwrap().version.number, 6);
}

/// The test's runtime has one thread, so all writes of a `join_all` are queued before the first is taken.
async fn concurrent_writes_commit_together_and_fail_separately(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, any) = (&bucket.store, WriteConditions::default);
    for key in ["old", "same", "stale"] {
        bucket.put(key, 1).await;
    }
    store.run("DELETE FROM traffic_news").await;
    // A caller that has gone writes nothing, and does not stop the others.
    assert!(bucket.put("cancelled", 9).now_or_never().is_none());
    let cases = [
        ("old", 2, if_match("e1"), None),
        ("same", 1, if_none_match("*"), Some(PreconditionFailed)),
        ("stale", 1, if_match("e0"), Some(PreconditionFailed)),
        ("missing", 3, if_match("*"), Some(NoSuchKey)),
        ("lock", 4, if_none_match("*"), None),
        ("lock", 5, if_none_match("*"), Some(PreconditionFailed)),
        ("twin", 4, if_none_match("e4"), None),
    ];
    let puts = cases.iter().map(|(key, byte, it, _)| bucket.put_if(key, *byte, it.clone()));
    let results = join_all(puts).await;
    for (case, result) in cases.iter().zip(&results) {
        assert_eq!(result.as_ref().err(), case.3.as_ref(), "{case:?}");
    }
    let needs_spool: Vec<bool> = results.iter().flatten().map(|it| it.needs_spool).collect();
    assert_eq!(needs_spool, [true, true, false]);
    assert_eq!(bucket.count("SELECT COUNT(*) FROM traffic_news").await, 1);
    assert_eq!(bucket.count("SELECT COUNT(*) FROM audit WHERE action = 'file.upload'").await, 6);
    assert_eq!(bucket.usage().await, (5, 50));

    // Neither a key's quota nor a database error fails the other writes of a group.
    store.add_key("test", &ApiKey::generate(), Scopes::ALL, &author("root")).await.unwrap();
    store.run("UPDATE api_keys SET max_bytes = 60").await;
    let puts = [("x", 6), ("y", 7), ("old", 8)].map(|(key, byte)| bucket.put_if(key, byte, any()));
    let errors: Vec<_> = join_all(puts).await.into_iter().map(Result::err).collect();
    assert_eq!(errors, [None, Some(File(FileRefused::KeyQuotaExceeded { max_bytes: 60 })), None]);
    store.run("CREATE UNIQUE INDEX conflict ON files (s3_etag) WHERE s3_etag = 'e8'").await;
    let puts = [("x", 8), ("lock", 9)].map(|(key, byte)| bucket.upload(key, byte));
    let results = join_all(puts.map(|(new, write)| store.put_object(new, write))).await;
    assert!(matches!(results[..], [Err(_), Ok(Ok(_))]), "{results:?}");
    assert_eq!(bucket.usage().await, (6, 60));
}

async fn markers_and_cors_rules_belong_to_their_bucket(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    let (store, vault, by) = (&bucket.store, &bucket.vault, author("test"));
    let other = Bucket::create(store.clone(), "other").await;
    let marker = bucket.put_marker("dir/").await;
    assert_eq!(bucket.find("dir/").await, Some(marker));
    assert_eq!((bucket.find("dir").await, other.find("dir/").await), (None, None));
    assert!(store.has_objects(vault).await.unwrap());
    let mut write = super::write("dir/", 0);
    write.conditions = if_none_match("*");
    assert_eq!(
        store.put_folder_marker(vault, &write, b"", &by).await.unwrap(),
        Err(PreconditionFailed)
    );
    let filled = store.put_folder_marker(vault, &super::write("dir/", 0), b"abc", &by).await;
    let filled = filled.unwrap().unwrap();
    assert_eq!((filled.size, &*filled.marker_body), (3, &b"abc"[..]));
    assert_eq!(bucket.find("dir/").await, Some(filled));
    let query = crate::s3::model::ListQuery { limit: 1, ..Default::default() };
    assert_eq!(store.list_objects(vault, &query).await.unwrap().objects[0].size, 3);
    let deleted = bucket.delete(&[("dir/", if_match("e1")), ("dir/", if_match("e0"))]).await;
    assert_eq!(deleted.results, [Err(PreconditionFailed), Ok(())]);
    assert!(!store.has_objects(vault).await.unwrap());

    let rules = [CorsRule { allowed_origins: vec!["*".into()], ..CorsRule::default() }];
    for rules in [&rules[..], &[]] {
        assert!(store.set_bucket_cors(vault, rules, &by).await.unwrap());
        assert_eq!(store.bucket_cors(vault).await.unwrap(), rules);
        assert_eq!(store.bucket_cors(&other.vault).await.unwrap(), []);
    }
    bucket.put_marker("dir/").await;
    store.remove_vault(vault, &by).await.unwrap().unwrap();
    assert_eq!(bucket.count("SELECT COUNT(*) FROM folder_markers").await, 0);
    let refused = bucket.put_if("a", 1, WriteConditions::default()).await;
    assert_eq!(refused.unwrap_err(), File(FileRefused::NoVault));
}

async fn a_key_that_ends_in_a_slash_is_one_object_with_or_without_a_body(on: Backend) {
    let (_fresh, bucket) = Bucket::open(on).await;
    bucket.put_marker("dir/").await;
    let refused = bucket.put_if("dir/", 1, if_none_match("*")).await;
    assert_eq!(refused.unwrap_err(), PreconditionFailed);
    let page = bucket.put_if("dir/", 1, if_match("e0")).await.unwrap().object;
    assert_eq!(page.key, "dir/");
    let write = super::write("dir/", 0);
    let fallback =
        bucket.store.put_fallback_marker(&bucket.vault, &write, b"abc", &author("ann")).await;
    assert_eq!(fallback.unwrap(), Err(NeedsBytes));
    assert_eq!(bucket.find("dir/").await, Some(page));
    assert_eq!(bucket.find("dir").await, None);
    assert_eq!(bucket.count("SELECT COUNT(*) FROM folder_markers").await, 0);

    let marker = bucket.put_marker("dir/").await;
    assert_eq!(bucket.find("dir/").await, Some(marker));
    bucket.put("dir/", 2).await;
    assert_eq!(bucket.delete(&[("dir/", if_match("e2"))]).await.results, [Ok(())]);
    assert_eq!(bucket.usage().await, (0, 0));

    // A key that is too long for a file must not select the file with the folder's name.
    let folder = "a/".repeat(510);
    let file = folder.trim_end_matches('/');
    bucket.put(file, 3).await;
    let marker = bucket.put_marker(&folder).await;
    assert_eq!(bucket.find(&folder).await, Some(marker));
    bucket.delete(&[(folder.as_str(), if_match("*"))]).await;
    assert!(bucket.find(file).await.is_some());
}
