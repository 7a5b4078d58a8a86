//! Changing a vault's keep-warm setting, and reading it with the vault's totals.

use serde_json::{Value, json};
use wcdn_proto::pb::edge::v1::Restriction;

use super::{
    model::{KeepWarm, ListedWarmVault, WarmSummary},
    vault::{DEFERRED_OFFSET, effective_setting, owner_columns},
};
use crate::{
    Commit, Rollback, Store, StoreError,
    audit::{self, author::Author, model::AuditAction},
    db::{row::from_row, states::with_states},
    files::names,
    number,
    revision::{RevisionPrecondition, revision_of},
    tenants::restriction::{decode_restriction, restriction_of_vault},
    vaults::{VaultRefused, audit_detail, audit_entry, load_and_lock, model::VaultId},
};

from_row! {
    struct SummaryRow {
        keep_warm: String,
        setting: String,
        restriction: i64,
        is_updating: i64,
        allowance: i64,
        owner_bytes: i64,
        blob_bytes: i64,
        pending_bytes: i64,
        spooled_bytes: i64,
        rejected_bytes: i64,
        feed_id: i64,
        last_seq: i64,
    }
}

impl Store {
    /// Replaces a vault's setting. It takes effect when the vault's name event is published.
    ///
    /// `replaces` applies to [`WarmSummary::revision`], not to the vault's revision.
    pub async fn set_keep_warm(
        &self,
        id: &VaultId,
        setting: &KeepWarm,
        replaces: &RevisionPrecondition,
        author: &Author,
    ) -> Result<Result<(), VaultRefused>, StoreError> {
        self.transaction(None, |mut tx| async move {
            let Some(vault) = load_and_lock(&mut tx, id).await? else {
                return Ok(Rollback(Err(VaultRefused::NotFound)));
            };
            let select = sqlx::query_scalar("SELECT keep_warm FROM vaults WHERE id = $1");
            let before: String = select.bind(id.as_str()).fetch_one(&mut *tx).await?;
            let revision = revision_of(before.as_bytes());
            if !replaces.allows_revision(revision) {
                return Ok(Rollback(Err(VaultRefused::RevisionMismatch { revision })));
            }
            // The new revision also makes the catalog record the vault.
            sqlx::query("UPDATE vaults SET keep_warm = $1, revision = revision + 1 WHERE id = $2")
                .bind(setting.encode())
                .bind(id.as_str())
                .execute(&mut *tx)
                .await?;
            names::enqueue_vault(&mut tx, &[id.as_str()]).await?;
            let mut detail = json!({
                "name": vault.name,
                "before": audit_detail(&vault.settings),
                "after": audit_detail(&vault.settings),
            });
            detail["before"]["keepWarm"] = audit_value(&KeepWarm::decode(&before));
            detail["after"]["keepWarm"] = audit_value(setting);
            let entry = audit_entry(AuditAction::VAULT_UPDATE, id, detail, author);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(())))
        })
        .await
    }

    /// Returns up to `limit` warm vaults: those with a deferred reduction, then those over the allowance, then the largest.
    pub async fn list_warm_vaults(&self, limit: u16) -> Result<Vec<ListedWarmVault>, StoreError> {
        let select = sqlx::query_as(
            "SELECT vault, CAST(CASE WHEN due_ms > $1 THEN 1 ELSE 0 END AS BIGINT) AS is_deferred \
             FROM warm_vaults WHERE regions <> '!' \
             ORDER BY is_deferred DESC, rejected_bytes DESC, used_bytes DESC, vault LIMIT $2",
        );
        let select = select.bind(DEFERRED_OFFSET).bind(i64::from(limit));
        let rows: Vec<(String, i64)> = select.fetch_all(&self.readers).await?;
        let vaults = rows.into_iter().map(|(id, is_deferred)| ListedWarmVault {
            id,
            is_reduction_deferred: is_deferred != 0,
        });
        Ok(vaults.collect())
    }

    /// Returns a vault's setting and totals, or `None` if the vault does not exist.
    pub async fn warm_summary(&self, id: &VaultId) -> Result<Option<WarmSummary>, StoreError> {
        let select = sqlx::query_as(with_states!(concat!(
            "SELECT v.keep_warm, h.feed_id, ",
            effective_setting!(),
            " AS setting, ",
            restriction_of_vault!(),
            " AS restriction, ",
            owner_columns!(),
            ", CAST(CASE WHEN (w.due_ms = 0 OR w.due_ms > $2) \
             AND NOT EXISTS (SELECT 1 FROM moved_names m \
             WHERE m.vault = $1) THEN 0 ELSE 1 END AS BIGINT) AS is_updating, \
             (SELECT CAST(COALESCE(SUM(b.length), 0) AS BIGINT) FROM blobs b WHERE w.deploys = '' \
             AND b.vault = $1 AND b.spool <> '' AND b.state < {blob.certified}) AS spooled_bytes, \
             COALESCE(w.blob_bytes, 0) AS blob_bytes, COALESCE(w.pending_bytes, 0) AS pending_bytes, \
             COALESCE(w.rejected_bytes, 0) AS rejected_bytes, COALESCE(w.last_seq, 0) AS last_seq \
             FROM vaults v CROSS JOIN warm_head h LEFT JOIN warm_vaults w ON w.vault = v.id \
             WHERE v.id = $1 AND h.one = 1"
        )));
        let select = select.bind(id.as_str()).bind(DEFERRED_OFFSET);
        let row: Option<SummaryRow> = select.fetch_optional(&self.readers).await?;
        Ok(row.map(|row| WarmSummary {
            setting: KeepWarm::decode(&row.setting),
            is_default: row.keep_warm.is_empty(),
            revision: revision_of(row.keep_warm.as_bytes()),
            is_suspended: decode_restriction(row.restriction) == Restriction::Suspended,
            is_updating: row.is_updating != 0,
            allowance_bytes: number(row.allowance),
            used_bytes: number(row.owner_bytes),
            blob_bytes: number(row.blob_bytes),
            // Without `uploads.serve_pending`, an upload enters the set only when it is certified.
            pending_bytes: number(row.pending_bytes.max(row.spooled_bytes)),
            rejected_bytes: number(row.rejected_bytes),
            feed_id: row.feed_id,
            last_seq: row.last_seq,
        }))
    }
}

fn audit_value(setting: &KeepWarm) -> Value {
    match setting {
        KeepWarm::Default => Value::Null,
        KeepWarm::Off => json!(false),
        KeepWarm::AllRegions => json!(true),
        KeepWarm::Regions(regions) => json!(regions),
    }
}
