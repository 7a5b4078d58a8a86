//! Renewal rebuilds sparse quilts and merges small ones, and every URL keeps working.

use std::collections::BTreeSet;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::Topology;
use wcdn_node::config::Only;
use wcdn_proto::{QuiltPatchId, Span};
use wcdn_tests::{Fleet, bytes, eventually, sites, uploader, uploader::plain_vault};

use crate::support::account::{Account, success, text};

/// The term of every vault, in epochs. A renewal starts in the last one.
const TERM: u32 = 4;

/// Enough FROST for every purchase in these tests.
const FUNDS: u64 = 1_000_000_000_000;

struct Network {
    fleet: Fleet,
    operator: Account,
}

/// An uploaded file, and the patch ID that it got first.
struct File {
    id: String,
    name: String,
    content: Bytes,
    patch: QuiltPatchId,
    stable_id: String,
}

impl Network {
    async fn start(change: impl FnOnce(&mut Topology)) -> Self {
        let fleet = Fleet::single(|topology| {
            uploader::quick_retries(topology);
            topology.control.walrus.refresh_interval = Span::millis(200);
            change(topology);
        })
        .await;
        let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
        Self { fleet, operator }
    }

    async fn create_vault(&self, name: &str, repack: bool) {
        let vault =
            json!({"name": name, "epochs": TERM, "renew": true, "batch": true, "repack": repack});
        self.operator.post("/vaults", plain_vault(&vault)).await;
    }

    /// Stores a file for each seed and size, in as few quilts as possible. A quilt holds 60 files.
    async fn store(&self, vault: &str, contents: &[(u64, usize)]) -> Vec<File> {
        let operator = &self.operator;
        operator.run(&format!("vaults update {vault} --batch-delay 1h")).await;
        let mut uploads = Vec::new();
        for &(seed, size) in contents {
            let name = format!("{seed}.bin");
            let content = bytes(seed, size);
            uploads.push((operator.rest.upload_to(vault, &name, &content).await, name, content));
        }
        operator.run(&format!("vaults update {vault} --batch-delay 1s")).await;
        let mut files = Vec::new();
        for (id, name, content) in uploads {
            let file = operator.rest.sees(&id, "certified", 0).await;
            let stable_id = text(&file["stableId"]);
            files.push(File { id, name, content, patch: patch_of(&file), stable_id });
        }
        self.fleet.operator().barrier().await;
        files
    }

    fn skip_epochs(&self, count: u32) {
        self.fleet.cluster.standin().unwrap().chain.change(|state| state.epoch += count);
    }

    /// Waits until a file has left the patch `from`, and the edge knows that. Returns its new patch ID.
    async fn wait_for_repack(&self, file: &File, from: QuiltPatchId) -> QuiltPatchId {
        let rest = &self.operator.rest;
        eventually("the file is repacked", async || patch_of(&rest.file(&file.id).await) != from)
            .await;
        self.fleet.operator().barrier().await;
        patch_of(&rest.file(&file.id).await)
    }

    /// Returns the number of quilts that hold the current files, or `None` while one of those is pending.
    async fn count_quilts(&self) -> Option<usize> {
        let listing = self.operator.get("/files").await;
        let mut quilts = BTreeSet::new();
        for file in listing["items"].as_array().unwrap() {
            if file["status"] != "certified" {
                return None;
            }
            quilts.insert(patch_of(file).quilt());
        }
        Some(quilts.len())
    }

    fn is_on_walrus(&self, patch: QuiltPatchId) -> bool {
        self.fleet.cluster.standin().unwrap().end_epoch(&patch.quilt()).is_some()
    }

    async fn paid_frost(&self) -> u64 {
        let stats = self.fleet.client.get(&format!("{}/_stats", self.fleet.publisher())).await;
        stats.json()["paid_frost"].as_u64().unwrap()
    }

    /// Checks that a file is served by name, by its stable ID, and under its first patch ID without revealing another.
    async fn assert_served(&self, vault: &str, file: &File) {
        let named = self.fleet.get(&format!("/cdn/n/{vault}/{}", file.name)).await;
        assert_eq!(named.body, file.content);
        assert_eq!(self.operator.rest.file(&file.id).await["stableId"], file.stable_id);
        assert_eq!(self.fleet.get(&format!("/cdn/{}", file.stable_id)).await.body, file.content);
        let path = format!("/cdn/{}", file.patch);
        let by_id = self.fleet.get(&path).await;
        assert_eq!(by_id.body, file.content);
        assert_eq!(by_id.header("etag"), format!("\"{}\"", file.patch));
        let part = self.fleet.client.range(&self.fleet.edge(0, &path), "bytes=1-9").await;
        assert_eq!(part.status, StatusCode::PARTIAL_CONTENT);
        assert_eq!(part.body, file.content.slice(1..10));
    }

