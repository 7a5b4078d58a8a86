//! The rule that no change destroys the last stored copy of a file outside the trash as a side effect.
//!
//! A version is stored if it is on Walrus, or if it has expired and renewal may still recover it from an edge. The spool does not
//! count. Where the copy can be kept, the change succeeds: S3 does not prune the newest stored version, purges skip its blob
//! (`purge::at_risk`), and the warm set holds it (`keep_warm::holds`). [`check`] rejects the remaining changes unless they are forced.

use super::model::{File, FileRefused};
use crate::{
    StoreError, Tx,
    audit::author::Author,
    db::{row::from_row, states::with_states},
    purge::at_risk::assumed_epoch,
    vaults::model::VaultId,
};

/// SQL that is true if the row `b` of `blobs` is stored. Use it inside `with_states!`.
macro_rules! is_stored {
    () => {
        "(b.state = {blob.certified} \
         OR (b.state = {blob.expired} AND b.recoverable = 1 AND b.missing = 0))"
    };
}
pub(crate) use is_stored;

/// A change that may be unable to keep a file's last stored copy.
#[derive(Debug, Clone, Copy)]
pub(super) enum Change<'a> {
    DeleteVersion(u32),
    RollBackTo(u32),
    MoveTo(&'a VaultId),
}

from_row! {
    struct StoredRow {
        number: i64,
        is_expired: i64,
        end_epoch: i64,
    }
}

from_row! {
    struct VaultRow {
        owner: String,
        renews: i64,
        is_warm: i64,
    }
}

/// Decides whether `author` may make a change. Call it before the change, with the lock of the file's vault.
pub(super) async fn check(
    tx: &mut Tx,
    file: &File,
    change: Change<'_>,
    author: &Author,
) -> Result<Result<(), FileRefused>, StoreError> {
    if author.is_forced() || file.trashed_at_ms > 0 {
        return Ok(Ok(()));
    }
    let loss = match change {
        Change::DeleteVersion(number) => loss_by_deletion(tx, file, number).await?,
        Change::RollBackTo(number) => loss_by_rollback(tx, file, number).await?,
        Change::MoveTo(vault) => loss_by_move(tx, file, vault).await?,
    };
    let Some(loss) = loss else { return Ok(Ok(())) };
    Ok(Err(FileRefused::LastCopy(format!("{loss}, or use --force (REST: force=true)"))))
}

async fn loss_by_deletion(
    tx: &mut Tx,
    file: &File,
    number: u32,
) -> Result<Option<String>, StoreError> {
    let current = file.current.number;
    if newest_stored(tx, file, current, Some(number)).await?.is_some() {
        return Ok(None);
    }
    let stored = newest_stored(tx, file, number, None).await?;
    Ok(stored.filter(|it| it.number == i64::from(number)).map(|_| {
        format!(
            "version {number} is the file's last stored copy, because the current version {current} is \
             not on Walrus; wait until a new version is certified"
        )
    }))
}

/// Versions after the current one are not renewed.
async fn loss_by_rollback(
    tx: &mut Tx,
    file: &File,
    number: u32,
) -> Result<Option<String>, StoreError> {
    if newest_stored(tx, file, number, None).await?.is_some() {
        return Ok(None);
    }
    let Some(stored) = newest_stored(tx, file, file.current.number, None).await? else {
        return Ok(None);
    };
    let renews = load_vault(tx, &file.vault).await?.is_some_and(|vault| vault.renews != 0);
    Ok(renews.then(|| {
        format!(
            "version {number} is not on Walrus, so the rollback would stop the renewal of version {}, the \
             file's last stored copy; upload the content of version {number} again",
            stored.number
        )
    }))
}

async fn loss_by_move(
    tx: &mut Tx,
    file: &File,
    destination: &VaultId,
) -> Result<Option<String>, StoreError> {
    let Some(stored) = newest_stored(tx, file, file.current.number, None).await? else {
        return Ok(None);
    };
    let epoch = i64::from(assumed_epoch(tx).await?);
    if stored.is_expired == 0 && !(1..=epoch).contains(&stored.end_epoch) {
        return Ok(None);
    }
    let from = load_vault(tx, &file.vault).await?.filter(|vault| vault.renews != 0);
    let to = load_vault(tx, destination).await?;
    let reason = match from.zip(to) {
        Some((_, to)) if to.renews == 0 => "the destination vault does not renew",
        // A held copy counts against the allowance of its former vault, whose owner must not pay for another's file.
        Some((from, to)) if from.is_warm != 0 && from.owner != to.owner => {
            "its warm copy cannot move to another owner"
        }
        _ => return Ok(None),
    };
    Ok(Some(format!(
        "the file has expired on Walrus, so edges have its last copy, and {reason}; wait until the file \
         is renewed"
    )))
}

/// Returns the newest stored version up to the number `last`, other than `except`.
async fn newest_stored(
    tx: &mut Tx,
    file: &File,
    last: u32,
    except: Option<u32>,
) -> Result<Option<StoredRow>, StoreError> {
    let select = sqlx::query_as(with_states!(concat!(
        "SELECT r.number, b.end_epoch, \
         CAST(CASE WHEN b.state = {blob.expired} THEN 1 ELSE 0 END AS BIGINT) AS is_expired \
         FROM versions r CROSS JOIN blobs b WHERE r.file = $1 AND r.number <= $2 \
         AND r.number <> $3 AND b.id = r.blob AND ",
        is_stored!(),
        " ORDER BY r.number DESC LIMIT 1"
    )));
    let select = select.bind(file.id.as_str()).bind(i64::from(last));
    Ok(select.bind(except.map_or(0, i64::from)).fetch_optional(&mut **tx).await?)
}

async fn load_vault(tx: &mut Tx, id: &VaultId) -> Result<Option<VaultRow>, StoreError> {
    let select = sqlx::query_as(
        "SELECT v.owner, v.renews, (SELECT COUNT(*) FROM warm_vaults w WHERE w.vault = v.id \
         AND w.blob_bytes > 0) AS is_warm FROM vaults v WHERE v.id = $1",
    );
    Ok(select.bind(id.as_str()).fetch_optional(&mut **tx).await?)
}

#[cfg(test)]
mod tests;
