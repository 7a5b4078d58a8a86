//! Settings for cache fills between regions.

use std::{collections::BTreeMap, net::SocketAddr};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::{ByteSize, Region, Span};

use super::{Cluster, at_least, control::is_host_and_port};

/// The regions whose caches this edge reads, and the listener on which they read this region's.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RegionFills {
    /// Address on which other regions read cached blobs.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub listen: Option<SocketAddr>,
    /// Body bytes per second that this edge sends to other regions.
    pub max_egress: ByteSize,
    /// How long a request to an aggregator waits for other regions to respond.
    pub head_start: Span,
    /// Each region's listeners, as `host:port`. The edge ignores its own region.
    pub regions: BTreeMap<Region, Vec<String>>,
}

impl Default for RegionFills {
    fn default() -> Self {
        Self {
            listen: None,
            max_egress: ByteSize::mib(64),
            head_start: Span::millis(180),
            regions: BTreeMap::new(),
        }
    }
}

impl RegionFills {
    pub(crate) fn is_enabled(&self) -> bool {
        self.listen.is_some() || !self.regions.is_empty()
    }

    pub(super) fn check(&self, cluster: &Cluster, problems: &mut Problems) {
        if self.is_enabled() && cluster.key_file.is_none() {
            problems.push(
                "cluster.key_file",
                "is missing; region_fills requires it, because regions authenticate with it",
            );
        }
        at_least(problems, "region_fills.max_egress", self.max_egress, ByteSize::mib(1));
        for (region, addresses) in &self.regions {
            if addresses.is_empty() || !addresses.iter().all(|it| is_host_and_port(it)) {
                let problem = format!(
                    "has the addresses {addresses:?} for {region}; list one or more hosts with \
                     a port, such as fills.example.com:4515"
                );
                problems.push("region_fills.regions", problem);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::config::Config;

    #[test]
    fn regions_need_the_cluster_key_and_valid_addresses() {
        let text = "[region_fills.regions]\neu = [\"no-port\"]\nus = []\nap = [\"ap.test:1\"]\n";
        let problems = toml::from_str::<Config>(text).unwrap().check().unwrap_err().to_string();
        for expected in ["cluster.key_file is missing", "for eu;", "for us;"] {
            assert!(problems.contains(expected), "{problems}");
        }
        assert!(!problems.contains("for ap;"), "{problems}");
    }
}
