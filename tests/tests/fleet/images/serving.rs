//! Responses for resized images on one edge.

use http::Method;
use serde_json::json;
use wcdn_proto::{ByteSize, pb::admin::v1::DeployFile};
use wcdn_tests::{
    Fleet,
    sites::{self, Deployer},
};

use super::{AVIF, JOBS, PHOTO, create_vaults, png_size, store};

const ROTATED: &[u8] = include_bytes!("../../../../image/tests/images/rotated.jpg");
const JPEG_XL: &[u8] = include_bytes!("../../../../image/tests/images/jxl/lossy.jxl");
const HUGE: &[u8] = include_bytes!("../../../../image/tests/images/huge.png");

const JSON: &str = "application/json";

#[tokio::test]
async fn a_variant_has_its_own_headers_and_follows_purge_block_and_deletion() {
    let fleet = Fleet::single(sites::configure).await;
    let rest = create_vaults(&fleet).await;
    let file = store(&fleet, "plain", "a.jpg", ROTATED).await;
    let path = "/cdn/n/plain/a.jpg?width=100&format=png";
    let get_with = async |path: &str, name: &str, value: &str| {
        fleet.client.request(Method::GET, &fleet.edge(0, path)).header(name, value).send().await
    };
    let miss = fleet.get(path).await;
    let hit = get_with(path, "range", "bytes=0-9").await;
    for (reply, result) in [(&miss, "MISS"), (&hit, "HIT")] {
        assert!(matches!(png_size(reply), [128, 170 | 171]));
        assert_eq!(reply.header("x-cache"), result);
        assert_eq!(reply.header("accept-ranges"), "none");
        assert!(reply.header("cache-status").contains("detail=resized"));
        assert!(reply.header("etag").starts_with("W/"));
    }
    assert_eq!(fleet.get(&format!("{path}&v=fil_1.2")).await.body, miss.body);
    assert_eq!(get_with(path, "if-none-match", miss.header("etag")).await.status, 304);
    assert_eq!(
        get_with("/cdn/n/plain/a.jpg", "if-none-match", miss.header("etag")).await.body,
        ROTATED
    );
    for (accept, media) in [("image/webp", "image/webp"), ("*/*", "image/jpeg")].repeat(2) {
        let reply = get_with("/cdn/n/plain/a.jpg?width=64&format=auto", "accept", accept).await;
        assert_eq!(reply.header("content-type"), media);
        assert_eq!(reply.header("vary"), "accept");
    }
    assert_eq!(fleet.metric(JOBS, "resized").await, 3.0);

    let blob = [file["blobId"].as_str().unwrap()];
    fleet.operator().purge(&blob).await;
    assert_eq!(fleet.get(path).await.body, miss.body);
    assert_eq!(fleet.metric(JOBS, "resized").await, 4.0);
    fleet.operator().block(&blob).await;
    assert_eq!(fleet.get(path).await.status, 451);
    fleet.operator().unblock(&blob).await;
    assert_eq!(fleet.get(path).await.status, 200);
    let route = format!("/files/{}", file["id"].as_str().unwrap());
    assert!(rest.ask(Method::DELETE, &route, JSON, "").await.status.is_success());
    fleet.operator().barrier().await;
    assert_eq!(fleet.get(path).await.status, 404);
    fleet.stop().await;
}

