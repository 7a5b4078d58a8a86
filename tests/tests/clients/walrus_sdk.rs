//! Mysten's SDKs as an independent peer: they read the simulator, and must agree with our own code.

use std::{fs, time::Duration};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use bytes::Bytes;
use serde_json::{Value, json};
use tokio::{net::TcpListener, process::Command};
use tokio_util::sync::CancellationToken;
use wcdn_dev::standin::{
    MAX_BODY, MAX_QUILT_BODY, Standin, StandinOptions,
    chain::{Prices, STAKING_OBJECT, SYSTEM_OBJECT},
    funds::{MAIN_WALLET_ADDRESS, WAL_COIN_TYPE, WALLET_ADDRESS},
};
use wcdn_tests::{bytes, tools::tool};
use wcdn_walrus::{
    Encoding, FullNode, Headers, HttpClient, HttpOptions, ObjectId, Publisher, SUI_COIN_TYPE,
    StoreOptions, Stored, blob_id,
    quilt::{self, NewPatch, Tags},
};

use crate::desk::{printed, script};

/// The SDK accepts a blob's status only if it has a quorum before the last response. Three nodes do not always give it one.
const STORAGE_NODES: usize = 4;

async fn start_simulator(encoding: Encoding) -> Standin {
    let listener = async || TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut storage_nodes = Vec::new();
    for _ in 0..STORAGE_NODES {
        storage_nodes.push(listener().await);
    }
    let options = StandinOptions {
        encoding,
        publisher: listener().await,
        aggregators: Vec::new(),
        storage_nodes,
        full_node: listener().await,
        epoch_duration: Duration::from_secs(86_400),
        dir: None,
        visible_after: Duration::ZERO,
        max_body: MAX_BODY,
        max_quilt_body: MAX_QUILT_BODY,
    };
    Standin::start(options, CancellationToken::new()).await.unwrap()
}

/// Stores a blob, and describes the purchase for the script.
async fn purchase(
    publisher: &Publisher,
    encoding: Encoding,
    content: Bytes,
    epochs: u32,
    permanent: bool,
) -> Value {
    let options = StoreOptions { epochs: Some(epochs), permanent, ..StoreOptions::default() };
    let stored = publisher.store(content.clone(), options).await.unwrap();
    let Stored::NewlyCreated { blob, object, cost, .. } = stored else { panic!("{stored:?}") };
    assert_eq!(blob_id(encoding, std::slice::from_ref(&content)).unwrap(), blob);
    json!({
        "content": BASE64_STANDARD.encode(&content),
        "blobId": blob.to_string(),
        "objectId": object,
        "epochs": epochs,
        "permanent": permanent,
        "encodedLength": encoding.encoded_len(content.len() as u64).unwrap(),
        "cost": cost,
    })
}

/// Builds a quilt of unsorted files, with and without tags, and describes it for the script.
fn build_quilt(encoding: Encoding) -> Value {
    let tags = Tags::from([("content-type".to_owned(), "image/png".to_owned())]);
    let files = [("b.png", 9_000, tags), ("a.txt", 1, Tags::new()), ("c.css", 660, Tags::new())];
    let patches = files.map(|(name, length, tags)| NewPatch {
        identifier: name.to_owned(),
        tags,
        data: bytes(3, length),
    });
    let files = patches.each_ref().map(|patch| {
        let contents = BASE64_STANDARD.encode(&patch.data);
        json!({"identifier": patch.identifier, "tags": patch.tags, "contents": contents})
    });
    let built = quilt::build(encoding, patches.into()).unwrap();
    json!({"files": files, "content": BASE64_STANDARD.encode(built.blob)})
}

