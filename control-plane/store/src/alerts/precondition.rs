//! Preconditions of writes to alert rules and channels.
//!
//! A revision is a hash of the stored settings, so it also changes when a control plane of an earlier version writes them.

use wcdn_proto::pb::admin::v1::AlertPrecondition;

use crate::{StoreError, Tx};

/// Advisory lock ("wcdnalrt") that serializes writes to rules and channels. A row lock cannot cover a name that has no row.
const SETTINGS_LOCK_KEY: i64 = 0x7763_646e_616c_7274;

/// The reason that a write to a rule or a channel changed nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AlertRefused {
    NameTaken,
    NotFound,
    /// The revision is not one of the expected ones.
    Changed,
    /// The write would exceed this number of rules or channels.
    LimitReached(i64),
}

/// Checks a precondition against the current revision, which is `None` if the name is unused.
///
/// # Errors
/// [`AlertRefused::NameTaken`], [`AlertRefused::NotFound`] or [`AlertRefused::Changed`].
pub fn check_precondition(
    precondition: &AlertPrecondition,
    current: Option<u64>,
) -> Result<(), AlertRefused> {
    let AlertPrecondition { exists, revisions } = precondition;
    match (exists, current) {
        (false, Some(_)) => Err(AlertRefused::NameTaken),
        (true, None) => Err(AlertRefused::NotFound),
        (true, Some(revision)) if !revisions.is_empty() && !revisions.contains(&revision) => {
            Err(AlertRefused::Changed)
        }
        _ => Ok(()),
    }
}

/// Blocks other writes to rules and channels until the transaction ends.
pub(super) async fn lock_settings(tx: &mut Tx) -> Result<(), StoreError> {
    // SQLite has a single writer.
    if tx.backend_name() != "SQLite" {
        let lock = sqlx::query("SELECT 1 FROM pg_advisory_xact_lock($1)");
        lock.bind(SETTINGS_LOCK_KEY).execute(&mut **tx).await?;
    }
    Ok(())
}
