//! The versions in secret vaults whose plain text anyone can read from Walrus.

use wcdn_proto::{ContentId, pb::admin::v1::ExposureState};

use super::ListPosition;
use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement, states::with_states},
    publishing::{
        live_version::{is_live_version, vault_renews_row},
        plain_text::{is_private_plain, is_secret_vault},
    },
    vaults::{
        model::{VaultId, VaultScope},
        restrict_to_scope,
    },
};

/// Number of versions that one step examines.
const VERSIONS_PER_STEP: usize = 1_000;

/// A version whose plain text is on Walrus.
#[derive(Debug, Clone)]
pub struct ExposedVersion {
    pub position: VersionPosition,
    pub vault_name: String,
    /// The ID of the plain text; `None` for a split file.
    pub content: Option<ContentId>,
    /// The state, provided that renewals may encrypt.
    pub state: ExposureState,
    /// The epoch at whose start the plain text expires; 0 if unknown.
    pub end_epoch: u32,
}

/// The position of a version in the list. The default is before all versions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct VersionPosition {
    pub file: ListPosition,
    pub number: u32,
}

/// The result of one step of the search.
#[derive(Debug, Default)]
pub struct ExposedBatch {
    pub versions: Vec<ExposedVersion>,
    /// The position after which the search continues; `None` at its end.
    pub resume: Option<VersionPosition>,
}

from_row! {
    struct Row {
        id: String,
        name: Vec<u8>,
        number: i64,
        content: Vec<u8>,
        end_epoch: i64,
        was_encrypted: i64,
        is_sent: i64,
        is_renewed: i64,
        is_private_plain: i64,
    }
}

/// Selects the versions of the vault `$1` after the name `$2`, the file `$3` and the number `$4`.
const SELECT_VERSIONS: &str = with_states!(concat!(
    "SELECT f.id, f.name, r.number, COALESCE(r.plain_content, b.content) AS content, \
     COALESCE(r.plain_end_epoch, CASE WHEN b.is_split = 1 THEN \
     (SELECT MAX(p.end_epoch) FROM blobs p WHERE p.split_of = b.id) END, b.end_epoch) AS end_epoch, \
     CAST(CASE WHEN r.plain_blob IS NULL THEN 0 ELSE 1 END AS BIGINT) AS was_encrypted, \
     CAST(CASE WHEN r.key_id IS NULL AND b.length > 0 \
     AND (b.state IN ({blob.storing}, {blob.certified}) OR b.remote <> '' OR (b.is_split = 1 \
     AND EXISTS (SELECT 1 FROM blobs p WHERE p.split_of = b.id AND p.state = {blob.certified}))) \
     THEN 1 ELSE 0 END AS BIGINT) AS is_sent, \
     CAST(CASE WHEN r.key_id IS NULL AND f.trashed_at_ms = 0 AND (v.backend <> '' OR ",
    vault_renews_row!(),
    ") AND ",
    is_live_version!(),
    " THEN 1 ELSE 0 END AS BIGINT) AS is_renewed, CAST(CASE WHEN r.key_id IS NULL AND ",
    is_private_plain!(),
    " THEN 1 ELSE 0 END AS BIGINT) AS is_private_plain \
     FROM files f CROSS JOIN vaults v CROSS JOIN versions r CROSS JOIN blobs b \
     WHERE f.vault = $1 AND f.name >= $2 AND v.id = f.vault AND r.file = f.id AND b.id = r.blob \
     AND (f.name, f.id, r.number) > ($2, $3, $4) ORDER BY f.name, f.id, r.number LIMIT $5"
));

impl Store {
    /// Examines the next versions of one vault. A plain copy that ends by `confirmed_epoch` is gone.
    pub async fn find_exposed_versions(
        &self,
        scope: &VaultScope,
        only: Option<&VaultId>,
        after: &VersionPosition,
        confirmed_epoch: u32,
    ) -> Result<ExposedBatch, StoreError> {
        let mut tx = self.begin_index_scan_snapshot().await?;
        let mut select = Statement::new(
            &tx,
            with_states!(concat!(
                "SELECT v.id, v.name FROM vaults v WHERE ",
                is_secret_vault!("v")
            )),
        );
        select.push(" AND v.id >= ").bind(after.file.vault.clone());
        if let Some(vault) = only {
            select.push(" AND v.id = ").bind(vault.to_string());
        }
        restrict_to_scope(&mut select, scope);
        select.push(" ORDER BY v.id LIMIT 2");
        let vaults: Vec<(String, String)> = select.build_as().fetch_all(&mut *tx).await?;
        let Some((vault, vault_name)) = vaults.first() else { return Ok(ExposedBatch::default()) };
        let start = VersionPosition::start_of(vault);
        let after = if *vault == after.file.vault { after } else { &start };
        let rows: Vec<Row> = sqlx::query_as(SELECT_VERSIONS)
            .bind(vault)
            .bind(&after.file.name[..])
            .bind(&after.file.id)
            .bind(i64::from(after.number))
            .bind(crate::sql(VERSIONS_PER_STEP as u64))
            .fetch_all(&mut *tx)
            .await?;
        tx.rollback().await?;
        let resume = match rows.get(VERSIONS_PER_STEP - 1) {
            Some(last) => Some(last.position(vault)),
            None => vaults.get(1).map(|(next, _)| VersionPosition::start_of(next)),
        };
        let to_version = |row: &Row| {
            Some(ExposedVersion {
                state: row.state(confirmed_epoch)?,
                position: row.position(vault),
                vault_name: vault_name.clone(),
                content: ContentId::try_from(&row.content[..]).ok(),
                end_epoch: u32::try_from(row.end_epoch).unwrap_or(0),
            })
        };
        Ok(ExposedBatch { versions: rows.iter().filter_map(to_version).collect(), resume })
    }
}

impl VersionPosition {
    /// Returns the page token for this position.
    pub fn token(&self) -> Vec<u8> {
        [&self.number.to_be_bytes()[..], &self.file.token()].concat()
    }

    /// Parses a page token. An empty token is the position before all versions.
    pub fn decode(token: &[u8]) -> Option<Self> {
        if token.is_empty() {
            return Some(Self::default());
        }
        let (number, file) = token.split_first_chunk()?;
        Some(Self { file: ListPosition::decode(file)?, number: u32::from_be_bytes(*number) })
    }

    fn start_of(vault: &str) -> Self {
        Self {
            file: ListPosition { vault: vault.to_owned(), ..ListPosition::default() },
            number: 0,
        }
    }
}

impl Row {
    fn position(&self, vault: &str) -> VersionPosition {
        let file =
            ListPosition { vault: vault.to_owned(), name: self.name.clone(), id: self.id.clone() };
        VersionPosition { file, number: u32::try_from(self.number).unwrap_or(u32::MAX) }
    }

    /// Returns `None` if the version is not exposed.
    fn state(&self, confirmed_epoch: u32) -> Option<ExposureState> {
        if self.was_encrypted != 0 {
            return (self.end_epoch > i64::from(confirmed_epoch))
                .then_some(ExposureState::Encrypted);
        }
        let state = match (self.is_renewed != 0, self.is_private_plain != 0) {
            (false, _) => ExposureState::Expiring,
            (true, true) => ExposureState::Scheduled,
            (true, false) => ExposureState::Renewing,
        };
        (self.is_sent != 0).then_some(state)
    }
}
