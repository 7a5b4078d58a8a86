//! What storage nodes give.

use serde_json::json;
use wcdn_walrus::{
    BlobStatus, InvalidMetadata, SliverHashes, StorageNode, StorageNodeError, shard_of, symbols,
};

use super::*;

/// What a GET of a path below a blob answers at the first storage node.
async fn of(walrus: &Walrus, id: &BlobId, what: &str) -> (u16, Vec<u8>) {
    get(walrus.node(), &format!("/v1/blobs/{id}/{what}"), "").await
}

async fn status(walrus: &Walrus, id: &BlobId) -> Value {
    let (status, body) = of(walrus, id, "status").await;
    let answer: Value = serde_json::from_slice(&body).unwrap();
    assert_eq!((status, &answer["success"]["code"]), (200, &json!(200)));
    answer["success"]["data"].clone()
}

fn read(id: &BlobId, metadata: &[u8]) -> Result<SliverHashes, InvalidMetadata> {
    SliverHashes::from_bcs(Encoding::new(100).unwrap(), id, metadata)
}

#[tokio::test]
async fn metadata_is_that_of_the_public_networks() {
    let walrus = walrus(|options| options.encoding = Encoding::PUBLIC).await;
    let id = walrus.store("some other string").await;
    assert_eq!(id.to_string(), "M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk");
    let (status, metadata) = of(&walrus, &id, "metadata").await;
    assert_eq!((status, metadata.len()), (200, 66_044));
    // The SHA-256 of it all is 807a9244…a789907f. Here, that its proof holds and its parts are where they
    // belong says the same.
    SliverHashes::from_bcs(Encoding::PUBLIC, &id, &metadata).unwrap();
    let (head, hashes) = metadata.split_at(44);
    assert_eq!(head[..32], id.as_bytes()[..]);
    assert_eq!(head[32..], [0, 1, 17, 0, 0, 0, 0, 0, 0, 0, 0xe8, 0x07]);
    assert!(hashes.chunks(33).all(|hash| hash[0] == 1));
    let first = [hashes[1..5].to_vec(), hashes[34..38].to_vec()];
    assert_eq!(first, [[0x53, 0x27, 0xa6, 0x42], [0xe7, 0x97, 0x31, 0xad]], "row, then column");
}

#[tokio::test]
async fn metadata_proves_blobs_and_quilts_just_stored_or_found_in_a_folder() {
    let home = tempfile::tempdir().unwrap();
    let kept = |options: &mut StandinOptions| {
        options.dir = Some(home.path().to_owned());
        // Storage nodes have a blob before aggregators see it.
        options.visible_after = Duration::from_secs(3_600);
    };
    let walrus_before = walrus(kept).await;
    let part = wcdn_walrus::QuiltPart {
        identifier: "a".into(),
        content: "a file".into(),
        tags: [].into(),
    };
    let quilt = walrus_before.publisher.store_quilt(vec![part], StoreOptions::default()).await;
    let ids = [walrus_before.store("a blob").await, quilt.unwrap().blob_id()];
    let walrus_after = walrus(kept).await;
    for walrus in [&walrus_before, &walrus_after] {
        for id in &ids {
            let (status, metadata) = of(walrus, id, "metadata").await;
            assert_eq!(status, 200);
            read(id, &metadata).unwrap();
        }
    }
}

#[tokio::test]
async fn node_errors_have_the_expected_status_and_reason() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    let nobody = BlobId::from_bytes([7; 32]);
    for (id, what, status, expected) in [
        (&nobody, "metadata", 404, "METADATA_NOT_FOUND"),
        (&nobody, "slivers/0/primary", 404, "SLIVER_NOT_FOUND"),
        (&id, "slivers/100/primary", 400, "INDEX_OUT_OF_RANGE"),
    ] {
        let (found, body) = of(&walrus, id, what).await;
        assert_eq!((found, reason(&body).as_str()), (status, expected), "{what}");
    }
    for path in [format!("/v1/blobs/{id}/slivers/0/third"), "/v1/blobs/x/metadata".into()] {
        let (status, body) = get(walrus.node(), &path, "").await;
        assert!(status == 400 && body.starts_with(b"Invalid URL: "), "{path}");
    }
    for (status, expected) in [(404, "METADATA_NOT_FOUND"), (451, "FORBIDDEN_BLOB")] {
        fault(walrus.node(), json!({ "status": status })).await;
        let (found, body) = of(&walrus, &id, "metadata").await;
        assert_eq!((found, reason(&body).as_str()), (status, expected));
    }
}

