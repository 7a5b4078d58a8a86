//! The gateways behave as the specification says, or edges would be tested against nothing.

use axum::body::Body;
use http::{HeaderMap, Method, Request, StatusCode};
use http_body_util::BodyExt as _;
use tower::ServiceExt as _;
use wcdn_ipfs::car::Reader;

use super::*;

/// What came back.
struct Reply {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
}

impl Reply {
    fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", |value| value.to_str().unwrap())
    }
}

#[derive(Default)]
struct Scene {
    blocks: Arc<BlockStore>,
    folders: Arc<Mutex<FilesByFolder>>,
    faults: Faults,
}

impl Scene {
    async fn ask(&self, path: &str, headers: &[(&str, &str)]) -> Reply {
        let gateway = Gateway {
            blocks: Arc::clone(&self.blocks),
            folders: Arc::clone(&self.folders),
            faults: Mutex::new(self.faults.clone()),
            stats: Mutex::default(),
        };
        let mut request = Request::builder().uri(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(Body::empty()).unwrap();
        let (head, body) = router(Arc::new(gateway)).oneshot(request).await.unwrap().into_parts();
        let body = body.collect().await.unwrap().to_bytes();
        Reply { status: head.status, headers: head.headers, body }
    }

    async fn get(&self, path: &str) -> Reply {
        self.ask(path, &[]).await
    }

    /// The CIDs of an archive, each of which fits its block.
    async fn archive(&self, path: &str) -> Vec<Cid> {
        let reply = self.get(path).await;
        assert_eq!(reply.status, StatusCode::OK, "{path}: {:?}", reply.body);
        let (mut reader, mut cids) = (Reader::new(), Vec::new());
        reader.push(reply.body);
        while let Some((cid, _)) = reader.next().unwrap() {
            cids.push(cid);
        }
        assert!(reader.is_at_boundary());
        cids
    }
}

fn large(n: u8) -> Bytes {
    (0..700_000_u32).map(|at| u8::try_from(at % 251).unwrap() ^ n).collect()
}

#[tokio::test]
async fn a_block_comes_with_the_headers_of_a_trustless_gateway() {
    let scene = Scene::default();
    let cid = scene.blocks.insert_file(b"some words").cid;
    let reply = scene.get(&format!("/ipfs/{cid}?format=raw")).await;
    assert_eq!((reply.status, &reply.body[..]), (StatusCode::OK, &b"some words"[..]));
    for (name, value) in [
        ("content-type", "application/vnd.ipld.raw"),
        ("content-length", "10"),
        ("etag", &format!("\"{cid}.raw\"")),
        ("cache-control", "public, max-age=29030400, immutable"),
        ("content-disposition", &format!("attachment; filename=\"{cid}.bin\"")),
        ("x-ipfs-path", &format!("/ipfs/{cid}")),
        ("x-ipfs-roots", &cid.to_string()),
        ("x-content-type-options", "nosniff"),
        ("content-location", ""),
    ] {
        assert_eq!(reply.header(name), value, "{name}");
    }
    let accept = ("accept", "application/vnd.ipld.raw");
    let asked = scene.ask(&format!("/ipfs/{cid}"), &[accept]).await;
    assert_eq!(asked.header("content-location"), format!("/ipfs/{cid}?format=raw"));
    let etag = ("if-none-match", reply.header("etag"));
    let known = scene.ask(&format!("/ipfs/{cid}"), &[accept, etag]).await;
    assert_eq!((known.status, known.body.len()), (StatusCode::NOT_MODIFIED, 0));
    assert_eq!(known.header("cache-control"), reply.header("cache-control"));
    let part = scene.ask(&format!("/ipfs/{cid}"), &[accept, ("range", "bytes=5-")]).await;
    assert_eq!((part.status, &part.body[..]), (StatusCode::PARTIAL_CONTENT, &b"words"[..]));
    assert_eq!(part.header("content-range"), "bytes 5-9/10");
    assert_eq!(scene.get("/ipfs/bafkqaaa?format=raw").await.status, StatusCode::OK, "a probe");
}

#[tokio::test]
async fn invalid_requests_get_the_matching_status() {
    let scene = Scene::default();
    let here = scene.blocks.insert_file(b"here").cid;
    let other = BlockStore::default().insert_file(b"elsewhere").cid;
    let none: &[(&str, &str)] = &[];
    for (path, headers, status) in [
        (format!("/ipfs/{other}?format=raw"), none, 404),
        (format!("/ipfs/{other}?format=raw"), &[("cache-control", "only-if-cached")], 412),
        ("/ipfs/bafynonsense?format=raw".to_owned(), none, 400),
        (format!("/ipfs/{here}"), none, 400),
        (format!("/ipfs/{here}"), &[("accept", "text/html")], 406),
        (format!("/ipfs/{here}?format=tar"), &[("accept", "application/vnd.ipld.raw")], 406),
        (format!("/ipfs/{here}?format=raw"), &[("accept", "text/html")], 200),
        (format!("/ipfs/{here}/below?format=car"), none, 404),
        (format!("/ipfs/{here}?format=car&entity-bytes=4:*"), none, 400),
        (format!("/ipfs/{here}?format=car&dag-scope=most"), none, 400),
        (format!("/ipfs/{here}?format=raw"), &[("range", "bytes=4-")], 416),
    ] {
        let reply = scene.ask(&path, headers).await;
        assert_eq!(reply.status.as_u16(), status, "{path} {headers:?}: {:?}", reply.body);
    }
}

#[tokio::test]
async fn car_contains_the_path_blocks_and_the_requested_range() {
    let scene = Scene::default();
    let (file, other) = (large(0), large(7));
    let folder = scene.blocks.insert_folder(&[("a/b.bin", file.clone()), ("c", other)]).cid;
    let leaf = |n: usize| {
        let end = file.len().min((n + 1) << 18);
        scene.blocks.insert_file(&file[n << 18..end]).cid
    };
    let path = format!("/ipfs/{folder}/a/b.bin?format=car");
    let whole = scene.archive(&path).await;
    assert_eq!((whole.len(), &whole[0]), (6, &folder));
    assert_eq!(whole[3..], [leaf(0), leaf(1), leaf(2)]);
    assert_eq!(scene.archive(&format!("{path}&dag-scope=block")).await, whole[..3]);
    for (bytes, leaves) in [("0:9", 0..1), ("-5:*", 2..3), ("262143:262144", 0..2)] {
        let part = scene.archive(&format!("{path}&entity-bytes={bytes}")).await;
        assert_eq!(part[3..], whole[3 + leaves.start..3 + leaves.end], "{bytes}");
    }
    let root = format!("/ipfs/{folder}?format=car");
    assert_eq!(scene.archive(&format!("{root}&dag-scope=entity")).await, [folder]);
    assert_eq!(scene.archive(&root).await.len(), 10);
}

#[tokio::test]
async fn a_block_that_is_needed_twice_comes_as_often_as_is_asked_for() {
    let scene = Scene::default();
    let same = scene.blocks.insert_file(&vec![0_u8; 3 << 18]).cid;
    for (duplicates, blocks) in [("n", 2), ("y", 4)] {
        let kind = format!("application/vnd.ipld.car; version=1; order=dfs; dups={duplicates}");
        let path = format!("/ipfs/{same}?format=car&car-dups={duplicates}");
        assert_eq!(scene.archive(&path).await.len(), blocks);
        let asked = scene.ask(&format!("/ipfs/{same}"), &[("accept", &kind)]).await;
        assert_eq!(asked.header("content-type"), kind);
    }
}

#[tokio::test]
async fn a_file_is_found_in_a_folder_of_thousands() {
    let scene = Scene::default();
    let names: Vec<String> = (0..3_000).map(|n| format!("{n}.txt")).collect();
    let files = names.iter().map(|name| (name.as_str(), Bytes::from(name.clone())));
    let folder = scene.blocks.insert_sharded_folder(&files.collect::<Vec<_>>()).cid;
    let found = scene.archive(&format!("/ipfs/{folder}/2999.txt?format=car")).await;
    assert_eq!(found.first(), Some(&folder));
    assert_eq!(found.last(), Some(&scene.blocks.insert_file(b"2999.txt").cid));
}

#[tokio::test]
async fn an_archive_without_one_of_its_blocks_ends_there_as_if_it_were_whole() {
    let mut scene = Scene::default();
    let file = scene.blocks.insert_file(&large(0)).cid;
    let whole = scene.archive(&format!("/ipfs/{file}?format=car")).await;
    scene.faults.lacks = Some(whole[2].to_string());
    assert_eq!(scene.archive(&format!("/ipfs/{file}?format=car")).await, whole[..2]);
    scene.faults = Faults { car_blocks: Some(1), ..Faults::default() };
    assert_eq!(scene.archive(&format!("/ipfs/{file}?format=car")).await, whole[..1]);
    scene.faults = Faults { unordered: true, ..Faults::default() };
    let other = scene.get(&format!("/ipfs/{file}?format=car")).await;
    assert!(other.header("content-type").contains("order=unk"));
}

#[tokio::test]
async fn files_added_under_one_folder_share_a_directory_cid() {
    let scene = Scene::default();
    let add = async |name: &str, body: &'static str| {
        let request = Request::builder().method(Method::PUT).uri(format!("/_add?name={name}"));
        let gateway = Gateway {
            blocks: Arc::clone(&scene.blocks),
            folders: Arc::clone(&scene.folders),
            faults: Mutex::default(),
            stats: Mutex::default(),
        };
        let reply =
            router(Arc::new(gateway)).oneshot(request.body(Body::from(body)).unwrap()).await;
        let body = reply.unwrap().into_body().collect().await.unwrap().to_bytes();
        serde_json::from_slice::<serde_json::Value>(&body).unwrap()
    };
    add("site/index.html", "one").await;
    let last = add("site/a/b.css", "two").await;
    let both = [("index.html", Bytes::from("one")), ("a/b.css", Bytes::from("two"))];
    assert_eq!(last["folder"], scene.blocks.insert_folder(&both).cid.to_string());
    assert_eq!(add("alone.txt", "three").await["folder"], serde_json::Value::Null);
}

#[tokio::test]
async fn every_hostile_graph_has_a_root() {
    let scene = Scene::default();
    for name in [
        "large-block",
        "other-bytes",
        "longer-part",
        "shorter-part",
        "deep",
        "endless",
        "names",
        "wide-shard",
    ] {
        let graph = serde_json::from_value::<MaliciousDagKind>(name.into()).unwrap();
        let cid = hostile::add_hostile_dag(&scene.blocks, graph);
        let root = scene.get(&format!("/ipfs/{cid}?format=raw")).await;
        assert!(root.status == StatusCode::OK && cid.verifies(&root.body), "{name}");
    }
}
