//! Tenants, and their suspensions, traffic caps and budgets. The analytics job enforces caps, and the publishing job enforces budgets.

pub mod ops;
