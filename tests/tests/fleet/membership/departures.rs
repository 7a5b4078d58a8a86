//! Edges that stop cleanly, are killed, or are forgotten.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use tempfile::TempDir;
use wcdn_proto::{Span, pb::admin::v1::NodeState};
use wcdn_tests::{
    Fleet,
    client::Reply,
    database::migrated_postgres,
    eventually,
    operator::{Operator, line},
    program::EdgeProcess,
    signal::Signal,
};

/// Three edges in this process, one per region.
const OTHERS: usize = 3;

/// A fourth edge, in a process and a region of its own.
const EXTRA: &str = "extra";

async fn start(control_planes: u16, drain_delay: Span) -> (Fleet, EdgeProcess, TempDir) {
    let data = tempfile::tempdir().unwrap();
    let database = if control_planes > 1 { Some(migrated_postgres().await) } else { None };
    let fleet = Box::pin(Fleet::with(|topology| {
        topology.control_plane = true;
        topology.control_planes = control_planes;
        topology.control.store.url = database.map(|url| url.parse().unwrap());
        topology.use_production_liveness();
        topology.data = Some(data.path().to_owned());
    }))
    .await;
    let edge = Box::pin(start_edge(&fleet, &data, drain_delay)).await;
    (fleet, edge, data)
}

/// Starts the extra edge. It has a session with the first control plane only.
async fn start_edge(fleet: &Fleet, data: &TempDir, drain_delay: Span) -> EdgeProcess {
    let edge = EdgeProcess::of(fleet, data.path(), EXTRA, |config| {
        config.node.region = "extra-region".parse().unwrap();
        config.limits.drain_delay = drain_delay;
    })
    .await;
    fleet.operator().sees(OTHERS + 1).await;
    edge
}

async fn until_state(operator: &Operator, state: Option<&str>) {
    eventually(&format!("the edge's state is {state:?}"), async || {
        let nodes = operator.nodes().await;
        nodes.iter().find(|node| node.node == EXTRA).map(|node| node.state.as_str()) == state
    })
    .await;
}

async fn rest(fleet: &Fleet, method: Method, path: &str) -> Reply {
    let control_plane = fleet.cluster.control_plane().unwrap();
    let url = format!("http://{}/api/v1{path}", control_plane.http);
    fleet.client.request(method, &url).header("x-api-key", &control_plane.key).send().await
}

async fn is_audited(fleet: &Fleet, action: &str) -> bool {
    let entries = rest(fleet, Method::GET, &format!("/audit?action={action}")).await.json();
    entries["items"].as_array().unwrap().iter().any(|entry| entry["target"] == EXTRA)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_edge_is_not_awaited_until_it_returns() {
    let (mut fleet, edge, data) = start(1, Span::secs(0)).await;
    let operator = fleet.operator();
    edge.signal(Signal::Terminate);
    until_state(&operator, None).await;
    assert_eq!(operator.purge_all().await.nodes.len(), OTHERS);
    eventually("the stop is audited", || is_audited(&fleet, "node.stopped")).await;

    fleet.stop_control_plane().await;
    fleet.start_control_plane().await;
    operator.sees(OTHERS).await;
    assert_eq!(operator.purge_all().await.nodes.len(), OTHERS);
    let uncordoned = rest(&fleet, Method::POST, "/nodes/extra/uncordon").await;
    assert_eq!(uncordoned.status, StatusCode::OK, "a stopped edge can still be uncordoned");

    drop(edge);
    let _edge = start_edge(&fleet, &data, Span::secs(0)).await;
    assert_eq!(operator.purge_all().await.nodes.len(), OTHERS + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn stopping_a_whole_region_alerts_but_no_node_counts_as_lost() {
    let (fleet, edge, _data) = start(1, Span::secs(0)).await;
    let control_plane = fleet.cluster.control_plane().unwrap();
    // The built-in rules, without their delays. Both are evaluated on the same readings.
    for (name, figure, below) in [("a-lost", "nodes_lost", false), ("b-dark", "nodes_live", true)] {
        let rule = json!({
            "name": name, "kind": "threshold", "figure": figure, "by": "region", "below": below, "bound": 0.5,
        });
        let url = format!("http://{}/api/v1/alert-rules", control_plane.http);
        let request =
            fleet.client.request(Method::POST, &url).header("x-api-key", &control_plane.key);
        let set =
            request.header("content-type", "application/json").body(rule.to_string()).send().await;
        assert_eq!(set.status, StatusCode::OK, "{set:?}");
    }
    let fires = async |rule: &str| {
        let alerts = rest(&fleet, Method::GET, "/alerts").await.json();
        let is_it = |alert: &Value| alert["rule"] == rule && alert["subject"] == "extra-region";
        alerts["items"].as_array().unwrap().iter().any(is_it)
    };
    edge.signal(Signal::Terminate);
    eventually("the region has no live node", || fires("b-dark")).await;
    assert!(!fires("a-lost").await);
    assert_eq!(rest(&fleet, Method::DELETE, "/nodes/extra").await.status, StatusCode::NO_CONTENT);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_control_plane_without_a_session_learns_of_the_stop() {
    let (fleet, edge, data) = start(2, Span::secs(0)).await;
    let second = fleet.cluster.control_planes().nth(1).unwrap();
    let second = Operator::new(second.grpc, &second.key);
    until_state(&second, Some("live")).await;
    edge.signal(Signal::Terminate);
    until_state(&second, None).await;
    assert_eq!(second.purge_all().await.nodes.len(), OTHERS);
    assert!(!is_audited(&fleet, "node.lost").await);
    drop(edge);
    let _edge = start_edge(&fleet, &data, Span::secs(0)).await;
    until_state(&second, Some("live")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_draining_or_killed_edge_is_awaited_until_it_is_forgotten() {
    let (mut fleet, mut edge, _data) = start(1, Span::secs(60)).await;
    let operator = fleet.operator();
    edge.signal(Signal::Terminate);
    let ready = format!("{}/readyz", edge.admin_url);
    eventually("it drains", async || fleet.client.get(&ready).await.body.starts_with(b"draining"))
        .await;
    assert_eq!(operator.purge_all().await.nodes.len(), OTHERS + 1);
    let refused = rest(&fleet, Method::DELETE, "/nodes/extra").await;
    assert_eq!((refused.status, refused.code().as_str()), (StatusCode::CONFLICT, "NODE_NOT_LOST"));

    edge.kill();
    until_state(&operator, Some("lost")).await;
    let ids = fleet.held_everywhere(0..1).await;
    let receipt = operator.settled(&operator.begin_purge(&ids).await).await;
    assert_eq!(
        (receipt.complete, line(&receipt, EXTRA).unwrap().state()),
        (false, NodeState::Lost)
    );

    assert_eq!(rest(&fleet, Method::DELETE, "/nodes/extra").await.status, StatusCode::NO_CONTENT);
    assert!(is_audited(&fleet, "node.forget").await);
    assert_eq!(operator.purge_all().await.nodes.len(), OTHERS);
    fleet.stop_control_plane().await;
    fleet.start_control_plane().await;
    operator.sees(OTHERS).await;
    assert_eq!(operator.purge_all().await.nodes.len(), OTHERS);
    for path in ["/nodes/extra", "/nodes/never"] {
        assert_eq!(rest(&fleet, Method::DELETE, path).await.code(), "NODE_UNKNOWN");
    }
}
