//! The ID index: the vaults that have each ID, and the blobs that this deployment first stored.
//!
//! The transaction that appends a file's name event also updates its rows and publishes the entries that changed, so one receipt covers
//! both. Rows say nothing about a vault's settings, which edges apply themselves.
//!
//! - `rows`: deriving the rows of files
//! - `provenance`: who first stored a blob
//! - `changes`: the queue of changed entries
//! - `entries`: reading entries for events, edges and `explain`
//! - `scan`: indexing existing files, and pruning expired blobs

mod changes;
pub mod entries;
pub(crate) mod provenance;
pub(crate) mod rows;
mod scan;
