//! Vault members: the API keys that a vault is shared with.

pub(crate) mod consent;
mod invitations;
pub mod model;
mod secrets;

use std::fmt::Display;

use serde_json::{Value, json};
use wcdn_proto::KeyId;

pub(crate) use self::invitations::revoke_invitations;
use self::model::{Member, Membership, Role};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::row::from_row,
    now_ms, number, sql, vaults,
    vaults::{load_and_lock, model::VaultId},
};

/// Maximum number of members per vault. Member lists are not paginated.
pub(crate) const MAX_MEMBERS: i64 = 1_000;

/// The reason why a change to a vault's members, invitations or secrets is rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberRefused {
    /// The vault no longer exists.
    NoVault,
    /// The limit has been reached.
    LimitReached { resource: &'static str, limit: i64 },
    /// No valid invitation matches.
    NoInvitation,
    /// The vault's latest secret has changed, or it has no secret with this number.
    SecretMismatch { latest: u32 },
}

from_row! {
    struct Row {
        member: String,
        name: String,
        role: i64,
        until_ms: i64,
        recipient: String,
        created_at_ms: i64,
        created_by: String,
    }
}

const CORRUPT_MEMBER_ERROR: StoreError = StoreError::Damaged { what: "member" };

impl Row {
    fn into_member(self) -> Result<Member, StoreError> {
        Ok(Member {
            key: self.member.parse().map_err(|_| CORRUPT_MEMBER_ERROR)?,
            name: self.name,
            role: Role::from_number(self.role).ok_or(CORRUPT_MEMBER_ERROR)?,
            until_ms: number(self.until_ms),
            recipient: self.recipient,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
        })
    }
}

/// Selects members `m` whose API key `k` is not revoked.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT m.member, k.name, m.role, m.until_ms, m.recipient, m.created_at_ms, m.created_by \
             FROM members m JOIN api_keys k ON k.id = m.member AND k.revoked_at_ms = 0 ",
            $rest
        )
    };
}

/// Reads a member within a transaction, even if its membership has expired.
async fn find_member(
    tx: &mut Tx,
    vault: &VaultId,
    key: &KeyId,
) -> Result<Option<Member>, StoreError> {
    let row: Option<Row> = sqlx::query_as(select!("WHERE m.vault = $1 AND m.member = $2"))
        .bind(vault.as_str())
        .bind(key.as_str())
        .fetch_optional(&mut **tx)
        .await?;
    row.map(Row::into_member).transpose()
}

/// Adds or updates a member of a locked vault. Returns false if the vault has too many members. Earlier consent is
/// kept, and so is the stored public key if none is given.
async fn upsert_member(
    tx: &mut Tx,
    vault: &VaultId,
    member: &Member,
    consents: bool,
) -> Result<bool, StoreError> {
    sqlx::query("DELETE FROM members WHERE vault = $1 AND until_ms > 0 AND until_ms <= $2")
        .bind(vault.as_str())
        .bind(sql(now_ms()))
        .execute(&mut **tx)
        .await?;
    let others: i64 = sqlx::query_scalar(
        "SELECT COUNT(*) FROM members m JOIN api_keys k ON k.id = m.member AND k.revoked_at_ms = 0 \
         WHERE m.vault = $1 AND m.member <> $2",
    )
    .bind(vault.as_str())
    .bind(member.key.as_str())
    .fetch_one(&mut **tx)
    .await?;
    if others >= MAX_MEMBERS {
        return Ok(false);
    }
    sqlx::query(
        "INSERT INTO members (vault, member, role, until_ms, recipient, created_at_ms, \
         created_by, consent) VALUES ($1, $2, $3, $4, $5, $6, $7, $8) \
         ON CONFLICT (vault, member) DO UPDATE SET consent = CASE WHEN excluded.consent = 1 THEN \
         1 ELSE members.consent END, role = excluded.role, until_ms = excluded.until_ms, \
         recipient = CASE WHEN excluded.recipient = '' THEN members.recipient ELSE \
         excluded.recipient END",
    )
    .bind(vault.as_str())
    .bind(member.key.as_str())
    .bind(i64::from(i32::from(member.role.to_proto())))
    .bind(sql(member.until_ms))
    .bind(&member.recipient)
    .bind(sql(member.created_at_ms))
    .bind(&member.created_by)
    .bind(i64::from(consents))
    .execute(&mut **tx)
    .await?;
    vaults::invalidate_edge_access_cache(tx, vault).await?;
    Ok(true)
}

