//! Vaults whose warm copies may be the last ones. Such a vault keeps its regions and its charge, whatever its settings become.

use super::holds;
use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
    purge::at_risk::assumed_epoch,
};

/// Returns whether a vault has a hold, or renews and has a warm file that has expired and that an edge may still have.
///
/// As for purges, the estimated epoch counts, because no row is marked as expired while the epoch cannot be confirmed.
pub(super) async fn has_last_copies(tx: &mut Tx, vault: &str) -> Result<bool, StoreError> {
    if holds::exist(tx, vault).await? {
        return Ok(true);
    }
    let renews = sqlx::query("SELECT id FROM vaults WHERE id = $1 AND renews <> 0").bind(vault);
    if renews.fetch_optional(&mut **tx).await?.is_none() {
        return Ok(false);
    }
    let epoch = assumed_epoch(tx).await?;
    let mut recoverable = select_warm_rows(tx, vault);
    recoverable.push(with_states!(
        " AND b.state = {blob.expired} AND b.recoverable = 1 AND b.missing = 0"
    ));
    let mut overdue = select_warm_rows(tx, vault);
    overdue.push(with_states!(" AND b.state = {blob.certified} AND b.end_epoch BETWEEN 1 AND "));
    overdue.bind(i64::from(epoch));
    for mut select in [recoverable, overdue] {
        // The order selects the indexes on expiry, so no row is read while nothing has expired.
        select.push(" ORDER BY b.end_epoch LIMIT 1");
        if select.build().fetch_optional(&mut **tx).await?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Starts a statement that selects the rows `b` that a vault's files use and whose blobs it keeps warm.
fn select_warm_rows(tx: &Tx, vault: &str) -> Statement {
    let mut select = Statement::new(tx, "SELECT b.end_epoch FROM blobs b WHERE ");
    // The blob identifies the copy, because a file that was just renamed has no warm entry yet.
    select.push(
        "(SELECT 1 FROM versions r WHERE r.blob = COALESCE(b.split_of, b.id) AND \
         (SELECT w.files > 0 AND f.trashed_at_ms = 0 FROM files f CROSS JOIN warm_blobs w \
         WHERE f.id = r.file AND w.vault = f.vault AND w.blob = SUBSTR(b.content, 1, 32) \
         AND f.vault = ",
    );
    select.bind(vault).push(") LIMIT 1) = 1");
    select
}
