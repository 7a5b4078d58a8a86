//! The files of a site: verification, owner headers, compression, ranges, conditions, purges and blocks.

use std::io::{Read as _, Write as _};

use serde_json::json;
use wcdn_dev::standin::sites::{SiteDefinition, SiteFile};
use wcdn_proto::{ByteSize, ObjectId};
use wcdn_tests::{
    Fleet, bytes,
    client::Reply,
    eventually, sites,
    walrus_sites::{self, host, refresh},
};

use super::{
    assert_error_page, assert_serves, get_from_each_edge, object, one_page, text,
    wait_for_home_page,
};
use crate::cli::transfers::User;

const SITE: ObjectId = object(1);

async fn get(fleet: &Fleet, path: &str, headers: &[(&str, &str)]) -> Reply {
    let request = sites::request(fleet, 0, &host(SITE), path);
    headers.iter().fold(request, |it, (name, value)| it.header(name, value)).send().await
}

fn stylesheet() -> String {
    (0..100).map(|n| format!(".column-{n} {{ margin: {n}px; display: block }}\n")).collect()
}

#[tokio::test]
async fn owner_headers_are_sent_unless_they_are_invalid_or_unsafe() {
    let kept = [
        ("content-security-policy", "default-src 'self'"),
        ("x-frame-options", "DENY"),
        ("access-control-allow-origin", "https://app.example"),
        ("link", "</a.css>; rel=preload; as=style"),
        ("cache-control", "no-store"),
    ];
    let dropped = [
        ("set-cookie", "session=1; Domain=wal.localhost"),
        ("strict-transport-security", "max-age=9; includeSubDomains"),
        ("clear-site-data", "\"cookies\""),
        ("alt-svc", "h2=\"other.example:443\""),
        ("x-accel-redirect", "/internal"),
        ("transfer-encoding", "chunked"),
        ("connection", "upgrade"),
        ("content-length", "1"),
        ("content-range", "bytes 0-0/1"),
        ("etag", "\"forged\""),
        ("x-cache", "forged"),
        ("x-split", "a\r\nx-injected: 1"),
        ("x-nul", "a\0b"),
        ("x-bad name", "1"),
    ];
    let page = SiteFile::new("/index.html", "page");
    let page =
        kept.iter().chain(&dropped).fold(page, |it, (name, value)| it.with_header(*name, *value));
    let site = SiteDefinition::new("headers").with_file(page);
    let site = site.with_redirect("/split", "/\r\nx-injected: 1", 302);
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    chain.publish(SITE, &site).await.unwrap();

    let reply = assert_serves(&fleet, &host(SITE), "/", "page").await;
    for (name, value) in kept {
        assert_eq!(Vec::from_iter(reply.headers.get_all(name)), [value], "{name}");
    }
    for (name, value) in dropped {
        assert!(reply.headers.get_all(name).iter().all(|it| it != value), "{name}: {reply:?}");
    }
    for reply in [reply, get(&fleet, "/split", &[]).await] {
        for name in ["x-injected", "x-split", "x-nul", "location"] {
            assert_eq!(reply.header(name), "", "{name}");
        }
    }
    // The owner's Cache-Control applies to browsers only.
    eventually("the page is a hit", async || {
        get(&fleet, "/", &[]).await.header("x-cache") == "HIT"
    })
    .await;
    let error = get(&fleet, "/%3Cscript%3Ealert(1)%3C/script%3E", &[("accept", "text/html")]).await;
    assert!(error.status == 404 && !text(&error).contains("<script"), "{error:?}");
}

#[tokio::test]
async fn nosniff_is_sent_only_if_the_owner_sets_it() {
    const NAME: &str = "x-content-type-options";
    let site = one_page("home")
        .with_file(SiteFile::new("/a.cjs", "run()"))
        .with_file(SiteFile::new("/b.cjs", "never()").with_header(NAME, "nosniff"));
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    chain.publish(SITE, &site).await.unwrap();
    for (path, expected) in [("/a.cjs", &[][..]), ("/b.cjs", &["nosniff"][..])] {
        // A miss, a hit and a range build their headers in different ways.
        for headers in [&[][..], &[], &[("range", "bytes=0-1")]] {
            let reply = get(&fleet, path, headers).await;
            assert!(reply.status.is_success(), "{reply:?}");
            assert_eq!(Vec::from_iter(reply.headers.get_all(NAME)), expected, "{path}");
        }
    }
}

