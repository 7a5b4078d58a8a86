//! Selection of the uploads to publish: by vault, without trashed files, and with placeholders only in quilts.

use wcdn_proto::RemovalTarget;

use super::*;
use crate::{
    db::query_plan::explain,
    fixtures::seed,
    publishing::{
        aliases::all_content_aliases,
        blob_key::placeholder_id,
        due::{select_due_blobs, select_due_vaults},
    },
};

on_both!(
    a_placeholder_goes_into_a_quilt_and_is_never_shown,
    an_upload_is_suspended_while_all_of_its_files_are_in_the_trash,
    a_backlog_is_not_scanned_and_hides_no_other_vault,
    a_lost_upload_fails_even_if_it_is_suspended,
);

async fn a_placeholder_goes_into_a_quilt_and_is_never_shown(on: Backend) {
    // The vault stopped batching, and got a Tusky backend, while the upload was received.
    let scene = scene(on, false, false).await;
    let (store, vault, author) = (&scene.store, &scene.vault.id, Author::internal("test"));
    store.run("UPDATE vaults SET backend = 'tusky'").await;
    let (id, cid) = (placeholder_id(&[1; 32]), copies::cid(1));
    let spool = "entry".to_owned();
    let new = NewVersion {
        vault: vault.clone(),
        name: FileName::parse("a").unwrap(),
        tags: Vec::new(),
        metadata: BTreeMap::new(),
        media_type: String::new(),
        blob: ReceivedBlob {
            id,
            length: 9,
            digest: [1; 32],
            cid: Some(cid),
            spool,
            epochs: 0,
            chunk_hashes: Vec::new(),
        },
        author: author.clone(),
        headers: Default::default(),
        remaining_files: None,
        encryption: None,
    };
    let assert_pending = async || {
        assert!(scene.open_at(BackendKind::Tusky).await.is_empty());
        let pending = scene.open().await.remove(0);
        assert!(pending.is_placeholder && pending.backend.is_empty() && pending.spool == "entry");
        assert_eq!(scene.version("a").await.stored.content, None);
    };
    store.add_version(&new).await.unwrap().unwrap();
    assert_pending().await;
    store.give_up_blobs(scene.fence, &id, vault.as_str(), &[id.into()], "no").await.unwrap();
    assert!(store.release_retained_uploads().await.unwrap().is_empty(), "the bytes stay");
    store.retry_uploads(vault, None, &author).await.unwrap();
    assert_pending().await;
    store.run("UPDATE vaults SET backend = ''").await;
    store.run("UPDATE blobs SET state = 5, spool = ''").await;
    store.add_version(&new).await.unwrap().unwrap();
    assert_pending().await;

    let (mut tx, name) = (store.write().await.unwrap(), RemovalTarget::Ipfs(copies::cid(1)));
    let aliases = all_content_aliases(&mut tx, &[&name]).await.unwrap();
    assert_eq!(Vec::from_iter(&aliases[0]), [&name]);
}

async fn a_lost_upload_fails_even_if_it_is_suspended(on: Backend) {
    let scene = scene(on, false, true).await;
    let store = &scene.store;
    scene.upload("pending", 1, 0).await;
    let pending = scene.open().await.remove(0);
    let replaced = PendingBlob { spool: "former".to_owned(), ..pending.clone() };
    store.fail_lost_upload(scene.fence, &replaced).await.unwrap();
    assert_eq!(scene.open().await.len(), 1);
    store.fail_lost_upload(scene.fence, &pending).await.unwrap();
    assert_eq!(scene.version("pending").await.stored.state, VersionState::Failed);

    scene.upload("trashed", 2, 0).await;
    store.run("UPDATE files SET trashed_at_ms = 1").await;
    store.suspend_trashed_uploads(scene.fence, &[key(2)]).await.unwrap();
    assert_eq!(store.suspended_upload_bytes().await.unwrap(), 100);
    assert_eq!(store.reconcile_spool(&BTreeMap::new()).await.unwrap(), 0, "it may be on Walrus");
    store.run("UPDATE blobs SET batches = 2, content = SUBSTR(id, 1, 0)").await;
    assert_eq!(store.reconcile_spool(&BTreeMap::new()).await.unwrap(), 1);
    assert_eq!(store.suspended_upload_bytes().await.unwrap(), 0);
    assert_eq!(store.alert_metrics(now_ms()).await.unwrap().uploads_failed, 2);
}