#[tokio::test]
async fn a_status_tells_how_long_a_blob_stays() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    assert_eq!(status(&walrus, &BlobId::from_bytes([7; 32])).await, "nonexistent");
    let node = StorageNode::new(HttpClient::new(HttpOptions::default()), walrus.node().clone());
    assert_eq!(node.status(&BlobId::from_bytes([7; 32])).await.unwrap(), BlobStatus::Nonexistent);
    assert_eq!(node.status(&id).await.unwrap(), BlobStatus::Deletable { is_certified: true });
    let deletable = status(&walrus, &id).await;
    assert_eq!(deletable["deletable"]["deletableCounts"]["count_deletable_certified"], 1);
    for (epochs, end) in [(5, 39), (2, 39), (6, 40)] {
        let path = format!("/v1/blobs?permanent=true&epochs={epochs}");
        ask(&walrus.standin.publisher_url, "PUT", &path, "a blob").await;
        assert_eq!(status(&walrus, &id).await["permanent"]["endEpoch"], end);
        let expected = BlobStatus::Permanent { end_epoch: end, is_certified: true };
        assert_eq!(node.status(&id).await.unwrap(), expected);
    }
    fault(walrus.node(), json!({"inconsistent": true})).await;
    assert!(status(&walrus, &id).await["invalid"]["event"]["txDigest"].is_string());
    assert_eq!(node.status(&id).await.unwrap(), BlobStatus::Invalid);
    assert_eq!(of(&walrus, &id, "metadata").await.0, 404);
    let (_, health) = get(walrus.node(), "/v1/health", "").await;
    let health: Value = serde_json::from_slice(&health).unwrap();
    let health = &health["success"]["data"];
    assert_eq!(
        (&health["nodeStatus"], &health["shardSummary"]["owned"]),
        (&json!("Active"), &json!(100))
    );
}

#[tokio::test]
async fn slivers_are_rows_and_columns_of_the_blob_each_at_one_node() {
    let others = [listener().await, listener().await];
    let walrus = walrus(|options| options.storage_nodes.extend(others)).await;
    // Two rows of 67 symbols of 2 bytes, the second not full.
    let blob: Vec<u8> = (0..200).collect();
    let id = walrus.store(blob.clone()).await;
    let hashes = read(&id, &of(&walrus, &id, "metadata").await.1).unwrap();
    let (mut rows, mut columns) = (0, 0);
    for pair in 0..100_u8 {
        for sliver in ["primary", "secondary"] {
            let path = format!("/v1/blobs/{id}/slivers/{pair}/{sliver}");
            let mut found = Vec::new();
            for node in &walrus.standin.storage_node_urls {
                let (status, body) = get(node, &path, "").await;
                if status != 400 {
                    found.push((status, body));
                } else {
                    assert_eq!(reason(&body), "SHARD_NOT_ASSIGNED");
                }
            }
            assert_eq!(found.len(), 1, "{path}");
            let (status, body) = found.remove(0);
            let column = 99 - usize::from(pair);
            let expected: Option<Vec<u8>> = match sliver {
                "primary" => (pair < 34).then(|| {
                    rows += 1;
                    let row = blob.iter().copied().chain([0].into_iter().cycle());
                    let row = row.skip(usize::from(pair) * 134).take(134);
                    [0x86, 0x01].into_iter().chain(row).chain([2, 0, pair, 0]).collect()
                }),
                _ => (column < 67).then(|| {
                    columns += 1;
                    let byte = |at: usize| blob.get(at).copied().unwrap_or(0);
                    let rows = (0..34).map(|row| (row * 67 + column) * 2);
                    let column = rows.flat_map(|at| [byte(at), byte(at + 1)]);
                    [68].into_iter().chain(column).chain([2, 0, 99 - pair, 0]).collect()
                }),
            };
            match expected {
                Some(expected) => assert_eq!((status, body), (200, expected), "{path}"),
                // Those that extend the blob.
                None if sliver == "primary" => {
                    assert!(hashes.is_row(pair.into(), &body[2..body.len() - 4]), "{path}");
                }
                None => assert_eq!((status, reason(&body).as_str()), (404, "SLIVER_NOT_FOUND")),
            }
        }
    }
    assert_eq!((rows, columns), (34, 67));
}

#[tokio::test]
async fn nodes_can_be_made_to_lie_about_hashes() {
    let walrus = walrus(|_| {}).await;
    let (id, other) = (walrus.store("a blob").await, walrus.store("another").await);
    fault(walrus.node(), json!({"metadata_of": other})).await;
    let (_, metadata) = of(&walrus, &id, "metadata").await;
    assert_eq!(&metadata[..32], id.as_bytes(), "it claims to be what was asked for");
    assert_eq!(read(&id, &metadata), Err(InvalidMetadata::OtherBlob { actual: other }));
    fault(walrus.node(), json!({})).await;
    let (_, right) = of(&walrus, &id, "metadata").await;
    fault(walrus.node(), json!({"flip_bit_at": 50})).await;
    let (_, flipped) = of(&walrus, &id, "metadata").await;
    let differ: Vec<_> = (0..right.len()).filter(|at| right[*at] != flipped[*at]).collect();
    assert_eq!((differ, right[50] ^ flipped[50]), (vec![50], 1));
    assert!(read(&id, &flipped).is_err());
}

