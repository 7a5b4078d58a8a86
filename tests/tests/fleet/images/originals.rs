//! Requests for a variant of a file that has none, and signed URLs that fix their variant.

use http::Method;
use serde_json::json;
use wcdn_proto::link::{LinkSecret, LinkToken};
use wcdn_tests::client::Reply;

use super::{AVIF, PHOTO, png_size};
use crate::support::{
    account::{Account, success, text},
    network::{Database, Network},
};

const EDGE: &str = "http://127.0.0.1";

const ANIMATED: &[u8] = include_bytes!("../../../../image/tests/images/animated.webp");
const TIFF: &[u8] = include_bytes!("../../../../image/tests/images/tiff/lzw.tif");
const HEIC: &[u8] = b"\0\0\0\x18ftypheic\0\0\0\0mif1heic and a GPS position";
const GZIP: &[u8] = b"\x1f\x8b\x08\0 and a compressed photo";

const JPEG: (&str, &str) = ("content-type", "image/jpeg");

/// A file's name, content and stored header, and the reason that it has no variants.
type Unresizable = (&'static str, &'static [u8], (&'static str, &'static str), &'static str);

const UNRESIZABLE: [Unresizable; 4] = [
    ("phone.heic", HEIC, ("content-type", "image/heic"), "unsupported"),
    ("phone.jpg", HEIC, JPEG, "unsupported"),
    ("exact.jpg", PHOTO, ("cache-control", "no-transform"), "no-transform"),
    ("packed.jpg", GZIP, ("content-encoding", "gzip"), "content-encoding"),
];

/// Starts a network whose vault `media` resizes images, and has `a.jpg` and the files in [`UNRESIZABLE`].
async fn start(access: &str) -> Network {
    let network = Network::start(Database::Sqlite, |_| {}).await;
    let operator = &network.operator;
    let vault = json!({
        "name": "media", "access": access, "resizeImages": true, "batch": false, "renew": false,
    });
    operator.post("/vaults", vault).await;
    put(operator, "a.jpg", PHOTO, JPEG).await;
    for (name, content, header, _) in UNRESIZABLE {
        put(operator, name, content, header).await;
    }
    network.fleet.operator().barrier().await;
    network
}

async fn put(account: &Account, name: &str, content: &'static [u8], header: (&str, &str)) {
    success(account.s3_with(Method::PUT, &format!("/media/{name}"), Some(header), content).await);
}

/// Returns the path of the vault under a token with the `fields` after its key, which is signed for `path`.
async fn sign(account: &Account, vault: &str, fields: &str, path: &str) -> String {
    let key = account.get("/vaults/media/link-secret").await;
    let digits = text(&key["secret"]);
    let byte = |at: usize| u8::from_str_radix(digits.get(2 * at..2 * at + 2).unwrap(), 16).unwrap();
    let secret = LinkSecret::from(std::array::from_fn::<u8, 32, _>(byte));
    let token: LinkToken = format!("4000000000~{}~{fields}", key["number"]).parse().unwrap();
    format!("/cdn/l/{}/{vault}", token.sign(&secret, path))
}

#[track_caller]
fn assert_not_resizable(reply: &Reply) {
    assert_eq!(reply.status, 422, "{reply:?}");
    assert_eq!(reply.code(), "IMAGE_NOT_RESIZABLE");
}

#[tokio::test]
async fn a_raster_image_gives_a_thumbnail_or_an_error_unless_its_vault_allows_originals() {
    let network = Box::pin(start("public")).await;
    let Network { fleet, operator, .. } = &network;
    let get = async |path: &str| fleet.get(&format!("/cdn/n/media/{path}")).await;
    for (name, content, media_type, height) in [
        ("moving.webp", ANIMATED, "image/webp", 24),
        ("scan.tif", TIFF, "image/tiff", 48),
        ("jpeg.heic", PHOTO, "image/heic", 48),
        ("mistyped.pdf", PHOTO, "application/pdf", 48),
    ] {
        put(operator, name, content, ("content-type", media_type)).await;
        fleet.operator().barrier().await;
        assert_eq!(png_size(&get(&format!("{name}?width=64&format=png")).await), [64, height]);
    }
    for (name, content, ..) in UNRESIZABLE.repeat(2) {
        assert_not_resizable(&get(&format!("{name}?v=1&amp;width=64")).await);
        let original = get(name).await;
        assert_eq!(original.body, content, "{name}");
        assert_eq!(original.header("x-image-warning"), "");
    }
    let lenient = get("a.jpg?width=64&height=undefined&format=png").await;
    assert_eq!(png_size(&lenient), [64, 48]);
    assert_eq!(lenient.header("x-image-warning"), "ignored; option=height");

    // Pages pass such parameters to files that are not raster images.
    for (name, content, media_type) in
        [("logo.svg", "<svg/>", "image/svg+xml"), ("widget.js", "start()", "text/javascript")]
    {
        put(operator, name, content.as_bytes(), ("content-type", media_type)).await;
        fleet.operator().barrier().await;
        for query in ["width=64", "format=json", "width=64&format=json"] {
            assert_eq!(get(&format!("{name}?{query}")).await.body, content, "{name}?{query}");
        }
    }

    operator.run("vaults update media --resize-images=false --wait").await;
    let original = get("a.jpg?width=64").await;
    assert_eq!(original.header("x-image-warning"), "original; reason=resizing-off");

    operator.run("vaults update media --resize-images --strict-images=false --wait").await;
    for (name, content, _, reason) in UNRESIZABLE {
        let reply = get(&format!("{name}?width=64")).await;
        assert_eq!(reply.body, content, "{name}");
        assert_eq!(reply.header("x-image-warning"), format!("original; reason={reason}"), "{name}");
    }
    assert_eq!(get("phone.heic?width=wide").await.body, HEIC);
}

#[tokio::test]
async fn a_damaged_avif_gives_its_original_only_where_that_is_allowed() {
    let network = Box::pin(start("public")).await;
    let Network { fleet, operator, .. } = &network;
    let cut = &AVIF[..AVIF.len() - 20];
    put(operator, "cut.avif", cut, ("content-type", "image/avif")).await;
    fleet.operator().barrier().await;
    let path = "/cdn/n/media/cut.avif?width=64";
    assert_eq!(fleet.get(path).await.code(), "IMAGE_DAMAGED");

    operator.run("vaults update media --strict-images=false --wait").await;
    let signed = sign(operator, "media", "f~i_w64", "cut.avif").await + "/cut.avif";
    for _ in 0..2 {
        let reply = fleet.get(path).await;
        assert_eq!(reply.body, cut);
        assert_eq!(reply.header("x-image-warning"), "original; reason=failed");
        assert_eq!(fleet.get(&signed).await.code(), "IMAGE_DAMAGED");
    }
}

#[tokio::test]
async fn a_signed_url_that_fixes_its_variant_never_serves_an_original() {
    let network = Box::pin(start("private")).await;
    let Network { fleet, operator, .. } = &network;
    let id = text(&operator.get("/vaults/media").await["id"]);
    let file = sign(operator, "media", "f~i_w64_h64_cover_png", "a.jpg").await;
    let folder = sign(operator, &id, "d0~i_w64_h64_cover_png", "").await;
    for access in ["private", "key", "public"] {
        operator.run(&format!("vaults update media --access {access} --wait")).await;
        for base in [&file, &folder] {
            for query in ["", "?width=2048&format=jpeg", "?width=", "?width=x", "?version=1"] {
                let url = fleet.edge(0, &format!("{base}/a.jpg{query}"));
                assert_eq!(png_size(&fleet.client.range(&url, "bytes=0-9").await), [64, 64]);
                assert_eq!(fleet.client.head(&url).await.header("content-type"), "image/png");
            }
        }
        for (name, ..) in UNRESIZABLE {
            assert_not_resizable(&fleet.get(&format!("{folder}/{name}")).await);
        }
        let widened = file.replace("~i_w64_h64_cover_png", "");
        assert_eq!(fleet.get(&format!("{widened}/a.jpg")).await.status, 403, "{access}");
    }
    let saved = fleet.get(&format!("{file}/a.jpg?download=true")).await;
    assert_eq!(saved.header("content-disposition"), r#"attachment; filename="a.png""#);
    operator.run(&format!("cache purge {EDGE}{file}/a.jpg --force --wait")).await;

    operator.run("vaults update media --resize-images=false --wait").await;
    assert_not_resizable(&fleet.get(&format!("{file}/a.jpg")).await);
}

#[tokio::test]
async fn redirects_and_error_pages_lead_to_no_original() {
    let network = Box::pin(start("public")).await;
    let Network { fleet, operator, .. } = &network;
    let rules = b"/old.jpg /a.jpg?v=2 301\n/gone.jpg /a.jpg 404";
    put(operator, "_redirects", rules, ("content-type", "text/plain")).await;
    put(operator, "index.html", b"home", ("content-type", "text/html")).await;
    operator.run("vaults update media --website --wait").await;

    let moved = fleet.get("/cdn/n/media/old.jpg?width=64").await;
    assert_eq!(moved.header("location"), "/cdn/n/media/a.jpg?v=2&width=64");
    assert_eq!(fleet.get("/cdn/n/media/?format=json").await.body, "home");

    let file = sign(operator, "media", "f~i_w64", "old.jpg").await;
    let moved = fleet.get(&format!("{file}/old.jpg")).await;
    assert_eq!(fleet.get(moved.header("location")).await.status, 403);
    let folder = sign(operator, "media", "d0~i_w64", "").await;
    assert_eq!(fleet.get(&format!("{folder}/gone.jpg")).await.code(), "NAME_NOT_FOUND");
    assert_not_resizable(&fleet.get(&format!("{folder}/")).await);
}

#[tokio::test]
async fn explain_names_the_image_as_the_cause_even_while_it_is_pending() {
    let network = Box::pin(start("public")).await;
    let operator = &network.operator;
    operator.run("vaults update media --batch --batch-delay 1h --wait").await;
    put(operator, "cut.jpg", &PHOTO[..40], JPEG).await;
    network.fleet.operator().barrier().await;
    let check = async |path: &str, reason: &str, phrase: &str| {
        let url = format!("{EDGE}/cdn/n/media/{path}");
        let status = network.visit(&url).await.status;
        let found = operator.post("/explain", json!({"url": url})).await;
        assert_eq!(found["status"], status.as_u16(), "{found}");
        assert_eq!(found["reason"], reason, "{found}");
        assert!(found.to_string().contains(phrase), "{found}");
        found
    };
    let damaged = check("cut.jpg?width=64", "IMAGE_DAMAGED", "not on Walrus yet").await;
    assert_eq!(damaged["fixes"], json!([]));
    check("cut.jpg?width=0", "INVALID_IMAGE_OPTIONS", "a positive number").await;
    check("a.jpg?width=300&height=200&fit=cover", "SERVED", "cropped to at most 512 by 341").await;
    check("a.jpg?fit=fill", "SERVED", "ignores the invalid fit").await;
    check("phone.heic?width=64", "IMAGE_NOT_RESIZABLE", "unsupported format").await;
    check("phone.heic?width=64", "IMAGE_NOT_RESIZABLE", "TIFF with a palette").await;

    operator.run("vaults update media --resize-images=false --wait").await;
    let off = check("a.jpg?width=64", "SERVED", "resizing is off").await;
    operator.run(text(&off["fixes"][0]["command"]).trim_start_matches("wcdn ")).await;
    check("a.jpg?width=64", "SERVED", "at most 64 pixels wide").await;
}
