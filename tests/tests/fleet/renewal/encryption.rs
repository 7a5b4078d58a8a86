//! Renewal stores private plain text as ciphertext, and `wcdn files exposed` lists it until it expires.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_dev::standin::Standin;
use wcdn_proto::{ByteSize, ContentId, Span};
use wcdn_tests::{bytes, eventually, sites};

use crate::{
    names::signed_urls::link,
    support::{
        account::{Account, success, text},
        network::{Database, Network},
        walrus_contents::WalrusContents,
    },
};

/// The term of every vault, in epochs. A renewal starts in the last one.
const TERM: u32 = 4;

/// Enough FROST for every purchase in these tests.
const FUNDS: u64 = 1_000_000_000_000;

on_both_databases!(
    blobs_and_split_files_are_encrypted_and_listed_until_their_plain_text_expires,
    a_mixed_quilt_is_renewed_without_the_private_plain_text,
    an_import_of_a_private_patch_keeps_its_plain_text_only_while_it_is_renewed,
    private_plain_imports_that_renew_fire_an_alert,
    a_protected_site_is_encrypted,
);

struct Deployment {
    network: Network,
    /// The tenant that owns every vault.
    ann: Account,
}

impl Deployment {
    async fn start(database: Database) -> Box<Self> {
        let network = Box::pin(Network::start(database, |topology| {
            let control = &mut topology.control;
            control.walrus.refresh_interval = Span::millis(200);
            control.alerts.interval = Span::millis(200);
            control.uploads.part_size = ByteSize::mib(1);
            control.storing.epochs = TERM;
        }))
        .await;
        let ann = network.tenant("ann").await;
        Box::new(Self { network, ann })
    }

    fn simulator(&self) -> &Standin {
        self.network.fleet.cluster.standin().unwrap()
    }

    fn skip_epochs(&self, count: u32) {
        self.simulator().chain.change(|state| state.epoch += count);
    }

    async fn create_vault(&self, name: &str, access: &str, batch: bool) {
        let settings = json!({"name": name, "access": access, "renew": true, "batch": batch});
        self.ann.rest.has_vault(settings).await;
    }

    async fn store(&self, vault: &str, name: &str, content: &Bytes) -> Value {
        let id = self.ann.rest.upload_to(vault, name, content).await;
        self.ann.rest.sees(&id, "certified", 1).await
    }

    async fn make_private(&self, vault: &str) {
        let change = json!({"access": "private"});
        success(self.ann.send(Method::PATCH, &format!("/vaults/{vault}"), change).await);
    }

    /// Stores one plain file in the vault `safe`, which then becomes private.
    async fn store_private_plain_file(&self, content: &Bytes) -> Value {
        self.create_vault("safe", "public", false).await;
        let file = self.store("safe", "file", content).await;
        self.make_private("safe").await;
        file
    }

    /// Waits until a file ends later than it did, and returns it.
    async fn wait_for_renewal(&self, before: &Value) -> Value {
        let id = text(&before["id"]);
        eventually(&format!("{} is renewed", before["name"]), async || {
            self.ann.rest.file(&id).await["endEpoch"].as_u64() > before["endEpoch"].as_u64()
        })
        .await;
        self.ann.rest.file(&id).await
    }

    /// Returns the name, the state and the end epoch of each exposed file, read in pages of one.
    async fn exposed(&self) -> Value {
        let mut files = Vec::new();
        let mut page = self.ann.get("/exposed-files?limit=1").await;
        loop {
            let items = page["items"].as_array().unwrap().iter();
            files.extend(items.map(|it| json!([it["name"], it["state"], it["endEpoch"]])));
            let Some(next) = page["next"].as_str() else { return files.into() };
            page = self.ann.get(&format!("/exposed-files?limit=1&cursor={next}")).await;
        }
    }

    /// Checks that nothing that Walrus has now contains any of these contents.
    async fn assert_walrus_lacks(&self, contents: &[&[u8]]) {
        let mut walrus = WalrusContents::default();
        walrus.scan(&self.network.fleet).await;
        for (number, content) in contents.iter().enumerate() {
            assert!(!walrus.contains(content), "Walrus has the plain text of file {number}");
        }
    }

