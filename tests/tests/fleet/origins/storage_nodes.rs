//! Reads from storage nodes that are 200 ms away, busy, wrong, or in an epoch change.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use serde_json::json;
use tokio_util::{sync::CancellationToken, task::TaskTracker};
use wcdn_dev::standin::{Standin, chain::STAKING_OBJECT};
use wcdn_node::{
    config,
    storage_nodes::{Membership, StorageNodes},
};
use wcdn_proto::BlobId;
use wcdn_tests::{Fleet, bytes};
use wcdn_walrus::{Encoding, FullNode, Headers, HttpClient, HttpOptions, SliverHashes};

const RTT: Duration = Duration::from_millis(200);

fn walrus(fleet: &Fleet) -> &Standin {
    fleet.cluster.standin().unwrap()
}

/// Returns an edge's storage node client with the committee that is on the chain now, 200 ms away.
async fn client(fleet: &Fleet) -> StorageNodes {
    let options = HttpOptions::default();
    let http = HttpClient::new(options.clone());
    let full_node = FullNode::new(&http, &walrus(fleet).full_node_url, Headers::default());
    let committee = full_node.committee(&STAKING_OBJECT).await.unwrap().committee;
    let ends = (TaskTracker::new(), CancellationToken::new());
    let client = StorageNodes::new(Vec::new(), fleet.encoding, &Arc::default(), ends);
    Membership::new(&config::Walrus::default(), client.nodes(), &Arc::default(), &http, options)
        .update_members(committee.members(), true);
    walrus(fleet).set_storage_node_rtt(RTT);
    client
}

fn is_backing_off(fleet: &Fleet, client: &StorageNodes) -> bool {
    let shards = 0..fleet.encoding.n_shards();
    shards.filter_map(|shard| client.nodes().of_shard(shard)).any(|node| node.is_in_backoff())
}

struct Blob {
    id: BlobId,
    body: Bytes,
    hashes: Arc<SliverHashes>,
}

impl Blob {
    async fn store(fleet: &Fleet, seed: u64) -> Self {
        let body = bytes(seed, 200_000);
        let hashes = SliverHashes::compute(fleet.encoding, std::slice::from_ref(&body)).unwrap();
        Self { id: fleet.store(body.clone()).await, body, hashes: Arc::new(hashes) }
    }

    /// Whether all source rows can be read, directly or from symbols, and are right.
    async fn is_readable(&self, client: &StorageNodes) -> bool {
        let rows = Vec::from_iter(0..self.hashes.encoding().rows());
        let found = client.rows(&self.id, &self.hashes, &rows).await;
        Vec::from_iter(found.into_values()).concat().starts_with(&self.body)
    }
}

#[tokio::test]
async fn distant_nodes_verify_a_streamed_blob_and_supply_missing_rows_without_a_failure() {
    let fleet = Fleet::single(|topology| {
        topology.control_plane = true;
        topology.encoding = Encoding::PUBLIC;
        topology.max_body = 64 << 20;
    })
    .await;
    walrus(&fleet).set_storage_node_rtt(RTT);
    // The first blob arrives before its hashes. Some rows of the second come from no aggregator.
    for (length, dead_rows) in [(3 << 20, 0.0), (17 << 20, 0.16)] {
        let body = bytes(1, length);
        let id = fleet.store(body.clone()).await;
        fleet.fault_all(json!({"dead_rows": dead_rows})).await;
        let reply = fleet.get(&format!("/cdn/{id}")).await;
        assert!(reply.complete && reply.body == body, "{length}");
        assert!(reply.header("cache-status").contains("detail=full"), "{:?}", reply.headers);
    }
    assert_eq!(fleet.metric("wcdn_storage_node_failures_total", "").await, 0.0);

    fleet.fault_storage_nodes(json!({"status": 500})).await;
    let id = fleet.store(bytes(2, 1_000)).await;
    fleet.fault_all(json!({"latency_ms": 1_500})).await;
    assert_eq!(fleet.get(&format!("/cdn/{id}")).await.body, bytes(2, 1_000));
    assert!(fleet.metric("wcdn_storage_node_failures_total", "").await > 0.0);
}

#[tokio::test]
async fn rows_from_distant_nodes_need_no_symbols_and_no_backoff() {
    let fleet = Fleet::single(|_| {}).await;
    let blob = Blob::store(&fleet, 1).await;
    let client = client(&fleet).await;
    assert!(blob.is_readable(&client).await);
    assert!(!is_backing_off(&fleet, &client));
    let mut requests = 0;
    for url in &walrus(&fleet).storage_node_urls {
        let stats = fleet.client.get(&format!("http://{}/_stats", url.authority())).await;
        requests += stats.json()["requests"].as_u64().unwrap();
    }
    assert_eq!(requests, u64::from(fleet.encoding.rows()), "one request per row");
}

#[tokio::test]
async fn only_errors_of_the_node_itself_cause_backoff() {
    let fleet = Fleet::single(|_| {}).await;
    let blob = Blob::store(&fleet, 1).await;
    let client = client(&fleet).await;
    for (status, is_failure) in [(400, false), (404, false), (500, true)] {
        fleet.fault_storage_nodes(json!({"status": status})).await;
        assert!(client.rows(&blob.id, &blob.hashes, &[0]).await.is_empty());
        assert!(client.request_hashes(blob.id).unwrap().within(Duration::MAX).await.is_none());
        assert_eq!(is_backing_off(&fleet, &client), is_failure, "{status}");
    }
}

#[tokio::test]
async fn lost_rows_are_decoded_while_all_symbol_workers_are_busy() {
    let fleet = Fleet::single(|_| {}).await;
    let blob = Blob::store(&fleet, 1).await;
    fleet.fault_storage_nodes(json!({"dead_rows": 0.16})).await;
    let client = client(&fleet).await;
    let _busy = walrus(&fleet).occupy_symbol_workers().await;
    assert!(blob.is_readable(&client).await);
}

#[tokio::test]
async fn wrong_unverified_symbols_are_replaced_by_verified_ones() {
    let fleet = Fleet::single(|_| {}).await;
    let blob = Blob::store(&fleet, 1).await;
    // Every response has one wrong bit: each row, and one symbol of each list.
    fleet.fault_storage_nodes(json!({"corrupt": true})).await;
    let client = client(&fleet).await;
    let found = client.rows(&blob.id, &blob.hashes, &[0]).await;
    assert_eq!(found[&0], blob.body[..blob.hashes.row_len()]);
}

#[tokio::test]
async fn during_an_epoch_change_rows_of_old_and_new_blobs_come_from_the_owner_that_has_them() {
    let fleet = Fleet::single(|_| {}).await;
    let old = Blob::store(&fleet, 1).await;
    walrus(&fleet).exempt_from_expiry(old.id);
    walrus(&fleet).chain.change(|state| {
        (state.epoch, state.is_changing) = (35, true);
        (state.previous, state.committee) = (vec![0, 1], vec![1, 2]);
    });
    let new = Blob::store(&fleet, 2).await;
    let client = client(&fleet).await;
    for blob in [old, new] {
        // Rows 0 and 1 are on an even and an odd shard, which have different owners.
        for (row, expected) in (0..2).zip(blob.body.chunks(blob.hashes.row_len())) {
            assert_eq!(client.row(&blob.id, &blob.hashes, row).await.unwrap(), expected);
            assert!(!is_backing_off(&fleet, &client));
        }
    }
}
