//! Tenants that upload the same bytes share no quilt and no cost, and a failed upload keeps its bytes.

use std::collections::BTreeSet;

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_proto::{ByteSize, ContentId, Span};
use wcdn_tests::{bytes, eventually};

use crate::uploads::{Uploader, fault, fleet, payments::paid_frost};

fn quilt(file: &Value) -> wcdn_proto::BlobId {
    match file["blobId"].as_str().unwrap().parse().unwrap() {
        ContentId::Patch(patch) => patch.quilt(),
        ContentId::Blob(_) => panic!("not in a quilt: {file}"),
    }
}

async fn post(uploader: &Uploader, path: &str) -> Value {
    let reply = uploader.ask(Method::POST, path, "application/json", "").await;
    assert_eq!(reply.status, StatusCode::OK, "{reply:?}");
    reply.json()
}

#[tokio::test]
async fn each_vault_gets_its_own_quilt_even_for_identical_files() {
    let (_fleet, uploader) = fleet(|it| it.regions = 1).await;
    let mut files = Vec::new();
    for (name, owner, access) in
        [("private", "b", "private"), ("public", "b", "public"), ("other", "a", "public")]
    {
        uploader
            .has_vault(json!({"name": name, "owner": owner, "access": access, "batch": true}))
            .await;
        files.push(uploader.upload_to(name, "robots.txt", &bytes(1, 100)).await);
    }
    files.push(uploader.upload_to("private", "salaries.csv", &bytes(2, 100)).await);
    let mut quilts = Vec::new();
    for file in &files {
        quilts.push(quilt(&uploader.sees(file, "certified", 0).await));
    }
    assert_eq!(quilts[..3].iter().collect::<BTreeSet<_>>().len(), 3);
    assert!(!quilts[1..3].contains(&quilts[3]));
}

#[tokio::test]
async fn storage_is_billed_to_the_tenant_that_ordered_it() {
    let (fleet, uploader) = fleet(|it| it.regions = 1).await;
    let mut costs = Vec::new();
    for (owner, epochs) in [("b", 2), ("a", 53)] {
        uploader.has_vault(json!({"name": owner, "owner": owner, "epochs": epochs})).await;
        let before = paid_frost(&fleet.publisher()).await;
        let file = uploader.upload_to(owner, "lib.js", &bytes(1, 100)).await;
        uploader.sees(&file, "certified", 0).await;
        costs.push((owner, file, paid_frost(&fleet.publisher()).await - before));
    }
    assert!(costs[1].2 > 10 * costs[0].2, "{costs:?}");
    for (owner, file, paid) in costs {
        assert_eq!(uploader.file(&file).await["costFrost"], paid);
        eventually(&format!("{owner} is billed {paid}"), async || {
            let usage =
                uploader.ask(Method::GET, "/analytics/usage", "text/plain", "").await.json();
            let owners = usage["usages"].as_array().unwrap();
            owners.iter().any(|it| it["owner"] == owner && it["costFrost"] == paid)
        })
        .await;
    }
}

#[tokio::test]
async fn failed_uploads_keep_their_bytes_count_against_their_owner_and_can_be_retried() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.control.storing.give_up_after = Span::secs(1);
        topology.control.uploads.max_file = ByteSize::new(1 << 20);
        topology.control.uploads.max_spool = ByteSize::new(4 << 20);
    })
    .await;
    uploader.has_vault(json!({"name": "photos", "owner": "a"})).await;
    uploader.has_vault(json!({"name": "other", "owner": "b"})).await;
    fault(&fleet.publisher(), json!({"fail_after_payment": true})).await;
    let (first, second) = (bytes(1, 1 << 20), bytes(2, 1 << 20));
    let files = [uploader.upload("1", &first).await, uploader.upload("2", &second).await];
    for file in &files {
        uploader.sees(file, "failed", 0).await;
    }
    fault(&fleet.publisher(), json!({})).await;

    let form = "--e\r\ncontent-disposition: form-data; name=\"vault\"\r\n\r\nphotos\r\n--e\r\n\
                content-disposition: form-data; name=\"file\"; filename=\"3\"\r\n\r\nx\r\n--e--\r\n";
    let third = async || {
        uploader.ask(Method::POST, "/files", "multipart/form-data; boundary=e", form).await.status
    };
    assert_eq!(third().await, StatusCode::INSUFFICIENT_STORAGE);
    uploader.upload_to("other", "3", &bytes(3, 100)).await;

    assert_ne!(post(&uploader, &format!("/files/{}/retry", files[0])).await["status"], "failed");
    assert_eq!(post(&uploader, "/vaults/photos/retry").await["queued"], 1);
    for (file, content) in files.iter().zip([first, second]) {
        let file = uploader.sees(file, "certified", 1).await;
        let url = file["urls"].as_object().unwrap().values().next().unwrap().as_str().unwrap();
        assert!(uploader.client.get(url).await.body == content);
    }
    assert_eq!(third().await, StatusCode::CREATED);
}
