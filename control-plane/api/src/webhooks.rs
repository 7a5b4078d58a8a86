//! API handlers for outbound webhooks.

pub(crate) mod grpc;
pub(crate) mod rest;
