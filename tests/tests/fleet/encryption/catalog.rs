//! Moving a vault between two deployments that share a Walrus network, and have different master keys.

use std::fs;

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_control_plane::config::{OriginConfig, PublisherDialect};
use wcdn_dev::{Topology, ports, skip_epochs::EpochSkipper};
use wcdn_tests::{Fleet, database::migrated_postgres, eventually, uploader};
use wcdn_walrus::BaseUrl;

use super::{
    CHUNK,
    deployment::{assert_body, run},
    secret,
};
use crate::{
    names::signed_urls::link,
    support::{
        account::{Account, success, text},
        network::Database,
    },
};

const IMPORT: &str = "vaults import catalog safe.age --vault moved";

/// A deployment with one edge and one tenant.
struct Provider {
    fleet: Fleet,
    ann: Account,
}

on_both_databases!(a_vault_moves_to_another_deployment_without_a_purchase);

async fn a_vault_moves_to_another_deployment_without_a_purchase(database: Database) {
    let url = if database == Database::Postgres { Some(migrated_postgres().await) } else { None };
    let mut old = Box::pin(Provider::start(|topology| {
        topology.control.store.url = url.map(|url| url.parse().unwrap());
    }))
    .await;
    let mut new = Box::pin(Provider::start(|topology| share_walrus(topology, &old.fleet))).await;
    let files = Box::pin(fill_vault(&old.ann)).await;
    let bought = old.purchases().await;

    Box::pin(export_and_import(&old.ann, &new.ann)).await;
    Box::pin(new.assert_serves(&files)).await;
    Box::pin(details_are_kept(&old.ann, &new.ann)).await;
    Box::pin(a_key_for_other_content_is_rejected(&old.ann)).await;
    Box::pin(a_list_does_not_import_ciphertext_as_the_file(&old.ann)).await;
    assert_eq!(old.purchases().await, bought);
    Box::pin(an_end_to_end_encrypted_vault_moves(&old, &new)).await;

    old.fleet.stop_control_plane().await;
    Box::pin(the_new_deployment_renews(&old.fleet, &mut new)).await;
    Box::pin(new.assert_serves(&files)).await;
    Box::pin(a_newer_upload_is_replaced_only_on_request(&new.ann)).await;
}

impl Provider {
    async fn start(change: impl FnOnce(&mut Topology)) -> Box<Self> {
        let fleet = Box::pin(Fleet::single(|topology| {
            uploader::quick_retries(topology);
            topology.control.listen.s3 = Some(([127, 0, 0, 1], ports::quiet().unwrap()).into());
            change(topology);
        }))
        .await;
        let operator = Account::new(&fleet, &fleet.cluster.control_plane().unwrap().key);
        operator.rest.has_tenant("ann").await;
        let settings = json!({"name": "ann", "scopes": ["*"], "owners": ["ann"]});
        let key = text(&operator.post("/keys", settings).await["key"]);
        let ann = Account::new(&fleet, &key);
        Box::new(Self { fleet, ann })
    }

    async fn purchases(&self) -> Value {
        let url = format!("{}/_stats", self.fleet.publisher());
        self.fleet.client.get(&url).await.json()["purchases"].take()
    }

    async fn assert_serves(&self, files: &[(&str, Bytes)]) {
        let Self { fleet, ann } = self;
        fleet.operator().barrier().await;
        for (name, content) in files {
            let signed = link(&ann.rest, json!({"vault": "moved", "path": name})).await;
            let s3 = ann.presign(&Method::GET, &format!("/moved/{name}")).await;
            for url in [s3, fleet.edge(0, &signed)] {
                let range = fleet.client.request(Method::GET, &url).header("range", "bytes=-900");
                assert_body(&url, &range.send().await, 206, &content[content.len() - 900..]);
                assert_body(&url, &fleet.client.get(&url).await, 200, content);
            }
            assert!(fleet.get(&format!("/cdn/n/moved/{name}")).await.status.is_client_error());
            let download = ann.cli.run(&format!("download moved/{name} -o -")).await;
            assert!(download.stdout == *content, "{}", String::from_utf8_lossy(&download.stderr));
        }
    }
}

fn share_walrus(topology: &mut Topology, other: &Fleet) {
    let simulator = other.cluster.standin().unwrap();
    let origin = |name: &str, url: &BaseUrl| OriginConfig {
        name: name.parse().unwrap(),
        url: url.clone(),
        trusted: false,
        dialect: PublisherDialect::Walrus,
        cdn: None,
    };
    topology.edge.origins = other.origins();
    let control = &mut topology.control;
    control.origins = other.origins().iter().map(|it| origin(it.name.as_str(), &it.url)).collect();
    control.publishers = vec![origin("publisher-1", &simulator.publisher_url)];
    control.walrus.full_node = Some(simulator.full_node_url.clone());
}

async fn file(account: &Account, path: &str) -> Value {
    account.get(&format!("/files/{}", path.replace('/', "%2F"))).await
}

async fn update(account: &Account, path: &str, change: Value) {
    success(account.send(Method::PATCH, path, change).await);
}

