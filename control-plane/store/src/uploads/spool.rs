//! The spool table, which holds uploads in chunks when several control planes share a database. Any of them can resume
//! an upload that another received. With SQLite, uploads are in a directory next to the database and this table is
//! empty, except in a file that `backup` wrote.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::UploadLease;
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, db::statement::Statement, number,
    publishing::lost::fail_blobs_without_location, sql,
};

impl Store {
    /// Adds a chunk. Returns false, and adds nothing, if another writer has taken over the upload.
    pub async fn add_spool_chunk(
        &self,
        name: &str,
        start: u64,
        bytes: &[u8],
        lease: Option<&UploadLease>,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            if let Some(lease) = lease
                && !lease.renew(&mut tx).await?
            {
                return Ok(Rollback(false));
            }
            sqlx::query(
                "INSERT INTO spool (name, start, bytes) VALUES ($1, $2, $3) \
                 ON CONFLICT (name, start) DO UPDATE SET bytes = excluded.bytes",
            )
            .bind(name)
            .bind(sql(start))
            .bind(bytes)
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Reads from `offset` to the end of its chunk. The result is empty past the last chunk.
    pub async fn read_spool_chunk(&self, name: &str, offset: u64) -> Result<Bytes, StoreError> {
        let chunk: Option<(i64, Vec<u8>)> = sqlx::query_as(
            "SELECT start, bytes FROM spool WHERE name = $1 AND start <= $2 \
             ORDER BY start DESC LIMIT 1",
        )
        .bind(name)
        .bind(sql(offset))
        .fetch_optional(&self.readers)
        .await?;
        let Some((start, bytes)) = chunk else { return Ok(Bytes::new()) };
        let chunk_offset =
            usize::try_from(offset - number(start)).unwrap_or(usize::MAX).min(bytes.len());
        Ok(Bytes::from(bytes).slice(chunk_offset..))
    }

    /// Deletes the chunks that start at or after `offset`, and returns the remaining length. Returns `None`, and deletes
    /// nothing, if another writer has taken over the upload.
    pub async fn truncate_spool_chunks(
        &self,
        name: &str,
        offset: u64,
        lease: Option<&UploadLease>,
    ) -> Result<Option<u64>, StoreError> {
        self.transaction(None, |mut tx| async {
            if let Some(lease) = lease
                && !lease.renew(&mut tx).await?
            {
                return Ok(Rollback(None));
            }
            sqlx::query("DELETE FROM spool WHERE name = $1 AND start >= $2")
                .bind(name)
                .bind(sql(offset))
                .execute(&mut *tx)
                .await?;
            let end: Option<i64> = sqlx::query_scalar(
                "SELECT start + LENGTH(bytes) FROM spool WHERE name = $1 \
                 ORDER BY start DESC LIMIT 1",
            )
            .bind(name)
            .fetch_optional(&mut *tx)
            .await?;
            Ok(Commit(tx, Some(end.map_or(0, number))))
        })
        .await
    }

    /// Returns the total size of the spool in bytes.
    pub async fn spool_size_bytes(&self) -> Result<u64, StoreError> {
        let bytes: i64 =
            sqlx::query_scalar("SELECT CAST(COALESCE(SUM(LENGTH(bytes)), 0) AS BIGINT) FROM spool")
                .fetch_one(&self.readers)
                .await?;
        Ok(number(bytes))
    }

    /// Returns the spool names that sort before `before`.
    pub async fn spooled_names(&self, before: &str) -> Result<Vec<String>, StoreError> {
        let names = sqlx::query_scalar("SELECT DISTINCT name FROM spool WHERE name < $1")
            .bind(before)
            .fetch_all(&self.readers)
            .await?;
        Ok(names)
    }

    /// Counts the uploads whose entry name ends with `suffix`, but not with `except`. Neither may contain a wildcard.
    pub async fn count_uploads_by_entry_suffix(
        &self,
        suffix: &str,
        except: &str,
    ) -> Result<u64, StoreError> {
        let count = sqlx::query_scalar(
            "SELECT COUNT(*) FROM uploads WHERE spool <> '' AND spool LIKE $1 AND spool NOT LIKE $2",
        );
        let count = count.bind(format!("%{suffix}")).bind(format!("%{except}"));
        Ok(number(count.fetch_one(&self.readers).await?))
    }

    /// Returns those of these spool names whose data is still needed.
    pub async fn filter_needed_spool_names(
        &self,
        names: &[String],
    ) -> Result<BTreeSet<String>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut needed = BTreeSet::new();
        for names in names.chunks(ROWS) {
            let mut select =
                Statement::new(&readers, "SELECT spool FROM blobs WHERE spool <> '' AND spool IN ");
            select.list(names.iter().cloned());
            select.push(" UNION SELECT retained FROM blobs WHERE retained <> '' AND retained IN ");
            select.list(names.iter().cloned());
            select.push(" UNION SELECT spool FROM uploads WHERE spool <> '' AND spool IN ");
            select.list(names.iter().cloned());
            let found: Vec<String> = select.build_scalar().fetch_all(&mut *readers).await?;
            needed.extend(found);
        }
        Ok(needed)
    }

    /// Compares the database with the names and lengths that the spool actually holds, and passes the missing entries to
    /// [`Self::fail_lost_spool_entries`].
    pub async fn reconcile_spool(
        &self,
        on_disk: &BTreeMap<String, u64>,
    ) -> Result<usize, StoreError> {
        let mut lost = self.expected_spool_entries().await?;
        lost.retain(|(name, length)| on_disk.get(name).is_none_or(|actual| actual < length));
        let names: Vec<String> = lost.into_iter().map(|(name, _)| name).collect();
        self.fail_lost_spool_entries(&names).await
    }

