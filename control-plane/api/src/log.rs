//! API handlers for reading and streaming the event log.

pub(crate) mod rest;
