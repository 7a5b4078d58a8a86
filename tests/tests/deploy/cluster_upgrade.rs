//! A region of the chart that is upgraded while viewers ask it.

use std::{env, path::Path, time::Duration};

use http::{HeaderMap, Method, StatusCode};
use http_body_util::BodyExt as _;
use tokio::{
    task::{JoinSet, block_in_place},
    time::{interval, timeout},
};
use tokio_util::sync::CancellationToken;
use wcdn_proto::BlobId;
use wcdn_tests::{
    bytes,
    client::Client,
    helm::file,
    lab::{Lab, Regions, programs},
};

/// Number of viewers of each kind.
const VIEWERS: usize = 2;

/// Time between a viewer's requests under light load. It is far below the drain delay, so each viewer sees each drain.
const PACE: Duration = Duration::from_millis(100);

/// Bytes of the blob that they ask for.
const SIZE: usize = 40_000;

/// Whoever waits longer sits before a pod that is gone.
const PATIENCE: Duration = Duration::from_secs(20);

/// What viewers do with their connections.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Viewer {
    /// Each request has one of its own.
    Fleeting,
    /// HTTP/1.1, kept until an answer says that it was the last.
    Kept,
    /// HTTP/2, kept until GOAWAY.
    Http2,
}

/// What became of a viewer's requests.
#[derive(Debug, Default)]
struct Tally {
    answered: usize,
    /// Answers that said `Connection: close`.
    last_ones: usize,
    failed: Option<String>,
}

/// Sends requests until the end, or until one fails. Without a pace, each request follows the previous one immediately.
async fn ask(viewer: Viewer, url: String, pace: Option<Duration>, end: CancellationToken) -> Tally {
    let client = if viewer == Viewer::Http2 { Client::http2() } else { Client::default() };
    let mut tally = Tally::default();
    let mut ticks = pace.map(interval);
    while !end.is_cancelled() && tally.failed.is_none() {
        if let Some(ticks) = &mut ticks {
            ticks.tick().await;
        }
        let fetching = timeout(PATIENCE, fetch(&client, viewer, &url));
        match fetching.await.unwrap_or_else(|_| Err("no answer".to_owned())) {
            Ok(headers) => {
                let is_last = headers.get("connection").is_some_and(|value| value == "close");
                tally.answered += 1;
                tally.last_ones += usize::from(is_last);
            }
            Err(why) => tally.failed = Some(format!("{viewer:?}, {}: {why}", tally.answered)),
        }
    }
    tally
}

/// The headers of a whole answer, or what was wrong with it.
async fn fetch(client: &Client, viewer: Viewer, url: &str) -> Result<HeaderMap, String> {
    let mut asking = client.request(Method::GET, url);
    if viewer == Viewer::Fleeting {
        asking = asking.header("connection", "close");
    }
    let mut opened = asking.open().await;
    // A request can cross a graceful GOAWAY. It was then not processed, and browsers send it on a new connection (RFC 9113 §8.7),
    // but hyper's client does not.
    if opened
        .as_ref()
        .is_err_and(|error| format!("{error:?}").contains(r#"GoAway(b"", NO_ERROR, Remote)"#))
    {
        opened = client.request(Method::GET, url).open().await;
    }
    let (status, headers, body) = opened.map_err(|error| format!("{error:?}"))?;
    let body = body.collect().await.map_err(|error| format!("{error:?}"))?.to_bytes();
    match status == StatusCode::OK && body.len() == SIZE {
        true => Ok(headers),
        false => Err(format!("{status} with {} bytes", body.len())),
    }
}

/// Changes a region while viewers ask its edges for a blob. Each request is answered, whatever its connection.
async fn under_load(lab: &Lab, region: &str, id: &BlobId, pace: Option<Duration>, change: &[&str]) {
    let edges = lab.door(&format!("{region}/viewers"), "wcdn-edge:http");
    let (url, end) = (format!("http://{edges}/cdn/{id}"), CancellationToken::new());
    let viewers = [Viewer::Fleeting, Viewer::Kept, Viewer::Http2].map(|viewer| {
        let asking = (0..VIEWERS).map(|_| ask(viewer, url.clone(), pace, end.clone()));
        (viewer, asking.collect::<JoinSet<_>>())
    });
    block_in_place(|| lab.run(change));
    end.cancel();
    for (viewer, asking) in viewers {
        let tallies = asking.join_all().await;
        let failed: Vec<_> = tallies.iter().filter_map(|tally| tally.failed.as_ref()).collect();
        assert!(failed.is_empty(), "{region}: {failed:#?}");
        let answered: usize = tallies.iter().map(|tally| tally.answered).sum();
        assert!(answered > 100, "{viewer:?}: {answered} requests are no load");
        println!("{region}: {viewer:?}: {answered} requests, none failed");
        if viewer == Viewer::Kept {
            // Whoever stays meets a pod that is replaced, and is told so by one answer.
            let were_told = tallies.iter().all(|tally| tally.last_ones > 0);
            let last_ones: usize = tallies.iter().map(|tally| tally.last_ones).sum();
            assert!(were_told && last_ones < answered / 10, "{tallies:?}");
        }
    }
}

/// What tells a pod from the one before.
fn revisions(lab: &Lab) -> [String; 2] {
    let status = lab.status();
    ["us-west/wcdn-edge-0", "us-west/wcdn-edge-1"]
        .map(|pod| status["machines"][pod]["revision"].as_str().unwrap().to_owned())
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn no_request_fails_while_the_pods_of_a_region_are_replaced() {
    replace_pods(Some(PACE)).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn extended_no_request_fails_while_pods_are_replaced_under_full_load() {
    replace_pods(None).await;
}

async fn replace_pods(pace: Option<Duration>) {
    let regions = Regions::new(&["us-west"], &file("wcdn"));
    let lab = Lab::of(&regions, &programs());
    let before = revisions(&lab);
    let next = regions.render("us-west", &file("wcdn"), &["--set", "image.tag=next"]);
    let id = lab.store(bytes(1, SIZE)).await;
    under_load(&lab, "us-west", &id, pace, &["apply", "--manifests", &next]).await;
    let after = revisions(&lab);
    assert!(before[0] != after[0] && after[0] == after[1], "{before:?}, {after:?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "it needs the programs of an older commit: make upgrade FROM=COMMIT"]
async fn no_request_fails_while_an_older_version_is_replaced() {
    let older = env::var("WCDN_OLDER")
        .expect("make upgrade sets it: a folder with programs, and the chart");
    let chart = Path::new(&older).join("source/helm/wcdn");
    let chart = if chart.exists() { chart } else { file("wcdn") };
    let names = ["us-west", "eu-west", "asia-pacific"];
    let regions = Regions::new(&names, &chart);
    let lab = Lab::of(&regions, &format!("{older}/programs"));
    let id = lab.store(bytes(1, SIZE)).await;
    for region in names {
        let next = regions.render(region, &file("wcdn"), &[]);
        let apply = ["apply", "--programs", &programs(), "--manifests", &next];
        under_load(&lab, region, &id, None, &apply).await;
    }
}
