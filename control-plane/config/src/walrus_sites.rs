//! The `[walrus_sites]` configuration section.

use std::{collections::HashSet, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::{ObjectId, Span, walrus_site::WalrusSiteName};
use wcdn_walrus::{BaseUrl, Network};

use crate::{Sites, Walrus, is_host_name};

/// Settings for serving sites that their owners publish on Sui with `site-builder`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct WalrusSites {
    /// Domain whose subdomains are Walrus Sites, in lowercase ASCII. Empty disables the feature.
    pub domain: String,
    /// The only sites that are served under `domain`. Empty allows all sites.
    pub allow: Vec<WalrusSiteName>,
    /// Sites that are never served.
    pub block: Vec<WalrusSiteName>,
    /// Original ID of the Walrus Sites package. Defaults to that of `walrus.network`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub package: Option<ObjectId>,
    /// Whether route patterns are globs, in which `*` does not match `/`.
    pub glob_routing: bool,
    /// Interval between checks for new versions.
    pub poll_interval: Span,
    /// Time for which a new version must stay unchanged before it is served.
    pub settle_time: Span,
    /// Maximum number of stored sites.
    pub max_sites: u32,
    /// Full nodes in order of preference. Empty means the full node of the `[walrus]` section.
    pub full_nodes: Vec<SuiFullNode>,
}

/// A Sui full node from which sites are read.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SuiFullNode {
    /// gRPC URL, without a path.
    pub url: BaseUrl,
    /// File with headers to send with each call, one per line.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub headers_file: Option<PathBuf>,
    /// Rate limit of each control plane for this node.
    #[serde(default = "default_requests_per_second")]
    pub requests_per_second: u32,
}

/// Maximum length of the domain, which leaves room for one more label in a host name.
const MAX_DOMAIN_LENGTH: usize = 253 - 64;

const MAX_SITES: u32 = 100_000;
const MAX_REQUESTS_PER_SECOND: u32 = 100_000;

impl Default for WalrusSites {
    fn default() -> Self {
        Self {
            domain: String::new(),
            allow: Vec::new(),
            block: Vec::new(),
            package: None,
            glob_routing: false,
            poll_interval: Span::secs(5),
            settle_time: Span::secs(2),
            max_sites: 1000,
            full_nodes: Vec::new(),
        }
    }
}

impl WalrusSites {
    /// Returns whether Walrus Sites are served.
    pub fn is_enabled(&self) -> bool {
        !self.domain.is_empty()
    }

    /// Returns the original ID of the Walrus Sites package. A private network has no default.
    pub fn package(&self, walrus: &Walrus) -> Option<ObjectId> {
        self.package.or_else(|| walrus.network.public().map(Network::site_package))
    }

    /// Returns the configured full nodes, or else `walrus.full_node`, or else the network's public node.
    pub fn full_nodes(&self, walrus: &Walrus) -> Vec<SuiFullNode> {
        if !self.full_nodes.is_empty() {
            return self.full_nodes.clone();
        }
        let url =
            walrus.full_node.clone().or_else(|| walrus.network.public().map(Network::full_node));
        Vec::from_iter(url.map(|url| SuiFullNode {
            url,
            headers_file: walrus.full_node_headers_file.clone(),
            requests_per_second: default_requests_per_second(),
        }))
    }

    pub(crate) fn check(&self, walrus: &Walrus, sites: &Sites, problems: &mut Problems) {
        if self.is_enabled() {
            self.check_domain(sites, problems);
            let required =
                "is required on a private Walrus network when walrus_sites.domain is set";
            if self.package(walrus).is_none() {
                let problem =
                    format!("{required}; use the original ID of the Walrus Sites package");
                problems.push("walrus_sites.package", problem);
            }
            if self.full_nodes(walrus).is_empty() {
                let problem = format!("{required}; add a full node, or set walrus.full_node");
                problems.push("walrus_sites.full_nodes", problem);
            }
        }
        for (key, span, min, max) in [
            (
                "walrus_sites.poll_interval",
                self.poll_interval,
                Span::millis(10),
                Span::secs(86_400),
            ),
            ("walrus_sites.settle_time", self.settle_time, Span::secs(0), Span::secs(30)),
        ] {
            if !(min..=max).contains(&span) {
                problems.push(key, format!("is {span}; it must be between {min} and {max}"));
            }
        }
        if !(1..=MAX_SITES).contains(&self.max_sites) {
            let problem = format!("is {}; it must be between 1 and {MAX_SITES}", self.max_sites);
            problems.push("walrus_sites.max_sites", problem);
        }
        self.check_full_nodes(problems);
    }