/// Stores a blob with one wallet, sends it to another, and describes that for the script.
async fn transfer(simulator: &Standin) -> Value {
    let sender = ObjectId::from_bytes([0xb0; 32]);
    let owner = ObjectId::from_bytes([0xa1; 32]);
    let start_checkpoint = simulator.chain.snapshot().checkpoint;
    let attributes = Tags::from([("content-type".to_owned(), "image/png".to_owned())]);
    let wallets = &simulator.wallets;
    let object = wallets.store(sender, bytes(4, 100), 3).await.unwrap().object;
    wallets.set_attributes(object, attributes.clone()).unwrap();
    wallets.transfer(object, owner).unwrap();
    json!({
        "objectId": object.to_string(),
        "sender": sender.to_string(),
        "owner": owner.to_string(),
        "attributes": attributes,
        "startCheckpoint": start_checkpoint,
    })
}

async fn balances(full_node: &FullNode) -> Vec<Value> {
    let mut balances = Vec::new();
    for owner in [MAIN_WALLET_ADDRESS, WALLET_ADDRESS] {
        for coin_type in [WAL_COIN_TYPE, SUI_COIN_TYPE] {
            let balance = full_node.balance(&owner, coin_type).await.unwrap();
            assert!(balance.spendable > 0, "{coin_type} of {owner}");
            balances.push(json!({
                "owner": owner.to_string(),
                "coinType": coin_type,
                "spendable": balance.spendable,
                "unspendable": balance.unspendable,
            }));
        }
    }
    balances
}

#[tokio::test(flavor = "multi_thread")]
async fn mysten_sdks_read_the_simulator_and_agree_on_ids_quilts_and_costs() {
    compare_with_sdks(Encoding::new(100).unwrap()).await;
}

/// With 1,000 shards, the SDK needs seconds for each blob.
#[tokio::test(flavor = "multi_thread")]
async fn extended_mysten_sdks_agree_with_the_shards_of_mainnet() {
    compare_with_sdks(Encoding::PUBLIC).await;
}

async fn compare_with_sdks(encoding: Encoding) {
    let simulator = start_simulator(encoding).await;
    simulator.chain.change(|state| state.prices = Prices { storage: 71_464, write: 130_000 });
    simulator.change_publisher_faults(|faults| {
        faults.main_wallet_frost = 20_000_000_000;
        faults.main_wallet_mist = 15_000_000_000;
        faults.unspendable_mist = 7;
    });
    let http = HttpClient::new(HttpOptions::default());
    let full_node = FullNode::new(&http, &simulator.full_node_url, Headers::default());
    let publisher = Publisher::new(http, simulator.publisher_url.clone());
    let committee = full_node.committee(&STAKING_OBJECT).await.unwrap();
    let prices = full_node.prices(&SYSTEM_OBJECT).await.unwrap();
    // The second blob needs larger symbols than the first, and so more storage units.
    let purchases = [
        purchase(&publisher, encoding, bytes(1, 5_000), 26, true).await,
        purchase(&publisher, encoding, bytes(2, 500_000), 1, false).await,
    ];
    let storage_nodes: Vec<_> =
        simulator.storage_node_urls.iter().map(ToString::to_string).collect();
    let expected = json!({
        "fullNode": simulator.full_node_url.to_string(),
        "storageNodes": storage_nodes,
        "systemObject": SYSTEM_OBJECT.to_string(),
        "stakingObject": STAKING_OBJECT.to_string(),
        "mainWallet": MAIN_WALLET_ADDRESS.to_string(),
        "epoch": committee.epoch,
        "shards": committee.n_shards,
        "prices": {"storage": prices.storage, "write": prices.write},
        "purchases": purchases,
        "transfer": transfer(&simulator).await,
        "quilt": build_quilt(encoding),
        "balances": balances(&full_node).await,
    });

    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("expected.json");
    fs::write(&file, expected.to_string()).unwrap();
    let mut node = Command::new("node");
    node.arg(script("walrus.mjs")).arg(tool("walrus/node_modules")).arg(file);
    assert_eq!(printed(&mut node).await, "agreed\n");
}
