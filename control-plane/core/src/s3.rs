//! The operations of the S3 API, independent of HTTP and XML. A bucket is a vault, and a key is a file name.

pub mod access;
pub mod anonymous;
pub mod api;
pub mod buckets;
pub mod checksum;
pub mod credentials;
pub mod downloads;
pub mod error;
pub mod expiry;
pub mod multipart;
pub mod objects;
pub mod payload;
pub mod relay;
