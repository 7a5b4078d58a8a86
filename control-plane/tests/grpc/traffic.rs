//! What edges tell of their viewers, and who is told of it.

use std::time::{SystemTime, UNIX_EPOCH};

use futures_util::future::join_all;
use tonic::{Code, Status, transport::Channel};
use wcdn_proto::pb::{
    admin::v1::{
        GetTrafficRequest, GetTrafficResponse, WatchTrafficRequest,
        analytics_service_client::AnalyticsServiceClient,
    },
    edge::v1::{
        ContentTraffic, Live, NameTraffic, Report, ReportTrafficRequest, SourceTraffic, Traffic,
    },
};

use crate::{
    replicas::{server, two},
    stage::{Stage, next, reason},
};

const DAY_MS: u64 = 86_400_000;

fn now_ms() -> u64 {
    u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap()
}

/// A record of ten requests, of which four were hits.
fn record(number: u64, from_ms: u64) -> Traffic {
    let source = |source: &str, responses: &[u64]| SourceTraffic {
        source: source.to_owned(),
        responses: responses.to_vec(),
    };
    Traffic {
        number,
        from_ms,
        until_ms: from_ms + 1_000,
        sources: vec![source("memory", &[3, 1]), source("walrus", &[4, 0, 1, 1])],
        bytes: 5_000,
        head_classes: vec![7],
        heads: vec![10],
        contents: vec![ContentTraffic {
            content: vec![7_u8; 32].into(),
            requests: 10,
            vault: String::new(),
            bytes: 5_000,
        }],
        ..Traffic::default()
    }
}

async fn tell(stage: &Stage, node: &str, records: Vec<Traffic>) -> Result<u64, Status> {
    let (node, region) = (node.to_owned(), "eu-west".to_owned());
    let request = ReportTrafficRequest { node, region, series: u64::MAX, records };
    let mut edge = stage.edge.clone();
    Ok(edge.report_traffic(stage.as_edge(request)).await?.into_inner().number)
}

fn analytics(stage: &Stage) -> AnalyticsServiceClient<Channel> {
    AnalyticsServiceClient::new(stage.channel())
}

async fn traffic(stage: &Stage) -> GetTrafficResponse {
    let asked = analytics(stage).get_traffic(stage.keyed(GetTrafficRequest::default())).await;
    asked.unwrap().into_inner()
}

#[tokio::test]
async fn duplicate_reports_count_once_and_metrics_show_completeness() {
    let mut stage = Stage::begin().await;
    let (_edge, now) = (stage.edge_named("a", None).await, now_ms());
    assert_eq!(tell(&stage, "a", vec![record(1, now - 5_000)]).await.unwrap(), 1);
    let both = vec![record(1, now - 5_000), record(2, now - 4_000)];
    assert_eq!(tell(&stage, "a", both).await.unwrap(), 2);
    let told = traffic(&stage).await;
    let total = told.total.unwrap();
    assert_eq!((total.requests, total.memory_hits, total.misses), (20, 8, 12));
    assert_eq!((total.redirects, total.client_errors, total.server_errors), (2, 2, 2));
    assert_eq!((total.bytes, total.p99_us), (10_000, 7));
    assert_eq!(told.complete_until_ms, now - 3_000);
    assert_eq!(told.step_ms, 3_600_000);
    let points = told.points.iter().map(|point| point.figures.as_ref().unwrap().requests);
    assert_eq!(points.sum::<u64>(), 20);
}

#[tokio::test]
async fn record_sent_to_two_control_planes_counts_once() {
    let server = server().await;
    let (first, second) = two(&server.url("postgres")).await;
    let now = now_ms();
    let telling = (0..12).map(|n| {
        let stage = if n % 2 == 0 { &first } else { &second };
        let node = if n % 3 == 0 { "a" } else { "b" };
        tell(stage, node, (1..=5).map(|number| record(number, now)).collect())
    });
    for number in join_all(telling).await {
        assert_eq!(number.unwrap(), 5);
    }
    for stage in [&first, &second] {
        assert_eq!(traffic(stage).await.total.unwrap().requests, 100);
    }
}

#[tokio::test]
async fn invalid_reports_are_rejected_and_clock_skew_loses_no_traffic() {
    let stage = Stage::begin().await;
    let now = now_ms();
    let content =
        |bytes: usize| ContentTraffic { content: vec![7_u8; bytes].into(), ..Default::default() };
    let name = NameTraffic { file: "a/b.txt".to_owned(), requests: 1, bytes: 1 };
    for (wrong, told) in [
        (vec![record(2, now), record(1, now)], "records[1].number is 1, after 2"),
        (vec![record(0, now)], "records[0].number is 0"),
        (vec![Traffic { bytes: u64::MAX, ..record(1, now) }], "records[0].bytes has a count"),
        (vec![Traffic { contents: vec![content(5)], ..record(1, now) }], "records[0].contents"),
        (vec![Traffic { names: vec![name], ..record(1, now) }], "records[0].names has"),
        ((1..=65).map(|number| record(number, now)).collect(), "records has 65 entries"),
    ] {
        let refused = tell(&stage, "a", wrong).await.unwrap_err();
        assert_eq!(
            (refused.code(), reason(&refused)),
            (Code::InvalidArgument, "INVALID_REQUEST".into())
        );
        assert!(refused.message().contains(told), "{refused:?}");
    }
    // Nobody can tell these apart any more.
    let others = Traffic { contents: vec![content(0)], ..record(1, now) };
    assert_eq!(tell(&stage, "b", vec![others]).await.unwrap(), 1);
    let off = vec![record(1, now + DAY_MS), record(2, now - 365 * DAY_MS), record(3, 0)];
    assert_eq!(tell(&stage, "c", off).await.unwrap(), 3);
    assert_eq!(traffic(&stage).await.total.unwrap().requests, 40);
    let request = ReportTrafficRequest::default();
    let refused = stage.edge.clone().report_traffic(stage.keyed(request)).await.unwrap_err();
    assert_eq!(reason(&refused), "EDGE_UNKNOWN");
}

#[tokio::test]
async fn watcher_receives_edge_traffic_every_second() {
    let mut stage = Stage::begin().await;
    let edge = stage.edge_named("a", None).await;
    assert!(edge.welcome.wants_live);
    let request = stage.keyed(WatchTrafficRequest {});
    let mut watch = analytics(&stage).watch_traffic(request).await.unwrap().into_inner();
    let mut done = Live { requests: 1_000, cpu: 250, uptime_s: 60, ..Live::default() };
    loop {
        edge.send(Report { live: Some(done.clone()), ..Report::default() }).await;
        (done.requests, done.uptime_s) = (done.requests + 30, done.uptime_s + 1);
        let second = next(&mut watch).await.unwrap();
        let [node] = &second.nodes[..] else { continue };
        assert_eq!((node.node.as_str(), node.region.as_str()), ("a", "eu-west"));
        assert_eq!(node.load.as_ref().unwrap().cpu, 250);
        assert_eq!(second.total.unwrap().requests, 30);
        break;
    }
}
