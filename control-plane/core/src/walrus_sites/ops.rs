//! Walrus Site operations: list, refresh and preload.

mod refusal;

use std::{collections::BTreeSet, time::Duration};

use http::Uri;
use serde_json::json;
use tokio::time::{Instant, timeout};
use wcdn_config::Limits;
use wcdn_proto::{BlobId, ContentId, pb::admin::v1 as admin, walrus_site::WalrusSiteName};
use wcdn_store::{
    audit::model::{AuditCategory, AuditDraft},
    walrus_sites::model::WalrusSite,
};

use super::{SiteError, WalrusSites};
use crate::{
    auth::{Caller, Operation},
    fleet::{Nodes, ops::preloads, urls::UrlRestrictions},
    ops::page::PageBuilder,
    records::Records,
    refusal::Refusal,
    vaults::ops::try_notify_edges,
};

/// The part of a request's time that is reserved for the work after reading from Sui.
const RESPONSE_TIME_RESERVE: Duration = Duration::from_secs(2);

pub async fn list(
    records: &Records,
    sites: &WalrusSites,
    nodes: &Nodes,
    _caller: &Caller,
    request: admin::ListWalrusSitesRequest,
) -> Result<admin::ListWalrusSitesResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    // The database can still hold sites from a time when the feature was enabled.
    if !sites.config().is_enabled() {
        return Ok(admin::ListWalrusSitesResponse::default());
    }
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        let batch = records.store.in_time(records.store.list_walrus_sites(&after, rows)).await?;
        let batch = list_to_wire(records, sites, nodes, batch).await?;
        page.extend(batch.into_iter().map(|site| (site.object_id.clone().into_bytes(), site)));
    }
    let domain = sites.config().domain.clone();
    let (sites, next_page_token) = page.finish();
    Ok(admin::ListWalrusSitesResponse { sites, next_page_token, domain })
}

pub async fn refresh(
    records: &Records,
    sites: &WalrusSites,
    nodes: &Nodes,
    limits: &Limits,
    caller: &Caller,
    request: admin::RefreshWalrusSitesRequest,
) -> Result<admin::RefreshWalrusSitesResponse, Refusal> {
    require_enabled(sites)?;
    let (target, refreshed) = if request.site.is_empty() {
        (String::new(), with_timeout(limits, caller, Box::pin(sites.refresh_all())).await?)
    } else {
        let name = parse_site(sites, &request.site).await?;
        let site = with_timeout(limits, caller, Box::pin(sites.refresh(&name))).await;
        (name.to_string(), vec![site.map_err(|refusal| with_site_name(refusal, &name))?])
    };
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::RefreshWalrusSites.audit_action() },
        caller.author(),
    );
    records.audit.note(AuditDraft { target, detail: json!({"sites": refreshed.len()}), ..draft });
    // Even if nothing changed now, a poll may have just stored an update that the edges have not applied yet.
    let change = try_notify_edges(records, caller).await;
    let sites = list_to_wire(records, sites, nodes, refreshed).await?;
    Ok(admin::RefreshWalrusSitesResponse { sites, change })
}

pub async fn preload(
    records: &Records,
    sites: &WalrusSites,
    nodes: &Nodes,
    limits: &Limits,
    caller: &Caller,
    request: admin::PreloadWalrusSiteRequest,
) -> Result<admin::PreloadWalrusSiteResponse, Refusal> {
    require_enabled(sites)?;
    let name = parse_site(sites, &request.site).await?;
    let site = with_timeout(limits, caller, Box::pin(sites.resolve(&name))).await;
    let site = site.map_err(|refusal| with_site_name(refusal, &name))?;
    let blobs = distinct_blobs(records, &site).await?;
    let job = preloads::start_job(nodes, caller, &blobs, &request.regions)?;
    let draft = AuditDraft::new_successful(
        AuditCategory::Operation,
        const { Operation::PreloadWalrusSite.audit_action() },
        caller.author(),
    );
    let detail =
        json!({"ids": blobs.len(), "regions": request.regions, "walrusSite": site.id.to_string()});
    records.audit.note(AuditDraft { target: job.id.clone(), detail, ..draft });
    Ok(admin::PreloadWalrusSiteResponse { job: Some(job) })
}

fn require_enabled(sites: &WalrusSites) -> Result<(), Refusal> {
    if sites.config().is_enabled() { Ok(()) } else { Err(Refusal::WalrusSitesDisabled) }
}

