//! A deployment with `uploads.enabled = false` serves imported files, and rejects everything that would buy storage.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_tests::{bytes, eventually, uploader};

use crate::support::account::Account;

#[tokio::test]
async fn imports_are_served_but_uploads_deploys_and_renewals_are_rejected() {
    let (fleet, operator) = uploader::fleet(|topology| {
        topology.regions = 1;
        topology.control.uploads.enabled = false;
    })
    .await;
    let account = Account::new(&fleet, &operator.key);
    let content = bytes(1, 2_000);
    let blob = fleet.store(content.clone()).await;
    account.cli.write("list.csv", format!("name,id\na.bin,{blob}\n"));
    account.cli.write("dist/index.html", "home");
    account.run("vaults create media --access public").await;
    account.run("vaults import blobs list.csv --vault media").await;
    eventually("the imported file is served", async || {
        fleet.get("/cdn/n/media/a.bin").await.body == content
    })
    .await;

    let advice = "enable-uploads";
    for line in [
        "upload list.csv --vault media",
        "upload dist --vault media",
        "deploy dist --site blog",
        "files renew media/a.bin",
        "vaults import blobs list.csv --vault media --renew",
    ] {
        account.assert_fails(line, advice).await;
    }
    let upload_url = json!({"vault": "media", "name": "b", "maxBytes": 1, "anyType": true});
    for reply in [
        operator.send_file("media", "b", b"b").await,
        account.send(Method::POST, "/upload-urls", upload_url).await,
        account.s3(Method::PUT, "/media/b", "b").await,
    ] {
        let names_advice = String::from_utf8_lossy(&reply.body).contains(advice);
        assert!(reply.status.is_client_error() && names_advice, "{reply:?}");
    }
    let file = account.send(Method::GET, "/files/media%2Fb", Value::Null).await;
    assert_eq!(file.status, StatusCode::NOT_FOUND);
}
