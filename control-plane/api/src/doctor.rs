//! API handlers for `wcdn doctor`.

pub(crate) mod grpc;
pub(crate) mod rest;
