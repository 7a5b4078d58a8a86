//! The names under which edges look up sites. Each starts with `/`, which a vault name cannot contain.

pub mod manifest_delta;

/// The name whose change announces a new list of custom domains or certificates.
pub const HOSTS_LOOKUP_NAME: &str = "/";

/// The start of a signed URL's path. On a vault's custom domain, every other path is the name of a file.
pub const SIGNED_PATH_PREFIX: &str = "/cdn/l/";

/// Maximum number of names in one `ListRoutes` request.
pub const MAX_ROUTE_NAMES: usize = 200;

/// What a host name below one of the two domains for sites serves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Subdomain<'a> {
    /// A site or one of its deploys, by the label `SITE` or `DEPLOY--SITE`. It may not exist.
    Site(&'a str),
    /// A Walrus Site, by the labels in front of the domain. They are not validated.
    WalrusSite(&'a str),
    /// Nothing: no site can have this host name.
    Unused,
}

/// Classifies a lowercase host name, for edges and control planes alike. Returns `None` if its paths are the CDN's own.
///
/// `own_hosts` are the deployment's hosts below `sites_domain`, each with its subdomains.
pub fn classify_subdomain<'a>(
    host: &'a str,
    sites_domain: &str,
    walrus_sites_domain: &str,
    own_hosts: &[String],
) -> Option<Subdomain<'a>> {
    let is_label = |label: &str| {
        !label.is_empty()
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    };
    match (subdomain_of(host, sites_domain), subdomain_of(host, walrus_sites_domain)) {
        (Some(label), _) if is_label(label) => Some(Subdomain::Site(label)),
        (_, Some(labels)) => Some(Subdomain::WalrusSite(labels)),
        (Some(_), None) if !own_hosts.iter().any(|own| is_within(host, own)) => {
            Some(Subdomain::Unused)
        }
        _ => None,
    }
}

/// Returns the labels of `host` in front of `domain`. An empty domain has no subdomains.
pub fn subdomain_of<'a>(host: &'a str, domain: &str) -> Option<&'a str> {
    host.strip_suffix(domain)?.strip_suffix('.').filter(|_| !domain.is_empty())
}

/// Returns whether `host` is `domain` or one of its subdomains.
pub fn is_within(host: &str, domain: &str) -> bool {
    host == domain || subdomain_of(host, domain).is_some()
}

/// Returns whether every edge holds the route of a lookup name. Routes of single deploys are looked up on demand.
pub fn is_replicated(lookup_name: &str) -> bool {
    let host = lookup_name.strip_prefix('/').unwrap_or_default();
    !host.is_empty() && (host.contains(['.', '@']) || !host.contains("--"))
}

/// Returns the vault name that resolves to a site's route.
///
/// `host` is a whole custom domain, or the label in front of the sites domain: `SITE` or `DEPLOY--SITE`.
pub fn lookup_name(host: &str) -> String {
    format!("/{host}")
}
