//! Figures are what viewers took, request by request, whatever was killed or restarted meanwhile.

use std::{
    collections::BTreeMap,
    path::Path,
    process::Command,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use http::{Method, StatusCode};
use http_body_util::BodyExt as _;
use serde_json::{Value, json};
use wcdn_dev::{ProcessCluster, Topology, apart::ProcessInfo};
use wcdn_proto::parse_time_ms;
use wcdn_tests::{bytes, client::Client, eventually, operator::Operator};

use crate::{
    apart::{again, kill, store},
    names::{assert_leads, assert_refused, changed, filled, signed_urls::link},
    uploads::{self, Uploader},
};

/// Requests and bytes, by the questions that are answered with them.
type Taken = BTreeMap<String, (u64, u64)>;

/// What is asked for everything.
const ALL: &str = "format=json";

/// Somebody who asks every edge, and counts.
struct Viewer<'a> {
    apart: &'a ProcessCluster,
    key: String,
    /// Each with the questions that it counts for; none if there is nothing.
    paths: Vec<(String, Vec<String>)>,
    taken: Taken,
}

impl Viewer<'_> {
    /// Asks for everything with a key and without, the second edge twice and the third three times.
    async fn ask(&mut self) {
        let client = Client::default();
        for (times, edge) in (1..).zip(self.apart.edges()) {
            for (path, of) in &self.paths {
                for key in ["", self.key.as_str()].repeat(times) {
                    let url = format!("{}{path}", edge.url);
                    let asking = client.request(Method::GET, &url);
                    let reply = match key {
                        "" => asking.send().await,
                        key => asking.header("x-api-key", key).send().await,
                    };
                    assert_eq!(reply.status == StatusCode::OK, !of.is_empty(), "{reply:?}");
                    let mut questions = of.clone();
                    questions.extend([ALL.to_owned(), format!("region={}", edge.region)]);
                    questions.extend((!key.is_empty()).then(|| "key=viewer".to_owned()));
                    for question in questions {
                        let (requests, bytes) = self.taken.entry(question).or_default();
                        *requests += 1;
                        *bytes += reply.body.len() as u64;
                    }
                }
            }
        }
    }

    /// Waits until every edge has told of all that was taken by now; fails unless that is what it was.
    async fn agrees_with(&self, owner: &Uploader) {
        // An edge may count a response a moment after its last byte has come.
        let end = SystemTime::now() + Duration::from_secs(1);
        let end_ms = end.duration_since(UNIX_EPOCH).unwrap().as_millis();
        eventually("every edge has told", async || {
            let told = self.told(owner).await;
            let all = traffic(owner, ALL).await;
            let until_ms = parse_time_ms(all["completeUntil"].as_str().unwrap()).unwrap();
            told.values().all(|(requests, _)| *requests > 0) && u128::from(until_ms) >= end_ms
        })
        .await;
        assert_eq!(self.told(owner).await, self.taken);
    }

    async fn told(&self, owner: &Uploader) -> Taken {
        let mut told = Taken::new();
        for question in self.taken.keys() {
            let traffic = traffic(owner, question).await;
            let figure = |name: &str| traffic["total"][name].as_u64().unwrap();
            told.insert(question.clone(), (figure("requests"), figure("bytes")));
        }
        told
    }
}

async fn traffic(owner: &Uploader, question: &str) -> Value {
    let path = format!("/analytics/traffic?{question}");
    let reply = owner.ask(Method::GET, &path, "text/plain", "").await;
    assert_eq!(reply.status, StatusCode::OK, "{question}: {reply:?}");
    reply.json()
}

