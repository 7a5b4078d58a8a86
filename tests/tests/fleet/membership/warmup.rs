//! A node that joins a busy region takes viewers once it has what they ask for.

use std::time::Duration;

use http::{Method, StatusCode};
use serde_json::json;
use tokio::time::interval;
use wcdn_proto::{
    BlobId,
    pb::edge::v1::{Live, Report},
};
use wcdn_tests::{Fleet, bytes, eventually, forged::ForgedNode, program::EdgeProcess};

use crate::uploads::{Uploader, fleet};

const REGION: &str = "us-west";

/// Blobs that everybody wants, and those that somebody wanted once.
const HOT: u64 = 110;
const ALL: u64 = 140;

/// Has viewers of a region ask for blobs, and waits until it is known what they ask for most.
async fn busy(fleet: &Fleet, uploader: &Uploader) -> Vec<BlobId> {
    let mut ids = Vec::new();
    for seed in 0..ALL {
        let id = fleet.store(bytes(seed, 2_000)).await;
        for _ in 0..if seed < HOT { 3 } else { 1 } {
            let reply = fleet.get(&format!("/cdn/{id}")).await;
            assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
        }
        ids.push(id);
    }
    let path = format!("/analytics/top?kind=content&region={REGION}&limit=1000");
    eventually("edges have told what was taken", || async {
        let top = uploader.ask(Method::GET, &path, "text/plain", "").await.json();
        let items = top["items"].as_array().unwrap();
        let taken = items.iter().filter_map(|item| item["requests"].as_u64());
        taken.sum::<u64>() == 3 * HOT + (ALL - HOT)
    })
    .await;
    ids.truncate(HOT as usize);
    ids
}

/// Does this while a node of the region runs that has done so for an hour, and lacks nothing.
async fn beside_an_old_one<T>(fleet: &Fleet, doing: impl Future<Output = T>) -> T {
    let operator = fleet.operator();
    // There is something that it lacks at first.
    operator.barrier().await;
    let (live, grpc) = (fleet.cluster.edges().len(), fleet.cluster.control_plane().unwrap().grpc);
    let key = fleet.cluster.edges()[0].node().config().cluster.key_file.clone().unwrap();
    let node = ForgedNode::join(grpc, &key, "old", REGION).await;
    let telling = async {
        let (mut second, hour) = (interval(Duration::from_secs(1)), 3_600);
        for uptime_s in hour..=u64::MAX {
            second.tick().await;
            // By the time at which it is live, it has told twice for how long it runs.
            let is_telling = uptime_s < hour + 2;
            let applied = if is_telling { None } else { Some(operator.head().await) };
            let live = Some(Live { uptime_s, ..Live::default() });
            node.report(Report { applied, live, ..Report::default() }).await;
        }
    };
    let doing = async {
        operator.sees(live + 1).await;
        doing.await
    };
    tokio::select! {
        done = doing => done,
        () = telling => unreachable!("hours do not end"),
    }
}

#[tokio::test]
async fn the_first_viewers_of_a_node_that_joins_get_hits() {
    let data = tempfile::tempdir().unwrap();
    let kept = |topology: &mut wcdn_dev::Topology| {
        topology.data = Some(data.path().to_owned());
        topology.regions = 1;
        topology.control.healing.warm = true;
    };
    let (fleet, uploader) = fleet(kept).await;
    let hot = busy(&fleet, &uploader).await;
    let joining = EdgeProcess::of(&fleet, data.path(), "new", |config| {
        config.node.region = REGION.parse().unwrap();
    });
    // This returns once balancers would send it viewers.
    let new = Box::pin(beside_an_old_one(&fleet, joining)).await;
    fleet.fault_all(json!({"refuse": true})).await;
    for id in hot {
        let reply = fleet.client.get(&format!("{}/cdn/{id}", new.url)).await;
        assert_eq!((reply.status, reply.header("x-cache")), (StatusCode::OK, "HIT"));
    }
    let path = "/audit?action=node.cordon";
    let cordoned = uploader.ask(Method::GET, path, "text/plain", "").await.json();
    assert_eq!(cordoned["items"][0]["target"], "new", "it was held back: {cordoned}");
}
