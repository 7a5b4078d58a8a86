//! The Walrus network, and who is asked until origins are set.

use std::{collections::BTreeSet, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_proto::{
    ObjectId, OriginName, Span,
    pb::edge::v1::{Origin, OriginPool},
};
use wcdn_tusky::Dialect;
use wcdn_walrus::{BaseUrl, Encoding, Network, NetworkOperator};

use crate::{PublisherToken, takes_time};

/// The Walrus network.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Walrus {
    /// Whose public aggregators and publishers are watched until origins are set.
    pub network: WalrusNetwork,
    /// Shards of the network: part of every blob id.
    pub n_shards: u16,
    /// Whether edges are told of the storage nodes, so that they can prove blobs by their hashes.
    pub proofs: bool,
    /// The full node of Sui that tells who they are; the public one of the network if not given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub full_node: Option<BaseUrl>,
    /// The file with headers that it wants, one in each line.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub full_node_headers_file: Option<PathBuf>,
    /// The Sui archive that has the transactions which the full node has pruned. Defaults to that of the public network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub archive: Option<BaseUrl>,
    /// The object on Sui that says so; that of the network if not given.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub staking_object: Option<ObjectId>,
    /// A file that says so instead: what `walrus info committee --json` prints.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub committee_file: Option<PathBuf>,
    /// Maximum time between two reads of the committee and the current epoch.
    pub refresh_interval: Span,
    /// The Sui coin type of WAL. Defaults to that of the public network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wal_coin_type: Option<String>,
    /// The Sui object that holds the prices of storage. Defaults to that of the public network.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub system_object: Option<ObjectId>,
}

/// A network.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WalrusNetwork {
    /// Where data is paid for and kept.
    Mainnet,
    /// Where data may be wiped without warning.
    Testnet,
    /// One of your own, without public aggregators.
    Local,
}

/// An aggregator or a publisher.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OriginConfig {
    /// Its name in logs and metrics.
    pub name: OriginName,
    /// Where it answers, such as `https://aggregator.example.com`.
    pub url: BaseUrl,
    /// Whether its word alone is believed that there is no such blob.
    #[serde(default)]
    pub trusted: bool,
    /// How a publisher is spoken to.
    #[serde(default)]
    pub dialect: PublisherDialect,
    /// Where Tusky's files are read, such as `https://cdn.tusky.io`, if that is another URL.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cdn: Option<BaseUrl>,
}

/// How a publisher is spoken to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PublisherDialect {
    /// As those of Walrus are.
    #[default]
    Walrus,
    /// As `api.tusky.io` was.
    TuskyV1,
    /// As `api.tusky.io/v2` is, by its documentation.
    TuskyV2,
}

impl Default for Walrus {
    fn default() -> Self {
        Self {
            network: WalrusNetwork::Mainnet,
            n_shards: Encoding::PUBLIC.n_shards(),
            proofs: true,
            full_node: None,
            full_node_headers_file: None,
            archive: None,
            staking_object: None,
            committee_file: None,
            refresh_interval: Span::secs(3_600),
            wal_coin_type: None,
            system_object: None,
        }
    }
}

impl From<Network> for WalrusNetwork {
    fn from(network: Network) -> Self {
        match network {
            Network::Mainnet => Self::Mainnet,
            Network::Testnet => Self::Testnet,
        }
    }
}

impl WalrusNetwork {
    /// The public one, if it is one.
    pub fn public(self) -> Option<Network> {
        match self {
            Self::Mainnet => Some(Network::Mainnet),
            Self::Testnet => Some(Network::Testnet),
            Self::Local => None,
        }
    }
}

impl Walrus {
    pub(crate) fn check(&self, problems: &mut Problems) {
        if let Err(error) = Encoding::new(self.n_shards) {
            problems.push("walrus.n_shards", format!("is invalid: {error}"));
        }
        takes_time(problems, [("walrus.refresh_interval", self.refresh_interval)]);
        let has_path = |url: &BaseUrl| !url.to_string().ends_with(url.authority());
        for (key, url) in [("walrus.full_node", &self.full_node), ("walrus.archive", &self.archive)]
        {
            if let Some(url) = url.as_ref().filter(|url| has_path(url)) {
                let problem = format!(
                    "is {url}; a gRPC URL must not have a path, for example https://node.example.com"
                );
                problems.push(key, problem);
            }
        }
        let is_own = self.network == WalrusNetwork::Local && self.committee_file.is_none();
        if is_own && self.full_node.is_some() != self.staking_object.is_some() {
            let (missing, given) = match self.full_node {
                Some(_) => ("walrus.staking_object", "walrus.full_node"),
                None => ("walrus.full_node", "walrus.staking_object"),
            };
            let problem = format!("is required on a private Walrus network when {given} is set");
            problems.push(missing, problem);
        }
    }

    /// Whom to ask who stores blobs, and by which object; nobody in a network of one's own, unless it is given.
    #[doc(hidden)]
    pub fn chain(&self) -> Option<(BaseUrl, ObjectId)> {
        let public = self.network.public();
        let full_node = self.full_node.clone().or_else(|| public.map(Network::full_node));
        full_node.zip(self.staking_object.or_else(|| public.map(Network::staking_object)))
    }

    /// Returns the URL of the Sui archive, if there is one.
    pub fn archive_url(&self) -> Option<BaseUrl> {
        self.archive.clone().or_else(|| self.network.public().map(Network::archive))
    }

