//! API handlers for vaults.

pub(crate) mod grpc;
pub(crate) mod reserved_names;
pub(crate) mod rest;
