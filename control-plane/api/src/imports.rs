//! API handlers for imports.

pub(crate) mod grpc;
pub(crate) mod rest;
