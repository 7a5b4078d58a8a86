//! The stored count of a deploy's files, so that listing deploys reads no manifest.

use serde::{Deserialize, Serialize};

use super::model::{Deploy, DeployProgress, Site};
use crate::{Store, StoreError, files::model::RenewalStatus};

/// How long a count is used while it can change without its stamp, as it does in a renewal.
const RECOUNT_MS: u64 = 10 * 60_000;

/// The count of a deploy that has no file on its way to Walrus.
#[derive(Debug, Serialize, Deserialize)]
struct Summary {
    /// The state of the site before the count.
    stamp: String,
    counted_at_ms: u64,
    missing: u32,
    end_epoch: u32,
}

impl Deploy {
    /// Returns the stored count, if no file of the deploy has changed since. `epoch` is the current Walrus epoch.
    ///
    /// A failed renewal does not change the stamp, so the caller must not use the count of a site whose renewals fail.
    pub fn stored_progress(
        &self,
        site: &Site,
        epoch: Option<u32>,
        now_ms: u64,
    ) -> Option<DeployProgress> {
        let Summary { stamp, counted_at_ms, missing, end_epoch } =
            serde_json::from_str(&self.summary).ok()?;
        let epoch = epoch.filter(|_| end_epoch > 0);
        let is_recent = now_ms.saturating_sub(counted_at_ms) < RECOUNT_MS;
        let is_end_known = epoch.is_none_or(|epoch| match end_epoch.saturating_sub(epoch) {
            0 => false,
            1 => is_recent,
            _ => true,
        });
        // A missing file can arrive as a new version, which does not change the stamp.
        let is_current = is_end_known && (missing == 0 || self.is_published || is_recent);
        (stamp == self.stamp(site) && is_current).then(|| DeployProgress {
            missing,
            end_epoch,
            ..DeployProgress::default()
        })
    }

    /// Returns a value that changes with the deploy's files. The site's tag covers only published deploys.
    fn stamp(&self, site: &Site) -> String {
        match self.is_published {
            true => site.content_tag.clone(),
            false => format!("{} {}", site.content_tag, site.vault.files),
        }
    }
}

impl Store {
    /// Stores a count, unless it is about to change or is stored already. `site` must have been read before the count.
    pub async fn save_deploy_progress(
        &self,
        site: &Site,
        deploy: &Deploy,
        progress: &DeployProgress,
        epoch: Option<u32>,
        now_ms: u64,
    ) -> Result<(), StoreError> {
        let DeployProgress { missing, storing, warming, failed, end_epoch, .. } = *progress;
        let stored =
            deploy.stored_progress(site, epoch, now_ms).map(|it| (it.missing, it.end_epoch));
        let is_changing = storing > 0
            || failed > 0
            || (warming > 0 && !deploy.is_published)
            || progress.renewal != RenewalStatus::default();
        let summary = match stored {
            None if is_changing => return Ok(()),
            Some(_) if is_changing => String::new(),
            Some(stored) if stored == (missing, end_epoch) => return Ok(()),
            _ => {
                let summary = Summary {
                    stamp: deploy.stamp(site),
                    counted_at_ms: now_ms,
                    missing,
                    end_epoch,
                };
                serde_json::json!(summary).to_string()
            }
        };
        let update = || {
            sqlx::query("UPDATE deploys SET summary = $1 WHERE id = $2")
                .bind(&summary)
                .bind(&deploy.id)
        };
        self.execute(None, update).await.map(drop)
    }
}
