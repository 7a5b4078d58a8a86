//! API handlers for the origin pool and its health.

pub(crate) mod rest;
