//! Origin health, computed from probe results and edge reports. This is pure logic; the tasks are in the core crate's `origins`.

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
