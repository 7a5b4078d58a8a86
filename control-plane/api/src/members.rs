//! API handlers for vault members and invitations.

pub(crate) mod grpc;
pub(crate) mod rest;
