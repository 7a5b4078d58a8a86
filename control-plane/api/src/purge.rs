//! API handlers for purges, blocks and purge hooks.

pub(crate) mod blocks;
pub(crate) mod grpc;
pub(crate) mod hook_calls;
pub(crate) mod hooks;
pub(crate) mod rest;
