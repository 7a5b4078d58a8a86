//! Object listings: a merge of three index scans, which seeks past each common prefix.

use std::collections::VecDeque;

use sqlx::AnyConnection;

use super::{
    absent::may_have_absent_objects,
    details::{etag_of_version, last_modified_ms, parse_key},
    model::{ListQuery, ListedObject, ObjectFilter, ObjectPage},
};
use crate::{
    Store, StoreError, db::statement::Statement, files::prefix_upper_bound, number, sql,
    vaults::model::VaultId,
};

/// Rows of the first read of a listing with a delimiter.
const FIRST_BATCH_ROWS: usize = 128;

/// Rows of each further read, per entry that the previous read contributed. Large folders therefore cost one short read each,
/// and reads grow quickly where most rows are listed.
const ROWS_PER_LISTED_ENTRY: usize = 8;

/// An index that holds some of a bucket's keys, in their byte order.
#[derive(Debug, Clone, Copy)]
pub(super) enum KeyIndex {
    /// Files whose key is their name.
    Names,
    /// Files whose key was last written in another Unicode form than NFC.
    Spellings,
    Markers,
}

/// Selects files by a key column. The joins are skipped for files whose current version S3 wrote.
macro_rules! select_files {
    ($key:literal, $condition:literal) => {
        concat!(
            "SELECT ",
            $key,
            ", COALESCE(r.plain_size, b.length, f.s3_size), f.changed_at_ms, COALESCE(r.etag, f.s3_etag), \
             COALESCE(r.plain_blob, r.blob) FROM files f \
             LEFT JOIN versions r ON r.file = CASE WHEN f.s3_version <> f.current THEN f.id END \
             AND r.number = f.current LEFT JOIN blobs b ON b.id = r.blob WHERE f.trashed_at_ms = 0 AND ",
            $condition
        )
    };
}

/// A key, size, time of change, recorded ETag and blob key.
type Row = (Vec<u8>, i64, i64, String, Option<Vec<u8>>);

impl KeyIndex {
    /// Selects the first `limit` keys that are at least `from` and below `until`.
    pub(super) fn statement(
        self,
        connection: &AnyConnection,
        vault: &VaultId,
        filter: ObjectFilter,
        (from, until): (&[u8], &[u8]),
        limit: usize,
    ) -> Statement {
        let (text, key) = match self {
            Self::Names => (
                select_files!("f.name", "(f.spelling_of IS NULL OR f.spelling_of <> f.name)"),
                "f.name",
            ),
            Self::Spellings => (
                select_files!("f.spelling", "f.spelling IS NOT NULL AND f.spelling_of = f.name"),
                "f.spelling",
            ),
            Self::Markers => (
                "SELECT f.spelling, CAST(LENGTH(f.body) AS BIGINT), f.changed_at_ms, f.etag, f.name FROM folder_markers f \
                 WHERE 1 = 1",
                "f.spelling",
            ),
        };
        let mut select = Statement::new(connection, text);
        select.push(" AND f.vault = ").bind(vault.as_str());
        select.push(" AND ").push(key).push(" >= ").bind(from);
        select.push(" AND ").push(key).push(" < ").bind(until);
        select.push(match (self, filter) {
            (Self::Names | Self::Spellings, _) => filter.sql(),
            // Markers are not on Walrus, so they never expire.
            (Self::Markers, ObjectFilter::Absent) => " AND 1 = 0",
            (Self::Markers, _) => "",
        });
        select.push(" ORDER BY ").push(key).push(" LIMIT ").bind(sql(limit as u64));
        select
    }
}

/// A buffered scan of one index.
struct Scan {
    index: KeyIndex,
    filter: ObjectFilter,
    buffer: VecDeque<ListedObject>,
    /// Every key below this has been read or skipped.
    read_until: Vec<u8>,
    /// Size of the next read.
    batch_rows: usize,
}

impl Scan {
    /// Skips the keys below `from`, and reads at most `limit` more if none is left. If the buffer is still empty, the index has no
    /// key below `until`.
    async fn seek(
        &mut self,
        connection: &mut AnyConnection,
        vault: &VaultId,
        (from, until): (&[u8], &[u8]),
        limit: usize,
    ) -> Result<(), StoreError> {
        while self.buffer.front().is_some_and(|object| object.key.as_bytes() < from) {
            self.buffer.pop_front();
        }
        let from = from.max(&self.read_until);
        if !self.buffer.is_empty() || from >= until {
            return Ok(());
        }
        let limit = std::mem::take(&mut self.batch_rows).max(ROWS_PER_LISTED_ENTRY).min(limit);
        let select = self.index.statement(connection, vault, self.filter, (from, until), limit);
        let rows: Vec<Row> = select.build_as().fetch_all(connection).await?;
        self.read_until = match rows.get(limit - 1) {
            Some((last, ..)) => successor(last),
            None => until.to_vec(),
        };
        for (key, size, changed_at_ms, etag, blob) in rows {
            self.buffer.push_back(ListedObject {
                key: parse_key(key)?,
                size: number(size),
                modified_at_ms: last_modified_ms(changed_at_ms),
                etag: etag_of_version(etag, &blob.unwrap_or_default()),
            });
        }
        Ok(())
    }

