//! Explains a URL: an edge routes it in a dry run, and the database supplies the cause and the fixes.
//!
//! Nothing connects to the URL's host. A restricted key gets an edge's result only for a site or a vault that it can
//! access, and the same explanation for another tenant's name as for an unused one.

mod by_id;
mod edge;
mod fetches;
mod file;
mod host;
mod id_vault;
mod image;
mod input;
mod near_miss;
mod origins;
mod page;
mod report;
mod restriction;
mod shell;
mod site;
mod vault;

use url::Url;
use wcdn_proto::{VaultUrl, pb::admin::v1 as admin, site::subdomain_of};
use wcdn_store::{Store, vaults::model::VaultScope};

use self::report::Report;
use crate::{
    auth::Caller,
    committee::CommitteeTracker,
    origins::Monitor,
    purge::ops::urls::{
        UrlContext, address,
        hosts::{HostKind, Hosts},
        named::UrlParts,
    },
    refusal::Refusal,
};

const MAX_URL_BYTES: usize = 8_192;

/// Number of redirects after which a chain counts as a loop, as in browsers.
const MAX_REDIRECTS: usize = 20;

/// Maximum number of vaults, sites or domains that are searched for near misses.
const MAX_CANDIDATES: u32 = 1_000;

/// The state of one request.
struct Explainer<'a> {
    urls: &'a UrlContext,
    store: &'a Store,
    committees: &'a CommitteeTracker,
    health: &'a Monitor,
    caller: &'a Caller,
    /// The vaults that the caller may learn about.
    scope: VaultScope,
    hosts: Hosts,
}

/// Explains the response to a GET request without credentials, following redirects within the deployment.
///
/// # Errors
/// [`Refusal::Invalid`] for text that is not a URL, and database errors.
pub async fn url(
    urls: &UrlContext,
    committees: &CommitteeTracker,
    health: &Monitor,
    caller: &Caller,
    request: admin::ExplainUrlRequest,
) -> Result<admin::ExplainUrlResponse, Refusal> {
    if request.url.len() > MAX_URL_BYTES {
        return Err(Refusal::invalid("url", format!("is longer than {MAX_URL_BYTES} bytes")));
    }
    let store = &urls.records.store;
    let scope = caller.accessible_vaults(store).await?;
    let hosts = urls.load_hosts(caller).await?;
    let explainer = Explainer { urls, store, committees, health, caller, scope, hosts };
    let (url, assumption) = Box::pin(explainer.parse(request.url.trim())).await?;
    let mut response = Box::pin(explainer.follow_redirects(url)).await?;
    response.notes.extend(assumption);
    Ok(response)
}

impl Explainer<'_> {
    fn is_operator(&self) -> bool {
        self.scope == VaultScope::All
    }

    async fn follow_redirects(&self, mut url: Url) -> Result<admin::ExplainUrlResponse, Refusal> {
        let mut earlier: Vec<Report> = Vec::new();
        loop {
            let mut report = Report::new(url);
            Box::pin(self.explain(&mut report)).await?;
            self.explain_fetch(&mut report).await?;
            Box::pin(self.explain_slowness(&mut report)).await?;
            let Some(next) = report.redirect_target() else { return Ok(report.finish(earlier)) };
            let loop_start = earlier.iter().position(|it| it.url == report.url);
            if loop_start.is_some() || earlier.len() >= MAX_REDIRECTS {
                page::explain_loop(&mut report, &earlier[loop_start.unwrap_or(0)..]);
                return Ok(report.finish(earlier));
            }
            if address::host(&next) != address::host(&report.url)
                && self.find_site(&next).await?.is_none()
                && self.find_vault_of_host(&next).await?.is_none()
            {
                let location = VaultUrl::redact(next.as_str());
                report.cause("REDIRECT", format!("The URL redirects to {location}."));
                return Ok(report.finish(earlier));
            }
            earlier.push(report);
            url = next;
        }
    }

    /// Explains one response. The host decides first, as on an edge.
    async fn explain(&self, report: &mut Report) -> Result<(), Refusal> {
        if let Some((site, deploy)) = self.find_site(&report.url).await? {
            return Box::pin(self.explain_site(report, &site, deploy)).await;
        }
        if let Some(vault) = self.find_vault_of_host(&report.url).await? {
            return Box::pin(self.explain_on_domain(report, &vault)).await;
        }
        let host = address::host(&report.url);
        let is_subdomain = subdomain_of(host, &self.hosts.list.sites_domain).is_some();
        match self.hosts.classify(&report.url) {
            Some(HostKind::S3(bucket)) => Box::pin(self.explain_s3(report, bucket)).await,
            Some(HostKind::WalrusSite) if self.is_operator() => {
                Box::pin(self.explain_walrus_site(report)).await
            }
            // To a restricted key, another tenant's custom domain is like any unknown host.
            Some(_) if is_subdomain || self.is_operator() => {
                if self.is_operator() {
                    self.route_by_host(report).await;
                }
                Box::pin(self.explain_unknown_host(report)).await
            }
            _ => match UrlParts::from_path(report.path_and_query()) {
                Some(parts) => Box::pin(self.explain_named(report, &parts)).await,
                None => Box::pin(self.explain_by_id(report)).await,
            },
        }
    }
}
