//! A Sui full node client that reads the Walrus storage committee, its prices, and wallet balances.
//!
//! - `balance`: the funds of an address
//! - `prices`: the prices of storage
//! - `messages`: gRPC requests and responses
//! - `field`, `layout`: on-chain object IDs and formats
//! - `channel`, `connection`: the connection and gRPC calls
//! - [`Headers`]: extra headers that some full nodes require
//!
//! A single full node is trusted, because a wrong committee costs time but cannot corrupt content.

mod balance;
mod channel;
pub(crate) mod connection;
pub(crate) mod field;
mod headers;
mod layout;
pub mod messages;
mod prices;

use bytes::Bytes;
use tonic::{Code, Status};
use wcdn_types::ObjectId;

pub use self::{
    balance::{Balance, SUI_COIN_TYPE},
    headers::{Headers, InvalidHeaders},
    prices::Prices,
};
use self::{
    connection::Connection,
    field::field_id,
    layout::{CommitteeSeat, NodeRegistration, StakingState},
    messages::{
        BatchGetObjectsRequest, BatchGetObjectsResponse, FieldMask, Found, GetObjectRequest,
        GetObjectResponse, GetObjectResult, Object,
    },
};
use crate::{BaseUrl, Committee, HttpClient, InvalidCommittee, Member};

/// A client for a Sui full node.
#[derive(Debug, Clone)]
pub struct FullNode {
    http: HttpClient,
    url: BaseUrl,
    headers: Headers,
}

/// The committee and epoch state read from the chain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommitteeSnapshot {
    /// The current committee. During an epoch change it also contains the previous one, and a shard that moves is
    /// listed for both owners: the previous owner has the older blobs, and the new owner those of the new epoch.
    pub committee: Committee,
    /// The current epoch.
    pub epoch: u32,
    /// Earliest start of the next epoch, in Unix milliseconds. `None` during the change to the current epoch.
    pub ends_at_ms: Option<u64>,
    /// Length of an epoch in milliseconds.
    pub epoch_duration_ms: u64,
    /// Number of shards in the network.
    pub n_shards: u16,
    /// Object version, which increases whenever the committee changes.
    pub version: u64,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `CommitteeSnapshot`")]
pub type OnChain = CommitteeSnapshot;

/// An error from reading the committee, the prices or a balance from a full node.
#[derive(Debug, thiserror::Error)]
pub enum FullNodeError {
    /// The full node is unreachable or rejected the call.
    #[error("the Sui full node returned {:?}: {}", .0.code(), .0.message())]
    Refused(Status),
    /// The full node did not find an object, possibly because it belongs to another network.
    #[error("the Sui full node did not find object {id}")]
    Missing {
        /// Object ID.
        id: ObjectId,
    },
    /// An object has an unexpected format: the contract has changed, or it is the wrong object.
    #[error(
        "cannot read the Walrus network's state from the Sui blockchain: object {id} has an unexpected format"
    )]
    Layout {
        /// Object ID.
        id: ObjectId,
    },
    /// The committee has no usable member.
    #[error("the on-chain committee is unusable")]
    Committee(#[from] InvalidCommittee),
}

/// The object that holds the state of a Walrus contract.
struct ContractState {
    id: ObjectId,
    contents: Bytes,
    version: u64,
}

/// Number of nodes requested per call. The limit is 1,000.
const OBJECTS_PER_BATCH_CALL: usize = 200;

const GET_OBJECT_PATH: &str = "/sui.rpc.v2.LedgerService/GetObject";
pub(crate) const BATCH_GET_OBJECTS_PATH: &str = "/sui.rpc.v2.LedgerService/BatchGetObjects";

impl FullNode {
    /// Creates a client, which connects on first use.
    pub fn new(http: &HttpClient, url: &BaseUrl, headers: Headers) -> Self {
        Self { http: http.clone(), url: url.clone(), headers }
    }

