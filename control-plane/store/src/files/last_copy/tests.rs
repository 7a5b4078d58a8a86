use sqlx::AssertSqlSafe;

use crate::{
    Store,
    audit::author::{Author, DeployAccess},
    files::{FileRefused, delete::version, model::FileId},
    testing::{Backend, StoreExt as _, add_file, add_vault, author, on_both},
};

on_both!(
    the_last_stored_version_is_deleted_only_by_force,
    a_rollback_stops_the_last_renewal_only_by_force,
);

const PENDING: &str = "state = 1, recoverable = 0, missing = 0";
const CERTIFIED: &str = "state = 3, recoverable = 0, missing = 0";
const FAILED: &str = "state = 4, recoverable = 0, missing = 0";
const RECOVERABLE: &str = "state = 5, recoverable = 1, missing = 0";
const MISSING: &str = "state = 5, recoverable = 1, missing = 1";
const ENDED: &str = "state = 5, recoverable = 0, missing = 0";

fn forced() -> Author {
    Author { deploy_access: DeployAccess::Retained, ..author("test") }.with_force(true)
}

async fn add_three_versions(store: &Store) -> FileId {
    let vault = add_vault(store, "notes").await;
    add_file(store, &vault, "a", 1).await;
    add_file(store, &vault, "a", 2).await;
    add_file(store, &vault, "a", 3).await
}

async fn set_states(store: &Store, states: [&str; 3], current: u32) {
    for (number, state) in (1..).zip(states) {
        let update = format!(
            "UPDATE blobs SET {state}, content = id \
             WHERE id = (SELECT blob FROM versions WHERE number = {number})"
        );
        sqlx::query(AssertSqlSafe(update)).execute(&store.writer).await.unwrap();
    }
    let update = sqlx::query("UPDATE files SET current = $1").bind(i64::from(current));
    update.execute(&store.writer).await.unwrap();
}

fn is_last_copy<T>(result: Result<T, FileRefused>) -> bool {
    match result {
        Ok(_) => false,
        Err(FileRefused::LastCopy(_)) => true,
        Err(other) => panic!("{other:?}"),
    }
}

async fn the_last_stored_version_is_deleted_only_by_force(on: Backend) {
    let (_fresh, store) = on.store().await;
    let file = add_three_versions(&store).await;
    for (states, current, deleted, is_rejected) in [
        ([CERTIFIED, FAILED, PENDING], 3, 1, true),
        ([CERTIFIED, FAILED, PENDING], 3, 2, false),
        ([ENDED, RECOVERABLE, PENDING], 3, 2, true),
        ([ENDED, MISSING, PENDING], 3, 2, false),
        ([CERTIFIED, ENDED, MISSING], 3, 1, true),
        ([CERTIFIED, CERTIFIED, PENDING], 3, 2, false),
        ([CERTIFIED, ENDED, CERTIFIED], 3, 1, false),
        ([PENDING, PENDING, PENDING], 3, 1, false),
        // A version after the current one is not renewed, so it does not replace an earlier one.
        ([CERTIFIED, FAILED, CERTIFIED], 2, 1, true),
        ([ENDED, FAILED, CERTIFIED], 2, 3, true),
    ] {
        set_states(&store, states, current).await;
        for (by, expected) in [(author("test"), is_rejected), (forced(), false)] {
            let mut tx = store.write().await.unwrap();
            let result = version::delete(&mut tx, &file, deleted, &by).await.unwrap();
            tx.rollback().await.unwrap();
            assert_eq!(is_last_copy(result), expected, "{deleted} of {states:?}");
        }
    }
}

async fn a_rollback_stops_the_last_renewal_only_by_force(on: Backend) {
    let (_fresh, store) = on.store().await;
    let file = add_three_versions(&store).await;
    let roll_back =
        async |by: Author| is_last_copy(store.set_current_version(&file, 2, &by).await.unwrap());
    set_states(&store, [ENDED, FAILED, CERTIFIED], 3).await;
    assert!(!roll_back(author("test")).await, "the vault does not renew");

    store.run("UPDATE vaults SET renews = 1").await;
    for (states, is_rejected) in [
        ([ENDED, FAILED, CERTIFIED], true),
        ([ENDED, PENDING, RECOVERABLE], true),
        ([CERTIFIED, FAILED, CERTIFIED], false),
        ([ENDED, CERTIFIED, RECOVERABLE], false),
        ([ENDED, PENDING, PENDING], false),
    ] {
        set_states(&store, states, 3).await;
        assert_eq!(roll_back(author("test")).await, is_rejected, "{states:?}");
        assert!(!roll_back(forced()).await, "{states:?}");
    }
}
