//! Completes the caller's text to a URL.

use url::Url;
use wcdn_proto::VaultUrl;
use wcdn_store::vaults::model::VaultScope;

use super::{Explainer, MAX_CANDIDATES, report::Report};
use crate::{
    purge::ops::urls::{address, named::UrlParts},
    refusal::Refusal,
    sites::{host_url, site_url},
};

impl Explainer<'_> {
    /// Returns the URL, and a note if a part of it was assumed.
    pub(super) async fn parse(&self, text: &str) -> Result<(Url, Option<String>), Refusal> {
        // The CLI reads `example.com/page` and `SITE/page` as `VAULT/NAME`. A vault has priority.
        if let Some(parts) = UrlParts::from_path(text).filter(|parts| parts.link.is_none())
            && self.find_vault(&parts.vault).await?.is_none()
        {
            if let Some(url) = address::parse(&format!("{}/{}", parts.vault, parts.name)) {
                return Ok(self.infer_scheme(url));
            }
            if let Some(home) = self.site_home(&parts.vault).await?
                && let Ok(url) = Url::parse(&Report::new(home).with_path(&parts.name))
            {
                let note = format!("{:?} was read as the name of a site.", parts.vault);
                return Ok((url, Some(note)));
            }
        }
        if let Some(url) = address::parse(text) {
            let prefix = format!("{}://", url.scheme());
            let has_scheme =
                VaultUrl::with_host(text).is_some_and(|it| it.expose().starts_with(&prefix));
            return Ok(if has_scheme { (url, None) } else { self.infer_scheme(url) });
        }
        let edge = self.hosts.edges.first().cloned().or_else(|| address::parse("127.0.0.1"));
        let url = edge.and_then(|edge| edge.join(text).ok()).filter(|_| text.starts_with('/'));
        let problem = "is not a URL; give one such as https://cdn.example.com/cdn/n/VAULT/NAME";
        url.map(|url| (url, None)).ok_or_else(|| Refusal::invalid("url", problem))
    }

    /// Sets the scheme that is configured for the URL's port. Custom domains are ignored, because the result would reveal
    /// those of other tenants.
    fn infer_scheme(&self, mut url: Url) -> (Url, Option<String>) {
        let sites = self.urls.domains.sites_config();
        let port = url.port();
        let mut edges = self.hosts.edges.iter();
        let edge =
            edges.find(|it| it.port() == port && (port.is_some() || it.host() == url.host()));
        let scheme = match edge {
            Some(edge) => edge.scheme(),
            None if port.unwrap_or(0) == sites.url_port => sites.url_scheme.as_str(),
            None if port == Some(80) => "http",
            None => "https",
        };
        let assumed = if url.set_scheme(scheme).is_ok() { scheme } else { "https" };
        (url, Some(format!("The URL has no scheme, so {assumed}:// was assumed.")))
    }

    /// Returns the URL of a site's home page, if the caller can access the site and it has a host.
    async fn site_home(&self, name: &str) -> Result<Option<Url>, Refusal> {
        // PostgreSQL rejects NUL in text.
        if name.contains('\0') {
            return Ok(None);
        }
        let store = self.store;
        let site = store.in_time(store.site(name)).await?;
        let Some(site) = site.filter(|site| self.scope.includes(&site.vault)) else {
            return Ok(None);
        };
        let config = self.urls.domains.sites_config();
        if !config.domain.is_empty() {
            return Ok(Url::parse(&site_url(config, name)).ok());
        }
        let scope = VaultScope::Only { owners: Vec::new(), vaults: vec![site.vault.id] };
        let domains =
            store.in_time(store.list_domains(&scope, None, ("", ""), MAX_CANDIDATES)).await?;
        let domain = domains.iter().find(|domain| domain.is_verified);
        Ok(domain.and_then(|domain| Url::parse(&host_url(config, &domain.host)).ok()))
    }
}
