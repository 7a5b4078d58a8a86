//! The operator API (`wcdn.admin.v1`), together with everything in [`wcdn_types`].
//!
//! Edges and the libraries below them depend on `wcdn-types` only, so a change to the operator API does not recompile them.

mod change;
mod figures;
pub mod pb;

pub use wcdn_types::*;

/// The start of every session token. Clients send a token wherever they would send an API key.
pub const SESSION_TOKEN_PREFIX: &str = "wcdn_session_";

#[cfg(test)]
mod tests;
