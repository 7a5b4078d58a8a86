//! Whether the content of a version is gone from Walrus.

use super::model::FileId;
use crate::{
    StoreError, Tx,
    db::states::with_states,
    now_ms,
    publishing::epoch::{confirmed_epoch, saved_clock},
};

/// Returns whether a version has expired, even if the expiry job has not marked it yet. One that is being stored again has not.
pub(crate) async fn has_version_expired(
    tx: &mut Tx,
    file: &FileId,
    number: u32,
) -> Result<bool, StoreError> {
    let epoch = confirmed_epoch(tx).await?;
    ends_by(tx, file, number, epoch).await
}

/// Like [`has_version_expired`], by the estimated epoch. A rollback must not stop the renewal of a working version on that risk.
pub(super) async fn may_version_have_expired(
    tx: &mut Tx,
    file: &FileId,
    number: u32,
) -> Result<bool, StoreError> {
    let epoch = saved_clock(tx).await?.map_or(0, |clock| clock.estimate(now_ms()));
    ends_by(tx, file, number, epoch).await
}

async fn ends_by(tx: &mut Tx, file: &FileId, number: u32, epoch: u32) -> Result<bool, StoreError> {
    let select = sqlx::query(with_states!(
        "SELECT r.number FROM versions r JOIN blobs b ON b.id = r.blob WHERE r.file = $1 AND r.number = $2 \
         AND (b.state = {blob.expired} \
         OR (b.state = {blob.certified} AND b.spool = '' AND b.end_epoch BETWEEN 1 AND $3))"
    ));
    let select = select.bind(file.as_str()).bind(i64::from(number)).bind(i64::from(epoch));
    Ok(select.fetch_optional(&mut **tx).await?.is_some())
}

/// Returns whether renewal can store a file's expired current version again. Bytes that only the trash had at their expiry are never
/// recoverable.
pub(super) async fn is_recoverable(tx: &mut Tx, file: &FileId) -> Result<bool, StoreError> {
    let select = sqlx::query(with_states!(
        "SELECT f.id FROM files f CROSS JOIN vaults v CROSS JOIN versions r CROSS JOIN blobs b \
         WHERE f.id = $1 AND v.id = f.vault AND v.renews <> 0 AND r.file = f.id AND r.number = f.current \
         AND b.id = r.blob AND b.state = {blob.expired} AND b.recoverable = 1 AND b.missing = 0"
    ));
    Ok(select.bind(file.as_str()).fetch_optional(&mut **tx).await?.is_some())
}

#[cfg(test)]
mod tests {
    use crate::{
        files::FileRefused,
        publishing::epoch::{EpochClock, SavedEpoch},
        testing::{Backend, StoreExt as _, add_file, add_vault, author, on_both},
    };

    on_both!(a_version_past_the_confirmed_epoch_is_rejected_until_it_is_uploaded_again);

    async fn a_version_past_the_confirmed_epoch_is_rejected_until_it_is_uploaded_again(
        on: Backend,
    ) {
        let (_fresh, store) = on.store().await;
        let by = author("test");
        let vault = add_vault(&store, "notes").await;
        let file = add_file(&store, &vault, "a", 1).await;
        store.run("UPDATE blobs SET state = 3, spool = '', end_epoch = 9").await;
        add_file(&store, &vault, "a", 2).await;
        let save_confirmed_epoch = async |confirmed_epoch| {
            // The estimated epoch is far ahead, and affects only rollbacks.
            let clock = EpochClock { confirmed_epoch, ..EpochClock::without_schedule(50, 1, 1) };
            store.save_epoch("test", &SavedEpoch { clock, committee: Vec::new() }).await.unwrap();
        };

        store.set_current_version(&file, 1, &by).await.unwrap().unwrap();
        save_confirmed_epoch(8).await;
        let expired = FileRefused::Expired { number: 1 };
        assert_eq!(store.set_current_version(&file, 1, &by).await.unwrap().unwrap_err(), expired);
        for is_trashed in [true, false, true] {
            store.set_trashed(&file, is_trashed, &by).await.unwrap().unwrap();
        }

        save_confirmed_epoch(9).await;
        assert_eq!(store.set_trashed(&file, false, &by).await.unwrap().unwrap_err(), expired);
        assert_eq!(store.set_current_version(&file, 1, &by).await.unwrap().unwrap_err(), expired);

        add_file(&store, &vault, "same bytes", 1).await;
        store.set_trashed(&file, false, &by).await.unwrap().unwrap();
    }
}
