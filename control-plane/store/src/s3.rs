//! Vaults and files as S3 buckets and objects.

mod absent;
pub mod access;
mod buckets;
mod conditions;
mod copy;
mod delete;
pub(crate) mod details;
mod expire;
mod find;
pub mod lifecycle;
mod list;
pub(crate) mod markers;
pub mod model;
pub mod multipart;
pub(crate) mod private;
mod prune;
pub(crate) mod put;
mod removal;
mod tagging;
#[cfg(test)]
mod tests;
mod versions;
