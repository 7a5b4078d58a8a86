//! The warm set: the names and blobs that edges keep on disk.
//!
//! The transaction that appends a name event also updates the set, so the feed is complete at every log position. Changes to a whole
//! vault, such as a deploy or a new allowance, are applied in background steps. Both hold the log head, so changes are numbered in
//! commit order.

mod admission;
pub(crate) mod changes;
pub(crate) mod feed;
mod holds;
mod last_copies;
mod maintenance;
pub mod model;
mod quilt_lengths;
mod renewal;
mod rows;
mod settings;
mod vault;

#[cfg(test)]
pub(crate) mod tests;
