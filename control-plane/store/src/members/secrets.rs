//! Key pairs of encrypted vaults: the public keys, and a sealed copy of each private key per recipient.

use std::collections::{BTreeSet, HashMap};

use serde_json::json;

use super::{
    CORRUPT_MEMBER_ERROR, MemberRefused, audit_entry,
    model::{SealedPrivateKey, VaultSecret},
};
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx, audit,
    audit::{author::Author, model::AuditAction},
    db::{row::from_row, statement::Statement},
    now_ms, number, sql,
    vaults::{load_and_lock, model::VaultId},
};

/// Maximum number of secrets per vault.
const MAX_SECRETS: i64 = 1_000;

/// A vault's secrets, as seen by one recipient.
#[derive(Debug, Default)]
pub struct RecipientSecrets {
    /// All secrets, newest first, each with the copy sealed to the caller.
    pub all: Vec<(VaultSecret, Option<Vec<u8>>)>,
    /// The recipients that the latest secret is sealed to.
    pub sealed_to: Vec<String>,
}

from_row! {
    struct Row {
        number: i64,
        recipient: String,
        recovery: String,
        created_at_ms: i64,
        created_by: String,
    }
}

impl Row {
    fn into_secret(self) -> Result<VaultSecret, StoreError> {
        Ok(VaultSecret {
            number: u32::try_from(self.number).map_err(|_| CORRUPT_MEMBER_ERROR)?,
            recipient: self.recipient,
            recovery: self.recovery,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
        })
    }
}

/// Returns the number of a vault's latest secret, or 0 if it has none.
async fn latest_secret_number(tx: &mut Tx, vault: &VaultId) -> Result<u32, StoreError> {
    let latest: i64 =
        sqlx::query_scalar("SELECT COALESCE(MAX(number), 0) FROM vault_secrets WHERE vault = $1")
            .bind(vault.as_str())
            .fetch_one(&mut **tx)
            .await?;
    u32::try_from(latest).map_err(|_| CORRUPT_MEMBER_ERROR)
}

