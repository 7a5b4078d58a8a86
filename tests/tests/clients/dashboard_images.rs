//! Pictures of the dashboard, with viewers at work behind it. `WCDN_WRITE_IMAGES=1` copies the overview into the manual.

use std::{env, fs, path::Path, time::Duration};

use futures_util::future::join_all;
use http::Method;
use serde_json::json;
use tokio::time::{Instant, interval, sleep};
use wcdn_tests::{
    Fleet,
    browser::Browser,
    bytes, eventually,
    sites::{self, Deployer},
    uploader::{Uploader, fleet},
};

use crate::dashboard::has;

/// What a picture in the manual may have. Bytes.
const MOST: u64 = 200_000;

/// Charts of a quarter of an hour are full after one.
const FLOWS: Duration = Duration::from_secs(900);

/// Files with their bytes, those first that are asked for most.
const FILES: [(&str, &str, usize); 9] = [
    ("releases", "2026-12/desktop-4.2.dmg", 6_000_000),
    ("media", "assets/hero.avif", 184_000),
    ("media", "logo.svg", 9_000),
    ("media", "assets/app.js", 96_000),
    ("media", "assets/intro.webm", 2_400_000),
    ("talks", "opening.webm", 4_000_000),
    ("releases", "2026-12/notes.pdf", 240_000),
    ("talks", "day-2.webm", 3_100_000),
    ("talks", "slides.pdf", 900_000),
];

/// Sites, each with the message of its live deploy.
const SITES: [(&str, &str); 3] = [
    ("shop", "Fix the checkout button"),
    ("handbook", "Add the install guide"),
    ("blog", "Publish the release notes"),
];

/// What somebody uploads while a picture is taken.
const BROUGHT: [(&str, usize); 7] = [
    ("logo.svg", 3_100),
    ("changelog.md", 12_400),
    ("hero.avif", 184_000),
    ("handbook.pdf", 412_000),
    ("keynote.pdf", 940_000),
    ("day-3.webm", 9_800_000),
    ("desktop-4.3.dmg", 9_400_000),
];

/// Somebody who runs this, with a name that people have.
async fn operator(uploader: &mut Uploader) {
    let key = json!({"name": "ops-oncall", "scopes": ["*"], "allTenants": true});
    let key = has(uploader, Method::POST, "/keys", key).await;
    uploader.key = key["key"].as_str().unwrap().to_owned();
}

/// Ids of all files, once every region has them; one of them is pinned.
async fn stored(uploader: &Uploader) -> Vec<String> {
    for vault in ["releases", "media", "talks"] {
        uploader.has_vault(json!({"name": vault})).await;
    }
    let mut ids = Vec::new();
    for (seed, (vault, name, length)) in (0..).zip(FILES) {
        ids.push(uploader.upload_to(vault, name, &bytes(seed, length)).await);
    }
    for id in &ids {
        let file = uploader.sees(id, "certified", 3).await;
        if file["name"] == "assets/intro.webm" {
            let pin = format!("/pins/{}", file["blobId"].as_str().unwrap());
            has(uploader, Method::PUT, &pin, json!({"note": "front page"})).await;
        }
    }
    ids
}

/// Creates and deploys [`SITES`].
async fn deploy_sites(fleet: &Fleet) {
    let deployer = Deployer { operator: fleet.operator() };
    for (name, message) in SITES {
        deployer.create_site(name).await;
        let page = format!("<p>{message}</p>").repeat(300);
        let files = [("index.html", page.as_str())];
        let mut request = sites::manifest(name, &files);
        request.message = message.into();
        deployer.publish(&deployer.stage(request, &files).await).await;
    }
}