    /// Waits for an alert about this many plain renewals that mentions `cause`. The built-in rule would fire after 15 minutes.
    async fn wait_for_alert(&self, files: u32, cause: &str) {
        let operator = &self.network.operator;
        let condition = format!("--metric files_renewing_unencrypted --above {}", files - 1);
        operator.run(&format!("alerts rules create plain {condition} --for 0s")).await;
        eventually(&format!("an alert mentions {cause}"), async || {
            let alerts = operator.get("/alerts").await;
            let mut alerts = alerts["items"].as_array().unwrap().iter();
            alerts.any(|alert| alert["rule"] == "plain" && text(&alert["summary"]).contains(cause))
        })
        .await;
    }
}

async fn blobs_and_split_files_are_encrypted_and_listed_until_their_plain_text_expires(
    database: Database,
) {
    let deployment = Box::pin(Deployment::start(database)).await;
    let Deployment { network, ann } = &*deployment;
    let fleet = &network.fleet;
    deployment.create_vault("safe", "public", false).await;
    deployment.create_vault("open", "public", false).await;
    let contents =
        [("blob", bytes(1, 70_000)), ("shared", bytes(2, 5_000)), ("split", bytes(3, 2_200_000))];
    let public = deployment.store("open", "shared", &contents[1].1).await;
    let mut files = Vec::new();
    for (name, content) in &contents {
        files.push(deployment.store("safe", name, content).await);
    }
    assert_eq!(deployment.exposed().await, json!([]));
    deployment.make_private("safe").await;
    let end = &public["endEpoch"];
    let all_in =
        |state: &str| json!(contents.each_ref().map(|(name, _)| json!([name, state, end])));
    assert_eq!(deployment.exposed().await, all_in("scheduled"));
    let bob = network.tenant("bob").await;
    assert_eq!(bob.run_json("files exposed").await["files"], json!([]));
    for account in [ann, &bob] {
        let printed = account.run("files exposed").await;
        assert!(printed.contains("permanently deleted files are not listed"), "{printed}");
    }

    fleet.operator().barrier().await;
    let mut urls = Vec::new();
    for (name, content) in &contents {
        let signed = link(&ann.rest, json!({"vault": "safe", "path": name})).await;
        let s3 = ann.presign(&Method::GET, &format!("/safe/{name}")).await;
        for url in [fleet.edge(0, &signed), s3] {
            let etag = success(fleet.client.get(&url).await).header("etag").to_owned();
            urls.push((url, etag, content));
        }
    }

    deployment.skip_epochs(TERM - 1);
    for before in &files {
        let file = deployment.wait_for_renewal(before).await;
        assert_eq!(file["serverSideEncryption"], true, "{file}");
        for field in ["size", "version", "contentType"] {
            assert_eq!(file[field], before[field], "{field}");
        }
        assert!(file["costFrost"].as_u64() > Some(0), "{file}");
    }
    let renewed = deployment.wait_for_renewal(&public).await;
    assert_eq!(renewed["blobId"], public["blobId"]);
    let listed = ann.run_json("files exposed --vault safe").await["files"].take();
    assert_eq!(listed[0]["blobId"], files[0]["blobId"]);
    assert!(listed[0]["endsAt"].is_string(), "{listed}");
    // The public vault keeps these bytes on Walrus.
    let shared = json!(["shared", "encrypted", renewed["endEpoch"]]);
    let encrypted = json!([["blob", "encrypted", end], shared, ["split", "encrypted", end]]);
    assert_eq!(deployment.exposed().await, encrypted);

    deployment.skip_epochs(1);
    eventually("one file is left", async || deployment.exposed().await == json!([shared])).await;
    let split = &contents[2].1;
    deployment.assert_walrus_lacks(&[&contents[0].1, &split[..99], &split[2_100_000..]]).await;
    fleet.operator().purge_all().await;
    for (url, etag, content) in urls {
        let reply = success(fleet.client.get(&url).await);
        assert!(reply.body == content, "{url}");
        assert_eq!(reply.header("etag"), etag, "{url}");
    }
    assert_eq!(fleet.get("/cdn/n/open/shared").await.body, contents[1].1);
}

