//! Deploy operations: create, get, list, publish, roll back and delete.

use wcdn_proto::{
    Scope,
    pb::admin::v1::{self as admin, DeployState},
};
use wcdn_store::{
    now_ms,
    sites::model::{Deploy, DeployProgress, Site, Switch},
};

use super::{
    find as find_site, immutable, manifest, needs_pin, passwords,
    progress::{is_servable, is_stored, progress, save_progress},
    renewal::deploy_problem,
};
use crate::{
    auth::Caller,
    files::ops::names::notify_edges,
    ops::page::{PageBuilder, invalid_page_token_error},
    records::Records,
    refusal::Refusal,
    renewal::RenewalPlanner,
    sites::SiteHosting,
    uploads::UploadPipeline,
    vaults::ops::try_notify_edges,
};

pub async fn create(
    records: &Records,
    sites: &SiteHosting,
    intake: &UploadPipeline,
    caller: &Caller,
    request: admin::CreateDeployRequest,
) -> Result<admin::CreateDeployResponse, Refusal> {
    let (site, store) = (find_site(records, caller, &request.site).await?, &records.store);
    if !request.preview {
        caller.needs(Scope::SitesDeploy)?;
    }
    let mut hosts = super::verified_domains(records, &site).await?;
    hosts.push(format!("{}.{}", site.name, sites.config.domain));
    let wants_immutable = request.immutable;
    let (mut new, mut warnings) = manifest::parse(request, &hosts)?;
    let is_encrypted = new.has_passwords || site.vault.settings.server_side_encryption;
    manifest::check_parts(&new.files, intake.config(), is_encrypted)?;
    if new.has_passwords {
        if !site.vault.settings.server_side_encryption {
            // The first rule permanently enables encryption for production too.
            caller.needs(Scope::SitesDeploy)?;
        }
        new.headers = passwords::hash_rules(records, sites, &site, new.headers).await?;
    }
    let mut immutable = None;
    if wants_immutable {
        let added = Box::pin(immutable::add_rules(records, sites, &site, new)).await?;
        (new, immutable) = (added.0, Some(added.1));
    }
    let drops_passwords =
        !new.has_passwords && passwords::live_password_rules(records, &site).await?.is_some();
    warnings.extend(passwords::rule_warnings(&site, &new, drops_passwords));
    let mut deploy = store.in_time(store.add_deploy(&site, &new, &caller.author())).await??;
    let is_protected = new.has_passwords || deploy.is_protected;
    if is_protected {
        let count = super::count_plain_text_files(records, &site).await?;
        warnings.extend((count > 0).then(|| {
            format!(
                "earlier deploys stored {count} of the site's files on Walrus in plain text, \
                 where no password protects them"
            )
        }));
    }
    if new.has_passwords {
        // The vault may have just become private, which edges should learn before the first upload.
        try_notify_edges(records, caller).await;
    }
    let missing = store.in_time(store.missing_deploy_files(&site, &deploy.id));
    let missing = store.in_turn(site.vault.owner_key(), missing).await?;
    let progress = progress(records, sites, &site, &mut deploy).await?;
    Ok(admin::CreateDeployResponse {
        deploy: Some(to_wire(records, sites, &site, deploy, progress).await),
        missing,
        warnings,
        is_protected,
        drops_passwords,
        immutable,
    })
}

pub async fn get(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    request: admin::GetDeployRequest,
) -> Result<admin::GetDeployResponse, Refusal> {
    let site = find_site(records, caller, &request.site).await?;
    let mut deploy = find(records, &site, &request.deploy).await?;
    let progress = progress(records, sites, &site, &mut deploy).await?;
    Ok(admin::GetDeployResponse {
        deploy: Some(to_wire(records, sites, &site, deploy, progress).await),
    })
}

pub async fn list(
    records: &Records,
    sites: &SiteHosting,
    planner: &RenewalPlanner,
    caller: &Caller,
    request: admin::ListDeploysRequest,
) -> Result<admin::ListDeploysResponse, Refusal> {
    let site = find_site(records, caller, &request.site).await?;
    // A stored count knows nothing of a renewal that failed after it.
    let census = planner.saved_census().await?;
    let must_recount = census.vaults_with_problems().contains(site.vault.id.as_str());
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let before = match page.cursor() {
            [] => u64::MAX,
            bytes => u64::from_be_bytes(bytes.try_into().map_err(|_| invalid_page_token_error())?),
        };
        let mut batch = Vec::new();
        for mut deploy in
            records.store.in_time(records.store.list_deploys(&site, before, rows)).await?
        {
            let stored = deploy.stored_progress(&site, sites.committees.epoch(), now_ms());
            let progress = match stored.filter(|_| !must_recount) {
                Some(stored) => stored,
                None => progress(records, sites, &site, &mut deploy).await?,
            };
            batch.push((
                deploy.number.to_be_bytes().to_vec(),
                to_wire(records, sites, &site, deploy, progress).await,
            ));
        }
        page.extend(batch.into_iter());
    }
    let (deploys, next_page_token) = page.finish();
    Ok(admin::ListDeploysResponse { deploys, next_page_token })
}

