//! The third invariant: any harm has a firing alert, or is named in the recovery report. `expiry.rs` covers expired files.

use std::collections::BTreeSet;

use http::Method;
use serde_json::Value;

use super::{
    deployment::{Deployment, File},
    expected::{Expected, Site},
};
use crate::support::account::text;

/// The losses of a recovery that users must repair.
#[derive(Debug, Default)]
pub(super) struct Losses {
    /// The sites that have lost their live deploy.
    pub(super) sites: Vec<String>,
    /// The owners whose budget has an earlier value.
    pub(super) budgets: Vec<&'static str>,
}

/// Checks that the report names every difference between the recovered state and the expected one, which it then updates.
pub(super) async fn check_report(
    deployment: &Deployment,
    expected: &mut Expected,
    report: &str,
) -> Losses {
    assert!(!report.contains("Problems"), "{report}");
    let is_named = |name: &str| report.contains(&format!("{name:?}"));
    let mut losses = Losses::default();
    for file in deployment.list("/files").await {
        let path = format!("{}/{}", text(&file["vault"]), text(&file["name"]));
        if is_named(&path) {
            expected.reported_files.insert(path);
        }
    }
    for (name, site) in &mut expected.sites {
        let live = site.live.clone();
        let deploys = site.deploys.len();
        adopt_deploys(deployment, name, site).await;
        if site.live != live || site.deploys.len() != deploys {
            assert!(is_named(name), "the report omits the lost deploys of {name}: {report}");
        }
        if site.live != live {
            losses.sites.push(name.clone());
        }
    }
    let usage = deployment.call(Method::GET, "/usage", Value::Null).await;
    for (owner, frost) in &expected.budgets {
        let mut limits = usage["limits"].as_array().unwrap().iter();
        let limit = limits.find(|limit| limit["name"] == *owner);
        if limit.is_none_or(|limit| limit["budget"]["maxFrostPerDay"] != *frost) {
            assert!(is_named(owner), "the report omits the budget of {owner}: {report}");
            losses.budgets.push(owner);
        }
    }
    losses
}

/// Checks that no file has vanished or returned, and that each failed or blocked upload has its alert.
pub(super) async fn check_uploads(
    deployment: &Deployment,
    expected: &mut Expected,
    files: &[File],
) {
    let outside_sites = files.iter().filter(|file| file.site().is_none());
    let listed = BTreeSet::from_iter(outside_sites.map(File::path));
    assert_eq!(listed, expected.files.keys().cloned().collect(), "the listed files");
    for file in files.iter().filter(|file| file.status == "certified") {
        expected.reported_files.remove(&file.path());
    }
    for file in files.iter().filter(|file| file.status == "failed") {
        assert!(expected.reported_files.contains(&file.path()), "no report names {file:?}");
        deployment.wait_for_alert(&["uploads-failed"]).await;
    }
    for file in files.iter().filter(|file| file.is_pending()) {
        assert!(!file.problem.is_empty(), "it waits without a reason: {file:?}");
    }
}

/// Drops the deploys that the control plane no longer has. A deploy that it has regained stays removed, and fails later checks.
async fn adopt_deploys(deployment: &Deployment, name: &str, site: &mut Site) {
    let recovered = deployment.call(Method::GET, &format!("/sites/{name}"), Value::Null).await;
    assert_eq!(recovered["protection"] == "all", site.is_protected, "{recovered}");
    site.live = recovered["liveDeploy"].as_str().map(str::to_owned);
    let deploys = deployment.list(&format!("/sites/{name}/deploys")).await;
    for id in Vec::from_iter(site.deploys.iter().map(|deploy| deploy.id.clone())) {
        if deploys.iter().all(|deploy| deploy["id"] != id) {
            site.remove_deploy(&id);
        }
    }
}
