//! A seeded model test of four edge processes in two regions, under random changes and faults.
//!
//! - No edge contradicts a change that it has confirmed, even after a crash or with a failed volume.
//! - An edge that is connected to the control plane enforces every change, even if it cannot save it.
//! - No viewer receives wrong bytes, and one honest aggregator is enough without storage nodes.
//! - Walrus never has the plain text of an upload to a vault that is not public.
//! - A warm vault is served without Walrus, Redis and the control plane.
//!
//! `WCDN_CLUSTER_SEEDS=3..5` selects seeds 3 and 4 for the extended test. A failed test prints its seed and its steps.
//! A seed fixes the steps, but not their timing.

#[path = "cluster_model/changes.rs"]
mod changes;
#[path = "cluster_model/faults.rs"]
mod faults;
#[path = "cluster_model/model.rs"]
mod model;
#[path = "cluster_model/network.rs"]
mod network;
#[path = "cluster_model/state.rs"]
mod state;

use std::ops::Range;

use rand::seq::SliceRandom as _;

use self::{
    faults::{FAULTS, Fault},
    model::Model,
};
use crate::support::volume::{Failure, enter_mount_namespace};

const EXTENDED_SEEDS: Range<u64> = 2..5;

#[tokio::test]
#[ignore = "needs Linux namespaces"]
async fn edges_never_undo_a_confirmed_change() {
    if enter_mount_namespace("cluster_model::edges_never_undo_a_confirmed_change") {
        let mut faults = [
            Fault::StaleEdge,
            Fault::CorruptAggregators,
            Fault::StateVolume(Failure::ReadOnly),
            Fault::CacheVolume(Failure::ReadOnly),
        ];
        Box::pin(run(1, &mut faults)).await;
    }
}

#[tokio::test]
#[ignore = "needs Linux namespaces"]
async fn extended_edges_never_undo_a_confirmed_change() {
    if enter_mount_namespace("cluster_model::extended_edges_never_undo_a_confirmed_change") {
        for seed in requested_seeds().unwrap_or(EXTENDED_SEEDS) {
            Box::pin(run(seed, &mut FAULTS.to_vec())).await;
        }
    }
}

fn requested_seeds() -> Option<Range<u64>> {
    let seeds = std::env::var("WCDN_CLUSTER_SEEDS").ok()?;
    let (start, end) = seeds.split_once("..").expect("WCDN_CLUSTER_SEEDS is a range such as 3..5");
    Some(start.parse().unwrap()..end.parse().unwrap())
}

/// Injects the faults in a random order, with random changes before and during each.
async fn run(seed: u64, faults: &mut [Fault]) {
    println!("seed {seed}");
    let mut model = Box::pin(Model::start(seed)).await;
    faults.shuffle(&mut model.random);
    for fault in faults {
        model.make_changes().await;
        Box::pin(model.inject(*fault)).await;
        model.check_all().await;
    }
    model.check_walrus().await;
}
