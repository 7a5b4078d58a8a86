//! Traffic analytics: queries, ingestion of reports from edges, live metrics and background maintenance.

mod daily;
mod live;
pub mod ops;
mod work;

pub use self::{live::LiveTrafficStats, work::add_jobs};