    /// Reads the committee from a network's staking object, in three calls.
    ///
    /// # Errors
    /// [`FullNodeError`].
    pub async fn committee(&self, staking: &ObjectId) -> Result<CommitteeSnapshot, FullNodeError> {
        // Reads are an hour apart, so each uses its own connection.
        let connection = Connection::new(self);
        let ContractState { id, contents, version } = connection.fetch_state(staking).await?;
        let staking = StakingState::from_bcs(&contents).ok_or(FullNodeError::Layout { id })?;
        let StakingState { n_shards, epoch, epoch_duration_ms, ends_at_ms, .. } = staking;
        let seats = staking.seats();
        let mut members = Vec::new();
        for seats in seats.chunks(OBJECTS_PER_BATCH_CALL) {
            members.extend(connection.fetch_members(seats).await?);
        }
        let committee = Committee::new(members)?;
        Ok(CommitteeSnapshot { committee, epoch, ends_at_ms, epoch_duration_ms, n_shards, version })
    }
}

impl Connection {
    /// Fetches the state of the staking or the system object, which is in a field named after the contract's version.
    async fn fetch_state(&self, root: &ObjectId) -> Result<ContractState, FullNodeError> {
        let (contents, _) = self.fetch_object(root).await?;
        let contract_version =
            layout::read_contract_version(&contents).ok_or(FullNodeError::Layout { id: *root })?;
        let id = field_id(root, contract_version);
        let (contents, version) = self.fetch_object(&id).await?;
        Ok(ContractState { id, contents, version })
    }

    /// Fetches an object's contents and version.
    async fn fetch_object(&self, id: &ObjectId) -> Result<(Bytes, u64), FullNodeError> {
        let request =
            GetObjectRequest { read_mask: Some(object_read_mask()), ..object_request(id) };
        let response = self.call::<_, GetObjectResponse>(GET_OBJECT_PATH, request).await;
        let response = response.map_err(|status| match status.code() {
            Code::NotFound => FullNodeError::Missing { id: *id },
            _ => FullNodeError::Refused(status),
        })?;
        response
            .into_inner()
            .object
            .and_then(|it| object_contents(it, id))
            .ok_or(FullNodeError::Missing { id: *id })
    }

    /// Fetches the member for each seat, or `None` for an invalid entry.
    async fn fetch_members(
        &self,
        seats: &[CommitteeSeat],
    ) -> Result<Vec<Option<Member>>, FullNodeError> {
        let requests = seats.iter().map(|seat| object_request(&seat.node)).collect();
        let request = BatchGetObjectsRequest { requests, read_mask: Some(object_read_mask()) };
        let response =
            self.call::<_, BatchGetObjectsResponse>(BATCH_GET_OBJECTS_PATH, request).await;
        let response = response.map_err(FullNodeError::Refused)?;
        let mut results = response.into_inner().objects.into_iter();
        Ok(seats.iter().map(|seat| seat.to_member(results.next()?)).collect())
    }
}

impl StakingState {
    /// Returns the nodes to query and their shards, including the previous committee during an epoch change.
    fn seats(self) -> Vec<CommitteeSeat> {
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

impl CommitteeSeat {
    fn to_member(&self, found: GetObjectResult) -> Option<Member> {
        let Some(Found::Object(object)) = found.result else { return None };
        let (contents, _) = object_contents(object, &self.node)?;
        let node = NodeRegistration::from_bcs(&contents).filter(|node| node.id == self.node)?;
        let key = node.network_key.as_slice().try_into().ok()?;
        Member::new(&node.name, &node.address, Some(key), self.shards.clone())
    }
}

pub(crate) fn object_request(id: &ObjectId) -> GetObjectRequest {
    GetObjectRequest { object_id: Some(id.to_string()), ..GetObjectRequest::default() }
}

fn object_read_mask() -> FieldMask {
    FieldMask { paths: ["object_id", "version", "contents"].map(String::from).to_vec() }
}

/// Returns an object's contents and version, if it has the requested ID.
fn object_contents(object: Object, id: &ObjectId) -> Option<(Bytes, u64)> {
    let id_matches = object.object_id.and_then(|it| it.parse().ok()) == Some(*id);
    object.contents?.value.zip(object.version).filter(|_| id_matches)
}
