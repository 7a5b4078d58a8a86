//! The storage nodes of a network, read from the chain or from `walrus info committee --json`.
//!
//! ```text
//! {…, "currentStorageNodes": [{"name": "…", "networkAddress": "storage.example.com:9185",
//!                              "networkPublicKey": "Ant1…", "shardIds": [3, 17, …], …}, …]}
//! ```

use std::collections::HashSet;

use serde::Deserialize;

use crate::{BaseUrl, NetworkKey, is_public};

/// The storage nodes that currently store a network's blobs.
///
/// The list is not verified. A forged list can misdirect requests and cost time, but hashes from any node are still
/// verified against the blob ID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Committee {
    members: Vec<Member>,
    left_out: usize,
}

/// A storage node of a network.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// Name chosen by the node's operator.
    pub name: String,
    /// Base URL of the node.
    pub url: BaseUrl,
    /// The node's network key. Without one, TLS is verified against public certificate authorities.
    pub key: Option<NetworkKey>,
    /// The shards that the node stores. During an epoch change, two members can list the same shard.
    pub shards: Vec<u16>,
}

/// An error for an invalid committee.
#[derive(Debug, thiserror::Error)]
pub enum InvalidCommittee {
    /// The input is not JSON in the expected format.
    #[error("the file is not valid output of `walrus info committee --json`")]
    Json(#[source] serde_json::Error),
    /// The list has no usable storage node.
    #[error(
        "the Walrus network lists no usable storage node ({left_out} nodes have an invalid public key or \
         address); a valid address looks like storage.example.com:9185"
    )]
    Empty {
        /// Number of invalid entries.
        left_out: usize,
    },
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct CommitteeJson {
    current_storage_nodes: Vec<MemberJson>,
}

#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
struct MemberJson {
    #[serde(default)]
    name: String,
    network_address: String,
    #[serde(default)]
    network_public_key: Option<String>,
    #[serde(default)]
    shard_ids: Vec<u16>,
}

/// Maximum number of characters kept from a node's name.
const MAX_NAME_LEN: usize = 100;

impl Committee {
    /// Builds a committee, skipping duplicates and invalid entries, which are given as `None`. Operators write their
    /// own entries, and any other node can serve instead.
    ///
    /// # Errors
    /// [`InvalidCommittee::Empty`].
    pub fn new(
        entries: impl IntoIterator<Item = Option<Member>>,
    ) -> Result<Self, InvalidCommittee> {
        let (mut members, mut left_out, mut seen) = (Vec::new(), 0, HashSet::new());
        for member in entries {
            match member {
                Some(member) if seen.insert((member.url.clone(), member.key)) => {
                    members.push(member);
                }
                Some(_) => {}
                None => left_out += 1,
            }
        }
        if members.is_empty() {
            Err(InvalidCommittee::Empty { left_out })
        } else {
            Ok(Self { members, left_out })
        }
    }

    /// Parses the output of `walrus info committee --json`.
    ///
    /// # Errors
    /// [`InvalidCommittee`].
    pub fn parse(text: &[u8]) -> Result<Self, InvalidCommittee> {
        let document: CommitteeJson =
            serde_json::from_slice(text).map_err(InvalidCommittee::Json)?;
        Self::new(document.current_storage_nodes.into_iter().map(|node| {
            let key = node.network_public_key.map(|key| key.parse()).transpose().ok()?;
            Member::new(&node.name, &node.network_address, key, node.shard_ids)
        }))
    }

    /// Removes members with a non-public IP address. Host names are checked only when connecting.
    ///
    /// # Errors
    /// [`InvalidCommittee::Empty`].
    pub fn public_only(self) -> Result<Self, InvalidCommittee> {
        let members = self.members.into_iter().map(|it| Some(it).filter(Member::may_be_public));
        let rest = Self::new(members)?;
        Ok(Self { left_out: self.left_out + rest.left_out, ..rest })
    }

    /// Returns the usable members.
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// Returns the number of entries skipped for an unusable address or key.
    pub fn skipped_member_count(&self) -> usize {
        self.left_out
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `skipped_member_count`")]
    pub fn left_out(&self) -> usize {
        self.skipped_member_count()
    }
}

impl Member {
    /// Creates a member. Returns `None` unless `address` is exactly a host and a port.
    pub fn new(
        name: &str,
        address: &str,
        key: Option<NetworkKey>,
        shards: Vec<u16>,
    ) -> Option<Self> {
        let name = name.chars().take(MAX_NAME_LEN).collect();
        Some(Self { name, url: parse_address(address)?, key, shards })
    }

