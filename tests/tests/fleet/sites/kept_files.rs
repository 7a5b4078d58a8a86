//! The live site is its deploy, plus the hashed files that open pages still need.

use wcdn_proto::pb::admin::v1::{FileSelector, PurgeRequest};
use wcdn_tests::sites;

use super::{HOST, assert_serves, assert_status};

/// One file of each kind, named as its tool does.
const HASHED: [&str; 24] = [
    "assets/index-B3xK9aQz.js",
    "assets/index-B3xK9aQz.js.map",
    "assets/scene-CFk57K7x.gltf",
    "assets/scene-DgxCpBHj.bin",
    "assets/albedo-BM1CCf_G.ktx2",
    "assets/model-BWIotINJ.onnx",
    "assets/studio-Bxw3NNQB.hdr",
    "assets/prices-FLt9kB7F.csv",
    "assets/wood-1KkOZCwo.basis",
    "cc606a43bc5bb51c2b90.parquet",
    "captions.en.b5b6c538.vtt",
    "manual.3bc27018.pdf",
    "archive.tar.de92bb83.gz",
    "main.744b57114b6566b52a24.js.LICENSE.txt",
    "pagefind/fragment/en_6d8cf7c.pf_fragment",
    "pagefind/index/en_3f9a1c7.pf_index",
    "pagefind/pagefind.en_5f0e3a1b2c.pf_meta",
    "Build/8d777f385d3dfec8815d20f7496026dc.data",
    "Build/8fb5f52369e787ad8a4456ffc3722fe2.wasm.gz",
    "Build/622fb09e15bc52f6ac4d96c3c6f82a1f.framework.js.br",
    "Build/5ec99cc6e63eec8ffca9aa4b7d1c9366.data.unityweb",
    "ServerData/WebGL/remote_assets_all_4b43b0aee35624cd95b910189b3dc231.bundle",
    "_framework/icudt_EFIGS.tptq2av103.dat",
    "_framework/Markdig.hwtbfxbtfv.dll",
];

/// The extensions of files that pages load.
const UNHASHED_EXTENSIONS: &str = "js mjs cjs css map wasm json webmanifest avif gif ico jpeg jpg \
    png svg webp eot otf ttf woff woff2 m4a mp3 mp4 ogg wav webm glb gltf";

/// Hashed files for which the second deploy has a rule, with its status.
const RULED: [(&str, u16); 2] = [("staff/ann.5f0e3a1b.jpg", 410), ("logo.5f0e3a1b.png", 301)];

const OLD_HEADERS: &str = "/*\n  X-Deploy: first\n  Set-Cookie: release=first\n  \
    Strict-Transport-Security: max-age=60\n\
    /*.parquet\n  Content-Type: application/x-table\n  Content-Encoding: br\n  \
    Cache-Control: max-age=600\n";

const NEW_REDIRECTS: &str =
    "/staff/* /404.html 410\n/logo.5f0e3a1b.png /brand.png 301\n/* /index.html 200\n";

#[tokio::test]
async fn only_hashed_files_outlive_their_deploy_until_a_rule_purge_or_deletion_removes_them() {
    let (fleet, deployer) = sites::fleet(|_| {}).await;
    let vault = deployer.create_site("blog").await.vault_id;
    let unhashed: Vec<String> =
        UNHASHED_EXTENSIONS.split(' ').map(|it| format!("assets/customers.{it}")).collect();
    let mut files = vec![("index.html", "first page"), ("_headers", OLD_HEADERS)];
    files.extend(HASHED.map(|path| (path, "kept")));
    files.extend(RULED.map(|(path, _)| (path, "removed")));
    files.extend(unhashed.iter().map(|path| (path.as_str(), "removed")));
    let mut request = sites::manifest("blog", &files);
    request.immutable = true;
    let first = deployer.publish(&deployer.stage(request, &files).await).await;
    let second = [
        ("index.html", "app"),
        ("404.html", "missing"),
        ("_redirects", NEW_REDIRECTS),
        ("_headers", "/*\n  X-Deploy: second\n  Strict-Transport-Security: max-age=0\n"),
    ];
    deployer.deploy("blog", &second).await;

    for path in HASHED {
        let reply = assert_serves(&fleet, HOST, &format!("/{path}"), "kept").await;
        assert_eq!([reply.header("x-deploy"), reply.header("set-cookie")], ["first", ""], "{path}");
    }
    for (path, header, expected) in [
        (HASHED[0], "cache-control", "max-age=31536000, immutable"),
        (HASHED[0], "strict-transport-security", "max-age=0"),
        (HASHED[9], "cache-control", "max-age=600"),
        (HASHED[9], "content-type", "application/x-table"),
        (HASHED[9], "content-encoding", "br"),
        (HASHED[19], "content-encoding", "br"),
    ] {
        let request = sites::request(&fleet, 0, HOST, &format!("/{path}"));
        let reply = request.header("accept-encoding", "br").send().await;
        assert_eq!(reply.header(header), expected, "{path}");
    }
    for path in unhashed.iter().map(String::as_str).chain(["users/jane.doe", "tx/0x5f0e3a1b"]) {
        assert_serves(&fleet, HOST, &format!("/{path}"), "app").await;
    }
    for (path, status) in RULED.into_iter().chain([("assets/never-B3xK9aQz.js", 404)]) {
        assert_status(&fleet, HOST, &format!("/{path}"), status).await;
    }

    let operator = &deployer.operator;
    let [purged, other] = [HASHED[0], HASHED[1]].map(|path| format!("/{path}"));
    let whole_site = Some(FileSelector { vault, ..FileSelector::default() });
    let change = operator.commit(PurgeRequest { files: whole_site, ..Default::default() }).await;
    operator.complete(&change).await;
    assert_serves(&fleet, HOST, &purged, "kept").await;
    // A purge can be repeated.
    for _ in 0..2 {
        operator.purge(&[format!("http://{HOST}{purged}")]).await;
        assert_status(&fleet, HOST, &purged, 404).await;
        assert_serves(&fleet, HOST, &other, "kept").await;
    }
    deployer.delete_deploy(&first).await;
    assert_status(&fleet, HOST, &other, 404).await;
}
