//! Decides what a URL's host serves, from the list that edges get.

use std::collections::HashMap;

use url::Url;
use wcdn_config::S3;
use wcdn_proto::{
    pb::edge::v1::ListHostsResponse,
    site::{Subdomain, classify_subdomain, subdomain_of},
};

use super::address;

/// What a host serves, other than the CDN's own paths.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum HostKind {
    /// A site, by its custom domain, `SITE` or `DEPLOY--SITE`.
    Site(String),
    WalrusSite,
    /// The files of the vault with this ID.
    Vault(String),
    /// The S3 API, with the bucket if the host names it.
    S3(Option<String>),
    Unused,
}

/// The addresses of the S3 API.
#[derive(Debug, Clone, Default)]
pub struct S3Addresses {
    pub(super) public_url: Option<Url>,
    listener_port: Option<u16>,
}

/// A snapshot of the deployment's host names.
pub(crate) struct Hosts {
    pub(crate) list: ListHostsResponse,
    custom: HashMap<String, HostKind>,
    pub(crate) edges: Vec<Url>,
    s3: S3Addresses,
}

impl S3Addresses {
    /// Creates the addresses. `listener_port` is `None` if this control plane does not serve S3.
    pub fn new(config: &S3, listener_port: Option<u16>) -> Self {
        let public_url = config.public_url.as_ref().and_then(|url| url.to_string().parse().ok());
        Self { public_url, listener_port }
    }
}

impl Hosts {
    pub(super) fn new(mut list: ListHostsResponse, edges: Vec<Url>, s3: S3Addresses) -> Self {
        let inactive = list.inactive_hosts.drain(..).map(|host| (host, HostKind::Unused));
        let verified = list.hosts.drain(..).map(|it| match it.walrus_site {
            true => (it.host, HostKind::WalrusSite),
            false if !it.vault_id.is_empty() => (it.host, HostKind::Vault(it.vault_id)),
            false => (it.host.clone(), HostKind::Site(it.host)),
        });
        let custom = inactive.chain(verified).collect();
        Self { list, custom, edges, s3 }
    }

    /// Returns `None` for an edge's own host and for a foreign one. Their URLs resolve by path.
    pub(crate) fn classify(&self, url: &Url) -> Option<HostKind> {
        let (host, port, list) = (address::host(url), url.port(), &self.list);
        let public_url = self.s3.public_url.as_ref();
        let s3_host = public_url.map_or("", address::host);
        let bucket =
            [s3_host, "localhost"].into_iter().find_map(|domain| subdomain_of(host, domain));
        let s3 = || HostKind::S3(bucket.filter(|_| host != s3_host).map(str::to_owned));
        let has_public_port = public_url.is_some_and(|public| public.port() == port);
        // Edges ignore the port, so it decides only if no edge uses it.
        let has_s3_port = port.is_some()
            && (has_public_port || port == self.s3.listener_port)
            && self.edges.iter().all(|edge| edge.port() != port);
        let is_s3_host =
            host == s3_host || bucket.is_some() || host == "localhost" || url.domain().is_none();
        if (has_s3_port && is_s3_host) || (has_public_port && host == s3_host) {
            return Some(s3());
        }
        let subdomain = classify_subdomain(
            host,
            &list.sites_domain,
            &list.walrus_sites_domain,
            &list.own_hosts,
        );
        self.custom.get(host).cloned().or_else(|| match subdomain {
            Some(Subdomain::Site(label)) => Some(HostKind::Site(label.to_owned())),
            Some(Subdomain::WalrusSite(_)) => Some(HostKind::WalrusSite),
            Some(Subdomain::Unused) => Some(HostKind::Unused),
            None if has_s3_port => Some(s3()),
            None if self.edges.iter().any(|edge| address::host(edge) == host) => None,
            None => (has_public_port && subdomain_of(host, s3_host).is_some()).then(s3),
        })
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::pb::edge::v1::CustomHost;

    use super::*;

    #[test]
    fn the_host_and_the_port_decide_what_a_url_addresses() {
        let list = ListHostsResponse {
            sites_domain: "sites.example".into(),
            walrus_sites_domain: "wal.sites.example".into(),
            hosts: vec![
                CustomHost { host: "shop.test".into(), ..Default::default() },
                CustomHost {
                    host: "assets.test".into(),
                    vault_id: "vlt_1".into(),
                    ..Default::default()
                },
            ],
            inactive_hosts: vec!["old.test".into()],
            own_hosts: vec!["cdn.sites.example".into()],
            ..Default::default()
        };
        let s3 =
            S3Addresses { public_url: address::parse("s3.example"), listener_port: Some(4550) };
        let hosts = Hosts::new(list, Vec::from_iter(address::parse("edge.s3.example")), s3);
        let bucket = || Some(HostKind::S3(Some("a.b".into())));
        for (host, kind) in [
            ("x--blog.sites.example", Some(HostKind::Site("x--blog".into()))),
            ("shop.test:4550", Some(HostKind::Site("shop.test".into()))),
            ("a.b.wal.sites.example", Some(HostKind::WalrusSite)),
            ("www.blog.sites.example", Some(HostKind::Unused)),
            ("assets.test", Some(HostKind::Vault("vlt_1".into()))),
            ("old.test", Some(HostKind::Unused)),
            ("s3.example", Some(HostKind::S3(None))),
            ("10.0.0.1:4550", Some(HostKind::S3(None))),
            ("a.b.s3.example", bucket()),
            ("a.b.localhost:4550", bucket()),
            ("eu.cdn.sites.example", None),
            ("edge.s3.example", None),
            ("10.0.0.1:4510", None),
            ("aggregator.test", None),
        ] {
            assert_eq!(hosts.classify(&address::parse(host).unwrap()), kind, "{host}");
        }
    }
}
