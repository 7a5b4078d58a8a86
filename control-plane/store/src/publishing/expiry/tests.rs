//! Renewal planning and expiry counts.

use wcdn_proto::{ObjectId, QuiltPatchId, pb::admin::v1::VersionState};

use super::{
    page::{contents_statement, file_counts_statement},
    *,
};
use crate::{
    db::{query_plan, seed::SEEDED_END_EPOCH},
    testing::{Backend, StoreExt as _, add_file, add_vault, on_both},
};

on_both!(
    a_shared_blob_is_renewed_once_and_billed_to_a_vault_that_renews,
    a_page_ends_after_a_whole_quilt_and_skips_no_blob,
    only_current_files_of_vaults_that_do_not_renew_count_as_expiring,
    a_page_reads_only_its_own_blobs,
    the_version_that_a_name_falls_back_to_is_renewed_and_reported,
    an_import_without_renewal_expires_only_after_a_check,
);

const CERTIFY: &str = "UPDATE blobs SET state = 3, spool = '', end_epoch = 40, certified_at_ms = 5";

fn blob(byte: u8) -> BlobId {
    BlobId::from_bytes([byte; 32])
}

/// Returns the renewals of each page of epoch 40, each with its payer and term.
async fn pages(store: &Store, rows: u32) -> Vec<Vec<(BlobId, String, u32)>> {
    let (mut pages, mut after) = (Vec::new(), None);
    loop {
        let page = store.expiry_page(Cohort::Certified(40), after.as_ref(), rows).await.unwrap();
        if page.last.is_none() {
            return pages;
        }
        let paid = |it: &StoredBlob| (it.id, it.holders[0].vault.clone(), it.holders[0].epochs);
        pages.push(page.renewals(26).iter().map(paid).collect());
        after = page.last;
    }
}

async fn a_shared_blob_is_renewed_once_and_billed_to_a_vault_that_renews(on: Backend) {
    let (_fresh, store) = on.store().await;
    let mut vaults = Vec::new();
    for name in ["off", "short", "long"] {
        let vault = add_vault(&store, name).await;
        add_file(&store, &vault, "a", 1).await;
        vaults.push(vault.to_string());
    }
    store.run(CERTIFY).await;
    store
        .run(
            "UPDATE vaults SET epochs = CASE name WHEN 'off' THEN 50 WHEN 'long' THEN 9 ELSE 3 END",
        )
        .await;
    assert_eq!(pages(&store, 1).await, [[]]);
    let renewal = |vault: usize, epochs| (blob(1), vaults[vault].clone(), epochs);
    store.run("UPDATE vaults SET renews = 1 WHERE name = 'short'").await;
    assert_eq!(pages(&store, 1).await, [[renewal(1, 3)]]);
    store.run("UPDATE vaults SET renews = 1 WHERE name = 'long'").await;
    assert_eq!(pages(&store, 1).await, [[renewal(2, 9)]]);
    // The first row has the blob ID as its key. The digest is still found without it.
    store.run("DELETE FROM blobs WHERE owner = 'off'").await;
    assert_eq!(store.blob_blake3_digest(&blob(1)).await.unwrap(), Some([1; 32]));
}

async fn a_page_ends_after_a_whole_quilt_and_skips_no_blob(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (renewing, off) = (add_vault(&store, "on").await, add_vault(&store, "off").await);
    for byte in 1..=7 {
        add_file(
            &store,
            if (4..=6).contains(&byte) { &off } else { &renewing },
            &byte.to_string(),
            byte,
        )
        .await;
    }
    for byte in 1..=3 {
        let patch = QuiltPatchId::new(blob(0), byte.into(), 9).unwrap();
        let update = sqlx::query("UPDATE blobs SET content = $1 WHERE content = $2");
        let update = update.bind(wcdn_proto::ContentId::Patch(patch).to_vec()).bind(vec![byte; 32]);
        update.execute(&store.writer).await.unwrap();
    }
    store.run(CERTIFY).await;
    store.run("UPDATE vaults SET renews = 1 WHERE name = 'on'").await;
    let blobs =
        |page: Vec<(BlobId, String, u32)>| page.into_iter().map(|it| it.0).collect::<Vec<_>>();
    let found: Vec<_> = pages(&store, 2).await.into_iter().map(blobs).collect();
    assert_eq!(found, [vec![blob(0)], vec![], vec![blob(7)]]);
}