/// Viewers of a region, more of them now and then; they do not end.
async fn views(fleet: &Fleet, edge: usize) {
    let (begun, mut rhythm) = (Instant::now(), interval(Duration::from_millis(150)));
    loop {
        rhythm.tick().await;
        let wave = begun.elapsed().as_secs() / 70 + edge as u64;
        for _ in 0..=wave % 3 {
            let dice: [usize; 2] = rand::random::<[u32; 2]>().map(|it| it as usize);
            let (vault, name, _) = FILES[(dice[0] % FILES.len()).min(dice[1] % FILES.len())];
            // Some want what nobody wanted before.
            let path = match dice[0] % 40 {
                0 => format!("/cdn/{}", fleet.store(bytes(dice[1] as u64, 20_000)).await),
                _ => format!("/cdn/n/{vault}/{name}"),
            };
            let asking = fleet.client.request(Method::GET, &fleet.edge(edge, &path));
            let reply = asking.header("range", "bytes=0-65535").send().await;
            assert!(reply.status.is_success(), "{path}: {reply:?}");
            let host = format!("{}.localhost", SITES[dice[1] % SITES.len()].0);
            let reply = sites::get(fleet, edge, &host, "/").await;
            assert!(reply.status.is_success(), "{host}: {reply:?}");
        }
    }
}

/// Waits until the analytics pages have traffic to show.
async fn wait_for_analytics(uploader: &Uploader) {
    eventually("edges have told what viewers take", async || {
        let path = "/analytics/top?kind=content";
        let top = uploader.ask(Method::GET, path, "text/plain", "").await.json();
        top["items"].as_array().is_some_and(|items| items.len() > 4)
    })
    .await;
}

/// Checks the pages, and saves their pictures if there is a folder.
async fn pictures(fleet: &Fleet, uploader: &Uploader, shown: &str, folder: Option<&Path>) {
    let home = tempfile::tempdir().unwrap();
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    let mut more = vec![folder.map(text).unwrap_or_default(), shown.to_owned()];
    for (seed, (name, length)) in (100..).zip(BROUGHT) {
        let path = home.path().join(name);
        fs::write(&path, bytes(seed, length)).unwrap();
        more.push(text(&path));
    }
    let more: Vec<&str> = more.iter().map(String::as_str).collect();
    let mut browser = Browser::open(fleet, "images.mjs", &uploader.key, &more).await;
    let told = browser.tells("pictures").await;
    for (name, length) in told.as_object().unwrap() {
        assert!(length.as_u64().unwrap() < MOST, "{name} has {length} bytes");
    }
    browser.ends().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_show_viewer_traffic_during_uploads() {
    if env::var_os("WCDN_WRITE_IMAGES").is_some() {
        Box::pin(take_pictures_under_load(true)).await;
        return;
    }
    let (fleet, uploader) = fleet(|_| {}).await;
    uploader.has_vault(json!({"name": "media"})).await;
    let mut files = Vec::new();
    for seed in 0..5 {
        files.push(uploader.upload_to("media", &format!("{seed}.bin"), &bytes(seed, 5_000)).await);
    }
    for id in &files {
        let file = uploader.sees(id, "certified", 3).await;
        fleet.everywhere(&format!("/cdn/{}", file["blobId"].as_str().unwrap())).await;
    }
    wait_for_analytics(&uploader).await;
    pictures(&fleet, &uploader, &files[0], None).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn extended_pictures_under_viewer_load_are_small_enough_for_the_manual() {
    Box::pin(take_pictures_under_load(false)).await;
}

async fn take_pictures_under_load(is_for_manual: bool) {
    let (fleet, mut uploader) = fleet(sites::configure).await;
    operator(&mut uploader).await;
    let files = stored(&uploader).await;
    deploy_sites(&fleet).await;
    let folder = tempfile::tempdir().unwrap();
    let manual = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/images");
    let taking = async {
        if is_for_manual {
            sleep(FLOWS).await;
        }
        wait_for_analytics(&uploader).await;
        pictures(&fleet, &uploader, &files[4], Some(folder.path())).await;
        if is_for_manual {
            fs::copy(folder.path().join("overview.png"), manual.join("overview.png")).unwrap();
        }
    };
    tokio::select! {
        () = taking => (),
        _ = join_all((0..3).map(|edge| views(&fleet, edge))) => unreachable!("viewers do not end"),
    }
}
