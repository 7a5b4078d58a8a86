//! API keys at the edge: whom they stand for, how much that may take, and when it is over.

#[path = "keys/cli.rs"]
mod cli;

use std::sync::Arc;

use futures_util::future::join_all;
use http::{Method, StatusCode};
use parking_lot::Mutex;
use serde_json::Value;
use wcdn_dev::Topology;
use wcdn_node::config::OriginSpec;
use wcdn_proto::Span;
use wcdn_tests::{
    Fleet, bytes,
    client::Reply,
    eventually,
    operator::Operator,
    relay::Relay,
    script::{self, ScriptedOrigin},
};
use wcdn_walrus::blob_id;

const EDGES: usize = 3;

/// What an edge gives every key, and what it gives an address: hardly anything, a second.
const PER_KEY: u32 = 50;
const PER_ADDRESS: u32 = 1;

fn by_key(topology: &mut Topology) {
    topology.control_plane = true;
    let limits = &mut topology.edge.limits;
    limits.requests_per_minute_per_key = PER_KEY;
    limits.requests_per_second_per_client = PER_ADDRESS;
}

async fn start() -> (Fleet, Operator) {
    let fleet = Fleet::with(by_key).await;
    let operator = fleet.operator();
    (fleet, operator)
}

/// Asks an edge with a key, or without one.
async fn ask(fleet: &Fleet, edge: usize, path: &str, header: Option<(&str, &str)>) -> Reply {
    let url = fleet.edge(edge, path);
    let asking = fleet.client.request(Method::GET, &url);
    match header {
        Some((name, value)) => asking.header(name, value).send().await,
        None => asking.send().await,
    }
}

/// How many of so many requests at once are answered, and what the others are told.
async fn burst(
    fleet: &Fleet,
    edge: usize,
    header: Option<(&str, &str)>,
    count: usize,
) -> (usize, Vec<String>) {
    let replies = join_all((0..count).map(|_| ask(fleet, edge, "/status", header))).await;
    let (good, refused): (Vec<_>, Vec<_>) =
        replies.iter().partition(|reply| reply.status == StatusCode::OK);
    let told = |reply: &&Reply| {
        assert_eq!(
            (reply.status, reply.code().as_str()),
            (StatusCode::TOO_MANY_REQUESTS, "RATE_LIMITED")
        );
        assert_ne!(reply.header("retry-after"), "");
        reply.json()["error"]["message"].as_str().unwrap().to_owned()
    };
    (good.len(), refused.iter().map(told).collect())
}

