//! Content of IPFS: files and folders by their CIDs, as gateways of IPFS serve them, out of blocks that are each checked.

#[path = "ipfs/faults.rs"]
mod faults;
#[path = "ipfs/removal.rs"]
mod removal;

use bytes::Bytes;
use http::{Method, StatusCode};
use serde_json::json;
use wcdn_dev::{Topology, ipfs::MaliciousDagKind};
use wcdn_ipfs::Cid;
use wcdn_proto::ByteSize;
use wcdn_tests::{Fleet, bytes, client::Reply, ipfs::version_0};

/// Starts one edge and the IPFS gateways.
async fn single_edge(change: impl FnOnce(&mut Topology)) -> Fleet {
    Fleet::single(|topology| {
        topology.ipfs = true;
        change(topology);
    })
    .await
}

async fn asked(fleet: &Fleet, path: &str, header: (&str, &str)) -> Reply {
    let url = fleet.edge(0, path);
    fleet.client.request(Method::GET, &url).header(header.0, header.1).send().await
}

#[tokio::test]
async fn a_file_is_kept_once_by_whichever_version_of_its_cid_it_is_asked_for() {
    let fleet = single_edge(|_| {}).await;
    let body = bytes(1, 600_000);
    let cid = fleet.ipfs().add_file(&body);
    let first = fleet.get(&format!("/ipfs/{cid}")).await;
    assert_eq!((first.status, first.header("x-source")), (StatusCode::OK, "ipfs"), "{first:?}");
    assert!(first.complete && first.body == body);
    fleet.client.get_into_memory(&fleet.edge(0, &format!("/ipfs/{cid}"))).await;
    let before = fleet.asked_of_gateways(&cid).await;
    let old = version_0(&cid);
    for path in [format!("/ipfs/{old}"), format!("/cdn/{cid}"), format!("/cdn/{old}")] {
        let reply = fleet.get(&path).await;
        assert_eq!((reply.status, reply.header("x-source")), (StatusCode::OK, "memory"), "{path}");
        assert_eq!(reply.header("etag"), format!("\"{cid}\""));
        assert_eq!(reply.header("cache-control"), "public, max-age=31536000, immutable");
        assert!(reply.body == body);
    }
    assert_eq!(fleet.asked_of_gateways(&cid).await, before);
}

#[tokio::test]
async fn folder_is_served_as_a_website_with_redirects_and_ipfs_path_headers() {
    let fleet = single_edge(|_| {}).await;
    let (page, style) = (Bytes::from("<!doctype html><h1>Hello"), Bytes::from("h1 { color: red }"));
    let files = [("index.html", page.clone()), ("look/\u{fc} b.css", style.clone())];
    let folder = fleet.ipfs().add_folder(&files);
    let moved = fleet.get(&format!("/ipfs/{folder}?x=1")).await;
    assert_eq!(moved.status, StatusCode::MOVED_PERMANENTLY);
    assert_eq!(moved.header("location"), format!("/ipfs/{folder}/?x=1"));
    let index = fleet.get(&format!("/ipfs/{folder}/")).await;
    assert_eq!((index.status, index.body), (StatusCode::OK, page));
    assert!(index.headers["content-type"].to_str().unwrap().starts_with("text/html"));
    let path = format!("/ipfs/{folder}/look/%C3%BC%20b.css");
    let below = fleet.get(&path).await;
    assert_eq!((below.status, &below.body), (StatusCode::OK, &style));
    assert!(below.header("content-type").starts_with("text/css"));
    assert_eq!(below.header("x-ipfs-path"), path);
    let look = fleet.ipfs().add_folder(&[("\u{fc} b.css", style.clone())]);
    let roots = format!("{folder},{look},{}", fleet.ipfs().add_file(&style));
    assert_eq!(below.header("x-ipfs-roots"), roots);
    for path in ["index", "look/no.css", "index.html/below"] {
        let nothing = fleet.get(&format!("/ipfs/{folder}/{path}")).await;
        assert_eq!(nothing.status, StatusCode::NOT_FOUND, "{path}");
    }
}

