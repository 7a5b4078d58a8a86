//! API handlers for files and their versions.

pub(crate) mod grpc;
pub(crate) mod rest;
