//! Storage of blocks, purge hooks, receipts and bulk jobs.

pub mod block_matching;
pub(crate) mod blocks;
pub mod bulk;
pub mod hooks;
pub(crate) mod receipts;
