//! Who vaults are shared with.
//!
//! - `consent`: whether a member agreed to be one
//! - `invitations`: by which keys become members themselves
//! - `secrets`: keys of encrypted vaults, sealed to those who may have them

pub(super) mod consent;
mod invitations;
mod secrets;

use std::fmt::Display;

use serde_json::{Value, json};
use wcdn_proto::KeyId;

pub(super) use self::invitations::withdraw;
use super::{
    Store, StoreError, Tx, audit, now_ms, number,
    row::from_row,
    sql,
    vaults::{self, locked},
};
use crate::model::{
    audit::{Class, Draft},
    author::Author,
    member::{Member, Membership, Role},
    vault::VaultId,
};

/// Members of one vault: lists of them have no pages.
pub(crate) const MAX_MEMBERS: i64 = 1_000;

/// Why something is not done with who a vault is shared with, or with its keys.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum MemberRefused {
    /// There is no such vault any more.
    NoVault,
    /// There are as many as there may be.
    Full { what: &'static str, most: i64 },
    /// There is no invitation that could be accepted.
    NoInvitation,
    /// The vault has another latest secret by now, or none of this number.
    Secret { latest: u32 },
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

const DAMAGED: StoreError = StoreError::Damaged { what: "member" };

impl Row {
    fn member(self) -> Result<Member, StoreError> {
        Ok(Member {
            key: self.member.parse().map_err(|_| DAMAGED)?,
            name: self.name,
            role: Role::of(self.role).ok_or(DAMAGED)?,
            until_ms: number(self.until_ms),
            recipient: self.recipient,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
        })
    }
}

/// Selects rows of members `m` whose keys `k` are there.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT m.member, k.name, m.role, m.until_ms, m.recipient, m.created_at_ms, m.created_by \
             FROM members m JOIN api_keys k ON k.id = m.member AND k.revoked_at_ms = 0 ",
            $rest
        )
    };
}

/// A member as it is in a transaction, ended or not.
async fn present(tx: &mut Tx, vault: &VaultId, key: &KeyId) -> Result<Option<Member>, StoreError> {
    let row: Option<Row> = sqlx::query_as(select!("WHERE m.vault = $1 AND m.member = $2"))
        .bind(vault.as_str())
        .bind(key.as_str())
        .fetch_optional(&mut **tx)
        .await?;
    row.map(Row::member).transpose()
}

/// Adds a member to a vault that is locked, or changes it. A public key that is known stays where none is given. False if
/// there are too many. Consent that was given earlier stays.
async fn put(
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
        "INSERT INTO members (vault, member, role, until_ms, recipient, created_at_ms, created_by, consent) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8) ON CONFLICT (vault, member) DO UPDATE SET \
         consent = CASE WHEN excluded.consent = 1 THEN 1 ELSE members.consent END, \
         role = excluded.role, until_ms = excluded.until_ms, \
         recipient = CASE WHEN excluded.recipient = '' THEN members.recipient ELSE excluded.recipient END",
    )
    .bind(vault.as_str())
    .bind(member.key.as_str())
    .bind(i64::from(i32::from(member.role.wire())))
    .bind(sql(member.until_ms))
    .bind(&member.recipient)
    .bind(sql(member.created_at_ms))
    .bind(&member.created_by)
    .bind(i64::from(consents))
    .execute(&mut **tx)
    .await?;
    vaults::shared(tx, vault).await?;
    Ok(true)
}

/// Forgets who a vault was shared with, and its keys, when it ends.
pub(super) async fn forget(tx: &mut Tx, vault: &VaultId) -> Result<(), StoreError> {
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
    /// Vaults that are shared with a key now.
    pub(crate) async fn memberships(&self, key: &KeyId) -> Result<Vec<Membership>, StoreError> {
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
                vault: vault.parse().map_err(|()| DAMAGED)?,
                role: Role::of(role).ok_or(DAMAGED)?,
                until_ms: number(until_ms),
                recipient,
            })
        };
        rows.into_iter().map(membership).collect()
    }

    /// Those that a vault is shared with now, by the names of their keys.
    pub(crate) async fn members(&self, vault: &VaultId) -> Result<Vec<Member>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!(
            "WHERE m.vault = $1 AND (m.until_ms = 0 OR m.until_ms > $2) ORDER BY k.name"
        ))
        .bind(vault.as_str())
        .bind(sql(now_ms()))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::member).collect()
    }

    /// Shares a vault with a key, or changes as what.
    pub(crate) async fn set_member(
        &self,
        vault: &VaultId,
        member: &Member,
        by: &Author,
    ) -> Result<Result<Member, MemberRefused>, StoreError> {
        let mut tx = self.write().await?;
        if locked(&mut tx, vault).await?.is_none() {
            return Ok(Err(MemberRefused::NoVault));
        }
        let consents = consent::is_implied(&mut tx, &by.key_id, member.key.as_str()).await?;
        if !put(&mut tx, vault, member, consents).await? {
            return Ok(Err(MemberRefused::Full { what: "members", most: MAX_MEMBERS }));
        }
        let set = present(&mut tx, vault, &member.key).await?.ok_or(DAMAGED)?;
        audit::append(&mut tx, &[draft("member.set", vault, told(&set), by)]).await?;
        tx.commit().await?;
        Ok(Ok(set))
    }

    /// Ends a membership, with the invitations by which it could begin again, and forgets what was sealed to that member alone. False
    /// if there is none.
    pub(crate) async fn remove_member(
        &self,
        vault: &VaultId,
        key: &KeyId,
        by: &Author,
    ) -> Result<bool, StoreError> {
        let mut tx = self.write().await?;
        // Whoever accepts an invitation now waits, and finds none.
        if locked(&mut tx, vault).await?.is_none() {
            return Ok(false);
        }
        let removed: Option<String> = sqlx::query_scalar(
            "DELETE FROM members WHERE vault = $1 AND member = $2 RETURNING recipient",
        )
        .bind(vault.as_str())
        .bind(key.as_str())
        .fetch_optional(&mut *tx)
        .await?;
        let Some(recipient) = removed else { return Ok(false) };
        vaults::shared(&mut tx, vault).await?;
        withdraw(&mut tx, Some(vault), key, by).await?;
        secrets::unseal(&mut tx, vault.as_str(), &recipient).await?;
        let detail = json!({"key": key.as_str()});
        audit::append(&mut tx, &[draft("member.remove", vault, detail, by)]).await?;
        tx.commit().await?;
        Ok(true)
    }
}

fn told(member: &Member) -> Value {
    json!({
        "key": member.key.as_str(),
        "name": member.name,
        "role": member.role.as_str(),
        "untilMs": member.until_ms,
    })
}

fn draft(action: &str, vault: impl Display, detail: Value, by: &Author) -> Draft {
    let done = Draft::done(Class::Operation, action, by.clone());
    Draft { target: vault.to_string(), detail, ..done }
}

#[cfg(test)]
mod tests;
