//! Which objects S3 treats as absent although their file exists: those whose current version has expired.
//!
//! Sync tools then upload such an object again. The rule has two forms, which must agree: [`is_absent`] for lookups and write conditions,
//! and [`ObjectFilter::sql`] for listings.

use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1::VersionState;

use super::model::{Object, ObjectFilter};
use crate::{Store, StoreError, db::states::with_states, vaults::model::VaultId};

/// Returns whether an object whose current version is in this state is absent.
pub(super) fn is_absent(state: VersionState) -> bool {
    state == VersionState::Expired
}

impl Object {
    /// Returns whether listings, HEAD and write conditions treat the object as missing.
    pub fn is_absent(&self) -> bool {
        self.content.as_ref().is_some_and(|content| is_absent(content.version.stored.state))
    }
}

/// Compares the state of the current version of the file `f`. A scalar subquery keeps PostgreSQL on the index that orders the files.
macro_rules! current_state {
    ($comparison:literal) => {
        with_states!(concat!(
            " AND (SELECT c.state FROM versions s CROSS JOIN blobs c \
             WHERE s.file = f.id AND s.number = f.current AND c.id = s.blob) ",
            $comparison
        ))
    };
}

impl ObjectFilter {
    /// Returns the condition to append to a query over files `f`.
    pub(super) fn sql(self) -> &'static str {
        match self {
            Self::All => "",
            Self::Present => current_state!("<> {blob.expired}"),
            Self::Absent => current_state!("= {blob.expired}"),
        }
    }
}

/// Returns false if no object of the vault is absent, which takes one index lookup. Older rows have no vault, and may belong to any.
pub(super) async fn may_have_absent_objects(
    connection: &mut AnyConnection,
    vault: &VaultId,
) -> Result<bool, StoreError> {
    let select = sqlx::query(with_states!(
        "SELECT vault FROM blobs WHERE state = {blob.expired} AND vault IN ('', $1) ORDER BY vault LIMIT 1"
    ));
    Ok(select.bind(vault.as_str()).fetch_optional(connection).await?.is_some())
}

impl Store {
    /// Checks whether the bucket has an expired object that may still be stored again from an edge's cache.
    pub async fn has_recoverable_objects(&self, vault: &VaultId) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(
            "SELECT f.id FROM files f CROSS JOIN versions r CROSS JOIN blobs b WHERE f.vault = $1 \
             AND (SELECT v.renews FROM vaults v WHERE v.id = $1) <> 0 \
             AND f.trashed_at_ms = 0 AND r.file = f.id AND r.number = f.current AND b.id = r.blob \
             AND b.state = {blob.expired} AND b.recoverable = 1 AND b.missing = 0 LIMIT 1"
        ));
        Ok(select.bind(vault.as_str()).fetch_optional(&self.readers).await?.is_some())
    }
}