#[tokio::test]
async fn nodes_can_be_made_to_get_blobs_late() {
    let walrus = walrus(|_| {}).await;
    let ids = [walrus.store("a blob").await, walrus.store("another").await];
    for _ in 0..2 {
        fault(walrus.node(), json!({"missing_first": 2})).await;
        for id in &ids {
            let mut statuses = Vec::new();
            for _ in 0..4 {
                statuses.push(of(&walrus, id, "metadata").await.0);
            }
            assert_eq!(statuses, [404, 404, 200, 200]);
        }
    }
    let (_, stats) = get(walrus.node(), "/_stats", "").await;
    let stats: Value = serde_json::from_slice(&stats).unwrap();
    assert_eq!(
        (&stats["requests"], &stats["by_blob"][ids[0].to_string()]),
        (&json!(16), &json!(8))
    );
}

#[tokio::test]
async fn faults_of_every_daemon_work_on_storage_nodes() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    let (_, right) = of(&walrus, &id, "metadata").await;
    fault(walrus.node(), json!({"truncate_at": 100})).await;
    assert_eq!(of(&walrus, &id, "metadata").await.1, right[..100]);
    fault(walrus.node(), json!({"extra_bytes": 1})).await;
    assert_eq!(of(&walrus, &id, "metadata").await.1.len(), right.len() + 1);
    fault(walrus.node(), json!({"html": true})).await;
    assert!(of(&walrus, &id, "metadata").await.1.starts_with(b"<!doctype html>"));
    fault(walrus.node(), json!({"refuse": true})).await;
    let path = format!("/v1/blobs/{id}/metadata");
    assert_eq!(ask(walrus.node(), "GET", &path, "").await, "");
    for faults in [json!({"stall_at": 100}), json!({"latency_ms": 3_600_000})] {
        fault(walrus.node(), faults).await;
        let asked = of(&walrus, &id, "metadata");
        assert!(tokio::time::timeout(Duration::from_millis(50), asked).await.is_err());
    }
}

#[tokio::test]
async fn a_column_is_at_the_node_that_has_its_shard_and_proves_itself() {
    let others = [listener().await, listener().await];
    let walrus = walrus(|options| options.storage_nodes.extend(others)).await;
    let id = walrus.store(vec![7; 5_000]).await;
    let http = HttpClient::new(HttpOptions::default());
    let urls = walrus.standin.storage_node_urls.iter();
    let nodes: Vec<_> = urls.map(|url| StorageNode::new(http.clone(), url.clone())).collect();
    let code = Encoding::new(100).unwrap();
    let hashes = nodes[0].hashes(code, &id).await.unwrap();
    for column in 0..code.columns() {
        let keeper = usize::from(shard_of(&id, 99 - column, 100)) % nodes.len();
        let bytes = nodes[keeper].column(&hashes, &id, column).await.unwrap();
        assert_eq!(hashes.check_columns(column..column + 1, &[bytes]), Ok(()));
        let other = nodes[(keeper + 1) % nodes.len()].column(&hashes, &id, column).await;
        assert!(matches!(other, Err(StorageNodeError::Elsewhere)), "{other:?}");
    }
    fault(walrus.node(), json!({"without_slivers": true})).await;
    let column = (0..67).find(|column| shard_of(&id, 99 - *column, 100).is_multiple_of(3)).unwrap();
    let missing = nodes[0].column(&hashes, &id, column).await;
    assert!(matches!(missing, Err(StorageNodeError::NotHere)), "{missing:?}");
    assert!(nodes[0].hashes(code, &id).await.is_ok());
}

