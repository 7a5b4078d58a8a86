//! Vaults and files as S3 buckets and objects.

mod buckets;
mod conditions;
mod copy;
mod delete;
mod details;
mod find;
mod list;
pub(crate) mod markers;
pub mod model;
pub mod multipart;
mod prune;
pub(crate) mod put;
#[cfg(test)]
mod tests;
mod versions;
