//! Conversion between API keys and rows of `api_keys`.

use ipnet::IpNet;
use wcdn_proto::{KeyId, Scopes};

use super::{
    holder::Holder,
    model::{Key, Rotation, Settings},
};
use crate::{StoreError, Tx, db::row::from_row, number};

/// Marker in the vault list of a key that can access shared vaults only. It matches no vault, so an older version, which has no
/// members, denies the key everything instead of treating it as unrestricted.
const MEMBER_ONLY_SENTINEL: &str = "(members only)";

from_row! {
    pub(super) struct Row {
        id: String,
        name: String,
        scopes: String,
        vaults: String,
        owners: String,
        networks: String,
        per_minute: i64,
        expires_at_ms: i64,
        max_file: i64,
        max_bytes: i64,
        created_at_ms: i64,
        created_by: String,
        rotated_at_ms: i64,
        revoked_at_ms: i64,
        revision: i64,
        previous_until_ms: i64,
        used_at_ms: i64,
        used_from: String,
        uploaded_bytes: i64,
        rotate_days: i64,
        rotate_at_ms: i64,
        ends_unrotated: i64,
        holder: String,
    }
}

/// Builds the query for a [`Row`]. The keys table has the alias `k`.
macro_rules! select {
    ($and:literal) => {
        concat!(
            "SELECT k.id, k.name, k.scopes, k.vaults, k.owners, k.networks, k.per_minute, k.expires_at_ms, \
             k.max_file, k.max_bytes, k.created_at_ms, k.created_by, k.rotated_at_ms, k.revoked_at_ms, \
             k.revision, k.rotate_days, k.rotate_at_ms, k.ends_unrotated, k.holder, \
             COALESCE((SELECT MAX(t.until_ms) FROM api_key_texts t WHERE t.key = k.id), 0) \
             AS previous_until_ms, COALESCE(u.used_at_ms, 0) AS used_at_ms, \
             COALESCE(u.address, '') AS used_from, \
             CAST(COALESCE((SELECT SUM(b.bytes) FROM api_key_bytes b WHERE b.name = k.name), 0) AS BIGINT) \
             AS uploaded_bytes \
             FROM api_keys k LEFT JOIN api_key_uses u ON u.key = k.id ",
            $and
        )
    };
}
pub(super) use select;

impl Row {
    pub(super) fn into_key(self) -> Result<Key, StoreError> {
        let damaged = StoreError::Damaged { what: "API key" };
        let networks: Result<Vec<IpNet>, _> =
            self.networks.split_whitespace().map(str::parse).collect();
        // A scope of a later version is none that this one has.
        let mut scopes = Scopes::NONE;
        for name in self.scopes.split_whitespace() {
            drop(scopes.add(name));
        }
        let Ok(networks) = networks else { return Err(damaged) };
        let (marks, vaults): (Vec<&str>, Vec<&str>) =
            self.vaults.lines().partition(|line| *line == MEMBER_ONLY_SENTINEL);
        let settings = Settings {
            scopes,
            member_only: !marks.is_empty(),
            vaults: vaults.into_iter().map(str::to_owned).collect(),
            owners: self.owners.lines().map(str::to_owned).collect(),
            networks,
            per_minute: u32::try_from(self.per_minute).unwrap_or(0),
            expires_at_ms: number(self.expires_at_ms),
            max_file: number(self.max_file),
            max_bytes: number(self.max_bytes),
            rotation: Rotation {
                every_days: u32::try_from(self.rotate_days).unwrap_or(0),
                ends: self.ends_unrotated != 0,
            },
        };
        Ok(Key {
            id: self.id.parse().map_err(|_| damaged)?,
            name: self.name,
            settings,
            holder: Holder::decode(&self.holder),
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
            rotated_at_ms: number(self.rotated_at_ms),
            rotate_at_ms: number(self.rotate_at_ms),
            previous_until_ms: number(self.previous_until_ms),
            revoked_at_ms: number(self.revoked_at_ms),
            used_at_ms: number(self.used_at_ms),
            used_from: self.used_from,
            uploaded_bytes: number(self.uploaded_bytes),
            revision: number(self.revision),
        })
    }
}

/// Encodes a key's vault restrictions for the `vaults` column.
pub(super) fn encode_vault_binding(settings: &Settings) -> String {
    let mark = settings.member_only.then_some(MEMBER_ONLY_SENTINEL);
    mark.into_iter()
        .chain(settings.vaults.iter().map(String::as_str))
        .collect::<Vec<_>>()
        .join("\n")
}

/// Reads a key within a transaction.
pub(crate) async fn load_key(tx: &mut Tx, id: &KeyId) -> Result<Option<Key>, StoreError> {
    let row: Option<Row> = sqlx::query_as(select!("WHERE k.id = $1"))
        .bind(id.as_str())
        .fetch_optional(&mut **tx)
        .await?;
    row.map(Row::into_key).transpose()
}

/// Encodes allowed networks for the `networks` column.
pub(crate) fn encode_networks(networks: &[IpNet]) -> String {
    networks.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")
}
