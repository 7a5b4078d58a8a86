//! Storage of blocks, purge hooks, receipts and bulk jobs.

pub(crate) mod at_risk;
pub mod block_matching;
pub(crate) mod blocks;
pub mod bulk;
pub mod hooks;
pub(crate) mod receipts;
pub(crate) mod split_blocks;
