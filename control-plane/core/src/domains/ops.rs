//! Domain operations: add, list, check, set the certificate and remove.

use wcdn_config::Limits;
use wcdn_proto::pb::admin::v1::{self as admin, DomainState};
use wcdn_store::{
    domains::{
        change::{DomainRefused, Updater},
        model::{Domain, DomainSite, RecordCheck, parse_walrus_site_id},
    },
    now_ms,
};

use super::{
    DomainManager,
    acme::replace_certificate,
    certificate::{self, InvalidCertificate},
    dns::{OWNERSHIP_PREFIX, is_apex},
    host,
    schedule::MIN_RECHECK_MS,
};
use crate::{
    auth::Caller,
    ops::page::PageBuilder,
    records::Records,
    refusal::Refusal,
    sites,
    vaults::{self, ops::try_notify_edges},
    walrus_sites::{WalrusSites, ops::with_timeout},
};

/// Adds a pending claim. The response does not depend on other sites' claims.
pub async fn add(
    records: &Records,
    domains: &DomainManager,
    walrus_sites: &WalrusSites,
    limits: &Limits,
    caller: &Caller,
    request: admin::AddDomainRequest,
) -> Result<admin::AddDomainResponse, Refusal> {
    let site = find_target(records, caller, &request.site, &request.vault).await?;
    let host = host::parse(&request.host)?;
    let edge_urls = domains.nodes.viewer_urls();
    host::check_claimable(&host, &domains.config, &domains.walrus_sites_domain, &edge_urls)?;
    if let DomainSite::Walrus(id) = site {
        // The claim keeps the requested ID, so that it follows a pointer object to another site.
        with_timeout(limits, caller, Box::pin(walrus_sites.resolve_for_domain(id))).await?;
    }
    let (now, limit, author) = (now_ms(), domains.config.max_domains, caller.author());
    let times = (now, now + MIN_RECHECK_MS);
    let scope = caller.accessible_vaults(&records.store).await?;
    let insert = records.store.add_domain(&scope, &site, &host, times, limit, &author);
    let domain = insert.await?.map_err(|refused| match refused {
        DomainRefused::NoSite if request.vault.is_empty() => Refusal::NoSite { site: request.site },
        DomainRefused::NoSite => Refusal::NoVault { vault: request.vault },
        DomainRefused::LimitReached => {
            Refusal::LimitReached { what: "domains per site or vault", most: limit.into() }
        }
    })?;
    Ok(admin::AddDomainResponse { domain: Some(to_wire(domains, &domain)) })
}

pub async fn list(
    records: &Records,
    domains: &DomainManager,
    caller: &Caller,
    request: admin::ListDomainsRequest,
) -> Result<admin::ListDomainsResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let site = match (request.site.as_str(), request.vault.as_str()) {
        ("", "") => None,
        (site, vault) => Some(find_target(records, caller, site, vault).await?),
    };
    let scope = caller.accessible_vaults(&records.store).await?;
    while let Some(rows) = page.next_batch_size() {
        let cursor = page.text_cursor()?;
        let after = cursor.split_once(' ').unwrap_or_default();
        let batch = records
            .store
            .in_time(records.store.list_domains(&scope, site.as_ref(), after, rows))
            .await?;
        page.extend(batch.iter().map(|domain| {
            (format!("{} {}", domain.host, domain.vault).into_bytes(), to_wire(domains, domain))
        }));
    }
    let (domains, next_page_token) = page.finish();
    Ok(admin::ListDomainsResponse { domains, next_page_token })
}

/// Checks the DNS records now. The backoff after a failed order still applies.
pub async fn check(
    records: &Records,
    domains: &DomainManager,
    caller: &Caller,
    request: admin::CheckDomainRequest,
) -> Result<admin::CheckDomainResponse, Refusal> {
    let before = find(records, caller, &request.site, &request.vault, &request.host).await?;
    let checked = domains.check_dns(&before, Updater::Caller(&caller.author())).await?;
    let domain = checked.ok_or(Refusal::NoDomain { host: before.host })?;
    if domain.is_verified && !before.is_verified {
        try_notify_edges(records, caller).await;
    }
    Ok(admin::CheckDomainResponse { domain: Some(to_wire(domains, &domain)) })
}

/// Stores an uploaded certificate, or deletes it if both PEM fields are empty.
pub async fn set_certificate(
    records: &Records,
    domains: &DomainManager,
    caller: &Caller,
    request: admin::SetDomainCertificateRequest,
) -> Result<admin::SetDomainCertificateResponse, Refusal> {
    let before = find(records, caller, &request.site, &request.vault, &request.host).await?;
    let (host, chain, key) = (&before.host, &request.certificate_pem, &request.key_pem);
    if !before.is_verified {
        return Err(Refusal::DomainNotVerified { host: before.host });
    }
    let mut uploaded = None;
    if !chain.is_empty() || !key.is_empty() {
        let valid = certificate::validate(host, chain, key, &domains.sealer).map_err(|error| {
            let field =
                if error == InvalidCertificate::Key { "key_pem" } else { "certificate_pem" };
            Refusal::invalid(field, error.to_string())
        })?;
        uploaded.insert(valid).is_uploaded = true;
    }
    let change = |current: &mut Domain| {
        let has_uploaded = current.certificate.as_ref().is_some_and(|it| it.is_uploaded);
        if current.is_verified && (uploaded.is_some() || has_uploaded) {
            replace_certificate(current, uploaded);
        }
    };
    let updated = domains.update(&before, Updater::Caller(&caller.author()), change).await?;
    let domain = updated.ok_or_else(|| Refusal::NoDomain { host: host.clone() })?;
    if !domain.is_verified {
        return Err(Refusal::DomainNotVerified { host: domain.host });
    }
    try_notify_edges(records, caller).await;
    Ok(admin::SetDomainCertificateResponse { domain: Some(to_wire(domains, &domain)) })
}

