//! The blobs of one end epoch, page by page.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use serde::{Deserialize, Serialize};
use sqlx::AnyConnection;
use wcdn_proto::{BlobId, ContentId};

use super::blob::{Audience, Holder, PrivatePlainFiles, RenewalProblem, StoredBlob, StoredLength};
use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement, states::with_states},
    files::served::is_served_by_id,
    number,
    publishing::{
        CORRUPT_BLOB_ERROR,
        blob_key::BlobKey,
        content_id_upper_bound,
        expiry::parts::IS_USEFUL_SQL,
        live_version::{imported_object, is_live_version, vault_renews_row},
        plain_text::{is_private_plain, is_secret_vault},
        term::renewal_term,
    },
};

/// Rows of `blobs` in one page. A page is longer if it would otherwise end inside a quilt.
pub const PAGE_ROWS: u32 = 1_000;

/// Files of a vault that are searched for later quilts. A larger vault can fill its quilts within each epoch.
const MAX_SEARCHED_FILES: i64 = 20_000;

/// The blobs that share an end epoch. Cohorts sort by urgency.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Cohort {
    /// Blobs that expired at this epoch and keep their names: those that were meant to renew, and imports.
    Recoverable(u32),
    /// Certified blobs that end at this epoch. 0 stands for links whose end is unknown.
    Certified(u32),
}

/// The files whose live version (see `is_live_version!`) is in a range of blobs.
pub struct ExpiryPage {
    rows: Vec<Row>,
    /// The last blob of the range, even if no file uses it. `None` after the last page.
    pub last: Option<BlobId>,
}

from_row! {
    struct Row {
        content: Vec<u8>,
        length: i64,
        walrus_length: i64,
        epochs: i64,
        own_epochs: Option<i64>,
        vault_epochs: i64,
        certified_at_ms: i64,
        renewal_problem: String,
        renewal_failed_ms: i64,
        renewal_retry_ms: i64,
        vault: String,
        vault_name: String,
        owner: String,
        backend: String,
        renews: i64,
        repacks: i64,
        is_uploaded: i64,
        is_imported: i64,
        imported_object: String,
        /// The number of files outside the trash.
        files: i64,
        is_live_site: i64,
        audience: i64,
        is_blocked: i64,
        is_pinned: i64,
        split_of: Option<Vec<u8>>,
        /// Whether an earlier part of the same file is in the cohort, and has a problem if this one has.
        is_later_part: i64,
        /// The key of the whole file's row, if a renewal must encrypt it.
        plain_row: Option<Vec<u8>>,
        /// Whether the vault is secret, and its versions with this row have no key.
        is_exposed: i64,
        encryption_problem: String,
    }
}

impl Cohort {
    pub fn end_epoch(self) -> u32 {
        match self {
            Self::Recoverable(epoch) | Self::Certified(epoch) => epoch,
        }
    }

    pub fn is_expired(self) -> bool {
        matches!(self, Self::Recoverable(_))
    }

    /// Returns the SQL condition on `blobs b` that matches the partial index of this kind of cohort.
    fn condition(self) -> &'static str {
        match self {
            Self::Recoverable(_) => with_states!("b.state = {blob.expired} AND b.recoverable = 1"),
            Self::Certified(_) => with_states!("b.state = {blob.certified}"),
        }
    }
}