/// Asks until it is refused; by what it is told, as whom.
async fn limited_as(fleet: &Fleet, edge: usize, key: &str) -> &'static str {
    let (_, told) = burst(fleet, edge, Some(("x-api-key", key)), 30).await;
    match &told.first().expect("somebody who asks so often is refused")[..] {
        "rate limit exceeded: too many requests with this API key" => "key",
        "rate limit exceeded: too many requests from this IP address" => "address",
        other => panic!("{other}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_is_limited_at_its_own_rate_and_no_other_key_by_it() {
    let (fleet, operator) = start().await;
    let slow = operator.create_key("slow", 3).await;
    let other = operator.create_key("other", 0).await;
    let shown = ("x-api-key", slow.as_str());
    let (good, told) = burst(&fleet, 0, Some(shown), 10).await;
    assert_eq!((good, told.len()), (3, 7));
    assert!(
        told.iter().all(|told| told == "rate limit exceeded: too many requests with this API key"),
        "{told:?}"
    );
    let bearer = format!("Bearer {slow}");
    assert_eq!(burst(&fleet, 0, Some(("authorization", &bearer)), 1).await.0, 0, "it is the same");
    assert_eq!(fleet.metric("wcdn_shed_total", "requests_per_key").await, 8.0);
    // Nor does the address pay for it.
    let (good, _) = burst(&fleet, 0, Some(("x-api-key", &other)), 40).await;
    assert_eq!(good, 40);
    assert!(burst(&fleet, 0, None, 1).await.0 == 1, "and an address has what it had");
    assert_eq!(burst(&fleet, 1, Some(shown), 10).await.0, 3, "each edge counts for itself");

    operator.complete(&operator.revoke_key("slow").await).await;
    for edge in 0..EDGES {
        assert_eq!(limited_as(&fleet, edge, &slow).await, "address");
    }
    assert_eq!(burst(&fleet, 0, Some(("x-api-key", &other)), 1).await.0, 1);
}

#[tokio::test]
async fn a_key_that_is_none_is_as_good_as_no_key() {
    let (fleet, operator) = start().await;
    let key = operator.create_key("good", 0).await;
    let mut damaged = key.clone();
    damaged.pop();
    let long = "k".repeat(4_000);
    for (name, value) in [
        ("x-api-key", &damaged[..]),
        ("x-api-key", "nonsense"),
        ("x-api-key", ""),
        ("x-api-key", &long),
        ("authorization", "Basic dXNlcjpwYXNz"),
        ("authorization", "Bearer nonsense"),
    ] {
        let (good, told) = burst(&fleet, 0, Some((name, value)), 30).await;
        assert!(good < 30 && told.iter().all(|told| told.contains("this IP address")), "{value}");
    }
    assert_eq!(limited_as(&fleet, 1, "nonsense").await, "address");
    assert_eq!(burst(&fleet, 1, Some(("x-api-key", &key)), 20).await.0, 20);
}

#[tokio::test]
async fn viewers_with_keys_behind_one_address_have_misses_of_their_own() {
    // The relay holds the first edge's origin requests until it has a target.
    let relay = Relay::bind().await.unwrap();
    let url = format!("http://{}", relay.address());
    let origin = OriginSpec::new("aggregator-1".parse().unwrap(), url.parse().unwrap());
    let fleet = Fleet::single(|topology| {
        topology.origin_ways = vec![vec![origin]];
        topology.edge.fetch.head_timeout = Span::secs(600);
        topology.control_plane = true;
        let limits = &mut topology.edge.limits;
        (limits.requests_per_minute_per_key, limits.fills_per_client) = (1_000, 1);
    })
    .await;
    let operator = fleet.operator();
    let keys = [operator.create_key("one", 0).await, operator.create_key("two", 0).await];
    let mut paths = Vec::new();
    for seed in 0..5 {
        paths.push(format!("/cdn/{}", fleet.store(bytes(seed, 1_000)).await));
    }
    let [one, two] = keys.each_ref().map(|key| Some(("x-api-key", key.as_str())));
    let first = ask(&fleet, 0, &paths[0], None);
    let others = async {
        eventually("it is fetched", || async {
            fleet.metric("wcdn_fills_in_flight", "").await == 1.0
        })
        .await;
        let asked = [(1, None), (2, one), (3, two)];
        let asked = asked.map(|(n, key)| ask(&fleet, 0, &paths[n], key));
        join_all(asked).await
    };
    let release = async {
        eventually("every request has a fill or is rejected", || async {
            let fills = fleet.metric("wcdn_fills_in_flight", "").await;
            fills + fleet.metric("wcdn_shed_total", "").await >= 4.0
        })
        .await;
        relay.lead_to(fleet.aggregator(0).trim_start_matches("http://").parse().unwrap());
    };
    let (first, others, ()) = tokio::join!(first, others, release);
    assert_eq!(first.status, StatusCode::OK);
    let statuses: Vec<_> = others.iter().map(|reply| reply.status.as_u16()).collect();
    assert_eq!(statuses, [429, 200, 200]);
}

#[tokio::test]
async fn a_key_is_neither_passed_on_nor_written_down_nor_part_of_what_is_cached() {
    let body = bytes(77, 5_000);
    let id = blob_id(Topology::for_tests().encoding, std::slice::from_ref(&body)).unwrap();
    let heads = Arc::<Mutex<Vec<String>>>::default();
    let (seen, answer) = (Arc::clone(&heads), script::ok(&body));
    let origin = ScriptedOrigin::start(move |head| {
        seen.lock().push(head.to_owned());
        answer.clone()
    })
    .await;
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("access.log");
    let fleet = Fleet::single(|topology| {
        by_key(topology);
        topology.edge.access_log.to = path.clone();
        let name = "scripted".parse().unwrap();
        topology.edge.origins = vec![OriginSpec::new(name, origin.url().parse().unwrap())];
    })
    .await;
    let operator = fleet.operator();
    let key = operator.create_key("secret", 0).await;
    let bearer = format!("Bearer {key}");
    let path_of_blob = format!("/cdn/{id}");
    let first = ask(&fleet, 0, &path_of_blob, Some(("x-api-key", &key))).await;
    let same = ask(&fleet, 0, &path_of_blob, Some(("authorization", &bearer))).await;
    let without = ask(&fleet, 0, &path_of_blob, None).await;
    let [first, same, without] = [first, same, without].map(|reply| {
        assert_eq!((reply.status, &reply.body), (StatusCode::OK, &body));
        assert_eq!(reply.header("vary"), "");
        reply.header("x-cache").to_owned()
    });
    assert_eq!([first, same, without], ["MISS", "HIT", "HIT"]);
    let url = format!("{}/metrics", fleet.cluster.edges()[0].admin_url);
    let metrics = String::from_utf8_lossy(&fleet.client.get(&url).await.body).into_owned();
    fleet.stop().await;
    let heads = heads.lock().join("\n");
    let log = std::fs::read_to_string(path).unwrap();
    let lines: Vec<Value> = log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert_eq!(lines.iter().filter(|line| line["path"] == path_of_blob).count(), 3);
    // Its id is in its text, and may be shown to operators; what comes after it may not.
    let secret = key.rsplit('_').next().unwrap();
    for told in [&heads, &log, &metrics] {
        assert!(!told.is_empty() && !told.contains(secret), "{told}");
        assert!(!told.to_ascii_lowercase().contains("x-api-key"), "{told}");
    }
    assert!(!heads.to_ascii_lowercase().contains("authorization"), "{heads}");
}

#[tokio::test]
async fn pages_may_send_a_key_only_where_it_counts_for_something() {
    for (per_key, expected) in [(0, false), (10, true)] {
        let fleet = Fleet::single(|topology| {
            topology.edge.limits.requests_per_minute_per_key = per_key;
        })
        .await;
        let asking = fleet.client.request(Method::OPTIONS, &fleet.edge(0, "/status"));
        let allowed = asking.header("origin", "https://app.example").send().await;
        let allowed = allowed.header("access-control-allow-headers").to_owned();
        assert!(allowed.contains("range"), "{allowed}");
        for name in ["x-api-key", "authorization"] {
            assert_eq!(allowed.contains(name), expected, "{allowed}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_key_that_is_ended_is_ended_at_every_edge_and_every_control_plane() {
    let database = wcdn_tests::database::migrated_postgres().await;
    let fleet = Fleet::with(|topology| {
        by_key(topology);
        topology.control_planes = 2;
        topology.control.store.url = Some(database.parse().unwrap());
        // Nodes that share a machine with whoever compiles may be late.
        topology.control.receipts.lease = Span::secs(30);
        topology.control.receipts.lost_after = Span::secs(60);
        topology.edge.cluster.lease = Span::secs(30);
    })
    .await;
    let control_planes = fleet.cluster.control_planes();
    let operators: Vec<_> = control_planes
        .map(|control_plane| Operator::new(control_plane.grpc, &control_plane.key))
        .collect();
    for operator in &operators {
        eventually("the nodes are live", || async {
            operator.nodes().await.iter().filter(|node| node.state == "live").count() == EDGES
        })
        .await;
    }
    let key = operators[0].create_key("leaked", 2).await;
    for edge in 0..EDGES {
        assert_eq!(limited_as(&fleet, edge, &key).await, "key");
    }
    for operator in &operators {
        eventually("it is known", || async { operator.why_refused(&key).await.is_empty() }).await;
    }
    let change = operators[0].revoke_key("leaked").await;
    let place = change.last.unwrap();
    // Whoever says that it is there knows it from then on, without a moment more.
    let receipt = operators[0].complete(&change).await;
    assert_eq!(receipt.nodes.len(), EDGES);
    for edge in 0..EDGES {
        assert_eq!(limited_as(&fleet, edge, &key).await, "address");
    }
    for operator in &operators {
        eventually("its log is there", || async {
            let head = operator.head().await;
            (head.epoch, head.seq) >= (place.epoch, place.seq)
        })
        .await;
        assert_eq!(operator.why_refused(&key).await, "API_KEY_REVOKED");
    }
}
