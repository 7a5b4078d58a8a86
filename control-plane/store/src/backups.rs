//! The progress of automatic backups, and the record of the keys in the recovery file.

use crate::{
    Commit, Store, StoreError, Tx, catalog::capture, db::row::from_row, jobs::FencingToken, now_ms,
    number, sql,
};

/// The progress of automatic backups. Times are Unix milliseconds, and 0 for never.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct BackupState {
    /// The age public key of the recovery file. Nothing is backed up without it.
    pub recipient: Option<String>,
    /// `None` while backups are off.
    pub destination: Option<String>,
    pub enabled_at_ms: u64,
    /// When the backup job last ran, successfully or not.
    pub attempted_at_ms: u64,
    /// This database has the changes of all catalog segments up to this number.
    pub started_segment: u64,
    pub saved_segment: u64,
    /// The catalog has every change before this time.
    pub catalog_at_ms: u64,
    /// The error of the last attempt, or empty.
    pub catalog_problem: String,
    /// When the last verified snapshot started. PostgreSQL has none.
    pub snapshot_at_ms: u64,
    pub snapshot_epoch: u64,
    /// The time of the last change that brings a snapshot forward.
    pub snapshot_requested_ms: u64,
    /// The error of the last snapshot, or of deleting old backups; otherwise empty.
    pub snapshot_problem: String,
}

/// A key of the deployment. Neither field is secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KeyFingerprint {
    /// The usual name of its file, such as "master.key".
    pub name: String,
    pub id: String,
}

/// A key that a control plane has used while backups were on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RecordedKey {
    pub fingerprint: KeyFingerprint,
    /// Whether the latest recovery file was written with it.
    pub is_saved: bool,
    /// Whether a retained backup needed it when this database was last backed up.
    pub is_needed: bool,
}

from_row! {
    struct Row {
        recipient: String,
        destination: String,
        enabled_at_ms: i64,
        attempted_at_ms: i64,
        started_segment: i64,
        saved_segment: i64,
        catalog_at_ms: i64,
        catalog_problem: String,
        snapshot_at_ms: i64,
        snapshot_epoch: i64,
        snapshot_requested_ms: i64,
        snapshot_problem: String,
    }
}

impl Store {
    pub async fn backup_state(&self) -> Result<BackupState, StoreError> {
        let select = sqlx::query_as(
            "SELECT recipient, destination, enabled_at_ms, attempted_at_ms, started_segment, saved_segment, catalog_at_ms, \
             catalog_problem, snapshot_at_ms, snapshot_epoch, snapshot_requested_ms, snapshot_problem FROM backup_state",
        );
        let row: Option<Row> = select.fetch_optional(&self.readers).await?;
        Ok(row.map(Row::into_state).unwrap_or_default())
    }

