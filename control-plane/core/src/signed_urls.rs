//! Signed URLs.

pub mod ops;
