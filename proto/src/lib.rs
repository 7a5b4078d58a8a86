//! The operator API (`wcdn.admin.v1`), together with everything in [`wcdn_types`].
//!
//! Edges and the libraries below them depend on `wcdn-types` only, so a change to the operator API does not recompile them.

mod change;
mod figures;
pub mod pb;

pub use wcdn_types::*;

#[cfg(test)]
mod tests;
