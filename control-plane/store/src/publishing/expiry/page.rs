//! The blobs of one end epoch, page by page, and the renewals and warnings that follow from them.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::AnyConnection;
use wcdn_proto::BlobId;

use super::{DAY_MS, ExpiringFiles, UpcomingExpiry};
use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement, states::with_states},
    number,
    publishing::{CORRUPT_BLOB_ERROR, RequestedEpochs, content_id_upper_bound},
};

/// Rows of `blobs` in one page. A page is longer if it would otherwise end inside a quilt.
pub const PAGE_ROWS: u32 = 1_000;

/// The files whose current version is in a range of blobs.
pub struct ExpiryPage {
    rows: Vec<Row>,
    /// The last blob of the range, even if no file uses it. `None` after the last page.
    pub last: Option<BlobId>,
}

/// A blob that is due for renewal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DueRenewal {
    pub blob: BlobId,
    /// The term that the payer asked for.
    pub epochs: u32,
    /// ID of the vault that is billed.
    pub payer: String,
}

/// Files that are close to their expiry.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ExpiryCounts {
    /// Files in vaults that do not renew.
    pub files_expiring: u64,
    /// Files that should have been renewed by now.
    pub renewals_overdue: u64,
}

/// Totals over the pages of one end epoch.
#[derive(Debug)]
pub struct ExpiryTotals {
    pub(super) expiry: UpcomingExpiry,
    /// The renewal of a file that was certified before this time is overdue; 0 if none is.
    overdue_before_ms: u64,
    /// Files to warn about, by vault ID.
    pub(super) vaults: BTreeMap<String, ExpiringFiles>,
    pub counts: ExpiryCounts,
}

from_row! {
    struct Row {
        content: Vec<u8>,
        epochs: i64,
        spool: String,
        certified_at_ms: i64,
        vault: String,
        vault_name: String,
        renews: i64,
        files: i64,
    }
}

impl Store {
    /// Reads the next page of certified blobs that end at `epoch`; 0 selects links whose end is unknown.
    pub async fn expiry_page(
        &self,
        epoch: u32,
        after: Option<&BlobId>,
        rows: u32,
    ) -> Result<ExpiryPage, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let start = after.map(content_id_upper_bound).unwrap_or_default();
        let select = contents_statement(&tx, epoch, &start, rows);
        let contents: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut *tx).await?;
        let last = contents
            .last()
            .map(|content| content_blob_id(content).ok_or(CORRUPT_BLOB_ERROR))
            .transpose()?;
        let rows = match &last {
            Some(last) => {
                file_counts_statement(&tx, epoch, &start, last)
                    .build_as()
                    .fetch_all(&mut *tx)
                    .await?
            }
            None => Vec::new(),
        };
        tx.rollback().await?;
        Ok(ExpiryPage { rows, last })
    }
}

impl ExpiryPage {
    /// Lists each blob with a file in a vault that renews. Of those vaults, the one that asked for the longest term pays.
    pub fn renewals(&self, default_epochs: u32) -> Vec<DueRenewal> {
        let mut longest = BTreeMap::new();
        // A row with spooled bytes is being stored again already.
        for row in self.rows.iter().filter(|row| row.renews != 0 && row.spool.is_empty()) {
            let Some(blob) = content_blob_id(&row.content) else { continue };
            let term =
                (RequestedEpochs(row.epochs).longest_with_default(default_epochs), &row.vault);
            let entry = longest.entry(blob).or_insert(term);
            *entry = term.max(*entry);
        }
        let to_renewal = |(blob, (epochs, payer)): (_, (_, &String))| DueRenewal {
            blob,
            epochs,
            payer: payer.clone(),
        };
        longest.into_iter().map(to_renewal).collect()
    }

