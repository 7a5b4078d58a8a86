//! Leases that keep spool entries readable for running downloads.
//!
//! An entry is *released* once no version needs it. A lease is not a reference: a released entry is never published or backed up.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::pb::edge::v1::PendingLease;

use crate::{Commit, ROWS, Store, StoreError, db::statement::Statement, number, sql};

impl Store {
    /// Creates or extends leases. It never shortens one.
    pub async fn lease_spool_entries(
        &self,
        leases: &[PendingLease],
        expires_at_ms: u64,
    ) -> Result<(), StoreError> {
        // PostgreSQL rejects a statement that updates a row twice, and a fixed order avoids deadlocks.
        let by_name: BTreeMap<_, _> = leases.iter().map(|it| (&it.entry, it)).collect();
        let leases: Vec<&PendingLease> = by_name.into_values().collect();
        for leases in leases.chunks(ROWS) {
            self.transaction(None, |mut tx| async move {
                let mut insert = Statement::new(
                    &tx,
                    "INSERT INTO spool_leases \
                     (name, length, owner_key, expires_at_ms, released_at_ms) VALUES ",
                );
                insert.rows(leases, |row, lease| {
                    row.bind(lease.entry.clone());
                    row.bind(sql(lease.size));
                    row.bind(lease.owner_key.cast_signed());
                    row.bind(sql(expires_at_ms));
                    row.bind(0_i64);
                });
                insert.push(
                    " ON CONFLICT (name) DO UPDATE SET expires_at_ms = excluded.expires_at_ms, \
                     owner_key = COALESCE(NULLIF(excluded.owner_key, 0), spool_leases.owner_key) \
                     WHERE spool_leases.expires_at_ms < excluded.expires_at_ms",
                );
                insert.build().execute(&mut *tx).await?;
                Ok(Commit(tx, ()))
            })
            .await?;
        }
        Ok(())
    }

    /// Marks the entries that have a valid lease as released, and returns their names.
    pub async fn release_leased_entries(
        &self,
        names: &[String],
        now_ms: u64,
    ) -> Result<BTreeSet<String>, StoreError> {
        let mut leased = BTreeSet::new();
        for names in names.chunks(ROWS) {
            // Most entries have no lease, and must not cost a commit.
            if !self.in_time(self.has_spool_lease(names)).await? {
                continue;
            }
            let release = self.transaction(None, |mut tx| async move {
                let mut update = Statement::new(
                    &tx,
                    "UPDATE spool_leases SET released_at_ms = COALESCE(NULLIF(released_at_ms, 0), ",
                );
                update.bind(sql(now_ms));
                update.push(") WHERE expires_at_ms > ").bind(sql(now_ms));
                update.push(" AND name IN ").list(names.iter().cloned());
                update.push(" RETURNING name");
                let found: Vec<String> = update.build_scalar().fetch_all(&mut *tx).await?;
                Ok(Commit(tx, found))
            });
            leased.extend(release.await?);
        }
        Ok(leased)
    }

    /// Returns the total size of the released entries.
    pub async fn released_spool_bytes(&self) -> Result<u64, StoreError> {
        let select = "SELECT CAST(COALESCE(SUM(length), 0) AS BIGINT) FROM spool_leases \
                      WHERE released_at_ms > 0";
        Ok(number(sqlx::query_scalar(select).fetch_one(&self.readers).await?))
    }

    /// Lists released entries whose lease has expired, or that were released before `released_before_ms`.
    pub async fn expired_spool_entries(
        &self,
        now_ms: u64,
        released_before_ms: u64,
    ) -> Result<Vec<String>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT name FROM spool_leases WHERE released_at_ms > 0 \
             AND (expires_at_ms <= $1 OR released_at_ms < $2) LIMIT 1000",
        );
        let select = select.bind(sql(now_ms)).bind(sql(released_before_ms));
        Ok(select.fetch_all(&self.readers).await?)
    }

    /// Returns the released entry to evict first: the oldest of the owner that has the most released bytes.
    pub async fn spool_entry_to_evict(&self) -> Result<Option<String>, StoreError> {
        let select = "SELECT name FROM spool_leases WHERE released_at_ms > 0 \
                      ORDER BY SUM(length) OVER (PARTITION BY owner_key) DESC, \
                      released_at_ms, name LIMIT 1";
        Ok(sqlx::query_scalar(select).fetch_optional(&self.readers).await?)
    }

    /// Deletes the lease on an entry that was removed.
    pub async fn delete_spool_lease(&self, name: &str) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async move {
            let delete = sqlx::query("DELETE FROM spool_leases WHERE name = $1");
            delete.bind(name).execute(&mut *tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Deletes the expired leases on entries that were not released.
    pub async fn delete_expired_spool_leases(&self, now_ms: u64) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async move {
            let delete =
                "DELETE FROM spool_leases WHERE released_at_ms = 0 AND expires_at_ms <= $1";
            sqlx::query(delete).bind(sql(now_ms)).execute(&mut *tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    async fn has_spool_lease(&self, names: &[String]) -> Result<bool, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut select =
            Statement::new(&connection, "SELECT name FROM spool_leases WHERE name IN ");
        select.list(names.iter().cloned()).push(" LIMIT 1");
        Ok(select.build().fetch_optional(&mut *connection).await?.is_some())
    }
}
