//! What an edge is told at start: every key with its default, and what values make sense.

mod access_log;
mod api_proxy;
mod cache;
mod content;
mod control;
mod cors;
mod dns;
mod fetch;
pub(crate) mod images;
mod ipfs;
mod limits;
mod names;
mod peer;
mod place;
mod redis;
mod region_fills;
mod sites;
mod tls;
mod traffic;
mod verify;
mod walrus;

use serde::{Deserialize, Serialize};
use wcdn_daemon::{config::Problems, proxy::Proxy};
use wcdn_types::{ByteSize, Liveness, Span};

pub(crate) use self::tls::MAX_CERTIFICATE_NAMES;
pub use self::{
    access_log::{AccessLog, LogFormat},
    api_proxy::ApiProxy,
    cache::{Cache, DiskCache},
    content::{Content, Only},
    control::{Control, Gossip},
    cors::Cors,
    dns::Dns,
    fetch::Fetch,
    images::Images,
    ipfs::Ipfs,
    limits::{Limits, MAX_FIELDS},
    names::Names,
    peer::Peer,
    place::{Identity, Listen},
    redis::{Cluster, Redis},
    region_fills::RegionFills,
    sites::Sites,
    tls::{Acme, Hsts, Tls},
    traffic::Traffic,
    verify::{Mode, Verify},
    walrus::{OriginSpec, Walrus},
};

/// The configuration of an edge. `config.example.toml` shows every key with its default.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Config {
    /// Who this node is.
    pub node: Identity,
    /// Where it listens.
    pub listen: Listen,
    /// The certificate that viewers are shown.
    pub tls: Tls,
    /// TLS termination for a control plane on the same host.
    pub api_proxy: ApiProxy,
    /// The web pages that may read responses.
    pub cors: Cors,
    /// The proxies in front of it.
    pub proxy: Proxy,
    /// The Walrus network it serves.
    pub walrus: Walrus,
    /// The aggregators to fill from; empty means those of the network.
    #[serde(rename = "origin", skip_serializing_if = "Vec::is_empty")]
    pub origins: Vec<OriginSpec>,
    /// What is kept, and in how much memory.
    pub cache: Cache,
    /// The tier that the nodes of a region share.
    pub redis: Redis,
    /// What the nodes of a cluster share.
    pub cluster: Cluster,
    /// The control plane that it follows.
    pub control: Control,
    /// How it hears of events.
    pub gossip: Gossip,
    /// Whose content is served.
    pub content: Content,
    /// How much is known of names in vaults.
    pub names: Names,
    /// Sites on their own host names.
    pub sites: Sites,
    /// Image resizing.
    pub images: Images,
    /// What control planes are told of viewers beyond sums.
    pub traffic: Traffic,
    /// How the nodes of a region read through each other.
    pub peer: Peer,
    /// Cache fills between regions.
    pub region_fills: RegionFills,
    /// How bytes are checked against their id.
    pub verify: Verify,
    /// How origins are asked.
    pub fetch: Fetch,
    /// How content of IPFS is had.
    pub ipfs: Ipfs,
    /// How the names of origins are looked up.
    pub dns: Dns,
    /// What viewers may take.
    pub limits: Limits,
    /// The log of requests.
    pub access_log: AccessLog,
    /// Whether `/readyz` fails while peers can serve more than this edge. Set by `--ready-requires-state`.
    #[serde(skip)]
    pub ready_requires_state: bool,
    /// Set only by tests.
    #[doc(hidden)]
    #[serde(skip)]
    pub liveness: Liveness,
}

impl Config {
    /// Returns whether this edge sends its state to peers and accepts theirs.
    pub(crate) fn shares_state(&self) -> bool {
        // Peers present only the cluster key, which would bypass a proxy that requires client certificates.
        self.cluster.share_state.unwrap_or(self.control.certificate.is_none())
    }

    /// Everything wrong with the values, at once.
    ///
    /// # Errors
    /// [`Problems`] names each key, its value and the remedy.
    pub fn check(&self) -> Result<(), Problems> {
        let mut problems = Problems::default();
        self.listen.check(&mut problems);
        self.tls.check(&self.node, &self.listen, &self.control, &mut problems);
        self.api_proxy.check(&self.tls, &mut problems);
        self.cors.check(&mut problems);
        self.proxy.check(&mut problems);
        self.walrus.check(&mut problems);
        if self.walrus.is_local && self.origins.is_empty() {
            let problem = "is \"local\", which has no public aggregators; add an [[origin]]";
            problems.push("walrus.network", problem);
        }
        walrus::check_origins(&self.origins, &mut problems);
        self.cache.check(&mut problems);
        self.redis.check(&self.cluster, &mut problems);
        self.cluster.check(&mut problems);
        self.control.check(&self.cluster, &mut problems);
        self.content.check(&self.control, &mut problems);
        self.names.check(&mut problems);
        self.sites.check(&mut problems);
        self.images.check(&mut problems);
        self.traffic.check(&self.proxy, &mut problems);
        self.gossip.check(&self.control, &self.cluster, &mut problems);
        self.peer.check(&self.listen, &self.gossip, &mut problems);
        self.region_fills.check(&self.cluster, &mut problems);
        self.verify.check(&mut problems);
        self.fetch.check(&mut problems);
        if self.fetch.slice.bytes() > self.cache.memory.bytes() / 16 {
            let (slice, memory) = (self.fetch.slice, self.cache.memory);
            problems.push(
                "fetch.slice",
                format!("is {slice}; the maximum is one sixteenth of cache.memory ({memory})"),
            );
        }
        self.ipfs.check(&mut problems);
        self.dns.check(&mut problems);
        self.limits.check(&self.fetch, &mut problems);
        self.access_log.check(&mut problems);
        problems.into_result()
    }

    /// The origins to use: those given, or the network's.
    pub fn origins(&self) -> Vec<OriginSpec> {
        if self.origins.is_empty() { self.walrus.aggregators() } else { self.origins.clone() }
    }
}

fn at_least(problems: &mut Problems, key: &str, value: ByteSize, least: ByteSize) {
    if value < least {
        problems.push(key, format!("is {value}; the minimum is {least}"));
    }
}

fn not_zero<'a>(problems: &mut Problems, counts: impl IntoIterator<Item = (&'a str, usize)>) {
    for (key, _) in counts.into_iter().filter(|(_, count)| *count == 0) {
        problems.push(key, "is 0; the minimum is 1");
    }
}

fn takes_time<'a>(problems: &mut Problems, spans: impl IntoIterator<Item = (&'a str, Span)>) {
    for (key, _) in spans.into_iter().filter(|(_, span)| span.duration().is_zero()) {
        problems.push(key, "is 0; the duration must be greater than zero");
    }
}

#[cfg(test)]
mod tests;
