//! API handlers for API keys.

pub(crate) mod grpc;
pub(crate) mod rest;
