//! Messages, clients and servers that are generated from the `.proto` files.

#![allow(missing_docs, unreachable_pub, clippy::all, clippy::pedantic, clippy::restriction)]

#[doc(hidden)]
pub use wcdn_types::codec::buffer_settings;
use wcdn_types::codec::{self, CountingCodec, Field, RequestTable};
pub use wcdn_types::pb::{BULK_METADATA_KEY, EDGE_TOKEN_CONTEXT, edge, event, gossip};

/// What operators can do.
pub mod admin {
    /// The only version.
    pub mod v1 {
        tonic::include_proto!("wcdn.admin.v1");
    }
}

/// Every `.proto` file, encoded as a `google.protobuf.FileDescriptorSet`, for reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/descriptors.bin"));

/// The fully qualified service and the name of every method of `wcdn.admin.v1`.
#[doc(hidden)]
pub const ADMIN_METHODS: &[(&str, &str)] = include!(concat!(env!("OUT_DIR"), "/methods.rs"));

/// The requests of the packages in this crate.
#[doc(hidden)]
#[derive(Debug)]
pub enum Requests {}

impl RequestTable for Requests {
    const REQUESTS: &[(&str, &str, &[Field])] = include!(concat!(env!("OUT_DIR"), "/requests.rs"));
}

/// The codec that the generated code uses.
#[doc(hidden)]
pub type Codec<T, U> = CountingCodec<Requests, T, U>;

/// Decodes a request with the same limits as [`Codec`].
#[doc(hidden)]
pub fn decode<M: prost::Name + Default>(bytes: prost::bytes::Bytes) -> Result<M, tonic::Status> {
    codec::decode(bytes, Requests::fields_of::<M>())
}
