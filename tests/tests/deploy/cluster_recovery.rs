//! Loss of the home region under traffic, an empty replacement, and recovery from the backups.

use std::{
    fs,
    process::{Command, Output},
    sync::Arc,
    time::{Duration, SystemTime},
};

use http::{Method, StatusCode};
use tokio::{
    sync::watch,
    task::{JoinSet, spawn_blocking},
    time::{interval, timeout},
};
use tokio_util::sync::CancellationToken;
use wcdn_tests::{
    client::Client,
    deploy::told,
    eventually,
    helm::file,
    lab::{Lab, Regions, programs},
};

const HOME: &str = "us-west";
const SURVIVORS: [&str; 2] = ["eu-west", "asia-pacific"];
const REGIONS: [&str; 3] = [HOME, SURVIVORS[0], SURVIVORS[1]];
const VAULTS: [&str; 2] = ["encrypted", "plain"];

const VALUES: &str = "edge.replicas=1,valkey.enabled=false,encryption.existingSecret=wcdn-master-key,\
    backup.destination=/backup,backup.existingClaim=backup,\
    controlPlane.config.backup.catalog_interval=1s,controlPlane.config.sites.domain=example.net,\
    controlPlane.config.publisher[0].name=simulator,\
    controlPlane.config.publisher[0].url=http://198.51.100.5:4590";

const WCDN: &str = "wcdn --api-key-file /run/secrets/wcdn/api.key";
const PAGE: &str = "Welcome";

