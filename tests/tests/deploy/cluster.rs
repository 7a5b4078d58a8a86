//! Three regions of the chart without a cluster: the lab does with their manifests what Kubernetes would.

use std::process::Output;

use http::StatusCode;
use serde_json::Value;
use wcdn_proto::BlobId;
use wcdn_tests::{
    bytes,
    client::{Client, Reply},
    eventually,
    helm::file,
    lab::{Lab, Regions, programs},
    signal::Signal,
    timed,
};

use crate::cluster_dns::check_steering;

const REGIONS: [&str; 3] = ["us-west", "eu-west", "asia-pacific"];

/// The edges of the last region, as receipts name them.
const FAR: [&str; 2] = ["asia-pacific-0", "asia-pacific-1"];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn timed_regions_of_the_chart_serve_purge_and_fail_over() {
    let (regions, lab, id) = serve_and_purge(timed::size(1, 2)).await;
    only_edges_reach_valkey(&lab);
    check_steering(&lab, &regions, REGIONS, &id);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn extended_regions_of_two_edges_come_back_after_a_kill_and_a_partition() {
    let (_regions, lab, id) = serve_and_purge(2).await;
    a_killed_pod_is_back_in_receipts(&lab, &id).await;
    a_region_that_was_cut_off_serves_nothing_old(&lab, &id).await;
}

/// Starts the regions with `replicas` edges each, reads a blob in each region, and purges it.
async fn serve_and_purge(replicas: usize) -> (Regions, Lab, BlobId) {
    let regions = Regions::new(&REGIONS, &file("wcdn"));
    for region in REGIONS {
        regions.render(region, &file("wcdn"), &["--set", &format!("edge.replicas={replicas}")]);
    }
    let lab = Lab::of(&regions, &programs());
    let edges = replicas * REGIONS.len();
    all_edges_are_live(&lab, edges).await;
    let id = lab.store(bytes(1, 40_000)).await;
    for region in REGIONS {
        assert_eq!(get(&lab, region, &id).await.body, bytes(1, 40_000), "{region}");
    }
    assert_eq!(applied(&purge(&lab, &id, &["--wait"])).len(), edges);
    (regions, lab, id)
}

fn only_edges_reach_valkey(lab: &Lab) {
    let reaches = |pod: &str| {
        let connect = "exec 3<>/dev/tcp/wcdn-valkey.wcdn.svc/6379";
        let words = ["exec", pod, "timeout", "3", "bash", "-c", connect];
        lab.try_to_run(&words).status.success()
    };
    assert!(reaches("us-west/wcdn-edge-0"));
    assert!(!reaches("us-west/wcdn-control-plane-0"), "a policy refuses it");
}

async fn a_killed_pod_is_back_in_receipts(lab: &Lab, id: &BlobId) {
    let pod = || lab.status()["machines"]["eu-west/wcdn-edge-1"].clone();
    let process = pod()["pid"].as_u64().and_then(|pid| u32::try_from(pid).ok());
    Signal::Kill.send(process.unwrap());
    eventually("it is started again", || async {
        let pod = pod();
        pod["restarts"] == 1 && pod["is_ready"] == true
    })
    .await;
    all_edges_are_live(lab, 6).await;
    assert_eq!(applied(&purge(lab, id, &["--wait"])).len(), 6);
}

async fn a_region_that_was_cut_off_serves_nothing_old(lab: &Lab, id: &BlobId) {
    let is_hit = || async { get(lab, "asia-pacific", id).await.header("x-cache") == "HIT" };
    eventually("it has the blob", is_hit).await;
    lab.run(&["partition", "asia-pacific"]);
    let change = purge(lab, id, &[])["change"]["id"].as_str().unwrap().to_owned();
    let receipt = || wcdn(lab, &["receipt", &change]);
    eventually("the others have purged it", || async { applied(&receipt()).len() == 4 }).await;
    assert!(!applied(&receipt()).iter().any(|node| FAR.contains(&node.as_str())));
    eventually("it serves on", is_hit).await;

    lab.run(&["heal"]);
    eventually("it has heard", || async { applied(&receipt()).len() == 6 }).await;
    assert_eq!(get(lab, "asia-pacific", id).await.header("x-cache"), "MISS");
}

async fn all_edges_are_live(lab: &Lab, edges: usize) {
    eventually("all edges are live", || async {
        let nodes = wcdn(lab, &["nodes"]);
        let nodes = nodes["nodes"].as_array().unwrap();
        nodes.iter().filter(|node| node["state"] == "live" && node["hasSession"] == true).count()
            == edges
    })
    .await;
}

/// As a viewer near a region, through the balancer of its edges.
async fn get(lab: &Lab, region: &str, id: &BlobId) -> Reply {
    let edges = lab.door(&format!("{region}/viewers"), "wcdn-edge:http");
    let reply = Client::default().get(&format!("http://{edges}/cdn/{id}")).await;
    assert_eq!(reply.status, StatusCode::OK, "{region}: {reply:?}");
    reply
}

fn purge(lab: &Lab, id: &BlobId, options: &[&str]) -> Value {
    wcdn(lab, &[&["purge", &id.to_string()], options].concat())
}

/// What the command line says that lies in the pod of the control plane.
fn wcdn(lab: &Lab, words: &[&str]) -> Value {
    let program = ["wcdn", "--api-key-file", "/run/secrets/wcdn/api.key", "--json"];
    let program = [&["exec", "us-west/wcdn-control-plane-0"], &program[..], words].concat();
    let Output { stdout, stderr, .. } = lab.try_to_run(&program);
    serde_json::from_slice(&stdout)
        .unwrap_or_else(|_| panic!("{words:?}: {}", String::from_utf8_lossy(&stderr)))
}

/// The nodes that have applied a change, by its receipt.
fn applied(receipt: &Value) -> Vec<String> {
    let nodes = receipt["nodes"].as_array().unwrap().iter();
    let applied = nodes.filter(|node| node["state"] == "applied");
    applied.map(|node| node["node"].as_str().unwrap().to_owned()).collect()
}