impl Store {
    /// Lists the cohorts that have blobs, the most urgent first.
    pub async fn list_cohorts(&self) -> Result<Vec<Cohort>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut cohorts = Vec::new();
        let kinds: [fn(u32) -> Cohort; 2] = [Cohort::Recoverable, Cohort::Certified];
        for kind in kinds {
            let mut after = -1_i64;
            // One index lookup for each epoch. DISTINCT would read every blob.
            loop {
                let mut select =
                    Statement::new(&connection, "SELECT end_epoch FROM blobs b WHERE ");
                select.push(kind(0).condition()).push(" AND end_epoch > ").bind(after);
                select.push(" ORDER BY end_epoch LIMIT 1");
                let next = select.build_scalar::<i64>().fetch_optional(&mut *connection).await?;
                let Some(next) = next else { break };
                cohorts.push(kind(u32::try_from(next).map_err(|_| CORRUPT_BLOB_ERROR)?));
                after = next;
            }
        }
        Ok(cohorts)
    }

    /// Reads the next page of a cohort.
    pub async fn expiry_page(
        &self,
        cohort: Cohort,
        after: Option<&BlobId>,
        rows: u32,
    ) -> Result<ExpiryPage, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let start = after.map(content_id_upper_bound).unwrap_or_default();
        let select = contents_statement(&tx, cohort, &start, rows);
        let contents: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut *tx).await?;
        let last = contents
            .last()
            .map(|content| content_blob_id(content).ok_or(CORRUPT_BLOB_ERROR))
            .transpose()?;
        let rows = match &last {
            Some(last) => {
                let select = file_counts_statement(&tx, cohort, &start, last);
                select.build_as().fetch_all(&mut *tx).await?
            }
            None => Vec::new(),
        };
        tx.rollback().await?;
        Ok(ExpiryPage { rows, last })
    }

    /// Reads one quilt of a cohort, unless it holds no live version.
    pub async fn stored_quilt(
        &self,
        cohort: Cohort,
        quilt: &BlobId,
        default_epochs: u32,
    ) -> Result<Option<StoredBlob>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let select = file_counts_statement(&tx, cohort, quilt.as_bytes(), quilt);
        let rows = select.build_as().fetch_all(&mut *tx).await?;
        tx.rollback().await?;
        Ok(ExpiryPage { rows, last: None }.blobs(default_epochs).pop())
    }

    /// Reads the parts of a split file that are in a cohort.
    pub async fn expiring_parts(
        &self,
        cohort: Cohort,
        file: BlobKey,
    ) -> Result<ExpiryPage, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let mut select = begin_file_counts(&tx, cohort);
        // Other vaults with the same blobs can pay too.
        select.push(" AND b.content IN (SELECT p.content FROM blobs p WHERE p.split_of = ");
        select.bind(file.to_vec()).push(") GROUP BY b.id, v.id");
        let rows = select.build_as().fetch_all(&mut *tx).await?;
        tx.rollback().await?;
        Ok(ExpiryPage { rows, last: None })
    }

    /// Lists the certified quilts of a vault that end after `end_epoch`, the earliest first. In a large vault, it finds only some.
    pub async fn later_quilts(
        &self,
        vault: &str,
        end_epoch: u32,
    ) -> Result<Vec<(Cohort, BlobId)>, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        // The CASE keeps the planner from starting with an index of all blobs.
        let rows: Vec<(i64, Vec<u8>)> = sqlx::query_as(with_states!(concat!(
            "SELECT b.end_epoch, b.content FROM (SELECT s.id, s.current FROM files s \
             WHERE s.vault = $1 AND s.trashed_at_ms = 0 ORDER BY s.name LIMIT $2) f \
             CROSS JOIN versions r CROSS JOIN blobs b WHERE r.file = f.id AND r.number = \
             (SELECT s.number FROM versions s CROSS JOIN blobs b \
             WHERE s.file = f.id AND s.number <= f.current AND b.id = s.blob AND ",
            is_served_by_id!(),
            " ORDER BY s.number DESC LIMIT 1) \
             AND b.id = r.blob AND CASE WHEN b.state = {blob.certified} AND b.end_epoch > $3 \
             AND LENGTH(b.content) > 32 THEN 1 ELSE 0 END = 1"
        )))
        .bind(vault)
        .bind(MAX_SEARCHED_FILES)
        .bind(i64::from(end_epoch))
        .fetch_all(&mut *tx)
        .await?;
        tx.rollback().await?;
        let mut quilts = BTreeSet::new();
        for (end_epoch, content) in rows {
            let cohort =
                Cohort::Certified(u32::try_from(end_epoch).map_err(|_| CORRUPT_BLOB_ERROR)?);
            quilts.insert((cohort, content_blob_id(&content).ok_or(CORRUPT_BLOB_ERROR)?));
        }
        Ok(quilts.into_iter().collect())
    }
}

