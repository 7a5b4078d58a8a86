//! The wrapped keys of versions with server-side encryption.

use wcdn_ipfs::Cid;
use wcdn_proto::RemovalTarget;

use super::model::WrappedKey;
use crate::{
    Commit, Store, StoreError, db::states::with_states, jobs::FencingToken, number,
    vaults::model::VaultId,
};

/// Time without a renewal after which another master key can replace the claimed one. It outlasts a database failover, so that
/// the claim still covers the uploads that were being encrypted before it.
const MASTER_KEY_CLAIM_MS: i64 = 300_000;

type KeyRow = (String, String, Vec<u8>);

/// Selects the keys of versions `r`.
macro_rules! select {
    ($rest:literal) => {
        sqlx::query_as(concat!(
            "SELECT r.key_id, r.master_key_id, r.wrapped_key FROM versions r ",
            $rest
        ))
    };
}

fn to_key((id, master_key_id, bytes): KeyRow) -> WrappedKey {
    WrappedKey { id, master_key_id, bytes }
}

/// The stored state that decides whether a plaintext may be encrypted, and with which key.
#[derive(Debug)]
pub struct PlaintextHistory {
    /// The result of [`Store::master_key_ids`].
    pub master_key_ids: Vec<String>,
    /// Whether a block covers the plaintext, whose ciphertext has other IDs.
    pub is_blocked: bool,
    /// The key with which the vault has encrypted the same plaintext.
    pub key: Option<WrappedKey>,
}

impl Store {
    /// Returns a key, if a version in this vault uses it.
    pub async fn content_key(
        &self,
        vault: &VaultId,
        id: &str,
    ) -> Result<Option<WrappedKey>, StoreError> {
        let select = select!(
            "WHERE r.key_id = $1 AND (SELECT f.vault FROM files f WHERE f.id = r.file) = $2 LIMIT 1"
        );
        Ok(select.bind(id).bind(vault.as_str()).fetch_optional(&self.readers).await?.map(to_key))
    }

    /// Looks up a plaintext that is about to be stored as ciphertext. It is one statement, because most small uploads need it.
    pub async fn plaintext_history(
        &self,
        vault: &VaultId,
        cid: &Cid,
        digest: &[u8; 32],
    ) -> Result<PlaintextHistory, StoreError> {
        let select = sqlx::query_as(
            "SELECT (SELECT MIN(master_key_id) FROM versions WHERE master_key_id IS NOT NULL), \
             (SELECT MAX(master_key_id) FROM versions WHERE master_key_id IS NOT NULL), \
             (SELECT COUNT(*) FROM blocks WHERE content = $4) \
             + (SELECT COUNT(*) FROM blocks WHERE matching_cid <> '' AND matching_cid = $1), \
             (SELECT r.key_id FROM versions r WHERE r.plain_cid = $1 AND r.plain_digest = $2 \
             AND (SELECT f.vault FROM files f WHERE f.id = r.file) = $3 LIMIT 1)",
        );
        let select = select.bind(cid.to_string()).bind(&digest[..]).bind(vault.as_str());
        let select = select.bind(RemovalTarget::Ipfs(cid.clone()).id().to_vec());
        let (first, last, blocks, key_id): (Option<String>, Option<String>, i64, Option<String>) =
            select.fetch_one(&self.readers).await?;
        let master_key_ids =
            if first == last { Vec::from_iter(first) } else { self.master_key_ids().await? };
        let key = match key_id {
            Some(id) => self.content_key(vault, &id).await?,
            None => None,
        };
        Ok(PlaintextHistory { master_key_ids, is_blocked: blocks > 0, key })
    }

    /// Returns the IDs of the master keys that wrap any key.
    pub async fn master_key_ids(&self) -> Result<Vec<String>, StoreError> {
        let mut ids: Vec<String> = Vec::new();
        loop {
            let next = sqlx::query_scalar(
                "SELECT master_key_id FROM versions WHERE master_key_id > $1 ORDER BY master_key_id LIMIT 1",
            );
            match next
                .bind(ids.last().cloned().unwrap_or_default())
                .fetch_optional(&self.readers)
                .await?
            {
                Some(id) => ids.push(id),
                None => return Ok(ids),
            }
        }
    }

