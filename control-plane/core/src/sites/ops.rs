//! Site operations: create, get, list, update and delete.

pub mod deploys;
mod immutable;
mod manifest;
mod passwords;
mod progress;
pub mod publish;
mod renewal;
pub mod review;

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    base32, now_ms,
    revision::RevisionPrecondition,
    sites::model::{Site, SiteChange, SiteRefused},
    vaults::{
        VaultRefused, fold_for_search,
        model::{Vault, VaultId, VaultSettings, VaultUse},
    },
};

use super::SiteHosting;
use crate::{
    auth::Caller,
    domains::DomainManager,
    fleet::urls::UrlRestrictions,
    ops::{owners::Owner, page::PageBuilder, parse},
    records::Records,
    refusal::Refusal,
    renewal::RenewalPlanner,
    vaults::{self, ops::try_notify_edges},
};

/// Maximum length of a site name. With a deploy ID and `--` it must fit one DNS label.
const MAX_NAME_LENGTH: usize = 48;

/// Finds a site that the caller can access.
///
/// # Errors
/// [`Refusal::NoSite`], both for a missing site and for another tenant's; [`Refusal::RoleMissing`] if the caller is a member whose
/// role is too low.
#[wcdn_boxed::boxed]
pub async fn find(records: &Records, caller: &Caller, name: &str) -> Result<Site, Refusal> {
    let not_found = || Refusal::NoSite { site: name.chars().take(100).collect() };
    if check_name(name).is_err() {
        return Err(not_found());
    }
    let site = records.store.in_time(records.store.site(name)).await?.ok_or_else(not_found)?;
    if caller.can_access(&records.store, &site.vault).await? { Ok(site) } else { Err(not_found()) }
}

pub async fn create(
    records: &Records,
    sites: &SiteHosting,
    domains: &DomainManager,
    caller: &Caller,
    request: admin::CreateSiteRequest,
) -> Result<admin::CreateSiteResponse, Refusal> {
    let (name, now, author) = (request.name, now_ms(), caller.author());
    check_name(&name)?;
    if domains.collides_with_own_host(&name) {
        return Err(Refusal::SiteNameTaken { name });
    }
    let owner = Owner::resolve(records, caller, request.owner).await?;
    let mut vault = Vault {
        id: VaultId::new(now),
        name: format!("site-{name}"),
        settings: VaultSettings {
            owner: owner.name.clone(),
            ..VaultSettings::standard(VaultUse::Site)
        },
        created_at_ms: now,
        created_by: caller.key.name.clone(),
        revision: 1,
        files: 0,
        bytes: 0,
    };
    let store = &records.store;
    let mut added = store.in_time(store.add_site(&name, &vault, &author)).await?;
    if let Err(SiteRefused::Vault(VaultRefused::NameTaken(_) | VaultRefused::NameReserved(_))) =
        added
    {
        vault.name = format!("site-{name}-{}", base32::encode(&rand::random::<[u8; 5]>()));
        added = store.in_time(store.add_site(&name, &vault, &author)).await?;
    }
    let site = added?;
    owner.register(records, caller).await;
    let site = to_wire(records, sites, &site, Vec::new(), String::new()).await?;
    Ok(admin::CreateSiteResponse { site: Some(site) })
}

pub async fn get(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    request: admin::GetSiteRequest,
) -> Result<admin::GetSiteResponse, Refusal> {
    let site = find(records, caller, &request.site).await?;
    let domains = verified_domains(records, &site).await?;
    let problem = renewal::live_problem(records, &site).await?;
    let site = to_wire(records, sites, &site, domains, problem).await?;
    Ok(admin::GetSiteResponse { site: Some(site) })
}

pub async fn list(
    records: &Records,
    sites: &SiteHosting,
    planner: &RenewalPlanner,
    caller: &Caller,
    request: admin::ListSitesRequest,
) -> Result<admin::ListSitesResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    parse::search_terms([("query", &request.query)])?;
    let text = fold_for_search(&request.query);
    let scope = caller.accessible_vaults(&records.store).await?;
    // Counting the files of every site would be slow, so the census chooses the sites that need it.
    let census = planner.saved_census().await?;
    let with_problems = census.vaults_with_problems();
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        let batch =
            records.store.in_time(records.store.list_sites(&scope, &text, &after, rows)).await?;
        let domains = records.store.in_time(records.store.site_domains(&batch)).await?;
        let mut items = Vec::with_capacity(batch.len());
        for (site, domains) in batch.iter().zip(domains) {
            let problem = if with_problems.contains(site.vault.id.as_str()) {
                renewal::live_problem(records, site).await?
            } else {
                String::new()
            };
            items.push((
                site.name.clone().into_bytes(),
                to_wire(records, sites, site, domains, problem).await?,
            ));
        }
        page.extend(items.into_iter());
    }
    let (sites, next_page_token) = page.finish();
    Ok(admin::ListSitesResponse { sites, next_page_token })
}

