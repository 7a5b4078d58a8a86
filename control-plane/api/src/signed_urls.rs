//! API handlers for signed URLs.

pub(crate) mod grpc;
pub(crate) mod rest;
