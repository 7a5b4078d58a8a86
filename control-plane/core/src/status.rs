//! The health report that `wcdn status` and the dashboard show: is the deployment serving, funded and backed up, and is
//! any job failing?
//!
//! `sources` reads the facts, and `report` judges them without I/O. Dashboards poll the report, so the facts come from
//! memory and from small tables. Checks that contact other servers belong in `doctor`.

mod answer;
mod funding;
pub mod ops;
mod report;
mod serving;
mod sources;

pub use self::sources::StatusSources;