    /// Returns the name and minimum length of every spool entry that is needed.
    pub async fn expected_spool_entries(&self) -> Result<Vec<(String, u64)>, StoreError> {
        let entries: Vec<(String, i64)> = sqlx::query_as(
            "SELECT spool, length FROM blobs WHERE spool <> '' \
             UNION ALL SELECT retained, length FROM blobs WHERE retained <> '' \
             UNION ALL SELECT spool, received FROM uploads WHERE spool <> '' AND received > 0",
        )
        .fetch_all(&self.readers)
        .await?;
        Ok(entries.into_iter().map(|(name, length)| (name, number(length))).collect())
    }

    /// Marks the files with these missing entries as failed, unless the publishing job can look for them on Walrus, and deletes such
    /// unfinished uploads. Returns the number of failed files.
    pub async fn fail_lost_spool_entries(&self, names: &[String]) -> Result<usize, StoreError> {
        let mut failed = 0;
        for names in names.chunks(ROWS) {
            let count = self.unbounded_transaction(None, |mut tx| async {
                let count = fail_blobs_without_location(&mut tx, names).await?;
                let mut delete =
                    Statement::new(&tx, "DELETE FROM uploads WHERE spool <> '' AND spool IN ");
                delete.list(names.iter().cloned());
                delete.build().execute(&mut *tx).await?;
                Ok(Commit(tx, count))
            });
            failed += count.await?;
        }
        Ok(failed)
    }

    /// Returns the size of the write connection pool.
    pub fn writer_pool_size(&self) -> u32 {
        self.writer.options().get_max_connections()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use wcdn_proto::{ContentId, pb::admin::v1::VersionState};

    use crate::{
        fixtures::{begin, upload},
        testing::{Backend, StoreExt as _, on_both},
        uploads::{Upload, tests::whole},
    };

    on_both!(
        chunks_are_read_at_any_offset_and_truncated_at_chunk_boundaries,
        missing_spool_data_fails_the_upload_and_reupload_is_kept,
    );

    async fn chunks_are_read_at_any_offset_and_truncated_at_chunk_boundaries(on: Backend) {
        let (_fresh, store) = on.store().await;
        for (start, bytes) in [(0, "one"), (3, "two"), (6, "three")] {
            assert!(store.add_spool_chunk("a", start, bytes.as_bytes(), None).await.unwrap());
        }
        assert!(store.add_spool_chunk("b", 0, b"other", None).await.unwrap());
        assert_eq!(store.read_spool_chunk("a", 0).await.unwrap(), "one");
        assert_eq!(store.read_spool_chunk("a", 4).await.unwrap(), "wo");
        assert_eq!(store.read_spool_chunk("a", 11).await.unwrap(), "");
        assert_eq!(store.read_spool_chunk("none", 0).await.unwrap(), "");
        assert_eq!(store.spool_size_bytes().await.unwrap(), 16);
        assert_eq!(store.truncate_spool_chunks("a", 11, None).await.unwrap(), Some(11));
        assert_eq!(store.truncate_spool_chunks("a", 3, None).await.unwrap(), Some(3));
        assert_eq!(
            store.truncate_spool_chunks("a", 6, None).await.unwrap(),
            Some(3),
            "the rest is gone"
        );
        assert_eq!(store.read_spool_chunk("a", 3).await.unwrap(), "");
        let names = store.spooled_names("b").await.unwrap();
        assert_eq!(names, ["a"]);
        assert!(store.filter_needed_spool_names(&names).await.unwrap().is_empty());
    }

    async fn missing_spool_data_fails_the_upload_and_reupload_is_kept(on: Backend) {
        let (_fresh, store) = on.store().await;
        let (whole_one, part) = (upload("one"), Upload { received: 5, ..upload("two") });
        let new = whole(&store, &whole_one).await;
        let file = store.add_version(&new).await.unwrap().unwrap().file;
        begin(&store, &part).await;
        begin(&store, &upload("three")).await;
        let there = [("place-one", 10), ("place-two", 5)].map(|(name, n)| (name.to_owned(), n));
        assert_eq!(store.reconcile_spool(&BTreeMap::from(there)).await.unwrap(), 0);
        assert!(store.find_upload("two", "k1").await.unwrap().is_some());
        let short = BTreeMap::from([("place-one".to_owned(), 9)]);
        assert_eq!(store.reconcile_spool(&short).await.unwrap(), 0, "it may be on Walrus");
        assert_eq!(
            store.possible_locations("place-one").await.unwrap(),
            [ContentId::Blob(new.blob.id)]
        );
        // Like a small S3 object whose quilt was not planned yet.
        store.run("UPDATE blobs SET batches = 2, content = SUBSTR(id, 1, 0)").await;
        assert_eq!(store.reconcile_spool(&short).await.unwrap(), 1);
        let stored = store.file(&file.id).await.unwrap().unwrap().current.stored;
        assert_eq!(stored.state, VersionState::Failed);
        assert_eq!(stored.problem, "the uploaded data was lost; upload the file again");
        assert!(store.find_upload("two", "k1").await.unwrap().is_none());
        assert!(store.find_upload("three", "k1").await.unwrap().is_some(), "none of it had come");
        let again = store.add_version(&new).await.unwrap().unwrap();
        assert!(again.needs_spool);
        assert_eq!(again.file.current.stored.state, VersionState::Received);
    }
}
