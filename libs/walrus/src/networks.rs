//! The public networks, and who runs aggregators and publishers for them.

use std::fmt;

use serde::{Deserialize, Serialize};
use wcdn_types::{ObjectId, OriginName};

use crate::BaseUrl;

/// A public Walrus network. Both have 1000 shards.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Network {
    /// Where data is paid for and kept.
    Mainnet,
    /// Where data may be wiped without warning.
    Testnet,
}

/// Somebody who runs an aggregator or a publisher.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NetworkOperator {
    /// A name for logs and metrics, made from the host.
    pub name: OriginName,
    /// Who it is.
    pub operator: String,
    /// Where it answers.
    pub url: BaseUrl,
}

/// A blob that lives on both networks: the operators' own list is checked with it every week.
pub const KNOWN_LIVE_BLOB: &str = "bfH-ZqYV5faXTiq2-FVBT2cLQD61VYRuDje0cIkMWMo";

#[derive(Deserialize)]
struct Lists {
    aggregators: Vec<Listed>,
    publishers: Vec<Listed>,
}

#[derive(Deserialize)]
struct Listed {
    operator: String,
    url: BaseUrl,
}

impl Network {
    /// Public aggregators that answered when the list was made (2026-08-17).
    pub fn aggregators(self) -> Vec<NetworkOperator> {
        self.lists().aggregators.into_iter().map(named).collect()
    }

    /// Public publishers; mainnet has none.
    pub fn publishers(self) -> Vec<NetworkOperator> {
        self.lists().publishers.into_iter().map(named).collect()
    }

    /// The full node of Sui that anybody may ask: 100 times in 30 seconds.
    ///
    /// # Panics
    /// Never: it is a URL.
    pub fn full_node(self) -> BaseUrl {
        let url = match self {
            Self::Mainnet => "https://fullnode.mainnet.sui.io",
            Self::Testnet => "https://fullnode.testnet.sui.io",
        };
        url.parse().expect("it is a URL")
    }

    /// Returns the URL of Sui's public archive, which keeps the transactions that full nodes have pruned.
    ///
    /// # Panics
    /// Never, because the URL is a valid constant.
    pub fn archive(self) -> BaseUrl {
        let url = match self {
            Self::Mainnet => "https://archive.mainnet.sui.io",
            Self::Testnet => "https://archive.testnet.sui.io",
        };
        url.parse().expect("the URL is valid")
    }

    /// The object on Sui that says who stores blobs.
    ///
    /// # Panics
    /// Never: it is an id.
    pub fn staking_object(self) -> ObjectId {
        let id = match self {
            Self::Mainnet => "0x10b9d30c28448939ce6c4d6c6e0ffce4a7f8a4ada8248bdad09ef8b70e4a3904",
            Self::Testnet => "0xbe46180321c30aab2f8b3501e24048377287fa708018a5b7c2792b35fe339ee3",
        };
        id.parse().expect("it is an id")
    }

    /// Returns the ID of the Walrus system object, which holds the prices.
    ///
    /// # Panics
    /// Never: the constants are valid IDs.
    pub fn system_object(self) -> ObjectId {
        let id = match self {
            Self::Mainnet => "0x2134d52768ea07e8c43570ef975eb3e4c27a39fa6396bef985b5abc58d03ddd2",
            Self::Testnet => "0x6c2547cbbc38025cf3adac45f63cb0a8d12ecf777cdc75a4971612bf97fdf6af",
        };
        id.parse().expect("the constant is a valid ID")
    }

    /// Returns the original ID of the Walrus Sites package, which its types keep across upgrades.
    ///
    /// # Panics
    /// Never: the constants are valid IDs.
    pub fn site_package(self) -> ObjectId {
        let id = match self {
            Self::Mainnet => "0x26eb7ee8688da02c5f671679524e379f0b837a12f1d1d799f255b7eea260ad27",
            Self::Testnet => "0xf99aee9f21493e1590e7e5a9aea6f343a1f381031a04a732724871fc294be799",
        };
        id.parse().expect("the constant is a valid ID")
    }

    /// Returns the Sui coin type of WAL, which pays for storage.
    pub fn wal_coin_type(self) -> &'static str {
        match self {
            Self::Mainnet => {
                "0x356a26eb9e012a68958082340d4c4116e7f55615cf27affcff209cf0ae544f59::wal::WAL"
            }
            Self::Testnet => {
                "0x8270feb7375eee355e64fdb69c50abb6b5f9393a722883c1cf45f8e26048810a::wal::WAL"
            }
        }
    }

    fn lists(self) -> Lists {
        let json = match self {
            Self::Mainnet => include_str!("../networks/mainnet.json"),
            Self::Testnet => include_str!("../networks/testnet.json"),
        };
        serde_json::from_str(json).expect("the lists that are shipped are valid")
    }
}

impl fmt::Display for Network {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Mainnet => "mainnet",
            Self::Testnet => "testnet",
        })
    }
}

fn named(Listed { operator, url }: Listed) -> NetworkOperator {
    let name = name(&url, false).expect("a host name is a name");
    NetworkOperator { name, operator, url }
}

/// A name made from the host of a URL, and its port where the host alone does not tell it from another.
pub(crate) fn name(url: &BaseUrl, with_port: bool) -> Option<OriginName> {
    let is_plain = |c: &char| c.is_ascii_lowercase() || c.is_ascii_digit() || *c == '.';
    let host: String =
        url.host().to_lowercase().chars().map(|c| if is_plain(&c) { c } else { '-' }).collect();
    let port = url.port().filter(|_| with_port).map(|port| format!("-{port}")).unwrap_or_default();
    let room = 63_usize.saturating_sub(port.len());
    let host: String = host.trim_start_matches(['.', '-']).chars().take(room).collect();
    format!("{host}{port}").parse().ok()
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn the_known_blob_has_a_valid_id() {
        assert!(KNOWN_LIVE_BLOB.parse::<wcdn_types::BlobId>().is_ok());
    }

    #[test]
    fn the_shipped_lists_are_valid_and_name_everybody_once() {
        for (network, aggregators, publishers) in
            [(Network::Mainnet, 46, 0), (Network::Testnet, 41, 47)]
        {
            for (list, count) in
                [(network.aggregators(), aggregators), (network.publishers(), publishers)]
            {
                let names: HashSet<_> = list.iter().map(|one| &one.name).collect();
                assert_eq!((list.len(), names.len()), (count, count), "{network}");
            }
        }
    }
}