impl ExpiryPage {
    /// Groups the files by blob, in ID order. `default_epochs` is the term of vaults that set none.
    pub fn blobs(&self, default_epochs: u32) -> Vec<StoredBlob> {
        let mut rows_by_blob = BTreeMap::<BlobId, Vec<&Row>>::new();
        for row in &self.rows {
            if let Some(id) = content_blob_id(&row.content) {
                rows_by_blob.entry(id).or_default().push(row);
            }
        }
        let to_blob = |(id, rows): (BlobId, Vec<&Row>)| StoredBlob {
            id,
            length: rows.iter().map(|row| row.length()).max().unwrap_or(StoredLength::Exact(0)),
            holders: holders(&rows, default_epochs),
            file_sizes: file_sizes(&rows),
            is_exclusive: rows.iter().all(|row| row.is_uploaded != 0 && row.vault == rows[0].vault),
            is_live_site: rows.iter().any(|row| row.is_live_site != 0),
            is_pinned: rows.iter().any(|row| row.is_pinned != 0),
            is_blocked: rows.iter().any(|row| row.is_blocked != 0),
            audience: rows.iter().map(|row| row.audience()).max().unwrap_or(Audience::Unpublished),
            certified_at_ms: rows.iter().map(|row| number(row.certified_at_ms)).min().unwrap_or(0),
            is_imported: rows.iter().any(|row| row.is_imported != 0),
            imported_object: rows.iter().find_map(|row| row.imported_object.parse().ok()),
            problem: rows.iter().find_map(|row| row.problem()).unwrap_or_default(),
        };
        rows_by_blob.into_iter().map(to_blob).filter(|blob| !blob.holders.is_empty()).collect()
    }

    /// Maps each blob that is a part to the row of one of its files.
    pub fn split_files(&self) -> BTreeMap<BlobId, BlobKey> {
        let to_entry =
            |row: &Row| content_blob_id(&row.content).zip(BlobKey::parse(row.split_of.as_deref()?));
        self.rows.iter().filter_map(to_entry).collect()
    }

    /// Returns the blobs that have a file in a vault that renews.
    pub fn renewals(&self, default_epochs: u32) -> Vec<StoredBlob> {
        let mut blobs = self.blobs(default_epochs);
        blobs.retain(|blob| blob.payers().next().is_some());
        blobs
    }
}

impl Row {
    fn length(&self) -> StoredLength {
        match ContentId::try_from(&self.content[..]) {
            _ if self.walrus_length > 0 => StoredLength::Exact(number(self.walrus_length)),
            Ok(ContentId::Patch(patch)) => {
                let columns = patch.end().saturating_sub(patch.start()).max(1);
                StoredLength::QuiltColumn(number(self.length).div_ceil(columns.into()))
            }
            Ok(ContentId::Blob(_)) | Err(_) => StoredLength::Exact(number(self.length)),
        }
    }

    fn audience(&self) -> Audience {
        match self.audience {
            0 => Audience::Unpublished,
            1 => Audience::Protected,
            _ => Audience::Public,
        }
    }

    fn problem(&self) -> Option<RenewalProblem> {
        (!self.renewal_problem.is_empty()).then(|| RenewalProblem {
            message: self.renewal_problem.clone(),
            failed_at_ms: number(self.renewal_failed_ms),
            retry_at_ms: number(self.renewal_retry_ms),
        })
    }
}

