//! A way to break the assumption of each case.

use std::sync::Arc;

use http::{Method as HttpMethod, StatusCode};
use serde_json::{Value, json};
use wcdn_dev::standin::full_node::Method;
use wcdn_walrus::quilt::Tags;

use super::network::Network;

/// What a run reports after one assumption is broken.
pub(super) struct Expected {
    /// Part of the failed case's result.
    pub(super) received: &'static str,
    /// Other cases that the same fault must fail. No further case may fail.
    pub(super) also_failing: &'static [&'static str],
}

fn only(received: &'static str) -> Expected {
    Expected { received, also_failing: &[] }
}

/// Breaks the assumption of the case `name`. Panics for a case that nothing here breaks.
pub(super) async fn break_assumption(network: &mut Network, name: &str) -> Expected {
    match name.split_once('.').unwrap() {
        ("full-node", case) => break_full_node(network, case),
        ("publisher", case) => break_publisher(network, case),
        ("wallet", case) => break_wallet(network, case),
        ("aggregator", case) => break_aggregator(network, case).await,
        ("storage-node", case) => break_storage_nodes(network, case).await,
        _ => panic!("no fault for {name}"),
    }
}

fn break_full_node(network: &Network, case: &str) -> Expected {
    let chain = &network.simulator.chain;
    let remove = |method| network.break_full_node(|faults| faults.unimplemented = Some(method));
    match case {
        "chain" => {
            network.break_full_node(|faults| faults.chain = Some("mainnet".to_owned()));
            only(r#"the chain "mainnet", but --network is local"#)
        }
        "committee" => {
            chain.change(|state| state.nodes[..2].iter_mut().for_each(|it| it.address.clear()));
            only("4 of 10 shards")
        }
        "epoch" => {
            chain.set_epoch(chain.epoch(), 0);
            only("1970-01-02")
        }
        "prices" => {
            chain.change(|state| state.prices.storage = 0);
            only("0 FROST per MiB and epoch")
        }
        "balance" => {
            remove(Method::GetBalance);
            only("Unimplemented")
        }
        "dynamic-fields" => {
            remove(Method::ListDynamicFields);
            only("does not implement the method")
        }
        "blob-objects" => {
            remove(Method::ListOwnedObjects);
            only("does not implement the method")
        }
        "names" => {
            remove(Method::LookupName);
            only("does not implement the method")
        }
        "sender" => {
            remove(Method::BatchGetTransactions);
            only("does not implement the method")
        }
        "changes" => {
            remove(Method::ListTransactions);
            only("ListTransactions is not offered")
        }
        "attributes" => {
            let wallets = network.simulator.wallets.clone();
            network.publisher.on_response(move |response| {
                let body: Value = serde_json::from_slice(&response.body).unwrap_or_default();
                let created = &body["blobStoreResult"]["newlyCreated"];
                if let Some(object) = created["blobObject"]["id"].as_str() {
                    wallets.set_attributes(object.parse().unwrap(), Tags::new()).unwrap();
                }
            });
            only("no attribute marks the quilt")
        }
        _ => panic!("no fault for full-node.{case}"),
    }
}

fn break_publisher(network: &Network, case: &str) -> Expected {
    let Network { simulator, publisher, .. } = network;
    match case {
        "route" => {
            publisher.on_request(|request| {
                if request.method == HttpMethod::HEAD {
                    request.status = Some(StatusCode::NOT_FOUND);
                }
            });
            only("not a publisher")
        }
        "upload" => {
            simulator.change_publisher_faults(|faults| faults.other_blob = true);
            only("but WCDN computes")
        }
        "term" => {
            publisher.rewrite_target("epochs=2&", "epochs=3&");
            let received = "2 epochs from epoch 35 end in epoch 38";
            Expected { received, also_failing: &["publisher.cost"] }
        }
        "cost" => {
            publisher.on_response(|response| response.replace(r#""cost":"#, r#""cost":1"#));
            let received = "a cost of 1380000 FROST, and the prices give 380000";
            Expected { received, also_failing: &["publisher.renewal", "wallet.payment"] }
        }
        "repeat" => {
            publisher.rewrite_target("reuse_resources=true", "force=true");
            only("a second purchase for 380000 FROST")
        }
        "token" => {
            simulator.change_publisher_faults(|faults| faults.jwt_secret = None);
            only("200 for a request without a token")
        }
        "renewal" => {
            publisher.rewrite_target("epochs=26&", "epochs=1&");
            only("26 epochs from epoch 35 end in epoch 37")
        }
        "batch" => {
            publisher.on_request(|request| request.replace("image/png", "image/gif"));
            only("but WCDN computes")
        }
        "split" => {
            publisher.on_request(|request| {
                if request.body.len() > 50_000 {
                    request.status = Some(StatusCode::PAYLOAD_TOO_LARGE);
                    request.body.clear();
                }
            });
            only("size limit")
        }
        _ => panic!("no fault for publisher.{case}"),
    }
}

fn break_wallet(network: &mut Network, case: &str) -> Expected {
    match case {
        "payment" => {
            network.wallets.pop();
            only("the wallets paid 6000000000 FROST")
        }
        "gas" => {
            let simulator = Arc::clone(&network.simulator);
            network.publisher.on_response(move |_| {
                simulator.change_publisher_faults(|faults| {
                    faults.wallet_mist = faults.wallet_mist.map(|mist| mist - 20_000_000);
                });
            });
            only("the forecast uses 0.0100 SUI")
        }
        "refill" => {
            network.simulator.change_publisher_faults(|it| it.refill_interval_ms = 86_400_000);
            only("the main wallet sent 0.0000 WAL")
        }
        _ => panic!("no fault for wallet.{case}"),
    }
}

async fn break_aggregator(network: &Network, case: &str) -> Expected {
    let aggregator = &network.aggregator;
    match case {
        "missing" => {
            aggregator.on_response(|response| response.replace("BLOB_NOT_FOUND", "NO_SUCH_BLOB"));
            only("does not recognize the API path")
        }
        "known-blob" => {
            let expired = wcdn_walrus::BlobId::from_bytes([7; 32]).to_string();
            let known = network.known_blob.to_string();
            aggregator.on_request(move |it| it.target = it.target.replace(&known, &expired));
            only("not found")
        }
        "read" => {
            aggregator.corrupt(|response| response.body.len() == 20_000);
            only("do not match the blob ID")
        }
        "byte-range" => {
            network.break_aggregator(json!({"no_byte_range": true})).await;
            let received = "does not recognize the API path";
            Expected { received, also_failing: &["aggregator.length"] }
        }
        "range-header" => {
            aggregator.corrupt(|response| response.status == Some(StatusCode::PARTIAL_CONTENT));
            only("do not match the blob ID")
        }
        "length" => {
            aggregator.on_response(|response| response.replace("blob size is", "length is"));
            only("a response without the length")
        }
        "object" => {
            network.break_aggregator(json!({"drop_etag": true})).await;
            only("ETag")
        }
        "batch-list" => {
            aggregator.on_response(|response| {
                if response.target.ends_with("/patches") {
                    response.replace("image/png", "image/gif");
                }
            });
            only("image/gif")
        }
        "batch-files" => {
            aggregator.corrupt(|response| response.target.contains("by-quilt-patch-id"));
            only("bytes that differ")
        }
        "split" => {
            network.break_aggregator(json!({"max_body": 50_000})).await;
            only("too large")
        }
        _ => panic!("no fault for aggregator.{case}"),
    }
}

async fn break_storage_nodes(network: &Network, case: &str) -> Expected {
    const SLIVER_CASES: &[&str] =
        &["storage-node.rows", "storage-node.columns", "storage-node.epoch-change"];
    match case {
        "health" => {
            network.break_storage_nodes(3, json!({"unhealthy": true})).await;
            only("from 3: the storage node returned 503")
        }
        "status" => {
            network.publisher.rewrite_target("&permanent=true", "");
            only("Deletable")
        }
        "metadata" => {
            network.break_storage_nodes(4, json!({"flip_bit_at": 100})).await;
            Expected { received: "only 0 of 4 nodes", also_failing: &["storage-node.epoch-change"] }
        }
        "rows" | "columns" => {
            network.break_storage_nodes(4, json!({"without_slivers": true})).await;
            Expected { received: "did not find the blob", also_failing: SLIVER_CASES }
        }
        "symbols" => {
            network.simulator.occupy_symbol_workers().await.forget();
            only("503")
        }
        "recovery" => {
            // The other two nodes hold a majority of the shards, but one too few to rebuild a row.
            network.break_storage_nodes(2, json!({"refuse": true})).await;
            only("7 erasure-coded pieces are needed, but only 6")
        }
        "epoch-change" => {
            // The chain shows a complete change, while the older blobs are still with their previous owners.
            let chain = &network.simulator.chain;
            network.break_full_node(|faults| faults.lagging_at = Some(chain.snapshot()));
            chain.change(|state| {
                state.is_changing = true;
                state.previous = vec![1, 2, 3, 0];
            });
            Expected { received: "did not find the blob", also_failing: &["full-node.changes"] }
        }
        _ => panic!("no fault for storage-node.{case}"),
    }
}