pub async fn remove(
    records: &Records,
    _domains: &DomainManager,
    caller: &Caller,
    request: admin::RemoveDomainRequest,
) -> Result<admin::RemoveDomainResponse, Refusal> {
    let Domain { vault, host, .. } =
        find(records, caller, &request.site, &request.vault, &request.host).await?;
    let (store, author) = (&records.store, caller.author());
    let removed = store.remove_domain(&vault, &host, &author).await?;
    let change = match removed.ok_or(Refusal::NoDomain { host })?.is_verified {
        true => try_notify_edges(records, caller).await,
        false => None,
    };
    Ok(admin::RemoveDomainResponse { change })
}

async fn find(
    records: &Records,
    caller: &Caller,
    site: &str,
    vault: &str,
    host: &str,
) -> Result<Domain, Refusal> {
    let site = find_target(records, caller, site, vault).await?.to_string();
    let host = host::parse(host)?;
    let found = records.store.in_time(records.store.domain(&site, &host)).await?;
    found.ok_or(Refusal::NoDomain { host })
}

/// Finds the site or the vault that a request names.
async fn find_target(
    records: &Records,
    caller: &Caller,
    site: &str,
    vault: &str,
) -> Result<DomainSite, Refusal> {
    if vault.is_empty() {
        return find_site(records, caller, site).await;
    }
    if !site.is_empty() {
        return Err(Refusal::invalid("vault", "cannot be combined with site"));
    }
    let vault = vaults::ops::find(records, caller, vault).await?;
    // Its files include unpublished deploys, and the site's password does not protect their names.
    if records.store.in_time(records.store.is_site_vault(&vault.id)).await? {
        let problem = format!("is {:?}, which belongs to a site; use the site instead", vault.name);
        return Err(Refusal::invalid("vault", problem));
    }
    Ok(DomainSite::Vault(vault.id))
}

/// Finds a deployed site by name, or accepts the object ID of a Walrus Site without reading the chain. A restricted key
/// gets the same error for an object ID as for any unknown site.
async fn find_site(records: &Records, caller: &Caller, site: &str) -> Result<DomainSite, Refusal> {
    match parse_walrus_site_id(site) {
        Some(id) if !caller.key.settings.is_bound() => Ok(DomainSite::Walrus(id)),
        _ => Ok(DomainSite::Deployed(sites::ops::find(records, caller, site).await?.vault.id)),
    }
}

fn to_wire(domains: &DomainManager, domain: &Domain) -> admin::Domain {
    let Domain { host, status, certificate, .. } = domain;
    let record = |kind: &str, name: String, expected: String, check: &RecordCheck| {
        let ok = status.checked_at_ms > 0 && check.problem.is_empty();
        let (found, lookup_error) = (check.found.clone(), check.lookup_error.clone());
        let apex = kind == "CNAME" && is_apex(host);
        admin::DnsRecord { r#type: kind.to_owned(), name, expected, found, ok, lookup_error, apex }
    };
    let txt_name = format!("{OWNERSHIP_PREFIX}{host}");
    let mut records = vec![record("TXT", txt_name, domain.token.clone(), &status.ownership)];
    let target = domains.cname_target(domain);
    records.extend(target.map(|target| record("CNAME", host.clone(), target, &status.routing)));

    let state = match (domain.is_verified, domain.failure(), certificate) {
        (false, ..) => DomainState::Pending,
        (true, Some(_), _) => DomainState::Failing,
        (true, None, Some(_)) => DomainState::Active,
        (true, None, None) => DomainState::Verified,
    };
    let mut problems = vec![&*status.certificate_problem];
    for RecordCheck { problem, lookup_error, .. } in [&status.ownership, &status.routing] {
        problems.push(if lookup_error.is_empty() { problem.as_str() } else { lookup_error });
    }
    if certificate.is_none() && !status.routing.problem.is_empty() {
        problems.push(&status.trial_problem);
    }
    if state == DomainState::Verified && !domains.config.acme.agree_to_terms {
        problems
            .push("automatic certificates are not enabled; upload a certificate to serve HTTPS");
    }
    problems.retain(|problem| !problem.is_empty());
    admin::Domain {
        host: host.clone(),
        site: domain.site.clone(),
        vault: domain.vault_name.clone(),
        reachable: domain.is_reachable,
        state: state.into(),
        records,
        certificate: certificate.as_ref().map(|certificate| admin::DomainCertificate {
            issuer: certificate.issuer.clone(),
            expires_at_ms: certificate.expires_at_ms,
            uploaded: certificate.is_uploaded,
        }),
        problem: problems.join("; "),
        created_at_ms: domain.created_at_ms,
        checked_at_ms: status.checked_at_ms,
        next_check_at_ms: domain.next_check_at_ms,
    }
}
