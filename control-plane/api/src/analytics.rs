//! API handlers for traffic analytics.

pub(crate) mod grpc;
pub(crate) mod rest;
