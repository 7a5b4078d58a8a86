//! The control plane's gRPC API, for operators and for edges.
//!
//! `server` holds the listener and middleware. Every other module implements a service by calling `ops` modules in the core crate.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

mod admin;
mod alerts;
mod analytics;
mod audit;
mod doctor;
mod domains;
mod files;
mod fleet;
mod imports;
mod keys;
mod members;
mod purge;
pub mod server;
mod signed_urls;
mod sites;
mod vaults;
mod walrus_sites;
mod webhooks;
