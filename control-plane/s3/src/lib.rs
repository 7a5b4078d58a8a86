//! The control plane's S3-compatible API.
//!
//! This crate handles HTTP, signatures and XML. `router` selects a `route`, authenticates the request and calls a handler, which
//! calls the `s3` module of the core crate.

#![allow(missing_docs, reason = "`pub` here means visible within this workspace")]

mod acl;
mod anonymous;
mod attributes;
mod auth;
mod buckets;
mod conditions;
mod copy;
mod cors;
mod delete;
mod download;
mod encryption;
mod form;
mod headers;
mod lifecycle;
mod limiter;
mod listing;
mod multipart;
mod objects;
mod policy;
mod request;
mod response;
mod route;
mod router;
mod tag_set;
mod tagging;
mod target;
pub mod xml;

pub use auth::{chunked::ChunkDecoder, sigv4::Signer};
pub use router::router;
