//! Helpers that the operations of all features share: validation, pagination and response streams.

pub(crate) mod explicit;
pub(crate) mod owners;
pub(crate) mod page;
pub mod parse;
pub mod review;
pub mod streams;