pub async fn update(
    records: &Records,
    sites: &SiteHosting,
    caller: &Caller,
    request: admin::UpdateSiteRequest,
) -> Result<admin::UpdateSiteResponse, Refusal> {
    let (site, store) = (find(records, caller, &request.site).await?, &records.store);
    let (mut primary, domains) = (request.primary_domain, verified_domains(records, &site).await?);
    if let Some(host) = primary.as_mut().filter(|host| !host.is_empty()) {
        let given: String = host.trim().trim_end_matches('.').chars().take(254).collect();
        *host = url::Host::parse(&given).map_or(given, |parsed| parsed.to_string());
        if !domains.contains(host) {
            let problem = format!(
                "is {host:?}, which is not a verified domain of this site; check it with `wcdn domains list`"
            );
            return Err(Refusal::invalid("primary_domain", problem));
        }
    }
    let protection =
        passwords::parse_change(records, sites, &site, request.protection, request.password)
            .await?;
    let settings = SiteChange {
        primary_domain: primary,
        force_https: request.force_https,
        replaces: RevisionPrecondition::from_wire(request.revisions),
        ..protection
    };
    let problem = renewal::live_problem(records, &site).await?;
    let site = store.update_site(&site, &settings, &caller.author()).await??;
    let change = try_notify_edges(records, caller).await;
    Ok(admin::UpdateSiteResponse {
        site: Some(to_wire(records, sites, &site, domains, problem).await?),
        change,
    })
}

pub async fn delete(
    records: &Records,
    _sites: &SiteHosting,
    caller: &Caller,
    request: admin::DeleteSiteRequest,
) -> Result<admin::DeleteSiteResponse, Refusal> {
    let site = find(records, caller, &request.site).await?;
    records.store.remove_site(&site, &caller.author()).await??;
    // The takedown has its own receipt, which does not wait for a large vault to be emptied.
    let change = try_notify_edges(records, caller).await;
    let vault = admin::DeleteVaultRequest { vault: site.vault.id.to_string(), files: true };
    // The site is gone, so the call cannot be repeated. The files go to the trash with their deploys in any case.
    if let Err(refusal) = vaults::ops::delete(records, caller, vault).await {
        let (vault, reason) = (site.vault.name, refusal.reason());
        tracing::warn!(
            vault,
            reason,
            "cannot delete the vault of a deleted site; delete it with `wcdn vaults delete`"
        );
    }
    Ok(admin::DeleteSiteResponse { change })
}

pub async fn reserve_name(
    records: &Records,
    caller: &Caller,
    request: admin::ReserveSiteNameRequest,
) -> Result<admin::ReserveSiteNameResponse, Refusal> {
    let admin::ReserveSiteNameRequest { name, owner } = request;
    check_name(&name)?;
    let owner = match owner.is_empty() {
        true => owner,
        false => Owner::resolve(records, caller, owner).await?.name,
    };
    if !records.store.reserve_site_name(&name, &owner, &caller.author()).await? {
        return Err(Refusal::SiteNameTaken { name });
    }
    Ok(admin::ReserveSiteNameResponse {})
}

async fn verified_domains(records: &Records, site: &Site) -> Result<Vec<String>, Refusal> {
    Ok(records
        .store
        .in_time(records.store.site_domains(std::slice::from_ref(site)))
        .await?
        .concat())
}

async fn count_plain_text_files(records: &Records, site: &Site) -> Result<u64, Refusal> {
    let count = records.store.in_time(records.store.count_plain_text_files(&site.vault.id));
    Ok(records.store.in_turn(site.vault.owner_key(), count).await?)
}

/// Returns whether an edge rejects a deploy's home page until it is pinned.
async fn needs_pin(records: &Records, sites: &SiteHosting, site: &Site, deploy: &str) -> bool {
    let restrictions = UrlRestrictions::of(&sites.nodes);
    if !restrictions.pinned_only {
        return false;
    }
    let store = &records.store;
    let content = store.in_time(store.home_page_content(site, deploy)).await;
    // The caller may have committed a change already, so a failed read only hides the URL.
    restrictions.needs_pin(&records.log, content.ok().flatten())
}

async fn to_wire(
    records: &Records,
    sites: &SiteHosting,
    site: &Site,
    domains: Vec<String>,
    renewal_problem: String,
) -> Result<admin::Site, Refusal> {
    let plain_text_files = match site.vault.settings.server_side_encryption {
        true => count_plain_text_files(records, site).await?,
        false => 0,
    };
    let needs_pin = needs_pin(records, sites, site, &site.live).await;
    let primary_domain = domains.iter().find(|it| **it == site.primary_domain);
    Ok(admin::Site {
        name: site.name.clone(),
        owner: site.vault.settings.owner.clone(),
        vault_id: site.vault.id.to_string(),
        url: sites.home_url(&site.name, primary_domain.or(domains.first())),
        needs_pin,
        live_deploy: site.live.clone(),
        live_deploy_message: site.live_message.clone(),
        renews: site.vault.settings.renews,
        renewal_problem,
        created_at_ms: site.created_at_ms,
        deployed_at_ms: site.deployed_at_ms,
        primary_domain: primary_domain.cloned().unwrap_or_default(),
        force_https: site.force_https,
        domains,
        protection: site.protection().into(),
        plain_text_files,
        server_side_encryption: site.vault.settings.server_side_encryption,
        revision: site.revision(),
    })
}

/// Checks that a name is a DNS label without `--`, which separates a deploy ID from the name.
fn check_name(name: &str) -> Result<(), Refusal> {
    let is_word = |word: &str| {
        !word.is_empty() && word.bytes().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit())
    };
    if name.len() <= MAX_NAME_LENGTH && name.split('-').all(is_word) {
        return Ok(());
    }
    let name: String = name.chars().take(80).collect();
    let problem = format!(
        "is {name:?}, which cannot be a site's DNS label; use 1 to {MAX_NAME_LENGTH} lowercase letters, digits \
         and single hyphens, with no hyphen at either end"
    );
    Err(Refusal::invalid("name", problem))
}