async fn only_current_files_of_vaults_that_do_not_renew_count_as_expiring(on: Backend) {
    let (_fresh, store) = on.store().await;
    let (renewing, off) = (add_vault(&store, "on").await, add_vault(&store, "off").await);
    for (vault, name, byte) in
        [(&renewing, "a", 1), (&off, "a", 2), (&off, "b", 2), (&off, "trash", 3)]
    {
        add_file(&store, vault, name, byte).await;
    }
    store.run(CERTIFY).await;
    store.run("UPDATE vaults SET renews = 1 WHERE name = 'on'").await;
    store.run("UPDATE files SET trashed_at_ms = 1 WHERE folded = 'trash'").await;
    let page = store.expiry_page(Cohort::Certified(40), None, 10).await.unwrap();
    let expiring = |at_ms| {
        let mut totals = ExpiryTotals::new(UpcomingExpiry { epoch: 40, at_ms, days: 14 });
        totals.add(&page.blobs(26));
        totals.files_expiring
    };
    assert_eq!(expiring(15 * DAY_MS), 2);
    assert_eq!(expiring(3 * DAY_MS), 0, "a short term");

    let fence =
        store.take_job("storing", "test", std::time::Duration::ZERO).await.unwrap().unwrap();
    assert_eq!(store.files_expiring().await.unwrap(), 0);
    for files in [2, 0] {
        store.set_files_expiring(fence, files, &files.to_string()).await.unwrap();
        assert_eq!(store.files_expiring().await.unwrap(), files);
        assert_eq!(store.extend_advice().await.unwrap(), files.to_string());
    }
}

async fn a_page_reads_only_its_own_blobs(on: Backend) {
    let (_fresh, store) = query_plan::seeded(on).await;
    let mut tx = store.begin_index_scan_snapshot().await.unwrap();
    // About 1 in 256 of the seeded blobs lies between these two.
    let (start, last) = ([7; 32], blob(8));
    for epoch in [0, SEEDED_END_EPOCH] {
        let select = contents_statement(&tx, Cohort::Certified(epoch), &start, 100);
        let plan = query_plan::explain(&mut tx, select).await;
        plan.assert_reads_at_most(100, &epoch);
        assert!(plan.steps.iter().any(|step| step.contains("blobs_expiry")), "{plan:#?}");
        assert!(
            !plan.steps.iter().any(|step| step.contains("Sort") || step.contains("TEMP")),
            "{plan:#?}"
        );
        let select = file_counts_statement(&tx, Cohort::Certified(epoch), &start, &last);
        query_plan::explain(&mut tx, select).await.assert_reads_at_most(200, &epoch);
    }
}

async fn the_version_that_a_name_falls_back_to_is_renewed_and_reported(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = add_vault(&store, "on").await;
    store.run("UPDATE vaults SET renews = 1").await;
    add_file(&store, &vault, "a", 1).await;
    store.run(CERTIFY).await;
    store.run("UPDATE blobs SET end_epoch = 41").await;
    add_file(&store, &vault, "a", 2).await;
    store.run("UPDATE blobs SET state = 3, spool = '', end_epoch = 40 WHERE state = 1").await;
    add_file(&store, &vault, "a", 3).await;
    let renewals = async || {
        let mut ids = Vec::new();
        for cohort in store.list_cohorts().await.unwrap() {
            let page = store.expiry_page(cohort, None, 10).await.unwrap();
            ids.extend(page.renewals(26).iter().map(|it| it.id));
        }
        ids
    };
    assert_eq!(renewals().await, [blob(2)], "the current version is pending");
    store.run("UPDATE blobs SET state = 4, spool = '' WHERE state = 1").await;
    assert_eq!(renewals().await, [blob(2)], "the current version is lost");

    let fence =
        store.take_job("storing", "test", std::time::Duration::ZERO).await.unwrap().unwrap();
    assert_eq!(store.expire_blobs(fence, 41).await.unwrap(), 2);
    assert_eq!(store.expiry_losses().await.unwrap()[0].files, 1);
    assert_eq!(renewals().await, [blob(2)], "the served version is recoverable");

    store.run("UPDATE blobs SET state = 3, end_epoch = 50 WHERE state = 4").await;
    assert_eq!(renewals().await, [blob(3)]);
}

