//! The REST and gRPC servers of the control plane.
//!
//! `rest` and `grpc` hold the listeners, routing and middleware. Every other module is a feature, with its handlers in `rest.rs` and `grpc.rs`.
//! A handler authenticates the caller, decodes the request and calls the operation in the feature's `ops` module in the core crate.

#![allow(
    missing_docs,
    missing_debug_implementations,
    reason = "`pub` here means visible within this workspace"
)]

mod alerts;
mod analytics;
mod audit;
mod doctor;
mod files;
mod fleet;
pub mod grpc;
mod imports;
mod keys;
mod log;
mod members;
mod origins;
mod publishing;
mod purge;
pub mod rest;
mod signed_urls;
mod tusky_proxy;
mod uploads;
mod vaults;
mod webhooks;