    /// Records the destination. Changes are captured for the catalog from now on, provided that there is a recovery file.
    pub async fn enable_backups(
        &self,
        fence: FencingToken,
        destination: &str,
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let (old_destination, recipient) = lock_state(&mut tx).await?;
            let has_missed_changes = !recipient.is_empty() && !capture::enable(&mut tx).await?;
            if has_missed_changes || old_destination != destination {
                start_new_chain(&mut tx).await?;
            }
            let update =
                sqlx::query("UPDATE backup_state SET destination = $1, attempted_at_ms = $2");
            update.bind(destination).bind(sql(now_ms())).execute(&mut *tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Stops capturing changes. The recovery file stays valid.
    pub async fn disable_backups(&self) -> Result<(), StoreError> {
        self.unbounded_transaction(None, |mut tx| async {
            sqlx::query("UPDATE backup_state SET destination = ''").execute(&mut *tx).await?;
            capture::disable(&mut tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records the time up to which the catalog is complete, or why it could not be written.
    pub async fn record_catalog_result(
        &self,
        fence: FencingToken,
        result: Result<u64, &str>,
    ) -> Result<(), StoreError> {
        let update = || {
            sqlx::query(
                "UPDATE backup_state SET catalog_at_ms = COALESCE($1, catalog_at_ms), \
                 catalog_problem = $2",
            )
            .bind(result.ok().map(sql))
            .bind(result.err().unwrap_or_default())
        };
        self.execute(fence, update).await.map(drop)
    }

    /// Records a verified snapshot.
    pub async fn record_snapshot(
        &self,
        fence: FencingToken,
        at_ms: u64,
        epoch: u64,
    ) -> Result<(), StoreError> {
        let update = "UPDATE backup_state SET snapshot_at_ms = $1, snapshot_epoch = $2";
        self.execute(fence, || sqlx::query(update).bind(sql(at_ms)).bind(sql(epoch)))
            .await
            .map(drop)
    }

    /// Records why a snapshot failed. An empty text clears the problem.
    pub async fn record_snapshot_problem(
        &self,
        fence: FencingToken,
        problem: &str,
    ) -> Result<(), StoreError> {
        let update = || sqlx::query("UPDATE backup_state SET snapshot_problem = $1").bind(problem);
        self.execute(fence, update).await.map(drop)
    }

    /// Records the public key of a new or updated recovery file, and the keys that it holds.
    pub async fn record_recovery_file(
        &self,
        recipient: &str,
        keys: &[KeyFingerprint],
    ) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            let (_, old_recipient) = lock_state(&mut tx).await?;
            if old_recipient != recipient {
                // The new file opens no earlier backup, so it needs none of their keys.
                sqlx::query("DELETE FROM backup_keys").execute(&mut *tx).await?;
                sqlx::query("UPDATE backup_state SET recipient = $1")
                    .bind(recipient)
                    .execute(&mut *tx)
                    .await?;
                start_new_chain(&mut tx).await?;
            }
            sqlx::query("UPDATE backup_keys SET is_saved = 0").execute(&mut *tx).await?;
            for key in keys {
                let upsert = sqlx::query(
                    "INSERT INTO backup_keys (name, id, needed_until_ms, is_saved) \
                     VALUES ($1, $2, 0, 1) ON CONFLICT (name, id) DO UPDATE SET is_saved = 1",
                );
                upsert.bind(&key.name).bind(&key.id).execute(&mut *tx).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Records that backups which are retained until `until_ms` need these keys.
    pub async fn record_needed_keys(
        &self,
        keys: &[KeyFingerprint],
        until_ms: u64,
    ) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            lock_state(&mut tx).await?;
            for key in keys {
                let upsert = sqlx::query(
                    "INSERT INTO backup_keys (name, id, needed_until_ms, is_saved) \
                     VALUES ($1, $2, $3, 0) \
                     ON CONFLICT (name, id) DO UPDATE SET needed_until_ms = $3",
                );
                upsert.bind(&key.name).bind(&key.id).bind(sql(until_ms)).execute(&mut *tx).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns the keys that backups have used. The result does not depend on the age of this copy of the database.
    pub async fn recorded_keys(&self) -> Result<Vec<RecordedKey>, StoreError> {
        let select = sqlx::query_as(
            "SELECT k.name, k.id, k.is_saved, k.needed_until_ms - s.attempted_at_ms \
             FROM backup_keys k CROSS JOIN backup_state s WHERE k.needed_until_ms > 0 \
             ORDER BY k.name, k.id",
        );
        let rows: Vec<(String, String, i64, i64)> = select.fetch_all(&self.readers).await?;
        let keys = rows.into_iter().map(|(name, id, is_saved, needed_for_ms)| RecordedKey {
            fingerprint: KeyFingerprint { name, id },
            is_saved: is_saved != 0,
            is_needed: needed_for_ms > 0,
        });
        Ok(keys.collect())
    }

    /// Checks whether the latest recovery file has the key with this ID.
    pub async fn is_in_recovery_file(&self, key_id: &str) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT name FROM backup_keys WHERE id = $1 AND is_saved = 1");
        Ok(select.bind(key_id).fetch_optional(&self.readers).await?.is_some())
    }

    /// Returns the keys that a retained backup needs, but that the recovery file lacks.
    pub async fn keys_missing_from_recovery_file(&self) -> Result<Vec<KeyFingerprint>, StoreError> {
        let select = sqlx::query_as(
            "SELECT name, id FROM backup_keys WHERE is_saved = 0 AND needed_until_ms > $1 ORDER BY name, id",
        );
        let rows: Vec<(String, String)> =
            select.bind(sql(now_ms())).fetch_all(&self.readers).await?;
        Ok(rows.into_iter().map(|(name, id)| KeyFingerprint { name, id }).collect())
    }
}

/// Creates the row if needed, locks it, and returns the destination and the recipient.
async fn lock_state(tx: &mut Tx) -> Result<(String, String), StoreError> {
    let upsert = sqlx::query_as(
        "INSERT INTO backup_state (one) VALUES (1) ON CONFLICT (one) DO UPDATE SET one = 1 RETURNING destination, recipient",
    );
    Ok(upsert.fetch_one(&mut **tx).await?)
}

/// Makes the next segment follow one that does not exist, so that a recovery from an older copy notices the gap.
async fn start_new_chain(tx: &mut Tx) -> Result<(), StoreError> {
    let update = sqlx::query(
        "UPDATE backup_state SET enabled_at_ms = $1, catalog_at_ms = 0, snapshot_at_ms = 0, \
         started_segment = CASE WHEN started_segment < $1 THEN $1 ELSE started_segment + 1 END",
    );
    update.bind(sql(now_ms())).execute(&mut **tx).await?;
    sqlx::query("UPDATE backup_state SET saved_segment = started_segment")
        .execute(&mut **tx)
        .await?;
    Ok(())
}

impl Row {
    fn into_state(self) -> BackupState {
        BackupState {
            recipient: Some(self.recipient).filter(|text| !text.is_empty()),
            destination: Some(self.destination).filter(|text| !text.is_empty()),
            enabled_at_ms: number(self.enabled_at_ms),
            attempted_at_ms: number(self.attempted_at_ms),
            started_segment: number(self.started_segment),
            saved_segment: number(self.saved_segment),
            catalog_at_ms: number(self.catalog_at_ms),
            snapshot_at_ms: number(self.snapshot_at_ms),
            snapshot_epoch: number(self.snapshot_epoch),
            snapshot_requested_ms: number(self.snapshot_requested_ms),
            catalog_problem: self.catalog_problem,
            snapshot_problem: self.snapshot_problem,
        }
    }
}