    fn check_domain(&self, sites: &Sites, problems: &mut Problems) {
        let domain = &self.domain;
        if !is_host_name(domain) || domain.len() > MAX_DOMAIN_LENGTH {
            let problem = format!(
                "is {domain:?}; use a lowercase ASCII host name of at most {MAX_DOMAIN_LENGTH} characters, \
                 without a scheme, port or wildcard, such as \"wal.example.net\""
            );
            problems.push("walrus_sites.domain", problem);
        } else if *domain == sites.domain {
            let problem = format!("is {domain:?}, the same as sites.domain; use a separate domain");
            problems.push("walrus_sites.domain", problem);
        } else if sites.domain.ends_with(&format!(".{domain}")) {
            let problem = format!("is {domain:?}, a parent of sites.domain; use a separate domain");
            problems.push("walrus_sites.domain", problem);
        }
    }

    fn check_full_nodes(&self, problems: &mut Problems) {
        let mut report = |problem: String| problems.push("walrus_sites.full_nodes", problem);
        let mut urls = HashSet::new();
        for SuiFullNode { url, requests_per_second: rate, .. } in &self.full_nodes {
            if !url.to_string().ends_with(url.authority()) {
                // Some providers put the token in the path, so the path is not shown.
                report(format!(
                    "has a URL with a path for {}; a gRPC URL must not have a path, so put any token in \
                     headers_file",
                    url.authority()
                ));
                continue;
            }
            if !urls.insert(url) {
                report(format!("lists {url} twice; remove one entry"));
            }
            if !(1..=MAX_REQUESTS_PER_SECOND).contains(rate) {
                report(format!(
                    "sets requests_per_second to {rate} for {url}; it must be between 1 and \
                     {MAX_REQUESTS_PER_SECOND}"
                ));
            }
        }
    }
}

/// With its burst, this rate stays below a public full node's limit of 100 calls in 30 seconds.
const fn default_requests_per_second() -> u32 {
    2
}

#[cfg(test)]
mod tests {
    use crate::Config;

    fn parse(text: &str) -> Config {
        toml::from_str(text).unwrap()
    }

    #[test]
    fn each_invalid_setting_is_reported_with_its_key_and_value() {
        for (setting, expected) in [
            ("domain = '*.example.net'", "domain is \"*.example.net\"; use a lowercase"),
            ("domain = 'example.net'", "domain is \"example.net\", the same as sites.domain"),
            ("domain = 'net'", "domain is \"net\", a parent of sites.domain"),
            ("poll_interval = '2d'", "poll_interval is 2d; it must be between 10ms and 1d"),
            ("settle_time = '1m'", "settle_time is 1m; it must be between"),
            ("max_sites = 0", "max_sites is 0; it must be between 1 and 100000"),
            (
                "full_nodes = [{url = 'https://a/secret'}]",
                "full_nodes has a URL with a path for a;",
            ),
            (
                "full_nodes = [{url = 'http://a'}, {url = 'http://a/'}]",
                "full_nodes lists http://a twice",
            ),
            (
                "full_nodes = [{url = 'http://a', requests_per_second = 0}]",
                "full_nodes sets requests_per_second to 0 for http://a",
            ),
        ] {
            let config = parse(&format!("sites.domain = 'example.net'\n[walrus_sites]\n{setting}"));
            let problems = config.check().unwrap_err().to_string();
            assert!(problems.starts_with(&format!("walrus_sites.{expected}")), "{problems}");
            assert!(problems.lines().count() == 1 && !problems.contains("secret"), "{problems}");
        }
    }

    #[test]
    fn a_private_network_needs_a_package_and_a_full_node_only_if_enabled() {
        let local = "walrus.network = 'local'\n[walrus_sites]\n";
        assert_eq!(parse(local).check(), Ok(()));
        let enabled = format!("{local}domain = 'wal.example.net'\n");
        let problems = parse(&enabled).check().unwrap_err().to_string();
        let keys: Vec<_> = problems.lines().filter_map(|line| line.split(' ').next()).collect();
        assert_eq!(keys, ["walrus_sites.package", "walrus_sites.full_nodes"]);
        let complete = format!("{enabled}package = '0x7'\nfull_nodes = [{{url = 'http://a'}}]");
        assert_eq!(parse(&complete).check(), Ok(()));
    }

    #[test]
    fn full_nodes_fall_back_to_the_walrus_section_and_then_to_the_public_node() {
        let first = |text: &str| {
            let config = parse(text);
            let node = config.walrus_sites.full_nodes(&config.walrus).remove(0);
            (node.url.to_string(), node.headers_file, node.requests_per_second)
        };
        assert_eq!(first(""), ("https://fullnode.mainnet.sui.io".into(), None, 2));
        let walrus = "[walrus]\nfull_node = 'http://a'\nfull_node_headers_file = 'a.headers'\n";
        assert_eq!(first(walrus), ("http://a".into(), Some("a.headers".into()), 2));
        let listed = format!("{walrus}[[walrus_sites.full_nodes]]\nurl = 'http://b'");
        assert_eq!(first(&listed), ("http://b".into(), None, 2), "headers stay with their node");
    }

    #[test]
    fn a_mistyped_object_id_in_a_list_is_rejected() {
        let error = toml::from_str::<Config>("walrus_sites.block = ['0xzz']").unwrap_err();
        assert!(error.to_string().contains("expected a SuiNS name"), "{error}");
    }
}
