//! Vaults that follow a Sui address: their settings and status.
//!
//! Every change of a follow or of its files holds the vault's lock.

mod files;
pub mod model;
mod objects;
#[cfg(test)]
mod tests;

use serde_json::json;
use sqlx::AnyConnection;

use self::model::{Follow, FollowChange, FollowId, FollowRefused};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::row::from_row,
    jobs::FencingToken,
    now_ms, number, sql, vaults,
    vaults::model::{Vault, VaultId},
};

const CORRUPT_FOLLOW_ERROR: StoreError = StoreError::Damaged { what: "followed address" };

/// All follows share the rate limit of the full nodes.
const MAX_FOLLOWS: i64 = 500;
const MAX_FOLLOWS_PER_TENANT: i64 = 10;

/// Number of objects deleted per transaction. Other writers wait during it.
const PRUNE_BATCH_SIZE: i64 = 1_000;

from_row! {
    struct Row {
        id: String,
        vault: String,
        vault_name: String,
        owner: String,
        address: String,
        trusted: String,
        api_key: String,
        key_name: String,
        revision: i64,
        synced_revision: i64,
        synced_at_ms: i64,
        problem: String,
    }
}

/// Builds a query for the follows `w` that are not stopped, and whose vault `v` exists.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT w.id, w.vault, v.name AS vault_name, v.owner, w.address, w.trusted, w.api_key, \
             COALESCE((SELECT k.name FROM api_keys k WHERE k.id = w.api_key), '') AS key_name, \
             w.revision, w.synced_revision, w.synced_at_ms, w.problem \
             FROM follows w CROSS JOIN vaults v WHERE v.id = w.vault AND w.is_stopped = 0 ",
            $rest
        )
    };
}

impl Row {
    fn into_follow(self) -> Result<Follow, StoreError> {
        Ok(Follow {
            id: self.id.parse().map_err(|()| CORRUPT_FOLLOW_ERROR)?,
            vault: self.vault.parse().map_err(|()| CORRUPT_FOLLOW_ERROR)?,
            vault_name: self.vault_name,
            owner: self.owner,
            address: self.address.parse().map_err(|_| CORRUPT_FOLLOW_ERROR)?,
            trusted: self.trusted.split_whitespace().map(str::to_owned).collect(),
            key_id: self.api_key,
            key_name: self.key_name,
            revision: number(self.revision),
            is_synced: self.synced_revision == self.revision,
            synced_at_ms: number(self.synced_at_ms),
            problem: self.problem,
        })
    }
}

async fn load(
    connection: &mut AnyConnection,
    vault: &VaultId,
) -> Result<Option<Follow>, StoreError> {
    let select = sqlx::query_as(select!("AND w.vault = $1")).bind(vault.as_str());
    let row: Option<Row> = select.fetch_optional(connection).await?;
    row.map(Row::into_follow).transpose()
}

/// Returns the limit that another follow in `vault` would exceed, if any.
async fn exceeded_limit(tx: &mut Tx, vault: &Vault) -> Result<Option<FollowRefused>, StoreError> {
    let owner = &vault.settings.owner;
    let (all, of_owner): (i64, i64) = sqlx::query_as(
        "SELECT COUNT(*), COUNT(CASE WHEN v.owner = $1 THEN 1 END) \
         FROM follows w CROSS JOIN vaults v WHERE v.id = w.vault AND w.is_stopped = 0",
    )
    .bind(owner.as_str())
    .fetch_one(&mut **tx)
    .await?;
    let limit = |what, most| FollowRefused::LimitReached { what, most };
    if !owner.is_empty() && of_owner >= MAX_FOLLOWS_PER_TENANT {
        return Ok(Some(limit("followed addresses per tenant", MAX_FOLLOWS_PER_TENANT)));
    }
    Ok((all >= MAX_FOLLOWS).then(|| limit("followed addresses", MAX_FOLLOWS)))
}

fn audit_entry(action: AuditAction, follow: &Follow, author: &Author) -> AuditDraft {
    let detail = json!({
        "name": follow.vault_name,
        "address": follow.address.to_string(),
        "trustedSenders": follow.trusted,
    });
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    AuditDraft { target: follow.vault.to_string(), detail, ..draft }
}

