//! The table of host names that belong to sites and vaults.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use bytes::Bytes;
use rustls::sign::CertifiedKey;
use wcdn_types::{
    site::{Subdomain, classify_subdomain, lookup_name},
    walrus_site,
};

/// Maximum length of a DNS name in bytes, without the final dot.
const MAX_HOST_BYTES: usize = 253;

/// A snapshot of the sites domain and all custom domains.
#[derive(Debug, Default)]
pub(super) struct HostTable {
    /// The control plane's version of the list. Empty if the table may be incomplete.
    pub(super) version: Bytes,
    /// The domain whose direct subdomains are sites. Empty if there is none.
    pub(super) sites_domain: String,
    pub(super) custom_domains:
        HashMap<String, Option<DomainCertificate>, foldhash::fast::RandomState>,
    /// The domain whose subdomains, at any depth, are Walrus Sites. Empty if there is none.
    pub(super) walrus_sites_domain: String,
    /// The custom domains that serve Walrus Sites.
    pub(super) walrus_custom_domains: HashSet<String, foldhash::fast::RandomState>,
    /// The custom domains that serve vaults.
    pub(super) vault_domains: HashMap<String, Arc<VaultHost>, foldhash::fast::RandomState>,
    /// Custom domains that are pending or were removed.
    pub(super) inactive_hosts: HashSet<String, foldhash::fast::RandomState>,
    /// The deployment's own hosts below the sites domain.
    pub(super) own_hosts: Vec<String>,
}

/// The certificate of a custom domain.
#[derive(Debug, Clone)]
pub(super) struct DomainCertificate {
    pub(super) id: Arc<str>,
    pub(super) key: Arc<CertifiedKey>,
}

/// A host name whose paths are not the CDN's own.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum TenantHost {
    Site(SiteHost),
    Vault(Arc<VaultHost>),
}

impl TenantHost {
    /// Returns the host name as the access log shows it.
    pub(crate) fn name(&self) -> &str {
        match self {
            Self::Site(site) => site.name(),
            Self::Vault(vault) => vault.name(),
        }
    }

    /// Returns whether the host name serves nothing, whatever a lookup would return.
    pub(super) fn is_unused(&self) -> bool {
        matches!(self, Self::Site(site) if site.is_unused())
    }
}

/// A custom domain that serves a vault's files by name.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct VaultHost {
    lookup_name: String,
    vault_id: String,
}

impl VaultHost {
    pub(super) fn new(host: &str, vault_id: &str) -> Self {
        Self { lookup_name: lookup_name(host), vault_id: vault_id.to_owned() }
    }

    /// Returns the name of the route that confirms that the domain still belongs to the vault.
    pub(crate) fn lookup_name(&self) -> &str {
        &self.lookup_name
    }

    /// Returns the custom domain.
    pub(crate) fn name(&self) -> &str {
        self.lookup_name.trim_start_matches('/')
    }

    pub(crate) fn vault_id(&self) -> &str {
        &self.vault_id
    }
}

/// The site that a request's host name selects. It may not exist.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SiteHost {
    lookup_name: String,
    is_custom_domain: bool,
    is_walrus_site: bool,
}

impl SiteHost {
    /// Returns the vault name that resolves to the site's route.
    pub(crate) fn lookup_name(&self) -> &str {
        &self.lookup_name
    }

    /// Returns the custom domain, the label in front of the sites domain, or `@` and a Walrus Site's subdomain.
    pub(crate) fn name(&self) -> &str {
        self.lookup_name.trim_start_matches('/')
    }

    /// Returns whether the host name serves nothing, whatever a lookup would return.
    pub(crate) fn is_unused(&self) -> bool {
        self.lookup_name.is_empty()
    }

    /// Returns whether the host name is a custom domain.
    pub(crate) fn is_custom_domain(&self) -> bool {
        self.is_custom_domain
    }

    /// Returns whether the host name is that of a Walrus Site.
    pub(crate) fn is_walrus_site(&self) -> bool {
        self.is_walrus_site
    }
}

impl HostTable {
    /// Returns whether no host name belongs to a site.
    pub(super) fn is_empty(&self) -> bool {
        self.sites_domain.is_empty()
            && self.custom_domains.is_empty()
            && self.inactive_hosts.is_empty()
            && self.walrus_sites_domain.is_empty()
    }

