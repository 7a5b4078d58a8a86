//! The control plane's REST API.
//!
//! `server` holds the listener, routing and middleware. Every other module is the handlers of one feature. A handler authenticates the
//! caller, decodes the request, and calls the feature's `ops` module in the core crate.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

mod alerts;
mod analytics;
mod audit;
mod doctor;
mod domains;
mod explain;
mod files;
mod fleet;
mod imports;
mod keys;
mod log;
mod members;
mod origins;
mod publishing;
mod purge;
pub mod server;
mod sign_in;
mod signed_urls;
mod sites;
mod team;
mod tenants;
mod tusky_proxy;
mod uploads;
mod vaults;
mod walrus_sites;
mod webhooks;
