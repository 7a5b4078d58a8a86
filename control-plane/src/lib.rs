//! The WCDN control plane: what must be true everywhere, and where it is.
//!
//! A change goes `grpc` or `rest` → `calls` → `log` → `store`, and what became of it comes back to `nodes`.
//! Each module uses only those that stand before it here:
//!
//! - `config`: what an operator sets
//! - `base32`: bytes as text
//! - `listeners`: the sockets that it answers on
//! - `lifecycle`: how it ends, step by step
//! - `limits`: how much callers may ask for
//! - `model`: what is stored and told: keys, authors, changes, audit entries, hooks, nodes
//! - `origin`: an origin's probes, traffic, score and state
//! - `store`: the SQLite file or PostgreSQL database
//! - `spool`: uploaded bytes that Walrus does not have yet
//! - `commands`: what is done with a store besides serving it
//! - `secrets`: keys and certificates that lie in files
//! - `metrics`: what Prometheus is told
//! - `jobs`: what only one of several control planes does
//! - `analytics`: what edges do just now, and what is done with figures from time to time
//! - `sending`: what goes out to the servers of others: webhooks
//! - `log`: one task that commits what many ask for, reads what other control planes commit, and tells of both
//! - `first_key`: the API keys that there are before anybody makes one
//! - `audit`: the audit log, written and signed
//! - `records`: store, log and audit log together
//! - `refusal`: why a call is refused
//! - `intake`: how files come in
//! - `committee`: who stores blobs
//! - `health`: the tasks that probe origins, and eject them
//! - `nodes`: edges: their sessions, receipts, pins and preloads
//! - `doctor`: the checks behind `wcdn doctor`
//! - `healing`: what can mend itself does
//! - `alerting`: somebody is told when something is wrong
//! - `storing`: how what was uploaded gets to Walrus, and stays there
//! - `tusky_proxy`: what passes between Tusky and programs that were written for it
//! - `importing`: how files come over from elsewhere
//! - `auth`: who calls, and what they may do
//! - `background`: what is done from time to time
//! - `calls`: what may be asked for, whichever way it comes
//! - `services`: what calls are answered with
//! - `grpc`: calls by gRPC, and the sessions of edges
//! - `rest`: calls by REST, and the pages that describe them
//! - `control_plane`: all of it put together
//! - `bench`: what benches time by itself
//!
//! A new feature has files of its own in `model`, `store`, `calls`, `grpc` and `rest`, and a line in each of these lists: the
//! migrations, `auth::Operation`, the routes of `rest.rs` and the services of `grpc.rs`. What it does from time to time is
//! begun in `control_plane/start.rs`.
//!
//! [`start`] takes configuration, bound sockets and a shutdown token, and nothing else.

mod alerting;
mod analytics;
mod audit;
mod auth;
mod background;
mod base32;
#[doc(hidden)]
pub mod bench;
mod calls;
pub mod commands;
mod committee;
pub mod config;
mod control_plane;
mod doctor;
mod first_key;
mod grpc;
mod healing;
mod health;
mod importing;
mod intake;
mod jobs;
mod lifecycle;
mod limits;
mod listeners;
mod log;
mod metrics;
mod model;
mod nodes;
mod origin;
mod records;
mod refusal;
mod rest;
mod secrets;
mod sending;
mod services;
mod spool;
mod store;
mod storing;
mod tusky_proxy;

pub use config::Config;
pub use control_plane::{ControlPlane, StartError, start};
#[doc(hidden)]
pub use listeners::Listeners as Doors;
pub use listeners::Listeners;
pub use model::api_key::{ApiKey, InvalidApiKey};
pub use secrets::Secrets;
pub use store::StoreError;
pub use wcdn_daemon::listen::BindError;
