//! Content whose last copy may be in the caches of edges, so that a purge must not erase it.
//!
//! A row of `blobs` is at risk if the live version of a file in a renewing vault uses it, and it is recoverable or its end epoch has
//! passed by the estimate. The estimate counts because no row is marked as expired while the epoch cannot be confirmed.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use wcdn_proto::BlobId;

use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::selected::blob_rows::{
        BLOB_ROWS_CLOSE_SQL, BLOB_ROWS_OPEN_SQL, BLOBS_PER_STATEMENT, HAS_FILE_CLOSE_SQL,
        HAS_FILE_OPEN_SQL, disable_jit,
    },
    now_ms,
    publishing::{
        content_id_upper_bound,
        epoch::saved_clock,
        expiry::parts::IS_USEFUL_SQL,
        live_version::{is_live_version, vault_renews_row},
    },
};

/// SQL that is true if the version `r` is the live one of the file `f`, and its vault `v` renews.
const IS_RENEWING_FILE_SQL: &str = with_states!(concat!(
    " AND f.trashed_at_ms = 0 AND ",
    vault_renews_row!(),
    " AND ",
    is_live_version!()
));

/// Finds the content at risk within one transaction. While nothing has expired, it costs two queries for all of its purges.
#[derive(Debug, Default)]
pub(crate) enum AtRiskContent {
    #[default]
    Unchecked,
    /// No row is recoverable or past its end.
    Nothing,
    /// Some are. `epoch` is the estimated current one, or 0 if that is unknown.
    Possible { epoch: u32 },
}

impl AtRiskContent {
    /// Removes the blobs that are at risk from `ids`, and returns their number. A quilt is at risk if any of its files is.
    pub(crate) async fn spare(
        &mut self,
        tx: &mut Tx,
        ids: &mut Vec<BlobId>,
    ) -> Result<u64, StoreError> {
        if ids.is_empty() {
            return Ok(0);
        }
        let Some(epoch) = self.epoch_if_possible(tx).await? else { return Ok(0) };
        let mut spared = BTreeSet::<Vec<u8>>::new();
        for ids in ids.chunks(BLOBS_PER_STATEMENT) {
            let select = at_risk_statement(tx, ids, epoch).build_scalar::<Vec<u8>>();
            spared.extend(select.fetch_all(&mut **tx).await?);
        }
        ids.retain(|id| !spared.contains(&id.as_bytes()[..]));
        Ok(spared.len() as u64)
    }

    /// Returns those of `ids` that are at risk, and that renewal may still recover from an edge. With `owner`, only that owner's
    /// files count.
    pub(crate) async fn filter_recoverable(
        &mut self,
        tx: &mut Tx,
        ids: &[BlobId],
        owner: Option<&str>,
    ) -> Result<BTreeSet<Vec<u8>>, StoreError> {
        let mut found = BTreeSet::new();
        for ids in ids.chunks(BLOBS_PER_STATEMENT) {
            let Some(epoch) = self.epoch_if_possible(tx).await? else { break };
            let select = recoverable_statement(tx, ids, epoch, owner).build_scalar::<Vec<u8>>();
            found.extend(select.fetch_all(&mut **tx).await?);
        }
        Ok(found)
    }

    /// Returns the name of a vault that has content at risk, unless all such content is known to be missing from every edge.
    pub(crate) async fn find_vault(&mut self, tx: &mut Tx) -> Result<Option<String>, StoreError> {
        let Some(epoch) = self.epoch_if_possible(tx).await? else { return Ok(None) };
        let mut recoverable = select_renewing_vault(tx);
        recoverable.push(with_states!(
            " AND b.state = {blob.expired} AND b.recoverable = 1 AND b.missing = 0"
        ));
        let mut overdue = select_renewing_vault(tx);
        overdue
            .push(with_states!(" AND b.state = {blob.certified} AND b.end_epoch BETWEEN 1 AND "));
        overdue.bind(i64::from(epoch));
        for mut select in [recoverable, overdue] {
            select.push(" LIMIT 1");
            let vault = select.build_scalar::<String>().fetch_optional(&mut **tx).await?;
            if vault.is_some() {
                return Ok(vault);
            }
        }
        Ok(None)
    }