    async fn status(&self, patch: QuiltPatchId) -> u16 {
        self.fleet.get(&format!("/cdn/{patch}")).await.status.as_u16()
    }
}

fn patch_of(file: &Value) -> QuiltPatchId {
    text(&file["blobId"]).parse().unwrap()
}

#[tokio::test]
async fn renewing_a_vault_with_95_percent_dead_bytes_costs_about_as_much_as_its_live_files() {
    let network = Box::pin(Network::start(|_| {})).await;
    let operator = &network.operator;
    network.create_vault("photos", false).await;
    let contents = Vec::from_iter((0..180_u64).map(|seed| (seed, 4_000_usize)));
    let files = network.store("photos", &contents).await;
    let live_contents = Vec::from_iter(contents.iter().copied().step_by(20));
    let is_live =
        |file: &File| live_contents.iter().any(|(seed, _)| file.name == format!("{seed}.bin"));
    let (live, dead): (Vec<File>, Vec<File>) = files.into_iter().partition(is_live);
    let quilt = live[0].patch.quilt();
    let listing = network.fleet.get(&format!("/v1/quilts/{quilt}/patches")).await.json();
    let is_first = |entry: &&Value| entry["patch_id"] == live[0].patch.to_string();
    let entry = listing.as_array().unwrap().iter().find(is_first).unwrap();
    let by_identifier = format!("/cdn/{quilt}/{}", text(&entry["identifier"]));

    let dead_ids = Vec::from_iter(dead.into_iter().map(|file| file.id));
    operator.run(&format!("files delete {} --wait", dead_ids.join(" "))).await;

    let before = operator.get("/usage").await;
    assert_eq!(before["renewals"]["repackSavings"][0]["vault"], "photos", "{before}");
    assert!(operator.run("usage").await.contains("vault \"photos\" would save"));
    operator.run("vaults update photos --repack").await;
    let after = operator.get("/usage").await;
    assert_eq!(after["renewals"]["repackSavings"], json!([]));
    let year_frost = |usage: &Value| usage["renewals"]["yearFrost"].as_u64().unwrap();
    assert!(year_frost(&after) * 3 < year_frost(&before), "{before} {after}");

    let paid_before = network.paid_frost().await;
    network.skip_epochs(TERM - 1);
    for file in &live {
        network.wait_for_repack(file, file.patch).await;
    }
    let renewal = network.paid_frost().await - paid_before;
    network.create_vault("fresh", false).await;
    network.store("fresh", &live_contents).await;
    let fresh = network.paid_frost().await - paid_before - renewal;
    assert!(renewal > 0 && renewal * 10 <= fresh * 12, "renewal {renewal}, fresh {fresh}");

    network.skip_epochs(1);
    network.fleet.operator().purge_all().await;
    for file in &live {
        assert!(!network.is_on_walrus(file.patch));
        network.assert_served("photos", file).await;
    }
    assert_eq!(network.fleet.get(&by_identifier).await.body, live[0].content);
}

#[tokio::test]
async fn deleted_and_blocked_files_force_repacks_on_an_edge_that_serves_only_pins() {
    let only_pinned = |topology: &mut Topology| topology.edge.content.only = Some(Only::Pinned);
    let network = Box::pin(Network::start(only_pinned)).await;
    network.create_vault("photos", false).await;
    let files = network.store("photos", &[(1, 1_000), (2, 1_000), (3, 1_000)]).await;
    let kept = &files[0];
    network.fleet.operator().hold(&[kept.patch]).await;

    let mut current = kept.patch;
    // Each repack happens in the last epoch of a quilt, and the one after that ends it.
    for (leaked, wait) in [(&files[1], TERM - 1), (&files[2], TERM - 2)] {
        let command = format!("files delete {} --block --wait", leaked.id);
        let output = network.operator.run(&command).await;
        assert!(output.contains("is repacked without it"), "{output}");
        let previous = current;
        network.skip_epochs(wait);
        current = network.wait_for_repack(kept, previous).await;
        network.skip_epochs(1);
        assert!(!network.is_on_walrus(previous));
        network.assert_served("photos", kept).await;
    }
    let path = format!("/v1/quilts/{}/patches", current.quilt());
    assert_eq!(network.fleet.get(&path).await.json().as_array().unwrap().len(), 1);
    assert_eq!(network.status(files[1].patch).await, 403);

    network.fleet.operator().block(&[kept.patch]).await;
    assert_eq!([network.status(kept.patch).await, network.status(current).await], [451; 2]);
    network.fleet.operator().unblock(&[current]).await;
    network.assert_served("photos", kept).await;
}

