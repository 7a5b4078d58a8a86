//! Edges keep a session with every way to a control plane, and what they tell is told once.

// Other systems have no 127.0.0.2.
#[cfg(target_os = "linux")]
#[path = "control_planes/api_proxy.rs"]
mod api_proxy;
#[path = "control_planes/postgres_moves.rs"]
mod postgres_moves;

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use http::StatusCode;
use tokio::time::Instant;
use wcdn_proto::{
    Span,
    pb::{
        admin::v1::{Change, NodeReceipt},
        edge::v1::{Outcome, ReadBack},
    },
};
use wcdn_tests::{
    Fleet,
    control_plane::quiet_ports,
    dns::NameServer,
    eventually,
    far::{CONTROL_PLANE, Far},
    operator::{Operator, line},
    relay::Relay,
    timed,
    wan::Weather,
};

const EDGES: usize = 3;

/// The last of them.
const LAST: usize = 2;
const LAST_NAME: &str = "asia-pacific-1";

/// More than a report has, and what else a session says in between: two reports and an empty one.
const TWO_REPORTS: usize = 100;

/// Every node tells of a purge that it removed one entry, and found nothing after.
async fn is_told_once(operator: &Operator, change: &Change) {
    let outcomes = async || {
        let receipt = operator.receipt(change).await;
        let told = receipt.nodes.iter().filter_map(|line| line.outcome);
        told.collect::<Vec<Outcome>>()
    };
    eventually("every node has told", async || outcomes().await.len() == EDGES).await;
    for outcome in outcomes().await {
        assert_eq!((outcome.memory_removed, outcome.read_back()), (1, ReadBack::Clean));
    }
}

/// So many sessions that an edge has by this endpoint.
async fn sessions(fleet: &Fleet, edge: usize, endpoint: &str) -> f64 {
    fleet.metric_of(edge, "wcdn_events_session", endpoint).await
}

async fn one_session_each(fleet: &Fleet, endpoint: &str) {
    for edge in 0..EDGES {
        eventually("the edge has one session", async || {
            sessions(fleet, edge, endpoint).await == 1.0 && sessions(fleet, edge, "").await == 1.0
        })
        .await;
    }
}

#[tokio::test]
async fn what_is_lost_with_a_session_is_told_in_the_next_and_counts_once() {
    let far = Far::start(Weather::fine(), 1, |_| {}).await;
    let (operator, way) = (far.fleet.operator(), far.way(LAST));
    far.fleet.settle().await;
    let ids = far.fleet.held_everywhere(0..2).await;
    way.lose();
    let change = operator.begin_purge(&ids[..1]).await;
    // By datagrams.
    operator.applied_by(LAST_NAME, &change).await;
    let lost = way.lost();
    eventually("what it did is lost", async || way.lost() >= lost + TWO_REPORTS).await;
    let receipt = operator.receipt(&change).await;
    let told = |line: Option<&NodeReceipt>| line.is_some_and(|line| line.outcome.is_some());
    assert!(!told(line(&receipt, LAST_NAME)), "{receipt:?}");
    way.sever();
    is_told_once(&operator, &change).await;
    // What was told before a session broke is not told again.
    far.way(0).sever();
    far.fleet.settle().await;
    let next = operator.begin_purge(&ids[1..]).await;
    is_told_once(&operator, &next).await;
    is_told_once(&operator, &change).await;
}

#[tokio::test]
async fn an_endpoint_that_is_dead_costs_nothing_and_is_taken_when_it_comes_up() {
    let (grpc, admin) = quiet_ports();
    let way = Relay::bind().await.unwrap();
    let (dead, alive) = (format!("http://{}", way.address()), format!("http://127.0.0.1:{grpc}"));
    let mut fleet = Fleet::with(|topology| {
        topology.control_plane = true;
        topology.control_ports = Some((grpc, admin));
        topology.edge.control.endpoints = vec![dead.clone(), alive.clone()];
    })
    .await;
    let operator = fleet.operator();
    fleet.settle().await;
    one_session_each(&fleet, &alive).await;
    let ids = fleet.held_everywhere(0..3).await;
    is_told_once(&operator, &operator.begin_purge(&ids[..1]).await).await;

    // It is the same control plane, which has one session with a node: the later one.
    way.lead_to(fleet.cluster.control_plane().unwrap().grpc);
    one_session_each(&fleet, &dead).await;
    operator.sees(EDGES).await;
    is_told_once(&operator, &operator.begin_purge(&ids[1..2]).await).await;

    fleet.stop_control_plane().await;
    for edge in 0..EDGES {
        eventually("the session is over", async || sessions(&fleet, edge, "").await == 0.0).await;
    }
    fleet.start_control_plane().await;
    fleet.settle().await;
    one_session_each(&fleet, "").await;
    is_told_once(&operator, &operator.begin_purge(&ids[2..]).await).await;
}

