//! Database infrastructure: connections, migrations, transactions, failover detection and backups.

pub mod backup;
mod disk;
pub(crate) mod id_limits;
mod inspect;
pub(crate) mod lineage;
pub(crate) mod listen;
pub(crate) mod location;
pub(crate) mod lock;
mod migrations;
pub(crate) mod read_shares;
pub(crate) mod row;
pub mod seed;
pub mod spool_files;
pub(crate) mod statement;
pub(crate) mod states;
pub mod to_postgres;
pub mod transaction;

#[cfg(test)]
pub(crate) mod query_plan;
