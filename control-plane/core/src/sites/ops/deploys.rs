//! Deploy operations: create, get, list and delete.

use wcdn_proto::pb::admin::v1::{self as admin, DeployState};
use wcdn_store::{
    now_ms,
    sites::model::{Deploy, DeployProgress, Site},
};

use super::{
    find as find_site, immutable, needs_pin, passwords,
    progress::{is_servable, is_stored, progress},
    renewal::deploy_problem,
    review,
};
use crate::{
    auth::Caller,
    ops::{
        page::{PageBuilder, invalid_page_token_error},
        review::{check_accepted, to_wire as review_to_wire},
    },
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
    let wants_immutable = request.immutable;
    let (mut new, review) =
        Box::pin(review::run(records, sites, intake, caller, Some(&site), request)).await?;
    check_accepted(&review)?;
    let (review, mut warnings) = review_to_wire(review);
    if new.has_passwords {
        new.headers = passwords::hash_rules(records, sites, &site, new.headers).await?;
    }
    let mut immutable = None;
    if wants_immutable {
        let added = Box::pin(immutable::add_rules(records, sites, &site, new)).await?;
        (new, immutable) = (added.0, Some(added.1));
    }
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
        immutable,
        review: Some(review),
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

pub(super) async fn find(records: &Records, site: &Site, id: &str) -> Result<Deploy, Refusal> {
    let found = match id.contains('\0') {
        true => None,
        false => records.store.in_time(records.store.deploy(site, id)).await?,
    };
    found.ok_or_else(|| Refusal::NoDeploy { deploy: id.chars().take(80).collect() })
}

pub(super) async fn to_wire(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    deploy: Deploy,
    mut progress: DeployProgress,
) -> admin::Deploy {
    if deploy.is_published && progress.problem.is_empty() {
        progress.problem = deploy_problem(&progress);
    }
    if let Some(overtaker) = &deploy.overtaken_by {
        progress.problem = overtaker.to_string();
    }

    let is_warming = !deploy.is_published && progress.warming > 0 && sites.has_live_edges();
    let storing = progress.storing + if is_warming { progress.warming } else { 0 };
    let state = match deploy.is_published {
        true if site.live == deploy.id => DeployState::Live,
        true if !is_stored(&progress) && !is_servable(sites, &progress) => DeployState::Expired,
        true if deploy.is_preview => DeployState::Preview,
        true => DeployState::Superseded,
        false if deploy.overtaken_by.is_some() => DeployState::Overtaken,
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