#[tokio::test]
async fn a_box_crops_or_bounds_the_image_and_a_download_has_the_variants_extension() {
    let fleet = Fleet::single(sites::configure).await;
    create_vaults(&fleet).await;
    store(&fleet, "plain", "a.jpg", PHOTO).await;
    let get = async |query: &str| fleet.get(&format!("/cdn/n/plain/a.jpg?{query}")).await;
    for (query, size) in [
        ("width=128&height=128&fit=cover", [128, 128]),
        ("width=100px&amp;height=100px&amp;fit=Cover", [128, 128]),
        ("width=300&height=200&fit=cover", [512, 341]),
        ("width=1000&height=1000&fit=cover", [480, 480]),
        ("width=128&height=128", [128, 96]),
        ("height=60", [85, 64]),
        ("width=128", [128, 96]),
    ] {
        assert_eq!(png_size(&get(&format!("{query}&format=png")).await), size, "{query}");
    }
    assert_eq!(fleet.metric(JOBS, "resized").await, 6.0);
    for (query, disposition) in [
        ("format=webp&download=true", r#"attachment; filename="a.webp""#),
        ("format=auto&download=true", r#"attachment; filename="a.jpg""#),
        ("format=auto&filename=me.png", r#"inline; filename="me.jpg""#),
    ] {
        assert_eq!(get(query).await.header("content-disposition"), disposition);
    }
    fleet.stop().await;
}

#[tokio::test]
async fn signed_and_site_urls_resize_only_with_access_and_the_setting() {
    let fleet = Fleet::single(sites::configure).await;
    let rest = create_vaults(&fleet).await;
    rest.has_vault(json!({"name": "mine", "access": "key", "resizeImages": true})).await;
    let file = store(&fleet, "mine", "a.jpg", PHOTO).await;
    let request = json!({"vault": "mine", "path": "a.jpg"}).to_string();
    let link = rest.ask(Method::POST, "/links", JSON, request).await.json();
    let signed =
        fleet.get(&format!("{}?width=64&format=png", link["path"].as_str().unwrap())).await;
    assert_eq!(png_size(&signed), [64, 48]);
    // The dashboard signs a whole vault, and adds `v` to bypass the browser's cache.
    let request = json!({"vault": file["vaultId"], "covers": "vault"}).to_string();
    let folder = rest.ask(Method::POST, "/links", JSON, request).await.json();
    let preview = format!("{}a.jpg?v=fil_1.2", folder["path"].as_str().unwrap());
    assert_eq!(fleet.get(&preview).await.body, PHOTO);
    assert_eq!(fleet.get(&format!("{preview}&width=64&format=png")).await.body, signed.body);
    assert!(signed.header("cache-control").contains("private"));
    assert!(!signed.header("etag").contains(file["blobId"].as_str().unwrap()));
    assert_eq!(fleet.get("/cdn/n/mine/a.jpg?width=64&format=png").await.status, 401);

    let deployer = Deployer { operator: fleet.operator() };
    let vault = deployer.create_site("blog").await.vault_id;
    let files =
        [("index.html", "home"), ("_headers", "/*\n  Cache-Control: max-age=600, immutable")];
    let mut manifest = sites::manifest("blog", &files);
    let digest = blake3::hash(PHOTO).as_bytes().to_vec().into();
    manifest.files.push(DeployFile { path: "a.jpg".into(), digest, size: PHOTO.len() as u64 });
    // The deployer uploads only text.
    let missing = deployer.create_deploy(manifest.clone()).await.missing;
    let photo = missing.iter().find(|file| file.path == "a.jpg").unwrap();
    let id = rest.upload_to(&vault, &photo.upload_name, &PHOTO.into()).await;
    let page = missing.iter().find(|file| file.path == "index.html").unwrap();
    deployer.upload(&vault, page, &files).await;
    rest.sees(&id, "certified", 0).await;
    deployer.publish(&deployer.stage(manifest, &files).await).await;
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/a.jpg?width=wide").await.body, PHOTO);
    let enable = json!({"resizeImages": true}).to_string();
    assert!(
        rest.ask(Method::PATCH, &format!("/vaults/{vault}"), JSON, enable)
            .await
            .status
            .is_success()
    );
    fleet.operator().barrier().await;
    let resized = sites::get(&fleet, 0, "blog.localhost", "/a.jpg?width=64&format=png").await;
    assert_eq!(png_size(&resized), [64, 48]);
    assert_eq!(resized.header("cache-control"), "max-age=600");
    assert_eq!(sites::get(&fleet, 0, "blog.localhost", "/?width=wide").await.body, "home");
    fleet.stop().await;
}

#[tokio::test]
async fn files_without_variants_get_a_clear_result_and_are_examined_once() {
    let mut fleet = Fleet::single(|topology| {
        sites::configure(topology);
        topology.edge.images.max_source = ByteSize::mib(1);
    })
    .await;
    create_vaults(&fleet).await;
    let long = PHOTO.repeat((1 << 20) / PHOTO.len() + 1);
    for (name, content, code) in [
        ("cut.jpg", &PHOTO[..40], "IMAGE_DAMAGED"),
        ("huge.png", HUGE, "IMAGE_TOO_LARGE"),
        ("long.jpg", &long[..], "IMAGE_TOO_LARGE"),
        ("phone.heic", b"\0\0\0\x18ftypheic\0\0\0\0mif1heic", "IMAGE_NOT_RESIZABLE"),
        ("cut.avif", &AVIF[..AVIF.len() - 20], "IMAGE_DAMAGED"),
        ("long.avif", &AVIF.repeat((1 << 20) / AVIF.len() + 1), "IMAGE_TOO_LARGE"),
    ] {
        store(&fleet, "plain", name, content).await;
        for _ in 0..2 {
            let reply = fleet.get(&format!("/cdn/n/plain/{name}?width=64")).await;
            assert_eq!(reply.code(), code, "{name}");
        }
    }
    assert_eq!(fleet.metric(JOBS, "").await, 6.0);
    for (name, content) in [("whole.avif", AVIF), ("whole.jxl", JPEG_XL)] {
        store(&fleet, "plain", name, content).await;
        let reply = fleet.get(&format!("/cdn/n/plain/{name}?width=64&format=png")).await;
        assert_eq!(png_size(&reply), [64, 48], "{name}");
    }
    assert_eq!(fleet.get("/cdn/n/plain/cut.jpg?width=0").await.code(), "INVALID_IMAGE_OPTIONS");

    let empty = tempfile::tempdir().unwrap();
    fleet.restart_edge(0, |config| config.images.program = empty.path().join("wcdn-image")).await;
    let reply = fleet.get("/cdn/n/plain/huge.png?width=64").await;
    assert_eq!(reply.code(), "RESIZE_UNAVAILABLE");
    assert_eq!(reply.header("retry-after"), "1");
    fleet.stop().await;
}
