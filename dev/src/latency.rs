//! Latency profiles: the normal delays of the simulated Walrus network.
//!
//! A profile is separate from [faults](crate::standin::faults), so setting or clearing faults keeps its delays.

use std::{str::FromStr, time::Duration};

/// The delays and outages of a simulated Walrus network.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Latency {
    /// Time that an aggregator waits before it handles a request.
    pub aggregator: Duration,
    /// Time that an aggregator takes for a response in its cache. `None` if aggregators have no cache.
    pub aggregator_hit: Option<Duration>,
    /// Rate at which an aggregator sends on each connection, in MiB/s. 0 means no limit.
    pub connection_mib_s: f64,
    /// Time that a storage node takes to respond.
    pub storage_node: Duration,
    /// Percentage of storage nodes that are down. Publishers are not affected.
    pub storage_nodes_down_percent: usize,
    /// Percentage of storage nodes that are down and never respond, which affects aggregators' ranges and quilt files.
    /// The other nodes that are down close the connection.
    pub storage_nodes_silent_percent: usize,
    /// Time that a publisher takes to store a blob after receiving it.
    pub publisher: Duration,
    /// Time that a full node waits before it handles a call.
    pub full_node: Duration,
    /// Maximum time by which a replica of a full node is behind the chain.
    pub replica_lag: Duration,
}

/// An error for a name that is not a latency profile.
#[derive(Debug, thiserror::Error)]
#[error(
    "unknown latency profile {0:?}; use instant, mainnet or mainnet:silent=N, \
     where N is a multiple of 4 from 0 to 32"
)]
pub struct UnknownProfile(String);

/// The behavior of a storage node that is down.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Outage {
    /// Never responds, like an unreachable host.
    Hang,
    /// Closes the connection without a response, like a host whose process has stopped.
    Refuse,
}

/// Number of storage nodes if some are down. It is the smallest number of which 16% is a whole number.
const STORAGE_NODES_WITH_OUTAGES: u16 = 25;

impl Latency {
    /// No delays and no outages.
    pub const INSTANT: Self = Self {
        aggregator: Duration::ZERO,
        aggregator_hit: None,
        connection_mib_s: 0.0,
        storage_node: Duration::ZERO,
        storage_nodes_down_percent: 0,
        storage_nodes_silent_percent: 0,
        publisher: Duration::ZERO,
        full_node: Duration::ZERO,
        replica_lag: Duration::ZERO,
    };

    /// An estimate of Walrus mainnet. The aggregator's 2.3 s is one user's public measurement, and the other delays are
    /// assumptions.
    pub const MAINNET: Self = Self {
        aggregator: Duration::from_millis(2_300),
        aggregator_hit: Some(Duration::from_millis(20)),
        connection_mib_s: 4.0,
        storage_node: Duration::from_millis(300),
        storage_nodes_down_percent: 16,
        storage_nodes_silent_percent: 8,
        publisher: Duration::from_secs(20),
        full_node: Duration::from_millis(50),
        replica_lag: Duration::from_secs(1),
    };

    /// Returns the same profile with a publisher that stores at once, for tests that only measure reads.
    #[must_use]
    pub const fn with_instant_publisher(self) -> Self {
        Self { publisher: Duration::ZERO, ..self }
    }

    /// Returns the same profile with this percentage of silent storage nodes. One node is 4%.
    #[must_use]
    pub fn with_silent_percent(self, percent: usize) -> Self {
        Self {
            storage_nodes_down_percent: self.storage_nodes_down_percent.max(percent),
            storage_nodes_silent_percent: percent,
            ..self
        }
    }

    /// Returns the profile's name for `--latency`, or `custom`.
    pub fn name(&self) -> &'static str {
        PROFILES.iter().find(|(_, profile)| profile == self).map_or("custom", |(name, _)| name)
    }

    /// Returns the number of storage nodes that the profile's outages need.
    pub(crate) fn min_storage_nodes(&self) -> u16 {
        match self.storage_nodes_down_percent {
            0 => 0,
            _ => STORAGE_NODES_WITH_OUTAGES,
        }
    }

    /// Returns the outage of the storage node with this index. Outages of both kinds are evenly spaced.
    pub(crate) fn outage(&self, node: usize) -> Option<Outage> {
        let down_among = |count: usize| count * self.storage_nodes_down_percent / 100;
        let earlier = down_among(node);
        if down_among(node + 1) == earlier {
            return None;
        }
        let silent_among = |down: usize| {
            (down * self.storage_nodes_silent_percent).div_ceil(self.storage_nodes_down_percent)
        };
        let is_silent = silent_among(earlier + 1) > silent_among(earlier);
        Some(if is_silent { Outage::Hang } else { Outage::Refuse })
    }
}

const PROFILES: [(&str, Latency); 2] =
    [("instant", Latency::INSTANT), ("mainnet", Latency::MAINNET)];

impl FromStr for Latency {
    type Err = UnknownProfile;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        // Walrus tolerates the loss of a third of its shards.
        if let Some(percent) = text.strip_prefix("mainnet:silent=")
            && let Ok(percent @ 0..=32) = percent.parse::<usize>()
            && percent.is_multiple_of(4)
        {
            return Ok(Self::MAINNET.with_silent_percent(percent));
        }
        let found = PROFILES.into_iter().find(|(name, _)| *name == text);
        found.map(|(_, profile)| profile).ok_or_else(|| UnknownProfile(text.to_owned()))
    }
}
