//! Variants that the edges of a region share, before and after their file is certified.

use std::{
    fs::{self, Permissions},
    mem,
    os::unix::fs::PermissionsExt as _,
};

use futures_util::future::join_all;
use serde_json::json;
use wcdn_tests::{
    Fleet, eventually, region, sites,
    uploader::{fault, quick_retries},
};

use super::{JOBS, PHOTO, create_vaults, png_size};

const VAULTS: [&str; 2] = ["plain", "encrypted"];

/// Requests a variant of each vault's photo twice from every edge, and returns the region's number of resizes.
async fn request_everywhere(fleet: &Fleet, query: &str, size: [u32; 2]) -> f64 {
    fleet.operator().barrier().await;
    for vault in VAULTS {
        let path = format!("/cdn/n/{vault}/a.jpg?{query}&format=png");
        let urls = [0, 1, 2, 0, 1, 2].map(|edge| fleet.edge(edge, &path));
        let replies = join_all(urls.iter().map(|url| fleet.client.get(url))).await;
        for reply in &replies {
            assert_eq!(png_size(reply), size);
            assert_eq!(reply.header("etag"), replies[0].header("etag"));
        }
    }
    region::in_region(fleet, JOBS, "resized").await
}

#[tokio::test]
async fn a_region_computes_each_variant_once_before_and_after_certification() {
    let fleet = region::peered(|topology| {
        topology.regions = 1;
        sites::configure(topology);
        quick_retries(topology);
    })
    .await;
    let rest = create_vaults(&fleet).await;
    fault(&fleet.publisher(), json!({"status": 429})).await;
    let mut ids = Vec::new();
    for vault in VAULTS {
        ids.push(rest.upload_to(vault, "a.jpg", &PHOTO.into()).await);
    }
    assert_eq!(request_everywhere(&fleet, "width=64", [64, 48]).await, 2.0);

    fault(&fleet.publisher(), json!({})).await;
    for id in &ids {
        rest.sees(id, "certified", 0).await;
    }
    assert_eq!(request_everywhere(&fleet, "width=64", [64, 48]).await, 2.0);
    assert_eq!(request_everywhere(&fleet, "width=128", [128, 96]).await, 4.0);
    assert_eq!(request_everywhere(&fleet, "width=64&height=64&fit=cover", [64, 64]).await, 6.0);
    fleet.stop().await;
}

#[tokio::test]
async fn a_variant_whose_file_is_certified_while_it_is_computed_is_a_miss() {
    let folder = tempfile::tempdir().unwrap();
    let [program, started, gate] = ["worker", "started", "gate"].map(|it| folder.path().join(it));
    let fleet = Fleet::single(|topology| {
        sites::configure(topology);
        quick_retries(topology);
        let worker = mem::replace(&mut topology.edge.images.program, program.clone());
        let script = format!(
            "#!/bin/sh\n: > {started:?}\nuntil [ -e {gate:?} ]; do sleep 0.02; done\nexec {worker:?} \"$@\"\n"
        );
        fs::write(&program, script).unwrap();
        fs::set_permissions(&program, Permissions::from_mode(0o755)).unwrap();
    })
    .await;
    let rest = create_vaults(&fleet).await;
    fault(&fleet.publisher(), json!({"status": 429})).await;
    let id = rest.upload_to("plain", "a.jpg", &PHOTO.into()).await;
    fleet.operator().barrier().await;

    let path = "/cdn/n/plain/a.jpg?width=64&format=png";
    let certify = async {
        eventually("the worker starts", async || started.exists()).await;
        fault(&fleet.publisher(), json!({})).await;
        rest.sees(&id, "certified", 0).await;
        fleet.operator().barrier().await;
        fs::write(&gate, "").unwrap();
    };
    let (first, ()) = tokio::join!(fleet.get(path), certify);
    assert_eq!(png_size(&first), [64, 48]);
    assert_eq!(first.header("x-cache"), "MISS");
    assert_eq!(fleet.get(path).await.header("x-cache"), "HIT");
    assert_eq!(fleet.metric(JOBS, "resized").await, 1.0);
    fleet.stop().await;
}
