//! Takedowns, suspensions, limits and fair shares on a network with several tenants.

#[path = "tenants/limits.rs"]
mod limits;
#[path = "tenants/matrix.rs"]
mod matrix;
#[path = "tenants/shared_bytes.rs"]
mod shared_bytes;
#[path = "tenants/shares.rs"]
mod shares;
#[path = "tenants/takedowns.rs"]
mod takedowns;
#[path = "tenants/unsigned_reads.rs"]
mod unsigned_reads;