async fn an_import_without_renewal_expires_only_after_a_check(on: Backend) {
    let (_fresh, store) = on.store().await;
    let fence =
        store.take_job("storing", "test", std::time::Duration::ZERO).await.unwrap().unwrap();
    let (vault, other) = (add_vault(&store, "a").await, add_vault(&store, "b").await);
    let file = add_file(&store, &vault, "a", 1).await;
    store.run(CERTIFY).await;
    store.run("UPDATE blobs SET digest = SUBSTR(digest, 1, 0), skips_renewal = 1").await;
    let object = ObjectId::from_bytes([7; 32]);
    let expiry = ImportExpiry {
        blob: blob(1),
        end_epoch: 42,
        object: Some(object),
        is_object_read: true,
        next_check_ms: 1_000,
    };
    let stored = async || {
        let stored = store.file(&file).await.unwrap().unwrap().current.stored;
        (stored.state, stored.end_epoch, stored.sui_object)
    };
    store.record_import_expiry(&other, &[expiry]).await.unwrap();
    assert_eq!(stored().await, (VersionState::Certified, 40, String::new()));
    let unread = ImportExpiry {
        end_epoch: 0,
        object: Some(ObjectId::from_bytes([8; 32])),
        is_object_read: false,
        ..expiry
    };
    store.record_import_expiry(&vault, &[expiry, unread]).await.unwrap();
    assert_eq!(stored().await, (VersionState::Certified, 42, object.to_string()));

    let page = store.expiry_page(Cohort::Certified(42), None, 10).await.unwrap();
    let mut totals = ExpiryTotals::new(UpcomingExpiry { epoch: 42, at_ms: DAY_MS, days: 14 });
    totals.add(&page.blobs(26));
    assert_eq!((totals.files_expiring, totals.objects), (1, vec![object]), "a recent import");

    assert!(store.due_imports(999, 10).await.unwrap().is_empty());
    assert_eq!(store.expire_blobs(fence, 42).await.unwrap(), 0);
    let due = store.due_imports(999, 10).await.unwrap().remove(0);
    assert!(due.needs_check);
    let gone =
        CheckedExpiry { end_epoch: 42, keeps_object: false, is_gone: true, next_check_ms: 9 };
    let outdated = due.clone();
    store.record_expiry_checks(fence, &[(due, gone)]).await.unwrap();
    assert_eq!(stored().await, (VersionState::Expired, 42, String::new()));
    assert!(store.is_version_served_by_id(&file, 1).await.unwrap(), "an edge may have it pinned");
    store.run("UPDATE vaults SET renews = 1").await;
    let expired = store.file(&file).await.unwrap().unwrap();
    assert!(!expired.current.stored.renewal.is_recovering);
    assert!(!store.has_recoverable_objects(&vault).await.unwrap());
    let page = store.expiry_page(Cohort::Recoverable(42), None, 10).await.unwrap();
    assert!(page.last.is_some() && page.renewals(26).is_empty(), "nothing is bought");
    store.run("UPDATE vaults SET renews = 0").await;

    store.record_import_expiry(&vault, &[ImportExpiry { end_epoch: 50, ..expiry }]).await.unwrap();
    store.record_expiry_checks(fence, &[(outdated, gone)]).await.unwrap();
    assert_eq!(stored().await, (VersionState::Certified, 50, object.to_string()));

    add_file(&store, &vault, "uploaded", 1).await;
    assert_eq!(stored().await, (VersionState::Certified, 0, String::new()));
}
