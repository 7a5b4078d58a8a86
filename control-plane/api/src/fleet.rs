//! API handlers for edges: their status and sessions, pins and preloads.

pub(crate) mod grpc;
pub(crate) mod pins;
pub(crate) mod preloads;
pub(crate) mod rest;
mod session;
mod snapshot;
