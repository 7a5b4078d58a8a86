//! The state of one vault in the warm set, and the settings from which it follows.

use wcdn_proto::pb::edge::v1::Restriction;

use super::{admission::Totals, last_copies::has_last_copies, model::KeepWarm};
use crate::{
    StoreError, Tx,
    db::{row::from_row, states::with_states},
    now_ms, sql,
    tenants::restriction::{decode_restriction, restriction_of_vault},
};

/// Number of a site's most recent fallback deploys whose assets stay warm. A fallback manifest draws on no more.
const WARM_FALLBACK_DEPLOYS: i64 = 10;

/// Offset that marks a `due_ms` as the time of a deferred reduction's next check. Smaller values only order the queue,
/// so clock skew between control planes cannot delay other work.
pub(super) const DEFERRED_OFFSET: i64 = 1 << 60;

/// SQL for the setting of the vault `v`, after the default is applied.
macro_rules! effective_setting {
    () => {
        "CASE WHEN v.keep_warm <> '' THEN v.keep_warm WHEN (SELECT warms_sites FROM warm_head) = 1 \
         AND EXISTS (SELECT 1 FROM sites s WHERE s.vault = v.id) THEN '*' ELSE '!' END"
    };
}
pub(super) use effective_setting;

/// SQL for the columns `allowance` and `owner_bytes` of the owner of `v`, given the warm head `h`.
macro_rules! owner_columns {
    () => {
        "COALESCE((SELECT l.warm_allowance FROM tenant_limits l WHERE l.vault = '' AND l.owner = v.owner \
         AND l.warm_allowance >= 0), h.default_allowance) AS allowance, \
         (SELECT CAST(COALESCE(SUM(o.used_bytes), 0) AS BIGINT) FROM warm_vaults o WHERE o.owner = v.owner) AS owner_bytes"
    };
}
pub(super) use owner_columns;

/// The kind of scan that a vault needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Scan {
    Idle = 0,
    Changes = 1,
    Resend = 2,
}

/// A row of `warm_vaults`. The migration describes the fields.
pub(super) struct WarmVault {
    pub(super) id: String,
    pub(super) owner: String,
    pub(super) regions: KeepWarm,
    pub(super) deploys: String,
    pub(super) scan: Scan,
    pub(super) scan_after: Vec<u8>,
    pub(super) totals: Totals,
    /// The allowance, less the charge for the owner's other vaults. With last copies, at least the vault's own charge.
    pub(super) limit: i64,
    /// Whether `limit` or `regions` exceeds the settings, to protect last copies. Only `adopt_settings` checks the regions.
    pub(super) is_reduction_deferred: bool,
    /// False while a current file in any of the owner's vaults exceeds the allowance.
    pub(super) admits_fallbacks: bool,
    /// The number of the last change to any vault.
    pub(super) head_seq: i64,
}

from_row! {
    struct Row {
        owner: String,
        regions: String,
        deploys: String,
        scan: i64,
        scan_after: Option<Vec<u8>>,
        used_bytes: i64,
        blob_bytes: i64,
        pending_bytes: i64,
        rejected_bytes: i64,
        allowance: i64,
        owner_bytes: i64,
        vaults_over_allowance: i64,
        seq: i64,
    }
}

impl WarmVault {
    pub(super) async fn load(tx: &mut Tx, id: &str) -> Result<Self, StoreError> {
        let select = sqlx::query_as(concat!(
            "SELECT v.owner, v.regions, v.deploys, v.scan, v.scan_after, v.used_bytes, v.blob_bytes, \
             v.pending_bytes, v.rejected_bytes, h.seq, (SELECT COUNT(*) FROM warm_vaults o \
             WHERE o.owner = v.owner AND o.rejected_bytes > 0) AS vaults_over_allowance, ",
            owner_columns!(),
            " FROM warm_vaults v CROSS JOIN warm_head h WHERE v.vault = $1 AND h.one = 1"
        ));
        let row: Row = select.bind(id).fetch_one(&mut **tx).await?;
        let Row { used_bytes, blob_bytes, pending_bytes, rejected_bytes, .. } = row;
        let limit = row.allowance - (row.owner_bytes - used_bytes);
        let is_reduction_deferred =
            blob_bytes > 0 && used_bytes > limit && Box::pin(has_last_copies(tx, id)).await?;
        Ok(Self {
            id: id.to_owned(),
            owner: row.owner,
            regions: KeepWarm::decode(&row.regions),
            deploys: row.deploys,
            scan: match row.scan {
                0 => Scan::Idle,
                1 => Scan::Changes,
                _ => Scan::Resend,
            },
            scan_after: row.scan_after.unwrap_or_default(),
            totals: Totals { used_bytes, blob_bytes, pending_bytes, rejected_bytes },
            limit: if is_reduction_deferred { used_bytes } else { limit },
            is_reduction_deferred,
            admits_fallbacks: row.vaults_over_allowance == 0,
            head_seq: row.seq,
        })
    }

