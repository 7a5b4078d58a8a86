//! The contract suite: one named case for each assumption that WCDN makes about Walrus and Sui.
//!
//! The cases use the same clients as edges and control planes, and the same probes as `wcdn doctor`. They need no
//! deployment. [`CASES`] lists them in order, and a [`Session`] carries the findings of one case to the later ones.

mod aggregator;
mod blob_objects;
mod cases;
mod full_node;
mod outcome;
mod publisher;
mod purchases;
mod session;
mod spending;
mod storage_nodes;
mod target;
mod wallets;

pub(crate) use self::{
    cases::{CASES, Case},
    outcome::{CaseResult, Stop},
    session::Session,
    target::Target,
};