#[tokio::test]
async fn a_merge_that_failed_after_its_payment_is_not_paid_again() {
    let network = Box::pin(Network::start(|_| {})).await;
    let simulator = network.fleet.cluster.standin().unwrap();
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(FUNDS));
    network.create_vault("photos", true).await;
    let mut files = network.store("photos", &[(1, 1_000)]).await;
    let quilt_frost = network.paid_frost().await;
    files.extend(network.store("photos", &[(2, 1_000)]).await);

    simulator.change_publisher_faults(|faults| faults.fail_after_payment = true);
    network.skip_epochs(TERM - 1);
    eventually("the renewal has failed", async || {
        let file = network.operator.rest.file(&files[0].id).await;
        file["renewalProblem"].as_str().is_some_and(|problem| !problem.is_empty())
    })
    .await;
    network.assert_served("photos", &files[0]).await;
    // New funds start the next round at once.
    simulator.change_publisher_faults(|faults| {
        faults.fail_after_payment = false;
        faults.wallet_frost = Some(2 * FUNDS);
    });
    let first = network.wait_for_repack(&files[0], files[0].patch).await;
    let second = network.wait_for_repack(&files[1], files[1].patch).await;
    assert_eq!(first.quilt(), second.quilt());
    assert_eq!(network.paid_frost().await, 3 * quilt_frost);
}

#[tokio::test]
async fn the_cached_files_of_a_large_expired_quilt_are_stored_in_a_new_one() {
    let network = Box::pin(Network::start(|_| {})).await;
    let simulator = network.fleet.cluster.standin().unwrap();
    network.create_vault("photos", false).await;
    // Edges cache the files of a quilt above 4 MiB one by one.
    let files = network.store("photos", &[(1, 1_000), (2, 4_200_000)]).await;
    let cached = &files[0];
    assert_eq!(cached.patch.quilt(), files[1].patch.quilt());
    let url = network.fleet.edge(0, &format!("/cdn/{}", cached.patch));
    network.fleet.client.get_into_memory(&url).await;

    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(0));
    network.skip_epochs(60);
    network.operator.rest.sees(&cached.id, "expired", 0).await;
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(FUNDS));
    eventually("the first search has ended", async || {
        let file = network.operator.rest.file(&cached.id).await;
        let problem = file["renewalProblem"].as_str().unwrap_or_default();
        problem.contains("no edge returned all") || file["status"] == "certified"
    })
    .await;
    // The vault has `repack` off, so a second search is needed. A higher balance starts it immediately.
    // The control plane may have last read the simulator's initial balance, so the new one must exceed that too.
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(10_000 * FUNDS));
    let current = network.wait_for_repack(cached, cached.patch).await;
    assert!(network.is_on_walrus(current));
    assert_eq!(network.operator.rest.file(&cached.id).await["status"], "certified");
    assert_eq!(network.operator.rest.file(&files[1].id).await["status"], "expired");
    network.assert_served("photos", cached).await;
}

#[tokio::test]
async fn small_quilts_from_different_epochs_are_renewed_as_one() {
    let network = Box::pin(Network::start(|_| {})).await;
    let operator = &network.operator;
    network.create_vault("photos", false).await;
    let mut files = network.store("photos", &[(0, 100)]).await;
    let quilt_frost = network.paid_frost().await;
    network.skip_epochs(1);
    files.extend(network.store("photos", &[(1, 100)]).await);
    let usage = operator.get("/usage").await;
    assert_eq!(usage["renewals"]["repackSavings"][0]["savingFrost"], quilt_frost, "{usage}");
    operator.run("vaults update photos --repack").await;

    network.skip_epochs(1);
    let first = network.wait_for_repack(&files[0], files[0].patch).await;
    let second = network.wait_for_repack(&files[1], files[1].patch).await;
    assert_eq!(first.quilt(), second.quilt());
    assert_eq!(network.paid_frost().await, 3 * quilt_frost);
    for file in &files {
        network.assert_served("photos", file).await;
    }
}

