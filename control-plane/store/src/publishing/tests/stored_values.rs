//! Values in existing databases keep their encoding and their meaning.

use super::*;
use crate::publishing::{remote_upload::RemoteUpload, spending_id::SpendingId};

on_both!(
    stored_term_decides_whether_a_certified_row_stays_pending,
    merged_terms_keep_their_stored_encoding,
    row_of_another_vault_is_certified_only_if_it_was_part_of_the_upload,
);

#[test]
fn stored_terms_decode() {
    for (stored, explicit, includes_default) in [(5, 5, false), (0, 0, true), (-30, 30, true)] {
        let expected = RequestedEpochs { explicit, includes_default };
        assert_eq!(RequestedEpochs::from_db_value(stored), expected);
    }
    assert_eq!(RequestedEpochs::exactly(0), RequestedEpochs::from_db_value(0));
}

#[test]
fn stored_remote_uploads_round_trip() {
    let upload = RemoteUpload { endpoint: "tusky", file_id: "991f" };
    assert_eq!(RemoteUpload::from_db_value("tusky 991f"), Some(upload));
    assert_eq!(upload.to_db_value(), "tusky 991f");
    assert_eq!(RemoteUpload::from_db_value(""), None);
}

#[test]
fn spending_ids_keep_their_stored_encoding() {
    let blob = &blob(1);
    for (id, suffix) in [
        (SpendingId::Reservation(blob), ""),
        (SpendingId::RenewalClaim(blob), " renewal"),
        (SpendingId::Hold { blob, publisher: "one" }, " at one"),
        (SpendingId::Payment { blob, at_ms: 1000, nonce: 7 }, " 1000 7"),
    ] {
        assert_eq!(id.to_db_value(), format!("{blob}{suffix}"));
    }
}

async fn stored_term_decides_whether_a_certified_row_stays_pending(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    // The configured default is 26 epochs.
    for (stored, purchased, stays_pending) in [
        (5_i64, 5, false),
        (6, 5, true),
        (0, 25, true),
        (0, 26, false),
        (-5, 5, true),
        (-30, 26, true),
        (-30, 30, false),
    ] {
        let mut tx = scene.store.write().await.unwrap();
        sqlx::query("UPDATE blobs SET epochs = $1").bind(stored).execute(&mut *tx).await.unwrap();
        let files = [(1, ContentId::Blob(blob(1)))];
        let certification = scene.certification(purchased, 1, &files, 40, 7);
        certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
        let select = sqlx::query_scalar("SELECT spool FROM blobs");
        let spool: String = select.fetch_one(&mut *tx).await.unwrap();
        assert_eq!(!spool.is_empty(), stays_pending, "stored {stored}, purchased {purchased}");
        tx.rollback().await.unwrap();
    }
}

async fn merged_terms_keep_their_stored_encoding(on: Backend) {
    let (_fresh, store) = on.store().await;
    let mut tx = store.write().await.unwrap();
    for (stored, requested, expected) in
        [(5_i64, 3, 5), (5, 9, 9), (5, 0, -5), (0, 0, 0), (0, 3, -3), (-5, 9, -9), (-5, 0, -5)]
    {
        let mut select = Statement::new(&tx, "SELECT ");
        RequestedEpochs::exactly(requested).push_merged(&mut select, "epochs");
        select.push(" FROM (SELECT ").bind(stored).push(" AS epochs) AS b");
        let merged = select.build_scalar::<i64>().fetch_one(&mut *tx).await.unwrap();
        assert_eq!(merged, expected, "stored {stored}, requested {requested}");
    }
    tx.rollback().await.unwrap();
}

async fn row_of_another_vault_is_certified_only_if_it_was_part_of_the_upload(on: Backend) {
    let scene = scene(on, false, false).await;
    scene.upload("a", 1, 0).await;
    let own = ContentId::Blob(blob(1));
    // A quilt ID, followed by version 1 and columns 1 to 2.
    let stored_patch = [&[9_u8; 32][..], &[1, 1, 0, 2, 0]].concat();
    let patch = ContentId::try_from(stored_patch.as_slice()).unwrap();
    for (assignment, stored, certified, belongs) in [
        ("attempts = 0", own, own, false),
        ("attempts = 1", own, own, true),
        ("state = 3", own, own, true),
        ("attempts = 1", own, patch, false),
        ("attempts = 0", patch, patch, true),
        ("remote = 'one 991f'", own, patch, true),
        ("remote = 'one-more 991f'", own, patch, false),
    ] {
        let mut tx = scene.store.write().await.unwrap();
        let mut update = Statement::new(&tx, "UPDATE blobs SET vault = 'other', ");
        update.push(assignment).set("content", stored.to_vec());
        update.build().execute(&mut *tx).await.unwrap();
        let certification = scene.certification(5, 1, &[(1, certified)], 40, 7);
        certify::mark_certified(&mut tx, &certification, sql(now_ms())).await.unwrap();
        let select = sqlx::query_as("SELECT end_epoch, cost_frost FROM blobs");
        let (end_epoch, cost): (i64, i64) = select.fetch_one(&mut *tx).await.unwrap();
        assert_eq!(end_epoch == 40, belongs, "{assignment}, certified as {certified}");
        assert_eq!(cost, 0, "only the paying vault is billed");
        tx.rollback().await.unwrap();
    }
}