/// Has the process of a part end in order, and waits until it is gone with its ports.
async fn end(run: &ProcessInfo) {
    let status = Command::new("kill").args(["-TERM", &run.pid.to_string()]).status();
    assert!(status.unwrap().success());
    let process = format!("/proc/{}", run.pid);
    eventually("the process has ended", || async { !Path::new(&process).exists() }).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn analytics_stay_exact_across_a_control_plane_kill_and_an_edge_restart() {
    let data = tempfile::tempdir().unwrap();
    let mut topology = Topology::for_tests();
    topology.control_plane = true;
    topology.data = Some(data.path().to_owned());
    let apart = ProcessCluster::start(&topology).await.unwrap();
    let control_plane = apart.control_plane();
    let operator = Operator::new(control_plane.grpc, &control_plane.key);
    operator.sees(3).await;
    let owner = Uploader {
        client: Client::default(),
        api: format!("http://{}/api/v1", control_plane.http),
        key: control_plane.key.clone(),
    };
    owner.has_vault(json!({"name": "photos"})).await;
    let file = owner.upload_to("photos", "cat", &bytes(1, 5_000)).await;
    let file = owner.sees(&file, "certified", 3).await;
    let (photo, blob) = (file["blobId"].as_str().unwrap(), store(&apart, bytes(2, 3_000)).await);
    let of_photo = vec!["vault=photos".to_owned(), format!("content={photo}")];
    let paths = vec![
        (format!("/cdn/{photo}"), of_photo),
        (format!("/cdn/{blob}"), vec![format!("content={blob}")]),
        ("/cdn/nonsense".to_owned(), Vec::new()),
    ];
    let key = operator.create_key("viewer", 0).await;
    let mut viewer = Viewer { apart: &apart, key, paths, taken: Taken::new() };
    viewer.ask().await;
    viewer.agrees_with(&owner).await;

    viewer.ask().await;
    kill(&control_plane.run).await;
    viewer.ask().await;
    let admin = format!("http://{}", control_plane.admin);
    let _control_plane = again(&control_plane.run, &admin).await;
    operator.sees(3).await;

    viewer.ask().await;
    let edge = &apart.edges()[2];
    end(&edge.run).await;
    let _edge = again(&edge.run, &edge.admin_url).await;
    operator.sees(3).await;
    // By then it knows the key, too.
    operator.barrier().await;
    viewer.ask().await;
    viewer.agrees_with(&owner).await;
    apart.stop().await;
}

/// What was asked for most by names: of all, or as a query says.
async fn by_names(owner: &Uploader, query: &str) -> Vec<(String, u64, u64)> {
    let path = format!("/analytics/top?kind=name{query}");
    let top = owner.ask(Method::GET, &path, "text/plain", "").await.json();
    let line = |it: &Value| {
        let name = it["name"].as_str().unwrap().to_owned();
        (name, it["requests"].as_u64().unwrap(), it["bytes"].as_u64().unwrap())
    };
    top["items"].as_array().unwrap().iter().map(line).collect()
}

#[tokio::test]
async fn files_are_counted_by_the_names_that_they_are_asked_for_by() {
    let (fleet, owner) = uploads::fleet(|_| {}).await;
    owner.has_vault(json!({"name": "notes"})).await;
    owner.has_vault(json!({"name": "www", "site": true})).await;
    let there = filled(&fleet, &owner, "notes", &[("trip/day 1.txt", "sunny")]).await;
    let page = filled(&fleet, &owner, "www", &[("index.html", "<h1>Welcome</h1>")]).await;
    let by_link = link(&owner, json!({"vault": "notes", "path": "trip/day 1.txt"})).await;
    let by_id = format!("/cdn/{}", there[0]["blobId"].as_str().unwrap());
    for (path, content) in [
        ("/cdn/n/notes/trip/day%201.txt", "sunny"),
        ("/cdn/n/notes/trip/day%201.txt?version=1", "sunny"),
        (&by_link, "sunny"),
        (&by_id, "sunny"),
        ("/cdn/n/www/", "<h1>Welcome</h1>"),
    ] {
        assert_leads(&fleet, path, content).await;
    }
    assert_refused(&fleet, "/cdn/n/notes/trip/day%202.txt", "NAME_NOT_FOUND").await;
    // Each edge served the first file four times, once by its ID, and the other file once.
    let taken = |name: &str, requests, bytes| (name.to_owned(), requests, bytes);
    let all = [taken("notes/trip/day 1.txt", 12, 60), taken("www/index.html", 3, 48)];
    eventually("every edge has told", async || {
        by_names(&owner, "").await.iter().map(|(_, requests, _)| requests).sum::<u64>() >= 15
    })
    .await;
    assert_eq!(by_names(&owner, "").await, all);
    assert_eq!(by_names(&owner, "&vault=www").await, all[1..]);
    let region = &fleet.cluster.edges()[0].region;
    let of_region = by_names(&owner, &format!("&region={region}&by=bytes")).await;
    assert_eq!(of_region, [taken("notes/trip/day 1.txt", 4, 20), taken("www/index.html", 1, 16)]);

    let file = format!("/files/{}", page[0]["id"].as_str().unwrap());
    changed(&fleet, &owner, (Method::PATCH, &file), &json!({"name": "welcome.html"})).await;
    assert_eq!(by_names(&owner, "&vault=www").await, [taken("www/welcome.html", 3, 48)]);
    changed(&fleet, &owner, (Method::DELETE, &file), &Value::Null).await;
    assert_eq!(by_names(&owner, "").await, all[..1]);
}

#[tokio::test]
async fn a_transfer_whose_source_fails_counts_once_and_lists_its_path() {
    let (fleet, owner) = uploads::fleet(|it| {
        it.regions = 1;
        it.control.uploads.serve_pending = false;
    })
    .await;
    owner.has_vault(json!({"name": "films"})).await;
    let file = owner.upload_to("films", "a.bin", &bytes(3, 2_500_000)).await;
    let file = owner.sees(&file, "certified", 1).await;
    fleet.operator().purge(&[file["blobId"].as_str().unwrap()]).await;

    // The edge detects the corruption only at the end, which is held until the response has started.
    fleet.fault_all(json!({"corrupt": true, "hold_at": 2_000_000})).await;
    let url = fleet.edge(0, "/cdn/n/films/a.bin");
    let (status, _, body) = fleet.client.request(Method::GET, &url).open().await.unwrap();
    assert_eq!(status, StatusCode::OK);
    fleet.fault_all(json!({"corrupt": true})).await;
    assert!(body.collect().await.is_err(), "the response is aborted");
    assert_eq!(fleet.metric("wcdn_failed_transfers_total", "").await, 1.0);

    eventually("the failure is reported", async || {
        let path = "/analytics/top?kind=failure&vault=films";
        let top = owner.ask(Method::GET, path, "text/plain", "").await.json();
        top["items"][0]["name"] == "200 films/a.bin"
            && traffic(&owner, ALL).await["total"]["failedTransfers"] == 1
    })
    .await;
    let report = traffic(&owner, ALL).await;
    assert_eq!(report["total"]["requests"], 1);
    assert_eq!(report["total"]["serverErrors"], 0);
}