/// Parses a SuiNS name, an object ID, a host under `walrus_sites.domain`, or the URL of such a host or of a custom domain.
async fn parse_site(sites: &WalrusSites, text: &str) -> Result<WalrusSiteName, Refusal> {
    let domain = &sites.config().domain;
    let url = text.parse::<Uri>().ok().filter(|url| url.scheme().is_some());
    let host = url.as_ref().and_then(Uri::host).unwrap_or(text).to_ascii_lowercase();
    let name = match host.strip_suffix(&format!(".{domain}")) {
        Some(subdomain) => WalrusSiteName::from_subdomain(subdomain),
        None if url.is_some() => {
            sites.find_host(&host).await?.map(|site| WalrusSiteName::Object(site.id))
        }
        None => text.parse().ok(),
    };
    name.ok_or_else(|| {
        let text: String = text.chars().take(100).collect();
        let problem = format!(
            "is {text:?}; use a SuiNS name such as docs.sui, an object ID (0x… or base36), or the \
             site's URL under {domain} or on a verified custom domain"
        );
        Refusal::invalid("site", problem)
    })
}

/// Ends a read from Sui before the request times out, so that the caller learns the cause.
pub(crate) async fn with_timeout<T>(
    limits: &Limits,
    caller: &Caller,
    read: impl Future<Output = Result<T, SiteError>>,
) -> Result<T, Refusal> {
    let remaining = caller.deadline.map_or(Duration::MAX, |deadline| deadline - Instant::now());
    let available = limits.call_timeout.duration().min(remaining);
    let limit = available.saturating_sub(RESPONSE_TIME_RESERVE).max(available / 2);
    let result = timeout(limit, read).await.map_err(|_elapsed| Refusal::SuiUnavailable {
        problem: format!(
            "reading from Sui did not finish within {:.1} s; \
             try again, check the full nodes with `wcdn doctor`, or raise limits.call_timeout",
            limit.as_secs_f64()
        ),
    })?;
    Ok(result?)
}

/// Adds the requested name to the error for a missing site, so that a typo is visible.
fn with_site_name(refusal: Refusal, name: &WalrusSiteName) -> Refusal {
    match refusal {
        Refusal::NoWalrusSite { problem } => {
            Refusal::NoWalrusSite { problem: format!("{name}: {problem}") }
        }
        other => other,
    }
}

/// Returns the blobs and quilts that contain a site's files. The limit on a site's files bounds their number.
async fn distinct_blobs(records: &Records, site: &WalrusSite) -> Result<Vec<BlobId>, Refusal> {
    let store = &records.store;
    let manifest = store.in_time(store.walrus_site_manifest(&site.manifest_id)).await?;
    // An update has replaced the manifest since the site was resolved.
    let manifest = manifest.ok_or(Refusal::Full { what: "concurrent updates of this site" })?;
    let contents =
        manifest.resources.iter().filter_map(|file| ContentId::try_from(&file.content[..]).ok());
    let blobs: BTreeSet<BlobId> = contents.map(|content| content.blob()).collect();
    Ok(blobs.into_iter().collect())
}

/// Returns the content ID of a site's `/index.html`, or of its first file if it has no such page.
async fn home_page_content(
    records: &Records,
    site: &WalrusSite,
) -> Result<Option<ContentId>, Refusal> {
    let store = &records.store;
    let manifest = store.in_time(store.walrus_site_manifest(&site.manifest_id)).await?;
    let Some(manifest) = manifest else { return Ok(None) };
    let files = &manifest.resources;
    let page = files.iter().find(|file| file.path == "/index.html").or(files.first());
    Ok(page.and_then(|file| ContentId::try_from(&file.content[..]).ok()))
}

async fn list_to_wire(
    records: &Records,
    sites: &WalrusSites,
    nodes: &Nodes,
    list: Vec<WalrusSite>,
) -> Result<Vec<admin::WalrusSite>, Refusal> {
    let restrictions = UrlRestrictions::of(nodes);
    let mut converted = Vec::with_capacity(list.len());
    for site in list {
        let home_page = match restrictions.pinned_only {
            true => Box::pin(home_page_content(records, &site)).await?,
            false => None,
        };
        converted.push(to_wire(sites, site, restrictions.needs_pin(&records.log, home_page)));
    }
    Ok(converted)
}

fn to_wire(sites: &WalrusSites, site: WalrusSite, needs_pin: bool) -> admin::WalrusSite {
    admin::WalrusSite {
        object_id: site.id.to_string(),
        url: sites.site_url(&site),
        needs_pin,
        name: site.name,
        suins_names: site.suins_names,
        version: site.version,
        files: site.files,
        bytes: site.bytes,
        expires_at_ms: site.expires_at_ms,
        updated_at_ms: site.updated_at_ms,
        ignored_entries: site.ignored_entries,
        problem: site.problem,
    }
}