pub async fn list_files(
    records: &Records,
    caller: &Caller,
    request: admin::ListDeployFilesRequest,
) -> Result<admin::ListDeployFilesResponse, Refusal> {
    let (site, store) = (find_site(records, caller, &request.site).await?, &records.store);
    let deploy = find(records, &site, &request.deploy).await?;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let batch = store.in_time(store.list_deploy_files(&deploy, page.cursor(), rows)).await?;
        page.extend(batch.into_iter().map(|file| (file.path.clone().into_bytes(), file)));
    }
    let (redirects, headers) = match request.page_token.is_empty() {
        true => store.in_time(store.deploy_rules(&deploy)).await?,
        false => Default::default(),
    };
    let (files, next_page_token) = page.finish();
    Ok(admin::ListDeployFilesResponse {
        files,
        next_page_token,
        redirects: redirects.into(),
        headers: headers.into(),
    })
}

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

pub async fn delete(
    records: &Records,
    _sites: &SiteHosting,
    caller: &Caller,
    request: admin::DeleteDeployRequest,
) -> Result<admin::DeleteDeployResponse, Refusal> {
    let site = find_site(records, caller, &request.site).await?;
    let deploy = find(records, &site, &request.deploy).await?;
    records.store.remove_deploy(&site, &deploy.id, &caller.author()).await??;
    Ok(admin::DeleteDeployResponse { change: try_notify_edges(records, caller).await })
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

async fn find(records: &Records, site: &Site, id: &str) -> Result<Deploy, Refusal> {
    let found = match id.contains('\0') {
        true => None,
        false => records.store.in_time(records.store.deploy(site, id)).await?,
    };
    found.ok_or_else(|| Refusal::NoDeploy { deploy: id.chars().take(80).collect() })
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

async fn to_wire(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    deploy: Deploy,
    mut progress: DeployProgress,
) -> admin::Deploy {
    if deploy.is_published && progress.problem.is_empty() {
        progress.problem = deploy_problem(&progress);
    }

    let is_warming = !deploy.is_published && progress.warming > 0 && sites.has_live_edges();
    let storing = progress.storing + if is_warming { progress.warming } else { 0 };
    let state = match deploy.is_published {
        true if site.live == deploy.id => DeployState::Live,
        true if !is_stored(&progress) && !is_servable(sites, &progress) => DeployState::Expired,
        true if deploy.is_preview => DeployState::Preview,
        true => DeployState::Superseded,
        false if progress.failed > 0 => DeployState::Failed,
        false if progress.missing + storing > 0 => DeployState::Uploading,
        false => DeployState::Ready,
    };
    let end_epoch = Some(progress.end_epoch).filter(|epoch| *epoch > 0);
    let url = if deploy.is_published && !site.serves_deploy_host(&deploy) {
        String::new()
    } else {
        sites.url(&format!("{}--{}", deploy.id, site.name))
    };
    let branch_url = if url.is_empty() || deploy.branch_label.is_empty() {
        String::new()
    } else {
        sites.url(&format!("{}--{}", deploy.branch_label, site.name))
    };
    let needs_pin = needs_pin(records, sites, site, &deploy.id).await;
    admin::Deploy {
        url,
        branch_url,
        branch: deploy.branch,
        needs_pin,
        id: deploy.id,
        site: site.name.clone(),
        state: state.into(),
        message: deploy.message,
        files: deploy.files,
        bytes: deploy.bytes,
        created_at_ms: deploy.created_at_ms,
        created_by: deploy.created_by,
        cost_frost: deploy.cost_frost,
        expires_at_ms: end_epoch
            .and_then(|epoch| sites.committees.epoch_start_ms(epoch))
            .unwrap_or(0),
        missing_files: progress.missing,
        storing_files: storing,
        problem: progress.problem,
    }
}
