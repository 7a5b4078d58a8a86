//! The catalog: a description of vaults and files, as one JSON record per line. Backups and vault exports share the format.
//!
//! A backup's catalog is a chain of *segments*. Each has the current state of everything that changed since the one before.

pub mod apply;
mod blocked;
pub(crate) mod capture;
pub mod column;
mod copy;
pub(crate) mod read;
pub mod record;
pub mod rows;
pub mod segment;

#[cfg(test)]
mod tests;
