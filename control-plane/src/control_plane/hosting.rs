//! Startup of website hosting: sites and their custom domains.

use std::sync::Arc;

use wcdn_config::Config;
use wcdn_core::{
    committee::CommitteeTracker, domains::DomainManager, fleet::Nodes, jobs::Jobs,
    sites::SiteHosting,
};
use wcdn_daemon::config::Problems;
use wcdn_store::{Store, sealing::Sealer};

pub(super) fn start(
    config: &Config,
    store: &Store,
    sealer: &Sealer,
    nodes: &Arc<Nodes>,
    committees: &CommitteeTracker,
    jobs: &Jobs,
) -> Result<(SiteHosting, DomainManager), Problems> {
    let sites = SiteHosting::new(config.sites.clone(), Arc::clone(nodes), committees.clone());
    let domains =
        DomainManager::start(config, store.clone(), sealer.clone(), Arc::clone(nodes), jobs)?;
    Ok((sites, domains))
}
