//! Files that Mysten's SDK has encoded appear in a vault that follows their wallet, and a page shows their thumbnails.

use std::{fs, path::Path};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::{Value, json};
use tokio::process::Command;
use wcdn_dev::standin::chain::{STAKING_OBJECT, SYSTEM_OBJECT};
use wcdn_node::config::Only;
use wcdn_tests::{
    Fleet, eventually,
    tools::{self, tool},
    uploader::fleet,
};
use wcdn_walrus::ObjectId;

use crate::{
    desk::{printed, script},
    sites::run,
};

const OWNER: ObjectId = ObjectId::from_bytes([0xa1; 32]);
const STRANGER: ObjectId = ObjectId::from_bytes([0xb0; 32]);

/// Renders one frame. `source` has ffmpeg's filter and the options of its codec.
async fn render_image(source: &str) -> Bytes {
    let args = format!("-nostdin -loglevel error -f lavfi -i {source} -frames:v 1 -f image2pipe -");
    run(Command::new("ffmpeg").args(args.split(' '))).await.into()
}

/// Shows images in Chromium, and returns their natural widths. Saves the page as `target/tmp/followed-vault.png`.
async fn show_gallery(urls: &[String]) -> Vec<u32> {
    let screenshot = Path::new(env!("CARGO_TARGET_TMPDIR")).join("followed-vault.png");
    let mut node = Command::new("node");
    node.arg(tools::script("browser/gallery.mjs")).arg(tool("browser/node_modules"));
    serde_json::from_slice(&run(node.arg(screenshot).args(urls)).await).unwrap()
}

/// Encodes files, each with its name and media type, as a quilt. Returns its blob ID and its bytes.
async fn encode_with_sdk(fleet: &Fleet, files: &[(&str, &str, Bytes)]) -> (String, Bytes) {
    let files = files.iter().map(|(name, media_type, content)| {
        let contents = BASE64_STANDARD.encode(content);
        json!({"identifier": name, "tags": {"content-type": media_type}, "contents": contents})
    });
    let input = json!({
        "fullNode": fleet.cluster.standin().unwrap().full_node_url.to_string(),
        "storageNodes": [],
        "systemObject": SYSTEM_OBJECT.to_string(),
        "stakingObject": STAKING_OBJECT.to_string(),
        "files": Vec::from_iter(files),
    });
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("input.json");
    fs::write(&file, input.to_string()).unwrap();
    let mut node = Command::new("node");
    node.arg(script("walrus-encode.mjs")).arg(tool("walrus/node_modules")).arg(file);
    let quilt: Value = serde_json::from_str(&printed(&mut node).await).unwrap();
    let content = BASE64_STANDARD.decode(quilt["content"].as_str().unwrap()).unwrap();
    (quilt["blobId"].as_str().unwrap().to_owned(), content.into())
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_shows_thumbnails_of_a_quilt_from_the_sdk_but_not_a_foreign_blob() {
    let (fleet, uploader) = fleet(|topology| {
        topology.regions = 1;
        topology.edge.content.only = Some(Only::Own);
    })
    .await;
    uploader.has_vault(json!({"name": "nfts", "resizeImages": true})).await;
    let follow = json!({"address": OWNER.to_string()}).to_string();
    let reply = uploader.ask(Method::POST, "/vaults/nfts/follow", "application/json", follow).await;
    assert!(reply.status.is_success(), "{reply:?}");

    let jpeg = render_image("mandelbrot=size=960x640 -pix_fmt yuvj420p -c:v mjpeg").await;
    let png = render_image("testsrc2=size=640x640 -c:v png").await;
    let files = [
        ("art/1", "image/jpeg", jpeg),
        ("art/2", "image/png", png),
        ("1.json", "application/json", Bytes::from_static(b"{\"name\": \"One\"}")),
    ];
    let (quilt, content) = encode_with_sdk(&fleet, &files).await;
    let wallets = &fleet.cluster.standin().unwrap().wallets;
    let stored = wallets.store(OWNER, content, 5).await.unwrap();
    let advert = render_image("smptebars=size=640x480 -c:v png").await;
    let unsolicited = wallets.store(STRANGER, advert, 5).await.unwrap();
    wallets.transfer(unsolicited.object, OWNER).unwrap();

    let thumbnail_url = |path: &str| fleet.edge(0, &format!("{path}?width=256&format=auto"));
    let mut urls = Vec::new();
    for (name, media_type, content) in &files {
        let path = format!("/cdn/n/nfts/{quilt}/{name}");
        eventually(name, async || fleet.get(&path).await.body == *content).await;
        let file = uploader.file(&format!("nfts/{quilt}/{name}").replace('/', "%2F")).await;
        assert!(file["contentType"].as_str().unwrap().starts_with(media_type), "{file}");
        assert_eq!(file["size"], content.len());
        assert_eq!(file["suiObject"], stored.object.to_string());
        let by_patch_id = format!("/cdn/{}", file["blobId"].as_str().unwrap());
        eventually(&by_patch_id, async || fleet.get(&by_patch_id).await.body == *content).await;
        if media_type.starts_with("image/") {
            urls.push(thumbnail_url(&by_patch_id));
        }
    }

    eventually("the unsolicited blob is skipped", async || {
        let follow = uploader.ask(Method::GET, "/vaults/nfts/follow", "text/plain", "").await;
        follow.json()["skippedBlobs"] == 1
    })
    .await;
    let foreign = thumbnail_url(&format!("/cdn/{}", unsolicited.blob));
    let refused = fleet.client.get(&foreign).await;
    assert_eq!(refused.status, StatusCode::FORBIDDEN, "{refused:?}");
    assert_eq!(refused.code(), "NOT_SERVED_HERE");
    urls.push(foreign);
    assert_eq!(show_gallery(&urls).await, [256, 256, 0]);
}