/// Stores sealed copies. Existing copies for the same public keys are kept unless `may_replace` is set.
async fn store_sealed_copies(
    tx: &mut Tx,
    vault: &VaultId,
    copies: &[SealedPrivateKey],
    may_replace: bool,
) -> Result<(), StoreError> {
    // An upsert must not contain the same row twice.
    let unique: HashMap<(u32, &str), &SealedPrivateKey> =
        copies.iter().map(|copy| ((copy.number, copy.recipient.as_str()), copy)).collect();
    let unique: Vec<&SealedPrivateKey> = unique.into_values().collect();
    for copies in unique.chunks(ROWS) {
        let mut upsert = Statement::new(
            tx,
            "INSERT INTO sealed_copies (vault, number, recipient, sealed) VALUES ",
        );
        upsert.rows(copies, |row, copy| {
            row.bind(vault.to_string()).bind(i64::from(copy.number));
            row.bind(copy.recipient.clone()).bind(copy.sealed.clone());
        });
        upsert.push(" ON CONFLICT (vault, recipient, number) DO ");
        upsert.push(if may_replace { "UPDATE SET sealed = excluded.sealed" } else { "NOTHING" });
        upsert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Deletes the copies sealed to the public key of a former member or invitation, unless another member, another
/// invitation or the recovery code uses that key.
pub(super) async fn delete_sealed_copies(
    tx: &mut Tx,
    vault: &str,
    recipient: &str,
) -> Result<(), StoreError> {
    sqlx::query(
        "DELETE FROM sealed_copies WHERE vault = $1 AND recipient = $2 \
         AND NOT EXISTS (SELECT 1 FROM members m WHERE m.vault = $1 AND m.recipient = $2) \
         AND NOT EXISTS (SELECT 1 FROM invitations i WHERE i.vault = $1 AND i.recipient = $2) \
         AND NOT EXISTS (SELECT 1 FROM vault_secrets s WHERE s.vault = $1 AND s.recovery = $2)",
    )
    .bind(vault)
    .bind(recipient)
    .execute(&mut **tx)
    .await?;
    Ok(())
}

impl Store {
    /// Returns a vault's secrets with the copies sealed to `recipient`. An expired invitation gets no copies.
    pub async fn secrets_for_recipient(
        &self,
        vault: &VaultId,
        recipient: &str,
    ) -> Result<RecipientSecrets, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let rows: Vec<Row> = sqlx::query_as(
            "SELECT number, recipient, recovery, created_at_ms, created_by FROM vault_secrets \
             WHERE vault = $1 ORDER BY number DESC",
        )
        .bind(vault.as_str())
        .fetch_all(&mut *readers)
        .await?;
        let Some(latest) = rows.first().map(|row| row.number) else {
            return Ok(RecipientSecrets::default());
        };
        let sealed_to: Vec<String> = sqlx::query_scalar(
            "SELECT recipient FROM sealed_copies WHERE vault = $1 AND number = $2 \
             ORDER BY recipient",
        )
        .bind(vault.as_str())
        .bind(latest)
        .fetch_all(&mut *readers)
        .await?;
        let copies: Vec<(i64, Vec<u8>)> = sqlx::query_as(
            "SELECT number, sealed FROM sealed_copies WHERE vault = $1 AND recipient = $2 \
             AND NOT EXISTS (SELECT 1 FROM invitations i \
             WHERE i.vault = $1 AND i.recipient = $2 AND i.expires_at_ms <= $3)",
        )
        .bind(vault.as_str())
        .bind(recipient)
        .bind(sql(now_ms()))
        .fetch_all(&mut *readers)
        .await?;
        let mut copies: HashMap<i64, Vec<u8>> = copies.into_iter().collect();
        let with_copy = |row: Row| {
            let copy = copies.remove(&row.number);
            Ok((row.into_secret()?, copy))
        };
        let all: Result<Vec<_>, StoreError> = rows.into_iter().map(with_copy).collect();
        Ok(RecipientSecrets { all: all?, sealed_to })
    }

    /// Adds a secret and its sealed copies. Its number must follow that of the latest secret.
    pub async fn add_secret(
        &self,
        vault: &VaultId,
        secret: &VaultSecret,
        copies: &[SealedPrivateKey],
        author: &Author,
    ) -> Result<Result<(), MemberRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if load_and_lock(&mut tx, vault).await?.is_none() {
                return Ok(Rollback(Err(MemberRefused::NoVault)));
            }
            let latest = latest_secret_number(&mut tx, vault).await?;
            if latest.checked_add(1) != Some(secret.number) {
                return Ok(Rollback(Err(MemberRefused::SecretMismatch { latest })));
            }
            if i64::from(latest) >= MAX_SECRETS {
                return Ok(Rollback(Err(MemberRefused::LimitReached {
                    resource: "secrets",
                    limit: MAX_SECRETS,
                })));
            }
            sqlx::query(
                "INSERT INTO vault_secrets (vault, number, recipient, recovery, created_at_ms, \
                 created_by) VALUES ($1, $2, $3, $4, $5, $6)",
            )
            .bind(vault.as_str())
            .bind(i64::from(secret.number))
            .bind(&secret.recipient)
            .bind(&secret.recovery)
            .bind(sql(secret.created_at_ms))
            .bind(&secret.created_by)
            .execute(&mut *tx)
            .await?;
            store_sealed_copies(&mut tx, vault, copies, true).await?;
            let detail = json!({"number": secret.number, "sealedTo": copies.len()});
            let entry = audit_entry(AuditAction::VAULT_ROTATE, vault, detail, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Adds sealed copies of existing secrets. With `may_replace`, they overwrite copies for the same public keys.
    pub async fn seal_secrets(
        &self,
        vault: &VaultId,
        copies: &[SealedPrivateKey],
        may_replace: bool,
        author: &Author,
    ) -> Result<Result<(), MemberRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if load_and_lock(&mut tx, vault).await?.is_none() {
                return Ok(Rollback(Err(MemberRefused::NoVault)));
            }
            let latest = latest_secret_number(&mut tx, vault).await?;
            if copies.iter().any(|copy| copy.number == 0 || copy.number > latest) {
                return Ok(Rollback(Err(MemberRefused::SecretMismatch { latest })));
            }
            store_sealed_copies(&mut tx, vault, copies, may_replace).await?;
            let recipients: BTreeSet<&str> =
                copies.iter().map(|copy| copy.recipient.as_str()).collect();
            let detail = json!({"copies": copies.len(), "sealedTo": recipients.len()});
            audit::append(&mut tx, &[audit_entry(AuditAction::VAULT_SEAL, vault, detail, author)])
                .await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }
}
