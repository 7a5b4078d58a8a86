//! What Walrus is: how its blobs are named and checked, how quilts hold files, and how its
//! aggregators and publishers are spoken to.
//!
//! - [`blob_id`], [`SliverHashes`]: the name of a blob, computed from its bytes
//! - [`quilt`]: many small files in one blob
//! - [`Aggregator`], [`Publisher`]: the HTTP interfaces, with an error for each of their answers
//! - [`Committee`], [`StorageNode`]: who has the hashes by which a blob is proved
//! - [`FullNode`]: reads the committee, the epoch and wallet balances from Sui
//! - [`sites`]: reads Walrus Sites and SuiNS names from Sui
//! - [`Network`], [`Operators`]: the public networks and who runs aggregators and publishers
//!
//! No caching of blobs, no policy: no timeout but those of names and connections, no retry but
//! that of a request which met a connection being closed.

mod aggregator;
mod base_url;
mod bcs;
mod committee;
mod full_node;
mod http;
mod network_key;
mod networks;
mod operators;
mod publisher;
pub mod quilt;
pub mod sites;
mod storage_node;

pub use aggregator::{
    Aggregator, AggregatorError, BlobResponse, BodyError, InvalidAnswer, ResolvedObject,
    content_range,
};
pub use base_url::{BaseUrl, InvalidBaseUrl};
pub use committee::{Committee, InvalidCommittee, Member};
#[allow(deprecated)]
pub use full_node::OnChain;
pub use full_node::{
    Balance, CommitteeSnapshot, FullNode, FullNodeError, Headers, InvalidHeaders, Prices,
    SUI_COIN_TYPE, field::field_id, messages as sui,
};
#[allow(deprecated)]
pub use http::Pieces;
pub use http::{
    Body, HttpClient, HttpOptions, Payload, StreamingBody,
    dns::{DnsOptions, Resolver, Unresolved},
    outage::{Outage, Unanswered},
    public::is_public,
};
pub use network_key::{InvalidNetworkKey, NetworkKey};
pub use networks::{KNOWN_LIVE_BLOB, Network, NetworkOperator};
pub use operators::{InvalidOperators, MAX_OPERATORS_DOCUMENT, Operators, OperatorsError};
pub use publisher::{
    InvalidTokenSecret, Publisher, PublisherError, Purchase, PurchaseContent, QuiltPart,
    StoreOptions, Stored, StoredPatch, StoredQuilt, TokenSecret,
};
pub use storage_node::{BlobStatus, StorageNode, StorageNodeError, shard_of};
#[allow(deprecated)]
pub use wcdn_encoding::Proving;
pub use wcdn_encoding::{
    BlobTooLarge, ColumnMismatch, Encoding, Engine, Hashing, InvalidMetadata, InvalidShards, Place,
    Rope, RowMismatch, RowVerification, SliverHashes, Turn, blob_id, empty_blob_id, recovery,
    symbols,
};
pub use wcdn_types::{BlobId, ObjectId, QuiltPatchId};