impl Store {
    /// Starts or changes a vault's follow, which from now on acts in the name of `author`.
    pub async fn follow_address(
        &self,
        vault: &VaultId,
        change: &FollowChange,
        author: &Author,
    ) -> Result<Result<Follow, FollowRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let Some(vault) = vaults::load_and_lock(&mut tx, vault).await? else {
                return Ok(Rollback(Err(FollowRefused::NoVault)));
            };
            let existing = load(&mut tx, &vault.id).await?;
            let (address, trusted) = match change.apply(existing.as_ref()) {
                Ok(settings) => settings,
                Err(refused) => return Ok(Rollback(Err(refused))),
            };
            if existing.is_none()
                && let Some(refused) = exceeded_limit(&mut tx, &vault).await?
            {
                return Ok(Rollback(Err(refused)));
            }
            let write = match existing {
                Some(follow) => sqlx::query(
                    "UPDATE follows SET trusted = $2, api_key = $3, revision = revision + 1, \
                     problem = '' WHERE id = $1",
                )
                .bind(follow.id.to_string()),
                None => sqlx::query(
                    "INSERT INTO follows (id, vault, address, trusted, api_key) \
                     VALUES ($1, $2, $3, $4, $5)",
                )
                .bind(FollowId::new(now_ms()).to_string())
                .bind(vault.id.to_string())
                .bind(address.to_string()),
            };
            let trusted = Vec::from_iter(trusted).join(" ");
            write.bind(trusted).bind(author.key_id.clone()).execute(&mut *tx).await?;
            let follow = load(&mut tx, &vault.id).await?.ok_or(CORRUPT_FOLLOW_ERROR)?;
            let entry = audit_entry(AuditAction::VAULT_FOLLOW, &follow, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(follow)))
        })
        .await
    }

    /// Stops a vault's follow, and returns it. Its files are kept.
    pub async fn unfollow_address(
        &self,
        vault: &VaultId,
        author: &Author,
    ) -> Result<Option<Follow>, StoreError> {
        self.transaction(None, |mut tx| async {
            vaults::load_and_lock(&mut tx, vault).await?;
            let Some(follow) = load(&mut tx, vault).await? else { return Ok(Rollback(None)) };
            let stop = sqlx::query("UPDATE follows SET is_stopped = 1 WHERE id = $1");
            stop.bind(follow.id.to_string()).execute(&mut *tx).await?;
            let entry = audit_entry(AuditAction::VAULT_UNFOLLOW, &follow, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Some(follow)))
        })
        .await
    }

    pub async fn follow_of_vault(&self, vault: &VaultId) -> Result<Option<Follow>, StoreError> {
        load(&mut *self.readers.acquire().await?, vault).await
    }

    /// Lists the follows that are not stopped.
    pub async fn follows(&self) -> Result<Vec<Follow>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!("")).fetch_all(&self.readers).await?;
        rows.into_iter().map(Row::into_follow).collect()
    }

    /// Records the result of a pass, unless the follow has changed since it was read.
    pub async fn record_follow_status(
        &self,
        fence: FencingToken,
        follow: &Follow,
        is_synced: bool,
        problem: &str,
    ) -> Result<(), StoreError> {
        self.execute(fence, || {
            sqlx::query(
                "UPDATE follows SET problem = $1, \
                 synced_revision = CASE WHEN $2 = 1 THEN revision ELSE synced_revision END, \
                 synced_at_ms = CASE WHEN $2 = 1 THEN $3 ELSE synced_at_ms END \
                 WHERE id = $4 AND revision = $5",
            )
            .bind(problem.to_owned())
            .bind(i64::from(is_synced))
            .bind(sql(now_ms()))
            .bind(follow.id.to_string())
            .bind(sql(follow.revision))
        })
        .await
        .map(drop)
    }

    /// Returns a follow that was stopped, or whose vault was deleted.
    pub async fn ended_follow(&self) -> Result<Option<FollowId>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT w.id FROM follows w WHERE w.is_stopped = 1 \
             OR (SELECT v.id FROM vaults v WHERE v.id = w.vault) IS NULL LIMIT 1",
        );
        let id: Option<String> = select.fetch_optional(&self.readers).await?;
        id.map(|id| id.parse().map_err(|()| CORRUPT_FOLLOW_ERROR)).transpose()
    }

    /// Deletes some objects of an ended follow, or the follow itself once it has none.
    pub async fn prune_follow(&self, fence: FencingToken, id: &FollowId) -> Result<(), StoreError> {
        self.transaction(fence, |mut tx| async {
            let delete = sqlx::query(
                "DELETE FROM followed_objects WHERE follow = $1 AND object IN \
                 (SELECT object FROM followed_objects WHERE follow = $1 LIMIT $2)",
            );
            let deleted = delete.bind(id.as_str()).bind(PRUNE_BATCH_SIZE).execute(&mut *tx).await?;
            if deleted.rows_affected() == 0 {
                let delete = sqlx::query("DELETE FROM follows WHERE id = $1");
                delete.bind(id.as_str()).execute(&mut *tx).await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}