async fn a_mixed_quilt_is_renewed_without_the_private_plain_text(database: Database) {
    let deployment = Box::pin(Deployment::start(database)).await;
    let Deployment { network, ann } = &*deployment;
    deployment.create_vault("open", "public", true).await;
    deployment.create_vault("safe", "private", true).await;
    ann.run("vaults update open --batch-delay 1h --repack=false").await;
    let contents = [bytes(1, 3_000), bytes(2, 3_000)];
    let public = ann.rest.upload_to("open", "public", &contents[0]).await;
    let private = ann.rest.upload_to("open", "private", &contents[1]).await;
    ann.run("vaults update open --batch-delay 1s").await;
    let public = ann.rest.sees(&public, "certified", 1).await;
    let private = ann.rest.sees(&private, "certified", 1).await;
    let quilt = |file: &Value| text(&file["blobId"]).parse::<ContentId>().unwrap().blob();
    assert_eq!(quilt(&public), quilt(&private));
    success(ann.send(Method::PATCH, "/files/open%2Fprivate", json!({"vault": "safe"})).await);

    deployment.skip_epochs(TERM - 1);
    assert_eq!(deployment.wait_for_renewal(&private).await["serverSideEncryption"], true);
    deployment.wait_for_renewal(&public).await;
    assert_eq!(deployment.exposed().await, json!([["private", "encrypted", private["endEpoch"]]]));
    deployment.skip_epochs(1);
    deployment.assert_walrus_lacks(&[&contents[1]]).await;
    network.fleet.operator().purge_all().await;
    let signed = link(&ann.rest, json!({"vault": "safe", "path": "private"})).await;
    assert_eq!(network.fleet.get(&signed).await.body, contents[1]);
    for path in ["n/open/public".to_owned(), text(&public["blobId"]), text(&public["stableId"])] {
        assert_eq!(network.fleet.get(&format!("/cdn/{path}")).await.body, contents[0], "{path}");
    }
}

async fn an_import_of_a_private_patch_keeps_its_plain_text_only_while_it_is_renewed(
    database: Database,
) {
    let deployment = Box::pin(Deployment::start(database)).await;
    let ann = &deployment.ann;
    deployment.create_vault("safe", "public", true).await;
    let contents = [("dropped", bytes(1, 3_000)), ("kept", bytes(2, 3_000))];
    let mut files = Vec::new();
    for (name, content) in &contents {
        let file = deployment.store("safe", name, content).await;
        deployment.create_vault(name, "public", false).await;
        let list = [json!({"name": "copy", "blobId": file["blobId"]})];
        ann.post("/imports/files", json!({"vault": name, "renew": true, "files": list})).await;
        files.push(file);
    }
    ann.run("vaults update dropped --renew=false").await;
    deployment.make_private("safe").await;

    deployment.skip_epochs(TERM - 1);
    for file in &files {
        assert_eq!(deployment.wait_for_renewal(file).await["serverSideEncryption"], true);
    }
    deployment.skip_epochs(1);
    deployment.assert_walrus_lacks(&[&contents[0].1]).await;
    let copy = ann.rest.file("kept%2Fcopy").await;
    let exposed = json!([["kept", "encrypted", copy["endEpoch"]]]);
    eventually("one file is left", async || deployment.exposed().await == exposed).await;
    assert_eq!(ann.get("/exposed-files").await["items"][0]["blobId"], copy["blobId"]);
}

async fn private_plain_imports_that_renew_fire_an_alert(database: Database) {
    let deployment = Box::pin(Deployment::start(database)).await;
    let ann = &deployment.ann;
    deployment.create_vault("source", "public", false).await;
    deployment.store("source", "split", &bytes(1, 2_200_000)).await;
    ann.run("vaults update source --batch --batch-delay 1s").await;
    let patch = deployment.store("source", "patch", &bytes(2, 3_000)).await;
    for (vault, access, renew) in
        [("listed", "private", true), ("expiring", "private", false), ("open", "public", true)]
    {
        deployment.create_vault(vault, access, false).await;
        let list = [json!({"name": "copy", "blobId": patch["blobId"]})];
        ann.post("/imports/files", json!({"vault": vault, "renew": renew, "files": list})).await;
    }
    deployment.make_private("source").await;
    deployment.store("source", "encrypted", &bytes(3, 3_000)).await;
    ann.run("vaults identity").await;
    ann.run("vaults export source --catalog source.age").await;
    ann.run("vaults import catalog source.age --vault restored --renew").await;
    // The file in `listed`, and the catalog's two plain files.
    deployment.wait_for_alert(3, "(3), because they were imported").await;
}

