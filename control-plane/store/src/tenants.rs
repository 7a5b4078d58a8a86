//! Suspensions, monthly traffic caps and storage budgets of vaults and owners. A site has the limits of its vault.
//!
//! - `model`: the stored state, and the restriction that follows from it
//! - `rows`: reading and writing it
//! - `change`: changes by callers, and enforcement of caps
//! - `inherit`: limits that pass to a vault or site with the same name
//! - `report`: listings of limits

mod change;
pub(crate) mod inherit;
pub mod model;
pub mod report;
pub(crate) mod restriction;
mod rows;