#[tokio::test]
async fn a_late_renewal_merges_the_quilts_of_later_epochs() {
    let network = Box::pin(Network::start(|_| {})).await;
    let operator = &network.operator;
    operator.run("vaults create secret --renew --batch --server-side-encryption --epochs 26").await;
    let mut live = Vec::new();
    for seed in 0..4 {
        let mut files = network.store("secret", &[(seed, 4_000), (seed + 10, 36_000)]).await;
        operator.run(&format!("files delete {} --wait", files.remove(1).id)).await;
        live.extend(files);
        network.skip_epochs(2);
    }
    let paid_before = network.paid_frost().await;

    // One day is left for the first quilt.
    network.skip_epochs(17);
    for file in &live {
        network.wait_for_repack(file, file.patch).await;
    }
    assert_eq!(network.count_quilts().await, Some(1));
    assert_eq!(network.paid_frost().await - paid_before, paid_before / 4);
}

#[tokio::test]
async fn an_upload_that_extends_a_sparse_quilt_repacks_it() {
    let network = Box::pin(Network::start(|_| {})).await;
    let operator = &network.operator;
    network.create_vault("photos", true).await;
    let files = network.store("photos", &[(1, 1_000), (2, 1_000_000)]).await;
    let kept = &files[0];
    operator.run(&format!("files delete {} --wait", files[1].id)).await;

    operator.cli.write(&kept.name, &kept.content);
    operator.run(&format!("upload {} --vault photos --epochs 20", kept.name)).await;
    let current = network.wait_for_repack(kept, kept.patch).await;
    network.skip_epochs(TERM);
    assert!(network.is_on_walrus(current));
    assert!(!network.is_on_walrus(files[1].patch));
    network.assert_served("photos", kept).await;
}

#[tokio::test]
async fn an_unchanged_upload_is_estimated_as_free_while_renewal_keeps_its_quilt() {
    let network = Box::pin(Network::start(|_| {})).await;
    let operator = &network.operator;
    network.create_vault("photos", false).await;
    // No renewal is due after a third of this term, so none can change the estimates.
    operator.run("vaults update photos --epochs 26").await;
    let file = network.store("photos", &[(1, 1_000)]).await.remove(0);
    operator.cli.write(&file.name, &file.content);
    operator.cli.write("own.txt", "a file with its own term");
    operator.run("upload own.txt --vault photos --epochs 26 --wait").await;
    let blobs = async |flags: &str| {
        let command = format!("upload {} --vault photos --dry-run {flags}", file.name);
        operator.run_json(&command).await["estimate"]["blobs"].take()
    };
    operator.run("vaults update photos --renew=false").await;
    network.skip_epochs(8);
    eventually("the copy is too short without renewal", async || blobs("").await == 1).await;
    operator.run("vaults update photos --renew").await;
    assert_eq!(blobs("").await, 0);
    assert_eq!(blobs("--epochs 26").await, 0);
    assert_eq!(blobs("--epochs 27").await, 1);

    // A shorter vault term does not apply to the file that has its own.
    operator.run("vaults update photos --renew=false --epochs 2").await;
    assert_eq!(blobs("").await, 0);
    let own = async |flags: &str| {
        let command = format!("upload own.txt --vault photos --dry-run {flags}");
        operator.run_json(&command).await["estimate"]["costFrost"].as_u64().unwrap()
    };
    let cost = own("").await;
    assert!(cost > 0 && cost == own("--epochs 26").await, "{cost}");
}

#[tokio::test]
async fn sites_buckets_and_encrypted_vaults_repack_by_default() {
    let network = Box::pin(Network::start(|topology| {
        sites::configure(topology);
        topology.control.storing.epochs = TERM;
    }))
    .await;
    let Network { fleet, operator } = &network;
    operator.run("vaults create secret --renew --batch --server-side-encryption").await;
    success(operator.s3(Method::PUT, "/backups", "").await);
    operator.run("sites create shop").await;
    for name in ["first", "second"] {
        operator.store("secret", name, name).await;
        success(operator.s3(Method::PUT, &format!("/backups/{name}"), name).await);
        operator.cli.write("dist/index.html", name);
        operator.run("deploy dist --site shop").await;
        eventually("all files are stored", async || network.count_quilts().await.is_some()).await;
    }
    assert_eq!(network.count_quilts().await, Some(6));

    network.skip_epochs(TERM - 1);
    eventually("each vault has one quilt", async || network.count_quilts().await == Some(3)).await;
    network.skip_epochs(1);
    fleet.operator().purge_all().await;
    for name in ["first", "second"] {
        assert_eq!(operator.cli.succeed(&format!("download secret/{name} -o -")).await.0, name);
        assert_eq!(operator.s3(Method::GET, &format!("/backups/{name}"), "").await.body, name);
    }
    assert_eq!(sites::get(fleet, 0, "shop.localhost", "/").await.body, "second");
    operator.run("rollback --site shop").await;
    fleet.operator().barrier().await;
    assert_eq!(sites::get(fleet, 0, "shop.localhost", "/").await.body, "first");
}
