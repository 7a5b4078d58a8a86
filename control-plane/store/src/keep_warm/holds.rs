//! Holds: entries that keep the last copy of an expired file warm after its name has left a vault's warm set.
//!
//! A name leaves when its file is moved, overwritten or rejected by the allowance, or when a site stops serving it. Whatever the
//! cause, the blob stays in the vault's regions and in its charge until no file needs it for a recovery.
//!
//! A hold is a row of `warm_files` whose name is a prefix and the blob ID. Like a site's files, it is not listed to edges.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::BlobId;

use super::admission::{FileEntry, FileState};
use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
    purge::at_risk::AtRiskContent,
    sql,
};

/// The first byte of a hold's name. File names are UTF-8, so they all sort before it.
const NAME_PREFIX: u8 = 0xFF;

/// Minimum time between two checks of a hold.
const MIN_CHECK_INTERVAL_MS: u64 = 60_000;

/// Returns the name of a blob's hold.
pub(super) fn name_of(blob: &[u8]) -> Vec<u8> {
    [&[NAME_PREFIX], blob].concat()
}

/// Returns the warm blobs of these entries that must stay warm, whatever happens to the entries.
///
/// Only a file of the vault's `owner` starts a hold, so that another tenant with the same blob cannot use up the allowance. A
/// hold then outlasts changes of ownership.
pub(super) async fn find_last_copies(
    tx: &mut Tx,
    owner: &str,
    entries: &BTreeMap<Vec<u8>, FileEntry>,
) -> Result<BTreeSet<Vec<u8>>, StoreError> {
    let mut held = BTreeSet::new();
    let mut named = BTreeSet::new();
    for (name, entry) in entries {
        if matches!(entry.state, FileState::Admitted | FileState::AdmittedFallback) {
            let ids = if name.first() == Some(&NAME_PREFIX) { &mut held } else { &mut named };
            ids.extend(entry.blob_ids().filter_map(|id| BlobId::try_from(id).ok()));
        }
    }
    let mut at_risk = AtRiskContent::default();
    let mut found = at_risk.filter_recoverable(tx, &Vec::from_iter(held), None).await?;
    found.extend(at_risk.filter_recoverable(tx, &Vec::from_iter(named), Some(owner)).await?);
    Ok(found)
}

/// Returns whether a vault has a hold.
pub(super) async fn exist(tx: &mut Tx, vault: &str) -> Result<bool, StoreError> {
    Ok(!list(tx, vault, i64::MAX, 1).await?.is_empty())
}

/// Returns the names of up to `limit` holds that are due for a check.
pub(super) async fn list_due(
    tx: &mut Tx,
    vault: &str,
    now_ms: u64,
    limit: u16,
) -> Result<Vec<Vec<u8>>, StoreError> {
    list(tx, vault, sql(now_ms.saturating_sub(MIN_CHECK_INTERVAL_MS)), limit).await
}

/// Records the time of a check. `names` must not be empty.
pub(super) async fn mark_checked(
    tx: &mut Tx,
    vault: &str,
    names: &[Vec<u8>],
    now_ms: u64,
) -> Result<(), StoreError> {
    let mut update = Statement::new(tx, "UPDATE warm_files SET changed_ms = ");
    update.bind(sql(now_ms)).push(" WHERE vault = ").bind(vault);
    update.push(" AND name > ").bind(vec![NAME_PREFIX]);
    update.push(" AND name IN ").list(names.iter().cloned());
    update.build().execute(&mut **tx).await?;
    Ok(())
}

async fn list(
    tx: &mut Tx,
    vault: &str,
    changed_before_ms: i64,
    limit: u16,
) -> Result<Vec<Vec<u8>>, StoreError> {
    // An equality on the state would select an index that has all of the vault's files.
    let select = sqlx::query_scalar(with_states!(
        "SELECT name FROM warm_files WHERE vault = $1 AND name > $2 AND state <> {warm.removed} \
         AND changed_ms < $3 ORDER BY name LIMIT $4"
    ));
    let select = select.bind(vault).bind(vec![NAME_PREFIX]).bind(changed_before_ms);
    Ok(select.bind(i64::from(limit)).fetch_all(&mut **tx).await?)
}
