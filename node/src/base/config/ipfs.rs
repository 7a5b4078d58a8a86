//! The `[ipfs]` configuration section.

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::{ByteSize, OriginName, Span};
use wcdn_walrus::BaseUrl;

use super::{Config, Fetch, OriginSpec, at_least, not_zero, takes_time};

/// Settings for fetching IPFS content.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Ipfs {
    /// Gateways to fetch blocks from. An empty list disables IPFS. The default is public gateways, unless aggregators
    /// are configured: an operator who lists those should not send traffic to third parties unexpectedly.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub gateways: Option<Vec<BaseUrl>>,
    /// Timeout for response headers. A gateway may need time to find blocks that it does not hold.
    pub head_timeout: Span,
    /// Maximum concurrent requests per gateway.
    pub max_per_gateway: usize,
    /// Requests per second to one gateway; four seconds' worth may come at once. While this has its default value, the
    /// built-in public gateways get a lower rate.
    pub gateway_rate: u32,
    /// Memory for blocks in transit and cached directory nodes, in addition to the content cache.
    pub memory: ByteSize,
}

/// Trustless gateways on the public gateway checker's list of 2026-08-21. They offer no service guarantee.
const PUBLIC_GATEWAYS: [&str; 3] =
    ["https://ipfs.filebase.io", "https://ipfs.orbitor.dev", "https://dget.top"];

/// Default requests per second to a gateway that the operator lists.
const DEFAULT_REQUESTS_PER_SECOND: u32 = 200;

/// Default requests per second to a built-in gateway. These are free services that every edge shares.
const PUBLIC_REQUESTS_PER_SECOND: u32 = 20;

/// Maximum number of gateways. A single block may be requested from all of them.
const MAX_GATEWAYS: usize = 16;

/// Minimum memory: enough for several blocks of up to 2 MiB.
const MIN_MEMORY: ByteSize = ByteSize::mib(16);

impl Default for Ipfs {
    fn default() -> Self {
        Self {
            gateways: None,
            head_timeout: Span::secs(10),
            max_per_gateway: 256,
            gateway_rate: DEFAULT_REQUESTS_PER_SECOND,
            memory: ByteSize::mib(64),
        }
    }
}

impl Ipfs {
    pub(super) fn check(&self, problems: &mut Problems) {
        let gateways = self.gateways.as_deref().unwrap_or_default();
        if gateways.len() > MAX_GATEWAYS {
            let count = gateways.len();
            problems.push(
                "ipfs.gateways",
                format!("has {count} entries; the maximum is {MAX_GATEWAYS}"),
            );
        }
        let mut names: Vec<_> = gateways.iter().map(gateway_name).collect();
        names.sort();
        for pair in names.windows(2).filter(|pair| pair[0] == pair[1]) {
            problems
                .push("ipfs.gateways", format!("contains {} twice; remove the duplicate", pair[0]));
        }
        for url in gateways.iter().filter(|url| url.to_string().ends_with("/ipfs")) {
            problems.push("ipfs.gateways", format!("contains {url}; remove the /ipfs suffix"));
        }
        let counts = [
            ("ipfs.max_per_gateway", self.max_per_gateway),
            ("ipfs.gateway_rate", self.gateway_rate as usize),
        ];
        not_zero(problems, counts);
        takes_time(problems, [("ipfs.head_timeout", self.head_timeout)]);
        at_least(problems, "ipfs.memory", self.memory, MIN_MEMORY);
    }

    /// Returns `fetch` with the gateway-specific overrides applied.
    pub(crate) fn fetch_config(&self, fetch: &Fetch) -> Fetch {
        let uses_defaults =
            self.gateways.is_none() && self.gateway_rate == DEFAULT_REQUESTS_PER_SECOND;
        Fetch {
            head_timeout: self.head_timeout,
            max_per_origin: self.max_per_gateway,
            origin_rate: if uses_defaults { PUBLIC_REQUESTS_PER_SECOND } else { self.gateway_rate },
            ..fetch.clone()
        }
    }
}

impl Config {
    /// Returns the configured IPFS gateways, or public ones if neither gateways nor aggregators are configured.
    ///
    /// # Panics
    /// Never: the built-in URLs are valid.
    pub fn gateways(&self) -> Vec<OriginSpec> {
        let urls = match &self.ipfs.gateways {
            Some(configured) => configured.clone(),
            None if self.origins.is_empty() => {
                PUBLIC_GATEWAYS.map(|url| url.parse().expect("it is a URL")).to_vec()
            }
            None => Vec::new(),
        };
        urls.into_iter().map(|url| OriginSpec::new(gateway_name(&url), url)).collect()
    }
}

/// A name for logs and metrics, made from the host and the port.
fn gateway_name(url: &BaseUrl) -> OriginName {
    let is_allowed = |c: &char| c.is_ascii_lowercase() || c.is_ascii_digit() || *c == '.';
    let name = url.authority().to_lowercase();
    let name: String = name.chars().map(|c| if is_allowed(&c) { c } else { '-' }).collect();
    let name: String = name.trim_start_matches(['.', '-']).chars().take(63).collect();
    name.parse().unwrap_or_else(|_| "gateway".parse().expect("it is a name"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(text: &str) -> Config {
        toml::from_str(text).unwrap()
    }

    #[test]
    fn public_gateways_are_the_default_only_with_public_aggregators() {
        assert_eq!(Config::default().gateways().len(), PUBLIC_GATEWAYS.len());
        let own = "[[origin]]\nname = \"mine\"\nurl = \"http://127.0.0.1:9\"\n";
        assert!(config(own).gateways().is_empty());
        assert!(config("[ipfs]\ngateways = []\n").gateways().is_empty());
        let given = config("[ipfs]\ngateways = [\"http://127.0.0.1:8080/\", \"https://[::1]\"]\n");
        let names: Vec<_> = given.gateways().iter().map(|spec| spec.name.to_string()).collect();
        assert_eq!(names, ["127.0.0.1-8080", "1-"]);
        assert_eq!(given.check(), Ok(()));
    }

    #[test]
    fn only_the_built_in_gateways_default_to_the_lower_rate() {
        let rate = |text| config(text).ipfs.fetch_config(&Fetch::default()).origin_rate;
        assert_eq!(rate(""), 20);
        assert_eq!(rate("[ipfs]\ngateways = [\"http://127.0.0.1:8080\"]\n"), 200);
        assert_eq!(rate("[ipfs]\ngateway_rate = 5\n"), 5);
        assert_eq!(rate("[ipfs]\ngateway_rate = 50\n"), 50);
    }

    #[test]
    fn unusable_gateways_are_reported() {
        let text = "[ipfs]\ngateways = [\"http://a.test/ipfs\", \"http://a.test\"]\n\
                    memory = \"1 MiB\"\nhead_timeout = \"0s\"\n";
        assert_eq!(
            config(text).check().unwrap_err().to_string(),
            "ipfs.gateways contains a.test twice; remove the duplicate\n\
             ipfs.gateways contains http://a.test/ipfs; remove the /ipfs suffix\n\
             ipfs.head_timeout is 0; the duration must be greater than zero\n\
             ipfs.memory is 1 MiB; the minimum is 16 MiB"
        );
    }
}
