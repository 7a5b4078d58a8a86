//! A client of a full node of Sui, which tells who stores the blobs of a network.
//!
//! - `messages`: what is asked, and what is answered
//! - `field`, `layout`: where it stands on the chain, and how
//! - `channel`: the connection
//! - [`Headers`]: what some full nodes want with each call
//!
//! One full node is believed: a wrong committee costs time, never a wrong byte.

mod channel;
pub(crate) mod field;
mod headers;
mod layout;
pub mod messages;

use std::time::Duration;

use bytes::Bytes;
use http::uri::PathAndQuery;
use tonic::{Code, Request, Status, client::Grpc, transport::Channel};
use tonic_prost::ProstCodec;
use wcdn_proto::ObjectId;

pub use self::headers::{Headers, InvalidHeaders};
use self::{
    field::field_id,
    layout::{Node, Seat, Staking},
    messages::{
        BatchGetObjectsRequest, BatchGetObjectsResponse, FieldMask, Found, GetObjectRequest,
        GetObjectResponse, GetObjectResult, Object,
    },
};
use crate::{BaseUrl, Committee, HttpClient, InvalidCommittee, Member};

/// A full node.
#[derive(Debug, Clone)]
pub struct FullNode {
    http: HttpClient,
    url: BaseUrl,
    headers: Headers,
}

/// A connection to it, for one reading: readings are an hour apart.
#[derive(Debug)]
struct Line<'a> {
    channel: Channel,
    headers: &'a Headers,
}

/// What the chain says of a committee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OnChain {
    /// The current committee. During an epoch change it also contains the previous one, and a shard that moves is
    /// listed for both owners: the previous owner has the older blobs, and the new owner those of the new epoch.
    pub committee: Committee,
    /// Its number.
    pub epoch: u32,
    /// When the next one begins, at the earliest: Unix time in milliseconds. `None` while the change to this one is
    /// under way.
    pub ends_at_ms: Option<u64>,
    /// Shards of the network.
    pub n_shards: u16,
    /// Rises whenever a committee changes; what has a lower one is older.
    pub version: u64,
}

/// Why a full node did not tell.
#[derive(Debug, thiserror::Error)]
pub enum FullNodeError {
    /// It does not answer, or refuses.
    #[error("the Sui full node returned {:?}: {}", .0.code(), .0.message())]
    Refused(Status),
    /// An object is not there: of another network, or by its word.
    #[error("the Sui full node did not find object {id}")]
    Missing {
        /// Which.
        id: ObjectId,
    },
    /// An object is laid out otherwise: the contract has changed, or it is another object.
    #[error(
        "cannot read the Walrus network's state from the Sui blockchain: object {id} has an unexpected format"
    )]
    Layout {
        /// Which.
        id: ObjectId,
    },
    /// There is nobody in it who can be asked.
    #[error("the on-chain committee is unusable")]
    Committee(#[from] InvalidCommittee),
}

/// How long one call may take.
const DEADLINE: Duration = Duration::from_secs(10);

/// Nodes that are asked for in one call; 1,000 are allowed.
const BATCH: usize = 200;

/// Bytes of an answer: a node's object has some 1,500.
const MAX_ANSWER: usize = 16 << 20;

const GET: &str = "/sui.rpc.v2.LedgerService/GetObject";
const GET_BATCH: &str = "/sui.rpc.v2.LedgerService/BatchGetObjects";

impl FullNode {
    /// The one at this URL; it is connected to when it is asked.
    pub fn new(http: &HttpClient, url: &BaseUrl, headers: Headers) -> Self {
        Self { http: http.clone(), url: url.clone(), headers }
    }

