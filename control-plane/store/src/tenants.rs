//! Tenants, and the suspensions, monthly traffic caps and storage budgets of vaults and tenants. A site has the limits of its vault.
//!
//! - `state`: what an owner's name stands for
//! - `directory`: finding, listing, creating and deleting tenants
//! - `register`: adding the owners that are in use
//! - `model`: the stored limits, and the restriction that follows from them
//! - `rows`: reading and writing them
//! - `change`: changes by callers, and enforcement of caps
//! - `inherit`: limits that pass to a vault or site with the same name
//! - `report`: listings of limits

mod change;
pub mod directory;
pub(crate) mod inherit;
pub mod model;
mod register;
pub mod report;
pub(crate) mod restriction;
mod rows;
pub mod state;
