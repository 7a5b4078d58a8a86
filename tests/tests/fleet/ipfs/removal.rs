//! Content of IPFS is purged and withheld by its CID, as blobs are by their ids.

use http::{Method, StatusCode};
use serde_json::{Value, json};
use wcdn_proto::pb::admin::v1::ImportBlocksRequest;
use wcdn_tests::{Fleet, bytes, ipfs::version_0, operator::Operator};

const WITHHELD: StatusCode = StatusCode::UNAVAILABLE_FOR_LEGAL_REASONS;

/// One edge in each region, gateways, and a control plane that knows the edges.
async fn fleet(regions: usize) -> (Fleet, Operator) {
    let fleet = Fleet::with_ipfs(|topology| {
        topology.regions = regions;
        topology.control_plane = true;
    })
    .await;
    let operator = fleet.operator();
    (fleet, operator)
}

/// What the control plane answers by REST.
async fn asked(fleet: &Fleet, method: Method, path: &str, body: Value) -> (StatusCode, Value) {
    let control_plane = fleet.cluster.control_plane().unwrap();
    let url = format!("http://{}/api/v1{path}", control_plane.http);
    let asking = fleet.client.request(method, &url).header("x-api-key", &control_plane.key);
    let asking = match body {
        Value::Null => asking,
        body => asking.header("content-type", "application/json").body(body.to_string()),
    };
    let reply = asking.send().await;
    (reply.status, reply.json())
}

#[tokio::test]
async fn purged_cid_gets_a_receipt_and_is_refetched_from_gateways() {
    let (fleet, operator) = fleet(3).await;
    let (body, other) = (bytes(1, 600_000), bytes(2, 50_000));
    let (cid, bystander) = (fleet.ipfs().add_file(&body), fleet.ipfs().add_file(&other));
    let (path, block) = (format!("/ipfs/{cid}"), format!("/ipfs/{cid}?format=raw"));
    let bystander = format!("/ipfs/{bystander}");
    for named in [cid.to_string(), version_0(&cid), fleet.edge(1, &path)] {
        for path in [&path, &block, &bystander] {
            fleet.everywhere(path).await;
        }
        let before = fleet.asked_of_gateways(&cid).await;
        let receipt = operator.purge(&[&named]).await;
        assert_eq!(receipt.change.as_ref().unwrap().ids, 1, "{named}");
        assert_eq!(receipt.nodes.len(), 3);
        for edge in 0..3 {
            for path in [&path, &block] {
                let first = fleet.client.get(&fleet.edge(edge, path)).await;
                assert_eq!((first.status, first.header("x-source")), (StatusCode::OK, "ipfs"));
            }
            let kept = fleet.client.get(&fleet.edge(edge, &bystander)).await;
            assert_eq!(kept.header("x-source"), "memory", "it was not purged");
        }
        assert!(fleet.asked_of_gateways(&cid).await >= before + 3, "each edge asks again");
    }
}

#[tokio::test]
async fn a_blocked_cid_is_451_by_every_spelling_until_it_is_unblocked() {
    let (fleet, operator) = fleet(3).await;
    let body = bytes(3, 600_000);
    let cid = fleet.ipfs().add_file(&body);
    let old = version_0(&cid);
    let upper = cid.to_string().to_uppercase();
    let folder = fleet.ipfs().add_folder(&[("a.bin", body.clone())]);
    let paths = [
        format!("/ipfs/{cid}"),
        format!("/ipfs/{old}"),
        format!("/cdn/{cid}"),
        format!("/ipfs/{upper}?filename=a.pdf"),
        format!("/ipfs/{cid}?format=raw"),
        format!("/ipfs/{folder}/a.bin"),
    ];
    let all_are = async |status| {
        for (edge, path) in (0..3).flat_map(|edge| paths.iter().map(move |path| (edge, path))) {
            let reply = fleet.client.get(&fleet.edge(edge, path)).await;
            assert_eq!(reply.status, status, "{path} of edge {edge}: {reply:?}");
        }
    };
    all_are(StatusCode::OK).await;
    operator.block(&[format!("ipfs://{old}")]).await;
    let mut raw = cid.to_bytes();
    raw[1] = 0x55;
    let raw = wcdn_ipfs::Cid::try_from(&raw[..]).unwrap();
    let raw = fleet.get(&format!("/ipfs/{raw}")).await;
    assert_eq!(raw.status, WITHHELD, "the same hash, as raw bytes");
    all_are(WITHHELD).await;
    let (_, listed) = asked(&fleet, Method::GET, "/blocks", Value::Null).await;
    assert_eq!(listed["items"][0]["cid"], cid.to_string(), "{listed}");
    assert_eq!(listed["items"][0]["id"], operator.blocks().await[0], "{listed}");
    operator.unblock(&[&cid]).await;
    all_are(StatusCode::OK).await;
    // A folder goes with all that is asked for from there, and nothing else.
    operator.block(&[&folder]).await;
    for (path, status) in paths.iter().rev().zip([WITHHELD, StatusCode::OK, StatusCode::OK]) {
        assert_eq!(fleet.get(path).await.status, status, "{path}");
    }
}

#[tokio::test]
async fn denylist_blocks_its_cids() {
    let (fleet, operator) = fleet(1).await;
    let cid = fleet.ipfs().add_file(&bytes(4, 9_000));
    let list = format!(
        "version: 1\n---\n/ipfs/{cid} gateway_status:451\n/ipfs/{cid}/a/path\n\
         //QmX9dhRcQcKUw3Ws8485T5a9dtjrSCQaUAHnG4iK9i4ceM\n"
    );
    let request = ImportBlocksRequest { list: list.into(), ..ImportBlocksRequest::default() };
    let told = operator.import_blocks(request.clone()).await;
    let others = told.not_served.unwrap();
    assert_eq!((told.blocked, others.ipfs, others.hashed, told.damaged), (1, 1, 1, 0));
    operator.complete(&told.changes[0]).await;
    assert_eq!(fleet.get(&format!("/ipfs/{cid}")).await.status, WITHHELD);
    assert_eq!(operator.import_blocks(request).await.already, 1);
}

#[tokio::test]
async fn unsupported_cid_operations_are_rejected_with_the_remedy() {
    let (fleet, _) = fleet(1).await;
    let cid = fleet.ipfs().add_file(&bytes(5, 9_000));
    let below = json!({"ids": [format!("/ipfs/{cid}/a.txt")]});
    let preload = json!({"ids": [cid.to_string()]});
    for (method, path, body, remedy) in [
        (Method::POST, "/invalidate".to_owned(), below, "X-Ipfs-Roots"),
        (Method::POST, "/preload".to_owned(), preload, "upload the file"),
        (Method::PUT, format!("/pins/{cid}"), Value::Null, "upload the file"),
    ] {
        let (status, told) = asked(&fleet, method, &path, body).await;
        assert!(status.is_client_error(), "{path}: {told}");
        assert!(told.to_string().contains(remedy), "{path}: {told}");
    }
}