async fn an_upload_is_suspended_while_all_of_its_files_are_in_the_trash(on: Backend) {
    let scene = scene(on, false, true).await;
    let (store, keys) = (&scene.store, [key(1), key(2)]);
    let mut files = BTreeMap::new();
    for (name, n) in [("alone", 1), ("shared", 2), ("live", 2)] {
        scene.upload(name, n, 0).await;
        let file = store.find_file_by_name("photos", &FileName::parse(name).unwrap()).await;
        files.insert(name, file.unwrap().unwrap().id);
    }
    let set_trashed = async |name: &str, is_trashed| {
        let author = Author::internal("test");
        store.set_trashed(&files[name], is_trashed, &author).await.unwrap().unwrap();
    };
    set_trashed("alone", true).await;
    set_trashed("shared", true).await;
    let due = scene.open().await;
    assert_eq!(Vec::from_iter(due.iter().map(|blob| blob.is_trashed)), [true, false]);
    assert_eq!(store.filter_wanted_blobs(&due).await.unwrap(), due[1..]);
    let moved = PendingBlob { vault: "vlt_former".to_owned(), ..due[1].clone() };
    let replaced = PendingBlob { spool: "former".to_owned(), ..due[1].clone() };
    assert!(store.filter_wanted_blobs(&[moved, replaced]).await.unwrap().is_empty());

    store.suspend_trashed_uploads(scene.fence, &keys).await.unwrap();
    store.take_over_pending_uploads(scene.fence).await.unwrap();
    assert_eq!(scene.open().await, due[1..]);
    assert!(store.release_retained_uploads().await.unwrap().is_empty());
    assert_eq!(store.spool_usage("somebody", None, 0, 0).await.unwrap().0, 100);
    let metrics = store.alert_metrics(now_ms()).await.unwrap();
    assert_eq!((metrics.uploads_waiting, metrics.uploads_retained), (1, 0));
    let overdue =
        async |after_ms| store.count_uploads_pending_since(now_ms() + after_ms).await.unwrap();
    assert_eq!(overdue(1_000).await, 1);
    assert_eq!(store.largest_upload_backlog().await.unwrap().unwrap().bytes, 100);
    store.run("UPDATE vaults SET batch_delay_s = 3600").await;
    assert_eq!([overdue(1_000).await, overdue(3_601_000).await], [0, 1]);
    store.run("UPDATE blobs SET batches = 2").await;
    assert_eq!(overdue(3_601_000).await, 1, "required batching has the same delay");
    store.run("UPDATE blobs SET batches = 1").await;
    assert_eq!(store.alert_metrics(now_ms()).await.unwrap().uploads_waiting, 0);

    set_trashed("alone", false).await;
    assert!(scene.open().await.iter().any(|blob| blob.spool == "place of alone"));
    set_trashed("alone", true).await;
    store.suspend_trashed_uploads(scene.fence, &keys).await.unwrap();
    // An older control plane restores the files.
    store.run("UPDATE files SET trashed_at_ms = 0").await;
    store.take_over_pending_uploads(scene.fence).await.unwrap();
    assert_eq!(scene.open().await.len(), 2);
}

async fn a_backlog_is_not_scanned_and_hides_no_other_vault(on: Backend) {
    let scene = scene(on, false, true).await;
    let (store, kind) = (&scene.store, BackendKind::Publishers);
    let busy = seed(store, "busy", 0, 3_000).await;
    store.run("UPDATE vaults SET batch_delay_s = 60 WHERE name = 'busy'").await;
    store
        .run(
            "UPDATE blobs SET state = 1, spool = 'entry', content = SUBSTR(id, 1, 0), \
             next_at_ms = 7, vault = (SELECT id FROM vaults WHERE name = 'busy')",
        )
        .await;
    scene.upload("a", 1, 0).await;
    let vaults = store.due_vaults(kind, now_ms()).await.unwrap();
    let backlog = vaults.iter().find(|vault| vault.id == busy.as_str()).unwrap();
    assert_eq!((vaults.len(), backlog.last_due_at_ms, backlog.batch_delay_s), (2, 7, 60));
    assert!(store.due_vaults(kind, 6).await.unwrap().is_empty());
    assert!(store.due_vaults(BackendKind::Tusky, now_ms()).await.unwrap().is_empty());

    let mut tx = store.begin_index_scan_snapshot().await.unwrap();
    for (case, select) in [
        ("vaults", select_due_vaults(&tx, now_ms())),
        ("backlog", select_due_blobs(&tx, kind, busy.as_str(), now_ms(), 10)),
        ("other", select_due_blobs(&tx, kind, scene.vault.id.as_str(), now_ms(), 10)),
    ] {
        let mut plan = explain(&mut tx, select).await;
        // The recursive step scans its own queue.
        plan.steps.retain(|step| step != "SCAN p");
        plan.assert_reads_at_most(20, &case);
        assert!(!plan.steps.iter().any(|step| step.contains("blobs_open")), "{plan:#?}");
    }
}
