//! The application of the guide to user uploads, in Chromium.

#[path = "user_uploads/own_domain.rs"]
mod own_domain;

use std::{
    fs::{self, File},
    os::unix::fs::{FileExt as _, symlink},
    path::Path,
    time::Duration,
};

use http::Method;
use serde_json::{Value, json};
use tokio::{process::Command, time::timeout};
use wcdn_proto::{BlobId, ByteSize};
use wcdn_tests::{
    Fleet,
    browser::Browser,
    tools::tool,
    uploader::{self, Uploader},
};

use crate::{desk::printed, python, sites::run, typescript::install_client};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

const VAULTS: [&str; 2] = ["plain", "encrypted"];

/// Arguments for an MP4 of 1 MB per second. The constant bit rate maps byte offsets to times.
const VIDEO_ARGS: &str = "-f lavfi -i testsrc2=size=320x180:rate=12 \
    -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 12 \
    -b:v 8M -maxrate 8M -bufsize 1M -x264-params nal-hrd=cbr";

/// Arguments for a JPEG of 12 megapixels, with noise like a camera's.
const PHOTO_ARGS: &str = "-vf scale=4032:3024,noise=c0s=8 -pix_fmt yuvj420p -q:v 4 -f mjpeg -";

/// Length of the start marker and the EXIF segment of `rotated.jpg`.
const EXIF_HEADER_BYTES: usize = 38;

const CERTIFICATION_TIMEOUT: Duration = Duration::from_secs(600);

struct Sizes {
    video: ByteSize,
    part: ByteSize,
}