/// Stores a plain file, an encrypted blob with an earlier plain version, and an encrypted S3 object in a quilt.
async fn fill_vault(ann: &Account) -> [(&'static str, Bytes); 3] {
    let settings =
        json!({"name": "safe", "access": "public", "renew": true, "epochs": 5, "batch": false});
    ann.rest.has_vault(settings).await;
    let plain = "plain ".repeat(500);
    ann.store("safe", "plain.txt", &plain).await;
    ann.store("safe", "blob.pdf", "first draft").await;
    update(ann, "/vaults/safe", json!({"access": "private", "serverSideEncryption": true})).await;
    let blob = secret(1, 3 * CHUNK + 5);
    let id = ann.rest.upload_to("safe", "blob.pdf", &blob).await;
    ann.rest.sees(&id, "certified", 1).await;
    update(ann, &format!("/files/{id}"), json!({"tags": ["tax"], "metadata": {"year": "2026"}}))
        .await;

    ann.run("vaults update safe --batch --batch-delay 1s").await;
    let object = secret(2, 5_000);
    let header = Some(("x-amz-meta-mtime", "17"));
    success(ann.s3_with(Method::PUT, "/safe/object", header, object.clone()).await);
    ann.rest.sees("safe%2Fobject", "certified", 1).await;
    [("plain.txt", plain.into()), ("blob.pdf", blob), ("object", object)]
}

async fn export_and_import(old: &Account, new: &Account) {
    let identity = old.run_json("vaults identity").await;
    let recipient = text(&identity["recipient"]);
    old.run(&format!("vaults export safe --catalog safe.age --recipient {recipient}")).await;
    let catalog = old.cli.home.path().join("safe.age");
    let key_file = text(&identity["path"]);
    let lines =
        run(Command::new("age").args(["--decrypt", "--identity"]).arg(&key_file).arg(&catalog))
            .await;
    let lines = String::from_utf8(lines).unwrap();
    assert_eq!(lines.lines().count(), 5);
    for column in ["id", "master_key_id", "publisher", "spool", "link_keys", "created_by"] {
        assert!(!lines.contains(&format!("\"{column}\":")), "{column}");
    }

    new.cli.write("safe.age", fs::read(catalog).unwrap());
    new.run("vaults identity").await;
    new.assert_fails(IMPORT, "encrypted to another key").await;
    // The key as a Windows editor saves it.
    let key = fs::read_to_string(key_file).unwrap();
    new.cli.write("key.txt", format!("\u{feff}{}\r\n", key.lines().last().unwrap()));
    for (option, imported, created) in [("--dry-run", 3, true), ("", 3, true), ("", 0, false)] {
        let result = new.run_json(&format!("{IMPORT} --identity key.txt --renew {option}")).await;
        assert_eq!(
            json!([result["imported"], result["vaultCreated"], result["renewalCostFrost"]]),
            json!([imported, created, 0])
        );
    }
}

async fn an_end_to_end_encrypted_vault_moves(old: &Provider, new: &Provider) {
    let create =
        "vaults create sealed --encrypted --access private --batch=false --recovery-file code.txt";
    let names = ["first.txt", "second.txt"];
    old.ann.run(create).await;
    for name in names {
        old.ann.cli.write(name, name);
        old.ann.run(&format!("upload {name} --vault sealed --wait")).await;
        old.ann.run("vaults rotate sealed").await;
    }
    let bought = old.purchases().await;
    let recipient = text(&new.ann.run_json("vaults identity").await["recipient"]);
    old.ann
        .run(&format!("vaults export sealed --catalog sealed.age --recipient {recipient}"))
        .await;
    new.ann.cli.write("sealed.age", fs::read(old.ann.cli.home.path().join("sealed.age")).unwrap());

    let import = "vaults import catalog sealed.age --vault";
    new.ann.run(create).await;
    new.ann.assert_fails(&format!("{import} sealed"), "other encryption keys").await;
    new.ann.assert_fails(&format!("{import} moved"), "no end-to-end encryption").await;
    for (option, imported) in [("--dry-run", 2), ("", 2), ("", 0)] {
        let result = new.ann.run_json(&format!("{import} arrived {option}")).await;
        assert_eq!(result["imported"], imported);
    }
    new.fleet.operator().barrier().await;
    for name in names {
        assert_eq!(new.ann.cli.succeed(&format!("download arrived/{name} -o -")).await.0, name);
        let signed = link(&new.ann.rest, json!({"vault": "arrived", "path": name})).await;
        assert_eq!(new.fleet.get(&signed).await.header("content-type"), "application/octet-stream");
    }
    assert_eq!(old.purchases().await, bought);
}

async fn details_are_kept(old: &Account, new: &Account) {
    let vault = new.get("/vaults/moved").await;
    assert_eq!(json!([vault["access"], vault["serverSideEncryption"]]), json!(["private", true]));
    let before = file(old, "safe/blob.pdf").await;
    let after = file(new, "moved/blob.pdf").await;
    for field in ["blobId", "size", "version", "contentType", "tags", "metadata", "endEpoch"] {
        assert_eq!(after[field], before[field], "{field}");
    }
    let before = success(old.s3(Method::GET, "/safe/object", "").await);
    let after = success(new.s3(Method::GET, "/moved/object", "").await);
    for header in ["etag", "content-type", "x-amz-meta-mtime"] {
        assert_eq!(after.header(header), before.header(header), "{header}");
    }
}

async fn a_key_for_other_content_is_rejected(ann: &Account) {
    let first = ann.post("/vaults/safe/export", json!({"limit": 1})).await;
    let rest = ann.post("/vaults/safe/export", json!({"cursor": first["next"]})).await;
    let catalog = [text(&first["catalog"]), text(&rest["catalog"])].concat();
    let mut records: Vec<Value> = catalog.lines().map(|line| line.parse().unwrap()).collect();
    // blob.pdf gets the key of the S3 object.
    for field in ["key_id", "wrapped_key"] {
        let value = records[3]["file"]["versions"][0]["version"][field].clone();
        records[2]["file"]["versions"][1]["version"][field] = value;
    }
    let catalog = Vec::from_iter(records.iter().map(Value::to_string)).join("\n");
    let request = json!({"vault": "copy", "catalog": catalog, "createVault": true});
    let results = ann.post("/imports/catalog", request).await["results"].take();
    assert!(text(&results[0]["problem"]).contains("does not decrypt"), "{results}");
    assert_eq!(results[0]["versionsAdded"], 0);
    assert_eq!(results[1]["versionsAdded"], 1, "{results}");

    let site = ann.post("/sites", json!({"name": "blog"})).await;
    let reply =
        ann.send(Method::PATCH, "/files/copy%2Fobject", json!({"vault": site["vaultId"]})).await;
    assert!(text(&reply.json()["detail"]).contains("imported from a catalog"), "{reply:?}");
}

async fn a_list_does_not_import_ciphertext_as_the_file(ann: &Account) {
    let import = "vaults import blobs list.csv --vault listed";
    ann.rest.has_vault(json!({"name": "listed"})).await;
    ann.run("vaults export safe --list list.csv").await;
    ann.assert_fails(import, "the file is encrypted").await;
    // Earlier releases did not write the last two columns, `encryption` and `parts`.
    let list = fs::read_to_string(ann.cli.home.path().join("list.csv")).unwrap();
    let rows = Vec::from_iter(list.lines().map(|row| row.rsplitn(3, ',').nth(2).unwrap()));
    ann.cli.write("list.csv", rows.join("\n"));
    ann.assert_fails(import, "2 of 4 files could not be imported").await;

    let blob = text(&file(ann, "safe/blob.pdf").await["blobId"]);
    ann.cli.write("list.csv", format!("name,id\nown.pdf,{blob}\nown.pdf.age,{blob}\n"));
    ann.run(import).await;
    assert_eq!(file(ann, "listed/own.pdf").await["contentType"], "application/vnd.age");
    assert_eq!(file(ann, "listed/own.pdf.age").await["blobId"], blob);

    // Earlier releases kept the claimed type, so a catalog can have it without a key.
    let catalog = text(&ann.post("/vaults/listed/export", json!({})).await["catalog"]);
    assert!(catalog.contains("application/vnd.age"));
    let catalog = catalog.replace("application/vnd.age", "application/pdf");
    ann.post(
        "/imports/catalog",
        json!({"vault": "keyless", "catalog": catalog, "createVault": true}),
    )
    .await;
    assert_eq!(file(ann, "keyless/own.pdf").await["contentType"], "application/vnd.age");
}

async fn the_new_deployment_renews(walrus: &Fleet, new: &mut Provider) {
    let end_epoch = file(&new.ann, "moved/object").await["endEpoch"].as_u64().unwrap();
    new.fleet.stop_control_plane().await;
    let publisher = walrus.cluster.standin().unwrap().publisher_url.clone();
    let arrival = EpochSkipper::new(publisher).jump(4).await.unwrap();
    assert_eq!(u64::from(arrival.epoch) + 1, end_epoch);
    new.fleet.start_control_plane().await;
    let mut ann = Account::new(&new.fleet, &new.ann.rest.key);
    std::mem::swap(&mut ann.cli.home, &mut new.ann.cli.home);
    new.ann = ann;
    for path in ["moved/blob.pdf", "moved/object"] {
        eventually("the file is renewed", async || {
            file(&new.ann, path).await["endEpoch"].as_u64() > Some(end_epoch)
        })
        .await;
    }
}

async fn a_newer_upload_is_replaced_only_on_request(ann: &Account) {
    success(ann.s3(Method::PUT, "/moved/object", "newer").await);
    ann.assert_fails(&format!("{IMPORT} --identity key.txt"), "use --overwrite").await;
    assert_eq!(file(ann, "moved/object").await["size"], 5);
    ann.run(&format!("{IMPORT} --identity key.txt --overwrite")).await;
    assert_eq!(file(ann, "moved/object").await["size"], 5_000);
}