#[tokio::test]
async fn a_route_to_the_error_page_has_status_404() {
    let site = one_page("home")
        .with_file(SiteFile::new("/404.html", "lost"))
        .with_route("/*", "/404.html");
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    chain.publish(SITE, &site).await.unwrap();
    let reply = get(&fleet, "/anything", &[]).await;
    assert_eq!((reply.status.as_u16(), text(&reply)), (404, "lost"));
}

#[tokio::test]
async fn files_support_compression_ranges_and_conditions() {
    let css = stylesheet();
    let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::none());
    encoder.write_all(css.as_bytes()).unwrap();
    let gzipped = encoder.finish().unwrap();
    let site = one_page("home")
        .with_file(SiteFile::new("/a.css", css.clone()))
        .with_file(SiteFile::new("/part.css", css.clone()).with_range(Some(1_000), None))
        .with_file(SiteFile::new("/wrong.css", css.clone()).with_wrong_hash())
        .with_file(
            SiteFile::new("/gz.css", gzipped.clone()).with_header("content-encoding", "gzip"),
        );
    // All but one of the stylesheets share a blob, and therefore its cache entry.
    let (fleet, chain) = walrus_sites::fleet(|it| it.regions = 1).await;
    chain.publish(SITE, &site.with_plain_blobs()).await.unwrap();

    for coding in ["br", "gzip"] {
        let accept = [("accept-encoding", coding)];
        let reply = get(&fleet, "/a.css", &accept).await;
        assert_eq!(reply.header("content-encoding"), coding);
        assert_eq!((decode(&reply), reply.header("vary")), (css.clone(), "accept-encoding"));
        let revalidation = [accept[0], ("if-none-match", reply.header("etag"))];
        assert_eq!(get(&fleet, "/a.css", &revalidation).await.status, 304);

        assert_eq!(decode(&get(&fleet, "/part.css", &accept).await), css[1_000..]);
        assert_eq!(get(&fleet, "/wrong.css", &accept).await.status, 502);
        let reply = get(&fleet, "/gz.css", &accept).await;
        assert_eq!((reply.header("content-encoding"), &reply.body[..]), ("gzip", &gzipped[..]));
    }

    let whole = get(&fleet, "/a.css", &[]).await;
    let (etag, range) = (whole.header("etag"), ("range", "bytes=10-19"));
    for (path, headers, status, body) in [
        ("/a.css", &[range][..], 206, &css[10..20]),
        ("/a.css", &[("range", "bytes=-5")], 206, &css[css.len() - 5..]),
        ("/a.css", &[range, ("if-range", etag)], 206, &css[10..20]),
        ("/a.css", &[range, ("if-range", "\"other\"")], 200, &css),
        ("/a.css", &[("if-none-match", etag)], 304, ""),
        ("/a.css", &[("if-match", etag)], 200, &css),
        ("/part.css", &[range], 206, &css[1_010..1_020]),
        ("/part.css", &[("if-none-match", etag)], 200, &css[1_000..]),
    ] {
        let reply = get(&fleet, path, headers).await;
        assert_eq!((reply.status.as_u16(), text(&reply)), (status, body), "{path} {headers:?}");
    }
    assert_eq!(get(&fleet, "/a.css", &[("if-match", "\"other\"")]).await.status, 412);
    assert_eq!(get(&fleet, "/wrong.css", &[range]).await.status, 502);
    let beyond = get(&fleet, "/part.css", &[("range", &format!("bytes={}-", css.len() - 1))]).await;
    let length = format!("bytes */{}", css.len() - 1_000);
    assert_eq!((beyond.status.as_u16(), beyond.header("content-range")), (416, &*length));
}

fn decode(reply: &Reply) -> String {
    let (mut body, mut decoded) = (&reply.body[..], String::new());
    match reply.header("content-encoding") {
        "br" => brotli::Decompressor::new(body, 4_096).read_to_string(&mut decoded),
        "gzip" => flate2::read::GzDecoder::new(body).read_to_string(&mut decoded),
        _ => body.read_to_string(&mut decoded),
    }
    .unwrap();
    decoded
}