    fn may_be_public(&self) -> bool {
        let host = self.url.host().trim_start_matches('[').trim_end_matches(']');
        host.parse().map_or(true, is_public)
    }
}

/// Converts `host:port` to an HTTPS URL. Rejects any other form.
fn parse_address(address: &str) -> Option<BaseUrl> {
    let (host, port) = address.rsplit_once(':')?;
    let is_host_char = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | '_');
    let is_host = match host.strip_prefix('[') {
        Some(inner) => inner.strip_suffix(']')?.parse::<std::net::Ipv6Addr>().is_ok(),
        None => host.chars().all(is_host_char),
    };
    let is_number = port.bytes().all(|digit| digit.is_ascii_digit());
    let is_port = is_number && port.parse::<u16>().is_ok_and(|port| port > 0);
    let url: BaseUrl = format!("https://{address}").parse().ok()?;
    (is_host && is_port && url.authority() == address).then_some(url)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: &str = "Ant1DDlh4WuwfvKdx9lzqoL0NeeUdThbN9F64EnA7oL6";

    fn committee(addresses: &[&str]) -> Result<Committee, InvalidCommittee> {
        let nodes = addresses.iter().map(|address| {
            serde_json::json!({
                "name": "n", "networkAddress": address, "nShards": 10, "shardIds": [1],
            })
        });
        let document =
            serde_json::json!({"epoch": 7, "currentStorageNodes": nodes.collect::<Vec<_>>()});
        Committee::parse(document.to_string().as_bytes())
    }

    fn urls(committee: &Committee) -> Vec<String> {
        committee.members().iter().map(|member| member.url.to_string()).collect()
    }

    #[test]
    fn only_valid_host_and_port_addresses_are_accepted() {
        let right = ["storage.example.com:9185", "116.163.20.31:9186", "[2001:db8::1]:9185"];
        let wrong = [
            "a@storage.example.com:9185",
            "example.com:1/path",
            "example.com",
            "",
            "a b:1",
            "a;b:1",
            "a%2eb:1",
            "x:1?y",
            "x:99999",
            "x:0",
            "x:+1",
            "x:",
            ":1",
            "2001:db8::1",
            "[x]:1",
            "https://x:1",
            "x:1\n",
        ];
        let found = committee(&[&right[..], &wrong, &right].concat()).unwrap();
        assert_eq!(urls(&found), right.map(|address| format!("https://{address}")));
        assert_eq!(found.skipped_member_count(), wrong.len());
    }

    #[test]
    fn empty_committee_is_rejected() {
        assert!(matches!(committee(&[]), Err(InvalidCommittee::Empty { left_out: 0 })));
        assert!(matches!(committee(&["x"]), Err(InvalidCommittee::Empty { left_out: 1 })));
        assert!(matches!(Committee::parse(b"{}"), Err(InvalidCommittee::Json(_))));
    }

    #[test]
    fn keys_and_shards_are_parsed_and_a_member_with_a_bad_key_is_skipped() {
        let text = format!(
            r#"{{"currentStorageNodes": [
                {{"name": "one", "networkAddress": "a.example:1", "networkPublicKey": "{KEY}", "shardIds": [3, 999]}},
                {{"name": "two", "networkAddress": "b.example:1", "networkPublicKey": "AAAA", "shardIds": [4]}},
                {{"networkAddress": "c.example:1"}}]}}"#
        );
        let found = Committee::parse(text.as_bytes()).unwrap();
        let [one, last] = found.members() else { panic!("{found:?}") };
        assert_eq!((one.name.as_str(), &one.shards[..]), ("one", &[3, 999][..]));
        assert_eq!((one.key, last.key), (KEY.parse().ok(), None));
        assert_eq!(found.skipped_member_count(), 1);
    }

    #[test]
    fn private_addresses_are_skipped_in_public_only_mode() {
        let inside = ["127.0.0.1:9185", "169.254.169.254:80", "[::1]:9185", "10.0.0.1:9185"];
        let found = committee(&[&inside[..], &["a.example:1", "x"]].concat()).unwrap();
        let found = found.public_only().unwrap();
        assert_eq!(
            (urls(&found), found.skipped_member_count()),
            (vec!["https://a.example:1".into()], 5)
        );
        assert!(committee(&inside).unwrap().public_only().is_err());
    }
}
