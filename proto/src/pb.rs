//! Messages, clients and servers that are generated from the `.proto` files.

#![allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic, clippy::restriction)]

use wcdn_types::codec::{CountingCodec, Field, RequestTable};
pub use wcdn_types::pb::{EDGE_TOKEN_CONTEXT, edge, event, gossip};

/// What operators can do.
pub mod admin {
    /// The only version.
    pub mod v1 {
        tonic::include_proto!("wcdn.admin.v1");
    }
}

/// Every `.proto` file, encoded as a `google.protobuf.FileDescriptorSet`, for reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

/// The requests of the packages in this crate.
pub(crate) enum Requests {}

impl RequestTable for Requests {
    const REQUESTS: &[(&str, &str, &[Field])] = include!(concat!(env!("OUT_DIR"), "/requests.rs"));
}

/// The codec that the generated code uses.
type Codec<T, U> = CountingCodec<Requests, T, U>;