    /// Reads who stores blobs, by the staking object of a network: three calls.
    ///
    /// # Errors
    /// [`FullNodeError`].
    pub async fn committee(&self, staking: &ObjectId) -> Result<OnChain, FullNodeError> {
        let line = Line { channel: channel::to(&self.http, &self.url), headers: &self.headers };
        let (contents, _) = line.object(staking).await?;
        let version = layout::version(&contents).ok_or(FullNodeError::Layout { id: *staking })?;
        let id = field_id(staking, version);
        let (contents, version) = line.object(&id).await?;
        let staking = Staking::read(&contents).ok_or(FullNodeError::Layout { id })?;
        let (n_shards, epoch, ends_at_ms) = (staking.n_shards, staking.epoch, staking.ends_at_ms);
        let seats = staking.seats();
        let mut members = Vec::new();
        for seats in seats.chunks(BATCH) {
            members.extend(line.members(seats).await?);
        }
        let committee = Committee::new(members)?;
        Ok(OnChain { committee, epoch, ends_at_ms, n_shards, version })
    }
}

impl Line<'_> {
    /// What an object holds, and its version.
    async fn object(&self, id: &ObjectId) -> Result<(Bytes, u64), FullNodeError> {
        let asked = GetObjectRequest { read_mask: Some(mask()), ..named(id) };
        let answer = self.call::<_, GetObjectResponse>(GET, asked).await;
        let answer = answer.map_err(|status| match status.code() {
            Code::NotFound => FullNodeError::Missing { id: *id },
            _ => FullNodeError::Refused(status),
        })?;
        answer.object.and_then(|it| contents(it, id)).ok_or(FullNodeError::Missing { id: *id })
    }

    /// Those who have these seats; `None` for each that is not right.
    async fn members(&self, seats: &[Seat]) -> Result<Vec<Option<Member>>, FullNodeError> {
        let requests = seats.iter().map(|seat| named(&seat.node)).collect();
        let asked = BatchGetObjectsRequest { requests, read_mask: Some(mask()) };
        let answer = self.call::<_, BatchGetObjectsResponse>(GET_BATCH, asked).await;
        let answer = answer.map_err(FullNodeError::Refused)?;
        let mut found = answer.objects.into_iter();
        Ok(seats.iter().map(|seat| seat.member(found.next()?)).collect())
    }

    async fn call<Q, A>(&self, path: &'static str, asked: Q) -> Result<A, Status>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let mut grpc = Grpc::new(self.channel.clone()).max_decoding_message_size(MAX_ANSWER);
        grpc.ready().await.map_err(|error| Status::from_error(error.into()))?;
        let mut request = Request::new(asked);
        request.set_timeout(DEADLINE);
        self.headers.put(request.metadata_mut());
        let path = PathAndQuery::from_static(path);
        let answer = grpc.unary(request, path, ProstCodec::<Q, A>::default()).await?;
        Ok(answer.into_inner())
    }
}

impl Staking {
    /// Whom to ask, and who has which shards.
    fn seats(self) -> Vec<Seat> {
        if self.ends_at_ms.is_some() {
            return self.committee;
        }
        let mut seats = self.previous;
        for new in self.committee {
            match seats.iter_mut().find(|seat| seat.node == new.node) {
                Some(seat) => {
                    seat.shards.extend(new.shards);
                    seat.shards.sort_unstable();
                    seat.shards.dedup();
                }
                None => seats.push(new),
            }
        }
        seats
    }
}

impl Seat {
    fn member(&self, found: GetObjectResult) -> Option<Member> {
        let Some(Found::Object(object)) = found.result else { return None };
        let (contents, _) = contents(object, &self.node)?;
        let node = Node::read(&contents).filter(|node| node.id == self.node)?;
        let key = node.network_key.as_slice().try_into().ok()?;
        Member::new(&node.name, &node.address, Some(key), self.shards.clone())
    }
}

fn named(id: &ObjectId) -> GetObjectRequest {
    GetObjectRequest { object_id: Some(id.to_string()), ..GetObjectRequest::default() }
}

fn mask() -> FieldMask {
    FieldMask { paths: ["object_id", "version", "contents"].map(String::from).to_vec() }
}

/// What an object holds, and its version, if it is the one that was asked for.
fn contents(object: Object, id: &ObjectId) -> Option<(Bytes, u64)> {
    let is_right = object.object_id.and_then(|it| it.parse().ok()) == Some(*id);
    object.contents?.value.zip(object.version).filter(|_| is_right)
}
