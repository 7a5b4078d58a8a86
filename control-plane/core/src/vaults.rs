//! Vaults and their reserved names.

pub mod ops;
pub mod upgrade;
