//! Operations that change the live deploy: publish and roll back.

use wcdn_proto::{Scope, pb::admin::v1 as admin};
use wcdn_store::sites::model::{Deploy, DeployProgress, Site, SiteRefused, Switch, SwitchKind};

use super::{
    deploys::{find, to_wire},
    find as find_site, immutable, passwords,
    progress::{is_servable, is_stored, progress, save_progress},
};
use crate::{
    auth::Caller, files::ops::names::notify_edges, records::Records, refusal::Refusal,
    sites::SiteHosting, vaults::ops::try_notify_edges,
};

/// Maximum number of times that one call tries a switch. A site has fewer unpublished deploys that can go live before the newest.
const MAX_SWITCH_ATTEMPTS: u32 = 20;

pub async fn publish(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    request: admin::PublishDeployRequest,
) -> Result<admin::PublishDeployResponse, Refusal> {
    let mut site = find_site(records, caller, &request.site).await?;
    let mut deploy = find(records, &site, &request.deploy).await?;
    if !deploy.is_preview {
        caller.needs(Scope::SitesDeploy)?;
    }
    // A client stops waiting for storage once its deploy is overtaken, and publishes it to get this error.
    deploy.check_not_overtaken()?;
    let progress = progress(records, sites, &site, &mut deploy).await?;
    if !deploy.is_published {
        if !(is_stored(&progress) || (request.instant && is_servable(sites, &progress))) {
            let DeployProgress { missing, storing, failed, .. } = progress;
            return Err(Refusal::DeployNotReady { deploy: deploy.id, missing, storing, failed });
        }
        let counted = site;
        (site, deploy) = match deploy.is_preview {
            true => publish_preview(records, sites, caller, &counted, &deploy).await?,
            false => {
                let kind = SwitchKind::Publish;
                Box::pin(make_live(records, sites, caller, &counted, &deploy, kind)).await?
            }
        };
        save_progress(records, sites, &counted, &deploy, &progress).await;
    }
    let change = try_notify_edges(records, caller).await;
    Ok(admin::PublishDeployResponse {
        deploy: Some(to_wire(records, sites, &site, deploy, progress).await),
        change,
    })
}

pub async fn roll_back(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    request: admin::RollBackSiteRequest,
) -> Result<admin::RollBackSiteResponse, Refusal> {
    let site = find_site(records, caller, &request.site).await?;
    let mut deploy = match request.deploy.as_str() {
        "" => find_replaced(records, &site).await?,
        id => find_reviewed(records, &site, id).await?,
    };
    if !deploy.is_published {
        return Err(Refusal::invalid(
            "deploy",
            format!(
                "is {:?}, which was never published; run `wcdn deploy` again to finish it",
                deploy.id
            ),
        ));
    }
    let progress = progress(records, sites, &site, &mut deploy).await?;
    // The estimated epoch counts here, because the live deploy still works.
    let may_have_expired =
        (1..=sites.committees.epoch().unwrap_or(0)).contains(&progress.end_epoch);
    if may_have_expired || (!is_stored(&progress) && !is_servable(sites, &progress)) {
        return Err(Refusal::DeployExpired { deploy: deploy.id });
    }
    let kind = SwitchKind::Rollback { make_public: request.make_public };
    let (site, deploy) = Box::pin(make_live(records, sites, caller, &site, &deploy, kind)).await?;
    let change = try_notify_edges(records, caller).await;
    Ok(admin::RollBackSiteResponse {
        deploy: Some(to_wire(records, sites, &site, deploy, progress).await),
        change,
    })
}

/// Serves a deploy at its own host name only. The caller notifies the edges.
async fn publish_preview(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    site: &Site,
    deploy: &Deploy,
) -> Result<(Site, Deploy), Refusal> {
    Box::pin(immutable::revise_rules(records, site, deploy)).await?;
    let store = &records.store;
    let author = caller.author();
    let publish = store.publish_deploy(site, deploy, None, sites.config.retained_deploys, &author);
    Ok(store.in_time(publish).await??)
}

