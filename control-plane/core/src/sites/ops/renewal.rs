//! The renewal problems of sites and their published deploys.

use wcdn_store::sites::model::{DeployProgress, Site};

use crate::{records::Records, refusal::Refusal, renewal::text};

/// Counts the files of the live deploy, and describes their problem. The result is empty if they have none.
pub(super) async fn live_problem(records: &Records, site: &Site) -> Result<String, Refusal> {
    if site.live.is_empty() {
        return Ok(String::new());
    }
    let store = &records.store;
    let count = store.in_time(store.deploy_progress(site, &site.live));
    Ok(deploy_problem(&store.in_turn(site.vault.owner_key(), count).await?))
}

/// Describes why the files of a published deploy are gone or have not been renewed.
pub(super) fn deploy_problem(progress: &DeployProgress) -> String {
    if progress.missing > 0 && !progress.renewal.is_recovering {
        "some files have expired or were deleted; deploy this build again".to_owned()
    } else {
        text::status(&progress.renewal)
    }
}