async fn a_protected_site_is_encrypted(database: Database) {
    let deployment = Box::pin(Deployment::start(database)).await;
    let Deployment { network, ann } = &*deployment;
    let pages = [("index.html", "<p>the plan</p>"), ("notes.txt", "the notes of the meeting")];
    ann.host("wiki", &pages).await;
    let protection = json!({"protection": "all", "password": "sesame"});
    success(ann.send(Method::PATCH, "/sites/wiki", protection).await);
    let files = ann.get("/files?vault=site-wiki").await["items"].take();
    let listed = ann.run_json("files exposed --site wiki").await;
    assert!(listed["files"].as_array().unwrap().len() >= pages.len(), "{listed}");

    deployment.skip_epochs(TERM - 1);
    for file in files.as_array().unwrap() {
        assert_eq!(deployment.wait_for_renewal(file).await["serverSideEncryption"], true);
    }
    deployment.skip_epochs(1);
    deployment.assert_walrus_lacks(&pages.map(|(_, content)| content.as_bytes())).await;
    network.fleet.operator().purge_all().await;
    let login = format!("Basic {}", STANDARD.encode(":sesame"));
    for (path, content) in [("/", pages[0].1), ("/notes.txt", pages[1].1)] {
        let request = || sites::request(&network.fleet, 0, "wiki.localhost", path);
        assert_eq!(request().send().await.status, 401);
        assert_eq!(request().header("authorization", &login).send().await.body, content);
    }
}

#[tokio::test]
async fn an_encryption_that_failed_after_its_payment_is_not_paid_again() {
    let deployment = Box::pin(Deployment::start(Database::Sqlite)).await;
    let simulator = deployment.simulator();
    simulator.change_publisher_faults(|faults| faults.wallet_frost = Some(FUNDS));
    let content = bytes(1, 5_000);
    let file = deployment.store_private_plain_file(&content).await;
    let (_, blob_frost) = deployment.network.purchases().await;

    simulator.change_publisher_faults(|faults| faults.fail_after_payment = true);
    deployment.skip_epochs(TERM - 1);
    eventually("the renewal has failed", async || {
        let file = deployment.ann.rest.file(&text(&file["id"])).await;
        file["renewalProblem"].as_str().is_some_and(|problem| !problem.is_empty())
    })
    .await;
    assert_eq!(deployment.ann.s3(Method::GET, "/safe/file", "").await.body, content);
    // New funds start the next round at once.
    simulator.change_publisher_faults(|faults| {
        faults.fail_after_payment = false;
        faults.wallet_frost = Some(2 * FUNDS);
    });
    assert_eq!(deployment.wait_for_renewal(&file).await["serverSideEncryption"], true);
    assert_eq!(deployment.network.purchases().await, (2, 2 * blob_frost));
}

#[tokio::test]
async fn without_backed_up_keys_the_plain_text_is_renewed_and_an_alert_says_why() {
    let backups = tempfile::tempdir().unwrap();
    for (destination, cause) in [
        (None, "backup.destination is not set"),
        (backups.path().to_str(), "no recovery file has the master key"),
    ] {
        let mut deployment = Box::pin(Deployment::start(Database::Sqlite)).await;
        let file = deployment.store_private_plain_file(&bytes(1, 5_000)).await;
        // Only an existing installation starts without a backup choice.
        let Deployment { network, ann } = &mut *deployment;
        network.fleet.stop_control_plane().await;
        network.fleet.cluster.reconfigure_control_plane(|config| {
            config.backup.destination = destination.map(|path| path.parse().unwrap());
        });
        network.fleet.start_control_plane().await;
        network.operator = Account::new(&network.fleet, &network.operator.rest.key);
        *ann = Account::new(&network.fleet, &ann.rest.key);

        deployment.skip_epochs(TERM - 1);
        let renewed = deployment.wait_for_renewal(&file).await;
        assert_eq!(renewed["blobId"], file["blobId"]);
        assert_eq!(deployment.exposed().await, json!([["file", "renewing", renewed["endEpoch"]]]));
        deployment.wait_for_alert(1, cause).await;
    }
}

#[tokio::test]
async fn a_file_whose_ciphertext_is_rejected_is_renewed_in_plain_text_with_an_alert() {
    let deployment = Box::pin(Deployment::start(Database::Sqlite)).await;
    let file = deployment.store_private_plain_file(&bytes(1, 5_000)).await;
    deployment.simulator().change_publisher_faults(|faults| faults.max_body = Some(5_000));
    deployment.skip_epochs(TERM - 1);
    assert_eq!(deployment.wait_for_renewal(&file).await["blobId"], file["blobId"]);
    deployment.wait_for_alert(1, "could not be encrypted").await;
}