    async fn epoch_if_possible(&mut self, tx: &mut Tx) -> Result<Option<u32>, StoreError> {
        if matches!(self, Self::Unchecked) {
            *self = Self::check(tx).await?;
        }
        Ok(match self {
            Self::Possible { epoch } => Some(*epoch),
            Self::Unchecked | Self::Nothing => None,
        })
    }

    async fn check(tx: &mut Tx) -> Result<Self, StoreError> {
        let epoch = assumed_epoch(tx).await?;
        let select = sqlx::query_scalar(with_states!(
            "SELECT CAST(CASE WHEN (SELECT end_epoch FROM blobs WHERE state = {blob.expired} \
             AND recoverable = 1 ORDER BY end_epoch LIMIT 1) IS NOT NULL \
             OR (SELECT end_epoch FROM blobs WHERE state = {blob.certified} AND end_epoch > 0 \
             ORDER BY end_epoch LIMIT 1) <= $1 THEN 1 ELSE 0 END AS BIGINT)"
        ));
        let is_possible: i64 = select.bind(i64::from(epoch)).fetch_one(&mut **tx).await?;
        if is_possible == 0 {
            return Ok(Self::Nothing);
        }
        disable_jit(tx).await?;
        Ok(Self::Possible { epoch })
    }
}

/// Returns the epoch by which content counts as expired here, or 0 if it is unknown.
pub(crate) async fn assumed_epoch(tx: &mut Tx) -> Result<u32, StoreError> {
    // `EpochClock::estimate` allows for a late epoch change. Here it is safer to assume a punctual one.
    let clock = saved_clock(tx).await?;
    Ok(clock.map_or(0, |clock| clock.epoch_at(now_ms()).max(clock.epoch)))
}

/// Selects those of `ids` that have a row at risk.
pub(crate) fn at_risk_statement(tx: &Tx, ids: &[BlobId], epoch: u32) -> Statement {
    let mut select = select_expired_rows(tx, ids, epoch);
    select.push(HAS_FILE_OPEN_SQL).push(IS_RENEWING_FILE_SQL).push(HAS_FILE_CLOSE_SQL);
    select.push(BLOB_ROWS_CLOSE_SQL).push(" IS NOT NULL");
    select
}

/// The statement of [`AtRiskContent::filter_recoverable`].
pub(crate) fn recoverable_statement(
    tx: &Tx,
    ids: &[BlobId],
    epoch: u32,
    owner: Option<&str>,
) -> Statement {
    let mut select = select_expired_rows(tx, ids, epoch);
    select.push(" AND b.missing = 0 AND ").push(IS_USEFUL_SQL);
    select.push(HAS_FILE_OPEN_SQL).push(IS_RENEWING_FILE_SQL);
    if let Some(owner) = owner {
        select.push(" AND v.owner = ").bind(owner);
    }
    select.push(HAS_FILE_CLOSE_SQL).push(BLOB_ROWS_CLOSE_SQL).push(" IS NOT NULL");
    select
}

/// Starts a statement on `ids`, and opens the subquery for their rows `b` that are recoverable or past their end.
fn select_expired_rows(tx: &Tx, ids: &[BlobId], epoch: u32) -> Statement {
    let mut select = Statement::new(tx, "WITH a (place, behind) AS (VALUES ");
    select.rows(ids, |row, id| {
        row.bind(id.as_bytes().to_vec()).bind(content_id_upper_bound(id));
    });
    select.push(") SELECT a.place FROM a WHERE (SELECT 1").push(BLOB_ROWS_OPEN_SQL);
    // CASE keeps the planner from using the indexes on the state instead of the one on the content.
    select.push(with_states!(
        " AND CASE WHEN b.state = {blob.expired} THEN b.recoverable = 1 \
         ELSE b.state = {blob.certified} AND b.end_epoch BETWEEN 1 AND "
    ));
    select.bind(i64::from(epoch)).push(" END");
    select
}

/// Starts a statement that selects the renewing vaults whose live versions use the rows `b`.
fn select_renewing_vault(tx: &Tx) -> Statement {
    let mut select = Statement::new(
        tx,
        "SELECT v.name FROM blobs b CROSS JOIN versions r CROSS JOIN files f CROSS JOIN vaults v \
         WHERE r.blob = COALESCE(b.split_of, b.id) AND f.id = r.file AND v.id = f.vault",
    );
    select.push(IS_RENEWING_FILE_SQL).push(" AND ").push(IS_USEFUL_SQL);
    select
}
