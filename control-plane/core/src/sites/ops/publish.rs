//! Operations that change the live deploy: publish and roll back.

use wcdn_proto::{Scope, pb::admin::v1 as admin};
use wcdn_store::sites::model::{Deploy, DeployProgress, Site, Switch};

use super::{
    deploys::{find, to_wire},
    find as find_site, immutable, passwords,
    progress::{is_servable, is_stored, progress, save_progress},
};
use crate::{
    auth::Caller, files::ops::names::notify_edges, records::Records, refusal::Refusal,
    sites::SiteHosting, vaults::ops::try_notify_edges,
};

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
    let progress = progress(records, sites, &site, &mut deploy).await?;
    if !deploy.is_published {
        if !(is_stored(&progress) || (request.instant && is_servable(sites, &progress))) {
            let DeployProgress { missing, storing, failed, .. } = progress;
            return Err(Refusal::DeployNotReady { deploy: deploy.id, missing, storing, failed });
        }
        Box::pin(immutable::revise_rules(records, &site, &deploy)).await?;
        let switch = Switch { replaces: &deploy.base, make_public: false };
        let switch = (!deploy.is_preview).then_some(switch);
        let counted = site;
        (site, deploy) =
            announce_and_publish(records, sites, caller, &counted, &deploy, switch).await?;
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
    if !request.make_public {
        site.check_stays_protected(&deploy)?;
        passwords::check_keeps_rules(records, sites, &site, &deploy).await?;
    }
    Box::pin(immutable::revise_rules(records, &site, &deploy)).await?;
    let switch = Switch { replaces: &site.live, make_public: request.make_public };
    let (site, deploy) =
        announce_and_publish(records, sites, caller, &site, &deploy, Some(switch)).await?;
    let change = try_notify_edges(records, caller).await;
    Ok(admin::RollBackSiteResponse {
        deploy: Some(to_wire(records, sites, &site, deploy, progress).await),
        change,
    })
}

/// Makes a deploy live, or publishes it as a preview if `switch` is `None`. The caller notifies the edges.
///
/// Every edge first loads the deploy's manifests and confirms that it serves its assets, so that a new page from one edge finds
/// them at any other.
async fn announce_and_publish(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    site: &Site,
    deploy: &Deploy,
    switch: Option<Switch<'_>>,
) -> Result<(Site, Deploy), Refusal> {
    let (store, author) = (&records.store, caller.author());
    if let Some(live) = switch.map(|it| it.replaces).filter(|live| *live != deploy.id) {
        store.announce_deploy(site, &deploy.id, live).await??;
        let announcement = match live {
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
    let retained = sites.config.retained_deploys;
    Ok(store.in_time(store.publish_deploy(site, deploy, switch, retained, &author)).await??)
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