/// A certified file, whose content is its path. The times are in Unix milliseconds.
#[derive(Debug, Clone)]
struct Upload {
    path: String,
    started: u128,
    finished: u128,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs Linux namespaces"]
async fn a_destroyed_home_region_is_recovered_while_the_others_keep_serving() {
    let regions = Regions::new(&REGIONS, &file("wcdn"));
    for region in REGIONS {
        regions.render(region, &file("wcdn"), &["--set", VALUES]);
    }
    let lab = Arc::new(Lab::of(&regions, &programs()));
    let install_home = |maintenance: bool| {
        let values = format!("{VALUES},controlPlane.maintenance={maintenance}");
        lab.run(&[
            "apply",
            "--manifests",
            &regions.render(HOME, &file("wcdn"), &["--set", &values]),
        ]);
    };
    create_site_and_vaults(&lab);
    let stop = CancellationToken::new();
    let viewers = SURVIVORS.map(|region| view_site(edge_url(&lab, region), stop.clone()));
    let viewers = JoinSet::from_iter(viewers);
    let recovery_file = start_backups(&lab, 1).await;
    let lineage = lineages(&lab).remove(0);

    let (sender, uploads) = watch::channel(Vec::new());
    let uploader = spawn_blocking({
        let lab = Arc::clone(&lab);
        move || upload_until_failure(&lab, &sender)
    });
    let cataloged = || {
        let segment = newest(&lab, &format!("{lineage}/catalog/*"));
        Vec::from_iter(uploads.borrow().iter().filter(|it| it.finished < segment).cloned())
    };
    eventually("each vault has a file that is in the catalog, but in no snapshot", || async {
        assert!(!uploader.is_finished(), "an upload failed");
        let snapshot = newest(&lab, &format!("{lineage}/snapshots/*"));
        cataloged().iter().filter(|upload| upload.started > snapshot).count() >= VAULTS.len()
    })
    .await;
    lab.run(&["destroy", HOME, "--keep", "backup"]);

    // The mistake: an empty control plane runs with the same keys, and even writes backups.
    install_home(false);
    let expected = cataloged();
    drop(uploads);
    start_backups(&lab, 2).await;
    for region in SURVIVORS {
        helm_test_reports_the_unrelated_log(&lab, region);
    }

    install_home(true);
    let recover = |flags: &str| {
        let script =
            format!("printf %s \"$1\" | wcdn-control-plane recover --recovery-file - {flags}");
        told(try_run(&lab, &script, &recovery_file))
    };
    let error = recover("");
    assert!(error.contains("--lineage") && error.contains(&lineage), "{error}");
    assert_eq!(recover(&format!("--lineage {lineage}")), "");
    install_home(false);

    all_edges_confirm_a_change(&lab);
    let readers = REGIONS.map(|region| read_files(edge_url(&lab, region), expected.clone()));
    JoinSet::from_iter(readers).join_all().await;
    stop.cancel();
    for requests in viewers.join_all().await {
        assert!(requests > 100, "only {requests} requests");
    }
    uploader.await.unwrap();
}

/// Runs a shell script with one argument in the control plane's pod.
fn try_run(lab: &Lab, script: &str, argument: &str) -> Output {
    let pod = format!("{HOME}/wcdn-control-plane-0");
    lab.try_to_run(&["exec", &pod, "sh", "-ec", script, "sh", argument])
}

fn run(lab: &Lab, script: &str) -> String {
    let output = try_run(lab, script, "");
    assert!(output.status.success(), "{script}: {}", told(output));
    String::from_utf8(output.stdout).unwrap()
}

fn edge_url(lab: &Lab, region: &str) -> String {
    format!("http://{}", lab.door(&format!("{region}/viewers"), "wcdn-edge:http"))
}

fn all_edges_confirm_a_change(lab: &Lab) {
    let condition = format!(
        r#"edges=$({WCDN} --json edges list) || exit 1
        [ "$(printf %s "$edges" | grep -o '"hasSession":true' | wc -l)" -eq "$1" ]"#
    );
    let pod = format!("{HOME}/wcdn-control-plane-0");
    lab.wait_until("all edges have a session", &pod, &condition, &REGIONS.len().to_string());
    run(lab, &format!("{WCDN} edges ping --wait"));
}

fn create_site_and_vaults(lab: &Lab) {
    all_edges_confirm_a_change(lab);
    let script = format!(
        "{WCDN} vaults create plain --access public --batch=false
        {WCDN} vaults create encrypted --server-side-encryption --access public --batch=false
        mkdir /tmp/site
        printf {PAGE} >/tmp/site/index.html
        {WCDN} deploy /tmp/site --site docs"
    );
    run(lab, &script);
}

/// Creates and returns a recovery file, and waits until the destination has this many lineages.
async fn start_backups(lab: &Lab, count: usize) -> String {
    let recovery_file = run(lab, "wcdn-control-plane recovery-file -");
    eventually("the first snapshot is complete", || async { lineages(lab).len() == count }).await;
    recovery_file
}

/// Returns the destination's files that match a pattern, one per line. Skips incomplete ones, which end in `#NUMBER`.
fn list(lab: &Lab, pattern: &str) -> String {
    // Tests poll this, so it reads the volume from the host instead of running a lab command.
    let script = "find . -path \"./$1\" ! -name '*#*' -printf '%P\\n' | sort";
    let mut find = Command::new("sh");
    find.args(["-c", script, "sh", pattern]).current_dir(lab.volume(HOME, "backup"));
    String::from_utf8(find.output().unwrap().stdout).unwrap()
}

/// Returns the lineages that have a complete snapshot.
fn lineages(lab: &Lab) -> Vec<String> {
    let paths = list(lab, "*/snapshots/*.json");
    let mut lineages =
        Vec::from_iter(paths.lines().map(|path| path.split_once('/').unwrap().0.to_owned()));
    lineages.dedup();
    lineages
}

/// Returns the start time of the newest snapshot or segment that matches a pattern, or 0.
fn newest(lab: &Lab, pattern: &str) -> u128 {
    let started = |path: &str| path.rsplit_once('/')?.1.split_once('-')?.0.parse::<u128>().ok();
    list(lab, pattern).lines().filter_map(started).max().unwrap_or(0)
}

/// Uploads to the vaults in turn, until an upload fails or the receiver is dropped.
fn upload_until_failure(lab: &Lab, uploads: &watch::Sender<Vec<Upload>>) {
    let now = || SystemTime::UNIX_EPOCH.elapsed().unwrap().as_millis();
    for (number, vault) in VAULTS.iter().cycle().enumerate() {
        let path = format!("{vault}/{number}.txt");
        let started = now();
        // The CLI outlives its pod here, and would keep retrying.
        let script = format!(
            "printf %s \"$1\" | timeout 20 {WCDN} upload - --vault {vault} --name {number}.txt --wait"
        );
        let error = told(try_run(lab, &script, &path));
        if !error.is_empty() || uploads.is_closed() {
            println!("uploads ended at {path}: {error}");
            return;
        }
        uploads.send_modify(|uploads| uploads.push(Upload { path, started, finished: now() }));
    }
}

/// Requests the site until it is stopped, and returns the number of requests. Panics if one fails.
async fn view_site(edge: String, stop: CancellationToken) -> usize {
    let client = Client::default();
    let mut ticks = interval(Duration::from_millis(100));
    let mut requests = 0;
    while !stop.is_cancelled() {
        ticks.tick().await;
        let request = client.request(Method::GET, &edge).header("host", "docs.example.net");
        let reply = timeout(Duration::from_secs(30), request.send()).await.unwrap();
        assert!(
            reply.status == StatusCode::OK && reply.body == PAGE,
            "request {requests}: {reply:?}"
        );
        requests += 1;
    }
    requests
}

async fn read_files(edge: String, uploads: Vec<Upload>) {
    let client = Client::default();
    for Upload { path, .. } in uploads {
        let reply = client.get(&format!("{edge}/cdn/n/{path}")).await;
        assert!(reply.status == StatusCode::OK && reply.body == path, "{path}: {reply:?}");
    }
}

/// Runs the script of `helm test` against a region's edge until it fails for that reason. The lab runs no test pods.
fn helm_test_reports_the_unrelated_log(lab: &Lab, region: &str) {
    let variables = "export no_proxy='*' EDGE_NODES=127.0.0.1 ADMIN_PORT=4511 RETRY_FOR=0";
    let script =
        format!("{variables}\n{}", fs::read_to_string(file("wcdn/files/test.sh")).unwrap());
    let condition = r#"! log=$(sh -c "$1" 2>&1) &&
        printf %s "$log" | grep -qF "rejects the control plane's event log""#;
    let pod = format!("{region}/wcdn-edge-0");
    lab.wait_until("helm test reports the unrelated log", &pod, condition, &script);
}
