//! The first invariant: everything that is listed can be read, with the right bytes.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use http::Method;
use serde_json::json;
use wcdn_tests::{client::Reply, eventually};

use super::{
    clients::{Bucket, Login, visit},
    deployment::{Deployment, File},
    expected::Expected,
    vaults::BUCKET,
};
use crate::support::account::text;

/// Reads every file outside the sites from the edge, except those whose loss `harm.rs` and `expiry.rs` account for.
pub(super) async fn check_files(deployment: &Deployment, expected: &Expected, files: &[File]) {
    let mut folders = BTreeMap::new();
    for vault in &expected.private_vaults {
        let link = deployment
            .call(Method::POST, "/links", json!({"vault": vault, "covers": "vault"}))
            .await;
        folders.insert(vault, text(&link["path"]));
    }
    for file in files.iter().filter(|file| file.site().is_none()) {
        let path = file.path();
        let has_expired = !file.is_pending() && deployment.end_epoch(file).is_none();
        if has_expired || expected.reported_files.contains(&path) {
            continue;
        }
        let url = match folders.get(&file.vault) {
            Some(folder) => format!("{folder}{}", file.name),
            None => format!("/cdn/n/{path}"),
        };
        let content = &expected.files[&path];
        let read = async || deployment.servers.fleet.get(&url).await;
        if expected.changed_files.contains(&path) {
            let condition = format!("the edge serves the new version of {path}");
            eventually(&condition, async || read().await.body == content).await;
        }
        assert_content(&read().await, content, &format!("{file:?}"));
    }
}

/// Checks that ListObjects, HeadObject and GetObject agree, and omit only objects that were reported as lost.
pub(super) async fn check_bucket(deployment: &Deployment, expected: &Expected) {
    let bucket = Bucket::open(deployment).await;
    let mut listed = BTreeSet::from_iter(bucket.keys().await);
    let prefix = format!("{}/", BUCKET.name);
    for (path, content) in &expected.files {
        let Some(key) = path.strip_prefix(&prefix) else { continue };
        let is_listed = listed.remove(key);
        let head = bucket.send(Method::HEAD, key, Bytes::new()).await;
        // A reported object may be found on Walrus at any moment, so it can appear between two requests.
        if !is_listed && head.status == 404 && expected.reported_files.contains(path) {
            continue;
        }
        assert!(is_listed || expected.reported_files.contains(path), "S3 does not list {path}");
        assert_eq!(head.status, 200, "HeadObject of {path}");
        assert_eq!(head.header("content-length"), content.len().to_string(), "{path}");
        let reply = bucket.send(Method::GET, key, Bytes::new()).await;
        assert_content(&reply, content, &format!("GetObject of {path}"));
    }
    assert!(listed.is_empty(), "S3 lists deleted objects: {listed:?}");
}

/// Reads every listed deploy at its own URL, and the live one at the site's URL.
pub(super) async fn check_sites(deployment: &Deployment, expected: &Expected) {
    let sites = deployment.list("/sites").await;
    let names = BTreeSet::from_iter(sites.iter().map(|site| text(&site["name"])));
    assert!(names.iter().eq(expected.sites.keys()), "the sites are {names:?}");
    for listed in sites {
        let name = listed["name"].as_str().unwrap();
        let site = &expected.sites[name];
        assert_eq!(listed["liveDeploy"].as_str(), site.live.as_deref(), "{listed}");
        let deploys = deployment.list(&format!("/sites/{name}/deploys")).await;
        let ids = BTreeSet::from_iter(deploys.iter().map(|deploy| text(&deploy["id"])));
        assert_eq!(ids, site.deploys.iter().map(|deploy| deploy.id.clone()).collect(), "{name}");

        let login = if site.is_protected { Login::Password } else { Login::Anonymous };
        for deploy in &site.deploys {
            let mut hosts = vec![(name, Some(deploy.id.as_str()))];
            if site.live.as_ref() == Some(&deploy.id) {
                hosts.push((name, None));
            }
            for host in hosts {
                for (path, content) in &deploy.files {
                    let reply = visit(deployment, host, path, login).await;
                    assert_content(&reply, content, &format!("{path} of {host:?}"));
                }
            }
        }
    }
}

#[track_caller]
fn assert_content(reply: &Reply, content: &Bytes, subject: &str) {
    assert_eq!(reply.status, 200, "{subject}: {reply:?}");
    assert!(reply.body == content, "{subject} has the wrong bytes: {reply:?}");
}