/// Makes a deploy live. If another one goes live meanwhile, starts again with the checks. The caller notifies the edges.
async fn make_live(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    site: &Site,
    deploy: &Deploy,
    kind: SwitchKind,
) -> Result<(Site, Deploy), Refusal> {
    let mut site = site.clone();
    let mut attempts = 1;
    loop {
        check_replacement(records, sites, &site, deploy, kind).await?;
        Box::pin(immutable::revise_rules(records, &site, deploy)).await?;
        let switch = Switch { replaces: &site.live, kind };
        let result = announce_and_switch(records, sites, caller, &site, deploy, switch).await?;
        match result {
            Err(SiteRefused::LiveChanged(_)) if attempts < MAX_SWITCH_ATTEMPTS => attempts += 1,
            result => return Ok(result?),
        }
        site = find_site(records, caller, &site.name).await?;
    }
}

/// Checks that `deploy` may replace `site.live`. The store rejects the switch if another deploy is live by then.
async fn check_replacement(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    deploy: &Deploy,
    kind: SwitchKind,
) -> Result<(), Refusal> {
    if kind == (SwitchKind::Rollback { make_public: false }) {
        site.check_stays_protected(deploy)?;
    }
    passwords::check_keeps_rules(records, sites, site, deploy, kind).await
}

/// Tries a switch once. The inner error is the store's reason to reject it.
///
/// Every edge first loads the deploy's manifests and confirms that it serves its assets, so that a new page from one edge finds
/// them at any other.
async fn announce_and_switch(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    site: &Site,
    deploy: &Deploy,
    switch: Switch<'_>,
) -> Result<Result<(Site, Deploy), SiteRefused>, Refusal> {
    let store = &records.store;
    if switch.replaces != deploy.id {
        if let Err(refused) = store.announce_deploy(site, &deploy.id, switch).await? {
            return Ok(Err(refused));
        }
        let announcement = match switch.replaces {
            "" => None,
            _ => Some(notify_edges(records, caller).await?.id),
        };
        let announced = store.in_time(store.site(&site.name)).await?;
        let announced = announced.as_ref().unwrap_or(site);
        let next = announced.route_when_live(&deploy.id);
        let mut manifests = vec![next.manifest];
        if let Some(current) = announced.live_route() {
            manifests.extend([current.fallback_manifest, next.fallback_manifest]);
        }
        let confirmed = async {
            if let Some(change) = &announcement {
                sites.wait_for_edges(change).await;
            }
        };
        tokio::join!(confirmed, sites.load_on_edges(manifests));
    }
    let author = caller.author();
    let retained = sites.config.retained_deploys;
    let publish = store.publish_deploy(site, deploy, Some(switch), retained, &author);
    let result = store.in_time(publish).await?;
    if result.as_ref().is_err_and(|refused| !matches!(refused, SiteRefused::LiveChanged(_))) {
        // The store has withdrawn the announcement, and no retry follows.
        try_notify_edges(records, caller).await;
    }
    Ok(result)
}

/// Finds the deploy to make live. A branch's label is rejected, because a key for previews can move it after a review.
async fn find_reviewed(records: &Records, site: &Site, label: &str) -> Result<Deploy, Refusal> {
    let found = match label.contains('\0') {
        true => None,
        false => records.store.in_time(records.store.deploy_at_label(site, label)).await?,
    };
    let deploy =
        found.ok_or_else(|| Refusal::NoDeploy { deploy: label.chars().take(80).collect() })?;
    if deploy.id != label {
        let problem =
            format!("is a branch, which can change; name its current deploy, {}", deploy.id);
        return Err(Refusal::invalid("deploy", problem));
    }
    Ok(deploy)
}

/// Finds the newest predecessor of the live deploy that differs from it, so that a rerun of a broken deploy is skipped.
///
/// A deploy that was itself rolled back is never chosen this way.
async fn find_replaced(records: &Records, site: &Site) -> Result<Deploy, Refusal> {
    let store = &records.store;
    let none_left = || Refusal::NoEarlierDeploy { site: site.name.clone() };
    let live = store.in_time(store.deploy(site, &site.live)).await?.ok_or_else(none_left)?;
    let mut base = live.base.clone();
    // A deploy's base went live before it, so the chain has no cycle.
    while let Some(earlier) = store.in_time(store.deploy(site, &base)).await? {
        let compare = store.in_time(store.deploys_are_identical(&live, &earlier));
        if !store.in_turn(site.vault.owner_key(), compare).await? {
            return Ok(earlier);
        }
        base = earlier.base;
    }
    Err(none_left())
}
