//! The edge's sessions: one with each control plane.
//!
//! - [`endpoint`]: where control planes are, and how this node shows who it is
//! - [`sessions`]: which there are at present
//! - [`session`]: one of them, as long as it is listed: reports go up, origins and questions come down
//! - `join_status`: why there is no session, for the log and for `/readyz/control-plane`
//! - [`report`]: what is told to each of them
//! - [`origins`]: which of their origin pools is in force
//! - [`committee`]: which storage nodes are asked, of those that they name
//! - [`open_sessions`]: a connection to any of them
//! - `bulk`: separate connections for large responses
//! - [`catchup`]: what was missed of the log, read again from one of them
//! - `hosting`: calls for the host names, certificates and manifests of sites
//! - `lookups`: lookups of names and CIDs, with failover
//! - [`inspect`]: what this node holds of an id
//! - [`origin_report`]: what is told of origins
//! - `traffic`: what is told of viewers
//! - `vault_replica`: loading all vaults and API keys in advance
//! - `warm_feed`: updating the index of warm files
//!
//! Every control plane so knows all nodes, and answers for them without asking another. Viewers never
//! wait for any of this.

mod bulk;
pub mod catchup;
pub mod committee;
pub mod endpoint;
pub(crate) mod hosting;
pub(crate) mod id_index;
pub mod inspect;
mod join_failure;
pub(crate) mod join_status;
mod keys;
pub(crate) mod lookups;
mod old_names;
pub mod open_sessions;
pub mod origin_report;
pub mod origins;
pub(crate) mod pending;
pub mod report;
pub mod session;
pub mod sessions;
pub(crate) mod traffic;
pub(crate) mod vault_replica;
pub(crate) mod warm_feed;

use tonic::{service::interceptor::InterceptedService, transport::Channel};
use wcdn_types::pb::edge::v1::edge_service_client::EdgeServiceClient;

use self::endpoint::Token;
#[doc(hidden)]
pub use self::old_names::*;
pub use self::{catchup::ControlCatchup, open_sessions::OpenSessions, sessions::Sessions};

/// A client of a control plane's service for edges.
pub type Client = EdgeServiceClient<Transport>;

/// An authenticated connection to a control plane, shared by the clients of all its services.
type Transport = InterceptedService<Channel, Token>;
