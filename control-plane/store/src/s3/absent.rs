//! Which objects S3 treats as absent although their file exists: those whose current version has expired, or was lost before it
//! reached Walrus. That includes an upload that is still being searched for on Walrus. A failed upload whose bytes are still in the
//! spool is present.
//!
//! Sync tools then upload such an object again. The rule has two forms, which must agree: [`is_absent`] for lookups and write conditions,
//! and [`ObjectFilter::sql`] for listings.

use sqlx::AnyConnection;
use wcdn_proto::pb::admin::v1::VersionState;

use super::model::{Object, ObjectFilter};
use crate::{
    Store, StoreError,
    db::states::with_states,
    files::last_copy::is_stored,
    publishing::lost::{has_missing_entry, is_entry_missing},
    sql,
    vaults::model::VaultId,
};

/// Number of failed uploads that [`may_have_absent_objects`] reads at most. They have no index by vault.
const MAX_FAILED_ROWS: usize = 100;

/// Returns whether an object whose current version is in this state is absent. `has_entry` is whether it names a spool entry.
pub(super) fn is_absent(state: VersionState, has_entry: bool, problem: &str) -> bool {
    state == VersionState::Expired
        || (state == VersionState::Failed && !has_entry)
        || is_entry_missing(state, problem)
}

impl Object {
    /// Returns whether listings, HEAD and write conditions treat the object as missing.
    pub fn is_absent(&self) -> bool {
        self.content.as_ref().is_some_and(|content| {
            let stored = &content.version.stored;
            is_absent(stored.state, content.spool.is_some(), &stored.problem)
        })
    }
}

/// Compares a value that is 1 if the file `f` is absent, and otherwise 0. A scalar subquery keeps PostgreSQL on the index that orders the files.
macro_rules! absence {
    ($comparison:literal) => {
        with_states!(concat!(
            " AND (SELECT CASE WHEN c.state = {blob.expired} OR (c.state = {blob.failed} \
             AND c.spool = '' AND c.retained = '') OR ",
            has_missing_entry!("c"),
            " THEN 1 ELSE 0 END FROM versions s CROSS JOIN blobs c \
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
            Self::Present => absence!("= 0"),
            Self::Absent => absence!("= 1"),
        }
    }
}

/// Returns false if no object of the vault is absent, which takes three short index scans. Older rows have no vault, and may belong to any.
pub(super) async fn may_have_absent_objects(
    connection: &mut AnyConnection,
    vault: &VaultId,
) -> Result<bool, StoreError> {
    let expired = with_states!(
        "SELECT vault FROM blobs WHERE state = {blob.expired} AND vault IN ('', $1) ORDER BY vault LIMIT 1"
    );
    // Any problem counts, because the index does not have its text.
    let delayed = "SELECT vault FROM blobs WHERE spool <> '' AND problem <> '' \
        AND vault IN ('', $1) ORDER BY vault LIMIT 1";
    for query in [expired, delayed] {
        let select = sqlx::query(query).bind(vault.as_str());
        if select.fetch_optional(&mut *connection).await?.is_some() {
            return Ok(true);
        }
    }
    let select = sqlx::query_scalar(with_states!(
        "SELECT vault FROM blobs WHERE state = {blob.failed} ORDER BY received_at_ms LIMIT $1"
    ));
    let vaults: Vec<String> =
        select.bind(sql(MAX_FAILED_ROWS as u64)).fetch_all(connection).await?;
    Ok(vaults.len() == MAX_FAILED_ROWS
        || vaults.iter().any(|id| id.is_empty() || id == vault.as_str()))
}

impl Store {
    /// Checks whether the bucket has an absent object whose bytes are not gone for good: an expired one that may be stored again
    /// from an edge's cache, an upload that may still be found on Walrus, or a lost or expired one that has an earlier stored version.
    pub async fn has_recoverable_objects(&self, vault: &VaultId) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(concat!(
            "SELECT f.id FROM files f CROSS JOIN versions r CROSS JOIN blobs c WHERE f.vault = $1 \
             AND f.trashed_at_ms = 0 AND r.file = f.id AND r.number = f.current AND c.id = r.blob \
             AND ((c.state = {blob.expired} AND c.recoverable = 1 AND c.missing = 0 \
             AND (SELECT v.renews FROM vaults v WHERE v.id = $1) <> 0) OR ",
            has_missing_entry!("c"),
            " OR (c.state IN ({blob.failed}, {blob.expired}) AND EXISTS (SELECT 1 \
             FROM versions s CROSS JOIN blobs b \
             WHERE s.file = f.id AND s.blob <> r.blob AND b.id = s.blob AND ",
            is_stored!(),
            "))) LIMIT 1"
        )));
        Ok(select.bind(vault.as_str()).fetch_optional(&self.readers).await?.is_some())
    }
}
