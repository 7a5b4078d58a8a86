//! The order in which deploys go live.
//!
//! A deploy replaces those that were created before it, whichever is published first. A rollback or a promotion counts as newer
//! than every existing deploy. Each switch records its effect on the unpublished deploys, so no decision depends on a clock.

use super::model::{Deploy, Site, SiteRefused, Switch, SwitchKind};
use crate::{StoreError, Tx, sql};

impl Switch<'_> {
    /// Returns whether an earlier call has made this switch. A deploy is published only once, even if it was replaced since.
    pub(super) fn is_done(&self, site: &Site, deploy: &Deploy) -> bool {
        match self.kind {
            SwitchKind::Publish => deploy.is_published,
            SwitchKind::Rollback { .. } => site.live == deploy.id,
        }
    }

    /// Checks that a locked site may switch to a deploy.
    pub(super) fn check(&self, site: &Site, deploy: &Deploy) -> Result<(), SiteRefused> {
        deploy.check_not_overtaken()?;
        if site.live != self.replaces {
            return Err(SiteRefused::LiveChanged(deploy.id.clone()));
        }
        // The password may have been removed since the caller's own check.
        if self.kind.makes_public() { Ok(()) } else { site.check_stays_protected(deploy) }
    }
}

impl Deploy {
    /// Checks that no other switch keeps this deploy from going live.
    pub fn check_not_overtaken(&self) -> Result<(), SiteRefused> {
        match self.overtaken_by.clone() {
            Some(by) => Err(SiteRefused::Overtaken { deploy: self.id.clone(), by }),
            None => Ok(()),
        }
    }
}

/// Records in the unpublished deploys of a locked site that `live` goes live. Returns how many it overtakes.
pub(super) async fn record_switch(
    tx: &mut Tx,
    site: &Site,
    live: &Deploy,
    kind: SwitchKind,
) -> Result<u64, StoreError> {
    let is_rollback = kind != SwitchKind::Publish;
    let position = if is_rollback { i64::MAX } else { sql(live.number) };
    let overtaken = sqlx::query(
        "UPDATE deploys SET overtaken_by = $1, overtaken_by_rollback = $2 WHERE vault = $3 \
         AND number < $4 AND published_at_ms = 0 AND preview = 0 AND overtaken_by = ''",
    )
    .bind(&live.id)
    .bind(i64::from(is_rollback))
    .bind(site.vault.id.as_str())
    .bind(position)
    .execute(&mut **tx)
    .await?;
    sqlx::query(
        "UPDATE deploys SET follows = $1 \
         WHERE vault = $2 AND number > $3 AND published_at_ms = 0 AND preview = 0",
    )
    .bind(&live.id)
    .bind(site.vault.id.as_str())
    .bind(position)
    .execute(&mut **tx)
    .await?;
    Ok(overtaken.rows_affected())
}