/// Deletes the members, invitations and secrets of a deleted vault.
pub(crate) async fn delete_for_vault(tx: &mut Tx, vault: &VaultId) -> Result<(), StoreError> {
    for statement in [
        "DELETE FROM members WHERE vault = $1",
        "DELETE FROM invitations WHERE vault = $1",
        "DELETE FROM vault_secrets WHERE vault = $1",
        "DELETE FROM sealed_copies WHERE vault = $1",
    ] {
        sqlx::query(statement).bind(vault.as_str()).execute(&mut **tx).await?;
    }
    Ok(())
}

impl Store {
    /// Returns the current memberships of a key.
    pub async fn list_memberships(&self, key: &KeyId) -> Result<Vec<Membership>, StoreError> {
        let rows: Vec<(String, i64, i64, String)> = sqlx::query_as(
            "SELECT vault, role, until_ms, recipient FROM members \
             WHERE member = $1 AND (until_ms = 0 OR until_ms > $2)",
        )
        .bind(key.as_str())
        .bind(sql(now_ms()))
        .fetch_all(&self.readers)
        .await?;
        let membership = |(vault, role, until_ms, recipient): (String, _, _, _)| {
            Ok(Membership {
                vault: vault.parse().map_err(|()| CORRUPT_MEMBER_ERROR)?,
                role: Role::from_number(role).ok_or(CORRUPT_MEMBER_ERROR)?,
                until_ms: number(until_ms),
                recipient,
            })
        };
        rows.into_iter().map(membership).collect()
    }

    /// Returns a vault's current members, ordered by key name.
    pub async fn list_vault_members(&self, vault: &VaultId) -> Result<Vec<Member>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!(
            "WHERE m.vault = $1 AND (m.until_ms = 0 OR m.until_ms > $2) ORDER BY k.name"
        ))
        .bind(vault.as_str())
        .bind(sql(now_ms()))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_member).collect()
    }

    /// Adds a member to a vault, or updates its membership.
    pub async fn set_member(
        &self,
        vault: &VaultId,
        member: &Member,
        author: &Author,
    ) -> Result<Result<Member, MemberRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if load_and_lock(&mut tx, vault).await?.is_none() {
                return Ok(Rollback(Err(MemberRefused::NoVault)));
            }
            let consents =
                consent::is_consent_implied(&mut tx, &author.key_id, member.key.as_str()).await?;
            if !upsert_member(&mut tx, vault, member, consents).await? {
                return Ok(Rollback(Err(MemberRefused::LimitReached {
                    resource: "members",
                    limit: MAX_MEMBERS,
                })));
            }
            let saved =
                find_member(&mut tx, vault, &member.key).await?.ok_or(CORRUPT_MEMBER_ERROR)?;
            let entry = audit_entry(AuditAction::MEMBER_SET, vault, audit_detail(&saved), author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(saved)))
        })
        .await
    }

    /// Removes a member, the invitations that it could use to rejoin, and the secrets sealed only to it. Returns false
    /// if there is no such member.
    pub async fn remove_member(
        &self,
        vault: &VaultId,
        key: &KeyId,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            // A concurrent attempt to accept an invitation waits for this lock, and then finds none.
            if load_and_lock(&mut tx, vault).await?.is_none() {
                return Ok(Rollback(false));
            }
            let removed: Option<String> = sqlx::query_scalar(
                "DELETE FROM members WHERE vault = $1 AND member = $2 RETURNING recipient",
            )
            .bind(vault.as_str())
            .bind(key.as_str())
            .fetch_optional(&mut *tx)
            .await?;
            let Some(recipient) = removed else { return Ok(Rollback(false)) };
            vaults::invalidate_edge_access_cache(&mut tx, vault).await?;
            revoke_invitations(&mut tx, Some(vault), key, author).await?;
            secrets::delete_sealed_copies(&mut tx, vault.as_str(), &recipient).await?;
            let detail = json!({"key": key.as_str()});
            let entry = audit_entry(AuditAction::MEMBER_REMOVE, vault, detail, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

fn audit_detail(member: &Member) -> Value {
    json!({
        "key": member.key.as_str(),
        "name": member.name,
        "role": member.role.as_str(),
        "untilMs": member.until_ms,
    })
}

fn audit_entry(
    action: AuditAction,
    vault: impl Display,
    detail: Value,
    author: &Author,
) -> AuditDraft {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    AuditDraft { target: vault.to_string(), detail, ..draft }
}

#[cfg(test)]
mod tests;
