//! Origin health, computed from probe results and edge reports. This is pure logic; the tasks are in `health`.
//!
//! - `target`: the endpoint to probe
//! - `probe`, `fault`: one probe, and its failure modes
//! - `counts`, `traffic`: request statistics that edges report, by region
//! - `reachability`: fast detection of unreachable origins
//! - `score`, `standing`, `record`: an origin's score and health state
//! - `ejection`: cluster-wide ejection and readmission

pub(crate) mod counts;
pub(crate) mod ejection;
pub(crate) mod fault;
pub(crate) mod probe;
pub(crate) mod reachability;
pub(crate) mod record;
pub(crate) mod score;
pub(crate) mod standing;
pub(crate) mod target;
pub(crate) mod traffic;