#[tokio::test]
async fn row_of_a_down_node_is_recovered_from_other_nodes_symbols() {
    let others = [listener().await, listener().await];
    let walrus = walrus(|options| options.storage_nodes.extend(others)).await;
    let blob: Vec<u8> = (0..200).collect();
    let id = walrus.store(blob.clone()).await;
    let http = HttpClient::new(HttpOptions::default());
    let urls = walrus.standin.storage_node_urls.iter();
    let nodes: Vec<_> = urls.map(|url| StorageNode::new(http.clone(), url.clone())).collect();
    let code = Encoding::new(100).unwrap();
    let hashes = nodes[0].hashes(code, &id).await.unwrap();
    let mut found = Vec::new();
    for node in &nodes[1..] {
        found.extend(node.symbols(&id, &hashes, &[0, 1], &Vec::from_iter(0..100)).await.unwrap());
    }
    assert_eq!(found.len(), 2 * 66, "both have a third of the columns");
    let is_first = |column: &u16| shard_of(&id, 99 - column, 100).is_multiple_of(3);
    let one = (0..100).find(is_first).unwrap();
    found.extend(nodes[0].symbols(&id, &hashes, &[0, 1], &[one]).await.unwrap());
    for (row, start) in [(0, 0), (1, 134)] {
        let symbols = found.iter().filter(|symbol| symbol.row == row);
        let symbols: Vec<_> = symbols.map(|it| (it.column, it.bytes.clone())).collect();
        let bytes = symbols::decode_source_row(code, &symbols).unwrap();
        assert_eq!(bytes[..66], blob[start..start + 66]);
    }

    let (status, body) =
        of(&walrus, &id, &format!("recoverySymbols?proofAxis=secondary&id=0-{one}")).await;
    assert_eq!((status, body.len()), (200, 1 + 1 + 2 + 1 + 2 + 2 + 1 + 7 * 33));
    assert_eq!(body[..5], [1, 0, one.to_le_bytes()[0], 0, 2]);
    assert_eq!(body[7..11], [0, 0, 7, 1], "its row, and seven hashes");
    for (query, status) in [("id=x", 400), ("id=0-100", 400), ("", 400)] {
        assert_eq!(
            of(&walrus, &id, &format!("recoverySymbols?{query}")).await.0,
            status,
            "{query}"
        );
    }
}

#[tokio::test]
async fn a_node_that_holds_the_row_returns_row_proofs_unless_the_axis_is_given() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    let (_, by_row) = of(&walrus, &id, "recoverySymbols?id=2-5").await;
    assert_eq!((&by_row[..5], &by_row[7..10]), (&[1, 1, 2, 0, 2][..], &[5, 0, 7][..]));
    let node = StorageNode::new(HttpClient::new(HttpOptions::default()), walrus.node().clone());
    let hashes = node.hashes(Encoding::new(100).unwrap(), &id).await.unwrap();
    assert_eq!(node.symbols(&id, &hashes, &[2], &[5]).await.unwrap().len(), 1);
}

#[tokio::test]
async fn a_busy_node_rejects_recovery_symbols_but_serves_decoding_symbols() {
    let walrus = walrus(|_| {}).await;
    let id = walrus.store("a blob").await;
    let node = StorageNode::new(HttpClient::new(HttpOptions::default()), walrus.node().clone());
    let hashes = node.hashes(Encoding::new(100).unwrap(), &id).await.unwrap();
    let _busy = walrus.standin.occupy_symbol_workers().await;
    assert_eq!(of(&walrus, &id, "recoverySymbols?id=0-0").await.0, 503);
    let found = node.unverified_symbols(&id, &hashes, &[0], 100).await.unwrap();
    let found: Vec<_> = found.into_iter().map(|symbol| (symbol.column, symbol.bytes)).collect();
    assert!(symbols::decode_source_row(hashes.encoding(), &found).unwrap().starts_with(b"a blob"));
    let extended = node.unverified_symbols(&id, &hashes, &[34], 100).await;
    assert!(matches!(extended, Err(StorageNodeError::Elsewhere)), "only source rows are served");
}

#[tokio::test]
async fn during_an_epoch_change_old_blobs_are_at_the_previous_owner_and_new_ones_at_the_next() {
    let others = [listener().await, listener().await];
    let walrus = walrus(|options| options.storage_nodes.extend(others)).await;
    let statuses = async |id: BlobId| {
        let mut statuses = Vec::new();
        for node in &walrus.standin.storage_node_urls {
            statuses.push(get(node, &format!("/v1/blobs/{id}/slivers/0/primary"), "").await.0);
        }
        statuses
    };
    let old = walrus.store_for_two_epochs("old").await;
    walrus.standin.chain.change(|state| {
        (state.epoch, state.is_changing) = (35, true);
        (state.previous, state.committee) = (vec![0], vec![1]);
    });
    assert_eq!(statuses(old).await, [200, 404, 400]);
    assert_eq!(statuses(walrus.store("new").await).await, [404, 200, 400]);
    walrus.standin.chain.change(|state| state.is_changing = false);
    assert_eq!(statuses(old).await, [400, 200, 400]);
}

#[tokio::test]
async fn a_request_on_a_new_connection_takes_three_round_trips() {
    let walrus = walrus(|_| {}).await;
    walrus.standin.set_storage_node_rtt(Duration::from_millis(200));
    let started = tokio::time::Instant::now();
    assert_eq!(get(walrus.node(), "/v1/health", "").await.0, 200);
    assert!(started.elapsed() >= Duration::from_millis(600));
}
