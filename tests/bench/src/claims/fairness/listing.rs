//! The cost of listing large deploys, compared with deploys of one file.

use anyhow::ensure;
use tokio::time::Instant;
use wcdn_proto::pb::admin::v1::Deploy;

use super::tenant::Tenant;
use crate::figures::{Figures, Rounds, Unit, millis};

const DEPLOYS: usize = 10;
const FILES: usize = 50_000;
const ROUNDS: usize = 101;
const SMALL_SITE: &str = "small";
const LARGE_SITE: &str = "large";

/// Creates both sites, and returns the deploys of the large one.
pub(super) async fn deploy_sites(tenant: &Tenant) -> Vec<Deploy> {
    Box::pin(deploy_site(tenant, SMALL_SITE, 1)).await;
    Box::pin(deploy_site(tenant, LARGE_SITE, FILES)).await
}

pub(super) async fn measure(tenant: &Tenant) -> anyhow::Result<Figures> {
    let (mut small, mut large) = (Rounds::default(), Rounds::default());
    for _ in 0..ROUNDS {
        for (site, times) in [(SMALL_SITE, &mut small), (LARGE_SITE, &mut large)] {
            let started = Instant::now();
            let count = tenant.list(&format!("/sites/{site}/deploys")).await?.len();
            times.0.push(millis(started.elapsed()));
            ensure!(count == DEPLOYS, "the site {site} has {count} deploys instead of {DEPLOYS}");
        }
    }
    let mut figures = Figures::new(format!("fairness: listing {DEPLOYS} deploys"));
    figures.note(format!("{FILES} files each, first listing"), large.0[0], Unit::Millis);
    let (small, large) = (small.median(), large.median());
    let what = format!("{FILES} files each, relative to one file each");
    figures.at_most(what, large / small, 2.0, Unit::Times);
    figures.detail(format!("{large:.2} ms; one file {small:.2} ms"));
    Ok(figures)
}

/// Publishes deploys whose files all have the same content, so that only one is uploaded.
async fn deploy_site(tenant: &Tenant, site: &str, count: usize) -> Vec<Deploy> {
    tenant.deployer.create_site(site).await;
    let mut deploys = Vec::new();
    for deploy in 0..DEPLOYS {
        let pages = (1..count).map(|n| format!("{deploy}/{n}.html"));
        let paths: Vec<String> = pages.chain(["index.html".to_owned()]).collect();
        let files: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), site)).collect();
        deploys.push(tenant.deployer.deploy(site, &files).await);
    }
    deploys
}