/// Sums the rows of one blob by vault, in the order of [`StoredBlob::holders`].
fn holders(rows: &[&Row], default_epochs: u32) -> Vec<Holder> {
    let mut by_vault = BTreeMap::new();
    for row in rows.iter().filter(|row| row.files > 0) {
        let holder = by_vault.entry(Reverse(&row.vault)).or_insert_with(|| Holder {
            vault: row.vault.clone(),
            vault_name: row.vault_name.clone(),
            owner: row.owner.clone(),
            renews: false,
            repacks: row.repacks != 0,
            is_remote: !row.backend.is_empty(),
            epochs: 0,
            files: 0,
            plain: None,
            plain_imports: 0,
        });
        let epochs = renewal_term(row.own_epochs, row.epochs, row.vault_epochs, default_epochs);
        holder.epochs = holder.epochs.max(epochs);
        holder.renews |= row.renews != 0;
        let files = if row.is_later_part == 0 { number(row.files) } else { 0 };
        holder.files += files;
        if row.is_exposed != 0 && row.is_uploaded == 0 && row.renews != 0 {
            holder.plain_imports += files;
        }
        if let Some(key) = row.plain_row.as_deref().and_then(BlobKey::parse) {
            let problem = row.encryption_problem.clone();
            holder.plain.get_or_insert(PrivatePlainFiles { row: key, files: 0, problem }).files +=
                files;
        }
    }
    let mut holders: Vec<Holder> = by_vault.into_values().collect();
    holders.sort_by_key(|holder| Reverse((holder.renews, holder.epochs)));
    holders
}

/// Returns the size of each patch among the rows of one blob.
fn file_sizes(rows: &[&Row]) -> Vec<u64> {
    let patches = rows.iter().filter(|row| row.content.len() > size_of::<BlobId>());
    let sizes = patches.map(|row| (&row.content, number(row.length)));
    BTreeMap::from_iter(sizes).into_values().collect()
}

fn content_blob_id(content: &[u8]) -> Option<BlobId> {
    content.first_chunk().copied().map(BlobId::from_bytes)
}

/// Selects the next contents of a cohort. Only its partial index has this order, so the planner cannot choose `blobs_content`.
pub(super) fn contents_statement(
    conn: &AnyConnection,
    cohort: Cohort,
    start: &[u8],
    rows: u32,
) -> Statement {
    let epoch = i64::from(cohort.end_epoch());
    let mut select = Statement::new(conn, "SELECT content FROM blobs b WHERE ");
    select.push(cohort.condition());
    if conn.backend_name() == "SQLite" {
        select.push(" AND end_epoch = ").bind(epoch).push(" AND content > ").bind(start.to_vec());
    } else {
        select.push(" AND (end_epoch, content) > (").bind(epoch).push(", ").bind(start.to_vec());
        select.push(") AND end_epoch <= ").bind(epoch);
    }
    select.push(" ORDER BY end_epoch, content LIMIT ").bind(i64::from(rows));
    select
}

/// Counts the files of each vault for each row of `blobs` up to `last`. A row that only the trash uses has none, but a repack keeps it.
pub(super) fn file_counts_statement(
    conn: &AnyConnection,
    cohort: Cohort,
    start: &[u8],
    last: &BlobId,
) -> Statement {
    let mut select = begin_file_counts(conn, cohort);
    select.push(" AND b.content > ").bind(start.to_vec());
    select.push(" AND b.content < ").bind(content_id_upper_bound(last));
    select.push(" GROUP BY b.id, v.id");
    select
}

