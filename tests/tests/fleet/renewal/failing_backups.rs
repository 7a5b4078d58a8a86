//! A backup outage delays encryption at renewal, and does not buy another term of plain text.

use std::{fs, os::unix::fs::symlink, time::Duration};

use http::Method;
use serde_json::json;
use wcdn_proto::Span;
use wcdn_tests::{
    backups::{Deployment, content_of},
    eventually,
};

/// Enough FROST for every purchase in this test.
const FUNDS: u64 = 1_000_000_000_000;

#[tokio::test]
async fn a_renewal_with_time_to_spare_waits_for_backups_to_recover() {
    let mut deployment = Box::pin(Deployment::create(|topology| {
        topology.epoch_duration = Duration::from_hours(14 * 24);
        topology.control.walrus.refresh_interval = Span::millis(200);
    }))
    .await;
    deployment.start().await;
    let simulator = deployment.fleet.cluster.standin().unwrap();
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(FUNDS));
    let api = deployment.api();
    api.has_vault(json!({"name": "safe", "access": "public", "renew": true, "epochs": 4})).await;
    let id = deployment.store("safe/file").await;
    let plain = api.file(&id).await;
    deployment.enable_backups().await;

    let destination = deployment.path("backups");
    let unmounted = deployment.path("unmounted");
    let mounted = deployment.path("mounted");
    fs::rename(&destination, &unmounted).unwrap();
    symlink(&mounted, &destination).unwrap();
    deployment.call(Method::PATCH, "/vaults/safe", json!({"access": "private"})).await;
    deployment.wait_for("the catalog fails", |state| !state.catalog_problem.is_empty()).await;
    simulator.chain.change(|state| state.epoch += 3);
    eventually("the renewal waits for backups", async || {
        let file = api.file(&id).await;
        assert_eq!(file["endEpoch"], plain["endEpoch"], "{file}");
        file["renewalProblem"].as_str().is_some_and(|it| it.contains("backups are failing"))
    })
    .await;

    fs::rename(unmounted, mounted).unwrap();
    deployment.wait_until_backed_up().await;
    deployment
        .wait_for("backups work", |state| {
            state.catalog_problem.is_empty() && state.snapshot_problem.is_empty()
        })
        .await;
    // New funds start the next round at once.
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(10_000 * FUNDS));
    eventually("the file is encrypted", async || {
        api.file(&id).await["serverSideEncryption"] == true
    })
    .await;
    assert_eq!(deployment.read("safe/file").await, content_of("safe/file"));
}
