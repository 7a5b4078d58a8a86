//! API handlers for the audit log.

pub(crate) mod grpc;
pub(crate) mod rest;
