//! Keeps the blobs of warm vaults and sites on the disks of two edges in each region.
//!
//! Pins have the same keepers, fetches, retries and disk capacity. The pin reconciler holds each pin's state in memory,
//! which does not scale to millions of blobs, so this one derives it from the warm index and the disk's index.
//!
//! - `copies`: the state of one blob on this edge, and the step that advances it
//! - `outages`: how long a fetch waits for an unreachable keeper
//! - `reports`: byte counts for each vault
//! - `sweep`: passes over the index, which renew disk reservations and count bytes
//! - `schedule`: runs the steps, with a fair share for each owner
//! - `reconciler`: the task that runs both

pub(crate) mod copies;
mod outages;
pub(crate) mod reconciler;
pub(crate) mod reports;
mod schedule;
mod sweep;
