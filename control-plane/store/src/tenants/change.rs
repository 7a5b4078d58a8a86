//! Changes to limits, by callers and by traffic, with their audit entries and notifications to edges.

use serde_json::json;
use wcdn_proto::pb::admin::v1 as admin;

use super::{
    model::{LimitChange, LimitRefused, Limits, Subject},
    report,
    rows::{self, select_limits},
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    files::names,
    jobs::FencingToken,
    publishing::budget,
    revision::RevisionPrecondition,
    vaults,
};

impl Store {
    /// Changes a subject's limits, and returns them. A new cap is compared with the recorded traffic at once.
    pub async fn change_limits(
        &self,
        subject: &Subject,
        change: &LimitChange,
        replaces: &RevisionPrecondition,
        author: &Author,
        now_ms: u64,
    ) -> Result<Result<admin::Limits, LimitRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            // A vault that takes over this one's name must see the change.
            if let Subject::Vault(id) = subject
                && let Ok(id) = id.parse()
            {
                vaults::load_and_lock(&mut tx, &id).await?;
            }
            let before = rows::lock(&mut tx, subject).await?;
            if !replaces.allows_revision(before.revision()) {
                return Ok(Rollback(Err(LimitRefused::Changed)));
            }
            let mut after = before.clone();
            if let Err(refused) = after.apply(change, now_ms) {
                return Ok(Rollback(Err(refused)));
            }
            if after.max_frost_per_day != before.max_frost_per_day {
                budget::retry_uploads_of_owner(&mut tx, &after.owner, now_ms).await?;
            }
            let action = match change {
                LimitChange::Suspend { .. } => AuditAction::TENANT_SUSPEND,
                LimitChange::Resume => AuditAction::TENANT_RESUME,
                LimitChange::ByOperator { .. } | LimitChange::TenantCap(_) => {
                    AuditAction::TENANT_LIMIT
                }
            };
            let entry =
                AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
            let limits = write(&mut tx, &before, after, Some(entry), now_ms).await?;
            Ok(Commit(tx, Ok(limits)))
        })
        .await
    }

    /// Applies or lifts the caps whose traffic has crossed a threshold, which includes the start of a month.
    pub async fn enforce_traffic_caps(
        &self,
        now_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let (capped, traffic) = self
            .in_time(async {
                let mut tx = self.read_at_once().await?;
                let capped: Vec<Limits> = sqlx::query_as(select_limits!(
                    " FROM tenant_limits l WHERE (operator_cap > 0 OR tenant_cap > 0) \
                     AND (l.vault = '' OR EXISTS (SELECT 1 FROM vaults v WHERE v.id = l.vault))"
                ))
                .fetch_all(&mut *tx)
                .await?;
                let traffic =
                    rows::monthly_traffic(&mut tx, &Vec::from_iter(&capped), now_ms).await?;
                Ok((capped, traffic))
            })
            .await?;
        for (limits, bytes) in capped.iter().zip(traffic) {
            if limits.threshold(bytes) != limits.cap_percent {
                self.transaction(fence, |mut tx| async {
                    let current = rows::lock(&mut tx, &limits.subject()).await?;
                    write(&mut tx, &current, current.clone(), None, now_ms).await?;
                    Ok(Commit(tx, ()))
                })
                .await?;
            }
        }
        Ok(())
    }
}

/// Compares locked limits with their traffic and saves them. Queues the events for edges, and writes the audit entries.
async fn write(
    tx: &mut Tx,
    before: &Limits,
    mut after: Limits,
    entry: Option<AuditDraft>,
    now_ms: u64,
) -> Result<admin::Limits, StoreError> {
    after.cap_percent = after.threshold(rows::monthly_traffic(tx, &[&after], now_ms).await?[0]);
    rows::save(tx, &after).await?;
    if after.restriction() != before.restriction() || after.warm_allowance != before.warm_allowance
    {
        let select =
            sqlx::query_as("SELECT id, name FROM vaults WHERE id = $1 OR (owner = $2 AND $1 = '')");
        let covered: Vec<(String, String)> =
            select.bind(&after.vault).bind(&after.owner).fetch_all(&mut **tx).await?;
        for (id, name) in covered {
            names::enqueue_vault(tx, &[&id, &name]).await?;
        }
    }
    let limits = report::describe(tx, &after, now_ms).await?;
    let detail = json!({
        "kind": limits.kind, "name": limits.name, "owner": limits.owner, "reason": limits.reason,
        "operatorCapBytes": after.operator_cap, "tenantCapBytes": after.tenant_cap,
        "trafficBytes": limits.traffic_bytes, "maxFrostPerDay": after.max_frost_per_day,
        "warmAllowanceBytes": after.warm_allowance.bytes(),
    });
    let crossed = match after.cap_percent {
        percent if percent <= before.cap_percent => None,
        100 => Some(AuditAction::TENANT_CAP_REACHED),
        _ => Some(AuditAction::TENANT_CAP_WARNING),
    };
    let crossed = crossed.map(|action| AuditDraft::system(action, "", json!({})));
    let target = if after.vault.is_empty() { &after.owner } else { &after.vault };
    let complete = |entry| AuditDraft { target: target.clone(), detail: detail.clone(), ..entry };
    let entries = Vec::from_iter(entry.into_iter().chain(crossed).map(complete));
    if !entries.is_empty() {
        audit::append(tx, &entries).await?;
    }
    Ok(limits)
}
