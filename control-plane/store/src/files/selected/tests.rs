use wcdn_proto::BlobId;

use super::*;
use crate::{
    db::query_plan,
    files::{delete, log_change::FileDeletion},
    fixtures::seed,
    purge::at_risk,
    testing::{Backend, StoreExt as _, on_both, wait_for_blocked},
};

on_both!(
    a_scan_finds_every_file_even_if_many_share_a_name,
    a_tenant_evicts_only_what_no_one_else_has_a_claim_on,
    pages_and_claims_use_indexes,
);

/// Returns the blob ID of a seeded file.
fn seeded(number: u32) -> BlobId {
    let text = format!("{}{}", 10_000_000 + number, "x".repeat(24));
    text.as_bytes().try_into().unwrap()
}

fn of(owner: &str) -> Selector {
    Selector::all(VaultScope::Only { owners: vec![owner.to_owned()], vaults: Vec::new() })
}

async fn scan(store: &Store, selector: &Selector) -> OwnedBlobUploadTimes {
    let (mut cursor, mut found) = (FileScanCursor::Start, OwnedBlobUploadTimes::new());
    while cursor != FileScanCursor::End {
        found.extend(store.next_page_of_selected_blobs(selector, &mut cursor).await.unwrap());
    }
    found
}

#[test]
fn glob_converts_to_like_and_escapes_literal_wildcards() {
    assert_eq!(glob_to_like("Img_*.p?g"), "img\\_%.p_g");
    assert_eq!(glob_to_like("100%"), "100\\%");
}

async fn a_scan_finds_every_file_even_if_many_share_a_name(on: Backend) {
    let (_fresh, store) = on.store().await;
    seed(&store, "ann", 0, 700).await;
    seed(&store, "ben", 700, 5).await;
    store
        .run(
            "UPDATE files SET trashed_at_ms = 1, name = CAST('10000200' AS BLOB) \
             WHERE folded LIKE '100002%'",
        )
        .await;
    store.run("INSERT INTO tagged (tag, subject) SELECT 'a', id FROM files WHERE folded LIKE '%0' OR folded > '10000350'").await;
    assert_eq!(scan(&store, &of("ann")).await.len(), 700);
    let tagged = |owner| Selector { tag: Some("a".to_owned()), ..of(owner) };
    // The first scan follows the tag index. The second follows the vault, which is smaller.
    assert_eq!(scan(&store, &tagged("ann")).await.len(), 36 + 349);
    assert_eq!(scan(&store, &tagged("ben")).await.len(), 5);
}

async fn a_tenant_evicts_only_what_no_one_else_has_a_claim_on(on: Backend) {
    let (_fresh, store) = on.store().await;
    let ann = seed(&store, "ann", 0, 7).await;
    seed(&store, "ben", 10, 4).await;
    // Ben uploaded 0, imported 1 before Ann's upload and 2 after it, and has a patch of quilt 3.
    for (row, content, digest, at) in
        [(10, 0, 32, 200_i64), (11, 1, 0, 50), (12, 2, 0, 200), (13, 3, 32, 200)]
    {
        let patch: &[u8] = if row == 13 { &[1, 1, 0, 2, 0] } else { &[] };
        sqlx::query(
            "UPDATE blobs SET content = $1, digest = $2, received_at_ms = $3 WHERE id = $4",
        )
        .bind([&seeded(content).as_bytes()[..], patch].concat())
        .bind(vec![1_u8; digest])
        .bind(at)
        .bind(seeded(row).as_bytes().to_vec())
        .execute(&store.writer)
        .await
        .unwrap();
    }
    // The operator pinned 4 before Ann's upload and 5 after it.
    for (number, at) in [(4, 50_i64), (5, 200)] {
        let pin =
            "INSERT INTO pins (content, note, pinned_by, pinned_at_ms) VALUES ($1, '', '', $2)";
        let pin = sqlx::query(pin).bind(seeded(number).as_bytes().to_vec()).bind(at);
        pin.execute(&store.writer).await.unwrap();
    }
    let all: Vec<BlobId> = (0..7).map(seeded).collect();
    let claims = store.blobs_matching_selector(&of("ann"), &all).await.unwrap();
    assert_eq!(claims, scan(&store, &of("ann")).await);
    assert_eq!(
        store.evictable_blobs(&of("ann").reach, &claims).await.unwrap(),
        [2, 5, 6].map(seeded)
    );
    assert_eq!(store.evictable_blobs(&VaultScope::All, &claims).await.unwrap(), all);
    let claims = store.blobs_matching_selector(&of("ben"), &all).await.unwrap();
    assert_eq!(Vec::from_iter(claims.keys().copied()), [0, 3].map(seeded));
    assert!(store.evictable_blobs(&of("ben").reach, &claims).await.unwrap().is_empty());
    let mut tx = store.write().await.unwrap();
    let deleted = delete::delete_first_batch(&mut tx, &FileDeletion::OfVault(ann)).await.unwrap();
    assert_eq!((deleted.blobs, deleted.released), ([5, 6].map(seeded).to_vec(), 7));
}

