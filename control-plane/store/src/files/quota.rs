//! Quota accounting for data that is not a file: deploy manifests, folder markers and multipart parts.

use std::collections::BTreeMap;

use super::{FileRefused, add::rules::check_vault_quota};
use crate::{
    StoreError, Tx, keys, number, sql,
    vaults::{self, model::Vault},
};

/// Adds bytes to the usage of a locked vault and of the API key named `key`. After a refusal the transaction must be
/// rolled back.
pub(crate) async fn charge(
    tx: &mut Tx,
    vault: &Vault,
    key: &str,
    bytes: u64,
) -> Result<Result<(), FileRefused>, StoreError> {
    if let Err(refused) = check_vault_quota(vault, vault.bytes, bytes) {
        return Ok(Err(refused));
    }
    vaults::adjust_file_and_byte_counts(tx, vault.id.as_str(), 0, sql(bytes)).await?;
    let exceeded = keys::usage::add_upload_usage(tx, key, bytes).await?;
    Ok(exceeded.map_or(Ok(()), |max_bytes| Err(FileRefused::KeyQuotaExceeded { max_bytes })))
}

/// Reverses charges, each given as a key's name and bytes. Returns their sum.
pub(crate) async fn refund(
    tx: &mut Tx,
    vault: &str,
    charges: Vec<(String, i64)>,
) -> Result<u64, StoreError> {
    let mut by_key = BTreeMap::<String, i64>::new();
    for (key, bytes) in charges.into_iter().filter(|(_, bytes)| *bytes > 0) {
        *by_key.entry(key).or_default() += bytes;
    }
    for (key, bytes) in &by_key {
        vaults::adjust_file_and_byte_counts(tx, vault, 0, -bytes).await?;
        keys::usage::subtract_usage(tx, key, *bytes).await?;
    }
    Ok(number(by_key.values().sum()))
}

/// Returns whether a new part of `size` bytes fits into the quotas of its vault and key, together with the parts of all open
/// uploads. The object and the part that it replaces do not count.
pub(crate) async fn has_quota_for_part(
    tx: &mut Tx,
    upload: &str,
    api_key: &str,
    (part, size): (u32, u64),
) -> Result<bool, StoreError> {
    let exceeded: i64 = sqlx::query_scalar(
        "SELECT COUNT(*) FROM (SELECT m.vault, $4 \
         - COALESCE((SELECT u.length FROM s3_parts p JOIN uploads u ON u.id = p.entry \
         WHERE p.upload = $1 AND p.number = $3), 0) \
         - COALESCE((SELECT COALESCE(r.plain_size, b.length) FROM files f JOIN versions r ON r.file = f.id AND r.number = f.current \
         JOIN blobs b ON b.id = r.blob WHERE f.vault = m.vault AND f.name = m.name AND f.trashed_at_ms = 0), 0) \
         AS added FROM s3_uploads m WHERE m.id = $1) a \
         JOIN vaults v ON v.id = a.vault LEFT JOIN api_keys k ON k.id = $2 \
         WHERE (v.max_bytes > 0 AND v.max_bytes < a.added + v.bytes \
         + (SELECT COALESCE(SUM(u.length), 0) FROM uploads u JOIN s3_uploads o ON o.id = u.parts \
         WHERE u.spool <> '' AND o.vault = v.id)) \
         OR (k.max_bytes > 0 AND k.max_bytes < a.added \
         + (SELECT COALESCE(SUM(b.bytes), 0) FROM api_key_bytes b WHERE b.name = k.name) \
         + (SELECT COALESCE(SUM(u.length), 0) FROM uploads u WHERE u.spool <> '' AND u.parts <> '' AND u.key = $2))",
    )
    .bind(upload)
    .bind(api_key)
    .bind(i64::from(part))
    .bind(sql(size))
    .fetch_one(&mut **tx)
    .await?;
    Ok(exceeded == 0)
}
