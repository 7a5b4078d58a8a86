//! Every kind of content, read from each single source while all other sources hang.
//!
//! A new source needs a [`Source`] and a line in `rows!`. A cell that does not apply needs a reason in [`exemption`].

#[path = "sources/content.rs"]
mod content;
#[path = "sources/network.rs"]
mod network;
#[path = "sources/table.rs"]
mod table;

use futures_util::future::join_all;

use self::{
    content::Content,
    network::Network,
    table::{KINDS, KNOWN_GAPS, Source, exemption},
};

/// Declares a test for each source. A fault affects a whole fleet, so sources cannot share one.
macro_rules! rows {
    ($($test:ident: $source:ident,)+) => {$(
        #[tokio::test]
        async fn $test() {
            Box::pin(assert_first_reads_succeed(Source::$source)).await;
        }
    )+};
}

rows! {
    first_reads_need_only_the_own_disk: OwnDisk,
    first_reads_need_only_redis: Redis,
    first_reads_need_only_the_owning_peer: OwningPeer,
    first_reads_need_only_a_keeper: Keeper,
    first_reads_without_a_disk_need_only_a_keeper: KeeperOfDisklessOwner,
    first_reads_need_only_another_region: OtherRegion,
    first_reads_need_only_another_region_and_hashes: OtherRegionWithHashes,
    first_reads_need_only_an_aggregator: Aggregator,
    first_reads_need_only_storage_nodes: StorageNodes,
    first_reads_need_only_an_ipfs_gateway: IpfsGateway,
}

async fn assert_first_reads_succeed(source: Source) {
    let mut network = Box::pin(Network::start(source)).await;
    let kinds = KINDS.into_iter().filter(|kind| exemption(source, *kind).is_none());
    let contents = join_all(kinds.map(|kind| Box::pin(Content::store(&network, kind)))).await;
    Box::pin(network.place(&contents)).await;
    network.hang_other_sources().await;

    let results = join_all(contents.iter().map(|content| content.read_first(&network))).await;
    let mut failures = Vec::new();
    for (Content { kind, .. }, result) in contents.iter().zip(results) {
        match (result, KNOWN_GAPS.contains(&(source, *kind))) {
            (Err(problem), false) => failures.push(format!("{kind:?}: {problem}")),
            (Ok(()), true) => failures.push(format!("{kind:?} works; remove it from KNOWN_GAPS")),
            (Ok(()), false) | (Err(_), true) => {}
        }
    }
    assert!(failures.is_empty(), "{source:?}:\n{}", failures.join("\n"));
}