async fn pages_and_claims_use_indexes(on: Backend) {
    let (_fresh, store) = on.store().await;
    let vault = seed(&store, "ann", 0, 20_000).await;
    seed(&store, "ben", 20_000, 10).await;
    if matches!(on, Backend::Postgres) {
        store.run("ANALYZE").await;
    }
    let some = || Some("1".to_owned());
    let selector = Selector { prefix: some(), pattern: some(), ..of("ann") };
    let (id, deletion) = (seeded(1), FileDeletion::OfVault(vault.clone()));
    let mut tx = store.begin_index_scan_snapshot().await.unwrap();
    let files: Vec<String> = (0..9).map(|n| format!("fil_00000000000000001000000{n}")).collect();
    let reads = [
        vault_files_page_statement(&tx, &selector, vault.as_str(), b"1"),
        contents_statement(&tx, &selector.reach, &files, OWN_ROW),
        sharing::matching_blobs_statement(&tx, &selector, &[id, seeded(20_001)]),
        sharing::evictable_statement(&tx, &selector.reach, &[(&id, &1), (&seeded(2), &1)]),
    ];
    for (case, statement) in reads.into_iter().enumerate() {
        assert_bounded(&query_plan::explain(&mut tx, statement).await, case);
    }
    let mut tx = store.write().await.unwrap();
    let writes = [
        delete::page_statement(&tx, &deletion, Some(9), b"", 48),
        delete::page_statement(&tx, &FileDeletion::LongTrashed(9), None, b"", 48),
        sharing::unused_blobs_statement(&tx, &[((id, "ann"), 1), ((seeded(2), "ann"), 1)]),
        at_risk::at_risk_statement(&tx, &[id, seeded(2)], 9),
        at_risk::recoverable_statement(&tx, &[id, seeded(2)], 9, Some("ann")),
    ];
    for (case, statement) in writes.into_iter().enumerate() {
        assert_bounded(&query_plan::explain(&mut tx, statement).await, case);
    }
}

fn assert_bounded(plan: &query_plan::Plan, case: usize) {
    plan.assert_reads_at_most(FILES_PER_PAGE.into(), &case);
    assert!(!plan.steps.iter().any(|step| step.contains("TEMP B-TREE")), "{plan:#?}");
}

#[tokio::test]
#[ignore = "needs PostgreSQL"]
async fn the_later_of_two_concurrent_deletions_purges_shared_content() {
    let (fresh, store) = Backend::Postgres.store().await;
    let ann = FileDeletion::OfVault(seed(&store, "ann", 0, 1).await);
    let ben = FileDeletion::OfVault(seed(&store, "ben", 1, 1).await);
    let share = sqlx::query("UPDATE blobs SET content = $1").bind(seeded(0).as_bytes().to_vec());
    share.execute(&store.writer).await.unwrap();
    let other = fresh.open().await;
    let (mut first, mut second) = (store.write().await.unwrap(), other.write().await.unwrap());
    assert!(delete::delete_first_batch(&mut first, &ann).await.unwrap().blobs.is_empty());
    let commit = async {
        wait_for_blocked(&store, 1).await;
        first.commit().await.unwrap();
        std::future::pending().await
    };
    tokio::select! {
        deleted = delete::delete_first_batch(&mut second, &ben) => assert_eq!(deleted.unwrap().blobs, [seeded(0)]),
        () = commit => {}
    }
}
