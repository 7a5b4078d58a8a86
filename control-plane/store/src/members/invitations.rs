//! Invitations: codes that let an API key join a vault. Only the hash of a code is stored.

use serde_json::json;
use wcdn_proto::KeyId;

use super::{
    CORRUPT_MEMBER_ERROR, MemberRefused, audit_detail, audit_entry, find_member,
    model::{Invitation, InvitationId, Member, Role},
    secrets::delete_sealed_copies,
    upsert_member,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{author::Author, model::AuditAction},
    db::row::from_row,
    now_ms, number, sql,
    vaults::{
        load_and_lock,
        model::{Vault, VaultId},
    },
};

/// Maximum number of open invitations per vault.
const MAX_INVITATIONS: i64 = 100;

from_row! {
    struct Row {
        id: String,
        vault: String,
        role: i64,
        until_ms: i64,
        expires_at_ms: i64,
        uses: i64,
        accepted_by: String,
        recipient: String,
        created_at_ms: i64,
        created_by: String,
    }
}

macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT id, vault, role, until_ms, expires_at_ms, uses, accepted_by, recipient, \
             created_at_ms, created_by FROM invitations WHERE ",
            $rest
        )
    };
}

impl Row {
    fn into_invitation(self) -> Result<Invitation, StoreError> {
        Ok(Invitation {
            id: self.id.parse().map_err(|()| CORRUPT_MEMBER_ERROR)?,
            vault: self.vault.parse().map_err(|()| CORRUPT_MEMBER_ERROR)?,
            role: Role::from_number(self.role).ok_or(CORRUPT_MEMBER_ERROR)?,
            until_ms: number(self.until_ms),
            expires_at_ms: number(self.expires_at_ms),
            uses: u32::try_from(self.uses).map_err(|_| CORRUPT_MEMBER_ERROR)?,
            recipient: self.recipient,
            created_at_ms: number(self.created_at_ms),
            created_by: self.created_by,
        })
    }
}

/// Revokes the invitations that a key created or accepted, for one vault or for all. The key's holder may know their
/// codes.
pub(crate) async fn revoke_invitations(
    tx: &mut Tx,
    vault: Option<&VaultId>,
    key: &KeyId,
    author: &Author,
) -> Result<(), StoreError> {
    let deleted: Vec<(String, String, String)> = sqlx::query_as(
        "DELETE FROM invitations WHERE ($1 = '' OR vault = $1) \
         AND (created_by = (SELECT name FROM api_keys WHERE id = $2) OR accepted_by LIKE $3) \
         RETURNING id, vault, recipient",
    )
    .bind(vault.map_or("", VaultId::as_str))
    .bind(key.as_str())
    .bind(format!("%{key}%"))
    .fetch_all(&mut **tx)
    .await?;
    let mut drafts = Vec::with_capacity(deleted.len());
    for (id, vault, recipient) in deleted {
        delete_sealed_copies(tx, &vault, &recipient).await?;
        let detail = json!({"id": id, "with": key.as_str()});
        drafts.push(audit_entry(AuditAction::INVITATION_DELETE, vault, detail, author));
    }
    audit::append(tx, &drafts).await
}

