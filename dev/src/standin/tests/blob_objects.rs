//! `Blob` objects and their transactions, as WCDN's Sui client reads them.

use wcdn_walrus::{
    Headers, ObjectId,
    quilt::Tags,
    sites::{BlobObject, HistoryPosition, SuiClient, SuiError},
};

use super::*;
use crate::standin::{
    chain::WALRUS_PACKAGE,
    full_node::FullNodeFaults,
    funds::{MAIN_WALLET_ADDRESS, WALLET_ADDRESS},
};

const ALICE: ObjectId = ObjectId::from_bytes([0xa1; 32]);
const BOB: ObjectId = ObjectId::from_bytes([0xb0; 32]);

fn client(walrus: &Walrus) -> SuiClient {
    let http = HttpClient::new(HttpOptions::default());
    SuiClient::new(&http, &walrus.standin.full_node_url, Headers::default())
}

async fn read(client: &SuiClient, id: ObjectId) -> Option<BlobObject> {
    client.blob_objects(&WALRUS_PACKAGE, &[id]).await.unwrap().value.remove(0)
}

async fn last_sender(client: &SuiClient, id: ObjectId) -> Option<ObjectId> {
    let digest = read(client, id).await.unwrap().last_transaction;
    client.senders(&[digest]).await.unwrap().value[0]
}

#[tokio::test]
async fn the_last_transaction_names_the_sender_until_the_owner_changes_the_object() {
    let walrus = walrus(|_| {}).await;
    let client = client(&walrus);
    let wallets = &walrus.standin.wallets;
    let stored = wallets.store(BOB, Bytes::from("gift"), 2).await.unwrap();
    wallets.transfer(stored.object, ALICE).unwrap();
    assert_eq!(last_sender(&client, stored.object).await, Some(BOB));
    wallets.extend(stored.object, 3).unwrap();
    assert_eq!(last_sender(&client, stored.object).await, Some(ALICE));
    let object = read(&client, stored.object).await.unwrap();
    assert_eq!((object.owner, object.blob.end_epoch), (Some(ALICE), EPOCH + 5));
    assert!(wallets.extend(stored.object, 49).is_err());

    let attributes = Tags::from([("content-type".to_owned(), "text/css".to_owned())]);
    wallets.set_attributes(stored.object, attributes.clone()).unwrap();
    assert!(read(&client, stored.object).await.unwrap().version > object.version);
    let found = client.blob_attributes(&[stored.object, BOB]).await.unwrap().value;
    assert_eq!(found, [attributes, Tags::new()]);

    // The publisher's paying wallet sends what it stores for others, as another object.
    let path = format!("/v1/blobs?send_object_to={ALICE}");
    ask(&walrus.standin.publisher_url, "PUT", &path, "gift").await;
    wallets.delete(stored.object).unwrap();
    assert_eq!(read(&client, stored.object).await, None);
    assert_eq!(walrus.standin.end_epoch(&stored.blob), Some(EPOCH + 1));
    let owned = client.owned_blobs(&WALRUS_PACKAGE, &ALICE, None).await.unwrap().value.blobs;
    assert_eq!(owned.len(), 1);
    assert_eq!(last_sender(&client, owned[0].id).await, Some(WALLET_ADDRESS));
    wallets.delete(owned[0].id).unwrap();
    assert_eq!(walrus.standin.end_epoch(&stored.blob), None);
}

#[tokio::test]
async fn changes_are_listed_in_pages_until_they_are_pruned() {
    let walrus = walrus(|_| {}).await;
    let client = client(&walrus);
    let standin = &walrus.standin;
    let start = HistoryPosition { checkpoint: standin.chain.snapshot().checkpoint, cursor: None };
    standin.wallets.seed(ALICE, 1_001, 5).unwrap();
    standin.wallets.seed(MAIN_WALLET_ADDRESS, 3, 5).unwrap();
    let mut position = start.clone();
    let mut pages = Vec::new();
    while pages.is_empty() || position.cursor.is_some() {
        let page = client.blob_changes(&WALRUS_PACKAGE, &ALICE, position).await.unwrap();
        let changes = page.value.unwrap();
        pages.push(changes.objects.len());
        position = changes.next;
    }
    assert_eq!(pages, [200, 200, 200, 200, 200, 1]);

    let first = client.owned_blobs(&WALRUS_PACKAGE, &ALICE, None).await.unwrap().value;
    let second = client.owned_blobs(&WALRUS_PACKAGE, &ALICE, first.next).await.unwrap().value;
    assert_eq!((first.blobs.len() + second.blobs.len(), second.next), (1_001, None));
    let digests = Vec::from_iter(first.blobs.iter().map(|it| it.last_transaction.clone()));
    assert!(matches!(client.senders(&digests[..201]).await, Err(SuiError::InvalidRequest(_))));

    let pruned_before = standin.chain.snapshot().checkpoint + 1;
    standin.full_node.set_faults(FullNodeFaults { pruned_before, ..FullNodeFaults::default() });
    assert_eq!(client.senders(&digests[..1]).await.unwrap().value, [None]);
    assert_eq!(client.blob_changes(&WALRUS_PACKAGE, &ALICE, start).await.unwrap().value, None);
}
