//! Removal of old deploys, and of the content that only they used.
//!
//! A request only marks a deploy as deleted. A background job then drops its manifest and moves its unused files to the trash, where
//! they are no longer renewed.

use super::{
    DELETED, invalidate,
    model::{Deploy, Site},
};
use crate::{
    Commit, Store, StoreError, Tx,
    db::statement::Statement,
    files::{names, quota},
    jobs::FencingToken,
    sql, vaults,
};

/// Maximum number of unpublished deploys of one site. Creating another deletes the oldest.
const MAX_UNPUBLISHED: i64 = 20;

/// Manifest entries removed in one transaction.
const BATCH_ROWS: i64 = 500;

/// Deletes the oldest unpublished deploys beyond the limit. A preview never displaces another kind of deploy.
pub(super) async fn limit_unpublished(
    tx: &mut Tx,
    site: &Site,
    is_preview: bool,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE deploys SET remove_at_ms = $1 \
         WHERE vault = $2 AND remove_at_ms > $1 AND preview >= $4 AND id NOT IN (SELECT id \
         FROM deploys WHERE vault = $2 AND remove_at_ms > $1 ORDER BY number DESC LIMIT $3)",
    )
    .bind(DELETED)
    .bind(site.vault.id.as_str())
    .bind(MAX_UNPUBLISHED)
    .bind(i64::from(is_preview))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Keeps `retained` published deploys of the same kind as `newest`, including it. Previews never displace deploys that were live.
///
/// The newest previews of `retained` branches are kept too, so that a busy branch does not end the URLs of the others.
pub(super) async fn limit_published(
    tx: &mut Tx,
    site: &Site,
    newest: &Deploy,
    retained: u32,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE deploys SET remove_at_ms = $1, fallback_until_ms = 0 \
         WHERE vault = $2 AND remove_at_ms = 0 AND preview = $3 AND id <> $4 \
         AND id NOT IN (SELECT id FROM deploys \
         WHERE vault = $2 AND remove_at_ms = 0 AND preview = $3 AND id <> $4 \
         ORDER BY published_at_ms DESC, number DESC LIMIT $5) \
         AND (preview = 0 OR number NOT IN (SELECT MAX(number) FROM deploys \
         WHERE vault = $2 AND remove_at_ms = 0 AND branch_label <> '' \
         GROUP BY branch_label ORDER BY MAX(number) DESC LIMIT $6))",
    )
    .bind(DELETED)
    .bind(site.vault.id.as_str())
    .bind(i64::from(newest.is_preview))
    .bind(&newest.id)
    .bind(i64::from(retained.saturating_sub(1)))
    .bind(i64::from(retained))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

impl Store {
    /// Does one batch of cleanup that is due at `now_ms`. Returns whether there was any.
    pub async fn prune_deploys(
        &self,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<bool, StoreError> {
        let due: Option<(String, String)> = sqlx::query_as(
            "SELECT id, vault FROM deploys \
             WHERE remove_at_ms > 0 AND remove_at_ms <= $1 UNION ALL SELECT id, vault \
             FROM deploys WHERE fallback_until_ms > 0 AND fallback_until_ms <= $1 LIMIT 1",
        )
        .bind(sql(now_ms))
        .fetch_optional(&self.readers)
        .await?;
        let Some((id, vault)) = &due else { return Ok(false) };
        self.transaction(fence, |mut tx| async {
            let vault_id = vault.parse().map_err(|()| StoreError::Damaged { what: "deploy" })?;
            vaults::load_and_lock(&mut tx, &vault_id).await?;
            // Both updates check again, because the deploy may have been published before the lock.
            let expire = "UPDATE deploys SET fallback_until_ms = 0 WHERE id = $1 \
                AND fallback_until_ms > 0 AND fallback_until_ms <= $2";
            let expired = sqlx::query(expire).bind(id).bind(sql(now_ms)).execute(&mut *tx).await?;
            if expired.rows_affected() > 0 {
                invalidate::replace_fallback_tag(&mut tx, vault).await?;
                names::enqueue_vault(&mut tx, &[vault]).await?;
            }
            let delete = "UPDATE deploys SET remove_at_ms = $1 WHERE id = $2 \
                AND remove_at_ms > 0 AND remove_at_ms <= $3";
            let delete = sqlx::query(delete).bind(DELETED).bind(id).bind(sql(now_ms));
            if delete.execute(&mut *tx).await?.rows_affected() > 0 {
                remove_batch(&mut tx, vault, id, now_ms).await?;
            }
            Ok(Commit(tx, true))
        })
        .await
    }
}

/// Removes some entries of a deleted deploy, or the deploy itself once it has none.
async fn remove_batch(tx: &mut Tx, vault: &str, id: &str, now_ms: u64) -> Result<(), StoreError> {
    let released: Vec<Vec<u8>> = sqlx::query_scalar(
        "DELETE FROM deploy_files WHERE deploy = $1 AND path IN \
         (SELECT path FROM deploy_files WHERE deploy = $1 LIMIT $2) RETURNING name",
    )
    .bind(id)
    .bind(BATCH_ROWS)
    .fetch_all(&mut **tx)
    .await?;
    if released.is_empty() {
        let delete =
            sqlx::query_as("DELETE FROM deploys WHERE id = $1 RETURNING created_by, charged_bytes");
        let charges = delete.bind(id).fetch_all(&mut **tx).await?;
        return quota::refund(tx, vault, charges).await.map(drop);
    }
    let mut trash =
        Statement::new(tx, "UPDATE files SET revision = revision + 1, trashed_at_ms = ");
    trash.bind(sql(now_ms)).push(", changed_at_ms = ").bind(sql(now_ms));
    trash.push(" WHERE trashed_at_ms = 0 AND vault = ").bind(vault.to_owned());
    trash.push(" AND name IN ").list(released).push(
        " AND NOT EXISTS (SELECT 1 FROM deploy_files d CROSS JOIN deploys p WHERE d.name = files.name \
         AND p.id = d.deploy AND p.vault = files.vault) RETURNING name",
    );
    for name in trash.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await? {
        names::enqueue_file(tx, vault, &name).await?;
    }
    Ok(())
}
