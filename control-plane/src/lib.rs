//! The WCDN control plane. This crate starts and wires the components, which are in one crate per layer:
//!
//! - `config`: configuration keys, defaults and validation
//! - `store`: the data model and SQL
//! - `core`: operations and background jobs
//! - `backup`: automatic backups and recovery
//! - `grpc`, `rest`: the API servers
//! - `ui`: the embedded dashboard and guides
//!
//! [`start`] takes configuration, bound sockets and a shutdown token, and nothing else.

#[doc(hidden)]
pub mod bench;
pub mod commands;
mod control_plane;
mod listeners;
mod secrets;

pub use control_plane::{ControlPlane, StartError, start};
#[doc(hidden)]
pub use listeners::Listeners as Doors;
pub use listeners::Listeners;
pub use secrets::Secrets;
pub use wcdn_config as config;
pub use wcdn_config::Config;
pub use wcdn_daemon::listen::BindError;
pub use wcdn_store::{
    StoreError,
    keys::api_key::{ApiKey, InvalidApiKey},
};
