//! The `[sites]` configuration section.

use std::{net::SocketAddr, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::Span;

/// Website hosting settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Sites {
    /// Domain whose direct subdomains are sites, in lowercase ASCII. Empty if sites have only custom domains.
    pub domain: String,
    /// Scheme of the site URLs in API responses: `https` or `http`.
    pub url_scheme: String,
    /// Port of the site URLs in API responses. 0 means the scheme's default port.
    pub url_port: u16,
    /// Number of deploys kept per site.
    pub retained_deploys: u32,
    /// Whether live sites are kept warm in all regions, unless a site has its own setting.
    pub keep_warm: bool,
    /// Maximum number of custom domains per site or vault.
    pub max_domains: u32,
    /// Host names that cannot be custom domains. Each entry includes its subdomains.
    pub reserved_hosts: Vec<String>,
    /// Whether a custom domain serves nothing until it is verified.
    pub park_pending_domains: bool,
    /// Recursive DNS servers for checking custom domains. Empty means those of the system.
    pub dns_servers: Vec<SocketAddr>,
    /// Interval between DNS checks of a working custom domain.
    pub check_interval: Span,
    /// Automatic certificates for custom domains.
    pub acme: SitesAcme,
}

/// The certificate authority that issues certificates for custom domains.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SitesAcme {
    /// Whether the operator accepts the terms of service. No certificate is ordered otherwise.
    pub agree_to_terms: bool,
    /// URL of the ACME directory.
    pub directory: String,
    /// Contact addresses of the account, such as `mailto:ops@example.com`.
    pub contact: Vec<String>,
    /// PEM file with the CA certificates that verify the ACME server. Public CAs are trusted if it is not set.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub ca_file: Option<PathBuf>,
    /// Minimum delay between two orders for one host name. It doubles after each failure, up to six hours.
    pub retry: Span,
    /// The certificate authority's limit on orders in three hours, which owners share. 0 means no limit.
    pub max_orders: u32,
}

/// Maximum length of the sites domain, which leaves room for one more label in a host name.
const MAX_SITES_DOMAIN_LENGTH: usize = 253 - 64;

impl Default for Sites {
    fn default() -> Self {
        Self {
            domain: String::new(),
            url_scheme: "https".to_owned(),
            url_port: 0,
            retained_deploys: 20,
            keep_warm: false,
            max_domains: 20,
            reserved_hosts: Vec::new(),
            park_pending_domains: false,
            dns_servers: Vec::new(),
            check_interval: Span::secs(86_400),
            acme: SitesAcme::default(),
        }
    }
}

impl Default for SitesAcme {
    fn default() -> Self {
        Self {
            agree_to_terms: false,
            directory: "https://acme-v02.api.letsencrypt.org/directory".to_owned(),
            contact: Vec::new(),
            ca_file: None,
            retry: Span::secs(300),
            max_orders: 300,
        }
    }
}

impl Sites {
    pub(crate) fn check(&self, problems: &mut Problems) {
        let Self { domain, url_scheme, .. } = self;
        if !domain.is_empty() && (!is_host_name(domain) || domain.len() > MAX_SITES_DOMAIN_LENGTH) {
            let problem = format!(
                "is {domain:?}; use a lowercase ASCII host name of at most {MAX_SITES_DOMAIN_LENGTH} characters, \
                 without a scheme, port or wildcard, such as \"sites.example.net\""
            );
            problems.push("sites.domain", problem);
        }
        if url_scheme != "https" && url_scheme != "http" {
            problems.push("sites.url_scheme", format!("is {url_scheme:?}; use https or http"));
        }
        for (key, count, min) in [
            ("sites.retained_deploys", self.retained_deploys, 2),
            ("sites.max_domains", self.max_domains, 0),
        ] {
            if !(min..=1000).contains(&count) {
                problems.push(key, format!("is {count}; it must be between {min} and 1000"));
            }
        }
        for host in self.reserved_hosts.iter().filter(|host| !is_host_name(host)) {
            let problem = format!("contains {host:?}; use a lowercase ASCII host name");
            problems.push("sites.reserved_hosts", problem);
        }
        let (min, max) = (Span::secs(1), Span::secs(7 * 86_400));
        for (key, span) in
            [("sites.check_interval", self.check_interval), ("sites.acme.retry", self.acme.retry)]
        {
            if !(min..=max).contains(&span) {
                problems.push(key, format!("is {span}; it must be between {min} and {max}"));
            }
        }
        self.acme.check(problems);
    }
}

impl SitesAcme {
    fn check(&self, problems: &mut Problems) {
        let directory = &self.directory;
        if directory.strip_prefix("https://").is_none_or(str::is_empty) {
            let problem = format!("is {directory:?}; it must be an https URL");
            problems.push("sites.acme.directory", problem);
        }
        let is_contact = |text: &str| {
            text.starts_with("mailto:")
                && text.matches('@').count() == 1
                && !text.contains([',', '?', ' '])
        };
        for contact in self.contact.iter().filter(|contact| !is_contact(contact)) {
            let problem =
                format!("contains {contact:?}; use mailto: followed by one email address");
            problems.push("sites.acme.contact", problem);
        }
    }
}

/// Returns whether `text` is a host name in lowercase ASCII, without a trailing dot. An IP address is not a host name.
#[doc(hidden)]
pub fn is_host_name(text: &str) -> bool {
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
            && !label.starts_with('-')
            && !label.ends_with('-')
    };
    let last_label = text.rsplit('.').next().unwrap_or_default();
    text.len() <= 253
        && text.split('.').all(is_label)
        && last_label.starts_with(|first: char| first.is_ascii_lowercase())
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn each_invalid_setting_is_reported_with_its_key() {
        for (setting, key) in [
            ("domain = '*.example.net'", "domain"),
            ("domain = '127.0.0.1'", "domain"),
            ("url_scheme = 'ftp'", "url_scheme"),
            ("retained_deploys = 1", "retained_deploys"),
            ("reserved_hosts = ['Example.net']", "reserved_hosts"),
            ("check_interval = '0s'", "check_interval"),
            ("acme.directory = 'http://ca.example'", "acme.directory"),
            ("acme.contact = ['ops@example.net']", "acme.contact"),
        ] {
            let config: Config = toml::from_str(&format!("[sites]\n{setting}")).unwrap();
            let problems = config.check().unwrap_err().to_string();
            assert!(problems.starts_with(&format!("sites.{key} ")), "{problems}");
        }
    }
}
