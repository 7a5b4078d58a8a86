//! Turning the recorded changes into a catalog segment.
//!
//! A segment *claims* the changes that are committed when it starts, and deletes only those when it is saved. A copy of the database
//! therefore has all changes that the segments up to its `started_segment` claimed, and every later segment is newer than the copy.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER_PERMISSIVE;

use super::{
    column::{Binary, select},
    read::{read_files, read_vault},
    record::{Notice, Record},
};
use crate::{Commit, Store, StoreError, Tx, jobs::FencingToken, now_ms, number, sql};

const CORRUPT_CHANGE: StoreError = StoreError::Damaged { what: "catalog change" };

/// SQL for the kinds of changes that do not bring the next snapshot forward.
macro_rules! routine_kinds {
    () => {
        "('file', 'vault', 'deleted_vault', 'pin', 'finished_job')"
    };
}
#[cfg(test)]
pub(super) use routine_kinds;

/// The place of a segment in the chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct SegmentId {
    /// The start time in Unix milliseconds, but always above the number of the last segment.
    pub number: u64,
    /// The number of the last saved segment. If there is no such segment, changes before that time were not captured.
    pub previous: u64,
    /// The log epoch, which changes with every restore.
    pub epoch: u64,
}

/// Reads the records of one segment from a consistent view of the database.
pub struct SegmentReader {
    tx: Tx,
    /// The kinds of changes that are left, the next one last.
    kinds: Vec<String>,
    /// The last subject of the current kind that was read.
    after: String,
    /// The IDs of the vaults that have a record in this segment.
    vaults: BTreeSet<String>,
}

impl Store {
    /// Returns whether any change is missing from the catalog.
    pub async fn has_catalog_changes(&self) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT kind FROM catalog_changes LIMIT 1");
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }

    /// Claims the recorded changes for a new segment, and requests a snapshot if one of them needs it.
    pub async fn start_segment(&self, fence: FencingToken) -> Result<SegmentId, StoreError> {
        self.transaction(fence, |mut tx| async {
            let (started, saved, epoch): (i64, i64, i64) = sqlx::query_as(concat!(
                "UPDATE backup_state SET started_segment = CASE WHEN started_segment < $1 THEN \
                 $1 ELSE started_segment + 1 END, \
                 snapshot_requested_ms = CASE WHEN EXISTS (SELECT 1 FROM catalog_changes \
                 WHERE claimed = 0 AND kind NOT IN ",
                routine_kinds!(),
                ") THEN $1 ELSE snapshot_requested_ms END \
                 RETURNING started_segment, saved_segment, (SELECT epoch FROM head)",
            ))
            .bind(sql(now_ms()))
            .fetch_one(&mut *tx)
            .await?;
            let claim = sqlx::query("UPDATE catalog_changes SET claimed = 1 WHERE claimed = 0");
            claim.execute(&mut *tx).await?;
            Ok(Commit(
                tx,
                SegmentId {
                    number: number(started),
                    previous: number(saved),
                    epoch: number(epoch),
                },
            ))
        })
        .await
    }

    /// Starts reading all recorded changes. Unclaimed ones are included, because a claimed file may have moved to a newer vault.
    pub async fn read_segment(&self) -> Result<SegmentReader, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let list = sqlx::query_scalar(
            "SELECT DISTINCT kind FROM catalog_changes WHERE kind <> 'snapshot'",
        );
        let mut kinds: Vec<String> = list.fetch_all(&mut *tx).await?;
        // A vault is created before its files, and deleted after them.
        kinds.sort_by_key(|kind| (kind == "vault", kind == "file"));
        Ok(SegmentReader { tx, kinds, after: String::new(), vaults: BTreeSet::new() })
    }

    /// Records that a segment is at the destination, and deletes the claimed changes.
    pub async fn finish_segment(
        &self,
        fence: FencingToken,
        id: SegmentId,
    ) -> Result<(), StoreError> {
        // The condition fails if a new chain has begun meanwhile.
        let save = "UPDATE backup_state SET saved_segment = $1 WHERE started_segment = $1";
        self.execute(fence, || sqlx::query(save).bind(sql(id.number))).await?;
        // In batches, because an outage of the destination can leave millions.
        let delete = "DELETE FROM catalog_changes WHERE claimed = 1 AND (kind, subject) IN \
            (SELECT kind, subject FROM catalog_changes WHERE claimed = 1 LIMIT 500)";
        while self.execute(fence, || sqlx::query(delete)).await? > 0 {}
        Ok(())
    }
}

impl SegmentReader {
    /// Returns the next records, or `None` at the end.
    pub async fn next_page(&mut self) -> Result<Option<Vec<Record>>, StoreError> {
        let Some(kind) = self.kinds.last().cloned() else { return Ok(None) };
        let changes: Vec<(String, i64)> = sqlx::query_as(
            "SELECT subject, MAX(at_ms) FROM catalog_changes WHERE kind = $1 AND subject > $2 \
             GROUP BY subject ORDER BY subject LIMIT 200",
        )
        .bind(&kind)
        .bind(&self.after)
        .fetch_all(&mut *self.tx)
        .await?;
        self.after = changes.last().map(|(subject, _)| subject.clone()).unwrap_or_default();
        if changes.is_empty() {
            self.kinds.pop();
        }
        if kind == "file" {
            let ids = changes.into_iter().map(|(id, _)| id).collect();
            return self.file_records(ids).await.map(Some);
        }
        let mut records = Vec::new();
        for (subject, at_ms) in changes {
            records.extend(self.record(&kind, subject, number(at_ms)).await?);
        }
        Ok(Some(records))
    }

    async fn file_records(&mut self, ids: Vec<String>) -> Result<Vec<Record>, StoreError> {
        let mut files = read_files(&mut self.tx, &ids).await?;
        let mut records = Vec::new();
        // With its vault's settings, a file keeps its protection even if an earlier segment is lost.
        for file in files.values() {
            records.extend(self.record("vault", file.entry.vault.clone(), 0).await?);
        }
        let to_record = |id: String| match files.remove(&id) {
            Some(file) => Record::File(Box::new(file)),
            None => Record::DeletedFile(id),
        };
        records.extend(ids.into_iter().map(to_record));
        Ok(records)
    }

    async fn record(
        &mut self,
        kind: &str,
        subject: String,
        at_ms: u64,
    ) -> Result<Option<Record>, StoreError> {
        let tx = &mut self.tx;
        let content = || HEXLOWER_PERMISSIVE.decode(subject.as_bytes()).map_err(|_| CORRUPT_CHANGE);
        Ok(match kind {
            "vault" if !self.vaults.insert(subject.clone()) => None,
            "vault" => read_vault(tx, &subject).await?.map(|vault| Record::Vault(Box::new(vault))),
            // Applying a catalog replaces the row of a vault that still exists.
            "deleted_vault" => {
                read_vault(tx, &subject).await?.is_none().then_some(Record::DeletedVault(subject))
            }
            "finished_job" => Some(Record::FinishedJob(subject)),
            "block" => {
                let row = select(tx, "content", &[content()?]).await?.pop();
                Some(row.map_or(Record::DeletedBlock(Binary(content()?)), Record::Block))
            }
            "pin" => {
                let row = select(tx, "content", &[content()?]).await?.pop();
                Some(row.map_or(Record::DeletedPin(Binary(content()?)), Record::Pin))
            }
            // The triggers of a later version may record other kinds.
            _ => {
                let kind = serde_json::from_value(kind.into()).ok();
                kind.map(|kind| Record::Notice(Notice { kind, subject, at_ms }))
            }
        })
    }
}
