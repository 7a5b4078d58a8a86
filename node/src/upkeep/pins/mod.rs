//! What is pinned is kept ready, by two nodes of each region and in the region's Redis.
//!
//! - [`reconciler`]: the task that does it
//! - `table`: how far each pin is, and when something is to be done about which
//! - `storage`: stores a pinned blob in memory and on disk
//! - `ledger`: allocates disk space to pins
//! - [`retry`]: what is done next about one; pure
//! - [`reports`]: what control planes hear of it

mod ledger;
pub mod metrics;
mod old_names;
pub mod reconciler;
pub mod reports;
pub mod retry;
mod storage;
mod table;

#[doc(hidden)]
pub use self::old_names::*;
pub use reconciler::Reconciler;
pub(crate) use storage::DiskHealth;
