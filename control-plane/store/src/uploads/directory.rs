//! The record of the directory in `uploads.spool_dir`, which all control planes of a database must share.

use sqlx::{AssertSqlSafe, Executor as _};

use super::UploadLease;
use crate::{Commit, Store, StoreError, base32, keys::PEPPER, sql};

/// The spool directory that a database uses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SpoolDirectory {
    /// The content of the directory's identity file.
    pub id: String,
    /// The path at which a control plane last found the directory.
    pub path: String,
}

impl Store {
    /// Returns the recorded spool directory, if `uploads.spool_dir` has been used.
    pub async fn spool_directory(&self) -> Result<Option<SpoolDirectory>, StoreError> {
        let row: Option<(String, String)> = sqlx::query_as("SELECT id, path FROM spool_directory")
            .fetch_optional(&self.readers)
            .await?;
        Ok(row.map(|(id, path)| SpoolDirectory { id, path }))
    }

    /// Returns the ID that this database shares with its backups and migrated copies, and with no other database.
    pub async fn lineage_id(&self) -> Result<String, StoreError> {
        let pepper: Vec<u8> = sqlx::query_scalar("SELECT value FROM secrets WHERE name = $1")
            .bind(PEPPER)
            .fetch_one(&self.readers)
            .await?;
        Ok(base32::encode(&blake3::derive_key("wcdn spool directory owner", &pepper)[..10]))
    }

    /// Returns the counter that shows whether a SQLite file was replaced with an earlier copy. PostgreSQL has none, because restoring
    /// it starts a new log epoch.
    pub async fn spool_generation(&self) -> Result<Option<i64>, StoreError> {
        if self.is_shared() {
            return Ok(None);
        }
        Ok(Some(sqlx::query_scalar("PRAGMA user_version").fetch_one(&self.readers).await?))
    }

    /// Sets the [counter](Self::spool_generation), if the database has one.
    pub async fn set_spool_generation(&self, generation: i64) -> Result<(), StoreError> {
        if !self.is_shared() {
            self.writer
                .execute(AssertSqlSafe(format!("PRAGMA user_version = {generation}")))
                .await?;
        }
        Ok(())
    }

    /// Records the spool directory or its new path. Returns false if a directory with another ID is recorded.
    pub async fn record_spool_directory(
        &self,
        directory: &SpoolDirectory,
    ) -> Result<bool, StoreError> {
        self.execute(None, || {
            sqlx::query(
                "INSERT INTO spool_directory (one, id, path, bytes) VALUES (1, $1, $2, 0) \
                 ON CONFLICT (one) DO UPDATE SET path = excluded.path \
                 WHERE spool_directory.id = excluded.id",
            )
            .bind(&directory.id)
            .bind(&directory.path)
        })
        .await
        .map(|rows| rows == 1)
    }

    /// Adds `change` bytes to the directory's usage, and returns the total of all control planes.
    pub async fn add_spool_usage(&self, change: i64) -> Result<i64, StoreError> {
        if change == 0 {
            let select = sqlx::query_scalar("SELECT bytes FROM spool_directory");
            return Ok(select.fetch_one(&self.readers).await?);
        }
        self.transaction(None, |mut tx| async {
            let total = sqlx::query_scalar(
                "UPDATE spool_directory SET bytes = CASE WHEN bytes + $1 > 0 THEN bytes + $1 \
                 ELSE 0 END RETURNING bytes",
            )
            .bind(change)
            .fetch_one(&mut *tx)
            .await?;
            Ok(Commit(tx, total))
        })
        .await
    }

    /// Replaces the directory's usage with a measured value.
    pub async fn set_spool_usage(&self, bytes: u64) -> Result<(), StoreError> {
        let update = || sqlx::query("UPDATE spool_directory SET bytes = $1").bind(sql(bytes));
        self.execute(None, update).await.map(drop)
    }

    /// Extends a write lease. Returns false if another writer has taken over.
    pub async fn renew_upload_lease(&self, lease: &UploadLease) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let is_held = lease.renew(&mut tx).await?;
            Ok(Commit(tx, is_held))
        })
        .await
    }
}
