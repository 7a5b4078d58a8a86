//! API handlers for alert rules, channels and silences.

pub(crate) mod grpc;
pub(crate) mod rest;
