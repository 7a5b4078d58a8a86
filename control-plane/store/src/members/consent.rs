//! Whether a member consented to its membership.
//!
//! Any owner can add any key by its ID. Without consent, the key's webhooks receive the vault's events only if they name the
//! vault, and tenants do not see the key's name.

use sqlx::AnyConnection;

use crate::{
    Commit, Store, StoreError, Tx,
    keys::{model::Key, row::load_key},
    vaults::model::VaultId,
};

/// The value of `members.consent` in rows that an older control plane wrote.
const CONSENT_UNDETERMINED: i64 = -1;

/// Allowance for the audit log and a control plane using different clocks.
const CLOCK_SKEW_MS: i64 = 60_000;

/// Whether being added by the key `adder` counts as consent of `member`: an operator or the same tenant added it. Both are key IDs.
pub(super) async fn is_consent_implied(
    tx: &mut Tx,
    adder: &str,
    member: &str,
) -> Result<bool, StoreError> {
    let (Some(adder), Some(member)) =
        (find_api_key(tx, adder).await?, find_api_key(tx, member).await?)
    else {
        // Only the control plane itself acts without a key.
        return Ok(true);
    };
    let is_shared = |owner| member.settings.owners.contains(owner);
    Ok(!adder.settings.is_bound()
        || adder.id == member.id
        || adder.settings.owners.iter().any(is_shared))
}

/// Interprets a row's `consent` column. An undetermined value is derived from the row and the audit log, and stored.
pub(crate) async fn is_consent_given(
    tx: &mut Tx,
    vault: &str,
    member: &str,
    stored: i64,
) -> Result<bool, StoreError> {
    if stored != CONSENT_UNDETERMINED {
        return Ok(stored > 0);
    }
    let adder: Option<String> = sqlx::query_scalar(
        "SELECT k.id FROM members m JOIN api_keys k ON k.name = m.created_by \
         WHERE m.vault = $1 AND m.member = $2",
    )
    .bind(vault)
    .bind(member)
    .fetch_optional(&mut **tx)
    .await?;
    let is_given = is_consent_implied(tx, &adder.unwrap_or_default(), member).await?
        || has_accepted_invitation(tx, vault, member).await?;
    sqlx::query(
        "UPDATE members SET consent = $1 WHERE vault = $2 AND member = $3 AND consent = $4",
    )
    .bind(i64::from(is_given))
    .bind(vault)
    .bind(member)
    .bind(CONSENT_UNDETERMINED)
    .execute(&mut **tx)
    .await?;
    Ok(is_given)
}

impl Store {
    /// Returns the key IDs of a vault's members that have not consented.
    pub async fn members_without_consent(
        &self,
        vault: &VaultId,
    ) -> Result<Vec<String>, StoreError> {
        let rows: Vec<(String, i64)> = sqlx::query_as(
            "SELECT member, consent FROM members WHERE vault = $1 AND consent < 1 ORDER BY member",
        )
        .bind(vault.as_str())
        .fetch_all(&self.readers)
        .await?;
        if rows.iter().all(|(_, stored)| *stored != CONSENT_UNDETERMINED) {
            return Ok(rows.into_iter().map(|(member, _)| member).collect());
        }
        self.transaction(None, |mut tx| async {
            let mut members = Vec::new();
            for (member, stored) in rows.iter().cloned() {
                if !is_consent_given(&mut tx, vault.as_str(), &member, stored).await? {
                    members.push(member);
                }
            }
            Ok(Commit(tx, members))
        })
        .await
    }
}

async fn find_api_key(tx: &mut Tx, id: &str) -> Result<Option<Key>, StoreError> {
    let Ok(id) = id.parse() else { return Ok(None) };
    load_key(tx, &id).await
}

/// Whether the audit log shows that the member accepted an invitation during its current membership.
async fn has_accepted_invitation(
    connection: &mut AnyConnection,
    vault: &str,
    member: &str,
) -> Result<bool, StoreError> {
    let seq: Option<i64> = sqlx::query_scalar(
        "SELECT a.seq FROM audit a JOIN members m ON m.vault = a.target AND m.member = a.key_id \
         WHERE a.action = 'invitation.accept' AND a.target = $1 AND a.key_id = $2 \
         AND a.at_ms >= m.created_at_ms - $3 LIMIT 1",
    )
    .bind(vault)
    .bind(member)
    .bind(CLOCK_SKEW_MS)
    .fetch_optional(connection)
    .await?;
    Ok(seq.is_some())
}
