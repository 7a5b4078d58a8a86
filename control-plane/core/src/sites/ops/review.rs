//! The review of a deploy, which `CreateDeploy` enforces and `ReviewDeploy` reports.

use std::collections::BTreeMap;

use wcdn_proto::{Scope, pb::admin::v1 as admin};
use wcdn_site::review::{
    Review, Risk,
    site_name::{self, MAX_TYPOS},
};
use wcdn_store::sites::model::{NewDeploy, Site};

use super::{
    find as find_site,
    manifest::{self, ParsedDeploy, Target},
    passwords,
};
use crate::{
    auth::Caller,
    ops::review::{parse_acceptance, to_wire},
    records::Records,
    refusal::Refusal,
    sites::SiteHosting,
    uploads::UploadPipeline,
};

/// Reports what `CreateDeploy` would find, also for a site that the caller has yet to create.
pub async fn review(
    records: &Records,
    sites: &SiteHosting,
    intake: &UploadPipeline,
    caller: &Caller,
    request: admin::ReviewDeployRequest,
) -> Result<admin::ReviewDeployResponse, Refusal> {
    let request = request.deploy.ok_or_else(|| Refusal::invalid("deploy", "is missing"))?;
    let site = match find_site(records, caller, &request.site).await {
        // Another tenant's site looks the same as a missing one.
        Err(Refusal::NoSite { .. }) if can_create_sites(caller) => None,
        found => Some(found?),
    };
    let (_, review) = Box::pin(run(records, sites, intake, caller, site.as_ref(), request)).await?;
    let (review, warnings) = to_wire(review);
    Ok(admin::ReviewDeployResponse { review: Some(review), warnings, site_exists: site.is_some() })
}

/// Validates and reviews a deploy to `site`, or to a new site. The deploy's passwords are not hashed yet.
pub(super) async fn run(
    records: &Records,
    sites: &SiteHosting,
    intake: &UploadPipeline,
    caller: &Caller,
    site: Option<&Site>,
    request: admin::CreateDeployRequest,
) -> Result<(NewDeploy, Review), Refusal> {
    if !request.preview {
        caller.needs(Scope::SitesDeploy)?;
    }
    intake.check_enabled()?;
    let acceptance = parse_acceptance(&request.allow, &request.accept)?;
    let mut target = Target {
        hosts: vec![format!("{}.{}", request.site, sites.config.domain)],
        can_read_live: [Scope::FilesRead, Scope::SitesDeploy]
            .into_iter()
            .any(|scope| caller.needs(scope).is_ok()),
        ..Target::default()
    };
    if let Some(site) = site {
        target.hosts.extend(super::verified_domains(records, site).await?);
        target.is_encrypted = site.vault.settings.server_side_encryption;
        target.live.clone_from(&site.live);
        target.live_rules = passwords::live_rule_files(records, site).await?;
    } else {
        target.name_risk = new_site_risk(records, sites, caller, &request.site).await?;
    }
    let was_encrypted = target.is_encrypted;
    let owner = site.map_or_else(|| caller.owner_key(), |site| site.vault.owner_key());
    let parse = move || manifest::parse(&request, &target, &acceptance);
    let ParsedDeploy { deploy, mut review, mut new_content_risks } =
        sites.run_blocking(owner, parse).await?;
    manifest::check_parts(&deploy.files, intake.config(), review.is_encrypted)?;
    if deploy.has_passwords && !was_encrypted {
        // The first rule permanently enables encryption for production too.
        caller.needs(Scope::SitesDeploy)?;
    }
    if let Some(site) = site {
        remove_published(records, site, &deploy, &mut new_content_risks).await?;
        review.warnings.extend(passwords::earlier_deploys_warning(site, &deploy));
    }
    review.risks.extend(new_content_risks.into_values());
    Ok((deploy, review))
}

/// Removes the risks of the files that the live deploy has at the same path.
async fn remove_published(
    records: &Records,
    site: &Site,
    deploy: &NewDeploy,
    risks: &mut BTreeMap<String, Risk>,
) -> Result<(), Refusal> {
    if risks.is_empty() || site.live.is_empty() {
        return Ok(());
    }
    let store = &records.store;
    let paths: Vec<&str> = risks.keys().map(String::as_str).collect();
    let read = store.in_time(store.live_digests(site, &paths));
    let live = store.in_turn(site.vault.owner_key(), read).await?;
    for file in &deploy.files {
        if live.get(file.path.as_str()).is_some_and(|digest| *digest == file.digest) {
            risks.remove(file.path.as_str());
        }
    }
    Ok(())
}

/// Compares the name of a new site with those that the caller can see.
async fn new_site_risk(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    name: &str,
) -> Result<Option<Risk>, Refusal> {
    super::check_name(name)?;
    let store = &records.store;
    let scope = caller.accessible_vaults(store).await?;
    let read = store.in_time(store.site_names_of_similar_length(&scope, name, MAX_TYPOS));
    let existing = store.in_turn(caller.owner_key(), read).await?;
    let name = name.to_owned();
    Ok(sites.run_blocking(caller.owner_key(), move || site_name::risk(&name, &existing)).await)
}

fn can_create_sites(caller: &Caller) -> bool {
    let settings = &caller.key.settings;
    caller.needs(Scope::FilesWrite).is_ok() && (!settings.is_bound() || !settings.owners.is_empty())
}
