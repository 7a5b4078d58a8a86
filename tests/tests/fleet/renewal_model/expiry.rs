//! The checks of expiry:
//!
//! - No file is shown as expired while Walrus has it.
//! - A renewing file that is five days from its expiry has a warning that is firing.
//! - No renewing file is lost, unless the scenario has shortages. Then that warning came first, and an alert stays afterwards.

use std::collections::BTreeMap;

use wcdn_proto::BlobId;

use super::{
    conditions::{DAY, epoch_end, log},
    deployment::{Deployment, File},
    scenario::Scenario,
    vaults::SCRATCH,
};

/// Time before an expiry from which a warning must fire.
pub(super) const WARNING_LEAD: u64 = 5 * DAY;

/// The alert rules that announce a loss.
const WARNINGS: [&str; 5] = [
    "renewals-overdue",
    "renewals-failing",
    "renewal-budget-short",
    "renewal-wallet-short",
    "epoch-stale",
];

/// The alert rule that reports a loss.
const LOSS: &str = "renewing-files-expired";

#[derive(Default)]
pub(super) struct Expiry {
    /// The lost blobs, with their vaults.
    pub(super) lost: BTreeMap<BlobId, String>,
    /// Whether a late step had no warning. One that fires all the time would announce nothing.
    pub(super) was_quiet: bool,
    /// The latest end epoch before which a warning was firing.
    warned_epoch: u32,
}

impl Expiry {
    /// Compares the files with Walrus. `harm.rs` checks the failed ones.
    pub(super) fn check_files(
        &mut self,
        deployment: &Deployment,
        scenario: &Scenario,
        files: &[File],
    ) {
        let epoch = deployment.simulator().chain.epoch();
        for file in files.iter().filter(|file| file.was_stored()) {
            if deployment.end_epoch(file).is_some() {
                assert_eq!(file.status, "certified", "Walrus has {file:?}");
            } else if file.vault != SCRATCH.name
                && self.lost.insert(file.blob.unwrap(), file.vault.clone()).is_none()
            {
                log(deployment.now(), &format!("lost {}", file.path()));
                let seed = scenario.seed;
                assert!(scenario.may_lose_files, "seed {seed} lost {file:?}");
                assert_eq!(self.warned_epoch, epoch, "seed {seed}: no warning preceded {file:?}");
            }
        }
    }

    pub(super) async fn check_alerts(
        &mut self,
        deployment: &mut Deployment,
        scenario: &Scenario,
        files: &[File],
        time: u64,
    ) {
        if time + WARNING_LEAD >= epoch_end(time) && has_file_in_last_epoch(deployment, files) {
            log(time, "a file is about to expire");
            deployment.wait_for_alert(&WARNINGS).await;
            self.warned_epoch = deployment.simulator().chain.epoch() + 1;
        }
        if !self.lost.is_empty() {
            let mut rules = vec![LOSS];
            // Without a confirmed epoch, the control plane cannot know of the loss.
            if !deployment.conditions.confirms_epoch() {
                rules.extend(WARNINGS);
            }
            deployment.wait_for_alert(&rules).await;
        }
        if !self.was_quiet && time > scenario.quiet_after {
            deployment.evaluate_alerts().await;
            self.was_quiet = !deployment.is_firing(&WARNINGS).await;
        }
    }
}

/// Checks whether a renewing file expires at the end of this epoch.
pub(super) fn has_file_in_last_epoch(deployment: &Deployment, files: &[File]) -> bool {
    let next_epoch = deployment.simulator().chain.epoch() + 1;
    let mut renewing = files.iter().filter(|file| file.vault != SCRATCH.name);
    renewing.any(|file| file.was_stored() && deployment.end_epoch(file) == Some(next_epoch))
}