#[tokio::test]
async fn a_folder_without_a_page_is_a_list() {
    let fleet = single_edge(|_| {}).await;
    // What is called as a page would be is a folder.
    let files =
        [("a&b.txt", bytes(1, 10)), ("sub/c.txt", bytes(2, 10)), ("index.html/d", bytes(3, 10))];
    let folder = fleet.ipfs().add_folder(&files);
    let url = format!("/ipfs/{folder}/");
    let list = fleet.get(&url).await;
    let page = String::from_utf8_lossy(&list.body);
    assert!(page.contains(">a&#38;b.txt<") && page.contains("href=\"./sub\""), "{page}");
    assert!(list.header("etag").contains(&format!("_CID-{folder}")), "{list:?}");
    assert!(
        !list.header("cache-control").contains("immutable"),
        "the next version looks otherwise"
    );
    let known = asked(&fleet, &url, ("if-none-match", list.header("etag"))).await;
    assert_eq!(known.status, StatusCode::NOT_MODIFIED);
    assert_eq!(known.header("etag"), list.header("etag"));
    assert_eq!(known.header("x-ipfs-path"), url);
    for (condition, status) in [
        (("if-none-match", "*"), StatusCode::NOT_MODIFIED),
        (("if-none-match", "\"other\""), StatusCode::OK),
        (("if-match", "\"other\""), StatusCode::OK),
    ] {
        assert_eq!(asked(&fleet, &url, condition).await.status, status, "{condition:?}");
    }
}

