//! Video playback from a vault with server-side encryption.

use http::Method;
use serde_json::json;
use tokio::process::Command;
use wcdn_tests::{
    tools::{script, tool},
    uploader,
};

use crate::sites::run;

/// Arguments for an MP4 of about 5 MiB. Its index is at the end, so playback needs range requests.
const FFMPEG_ARGS: &str = "-nostdin -loglevel error -f lavfi -i testsrc2=size=160x90:rate=12 -t 20 \
    -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 12 \
    -b:v 2M -maxrate 2M -bufsize 1M -x264-params nal-hrd=cbr";

#[tokio::test(flavor = "multi_thread")]
async fn chromium_plays_and_seeks_an_encrypted_video_by_a_signed_url() {
    let home = tempfile::tempdir().unwrap();
    let video = home.path().join("talk.mp4");
    run(Command::new("ffmpeg").args(FFMPEG_ARGS.split_whitespace()).arg(&video)).await;

    let (fleet, rest) = uploader::fleet(|topology| topology.regions = 1).await;
    rest.has_vault(json!({"name": "videos", "serverSideEncryption": true})).await;
    let id = rest.upload_to("videos", "talk.mp4", &std::fs::read(video).unwrap().into()).await;
    assert_eq!(rest.sees(&id, "certified", 1).await["serverSideEncryption"], true);
    let file = json!({"vault": "videos", "path": "talk.mp4"}).to_string();
    let link = rest.ask(Method::POST, "/links", "application/json", file).await.json();

    let mut node = Command::new("node");
    node.arg(script("browser/video.mjs")).arg(tool("browser/node_modules"));
    let steps = run(node.arg(fleet.edge(0, link["path"].as_str().unwrap())).arg("0.2")).await;
    let steps = String::from_utf8(steps).unwrap();
    assert_eq!(steps.lines().count(), 4, "the start and three seeks: {steps}");
}
