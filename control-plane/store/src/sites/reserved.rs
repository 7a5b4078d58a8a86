//! Reserved site names: the rows of `sites` that have no vault.

use serde_json::json;

use super::invalidate::new_tag;
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    now_ms, sql,
    tenants::inherit,
};

impl Store {
    /// Reserves a name for an owner, or for nobody if `owner` is empty. Returns false if a site has the name.
    pub async fn reserve_site_name(
        &self,
        name: &str,
        owner: &str,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let former = sqlx::query_scalar("SELECT owner FROM sites WHERE name = $1").bind(name);
            let former: Option<String> = former.fetch_optional(&mut *tx).await?;
            let reserve = sqlx::query(
                "INSERT INTO sites (name, vault, owner, live, content_tag, fallback_tag, \
                 deploys, created_at_ms, deployed_at_ms, reserved_at_ms) \
                 VALUES ($1, '', $2, '', $3, $3, 0, 0, 0, $4) \
                 ON CONFLICT (name) DO UPDATE SET owner = $2, reserved_at_ms = $4 \
                 WHERE sites.vault = ''",
            )
            .bind(name)
            .bind(owner)
            .bind(new_tag())
            .bind(sql(now_ms()));
            if reserve.execute(&mut *tx).await?.rows_affected() == 0 {
                return Ok(Rollback(false));
            }
            if former.as_deref() != Some(owner) {
                inherit::from_site(&mut tx, name, None).await?;
            }
            record(&mut tx, AuditAction::SITE_RESERVE_NAME, name, owner, author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }

    /// Makes a name available to every owner. Returns false if it was not reserved.
    pub async fn release_site_name(&self, name: &str, author: &Author) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let release = sqlx::query_scalar(
                "DELETE FROM sites WHERE name = $1 AND vault = '' RETURNING owner",
            );
            let owner: Option<String> = release.bind(name).fetch_optional(&mut *tx).await?;
            let Some(owner) = owner else { return Ok(Rollback(false)) };
            inherit::from_site(&mut tx, name, None).await?;
            record(&mut tx, AuditAction::SITE_RELEASE_NAME, name, &owner, author).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}

async fn record(
    tx: &mut Tx,
    action: AuditAction,
    name: &str,
    owner: &str,
    author: &Author,
) -> Result<(), StoreError> {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    let (target, detail) = (name.to_owned(), json!({"site": name, "owner": owner}));
    audit::append(tx, &[AuditDraft { target, detail, ..draft }]).await.map(drop)
}
