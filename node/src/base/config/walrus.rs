//! The Walrus network, and the aggregators to fill from.

use std::{error::Error as _, fs, path::PathBuf};

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::{OriginName, pb::edge::v1 as edge};
use wcdn_walrus::{BaseUrl, Committee, Encoding, Network};

/// The Walrus network.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(from = "WalrusSection", into = "WalrusSection")]
pub struct Walrus {
    /// Whose public aggregators to use when no `[[origin]]` is given. Ignored if `is_local` is set.
    pub network: Network,
    /// Whether the file has `network = "local"`: a private network, which has no public aggregators.
    pub is_local: bool,
    /// Shards of the network: part of every blob id. Both public networks have 1000.
    pub n_shards: u16,
    /// Storage nodes that blobs are proved by, instead of those that the control plane names; without any, ids are
    /// computed.
    pub storage_nodes: Vec<BaseUrl>,
    /// A file that names them: what `walrus info committee --json` prints.
    pub committee_file: Option<PathBuf>,
}

/// The file format of [`Walrus`]. It exists because [`Network`] has only the public networks.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
struct WalrusSection {
    network: NetworkName,
    n_shards: u16,
    storage_nodes: Vec<BaseUrl>,
    #[serde(skip_serializing_if = "Option::is_none")]
    committee_file: Option<PathBuf>,
}

#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum NetworkName {
    Mainnet,
    Testnet,
    Local,
}

/// One aggregator.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OriginSpec {
    /// Its name in logs and metrics.
    pub name: OriginName,
    /// Where it answers, such as `https://aggregator.example.com`.
    pub url: BaseUrl,
    /// Whether its word alone is believed that there is no such blob, or that it is withheld.
    #[serde(default)]
    pub trusted: bool,
    /// Its share of blobs among others that are as fast, 1 to 1000.
    #[serde(default = "usual_weight", skip_serializing_if = "is_usual")]
    pub weight: u32,
    /// Whether it is asked only where no other serves.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub ejected: bool,
}

/// Of an origin of which nothing else is said.
const USUAL_WEIGHT: u32 = 100;

/// The most.
const MAX_WEIGHT: u32 = 1_000;

fn usual_weight() -> u32 {
    USUAL_WEIGHT
}

fn is_usual(weight: &u32) -> bool {
    *weight == USUAL_WEIGHT
}

impl OriginSpec {
    /// An aggregator that is not trusted.
    pub fn new(name: OriginName, url: BaseUrl) -> Self {
        Self { name, url, trusted: false, weight: USUAL_WEIGHT, ejected: false }
    }

    /// As a control plane names it; none if its name or URL is none.
    pub fn read(wire: &edge::Origin) -> Option<Self> {
        let weight = if wire.weight == 0 { USUAL_WEIGHT } else { wire.weight.min(MAX_WEIGHT) };
        Some(Self {
            name: wire.name.parse().ok()?,
            url: wire.url.parse().ok()?,
            trusted: wire.trusted,
            weight,
            ejected: wire.ejected,
        })
    }

    /// Whether both are the same aggregator, on whatever terms.
    pub fn is_same_place(&self, other: &Self) -> bool {
        let place = |spec: &Self| (spec.name.clone(), spec.url.clone(), spec.trusted);
        place(self) == place(other)
    }
}

impl Default for Walrus {
    fn default() -> Self {
        let n_shards = Encoding::PUBLIC.n_shards();
        Self {
            network: Network::Mainnet,
            is_local: false,
            n_shards,
            storage_nodes: Vec::new(),
            committee_file: None,
        }
    }
}

impl Default for WalrusSection {
    fn default() -> Self {
        Walrus::default().into()
    }
}

impl From<WalrusSection> for Walrus {
    fn from(section: WalrusSection) -> Self {
        let WalrusSection { network, n_shards, storage_nodes, committee_file } = section;
        let is_local = network == NetworkName::Local;
        let network = match network {
            NetworkName::Mainnet | NetworkName::Local => Network::Mainnet,
            NetworkName::Testnet => Network::Testnet,
        };
        Self { network, is_local, n_shards, storage_nodes, committee_file }
    }
}

impl From<Walrus> for WalrusSection {
    fn from(walrus: Walrus) -> Self {
        let Walrus { network, is_local, n_shards, storage_nodes, committee_file } = walrus;
        let network = match network {
            _ if is_local => NetworkName::Local,
            Network::Mainnet => NetworkName::Mainnet,
            Network::Testnet => NetworkName::Testnet,
        };
        Self { network, n_shards, storage_nodes, committee_file }
    }
}

impl Walrus {
    pub(super) fn check(&self, problems: &mut Problems) {
        if let Err(error) = Encoding::new(self.n_shards) {
            problems.push("walrus.n_shards", format!("is invalid: {error}"));
        }
        if let Err(problem) = self.committee() {
            problems.push("walrus.committee_file", problem);
        }
    }

    /// The storage nodes that the file names, if there is one.
    ///
    /// # Errors
    /// What is wrong with it, for people.
    pub(crate) fn committee(&self) -> Result<Option<Committee>, String> {
        let Some(file) = &self.committee_file else { return Ok(None) };
        let text =
            fs::read(file).map_err(|error| format!("cannot read {}: {error}", file.display()))?;
        let committee = Committee::parse(&text);
        committee.map(Some).map_err(|error| match error.source() {
            Some(cause) => format!("{}: {error}: {cause}", file.display()),
            None => format!("{}: {error}", file.display()),
        })
    }

    /// The network's public aggregators.
    pub(super) fn aggregators(&self) -> Vec<OriginSpec> {
        if self.is_local {
            return Vec::new();
        }
        let operators = self.network.aggregators().into_iter();
        operators.map(|one| OriginSpec::new(one.name, one.url)).collect()
    }
}

/// Names are unique: metrics and logs tell origins apart by them.
pub(super) fn check_origins(origins: &[OriginSpec], problems: &mut Problems) {
    let mut names: Vec<_> = origins.iter().map(|origin| &origin.name).collect();
    names.sort();
    for pair in names.windows(2).filter(|pair| pair[0] == pair[1]) {
        problems.push("origin", format!("contains {} twice; origin names must be unique", pair[0]));
    }
    for origin in origins.iter().filter(|origin| origin.url.is_of_blobs()) {
        let (name, url) = (&origin.name, &origin.url);
        problems.push("origin", format!("{name} has the URL {url}; remove the /v1/blobs suffix"));
    }
    for origin in origins.iter().filter(|origin| !(1..=MAX_WEIGHT).contains(&origin.weight)) {
        let (name, weight) = (&origin.name, origin.weight);
        let problem =
            format!("{name} has weight {weight}; the weight must be between 1 and {MAX_WEIGHT}");
        problems.push("origin", problem);
    }
}