#[tokio::test]
async fn each_of_thousands_of_files_in_a_folder_is_found() {
    let fleet = single_edge(|_| {}).await;
    let names: Vec<String> = (0..5_000).map(|n| format!("{n}.txt")).collect();
    let mut files: Vec<_> =
        names.iter().map(|name| (name.as_str(), Bytes::from(name.clone()))).collect();
    files.push(("index.html", Bytes::from("<!doctype html>all")));
    let folder = fleet.ipfs().add_large_folder(&files);
    for name in ["0.txt", "77.txt", "2500.txt", "4999.txt"] {
        let reply = fleet.get(&format!("/ipfs/{folder}/{name}")).await;
        assert_eq!((reply.status, &reply.body[..]), (StatusCode::OK, name.as_bytes()));
    }
    let page = fleet.get(&format!("/ipfs/{folder}/")).await;
    assert_eq!(page.body, "<!doctype html>all");
    let nothing = fleet.get(&format!("/ipfs/{folder}/5000.txt")).await;
    assert_eq!(nothing.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn range_and_head_requests_work_cold_and_cached() {
    let fleet = single_edge(|_| {}).await;
    for (seed, (range, part)) in (0..).zip([
        ("bytes=0-9", 0..10),
        ("bytes=262140-262149", 262_140..262_150),
        ("bytes=-5", 599_995..600_000),
        ("bytes=300000-", 300_000..600_000),
    ]) {
        let body = bytes(seed, 600_000);
        let cid = fleet.ipfs().add_file(&body);
        let url = fleet.edge(0, &format!("/ipfs/{cid}"));
        // Cold, and then warm.
        for _ in 0..2 {
            let reply = fleet.client.range(&url, range).await;
            assert_eq!(reply.status, StatusCode::PARTIAL_CONTENT, "{range}: {reply:?}");
            let place = format!("bytes {}-{}/600000", part.start, part.end - 1);
            assert_eq!(reply.header("content-range"), place);
            assert!(reply.body == body.slice(part.clone()), "{range}");
            fleet.client.get_into_memory(&url).await;
        }
        let head = fleet.client.head(&url).await;
        assert_eq!((head.status, head.header("content-length")), (StatusCode::OK, "600000"));
        let outside = fleet.client.range(&url, "bytes=600000-").await;
        assert_eq!(outside.status, StatusCode::RANGE_NOT_SATISFIABLE);
    }
}

#[tokio::test]
async fn matching_etag_returns_304_without_a_gateway_request() {
    let fleet = single_edge(|_| {}).await;
    let cid = fleet.ipfs().add_file(&bytes(1, 5_000));
    let path = format!("/ipfs/{cid}");
    for etag in [format!("\"{cid}\""), format!("W/\"{cid}\""), format!("\"x\", \"{cid}\"")] {
        let reply = asked(&fleet, &path, ("if-none-match", &etag)).await;
        assert_eq!((reply.status, reply.body.len()), (StatusCode::NOT_MODIFIED, 0), "{etag}");
        assert_eq!(reply.header("etag"), format!("\"{cid}\""));
        assert!(reply.header("cache-control").contains("immutable"), "it is fresh again");
    }
    let only = ("cache-control", "only-if-cached");
    assert_eq!(asked(&fleet, &path, only).await.status, StatusCode::PRECONDITION_FAILED);
    assert_eq!(fleet.asked_of_gateways(&cid).await, 0);
    fleet.client.get_into_memory(&fleet.edge(0, &path)).await;
    assert_eq!(asked(&fleet, &path, only).await.status, StatusCode::OK);
    let other = asked(&fleet, &path, ("if-none-match", "\"other\"")).await;
    assert_eq!((other.status, other.body.len()), (StatusCode::OK, 5_000));
}

#[tokio::test]
async fn raw_format_returns_the_verifiable_block() {
    let fleet = single_edge(|_| {}).await;
    let folder = fleet.ipfs().add_folder(&[("a.txt", bytes(1, 10))]);
    let block = fleet.get(&format!("/ipfs/{folder}?format=raw")).await;
    assert_eq!(block.status, StatusCode::OK, "{block:?}");
    assert!(folder.verifies(&block.body));
    assert_eq!(block.header("content-type"), "application/vnd.ipld.raw");
    assert_eq!(block.header("x-content-type-options"), "nosniff");
    assert!(block.header("content-disposition").starts_with("attachment;"));
    let probe = fleet.get("/ipfs/bafkqaaa?format=raw").await;
    assert_eq!((probe.status, probe.body.len()), (StatusCode::OK, 0));
    let other = fleet.get(&format!("/ipfs/{folder}?format=tar")).await;
    assert_eq!(other.status, StatusCode::NOT_ACCEPTABLE);
}

#[tokio::test]
async fn filename_sets_content_disposition_and_root_service_worker_is_rejected() {
    let fleet = single_edge(|_| {}).await;
    let cid = fleet.ipfs().add_file(b"%PDF-1.7 and so on");
    let named =
        fleet.get(&format!("/ipfs/{cid}?filename=r%C3%A9sum%C3%A9.pdf&download=true")).await;
    let name = "attachment; filename=\"résumé.pdf\"; filename*=UTF-8''r%C3%A9sum%C3%A9%2Epdf";
    assert_eq!(named.headers["content-disposition"].as_bytes(), name.as_bytes());
    assert_eq!(named.header("content-type"), "application/pdf");
    let worker = asked(&fleet, &format!("/ipfs/{cid}"), ("service-worker", "script")).await;
    assert_eq!(worker.status, StatusCode::BAD_REQUEST);
}

#[tokio::test]
async fn invalid_cid_is_400_and_unknown_cid_is_404() {
    let fleet = single_edge(|_| {}).await;
    for path in ["/ipfs/bafynonsense", "/ipfs/x/y", "/ipfs/QmShort"] {
        assert_eq!(fleet.get(path).await.status, StatusCode::BAD_REQUEST, "{path}");
    }
    // Of the codec raw, and of dag-pb.
    for cid in [
        "bafkreiguaique6a6jkf4ixouilf3rix5nidkp2ttqjmcge2dbzjb5qheaq",
        "QmYzfKSE55XCjD1MW128RfciAf2DViABhEiXfgVFMabSjN",
    ] {
        let nothing = fleet.get(&format!("/ipfs/{cid}")).await;
        assert_eq!(nothing.status, StatusCode::NOT_FOUND, "{cid}: {nothing:?}");
    }
}

#[tokio::test]
async fn suffix_range_does_not_fetch_the_whole_file() {
    let fleet = single_edge(|topology| topology.edge.fetch.slice = ByteSize::mib(1)).await;
    let body = bytes(2, 24_000_000);
    let url = fleet.edge(0, &format!("/ipfs/{}", fleet.ipfs().add_file(&body)));
    let end = fleet.client.range(&url, "bytes=-100").await;
    assert_eq!((end.status, &end.body[..]), (StatusCode::PARTIAL_CONTENT, &body[23_999_900..]));
    let fetched = fleet.metric("wcdn_ipfs_bytes_total", "").await;
    assert!(fetched < f64::from(12 << 20), "{fetched} bytes for a small range");
    let all = fleet.client.get(&url).await;
    assert!(all.complete && all.body == body);
}

#[tokio::test]
async fn a_file_larger_than_memory_is_streamed_and_a_part_costs_its_part() {
    let fleet = single_edge(|topology| {
        topology.edge.cache.memory = ByteSize::mib(16);
        topology.edge.fetch.slice = ByteSize::mib(1);
    })
    .await;
    let body = bytes(1, 20_000_000);
    let cid = fleet.ipfs().add_file(&body);
    let url = fleet.edge(0, &format!("/ipfs/{cid}"));
    let part = fleet.client.range(&url, "bytes=9999990-10000009").await;
    assert_eq!(part.status, StatusCode::PARTIAL_CONTENT, "{part:?}");
    assert_eq!(part.body, body.slice(9_999_990..10_000_010));
    let fetched = fleet.metric("wcdn_ipfs_bytes_total", "").await;
    assert!(fetched < 6.0 * f64::from(1 << 20), "{fetched} bytes for a small range");
    let all = fleet.client.get(&url).await;
    assert_eq!((all.status, all.header("content-length")), (StatusCode::OK, "20000000"));
    assert!(all.complete && all.body == body);
    assert!(fleet.metric("wcdn_cache_bytes", "").await <= f64::from(16 << 20));
}

/// Fails if anything came that is not the beginning of `truth`, or ended as if it were whole.
fn assert_cut(reply: &Reply, truth: &[u8], what: &str) {
    let is_refused = reply.status.is_client_error() || reply.status.is_server_error();
    let is_cut = !reply.complete && truth.starts_with(&reply.body);
    assert!(is_refused || is_cut, "{what}: {} and {} bytes", reply.status, reply.body.len());
}

#[tokio::test]
async fn malicious_dags_are_rejected_or_aborted() {
    let fleet = single_edge(|_| {}).await;
    let parts = |n: u8| [vec![1; 100_000], vec![n; 100_000]].concat();
    for (graph, truth) in [
        (MaliciousDagKind::LargeBlock, Vec::new()),
        (MaliciousDagKind::OtherBytes, parts(2)),
        (MaliciousDagKind::LongerPart, parts(4)),
        (MaliciousDagKind::ShorterPart, parts(5)),
        (MaliciousDagKind::Deep, Vec::new()),
        (MaliciousDagKind::WideShard, Vec::new()),
    ] {
        let url = fleet.edge(0, &format!("/ipfs/{}", fleet.ipfs().add_malicious_dag(graph)));
        // The second one finds nothing that the first one left.
        for _ in 0..2 {
            assert_cut(&fleet.client.get(&url).await, &truth, &format!("{graph:?}"));
        }
    }
    assert_eq!(fleet.get("/status").await.body, "OK");
}

#[tokio::test]
async fn range_of_an_enormous_file_is_served() {
    let fleet = single_edge(|_| {}).await;
    let endless = fleet.ipfs().add_malicious_dag(MaliciousDagKind::Endless);
    let url = fleet.edge(0, &format!("/ipfs/{endless}"));
    let part = fleet.client.range(&url, "bytes=1000000000000-1000000000009").await;
    assert_eq!((part.status, &part.body[..]), (StatusCode::PARTIAL_CONTENT, &[0; 10][..]));
    let size = 1_u64 << 61;
    assert_eq!(part.header("content-range"), format!("bytes 1000000000000-1000000000009/{size}"));
}

#[tokio::test]
async fn entry_names_cannot_escape_the_folder_and_the_first_duplicate_wins() {
    let fleet = single_edge(|_| {}).await;
    let folder: Cid = fleet.ipfs().add_malicious_dag(MaliciousDagKind::Names);
    let page = fleet.get(&format!("/ipfs/{folder}/")).await;
    let page = String::from_utf8_lossy(&page.body);
    assert!(page.contains("..%2Fout") && !page.contains("href=\"../"), "{page}");
    let twice = fleet.get(&format!("/ipfs/{folder}/twice")).await;
    assert_eq!((twice.status, twice.body), (StatusCode::OK, vec![8_u8; 100_000].into()));
}

#[tokio::test]
async fn an_unsupported_hash_affects_only_its_own_entry() {
    let fleet = single_edge(|_| {}).await;
    let field = |tag: u8, data: &[u8]| [&[tag, u8::try_from(data.len()).unwrap()], data].concat();
    let entry = |name: &[u8], hash: Vec<u8>| {
        let cid = [&b"\x01\x55"[..], &hash].concat();
        field(0x12, &[field(0x0A, &cid), field(0x12, name)].concat())
    };
    let (inline, sha512) = (field(0, b"hi"), field(0x13, &[0; 64]));
    let block = [entry(b"a", inline), entry(b"b", sha512), field(0x0A, b"\x08\x01")].concat();
    let folder = Cid::try_from(&[&b"\x01\x70"[..], &field(0, &block)].concat()[..]).unwrap();
    assert_eq!(fleet.get(&format!("/ipfs/{folder}/a")).await.body, "hi");
    assert_eq!(fleet.get(&format!("/ipfs/{folder}/")).await.status, StatusCode::OK);
    assert_eq!(fleet.get(&format!("/ipfs/{folder}/b")).await.code(), "NOT_ACCEPTABLE");
}

#[tokio::test]
async fn accept_selects_a_block_and_an_index_page_has_the_etag_of_its_folder() {
    const RAW: &str = "application/vnd.ipld.raw";
    let fleet = single_edge(|_| {}).await;
    let page = Bytes::from([&b"<html>"[..], &[b' '; 10_000], b"caf\xE9"].concat());
    let folder = fleet.ipfs().add_folder(&[("index.html", page.clone())]);
    let path = format!("/ipfs/{folder}/");
    let of_file = format!("\"{}\"", fleet.ipfs().add_file(&page));
    let index = asked(&fleet, &path, ("if-none-match", &of_file)).await;
    assert_eq!((index.header("content-type"), &index.body), ("text/html", &page));
    assert_eq!((index.header("etag"), index.header("vary")), (&*format!("\"{folder}\""), "accept"));
    let known = asked(&fleet, &path, ("if-none-match", index.header("etag"))).await;
    assert_eq!((known.status, known.header("vary")), (StatusCode::NOT_MODIFIED, "accept"));

    let block = asked(&fleet, &format!("/ipfs/{folder}"), ("accept", RAW)).await;
    assert_eq!((block.header("content-type"), block.header("vary")), (RAW, "accept"));
    assert!(folder.verifies(&block.body) && block.header("cache-control").starts_with("private"));
    let car = asked(&fleet, &path, ("accept", "application/vnd.ipld.car")).await;
    assert_eq!(car.status, StatusCode::NOT_ACCEPTABLE);
}

#[tokio::test]
async fn a_range_is_served_although_a_block_outside_it_is_missing() {
    let fleet = single_edge(|_| {}).await;
    let body = bytes(1, 600_000);
    let url = fleet.edge(0, &format!("/ipfs/{}", fleet.ipfs().add_file(&body)));
    let middle = fleet.ipfs().add_file(&body.slice(1 << 18..2 << 18));
    fleet.fault_gateways(json!({"lacks": middle.to_string()})).await;
    for (range, part) in [("bytes=5-9", 5..10), ("bytes=-5", 599_995..600_000)] {
        let reply = fleet.client.range(&url, range).await;
        assert_eq!((reply.status, reply.body), (StatusCode::PARTIAL_CONTENT, body.slice(part)));
    }
    let inside = fleet.client.range(&url, "bytes=300000-300009").await;
    assert_eq!(inside.status, StatusCode::NOT_FOUND);
}
