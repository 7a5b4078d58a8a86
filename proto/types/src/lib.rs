//! The domain types every WCDN program shares: parsed once at the boundary, then never a string again.
//!
//! - [`BlobId`], [`QuiltPatchId`], [`ObjectId`]: what Walrus calls things
//! - [`Region`], [`NodeId`], [`OriginName`]: where things are
//! - [`Position`]: how far in the event log a node has applied
//! - [`lineage`]: which database an event log comes from
//! - [`ContentId`], [`Change`], [`Event`]: what becomes true everywhere
//! - [`RemovalTarget`]: content as people name it, of Walrus or of IPFS; [`ipfs`]: the ids that the latter is kept under
//! - [`Scope`], [`KeyState`]: what API keys may do, and what nodes know of them
//! - [`audit`]: who did what, as a chain
//! - [`Name`], [`link`]: what names in vaults lead to, and who may follow them
//! - [`image`]: the size and format that a URL requests for an image
//! - [`site`]: the names under which edges look up sites
//! - [`walrus_site`]: names and limits of Walrus Sites
//! - [`VaultUrl`]: a named or signed URL, before a control plane resolves it
//! - [`WalrusRef`]: an ID or URL of Walrus content, as an import accepts it
//! - [`Denylist`]: lists of what is not to be served
//! - [`removal_slot`]: where an id stands in the table of removals
//! - [`latency`]: how long viewers wait, so that it can be added up
//! - [`head_class`]: how long origins let nodes wait, so that it can be added up
//! - [`ByteSize`], [`Span`]: sizes and durations as people write them (`"2 GiB"`, `"30s"`)
//! - [`written`], [`parse_time_ms`]: texts and times as people leave them
//! - [`Backoff`], [`Jitter`], [`parse_retry_after`]: retry delays
//! - [`Breaker`]: the circuit breaker state machine
//! - [`pb`]: the edge, event and gossip protocols
//! - [`codec`]: the limit on list entries in a request

mod amount;
pub mod audit;
mod backoff;
pub mod billing;
mod blob;
mod breaker;
mod causes;
mod certified;
pub mod chunks;
pub mod codec;
mod content;
mod content_ref;
mod denylist;
mod event;
mod heads;
pub mod image;
pub mod ipfs;
mod key;
pub mod latency;
pub mod lineage;
pub mod link;
mod liveness;
mod moment;
mod name;
mod named;
mod object;
mod patch;
pub mod pb;
mod position;
pub mod relay;
mod removable;
mod retry_after;
mod scope;
pub mod site;
mod size;
mod slot;
mod span;
pub mod stored_headers;
mod text;
pub mod typos;
mod u256;
pub mod vault_replica;
mod vault_url;
mod walrus_ref;
pub mod walrus_site;
pub mod written;

pub use backoff::{Backoff, Jitter};
pub use blob::{BlobId, InvalidBlobId};
pub use breaker::{Breaker, BreakerPolicy};
pub use causes::with_causes;
pub use certified::CertifiedBlob;
pub use content::{ContentId, InvalidContentId, MAX_BLOCKS, MAX_PINS};
pub use denylist::{
    DamagedLine, Denylist, DenylistReader, DenylistTooLarge, InvalidLine, ListedUrl, NotServed,
};
pub use event::{Change, Event, Events, InvalidEvents, Purge};
pub use heads::{HEAD_BOUNDS_MS, HEAD_CLASSES, head_class, head_quantile_ms};
pub use key::{InvalidKey, InvalidKeyId, KeyId, KeySecret, KeyState};
#[doc(hidden)]
pub use liveness::Liveness;
pub use moment::{InvalidMoment, parse_time_ms};
pub use name::{InvalidName, NodeId, OriginName, Region};
#[allow(deprecated)]
pub use named::LeadsTo;
pub use named::{ChangedRoute, Name, NameKey, NameTarget, NamedFile, normalize_nfc};
pub use object::{InvalidObjectId, ObjectId};
pub use patch::{InvalidPatchId, QuiltPatchId};
pub use position::Position;
#[allow(deprecated)]
pub use removable::Removable;
pub use removable::RemovalTarget;
pub use retry_after::parse_retry_after;
pub use scope::{InvalidScope, Scope, Scopes};
pub use size::{ByteSize, InvalidByteSize};
pub use slot::{REMOVAL_SLOTS, removal_slot};
pub use span::{InvalidSpan, Span};
pub use vault_url::VaultUrl;
pub use walrus_ref::{InvalidWalrusRef, WalrusRef};
#[allow(deprecated)]
pub use {moment::moment_ms, named::composed};
