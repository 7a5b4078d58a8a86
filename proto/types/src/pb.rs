//! What the `.proto` files say, as Rust: messages, clients and servers.

#![allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic, clippy::restriction)]

use crate::codec::{CountingCodec, Field, RequestTable};

/// Events and the frames they travel in.
pub mod event {
    /// The only version.
    pub mod v1 {
        tonic::include_proto!("wcdn.event.v1");
    }
}

/// Messages of the event plane.
pub mod gossip {
    /// The only version.
    pub mod v1 {
        tonic::include_proto!("wcdn.gossip.v1");
    }
}

/// The context under which the token that edges show follows from the cluster's key (BLAKE3,
/// `derive_key`): whoever sees the one cannot tell the other.
pub const EDGE_TOKEN_CONTEXT: &str = "wcdn 2026 edge session token";

/// The metadata key that marks an edge's calls on a bulk connection.
pub const BULK_METADATA_KEY: &str = "wcdn-bulk";

/// The edges' session with the control plane.
pub mod edge {
    /// The only version.
    pub mod v1 {
        tonic::include_proto!("wcdn.edge.v1");
    }
}

/// The requests of the packages in this crate.
pub(crate) enum Requests {}

impl RequestTable for Requests {
    const REQUESTS: &[(&str, &str, &[Field])] = include!(concat!(env!("OUT_DIR"), "/requests.rs"));
}

/// The codec that the generated code uses.
type Codec<T, U> = CountingCodec<Requests, T, U>;
