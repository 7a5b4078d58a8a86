//! Imports of the IDs, URLs and JSON that Walrus gives its users.

use bytes::Bytes;
use http::Method;
use serde_json::{Value, json};
use wcdn_node::config::Only;
use wcdn_tests::{Fleet, bytes};
use wcdn_walrus::Encoding;

use crate::{
    support::account::{Account, text},
    uploads::fleet,
};

/// One more file than a response has results.
const MANY: u64 = 101;

async fn assert_serves(fleet: &Fleet, name: &str, content: &Bytes) {
    let reply = fleet.get(&format!("/cdn/n/v/{name}")).await;
    assert!(reply.body == *content, "{name}: {}, {} bytes", reply.status, reply.body.len());
}

#[tokio::test]
async fn every_form_of_id_imports_its_own_file_on_an_edge_that_serves_only_names() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.encoding = Encoding::new(200).unwrap();
        topology.edge.content.only = Some(Only::Names);
    })
    .await;
    uploader.has_vault(json!({"name": "v"})).await;
    let user = Account::new(&fleet, &uploader.key);
    let import = "vaults import blobs list --vault v";
    let [a, b] = [1, 2].map(|seed| bytes(seed, 3_000));
    let files = [("/img/a.png", a.clone(), "image/png"), ("b", b.clone(), "text/css")];
    let (quilt, stored) = fleet.store_quilt(&files).await;
    let patch = text(&stored["storedQuiltBlobs"][1]["quiltPatchId"]);
    let quilt_object = text(&stored["blobStoreResult"]["newlyCreated"]["blobObject"]["id"]);
    // This blob has the length of a quilt.
    let plain = bytes(3, usize::try_from(2 * fleet.encoding.symbols()).unwrap());
    let url = format!("{}/v1/blobs", fleet.publisher());
    let response = fleet.client.request(Method::PUT, &url).body(plain.clone()).send().await.json();
    let object = text(&response["newlyCreated"]["blobObject"]["id"]);
    // This one also starts with a quilt's version, but has no index.
    let lookalike = Bytes::from([&[1, 255, 255, 255, 255][..], &plain[5..]].concat());
    let lookalike_id = fleet.store(lookalike.clone()).await;

    let list = format!(
        "name,id,blobId\nboth,{patch},{quilt}\nimg/a.png,,{quilt}\nfolder/,{quilt_object},\n\
         url,https://a.example/v1/blobs/by-quilt-id/{quilt}/%2Fimg%2Fa.png,{quilt}\n\
         object,https://a.example/v1/blobs/by-object-id/{object},\nlookalike,{lookalike_id},\n"
    );
    user.cli.write("list", list);
    user.run(import).await;
    user.cli.write("list", json!([{"id": patch, "blobId": quilt.to_string()}]).to_string());
    user.run(import).await;
    fleet.operator().barrier().await;
    for (name, content) in [
        ("both", &b),
        ("img/a.png", &a),
        ("folder/img/a.png", &a),
        ("folder/b", &b),
        ("url", &a),
        ("object", &plain),
        ("lookalike", &lookalike),
        ("b", &b),
    ] {
        assert_serves(&fleet, name, content).await;
    }
    assert!(text(&uploader.file("v%2Fb").await["contentType"]).starts_with("text/css"));
    user.cli.write("list", format!("c.png,{quilt}\n"));
    user.assert_fails(import, "is not one of the 2 files").await;

    // The last of these files has a name that the first quilt has already supplied.
    let names = Vec::from_iter((1..MANY).map(|n| format!("{n:03}")).chain(["b".to_owned()]));
    let files = names.iter().zip(10..).map(|(name, seed)| (name.as_str(), bytes(seed, 20), "a/b"));
    let (large, _) = fleet.store_quilt(&Vec::from_iter(files)).await;
    let mut request = json!({"vault": "v", "files": [{"blobId": large.to_string()}]});
    let first = user.post("/imports/files", request.clone()).await;
    assert_eq!(first["results"][99]["name"], "100", "{first}");
    request["cursor"] = first["next"].clone();
    let last = user.post("/imports/files", request).await;
    assert!(text(&last["results"][0]["problem"]).contains("has other content"), "{last}");
    assert_eq!(last["next"], Value::Null);
    user.cli.write("list", format!("all/,{large}\n"));
    let preview = user.run_json(&format!("{import} --dry-run")).await;
    assert_eq!(preview["files"][100]["name"], "all/b");

    assert_eq!(fleet.metric_of(0, "wcdn_events_not_ours_total", "").await, 0.0);
}