impl Sizes {
    fn from_env() -> Self {
        if std::env::var("WCDN_FULL_VIDEO").is_ok_and(|value| value == "1") {
            return Self { video: ByteSize::mib(1_024), part: ByteSize::mib(100) };
        }
        // The connection must drop after the SDK's first request of 8 MiB.
        Self { video: ByteSize::mib(9), part: ByteSize::mib(4) }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_page_without_a_key_uploads_and_shows_a_photo_and_a_split_video() {
    let sizes = Sizes::from_env();
    let folder = tempfile::tempdir().unwrap();
    let project = folder.path();
    install_app(project).await;
    create_photo(&project.join("photo.jpg")).await;
    create_video(&project.join("video.mp4"), sizes.video).await;
    let (fleet, rest) = uploader::fleet(|topology| {
        topology.regions = 1;
        topology.max_body = usize::try_from(sizes.part.bytes() + (1 << 20)).unwrap();
        topology.control.uploads.part_size = sizes.part;
        // The script maps this host to a relay that drops connections.
        topology.control.uploads.public_url = Some("http://api.localhost".parse().unwrap());
    })
    .await;
    for name in VAULTS {
        let vault = json!({
            "name": name,
            "access": "public",
            "resizeImages": true,
            "strictImages": true,
            "serverSideEncryption": name == "encrypted",
        });
        rest.has_vault(vault).await;
    }
    let key = create_key(&rest, &VAULTS).await;
    fleet.operator().barrier().await;

    let mut args = vec![project.to_str().unwrap(), env!("CARGO_TARGET_TMPDIR")];
    args.extend(VAULTS);
    let mut browser = Browser::open(&fleet, "user_uploads.mjs", &key, &args).await;
    browser.tells("opened").await;

    // Thumbnails must not wait for Walrus.
    uploader::fault(&fleet.publisher(), json!({"status": 503})).await;
    browser.go_on().await;
    browser.tells("thumbnails").await;
    uploader::fault(&fleet.publisher(), json!({})).await;
    browser.go_on().await;

    for vault in VAULTS {
        Box::pin(check_video(&fleet, &mut browser, project, vault)).await;
    }
    browser.ends().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_python_functions_upload_and_sign_a_private_document() {
    const USAGE: &str = r#"
import json
from urllib.request import Request, urlopen

put = Request(create_upload_url("ann", "a.pdf"), b"%PDF-1.7 text", method="PUT")
name = json.load(urlopen(put))["file"]["name"]
response = urlopen(download_url("ann", name))
print(response.headers["content-type"], response.read().decode())
"#;
    let (fleet, rest) = uploader::fleet(|topology| topology.regions = 1).await;
    rest.has_vault(json!({"name": "documents", "serverSideEncryption": true})).await;
    let key = create_key(&rest, &["documents"]).await;
    let home = tempfile::tempdir().unwrap();
    let mut python = python::with_client(home.path()).await;
    let api = format!("http://{}", fleet.cluster.control_plane().unwrap().http);
    python.envs([("API_URL", api), ("WCDN_APP_KEY", key)]);
    let output = printed(python.arg("-c").arg(code_block("python") + USAGE)).await;
    assert_eq!(output.trim(), "application/pdf %PDF-1.7 text");
}

/// Returns the guide's first code block in a language.
fn code_block(language: &str) -> String {
    let guide = fs::read_to_string(format!("{ROOT}/docs/guides/user-uploads.md")).unwrap();
    let (_, rest) = guide.split_once(&format!("```{language}\n")).unwrap();
    rest.split_once("```").unwrap().0.to_owned()
}

/// Saves the guide's code blocks as the files that it names.
async fn install_app(project: &Path) {
    install_client(project).await;
    let package = tool("js/node_modules/standardwebhooks");
    symlink(package, project.join("node_modules/standardwebhooks")).unwrap();
    for (language, name) in [("js", "server.mjs"), ("html", "index.html")] {
        fs::write(project.join(name), code_block(language)).unwrap();
    }
}

fn ffmpeg() -> Command {
    let mut command = Command::new("ffmpeg");
    command.args(["-nostdin", "-loglevel", "error"]);
    command
}

/// Creates a portrait photo as a phone stores it: landscape pixels, and EXIF orientation 6.
async fn create_photo(path: &Path) {
    let images = Path::new(ROOT).join("image/tests/images");
    let source = images.join("photo.jpg");
    let jpeg = run(ffmpeg().arg("-i").arg(source).args(PHOTO_ARGS.split_whitespace())).await;
    let rotated = fs::read(images.join("rotated.jpg")).unwrap();
    fs::write(path, [&rotated[..EXIF_HEADER_BYTES], &jpeg[2..]].concat()).unwrap();
}

async fn create_video(path: &Path, min_size: ByteSize) {
    let seconds = min_size.bytes().div_ceil(1_000_000).to_string();
    run(ffmpeg().args(VIDEO_ARGS.split_whitespace()).arg("-t").arg(seconds).arg(path)).await;
    assert!(fs::metadata(path).unwrap().len() >= min_size.bytes());
}

/// Returns an API key with the guide's scopes.
async fn create_key(rest: &Uploader, vaults: &[&str]) -> String {
    let settings =
        json!({"name": "app", "scopes": ["files:upload", "files:read"], "vaults": vaults});
    post(rest, "/keys", settings).await["key"].as_str().unwrap().to_owned()
}

async fn post(rest: &Uploader, path: &str, body: Value) -> Value {
    let body = if body.is_null() { String::new() } else { body.to_string() };
    let reply = rest.ask(Method::POST, path, "application/json", body).await;
    assert!(reply.status.is_success(), "{path}: {reply:?}");
    reply.json()
}

/// Follows a vault's video through its upload, certification, a purge and playback.
async fn check_video(fleet: &Fleet, browser: &mut Browser, project: &Path, vault: &str) {
    let rest = Uploader::of(fleet);
    let url = browser.tells("uploaded").await;
    let list = get(&rest, &format!("/files?vault={vault}")).await;
    let files = list["items"].as_array().unwrap();
    // The page requested the name "other.png" for the third file.
    assert_eq!(files.len(), 3, "{list}");
    assert!(files.iter().all(|it| it["name"].as_str().unwrap().starts_with("uploads/")), "{list}");

    let video = files.iter().find(|file| file["url"] == url).unwrap();
    let certified = wait_until_certified(&rest, video["id"].as_str().unwrap());
    let video = timeout(CERTIFICATION_TIMEOUT, certified).await.expect("the video is certified");
    assert_eq!(video["serverSideEncryption"] == true, vault == "encrypted", "{video}");
    let parts = video["parts"].as_array().unwrap();
    assert!(parts.len() >= 3, "{video}");
    let boundaries: Vec<u64> = parts[1..].iter().map(|it| it["offset"].as_u64().unwrap()).collect();
    let stored_bytes: u64 = parts.iter().map(|part| part["size"].as_u64().unwrap()).sum();
    let layout = json!({"boundaries": boundaries, "storedBytes": stored_bytes});
    fs::write(project.join("parts.json"), layout.to_string()).unwrap();

    // These reads also give the purge something to remove from every part.
    fleet.operator().barrier().await;
    let original = File::open(project.join("video.mp4")).unwrap();
    for boundary in boundaries {
        assert_bytes_around(fleet, url.as_str().unwrap(), &original, boundary).await;
    }
    fleet.operator().purge_all().await;
    let mut fetches = Vec::new();
    for part in parts {
        let id: BlobId = part["blobId"].as_str().unwrap().parse().unwrap();
        fetches.push((id, fleet.fetches(&id).await));
    }

    browser.go_on().await;
    browser.tells("played").await;
    for (id, before) in fetches {
        assert!(fleet.fetches(&id).await > before, "{vault}: playback did not fetch part {id}");
    }
    browser.go_on().await;
}

async fn get(rest: &Uploader, path: &str) -> Value {
    let reply = rest.ask(Method::GET, path, "text/plain", "").await;
    assert!(reply.status.is_success(), "{path}: {reply:?}");
    reply.json()
}

/// Returns the certified file. A full-size video can take longer than `Uploader::sees` waits.
async fn wait_until_certified(rest: &Uploader, id: &str) -> Value {
    loop {
        let file = get(rest, &format!("/files/{id}?wait=5s")).await;
        assert_ne!(file["status"], "failed", "{file}");
        if file["status"] == "certified" {
            return rest.file(id).await;
        }
    }
}

/// Compares 1 MiB around an offset. Encryption moves a boundary by about 256 KiB per GiB.
async fn assert_bytes_around(fleet: &Fleet, url: &str, original: &File, offset: u64) {
    let mut expected = vec![0_u8; 1 << 20];
    let length = expected.len() as u64;
    let start = offset - length / 2;
    original.read_exact_at(&mut expected, start).unwrap();
    let reply = fleet.client.range(url, &format!("bytes={start}-{}", start + length - 1)).await;
    assert_eq!(reply.status, 206, "{:?}", reply.headers);
    assert!(reply.body == expected, "{url} differs around byte {offset}");
}