impl Store {
    /// Adds an invitation, and deletes the vault's expired ones.
    pub async fn add_invitation(
        &self,
        new: &Invitation,
        hash: &[u8; 32],
        author: &Author,
    ) -> Result<Result<(), MemberRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            if load_and_lock(&mut tx, &new.vault).await?.is_none() {
                return Ok(Rollback(Err(MemberRefused::NoVault)));
            }
            let expired: Vec<String> = sqlx::query_scalar(
                "DELETE FROM invitations WHERE vault = $1 AND expires_at_ms <= $2 \
                 RETURNING recipient",
            )
            .bind(new.vault.as_str())
            .bind(sql(now_ms()))
            .fetch_all(&mut *tx)
            .await?;
            for recipient in expired {
                delete_sealed_copies(&mut tx, new.vault.as_str(), &recipient).await?;
            }
            let count: i64 = sqlx::query_scalar(
                "SELECT COUNT(*) FROM invitations WHERE vault = $1 AND uses > 0",
            )
            .bind(new.vault.as_str())
            .fetch_one(&mut *tx)
            .await?;
            if count >= MAX_INVITATIONS {
                let (resource, limit) = ("invitations", MAX_INVITATIONS);
                return Ok(Rollback(Err(MemberRefused::LimitReached { resource, limit })));
            }
            sqlx::query(
                "INSERT INTO invitations (id, hash, vault, role, until_ms, expires_at_ms, uses, \
                 accepted_by, recipient, created_at_ms, created_by) \
                 VALUES ($1, $2, $3, $4, $5, $6, $7, '', $8, $9, $10)",
            )
            .bind(new.id.as_str())
            .bind(&hash[..])
            .bind(new.vault.as_str())
            .bind(i64::from(i32::from(new.role.to_proto())))
            .bind(sql(new.until_ms))
            .bind(sql(new.expires_at_ms))
            .bind(i64::from(new.uses))
            .bind(&new.recipient)
            .bind(sql(new.created_at_ms))
            .bind(&new.created_by)
            .execute(&mut *tx)
            .await?;
            let detail =
                json!({"id": new.id.as_str(), "role": new.role.as_str(), "uses": new.uses});
            let entry = audit_entry(AuditAction::INVITATION_CREATE, &new.vault, detail, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Returns a vault's open invitations, newest last.
    pub async fn list_open_invitations(
        &self,
        vault: &VaultId,
    ) -> Result<Vec<Invitation>, StoreError> {
        let rows: Vec<Row> =
            sqlx::query_as(select!("vault = $1 AND uses > 0 AND expires_at_ms > $2 ORDER BY id"))
                .bind(vault.as_str())
                .bind(sql(now_ms()))
                .fetch_all(&self.readers)
                .await?;
        rows.into_iter().map(Row::into_invitation).collect()
    }

    /// Deletes an invitation and the secrets sealed to its code. Returns false if there is no such invitation.
    pub async fn remove_invitation(
        &self,
        vault: &VaultId,
        id: &InvitationId,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            if load_and_lock(&mut tx, vault).await?.is_none() {
                return Ok(Rollback(false));
            }
            let removed: Option<String> = sqlx::query_scalar(
                "DELETE FROM invitations WHERE vault = $1 AND id = $2 RETURNING recipient",
            )
            .bind(vault.as_str())
            .bind(id.as_str())
            .fetch_optional(&mut *tx)
            .await?;
            let Some(recipient) = removed else { return Ok(Rollback(false)) };
            delete_sealed_copies(&mut tx, vault.as_str(), &recipient).await?;
            let detail = json!({"id": id.as_str()});
            let entry = audit_entry(AuditAction::INVITATION_DELETE, vault, detail, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Adds a key as a member, through the invitation with this code hash.
    ///
    /// A member that already has this role or a higher one keeps it and consumes no use. The same holds for a repeated
    /// request, since the response may have been lost. A repeated request does not restore a membership that has ended
    /// since.
    pub async fn accept_invitation(
        &self,
        hash: &[u8; 32],
        (key, recipient): (&KeyId, &str),
        author: &Author,
    ) -> Result<Result<(Vault, Member), MemberRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let now = now_ms();
            let row: Option<Row> = sqlx::query_as(select!("hash = $1 AND expires_at_ms > $2"))
                .bind(&hash[..])
                .bind(sql(now))
                .fetch_optional(&mut *tx)
                .await?;
            let Some(row) = row else { return Ok(Rollback(Err(MemberRefused::NoInvitation))) };
            let is_repeat = row.accepted_by.lines().any(|it| it == key.as_str());
            let invitation = row.into_invitation()?;
            let Some(vault) = load_and_lock(&mut tx, &invitation.vault).await? else {
                return Ok(Rollback(Err(MemberRefused::NoInvitation)));
            };
            let existing = find_member(&mut tx, &vault.id, key).await?;
            let kept_member = existing.filter(|it| {
                let is_member = it.until_ms == 0 || it.until_ms > now;
                is_member && (is_repeat || it.role >= invitation.role)
            });
            if is_repeat && kept_member.is_none() {
                return Ok(Rollback(Err(MemberRefused::NoInvitation)));
            }
            if !is_repeat {
                // The invitation may have been used up or revoked in the meantime.
                let updated = sqlx::query(
                    "UPDATE invitations SET uses = uses - $1, accepted_by = accepted_by || $2 \
                     WHERE id = $3 AND uses >= $1",
                )
                .bind(i64::from(kept_member.is_none()))
                .bind(format!("{key}\n"))
                .bind(invitation.id.as_str())
                .execute(&mut *tx)
                .await?;
                if updated.rows_affected() == 0 {
                    return Ok(Rollback(Err(MemberRefused::NoInvitation)));
                }
            }
            let recipient = recipient.to_owned();
            let member = match kept_member {
                Some(existing) => Member { recipient, ..existing },
                None => Member {
                    key: key.clone(),
                    name: author.name.clone(),
                    role: invitation.role,
                    until_ms: invitation.until_ms,
                    recipient,
                    created_at_ms: now,
                    created_by: invitation.created_by,
                },
            };
            if !upsert_member(&mut tx, &vault.id, &member, true).await? {
                let limit = super::MAX_MEMBERS;
                return Ok(Rollback(Err(MemberRefused::LimitReached {
                    resource: "members",
                    limit,
                })));
            }
            let member = find_member(&mut tx, &vault.id, key).await?.ok_or(CORRUPT_MEMBER_ERROR)?;
            let entry = audit_entry(
                AuditAction::INVITATION_ACCEPT,
                &vault.id,
                audit_detail(&member),
                author,
            );
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok((vault, member))))
        })
        .await
    }
}