    /// Returns the full node and the object from which prices are read, if both are known.
    pub fn price_source(&self) -> Option<(BaseUrl, ObjectId)> {
        let (full_node, staking) = self.chain()?;
        // Another staking object belongs to another deployment of Walrus, which has its own prices.
        let public = self.network.public().filter(|network| network.staking_object() == staking);
        let system = self.system_object.or(public.map(Network::system_object))?;
        Some((full_node, system))
    }

    /// The code of its blobs.
    ///
    /// # Panics
    /// If the configuration was not checked.
    pub fn encoding(&self) -> Encoding {
        Encoding::new(self.n_shards).expect("the number of shards was checked")
    }
}

/// The pool until one is set: those given, else those of the network.
pub(crate) fn base_pool(
    walrus: &Walrus,
    origins: &[OriginConfig],
    publishers: &[OriginConfig],
) -> OriginPool {
    let either = |given: &[OriginConfig], public: fn(Network) -> Vec<NetworkOperator>| {
        // Whoever names Tusky only has said nothing of Walrus.
        let is_open = given.iter().all(|it| it.dialect != PublisherDialect::Walrus);
        let network = walrus.network.public().filter(|_| is_open);
        let public = network.map(public).unwrap_or_default().into_iter().map(listed);
        given.iter().map(OriginConfig::to_wire).chain(public).collect()
    };
    OriginPool {
        revision: 0,
        origins: either(origins, Network::aggregators),
        publishers: either(publishers, Network::publishers),
    }
}

/// Of a public list.
pub fn listed(one: NetworkOperator) -> Origin {
    Origin {
        name: one.name.to_string(),
        url: one.url.to_string(),
        operator: one.operator,
        ..Origin::default()
    }
}

impl OriginConfig {
    fn to_wire(&self) -> Origin {
        Origin {
            name: self.name.to_string(),
            url: self.url.to_string(),
            trusted: self.trusted,
            dialect: self.dialect.of_tusky().map(|it| it.to_string()).unwrap_or_default(),
            cdn: self.cdn.as_ref().map(ToString::to_string).unwrap_or_default(),
            ..Origin::default()
        }
    }
}

impl PublisherDialect {
    /// That of Tusky, if it is one.
    pub fn of_tusky(self) -> Option<Dialect> {
        match self {
            Self::Walrus => None,
            Self::TuskyV1 => Some(Dialect::V1),
            Self::TuskyV2 => Some(Dialect::V2),
        }
    }
}

/// Only publishers are Tusky's, and those want a key.
pub(crate) fn check_dialects(
    origins: &[OriginConfig],
    publishers: &[OriginConfig],
    tokens: &[PublisherToken],
    problems: &mut Problems,
) {
    for origin in origins.iter().filter(|it| it.dialect != PublisherDialect::Walrus) {
        let problem = format!(
            "sets dialect for {}, but only a [[publisher]] can have a dialect",
            origin.name
        );
        problems.push("origin", problem);
    }
    for OriginConfig { name, dialect, cdn, .. } in publishers {
        let has_key = tokens.iter().any(|token| token.publisher == *name);
        if dialect.of_tusky().is_some() && !has_key {
            let problem = format!(
                "{name} is a Tusky endpoint and needs an API key; add the key to storing.tokens"
            );
            problems.push("publisher", problem);
        }
        if *dialect == PublisherDialect::TuskyV1 && cdn.is_none() {
            let problem =
                format!("{name} needs a cdn setting: the URL from which Tusky serves its files");
            problems.push("publisher", problem);
        }
        if dialect.of_tusky().is_none() && cdn.is_some() {
            let problem = format!(
                "{name} sets cdn, which only applies to Tusky; set its dialect or remove cdn"
            );
            problems.push("publisher", problem);
        }
    }
}

/// Names are unique: metrics and logs tell origins apart by them.
pub(crate) fn check_names(key: &str, origins: &[OriginConfig], problems: &mut Problems) {
    for origin in origins.iter().filter(|origin| origin.url.is_of_blobs()) {
        problems.push(
            key,
            format!("{} has the URL {}; remove /v1/blobs from it", origin.name, origin.url),
        );
    }
    let mut names = BTreeSet::new();
    for twice in origins.iter().filter(|origin| !names.insert(&origin.name)) {
        problems.push(key, format!("lists {} twice; names must be unique", twice.name));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tusky(dialect: PublisherDialect) -> OriginConfig {
        let (name, url) = ("tusky".parse().unwrap(), "https://tusky.example".parse().unwrap());
        OriginConfig { name, url, trusted: false, dialect, cdn: None }
    }

    #[test]
    fn configuring_tusky_keeps_the_default_publishers() {
        let walrus = Walrus { network: WalrusNetwork::Testnet, ..Walrus::default() };
        let pool = base_pool(&walrus, &[], &[tusky(PublisherDialect::TuskyV2)]);
        assert_eq!(pool.publishers[0].dialect, "tusky-v2");
        assert_eq!(pool.publishers.len(), 1 + Network::Testnet.publishers().len());
    }

    #[test]
    fn tusky_requires_a_key_and_v1_also_a_cdn_url() {
        let told = |dialect| {
            let mut problems = Problems::default();
            check_dialects(&[], &[tusky(dialect)], &[], &mut problems);
            problems.into_result().map_err(|problems| problems.to_string().lines().count())
        };
        assert_eq!(told(PublisherDialect::Walrus), Ok(()));
        assert_eq!(told(PublisherDialect::TuskyV2), Err(1));
        assert_eq!(told(PublisherDialect::TuskyV1), Err(2));
    }
}