#[tokio::test]
async fn a_name_leads_to_all_of_its_addresses_and_is_looked_up_again() {
    let (grpc, admin) = quiet_ports();
    let at = |last| SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, last)), grpc);
    let others = [Relay::bind_at(at(2)).await.unwrap(), Relay::bind_at(at(3)).await.unwrap()];
    let dns = NameServer::start().await;
    dns.name("control.test", &["127.0.0.1"]);
    let endpoint = format!("http://control.test:{grpc}");
    let mut fleet = Fleet::with(|topology| {
        topology.control_plane = true;
        topology.control_ports = Some((grpc, admin));
        topology.edge.control.endpoints = vec![endpoint.clone()];
        topology.edge.control.start_grace = Span::secs(60);
        topology.edge.dns.servers = vec![dns.address()];
    })
    .await;
    let operator = fleet.operator();
    fleet.settle().await;
    one_session_each(&fleet, &endpoint).await;
    assert!(others.iter().all(|other| other.clients() == 0));

    // The control plane moves, and stands behind two addresses.
    dns.name("control.test", &["127.0.0.2", "127.0.0.3"]);
    fleet.stop_control_plane().await;
    for other in &others {
        eventually("every edge tries it", async || other.clients() >= EDGES).await;
    }
    fleet.start_control_plane().await;
    others.iter().for_each(|other| other.lead_to(at(1)));
    fleet.settle().await;
    one_session_each(&fleet, &endpoint).await;
    let ids = fleet.held_everywhere(0..1).await;
    is_told_once(&operator, &operator.begin_purge(&ids).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn timed_a_block_reaches_every_edge_soon_after_the_control_plane_moves() {
    let (grpc, admin) = quiet_ports();
    let at = |last| SocketAddr::new(IpAddr::V4(Ipv4Addr::new(127, 0, 0, last)), grpc);
    let [old, new] = [Relay::bind_at(at(2)).await.unwrap(), Relay::bind_at(at(3)).await.unwrap()];
    old.lead_to(at(1));
    new.lead_to(at(1));
    let dns = NameServer::start().await;
    dns.set_ttl(30);
    dns.name("control.test", &["127.0.0.2"]);
    let far = Far::start(Weather::fine(), 1, |topology| {
        topology.control_ports = Some((grpc, admin));
        topology.control_ways.clear();
        topology.edge.control.endpoints = vec![format!("http://control.test:{grpc}")];
        topology.edge.dns.servers = vec![dns.address()];
    })
    .await;
    let (fleet, operator) = (&far.fleet, far.fleet.operator());
    let ids = fleet.held_everywhere(0..1).await;

    // The old address drops TCP and gossip silently, and the name does not exist for a while.
    old.cut();
    far.wan.isolate(&[CONTROL_PLANE]);
    dns.remove("control.test");
    let before = dns.questions();
    eventually("edges receive NXDOMAIN", async || dns.questions() >= before + 2 * EDGES).await;

    dns.name("control.test", &["127.0.0.3"]);
    let moved = Instant::now();
    let change = operator.begin_block(&ids).await;
    eventually("every edge applies it", async || operator.receipt(&change).await.complete).await;
    // It takes about 2 s. The limit is the documented one.
    timed::assert_within(moved.elapsed(), Duration::from_secs(5));
    for edge in 0..EDGES {
        let reply = fleet.client.get(&fleet.edge(edge, &format!("/cdn/{}", ids[0]))).await;
        assert_eq!(reply.status, StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS);
    }
}