    pub(super) fn is_site(&self) -> bool {
        !self.deploys.is_empty()
    }

    /// Adopts the vault's current owner, setting and deploys. A difference restarts the scan.
    pub(super) async fn adopt_settings(mut self, tx: &mut Tx) -> Result<Self, StoreError> {
        let select = sqlx::query_as(concat!(
            "SELECT v.owner, ",
            effective_setting!(),
            ", ",
            restriction_of_vault!(),
            " FROM vaults v WHERE v.id = $1"
        ));
        let found: Option<(String, String, i64)> =
            select.bind(&self.id).fetch_optional(&mut **tx).await?;
        let found = found.filter(|row| decode_restriction(row.2) != Restriction::Suspended);
        let owner = found.as_ref().map_or(&self.owner, |row| &row.0);
        let chosen = found.as_ref().map_or(KeepWarm::Off, |row| KeepWarm::decode(&row.1));
        let merged = self.regions.merge(&chosen);
        let keeps_regions = merged != chosen && Box::pin(has_last_copies(tx, &self.id)).await?;
        let regions = if keeps_regions { merged } else { chosen };
        let deploys = served_deploys(tx, &self.id).await?;
        let scan = if *owner != self.owner || regions != self.regions {
            Scan::Resend
        } else if deploys != self.deploys {
            self.scan.max(Scan::Changes)
        } else {
            self.is_reduction_deferred |= keeps_regions;
            return Ok(self);
        };
        sqlx::query(
            "UPDATE warm_vaults SET owner = $2, regions = $3, deploys = $4, scan = $5, \
             scan_after = NULL WHERE vault = $1",
        )
        .bind(&self.id)
        .bind(owner)
        .bind(regions.encode())
        .bind(deploys)
        .bind(scan as i64)
        .execute(&mut **tx)
        .await?;
        if *owner != self.owner {
            self.queue_rebalance_of_owner(tx).await?;
        }
        let mut adopted = Self::load(tx, &self.id).await?;
        adopted.is_reduction_deferred |= keeps_regions;
        Ok(adopted)
    }

    /// Saves the result of a batch whose last change has the number `seq`.
    pub(super) async fn save_totals(
        &self,
        tx: &mut Tx,
        totals: Totals,
        seq: i64,
    ) -> Result<(), StoreError> {
        sqlx::query(
            "UPDATE warm_vaults SET used_bytes = $2, blob_bytes = $3, pending_bytes = $4, \
             rejected_bytes = $5, last_seq = CASE WHEN $6 > $7 THEN $6 ELSE last_seq END \
             WHERE vault = $1",
        )
        .bind(&self.id)
        .bind(totals.used_bytes)
        .bind(totals.blob_bytes)
        .bind(totals.pending_bytes)
        .bind(totals.rejected_bytes)
        .bind(seq)
        .bind(self.head_seq)
        .execute(&mut **tx)
        .await?;
        sqlx::query("UPDATE warm_head SET seq = $1").bind(seq).execute(&mut **tx).await?;
        Ok(())
    }

    /// Queues the owner's vaults with rejected files that may fit now, or with fallback assets that must be evicted.
    pub(super) async fn queue_rebalance_of_owner(&self, tx: &mut Tx) -> Result<(), StoreError> {
        let update = sqlx::query(with_states!(
            "UPDATE warm_vaults SET due_ms = $1 WHERE owner = $2 AND (due_ms = 0 OR due_ms > $3) \
             AND (rejected_bytes > 0 OR (SELECT f.state FROM warm_files f \
             WHERE f.vault = warm_vaults.vault AND f.state = CASE WHEN EXISTS \
             (SELECT 1 FROM warm_vaults o WHERE o.owner = $2 AND o.rejected_bytes > 0) \
             THEN {warm.admitted_fallback} ELSE {warm.rejected_fallback} END \
             ORDER BY f.blob LIMIT 1) IS NOT NULL)"
        ));
        let update = update.bind(sql(now_ms())).bind(&self.owner).bind(DEFERRED_OFFSET);
        update.execute(&mut **tx).await?;
        Ok(())
    }
}

/// Returns the current value for `warm_vaults.deploys`.
async fn served_deploys(tx: &mut Tx, vault: &str) -> Result<String, StoreError> {
    let select = sqlx::query_scalar("SELECT live FROM sites WHERE vault = $1").bind(vault);
    let live: Option<String> = select.fetch_optional(&mut **tx).await?;
    let Some(live) = live else { return Ok(String::new()) };
    let select = sqlx::query_scalar(
        "SELECT id FROM deploys WHERE vault = $1 AND id <> $2 AND fallback_until_ms > 0 \
         ORDER BY fallback_since_ms DESC, id LIMIT $3",
    );
    let select = select.bind(vault).bind(&live).bind(WARM_FALLBACK_DEPLOYS);
    let mut deploys: Vec<String> = select.fetch_all(&mut **tx).await?;
    deploys.insert(0, live);
    Ok(deploys.join(",") + ",")
}
