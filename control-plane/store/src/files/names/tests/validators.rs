//! The `ETag` and `Last-Modified` that edges receive for a name.

use wcdn_proto::pb::event::v1::FileDetails;

use super::*;

on_both!(
    every_change_of_a_name_gets_a_later_date,
    a_restore_dates_names_after_the_undone_versions,
    an_older_version_has_no_date_while_it_replaces_the_current_one,
    the_current_version_is_dated_after_downloads_of_an_older_one,
    the_etag_is_the_blob_id_until_the_headers_change,
);

async fn details(scene: &Scene) -> FileDetails {
    let paths = ["a.txt".to_owned()];
    let mut names = scene.store.resolve_file_paths(&scene.first.vault, &paths).await.unwrap();
    match names.remove(0).leads_to {
        Some(NameTarget::Detailed(_, details)) => *details,
        other => panic!("{other:?}"),
    }
}

async fn a_restore_dates_names_after_the_undone_versions(on: Backend) {
    let scene = scene(on).await;
    scene.add("a.txt", 1).await;
    scene.certify(1).await;
    scene.store.run("UPDATE files SET changed_at_ms = 1000, min_modified_s = 0").await;
    let undone_s = crate::now_ms() / 1000;
    scene.store.raise_epoch(0).await.unwrap();
    let restored_s = details(&scene).await.last_modified_s;
    assert!(restored_s > undone_s);

    scene.add("a.txt", 2).await;
    scene.certify(2).await;
    assert!(details(&scene).await.last_modified_s > restored_s);
}

async fn every_change_of_a_name_gets_a_later_date(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    let file = scene.add("a.txt", 1).await;
    scene.certify(1).await;
    // With a date in the future, the clock cannot cause an increase.
    store.run("UPDATE files SET min_modified_s = 9000000000").await;
    let other = scene.add("b.txt", 2).await;
    scene.certify(2).await;
    let date = async || details(&scene).await.last_modified_s;
    let mut dates = vec![date().await];

    scene.add("a.txt", 2).await;
    dates.push(date().await);
    store.set_current_version(&file.id, 1, &author()).await.unwrap().unwrap();
    dates.push(date().await);

    store.set_trashed(&file.id, true, &author()).await.unwrap().unwrap();
    let recreated = scene.add("a.txt", 2).await;
    dates.push(date().await);

    scene.events(Action::DeleteFiles(FileDeletion::Files(vec![recreated.id]))).await;
    let rename =
        |name: &str| FileChange { name: FileName::parse(name).ok(), ..FileChange::default() };
    store.update_file(&other.id, 0, rename("a.txt"), &author()).await.unwrap().unwrap();
    dates.push(date().await);

    store.update_file(&other.id, 0, rename("c.txt"), &author()).await.unwrap().unwrap();
    store.set_trashed(&file.id, false, &author()).await.unwrap().unwrap();
    dates.push(date().await);
    assert!(dates.is_sorted_by(|earlier, later| earlier < later), "{dates:?}");
}

async fn an_older_version_has_no_date_while_it_replaces_the_current_one(on: Backend) {
    let scene = scene(on).await;
    scene.add("a.txt", 1).await;
    scene.certify(1).await;
    let first = details(&scene).await.last_modified_s;
    assert!(first > 0);
    scene.add("a.txt", 2).await;
    assert_eq!(details(&scene).await.last_modified_s, 0);
    scene.certify(2).await;
    assert!(details(&scene).await.last_modified_s > first);
}

async fn the_current_version_is_dated_after_downloads_of_an_older_one(on: Backend) {
    let scene = scene(on).await;
    let store = &scene.store;
    let backdate = "UPDATE files SET changed_at_ms = 1000, min_modified_s = 0";
    scene.add("a.txt", 1).await;
    scene.certify(1).await;
    scene.add("a.txt", 2).await;
    store.run(backdate).await;
    let downloaded_s = crate::now_ms() / 1000;
    scene.certify(2).await;
    assert!(details(&scene).await.last_modified_s > downloaded_s);

    let mut third = scene.version("a.txt", 3);
    third.blob.cid = "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku".parse().ok();
    store.add_version(&third).await.unwrap().unwrap();
    store.run(backdate).await;
    store.set_serves_pending(true).await.unwrap();
    assert!(details(&scene).await.last_modified_s > downloaded_s);

    // A version that was served while pending keeps its date.
    store.run(backdate).await;
    scene.certify(3).await;
    assert_eq!(details(&scene).await.last_modified_s, 1);
}

async fn the_etag_is_the_blob_id_until_the_headers_change(on: Backend) {
    let scene = scene(on).await;
    let upload = async |language: &str, media_type: &str| {
        let mut version = scene.version("a.txt", 1);
        version.headers.insert("content-language".to_owned(), language.to_owned());
        version.media_type = media_type.to_owned();
        scene.store.add_version(&version).await.unwrap().unwrap().file
    };
    let suffix = async || details(&scene).await.etag_suffix;
    upload("de", "text/css").await;
    scene.certify(1).await;
    upload("de", "text/css").await;
    assert!(details(&scene).await.etag_id.is_empty());
    assert_eq!(suffix().await, 0);

    let mut seen = BTreeSet::from([0]);
    upload("en", "text/css").await;
    assert!(seen.insert(suffix().await));
    let file = upload("en", "text/html").await;
    assert!(seen.insert(suffix().await));
    scene.store.set_trashed(&file.id, true, &author()).await.unwrap().unwrap();
    upload("fr", "text/html").await;
    assert!(seen.insert(suffix().await));
}
