//! Takedowns, suspensions, limits and fair shares on a network with several tenants.

#[path = "tenants/explain.rs"]
mod explain;
#[path = "tenants/limits.rs"]
mod limits;
#[path = "tenants/matrix.rs"]
mod matrix;
#[path = "tenants/rankings.rs"]
mod rankings;
#[path = "tenants/shares.rs"]
mod shares;
#[path = "tenants/takedowns.rs"]
mod takedowns;