    /// Claims the database for the master key `current`, or renews the claim. Returns false if a replica has claimed it for a key
    /// that is neither `current` nor `previous`.
    ///
    /// Until a version uses a master key, only the claim keeps replicas with different keys from both encrypting.
    pub async fn claim_master_key(
        &self,
        current: &str,
        previous: Option<&str>,
    ) -> Result<bool, StoreError> {
        if !self.is_shared() {
            return Ok(true);
        }
        self.transaction(None, |mut tx| async {
            let claim = sqlx::query(
                "INSERT INTO master_key_claim (one, key_id, renewed_at_ms) \
                 VALUES (1, $1, CAST(unixepoch('subsec') * 1000 AS BIGINT)) \
                 ON CONFLICT (one) DO UPDATE SET key_id = excluded.key_id, \
                 renewed_at_ms = excluded.renewed_at_ms WHERE master_key_claim.key_id IN ($1, $2) \
                 OR master_key_claim.renewed_at_ms < excluded.renewed_at_ms - $3",
            );
            let claim = claim.bind(current).bind(previous.unwrap_or(current));
            let written = claim.bind(MASTER_KEY_CLAIM_MS).execute(&mut *tx).await?;
            Ok(Commit(tx, written.rows_affected() > 0))
        })
        .await
    }

    /// Counts the versions whose key this master key wraps.
    pub async fn count_keys_wrapped_by(&self, master_key_id: &str) -> Result<u64, StoreError> {
        let count = sqlx::query_scalar("SELECT COUNT(*) FROM versions WHERE master_key_id = $1");
        Ok(number(count.bind(master_key_id).fetch_one(&self.readers).await?))
    }

    /// Returns up to 200 keys that this master key wraps.
    pub async fn keys_wrapped_by(
        &self,
        master_key_id: &str,
    ) -> Result<Vec<WrappedKey>, StoreError> {
        let select = select!("WHERE r.master_key_id = $1 LIMIT 200").bind(master_key_id);
        Ok(select.fetch_all(&self.readers).await?.into_iter().map(to_key).collect())
    }

    /// Replaces the wrapping of these keys in every version that has them.
    pub async fn replace_wrapped_keys(
        &self,
        fence: FencingToken,
        keys: &[WrappedKey],
    ) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            for key in keys {
                let update = sqlx::query(
                    "UPDATE versions SET master_key_id = $1, wrapped_key = $2 \
                     WHERE key_id = $3 AND master_key_id <> $1",
                );
                update
                    .bind(&key.master_key_id)
                    .bind(&key.bytes[..])
                    .bind(&key.id)
                    .execute(&mut *tx)
                    .await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Counts the files of a vault whose plain text has reached Walrus or is being sent, including those in the trash.
    pub async fn count_plain_text_files(&self, vault: &VaultId) -> Result<u64, StoreError> {
        let count = sqlx::query_scalar(with_states!(
            "SELECT COUNT(*) FROM files f WHERE f.vault = $1 \
             AND EXISTS (SELECT 1 FROM versions r CROSS JOIN blobs b WHERE r.file = f.id \
             AND r.key_id IS NULL AND b.id = r.blob AND b.length > 0 \
             AND (b.state NOT IN ({blob.received}, {blob.failed}) OR b.remote <> '' OR (b.is_split = 1 \
             AND (SELECT MAX(p.state) FROM blobs p WHERE p.split_of = b.id) > {blob.received})))"
        ));
        Ok(number(count.bind(vault.as_str()).fetch_one(&self.readers).await?))
    }

    /// Counts the files of a vault whose plain text waits in the spool, and those of them that have had a failed attempt.
    pub async fn count_unsent_plain_files(
        &self,
        vault: &VaultId,
    ) -> Result<(u64, u64), StoreError> {
        let count = sqlx::query_as(with_states!(
            "SELECT COUNT(DISTINCT f.id), COUNT(DISTINCT CASE WHEN b.asked <> '' OR (b.is_split = 1 \
             AND (SELECT MAX(p.asked) FROM blobs p WHERE p.split_of = b.id) <> '') THEN f.id END) \
             FROM files f CROSS JOIN versions r CROSS JOIN blobs b WHERE f.vault = $1 \
             AND r.file = f.id AND r.key_id IS NULL AND b.id = r.blob AND b.length > 0 \
             AND b.state IN ({blob.received}, {blob.failed}) AND b.remote = ''"
        ));
        let (unsent, attempted): (i64, i64) =
            count.bind(vault.as_str()).fetch_one(&self.readers).await?;
        Ok((number(unsent), number(attempted)))
    }

    /// Returns whether any vault has server-side encryption.
    pub async fn has_encrypted_vaults(&self) -> Result<bool, StoreError> {
        let select = sqlx::query("SELECT id FROM vaults WHERE server_side_encryption = 1 LIMIT 1");
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }
}
