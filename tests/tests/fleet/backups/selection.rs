//! The choice of the lineage, the snapshot and the time to recover.

use std::{fs, path::PathBuf};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::Method;
use jiff::Timestamp;
use serde_json::{Value, json};
use wcdn_tests::{
    backups::{DRILL, Deployment, RECOVER},
    eventually,
    sites::{self, Deployer},
};

use super::{
    assert_mentions, file_names, objects, one_vault::mark_time, read_keys, snapshots, start,
};

fn lineages(deployment: &Deployment) -> Vec<String> {
    let folders = fs::read_dir(deployment.path("backups")).unwrap();
    folders.map(|folder| folder.unwrap().file_name().into_string().unwrap()).collect()
}

/// Reads the objects whose path contains `part`. An object that is sent again has other bytes, because encryption is randomized.
fn read_objects(deployment: &Deployment, part: &str) -> Vec<(PathBuf, blake3::Hash)> {
    let hash = |path: PathBuf| (path.clone(), blake3::hash(&fs::read(path).unwrap()));
    objects(deployment, part).into_iter().map(hash).collect()
}

#[tokio::test]
async fn a_damaged_snapshot_falls_back_to_that_of_a_deploy_and_the_catalog_adds_the_password() {
    let mut deployment = start(|_| {}).await;
    deployment.upload("pending/a.txt").await;
    deployment.enable_backups().await;
    let before_deploy = snapshots(&deployment);
    let spool = read_objects(&deployment, "/spool/");
    assert_eq!(spool.len(), 1);

    let deployer = Deployer { operator: deployment.operator() };
    deployer.operator.sees(1).await;
    deployer.create_site("blog").await;
    deployer.deploy("blog", &[("index.html", "home")]).await;
    deployment.wait_until_backed_up().await;
    let before_password = snapshots(&deployment);
    assert_ne!(before_password, before_deploy, "a deploy brings the snapshot forward");
    // A snapshot may also have saved the deploy's only file while it was pending.
    let deployed_spool = read_objects(&deployment, "/spool/");
    assert!(deployed_spool.contains(&spool[0]) && deployed_spool.len() <= 2);

    let protection = json!({"protection": "all", "password": "open sesame"});
    deployment.call(Method::PATCH, "/sites/blog", protection).await;
    deployment.wait_until_backed_up().await;
    assert_ne!(snapshots(&deployment), before_password);
    assert_eq!(read_objects(&deployment, "/spool/"), deployed_spool, "a spool entry is sent once");
    deployment.destroy().await;
    for path in snapshots(&deployment).difference(&before_password) {
        let mut bytes = fs::read(path).unwrap();
        *bytes.last_mut().unwrap() ^= 1;
        fs::write(path, bytes).unwrap();
    }

    assert_mentions(&deployment.run(DRILL, 1).await, &["Would recover", "is damaged"]);
    assert!(deployment.files_in("control-plane").is_empty());
    assert_mentions(&deployment.run(RECOVER, 0).await, &["is damaged"]);
    deployment.start().await;
    deployment.assert_served(&["pending/a.txt"]).await;
    assert_eq!(deployment.call(Method::GET, "/sites/blog", Value::Null).await["protection"], "all");
    let visit = || sites::request(&deployment.fleet, 0, "blog.localhost", "/");
    let login = format!("Basic {}", STANDARD.encode(":open sesame"));
    eventually("the edge serves the recovered site", async || {
        visit().header("authorization", &login).send().await.body == "home"
    })
    .await;
    assert_eq!(visit().send().await.status, 401);
}

#[tokio::test]
async fn recovery_at_an_earlier_time_undoes_a_deletion() {
    let mut deployment = start(|_| {}).await;
    deployment.enable_backups().await;
    let id = deployment.store("secret/precious.txt").await;
    deployment.wait_until_backed_up().await;
    let at = Timestamp::from_second(Timestamp::now().as_second()).unwrap();
    eventually("the next second has begun", async || Timestamp::now().as_second() > at.as_second())
        .await;
    // A segment that started in that second could still pick up the deletion.
    deployment.wait_until_backed_up().await;
    deployment.call(Method::DELETE, &format!("/files/{id}"), Value::Null).await;
    deployment.store("photos/later.txt").await;
    deployment.wait_until_backed_up().await;
    deployment.kill().await;

    let error = deployment.run(&format!("{RECOVER} --at 2020-01-01T00:00:00Z"), 1).await;
    assert_mentions(&error, &["the oldest backup is from"]);
    assert_mentions(&deployment.run(&format!("{RECOVER} --at {at}"), 0).await, &["set aside"]);
    deployment.start().await;
    assert_eq!(file_names(&deployment).await, ["secret/precious.txt"]);
    deployment.assert_served(&["secret/precious.txt"]).await;
}

#[tokio::test]
async fn the_number_of_an_undone_version_is_not_used_again_on_a_new_server() {
    let mut deployment = start(|topology| topology.regions = 0).await;
    deployment.enable_backups().await;
    let id = deployment.store("photos/a.txt").await;
    let at = mark_time(&deployment).await;
    deployment.api().upload_to("photos", "a.txt", &Bytes::from("undone")).await;
    deployment.wait_until_backed_up().await;
    deployment.destroy().await;

    deployment.run(&format!("{RECOVER} --at {at}"), 0).await;
    deployment.start().await;
    deployment.api().upload_to("photos", "a.txt", &Bytes::from("new")).await;
    let listed = deployment.call(Method::GET, &format!("/files/{id}/versions"), Value::Null).await;
    let versions = listed["items"].as_array().unwrap_or_else(|| panic!("{listed}"));
    let mut numbers = Vec::from_iter(versions.iter().map(|it| it["version"].as_u64()));
    numbers.sort_unstable();
    assert_eq!(numbers, [Some(1), Some(3)], "{listed}");
}

#[tokio::test]
async fn an_empty_replacement_gets_its_own_lineage_and_the_operator_must_choose() {
    let mut deployment = start(|topology| topology.regions = 0).await;
    deployment.store("secret/a.txt").await;
    deployment.enable_backups().await;
    let keys = read_keys(&deployment);
    deployment.destroy().await;
    let original = lineages(&deployment).remove(0);
    let backups = read_objects(&deployment, &original);

    // With this retention, all backups of the original have expired.
    let defaults = deployment.seat.clone();
    deployment.seat.set("WCDN_BACKUP__SNAPSHOT_INTERVAL", "1ms");
    deployment.seat.set("WCDN_BACKUP__RETENTION", "1ms");
    deployment.start().await;
    deployment.run("recovery-file mistake.txt --from recovery.txt", 0).await;
    // Retention runs between two snapshots.
    let first_ms = deployment.wait_for_snapshot(0).await;
    deployment.wait_for_snapshot(first_ms).await;
    deployment.kill().await;
    deployment.seat = defaults;
    assert_eq!(read_objects(&deployment, &original), backups);

    let [_, _, foreign_master_key] = read_keys(&deployment);
    let error = deployment.run(RECOVER, 1).await;
    assert_mentions(&error, &["--lineage", "last snapshot: 0", "last snapshot: 1"]);
    assert!(lineages(&deployment).iter().all(|id| error.contains(id.as_str())), "{error}");

    deployment.run(&format!("{RECOVER} --lineage {original}"), 0).await;
    assert_eq!(read_keys(&deployment), keys);
    let set_aside = fs::read_to_string(deployment.path("control-plane/master.key.replaced"));
    assert_eq!(set_aside.unwrap().trim(), foreign_master_key);
    deployment.start().await;
    assert_eq!(file_names(&deployment).await, ["secret/a.txt"]);
}