#[tokio::test]
async fn files_are_purged_and_blocked_by_id_and_by_url() {
    let (fleet, chain) = walrus_sites::fleet(|_| {}).await;
    let site = one_page("home").with_file(SiteFile::new("/a.txt", "text"));
    chain.publish(SITE, &site.with_route("/cdn/*", "/a.txt")).await.unwrap();
    let (user, host) = (User::of(&fleet), host(SITE));
    let id = chain.content_id(SITE, "/a.txt").unwrap();
    // On a site's host, a path that looks like a named URL or has another file's ID belongs to the site.
    let home = chain.content_id(SITE, "/index.html").unwrap();
    let urls = ["app.js", "n/acme/logo.png", &home.to_string()]
        .map(|path| format!("http://{host}/cdn/{path}"));
    let output =
        user.run(&format!("block --reason test http://nobody.wal.localhost/cdn/{home}")).await;
    let error = String::from_utf8(output.stderr).unwrap();
    assert!(!output.status.success() && error.contains("is not on a Walrus Site"), "{error}");
    for target in [format!("-- {id}")].into_iter().chain(urls) {
        let is_hit = async || get(&fleet, "/a.txt", &[]).await.header("x-cache") == "HIT";
        eventually("the file is a hit", is_hit).await;
        user.succeed(&format!("purge --wait {target}")).await;
        let reply = get(&fleet, "/a.txt", &[]).await;
        assert_eq!((text(&reply), reply.header("x-cache")), ("text", "MISS"), "{target}");

        user.succeed(&format!("block --wait --reason test {target}")).await;
        for reply in get_from_each_edge(&fleet, &host, "/a.txt").await {
            assert_eq!(reply.status, 451, "{target}");
        }
        let revalidation = [("if-none-match", reply.header("etag"))];
        assert_eq!(get(&fleet, "/a.txt", &revalidation).await.status, 451);
        // The other file of the quilt is still served.
        assert_serves(&fleet, &host, "/", "home").await;
        user.succeed(&format!("unblock --wait {target}")).await;
        assert_serves(&fleet, &host, "/a.txt", "text").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn no_byte_is_sent_unless_the_whole_file_matches_its_hash() {
    let (fleet, chain) = walrus_sites::fleet(|topology| {
        topology.regions = 1;
        // With fewer shards, a blob has too few rows for edges to verify its slices.
        topology.encoding = wcdn_walrus::Encoding::PUBLIC;
        topology.edge.cache.memory = ByteSize::mib(16);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    // The video exceeds an eighth of the memory, so edges verify it in slices.
    let video = bytes(1, 3_000_000);
    let site = one_page("home")
        .with_plain_blobs()
        .with_file(SiteFile::new("/right.bin", video.clone()))
        .with_file(SiteFile::new("/wrong.bin", video.clone()).with_wrong_hash());
    chain.publish(SITE, &site).await.unwrap();
    let range = [("range", "bytes=2000000-2000009")];
    for _ in 0..2 {
        assert_eq!(get(&fleet, "/wrong.bin", &range).await.status, 502);
        assert_error_page(&fleet, &host(SITE), "/wrong.bin", 502, "SHA-256").await;
        let part = get(&fleet, "/right.bin", &range).await;
        assert_eq!((part.status.as_u16(), part.body), (206, video.slice(2_000_000..2_000_010)));
        let whole = get(&fleet, "/right.bin", &[]).await;
        assert!(whole.status == 200 && whole.complete && whole.body == video, "{}", whole.status);
    }

    // Aggregators that corrupt a file do not reach viewers, and do not poison the cache.
    chain.publish(SITE, &one_page("second")).await.unwrap();
    refresh(&fleet.operator(), SITE).await;
    fleet.fault_storage_nodes(json!({"refuse": true})).await;
    fleet.fault_all(json!({"corrupt": true})).await;
    let reply = get(&fleet, "/", &[]).await;
    assert!(reply.status.is_server_error() || text(&reply) == "second", "{reply:?}");
    fleet.fault_all(json!({})).await;
    wait_for_home_page(&fleet, &host(SITE), 200, "second").await;
}
