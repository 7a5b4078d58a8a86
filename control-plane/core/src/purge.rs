//! Purges, blocks, purge hooks and their receipts.

pub mod block_matching;
pub mod ops;