    /// Returns the site or vault for a `Host` header. Allocates only for a site.
    pub(super) fn find(&self, host: &[u8]) -> Option<TenantHost> {
        with_normalized(host, |host| {
            if let Some(vault) = self.vault_domains.get(host) {
                return Some(TenantHost::Vault(Arc::clone(vault)));
            }
            let is_custom_domain = self.custom_domains.contains_key(host);
            let (lookup_name, is_walrus_site) = match self.subdomain(host) {
                _ if is_custom_domain => {
                    (lookup_name(host), self.walrus_custom_domains.contains(host))
                }
                Some(Subdomain::Site(label)) => (lookup_name(label), false),
                // Decoding base36 is too slow for cache hits, so the labels are validated only before a lookup.
                Some(Subdomain::WalrusSite(labels)) => (walrus_site::lookup_name(labels), true),
                None if !self.inactive_hosts.contains(host) => return None,
                Some(Subdomain::Unused) | None => (String::new(), false),
            };
            Some(TenantHost::Site(SiteHost { lookup_name, is_custom_domain, is_walrus_site }))
        })
    }

    /// Classifies a normalized host name that is not a custom domain.
    pub(super) fn subdomain<'a>(&self, host: &'a str) -> Option<Subdomain<'a>> {
        classify_subdomain(host, &self.sites_domain, &self.walrus_sites_domain, &self.own_hosts)
    }

    /// Returns the certificate of a custom domain.
    pub(super) fn certificate(&self, host: &str) -> Option<&DomainCertificate> {
        self.custom_domains.get(host)?.as_ref()
    }
}

/// Calls `f` with a host name in lowercase, without its port and final dot. Returns `None` if it is too long or not UTF-8.
pub(super) fn with_normalized<T>(host: &[u8], f: impl FnOnce(&str) -> Option<T>) -> Option<T> {
    let host = host.split(|byte| *byte == b':').next()?;
    let host = host.strip_suffix(b".").unwrap_or(host);
    let mut buffer = [0; MAX_HOST_BYTES];
    let lowercase = buffer.get_mut(..host.len())?;
    lowercase.copy_from_slice(host);
    lowercase.make_ascii_lowercase();
    f(std::str::from_utf8(lowercase).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(sites_domain: &str) -> HostTable {
        let custom_domains = [("www.shop.test".to_owned(), None)].into_iter().collect();
        HostTable { sites_domain: sites_domain.to_owned(), custom_domains, ..HostTable::default() }
    }

    #[test]
    fn matching_ignores_case_port_and_final_dot() {
        for (host, name, is_custom_domain) in [
            ("blog.sites.test", "/blog", false),
            ("Blog.SITES.test.:8443", "/blog", false),
            ("d1--blog.sites.test:", "/d1--blog", false),
            ("WWW.shop.test.:80", "/www.shop.test", true),
        ] {
            let expected =
                SiteHost { lookup_name: name.to_owned(), is_custom_domain, is_walrus_site: false };
            assert_eq!(
                table("sites.test").find(host.as_bytes()),
                Some(TenantHost::Site(expected)),
                "{host}"
            );
        }
    }

    #[test]
    fn walrus_sites_get_the_subdomains_that_no_other_site_has() {
        let mut table = HostTable { walrus_sites_domain: "test".to_owned(), ..table("sites.test") };
        table.custom_domains.insert("own.test".to_owned(), None);
        table.walrus_custom_domains.insert("own.test".to_owned());
        for (host, expected) in [
            ("Docs.test:443", Some(("/@docs", true))),
            ("app.docs.test.", Some(("/@app.docs", true))),
            ("own.test", Some(("/own.test", true))),
            ("blog.sites.test", Some(("/blog", false))),
            ("www.shop.test", Some(("/www.shop.test", false))),
            ("test", None),
            ("docstest", None),
        ] {
            let selected = table.find(host.as_bytes());
            let found = selected.as_ref().map(|selected| match selected {
                TenantHost::Site(site) => (site.lookup_name(), site.is_walrus_site()),
                TenantHost::Vault(vault) => panic!("{vault:?}"),
            });
            assert_eq!(found, expected, "{host}");
        }
    }

    #[test]
    fn other_hosts_are_not_sites() {
        let too_long = format!("{}.sites.test", "a".repeat(250));
        for host in [
            "",
            "sites.test",
            "blogsites.test",
            "blog.sites.test..",
            "blog.sites.test.example",
            "shop.test",
            "[::1]:80",
            &too_long,
        ] {
            assert_eq!(table("sites.test").find(host.as_bytes()), None, "{host}");
        }
        for host in [".sites.test", "www.shop.test.sites.test", "a/b.sites.test"] {
            assert!(table("sites.test").find(host.as_bytes()).unwrap().is_unused(), "{host}");
        }
        assert_eq!(table("sites.test").find(b"\xff.sites.test"), None);
        assert_eq!(table("").find(b"blog.."), None);
    }
}