    /// Takes the first buffered object.
    fn pop(&mut self) -> Option<ListedObject> {
        self.batch_rows = self.batch_rows.saturating_add(ROWS_PER_LISTED_ENTRY);
        self.buffer.pop_front()
    }
}

/// Returns the smallest byte string above `key`.
fn successor(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

/// Returns the smallest byte string above all keys with this prefix. UTF-8 never contains the byte 255.
fn end_of_prefix(prefix: &str) -> Vec<u8> {
    prefix_upper_bound(prefix.as_bytes()).unwrap_or_else(|| vec![u8::MAX])
}

/// Returns the common prefix that stands for `key` in a listing, if there is one.
pub(super) fn common_prefix<'a>(key: &'a str, prefix: &str, delimiter: &str) -> Option<&'a str> {
    let rest = key.strip_prefix(prefix).filter(|_| !delimiter.is_empty())?;
    key.get(..prefix.len() + rest.find(delimiter)? + delimiter.len())
}

impl ListQuery {
    /// Returns the lowest key that can follow `key` in the listing.
    fn position_after(&self, key: &str) -> Vec<u8> {
        common_prefix(key, &self.prefix, &self.delimiter)
            .map_or_else(|| successor(key.as_bytes()), end_of_prefix)
    }
}

impl Store {
    /// Lists one page of a vault's files and folder markers, except the absent ones. A limit of 0 gives an empty last page.
    pub async fn list_objects(
        &self,
        vault: &VaultId,
        query: &ListQuery,
    ) -> Result<ObjectPage, StoreError> {
        self.list_filtered_objects(vault, query, ObjectFilter::Present).await
    }

    /// Like [`Self::list_objects`], for the objects that match `filter`.
    pub async fn list_filtered_objects(
        &self,
        vault: &VaultId,
        query: &ListQuery,
        mut filter: ObjectFilter,
    ) -> Result<ObjectPage, StoreError> {
        let mut page = ObjectPage::default();
        if query.limit == 0 {
            return Ok(page);
        }
        let connection = &mut *self.begin_index_scan_snapshot().await?;
        // The filter costs two index lookups per file, which most buckets can skip.
        if filter != ObjectFilter::All && !may_have_absent_objects(connection, vault).await? {
            if filter == ObjectFilter::Absent {
                return Ok(page);
            }
            filter = ObjectFilter::All;
        }
        let end = end_of_prefix(&query.prefix);
        let mut from = query.position_after(&query.after).max(query.prefix.clone().into_bytes());
        let batch_rows = if query.delimiter.is_empty() { usize::MAX } else { FIRST_BATCH_ROWS };
        let mut scans = [KeyIndex::Spellings, KeyIndex::Markers, KeyIndex::Names].map(|index| {
            Scan { index, filter, buffer: VecDeque::new(), read_until: Vec::new(), batch_rows }
        });
        for remaining in (0..=query.limit as usize).rev() {
            let [spellings, markers, names] = &mut scans;
            // One more row shows whether there is another page.
            let limit = remaining + 1;
            spellings.seek(connection, vault, (&from, &end), limit).await?;
            markers.seek(connection, vault, (&from, &end), limit).await?;
            // Without this bound, each page of a vault that has only other spellings would scan all remaining names.
            let until = if spellings.buffer.is_empty() { &end } else { &spellings.read_until };
            names.seek(connection, vault, (&from, until), limit).await?;
            let first = scans.iter_mut().filter(|scan| !scan.buffer.is_empty());
            let first = first.min_by(|one, other| one.buffer[0].key.cmp(&other.buffer[0].key));
            let Some(object) = first.and_then(Scan::pop) else { break };
            if remaining == 0 {
                let last_key = page.objects.last().map(|object| &object.key);
                page.next = last_key.max(page.common_prefixes.last()).cloned();
                break;
            }
            from = query.position_after(&object.key);
            match common_prefix(&object.key, &query.prefix, &query.delimiter) {
                Some(prefix) => page.common_prefixes.push(prefix.to_owned()),
                None => page.objects.push(object),
            }
        }
        Ok(page)
    }
}
