//! Live traffic metrics, and background maintenance of stored analytics.
//!
//! - `live`: per-second metrics for the last few minutes, in memory
//! - `work`: the maintenance job, which runs on one control plane
//! - `daily`: the daily traffic summary in the audit log

mod daily;
mod live;
pub mod ops;
mod work;

pub use self::{live::LiveTrafficStats, work::start};
