//! The message with which an edge describes itself to a control plane.

use std::net::SocketAddr;

use wcdn_types::pb::edge::v1::{ContentOnly, Register};

use crate::config::{Config, Only};

pub(super) fn register(config: &Config, address: SocketAddr, incarnation: u64) -> Register {
    let content_only = match config.content.only {
        None => ContentOnly::Unspecified,
        Some(Only::Names) => ContentOnly::Names,
        Some(Only::Pinned) => ContentOnly::Pinned,
        Some(Only::Own) => ContentOnly::Own,
    };
    Register {
        node: config.node.id.to_string(),
        region: config.node.region.to_string(),
        incarnation,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        edge_url: match &config.node.url {
            Some(url) => url.to_string(),
            None => format!("http://{}", reached_at(address, config.gossip.advertise)),
        },
        strict: config.cluster.strict,
        lease_ms: u64::try_from(config.cluster.lease.duration().as_millis()).unwrap_or(u64::MAX),
        proof: bytes::Bytes::new(),
        applied: None,
        preloads: true,
        keys: true,
        cordons: true,
        pending_files: true,
        checks_signers: true,
        content_only: content_only.into(),
        followed_log: None,
    }
}

/// Where a node that listens everywhere is reached: at the address that others know it by.
fn reached_at(listens: SocketAddr, advertised: Option<SocketAddr>) -> SocketAddr {
    match advertised {
        Some(known) if listens.ip().is_unspecified() => SocketAddr::new(known.ip(), listens.port()),
        _ => listens,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn viewers_are_told_the_url_that_is_given_and_else_the_address() {
        let (mut config, address) = (Config::default(), SocketAddr::from(([10, 0, 0, 7], 4510)));
        assert_eq!(register(&config, address, 1).edge_url, "http://10.0.0.7:4510");
        config.node.url = Some("https://us-west.cdn.example.com/".parse().unwrap());
        assert_eq!(register(&config, address, 1).edge_url, "https://us-west.cdn.example.com");
    }

    #[test]
    fn a_node_that_listens_everywhere_is_shown_where_others_know_it() {
        let address = |text: &str| text.parse::<SocketAddr>().unwrap();
        let known = Some(address("10.0.0.7:4519"));
        assert_eq!(reached_at(address("0.0.0.0:4510"), known), address("10.0.0.7:4510"));
        assert_eq!(reached_at(address("[::]:4510"), known), address("10.0.0.7:4510"));
        assert_eq!(reached_at(address("10.0.0.8:4510"), known), address("10.0.0.8:4510"));
        assert_eq!(reached_at(address("0.0.0.0:4510"), None), address("0.0.0.0:4510"));
    }
}
