//! Purges, blocks, purge hooks and their receipts.

pub mod ops;