/// Starts a statement that returns a [`Row`] for each row `b` of a cohort and each vault `v`, once it is grouped by them.
fn begin_file_counts(conn: &AnyConnection, cohort: Cohort) -> Statement {
    let mut select = Statement::new(
        conn,
        // An older row that several vaults share has the longest term of them all. Only names with a deploy's hash prefix
        // can belong to a site.
        "SELECT b.content, b.length, b.walrus_length, CASE WHEN b.vault = '' AND EXISTS (SELECT 1 \
         FROM versions s CROSS JOIN files g WHERE s.blob = b.id AND g.id = s.file AND g.vault <> v.id) \
         THEN v.epochs ELSE b.epochs END AS epochs, v.epochs AS vault_epochs, b.split_of, \
         CASE WHEN b.split_of IS NULL THEN b.own_epochs \
         ELSE (SELECT w.own_epochs FROM blobs w WHERE w.id = b.split_of) END AS own_epochs, \
         CAST(CASE WHEN b.split_of IS NULL THEN 0 ELSE COALESCE((SELECT 1 FROM blobs p \
         WHERE p.split_of = b.split_of AND p.split_offset < b.split_offset AND p.missing >= b.missing \
         AND p.end_epoch = b.end_epoch AND (p.renewal_problem = '') = (b.renewal_problem = '') \
         ORDER BY p.split_offset DESC LIMIT 1), 0) END AS BIGINT) AS is_later_part, \
         b.certified_at_ms, b.renewal_problem, \
         b.renewal_failed_ms, b.renewal_retry_ms, v.id AS vault, v.name AS vault_name, v.owner, \
         v.backend, v.repacks, b.encryption_problem, \
         CAST(CASE WHEN LENGTH(b.digest) > 0 THEN 1 ELSE 0 END AS BIGINT) AS is_uploaded, \
         CAST(MAX(CASE WHEN LENGTH(b.content) = 32 THEN 0 ELSE (SELECT COUNT(*) FROM pins k \
         WHERE k.content = SUBSTR(b.content, 1, 32)) END) AS BIGINT) AS is_pinned, \
         CAST(MAX(CASE WHEN LENGTH(b.content) = 32 THEN 0 ELSE (SELECT COUNT(*) FROM blocks k \
         WHERE k.content = SUBSTR(b.content, 1, 32)) END) AS BIGINT) AS is_blocked, \
         CAST(MAX(CASE WHEN LENGTH(b.content) > 32 AND SUBSTR(f.folded, 17, 1) = '/' \
         THEN COALESCE((SELECT MAX(CASE WHEN p.protected = 0 AND p.has_passwords = 0 THEN 2 ELSE 1 END) \
         FROM deploy_files d CROSS JOIN deploys p WHERE d.name = f.name AND p.id = d.deploy \
         AND p.vault = f.vault AND p.preview = 0 AND p.published_at_ms > 0), 0) \
         ELSE 0 END) AS BIGINT) AS audience, \
         COUNT(CASE WHEN f.trashed_at_ms = 0 THEN 1 END) AS files, \
         CAST(MAX(CASE WHEN f.trashed_at_ms > 0 THEN 0 \
         WHEN v.repacks <> 0 AND LENGTH(b.content) > 32 \
         AND (SELECT t.live FROM sites t WHERE t.vault = f.vault LIMIT 1) <> '' THEN 1 \
         WHEN SUBSTR(f.folded, 17, 1) = '/' \
         AND EXISTS (SELECT 1 FROM sites t CROSS JOIN deploy_files d WHERE t.vault = f.vault \
         AND d.name = f.name AND d.deploy = t.live) THEN 1 ELSE 0 END) AS BIGINT) AS is_live_site, ",
    );
    select.push(with_states!(concat!(
        imported_object!(),
        " AS imported_object, CAST(CASE WHEN LENGTH(b.digest) = 0 AND b.publisher = '' \
         THEN 1 ELSE 0 END AS BIGINT) AS is_imported, CAST(CASE WHEN ",
        vault_renews_row!(),
        " THEN 1 ELSE 0 END AS BIGINT) AS renews, CAST(CASE WHEN ",
        is_secret_vault!("v"),
        " AND COUNT(r.key_id) = 0 AND b.length > 0 THEN 1 ELSE 0 END AS BIGINT) AS is_exposed, CASE WHEN ",
        // The first test spares most rows the subquery.
        is_secret_vault!("v"),
        " AND COUNT(r.key_id) = 0 AND ",
        is_private_plain!(),
        " THEN COALESCE(b.split_of, b.id) END AS plain_row \
         FROM blobs b CROSS JOIN versions r CROSS JOIN files f CROSS JOIN vaults v \
         WHERE r.blob = COALESCE(b.split_of, b.id) AND f.id = r.file AND v.id = f.vault AND "
    )));
    select.push(with_states!(is_live_version!())).push(" AND ");
    select.push(cohort.condition()).push(" AND b.end_epoch = ").bind(i64::from(cohort.end_epoch()));
    select.push(" AND ").push(IS_USEFUL_SQL);
    select
}