    /// Lists the other vaults that could pay for a renewal, each with its own term. The longest comes last.
    pub fn other_payers(
        &self,
        renewal: &DueRenewal,
        default_epochs: u32,
    ) -> BTreeSet<(u32, String)> {
        let can_pay = |row: &&Row| {
            row.renews != 0
                && row.vault != renewal.payer
                && content_blob_id(&row.content) == Some(renewal.blob)
        };
        let term = |row: &Row| RequestedEpochs(row.epochs).longest_with_default(default_epochs);
        self.rows.iter().filter(can_pay).map(|row| (term(row), row.vault.clone())).collect()
    }
}

impl ExpiryTotals {
    pub fn new(expiry: UpcomingExpiry, overdue_before_ms: u64) -> Self {
        Self { expiry, overdue_before_ms, vaults: BTreeMap::new(), counts: ExpiryCounts::default() }
    }

    /// Counts the files of a page.
    pub fn add(&mut self, page: &ExpiryPage) {
        let UpcomingExpiry { at_ms, days, .. } = self.expiry;
        let warning_at_ms = at_ms.saturating_sub(u64::from(days) * DAY_MS);
        for row in &page.rows {
            let (files, certified_at_ms, renews) =
                (number(row.files), number(row.certified_at_ms), row.renews != 0);
            if renews && certified_at_ms < self.overdue_before_ms {
                self.counts.renewals_overdue += files;
            }
            // The owner of a file that was stored for less than the warning period expects it to expire.
            if certified_at_ms >= warning_at_ms {
                continue;
            }
            if !renews {
                self.counts.files_expiring += files;
            }
            if !renews || days == 1 {
                let empty = || ExpiringFiles { vault: row.vault_name.clone(), files: 0 };
                self.vaults.entry(row.vault.clone()).or_insert_with(empty).files += files;
            }
        }
    }
}

fn content_blob_id(content: &[u8]) -> Option<BlobId> {
    content.first_chunk().copied().map(BlobId::from_bytes)
}

/// Selects the next contents of an epoch. Only `blobs_expiry` has this order, so the planner cannot choose `blobs_content`.
pub(super) fn contents_statement(
    conn: &AnyConnection,
    epoch: u32,
    start: &[u8],
    rows: u32,
) -> Statement {
    let mut select = Statement::new(
        conn,
        with_states!("SELECT content FROM blobs WHERE state = {blob.certified} AND "),
    );
    if conn.backend_name() == "SQLite" {
        select
            .push("end_epoch = ")
            .bind(i64::from(epoch))
            .push(" AND content > ")
            .bind(start.to_vec());
    } else {
        select
            .push("(end_epoch, content) > (")
            .bind(i64::from(epoch))
            .push(", ")
            .bind(start.to_vec());
        select.push(") AND end_epoch <= ").bind(i64::from(epoch));
    }
    select.push(" ORDER BY end_epoch, content LIMIT ").bind(i64::from(rows));
    select
}

/// Counts the files of each vault for each row of `blobs` up to `last`.
pub(super) fn file_counts_statement(
    conn: &AnyConnection,
    epoch: u32,
    start: &[u8],
    last: &BlobId,
) -> Statement {
    let mut select = Statement::new(
        conn,
        // An older row that several vaults share has the longest term of them all.
        with_states!(
            "SELECT b.content, CASE WHEN b.vault = '' AND EXISTS (SELECT 1 FROM versions s \
             CROSS JOIN files g WHERE s.blob = b.id AND g.id = s.file AND g.vault <> v.id) \
             THEN v.epochs ELSE b.epochs END AS epochs, b.spool, b.certified_at_ms, v.id AS vault, \
             v.name AS vault_name, v.renews, COUNT(*) AS files FROM blobs b CROSS JOIN versions r \
             CROSS JOIN files f CROSS JOIN vaults v WHERE r.blob = b.id AND f.id = r.file \
             AND f.current = r.number AND f.trashed_at_ms = 0 AND v.id = f.vault \
             AND b.state = {blob.certified} AND b.end_epoch = "
        ),
    );
    select.bind(i64::from(epoch)).push(" AND b.content > ").bind(start.to_vec());
    select.push(" AND b.content < ").bind(content_id_upper_bound(last));
    select.push(" GROUP BY b.id, v.id");
    select
}
