//! Origin health, computed from probe results and edge reports. This is pure logic; the tasks are in `health`.
//!
//! - `target`: the endpoint to probe
//! - `probe`, `fault`: one probe, and its failure modes
//! - `counts`, `traffic`: request statistics that edges report, by region
//! - `reachability`: fast detection of unreachable origins
//! - `score`, `standing`, `record`: an origin's score and health state
//! - `ejection`: cluster-wide ejection and readmission

pub mod counts;
pub mod ejection;
pub mod fault;
pub mod probe;
mod reachability;
pub mod record;
mod score;
pub mod standing;
pub mod target;
pub mod traffic;
