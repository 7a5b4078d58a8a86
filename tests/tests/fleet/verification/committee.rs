//! Control planes read who stores blobs from the chain, and tell edges, which so prove blobs with nothing configured.

use std::os::unix::fs::OpenOptionsExt as _;

use tonic::Code;
use wcdn_dev::{
    Topology,
    standin::{chain::State, full_node::FullNodeFaults},
};
use wcdn_proto::Span;
use wcdn_tests::{Fleet, bytes, eventually};

/// One with a control plane, and something else about it.
async fn fleet(change: impl FnOnce(&mut Topology)) -> Fleet {
    Fleet::single(|topology| {
        topology.control_plane = true;
        change(topology);
    })
    .await
}

/// Checks that an edge has begun, by a proof or by computing an id.
async fn checks(fleet: &Fleet, edge: usize, by: &str) -> f64 {
    fleet.metric_of(edge, "wcdn_checks_total", &format!("by=\"{by}\"")).await
}

/// Has a new blob fetched, which must be right.
async fn fetch(fleet: &Fleet, edge: usize, seed: u64) {
    let id = fleet.store(bytes(seed, 3_000)).await;
    let reply = fleet.client.get(&fleet.edge(edge, &format!("/cdn/{id}"))).await;
    assert_eq!(reply.body, bytes(seed, 3_000), "{reply:?}");
    assert!(reply.header("cache-status").contains("detail=full"), "{reply:?}");
}

async fn knows(fleet: &Fleet, edge: usize, nodes: f64) {
    eventually("the edge is told of storage nodes", || async {
        fleet.metric_of(edge, "wcdn_storage_nodes", "").await == nodes
    })
    .await;
}

/// Changes what stands on the chain, and has it read at once.
async fn read_again(fleet: &mut Fleet, change: impl FnOnce(&mut State)) {
    fleet.stop_control_plane().await;
    fleet.cluster.standin().unwrap().chain.change(change);
    fleet.start_control_plane().await;
}

#[tokio::test]
async fn edge_verifies_with_the_saved_committee_after_an_offline_restart() {
    let mut fleet = fleet(|_| {}).await;
    knows(&fleet, 0, 3.0).await;
    fetch(&fleet, 0, 1).await;
    assert_eq!((checks(&fleet, 0, "proof").await, checks(&fleet, 0, "id").await), (1.0, 0.0));
    let operator = fleet.operator();
    eventually("the operator sees it", || async {
        let status = operator.status().await;
        let known = status.committee.expect("it is read");
        assert_eq!(
            (known.epoch, known.nodes, known.left_out, known.problem.as_str()),
            (34, 3, 0, "")
        );
        assert!(known.age_ms < 600_000, "{known:?}");
        (status.checks_by_proof, status.checks_by_id) == (1, 0)
    })
    .await;
    fleet.stop_control_plane().await;
    fleet.restart_edge(0, |_| {}).await;
    knows(&fleet, 0, 3.0).await;
    fetch(&fleet, 0, 2).await;
    assert_eq!((checks(&fleet, 0, "proof").await, checks(&fleet, 0, "id").await), (1.0, 0.0));
}

#[tokio::test]
async fn when_the_epoch_changes_edges_ask_old_and_new_nodes_and_in_the_end_the_new_ones() {
    let fleet = fleet(|topology| {
        topology.regions = 3;
        topology.control.walrus.refresh_interval = Span::millis(500);
    })
    .await;
    let (chain, operator) = (&fleet.cluster.standin().unwrap().chain, fleet.operator());
    let known = async || operator.status().await.committee.expect("it is read");
    knows(&fleet, 0, 3.0).await;
    chain.change(|state| {
        (state.epoch, state.is_changing) = (35, true);
        (state.previous, state.committee) = (vec![0, 1], vec![1, 2]);
    });
    eventually("the new epoch is known", || async { known().await.epoch == 35 }).await;
    assert_eq!(known().await.nodes, 3);
    knows(&fleet, 0, 3.0).await;
    chain.change(|state| state.is_changing = false);
    for edge in 0..3 {
        knows(&fleet, edge, 2.0).await;
    }
    fetch(&fleet, 0, 1).await;
    assert_eq!(checks(&fleet, 0, "proof").await, 1.0);
}

#[tokio::test]
async fn wrong_chain_data_never_causes_wrong_bytes_to_be_served() {
    let mut fleet = fleet(|_| {}).await;
    knows(&fleet, 0, 3.0).await;
    // Each has the key of another, and one is no storage node at all.
    let aggregator = fleet.aggregator(0).trim_start_matches("http://").to_owned();
    read_again(&mut fleet, |state| {
        let keys: Vec<_> = state.nodes.iter().map(|node| node.network_key.clone()).collect();
        (1..).zip(&mut state.nodes).for_each(|(n, node)| node.network_key = keys[n % 3].clone());
        state.nodes[0].address = aggregator;
        state.nodes.truncate(2);
        state.committee.truncate(2);
    })
    .await;
    knows(&fleet, 0, 2.0).await;
    fetch(&fleet, 0, 1).await;
    assert_eq!((checks(&fleet, 0, "proof").await, checks(&fleet, 0, "id").await), (0.0, 1.0));
    // Whoever wrote nonsense is left out, and the rest is asked.
    read_again(&mut fleet, |state| {
        state.nodes[0].address = "user@127.0.0.1:80/x".into();
        state.nodes[1].network_key = vec![4; 33];
    })
    .await;
    let operator = fleet.operator();
    eventually("the operator is told that nobody is left", || async {
        let known = operator.status().await.committee.expect("it is read");
        known
            .problem
            .contains("lists no usable storage node (2 nodes have an invalid public key or address")
    })
    .await;
    fetch(&fleet, 0, 2).await;
}

#[tokio::test]
async fn a_full_node_that_fails_is_asked_again_and_gets_the_headers_that_it_wants() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("headers");
    let mut options = std::fs::OpenOptions::new();
    let made = options.write(true).create_new(true).mode(0o600).open(&file).unwrap();
    std::io::Write::write_all(&mut { made }, b"x-token: sesame\n").unwrap();
    let mut fleet =
        fleet(|topology| topology.control.walrus.full_node_headers_file = Some(file)).await;
    knows(&fleet, 0, 3.0).await;
    let full_node = std::sync::Arc::clone(&fleet.cluster.standin().unwrap().full_node);
    let token =
        |token: &str| FullNodeFaults { token: Some(token.into()), ..FullNodeFaults::default() };
    let code = Some(Code::Unavailable);
    let status = Some(http::StatusCode::TOO_MANY_REQUESTS);
    for (faults, problem) in [
        (token("other"), "Unauthenticated"),
        (FullNodeFaults { code, ..FullNodeFaults::default() }, "Unavailable"),
        (FullNodeFaults { status, ..FullNodeFaults::default() }, "429 Too Many Requests"),
    ] {
        full_node.set_faults(faults);
        read_again(&mut fleet, |_| {}).await;
        let operator = fleet.operator();
        let known = async || operator.status().await.committee.expect("it is read");
        eventually("the operator is told", || async { known().await.problem.contains(problem) })
            .await;
        assert_eq!(known().await.nodes, 0);
        assert_eq!(fleet.metric("wcdn_storage_nodes", "").await, 3.0, "edges go on");
        full_node.set_faults(token("sesame"));
        eventually("it is read in the end", || async { known().await.nodes == 3 }).await;
        assert_eq!(known().await.problem, "");
    }
}
