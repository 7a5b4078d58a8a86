//! What the full node tells, and how it refuses.

use std::collections::BTreeSet;

use http::uri::PathAndQuery;
use tonic::{Code, Request, Status, client::Grpc, transport::Endpoint};
use tonic_prost::ProstCodec;
use wcdn_proto::ObjectId;
use wcdn_walrus::{
    CommitteeSnapshot, FullNode as Client, FullNodeError, Headers, Member, StorageNode, field_id,
    sui::{
        BatchGetObjectsRequest, BatchGetObjectsResponse, FieldMask, Found, GetObjectRequest,
        GetObjectResponse,
    },
};

use super::*;
use crate::standin::chain::STAKING_OBJECT;

async fn read(walrus: &Walrus) -> Result<CommitteeSnapshot, FullNodeError> {
    let http = HttpClient::new(HttpOptions::default());
    let client = Client::new(&http, &walrus.standin.full_node_url, Headers::default());
    client.committee(&STAKING_OBJECT).await
}

/// One call, by hand.
async fn call<Q, A>(walrus: &Walrus, method: &'static str, asked: Q) -> Result<A, Status>
where
    Q: prost::Message + 'static,
    A: prost::Message + Default + 'static,
{
    let url = walrus.standin.full_node_url.to_string();
    let mut grpc = Grpc::new(Endpoint::from_shared(url).unwrap().connect().await.unwrap());
    grpc.ready().await.unwrap();
    let path = PathAndQuery::from_static(method);
    let answer = grpc.unary(Request::new(asked), path, ProstCodec::<Q, A>::default()).await;
    answer.map(tonic::Response::into_inner)
}

fn named(id: &ObjectId, mask: &[&str]) -> GetObjectRequest {
    let paths = mask.iter().map(ToString::to_string).collect();
    let read_mask = (!mask.is_empty()).then_some(FieldMask { paths });
    GetObjectRequest { object_id: Some(id.to_string()), read_mask, version: None }
}

const GET: &str = "/sui.rpc.v2.LedgerService/GetObject";
const GET_BATCH: &str = "/sui.rpc.v2.LedgerService/BatchGetObjects";

#[tokio::test]
async fn the_committee_is_that_of_the_storage_nodes_which_prove_their_keys() {
    let others = [listener().await, listener().await];
    let walrus = walrus(|options| options.storage_nodes.extend(others)).await;
    let id = walrus.store("a blob").await;
    let found = read(&walrus).await.unwrap();
    assert_eq!((found.epoch, found.n_shards, found.committee.skipped_member_count()), (34, 100, 0));
    assert!(found.ends_at_ms.is_some());
    let members = found.committee.members();
    let shards: BTreeSet<_> = members.iter().flat_map(|member| &member.shards).collect();
    assert_eq!((members.len(), shards.len()), (3, 100));
    let http = HttpClient::new(HttpOptions::default());
    let hashes = async |member: &Member| {
        StorageNode::for_member(&http, member).hashes(Encoding::new(100).unwrap(), &id).await
    };
    for (member, plain) in members.iter().zip(&walrus.standin.storage_node_urls) {
        assert_eq!(member.url.authority(), plain.authority());
        hashes(member).await.unwrap();
        let other = members.iter().find(|other| other.url != member.url).unwrap();
        let wrong = Member { key: other.key, ..member.clone() };
        assert!(hashes(&wrong).await.is_err(), "it holds another key");
        assert!(hashes(&Member { key: None, ..member.clone() }).await.is_err(), "nobody vouches");
    }
}

#[tokio::test]
async fn during_an_epoch_change_a_shard_is_listed_for_its_previous_and_its_new_owner() {
    let others = [listener().await, listener().await];
    let walrus = walrus(|options| options.storage_nodes.extend(others)).await;
    walrus.standin.chain.change(|state| {
        (state.epoch, state.contract, state.is_changing) = (35, 4, true);
        (state.previous, state.committee) = (vec![0, 1], vec![1, 2]);
    });
    let found = read(&walrus).await.unwrap();
    let shards = |found: &CommitteeSnapshot| -> Vec<_> {
        found.committee.members().iter().map(|member| member.shards.len()).collect()
    };
    assert_eq!((found.epoch, found.ends_at_ms, shards(&found)), (35, None, vec![50, 100, 50]));
    walrus.standin.chain.change(|state| state.is_changing = false);
    let settled = read(&walrus).await.unwrap();
    assert_eq!(shards(&settled), [50, 50]);
    assert!(settled.ends_at_ms.is_some() && settled.version > found.version);
}

#[tokio::test]
async fn get_object_returns_only_the_fields_in_the_read_mask() {
    let walrus = walrus(|_| {}).await;
    let get = async |asked| call::<_, GetObjectResponse>(&walrus, GET, asked).await;
    let short = get(named(&STAKING_OBJECT, &[])).await.unwrap().object.unwrap();
    assert_eq!((short.object_id, short.contents), (Some(STAKING_OBJECT.to_string()), None));
    let whole = get(named(&STAKING_OBJECT, &["contents"])).await.unwrap().object.unwrap();
    assert!(whole.contents.is_some() && whole.version.is_none());
    let nobodys = ObjectId::from_bytes([9; 32]);
    let missing = get(named(&nobodys, &[])).await.unwrap_err();
    let told = format!("Object {nobodys} not found");
    assert_eq!((missing.code(), missing.message()), (Code::NotFound, told.as_str()));
    let malformed = get(GetObjectRequest::default()).await.unwrap_err();
    assert_eq!(malformed.code(), Code::InvalidArgument);
    let batch = async |requests| {
        let asked = BatchGetObjectsRequest { requests, read_mask: None };
        call::<_, BatchGetObjectsResponse>(&walrus, GET_BATCH, asked).await
    };
    let field = field_id(&STAKING_OBJECT, 3);
    let both = batch(vec![named(&nobodys, &[]), named(&field, &["contents"])]).await.unwrap();
    let [gone, found] = &both.objects[..] else { panic!("{both:?}") };
    assert!(matches!(&gone.result, Some(Found::Error(status)) if status.code == 5));
    // Its own mask does not count.
    assert!(matches!(&found.result, Some(Found::Object(object)) if object.contents.is_none()));
    let many = batch(vec![named(&field, &[]); 1_001]).await.unwrap_err();
    assert_eq!(many.code(), Code::InvalidArgument);
    let unknown = call::<_, GetObjectResponse>(&walrus, "/sui.rpc.v2.LedgerService/Guess", 1_u32);
    assert_eq!(unknown.await.unwrap_err().code(), Code::Unimplemented);
}

#[tokio::test]
async fn a_hundred_calls_are_answered_and_no_more() {
    let walrus = walrus(|_| {}).await;
    for _ in 0..33 {
        read(&walrus).await.unwrap();
    }
    let refused = read(&walrus).await.unwrap_err();
    assert!(refused.to_string().contains("429 Too Many Requests"), "{refused}");
}
