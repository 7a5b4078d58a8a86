//! Lists sites whose vault does not renew its storage.

use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::Store;

use super::check::CheckBuilder;

const CHECK_NAME: &str = "site-renewal";

/// Sites listed in one run.
const MAX_SITES: u16 = 100;

/// Returns a warning for each such site.
pub(super) async fn check(store: &Store) -> Vec<Check> {
    match store.in_time(store.list_sites_without_renewal(MAX_SITES)).await {
        Ok(sites) => sites.iter().map(|(site, vault)| warning(site, vault)).collect(),
        Err(error) => vec![CheckBuilder::new(CHECK_NAME, "").database_error(&error)],
    }
}

fn warning(site: &str, vault: &str) -> Check {
    CheckBuilder::new(CHECK_NAME, site).warn(
        "the site's vault does not renew storage, so the site goes offline when its files expire",
        format!("Run `wcdn vaults update {vault} --renew`, or delete the site."),
    )
}
