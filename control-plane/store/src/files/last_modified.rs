//! The `Last-Modified` dates of file names, in Unix seconds.
//!
//! Two changes in one second must get different dates, or a client would revalidate the first as current. Each change therefore
//! raises the file's lower bound above its previous date. A name that loses its file passes its date to the next one through
//! `released_names`. The vault's lock orders these steps. A restore raises one bound for all files, so that it writes only one row.

use std::collections::BTreeMap;

use wcdn_proto::NameKey;

use super::model::File;
use crate::{ROWS, StoreError, Tx, db::statement::Statement, now_ms, sql};

/// Time for which a past date is remembered, because the clock of another control plane may be behind.
const MAX_CLOCK_SKEW_S: i64 = 60;

/// SQL for the larger of two values.
macro_rules! greatest {
    ($first:expr, $second:expr) => {
        concat!("(CASE WHEN ", $first, " > ", $second, " THEN ", $first, " ELSE ", $second, " END)")
    };
}
pub(crate) use greatest;

/// SQL for the date of a row of `files` with this alias. It also follows the writes of older control planes, which set no bound.
macro_rules! file_date {
    ($files:literal) => {
        $crate::files::last_modified::greatest!(
            "(SELECT k.min_modified_s FROM checkpoint k WHERE k.one = 1)",
            $crate::files::last_modified::greatest!(
                concat!($files, ".min_modified_s"),
                concat!($files, ".changed_at_ms / 1000")
            )
        )
    };
}
pub(crate) use file_date;

/// Dates all names after the current second. After a restore, clients may have versions from the lost database with later dates.
pub(crate) async fn advance_all(tx: &mut Tx) -> Result<(), StoreError> {
    let update = sqlx::query("UPDATE checkpoint SET min_modified_s = $1");
    update.bind(sql(now_ms() / 1000 + 1)).execute(&mut **tx).await?;
    Ok(())
}

/// Records the dates of files that are about to be moved, trashed or deleted.
pub(crate) async fn release_files(tx: &mut Tx, ids: &[&str]) -> Result<(), StoreError> {
    for ids in ids.chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            concat!(
                "SELECT f.vault, f.name, f.trashed_at_ms, ",
                file_date!("f"),
                " FROM files f WHERE f.id IN "
            ),
        );
        select.list(ids.iter().copied());
        let rows: Vec<(String, Vec<u8>, i64, i64)> = select.build_as().fetch_all(&mut **tx).await?;
        let mut dates = Vec::new();
        for (vault, name, trashed_at_ms, date) in rows {
            if trashed_at_ms == 0 {
                dates.push((NameKey::of_file(&vault, &String::from_utf8_lossy(&name)), date));
            }
        }
        release_names(tx, dates).await?;
    }
    Ok(())
}

/// Records the last dates of up to [`ROWS`] distinct names, unless the clock has passed them.
pub(crate) async fn release_names(
    tx: &mut Tx,
    mut dates: Vec<(NameKey, i64)>,
) -> Result<(), StoreError> {
    let oldest = sql(now_ms() / 1000) - MAX_CLOCK_SKEW_S;
    dates.retain(|(_, date)| *date >= oldest);
    if dates.is_empty() {
        return Ok(());
    }
    let mut upsert =
        Statement::new(tx, "INSERT INTO released_names (name_key, modified_s) VALUES ");
    upsert.rows(dates, |row, (key, date)| {
        row.bind(key.as_bytes().to_vec()).bind(date);
    });
    upsert.push(" ON CONFLICT (name_key) DO UPDATE SET modified_s = excluded.modified_s");
    upsert.build().execute(&mut **tx).await?;
    delete_expired(tx, oldest).await
}

/// Deletes dates before `oldest`. The limit keeps the first change after a bulk deletion fast, and exceeds what one call adds.
async fn delete_expired(tx: &mut Tx, oldest: i64) -> Result<(), StoreError> {
    let mut delete = Statement::new(
        tx,
        "DELETE FROM released_names WHERE name_key IN \
         (SELECT name_key FROM released_names WHERE modified_s < ",
    );
    delete.bind(oldest).push(" ORDER BY modified_s LIMIT ").bind(sql(2 * ROWS as u64));
    if tx.backend_name() != "SQLite" {
        // All vaults and the log writer share these rows, and must not wait for each other.
        delete.push(" FOR UPDATE SKIP LOCKED");
    }
    delete.push(")");
    delete.build().execute(&mut **tx).await?;
    Ok(())
}

/// Returns the earliest next date for each of these names that was released recently.
pub(crate) async fn next_dates(
    tx: &mut Tx,
    keys: &[NameKey],
) -> Result<BTreeMap<NameKey, i64>, StoreError> {
    let mut dates = BTreeMap::new();
    for keys in keys.chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            "SELECT name_key, modified_s FROM released_names WHERE name_key IN ",
        );
        select.list(keys.iter().map(|key| key.as_bytes().to_vec()));
        let rows: Vec<(Vec<u8>, i64)> = select.build_as().fetch_all(&mut **tx).await?;
        for (key, date) in rows {
            if let Ok(key) = NameKey::try_from(&key[..]) {
                dates.insert(key, date.saturating_add(1));
            }
        }
    }
    Ok(dates)
}

/// Dates a moved or restored file after the previous file of its name.
pub(super) async fn claim_name(tx: &mut Tx, file: &File) -> Result<(), StoreError> {
    let key = NameKey::of_file(file.vault.as_str(), file.name.as_str());
    let Some(date) = next_dates(tx, &[key]).await?.remove(&key) else { return Ok(()) };
    sqlx::query("UPDATE files SET min_modified_s = $1 WHERE id = $2 AND min_modified_s < $1")
        .bind(date)
        .bind(file.id.as_str())
        .execute(&mut **tx)
        .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, StoreExt as _};

    #[tokio::test]
    #[ignore = "needs PostgreSQL"]
    async fn vaults_do_not_wait_for_each_other_to_delete_expired_dates() {
        let (fresh, store) = Backend::Postgres.store().await;
        let other = fresh.open().await;
        store.run("INSERT INTO released_names VALUES ('expired', 1)").await;
        let dates = |vault: &str| vec![(NameKey::of_file(vault, "a.txt"), i64::MAX)];

        let mut first = store.write().await.unwrap();
        let mut second = other.write().await.unwrap();
        release_names(&mut first, dates("first")).await.unwrap();
        sqlx::query("SET LOCAL lock_timeout = '10s'").execute(&mut *second).await.unwrap();
        release_names(&mut second, dates("second")).await.unwrap();
        first.commit().await.unwrap();
        second.commit().await.unwrap();

        let select = sqlx::query_scalar("SELECT modified_s FROM released_names");
        let kept: Vec<i64> = select.fetch_all(&store.readers).await.unwrap();
        assert_eq!(kept, [i64::MAX; 2]);
    }
}
