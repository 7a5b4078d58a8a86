//! Who the origins are, as edges ask them and the control plane watches them.

use wcdn_control_plane::{Config, config};
use wcdn_node::config::OriginSpec;
use wcdn_walrus::BaseUrl;

use crate::{
    standin::{
        Standin,
        chain::{STAKING_OBJECT, SYSTEM_OBJECT},
        funds, sites,
    },
    topology::{Topology, WalrusNetwork},
};

/// A request rate that stays below the rate limit of a simulated full node.
const DEFAULT_REQUESTS_PER_SECOND: u32 = 2;

/// The aggregators of a stand-in, under names.
pub(crate) fn named(urls: &[BaseUrl]) -> anyhow::Result<Vec<OriginSpec>> {
    let named = urls
        .iter()
        .enumerate()
        .map(|(n, url)| Ok(OriginSpec::new(format!("aggregator-{}", n + 1).parse()?, url.clone())));
    named.collect()
}

/// The configuration of a control plane that watches the origins of its edges, and knows their storage nodes.
pub(crate) fn watch(topology: &Topology, standin: Option<&Standin>) -> anyhow::Result<Config> {
    let mut config = topology.control.clone();
    config.alerts.private_relay = true;
    // Receivers of webhooks stand on this machine.
    config.outgoing.allow_private = true;
    match topology.network {
        WalrusNetwork::Public(network) => config.walrus.network = network.into(),
        WalrusNetwork::Local => {
            config.walrus.network = config::WalrusNetwork::Local;
            config.walrus.n_shards = topology.encoding.n_shards();
            config.health.allow_private = true;
        }
    }
    if let Some(standin) = standin {
        config.walrus.full_node.get_or_insert_with(|| standin.full_node_url.clone());
        if let [_, .., archive] = standin.full_nodes.as_slice() {
            config.walrus.archive.get_or_insert_with(|| archive.url().clone());
        }
        config.walrus.staking_object.get_or_insert(STAKING_OBJECT);
        config.walrus.system_object.get_or_insert(SYSTEM_OBJECT);
        config.walrus.wal_coin_type.get_or_insert_with(|| funds::WAL_COIN_TYPE.to_owned());
        configure_walrus_sites(&mut config.walrus_sites, topology, standin);
    }
    let Some(standin) = standin.filter(|_| config.origins.is_empty()) else { return Ok(config) };
    let given = &topology.edge.origins;
    let own = if given.is_empty() { named(&standin.aggregator_urls)? } else { given.clone() };
    config.origins = own.into_iter().map(watched).collect();
    let publisher = OriginSpec::new("publisher-1".parse()?, standin.publisher_url.clone());
    config.publishers = vec![watched(publisher)];
    if config.storing.wallets.is_empty() {
        config.storing.wallets.push(funds::WALLET_ADDRESS);
    }
    Ok(config)
}

/// Points Walrus Sites at the simulator's package and full nodes, unless they are disabled or configured otherwise.
fn configure_walrus_sites(
    settings: &mut config::WalrusSites,
    topology: &Topology,
    standin: &Standin,
) {
    if !settings.is_enabled() {
        return;
    }
    settings.package.get_or_insert(sites::PACKAGE);
    let rate = topology.full_node_requests_per_second;
    // By default, control planes use the first node, which is `walrus.full_node`.
    if settings.full_nodes.is_empty() && (standin.full_nodes.len() > 1 || rate.is_some()) {
        let nodes = standin.full_nodes.iter().map(|node| config::SuiFullNode {
            url: node.url().clone(),
            headers_file: None,
            requests_per_second: rate.unwrap_or(DEFAULT_REQUESTS_PER_SECOND),
        });
        settings.full_nodes = nodes.collect();
    }
}

fn watched(OriginSpec { name, url, trusted, .. }: OriginSpec) -> config::OriginConfig {
    let dialect = config::PublisherDialect::Walrus;
    config::OriginConfig { name, url, trusted, dialect, cdn: None }
}
