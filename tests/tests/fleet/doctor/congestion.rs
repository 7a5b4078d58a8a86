//! Listeners use the configured congestion control algorithm, and the doctor reports it.

use std::net::SocketAddr;

use tokio::process::Command;

use super::{doctor, start};

/// Returns whether the kernel lists the listener at this address with the algorithm.
async fn uses(address: SocketAddr, algorithm: &str) -> bool {
    let mut command = Command::new("ss");
    command.args(["--tcp", "--listening", "--info", "src", &address.to_string()]);
    let output = command.output().await.expect("iproute2 is installed");
    String::from_utf8(output.stdout).unwrap().split_whitespace().any(|word| word == algorithm)
}

#[tokio::test]
async fn an_edge_uses_the_configured_algorithm_or_serves_with_a_warning() {
    // Every Linux kernel has Reno, and does not default to it.
    let (mut fleet, id) = start(|topology| {
        topology.regions = 2;
        topology.peers = true;
        topology.region_fills = true;
        topology.edge.listen.congestion_control = "reno".parse().unwrap();
        topology.control.listen.congestion_control = "reno".parse().unwrap();
    })
    .await;
    let edge = fleet.cluster.edges()[0].node();
    assert!(uses(edge.edge_addr(), "reno").await);
    assert!(uses(edge.config().region_fills.listen.unwrap(), "reno").await);
    assert!(uses(fleet.cluster.control_plane().unwrap().grpc, "reno").await);

    let missing = "missing".parse().unwrap();
    fleet.restart_edge(1, |config| config.listen.congestion_control = missing).await;
    assert!(fleet.client.get(&fleet.edge(1, &format!("/cdn/{id}"))).await.status.is_success());
    let report = doctor(&fleet, &[]).await;
    report.assert("pass", "congestion", "us-west-1", "use reno");
    report.assert("warn", "congestion", "eu-west-1", "missing is not available");
}

#[tokio::test]
async fn a_control_plane_without_the_algorithm_is_reported() {
    let (fleet, _) = start(|topology| {
        topology.regions = 1;
        topology.control.listen.congestion_control = "missing".parse().unwrap();
    })
    .await;
    let report = doctor(&fleet, &[]).await;
    report.assert("warn", "congestion", "control-plane-1", "connections from edges use");
}
