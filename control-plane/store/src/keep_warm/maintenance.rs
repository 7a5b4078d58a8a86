//! Background work on the warm set, in steps that are short enough to hold the log head. Any control plane can run the next step.

use std::collections::BTreeSet;

use super::{
    changes::{self, Resend},
    holds,
    model::{KeepWarm, WarmDefaults},
    vault::{DEFERRED_OFFSET, Scan, WarmVault},
};
use crate::{
    Commit, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    sql,
};

/// Maximum number of files in one step.
const STEP_FILES: u16 = 250;

/// How long removals stay in the feed. An edge that is away for longer lists the whole set again.
const REMOVAL_RETENTION_MS: u64 = 24 * 3_600_000;

/// Interval between checks of a vault that has holds, or whose reduction is deferred.
pub(super) const RECHECK_INTERVAL_MS: u64 = 5 * 60_000;

/// When a vault needs its next step.
enum NextStep {
    Now,
    AfterRecheckInterval,
    WhenQueued,
}

/// A way to bring a vault in line with its owner's allowance.
#[derive(Clone, Copy)]
enum Rebalance {
    AdmitCurrent,
    AdmitFallbacks,
    EvictCurrent,
    EvictFallbacks,
}

impl Store {
    /// Saves the configured defaults, for every control plane. Call it at startup, before the log is written.
    pub async fn set_warm_defaults(&self, defaults: WarmDefaults) -> Result<(), StoreError> {
        self.log_transaction(None, |mut tx, _| async move {
            let saved = sqlx::query(
                "INSERT INTO warm_head (one, warms_sites, default_allowance) VALUES (1, $1, $2) \
                 ON CONFLICT (one) DO UPDATE SET warms_sites = $1, default_allowance = $2 \
                 WHERE warm_head.warms_sites <> $1 OR warm_head.default_allowance <> $2",
            )
            .bind(i64::from(defaults.warms_sites))
            .bind(sql(defaults.allowance_bytes))
            .execute(&mut *tx)
            .await?;
            if saved.rows_affected() > 0 {
                changes::queue(&mut tx, None).await?;
            }
            restart_feed_after_gap(&mut tx).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns whether [`Self::run_warm_step`] has anything to do.
    pub async fn has_warm_work(&self, now_ms: u64) -> Result<bool, StoreError> {
        let select = sqlx::query(with_states!(
            "SELECT w.one FROM warm_head w CROSS JOIN head h WHERE w.one = 1 AND h.one = 1 \
             AND (w.log_epoch <> h.epoch OR h.warm_seq <> h.seq \
             OR (SELECT MIN(due_ms) FROM warm_vaults WHERE due_ms > 0) <= $2 \
             OR (SELECT MIN(changed_ms) FROM warm_files WHERE state = {warm.removed}) < $1 \
             OR (SELECT MIN(changed_ms) FROM warm_blobs WHERE files = 0) < $1)"
        ));
        let select = select.bind(sql(now_ms.saturating_sub(REMOVAL_RETENTION_MS)));
        let select = select.bind(DEFERRED_OFFSET + sql(now_ms));
        Ok(select.fetch_optional(&self.readers).await?.is_some())
    }

    /// Returns up to `limit` vaults that need a step, starting with the one that has waited longest.
    pub async fn due_warm_vaults(
        &self,
        now_ms: u64,
        limit: u64,
    ) -> Result<Vec<String>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT vault FROM warm_vaults WHERE due_ms > 0 AND due_ms <= $1 \
             ORDER BY due_ms LIMIT $2",
        );
        let select = select.bind(DEFERRED_OFFSET + sql(now_ms)).bind(sql(limit));
        Ok(select.fetch_all(&self.readers).await?)
    }

    /// Runs [a step](Self::run_warm_step_for) for the vault that has waited longest.
    pub async fn run_warm_step(&self, now_ms: u64) -> Result<(), StoreError> {
        let vault = self.due_warm_vaults(now_ms, 1).await?.pop();
        self.run_warm_step_for(vault.as_deref(), now_ms).await
    }

    /// Updates one batch of `vault` if it still needs a step, and prunes old removals.
    pub async fn run_warm_step_for(
        &self,
        vault: Option<&str>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        self.log_transaction(None, |mut tx, _| async move {
            restart_feed_after_gap(&mut tx).await?;
            // Another control plane may have finished the vault since it was listed.
            let select = sqlx::query_scalar(
                "SELECT vault FROM warm_vaults WHERE vault = $1 AND due_ms > 0 AND due_ms <= $2",
            );
            let select = select.bind(vault.unwrap_or_default()).bind(DEFERRED_OFFSET + sql(now_ms));
            let next: Option<String> = select.fetch_optional(&mut *tx).await?;
            if let Some(id) = next {
                let due_ms = match Box::pin(advance_vault(&mut tx, &id, now_ms)).await? {
                    NextStep::Now => sql(now_ms),
                    NextStep::AfterRecheckInterval => {
                        DEFERRED_OFFSET + sql(now_ms + RECHECK_INTERVAL_MS)
                    }
                    NextStep::WhenQueued => 0,
                };
                let update = sqlx::query("UPDATE warm_vaults SET due_ms = $1 WHERE vault = $2");
                update.bind(due_ms).bind(id).execute(&mut *tx).await?;
            }
            prune_removals(&mut tx, now_ms.saturating_sub(REMOVAL_RETENTION_MS)).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

/// Invalidates all cursors and rescans all vaults if the log has a new epoch, or has events that bypassed the warm set.
///
/// The entries stay, so that edges keep their copies. A new listing is correct before the scans end, because the feed resolves each
/// name when it sends it.
async fn restart_feed_after_gap(tx: &mut Tx) -> Result<(), StoreError> {
    let restart = sqlx::query(
        "UPDATE warm_head SET feed_id = $1, log_epoch = (SELECT epoch FROM head) \
         WHERE one = 1 AND EXISTS (SELECT 1 FROM head h WHERE h.one = 1 \
         AND (h.epoch <> warm_head.log_epoch OR h.warm_seq <> h.seq))",
    );
    if restart.bind(rand::random::<i64>()).execute(&mut **tx).await?.rows_affected() == 0 {
        return Ok(());
    }
    sqlx::query("UPDATE head SET warm_seq = seq").execute(&mut **tx).await?;
    let rescan = sqlx::query(
        "UPDATE warm_vaults SET scan = CASE WHEN scan < $1 THEN $1 ELSE scan END, scan_after = NULL",
    );
    rescan.bind(Scan::Changes as i64).execute(&mut **tx).await?;
    changes::queue(tx, None).await
}

/// Runs one step for a vault.
async fn advance_vault(tx: &mut Tx, id: &str, now_ms: u64) -> Result<NextStep, StoreError> {
    let vault = WarmVault::load(tx, id).await?;
    let vault = vault.adopt_settings(tx).await?;
    if vault.scan != Scan::Idle {
        scan_batch(tx, &vault).await?;
        return Ok(NextStep::Now);
    }
    if vault.regions == KeepWarm::Off {
        sqlx::query("DELETE FROM warm_vaults WHERE vault = $1").bind(id).execute(&mut **tx).await?;
        return Ok(NextStep::WhenQueued);
    }
    let due_holds = holds::list_due(tx, id, now_ms, STEP_FILES).await?;
    if !due_holds.is_empty() {
        changes::refresh(tx, &vault, &due_holds, Resend::Nothing).await?;
        holds::mark_checked(tx, id, &due_holds, now_ms).await?;
        return Ok(NextStep::Now);
    }
    let names = names_to_rebalance(tx, &vault).await?;
    changes::refresh(tx, &vault, &names, Resend::Nothing).await?;
    if !names.is_empty() {
        return Ok(NextStep::Now);
    }
    Ok(if vault.is_reduction_deferred || holds::exist(tx, id).await? {
        NextStep::AfterRecheckInterval
    } else {
        NextStep::WhenQueued
    })
}

/// Refreshes the next names that are in the vault or in the set.
async fn scan_batch(tx: &mut Tx, vault: &WarmVault) -> Result<(), StoreError> {
    let mut names = BTreeSet::new();
    for select in [
        "SELECT name FROM files WHERE vault = $1 AND name > $2 AND trashed_at_ms = 0 \
         ORDER BY name LIMIT $3",
        "SELECT name FROM warm_files WHERE vault = $1 AND name > $2 ORDER BY name LIMIT $3",
    ] {
        let select = sqlx::query_scalar(select).bind(&vault.id).bind(vault.scan_after.clone());
        let page: Vec<Vec<u8>> = select.bind(i64::from(STEP_FILES)).fetch_all(&mut **tx).await?;
        names.extend(page);
    }
    let names = Vec::from_iter(names.into_iter().take(STEP_FILES.into()));
    let resend = if vault.scan == Scan::Resend { Resend::Everything } else { Resend::Nothing };
    changes::refresh(tx, vault, &names, resend).await?;
    let resume_after = names.get(usize::from(STEP_FILES) - 1);
    let scan = if resume_after.is_some() { vault.scan } else { Scan::Idle };
    sqlx::query("UPDATE warm_vaults SET scan = $1, scan_after = $2 WHERE vault = $3")
        .bind(scan as i64)
        .bind(resume_after.cloned().unwrap_or_default())
        .bind(&vault.id)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// Returns the next files to evict or to admit. Fallback assets are evicted first, and admitted last.
async fn names_to_rebalance(tx: &mut Tx, vault: &WarmVault) -> Result<Vec<Vec<u8>>, StoreError> {
    let free_bytes = vault.limit - vault.totals.used_bytes;
    let steps = if free_bytes < 0 {
        [Rebalance::EvictFallbacks, Rebalance::EvictCurrent]
    } else if vault.admits_fallbacks {
        [Rebalance::AdmitCurrent, Rebalance::AdmitFallbacks]
    } else {
        [Rebalance::AdmitCurrent, Rebalance::EvictFallbacks]
    };
    for step in steps {
        let mut select = Statement::new(tx, "SELECT name FROM warm_files WHERE vault = ");
        select.bind(&vault.id).push(" AND state = ").push(match step {
            Rebalance::AdmitCurrent => with_states!("{warm.rejected}"),
            Rebalance::AdmitFallbacks => with_states!("{warm.rejected_fallback}"),
            Rebalance::EvictCurrent => with_states!("{warm.admitted}"),
            Rebalance::EvictFallbacks => with_states!("{warm.admitted_fallback}"),
        });
        if matches!(step, Rebalance::AdmitCurrent | Rebalance::AdmitFallbacks) {
            select.push(" AND cost > 0 AND cost <= ").bind(free_bytes).push(" ORDER BY cost");
        } else {
            // A quilt is freed only with its last file, so its files leave together.
            select.push(" ORDER BY blob DESC");
        }
        select.push(" LIMIT ").bind(i64::from(STEP_FILES));
        let names = select.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?;
        if !names.is_empty() {
            return Ok(names);
        }
    }
    Ok(Vec::new())
}

async fn prune_removals(tx: &mut Tx, before_ms: u64) -> Result<(), StoreError> {
    for delete in [
        with_states!(
            "DELETE FROM warm_files WHERE (vault, name) IN (SELECT vault, name FROM warm_files \
         WHERE state = {warm.removed} AND changed_ms < $1 ORDER BY changed_ms LIMIT $2) RETURNING seq"
        ),
        "DELETE FROM warm_blobs WHERE (vault, blob) IN (SELECT vault, blob FROM warm_blobs \
         WHERE files = 0 AND changed_ms < $1 ORDER BY changed_ms LIMIT $2) RETURNING seq",
    ] {
        let delete = sqlx::query_scalar(delete).bind(sql(before_ms)).bind(i64::from(STEP_FILES));
        let pruned: Vec<i64> = delete.fetch_all(&mut **tx).await?;
        if let Some(seq) = pruned.into_iter().max() {
            let update = sqlx::query("UPDATE warm_head SET pruned_seq = $1 WHERE pruned_seq < $1");
            update.bind(seq).execute(&mut **tx).await?;
        }
    }
    Ok(())
}
