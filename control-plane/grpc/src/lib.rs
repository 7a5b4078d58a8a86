//! The control plane's gRPC API, for operators and for edges.
//!
//! `server` holds the listener and middleware. `operator` and `fleet` implement the services by calling `ops` modules in the core crate.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

mod fleet;
mod operator;
pub mod server;
