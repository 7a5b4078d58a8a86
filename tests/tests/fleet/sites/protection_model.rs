//! A seeded model test of passwords and encryption, on several edges with a publisher that the test holds.
//!
//! - A protected deploy and its assets become public only by an explicit choice.
//! - A version that is unsent when encryption or a password is enabled never reaches Walrus in plain text.
//! - After each receipt, every edge returns the response that the model predicts.
//!
//! `WCDN_PROTECTION_SEEDS=3..5` runs seeds 3 and 4 on three edges. A failed test prints its seed and its steps.

#[path = "protection_model/network.rs"]
mod network;
#[path = "protection_model/site.rs"]
mod site;
#[path = "protection_model/vaults.rs"]
mod vaults;

use std::ops::Range;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use self::{network::Network, site::SiteModel, vaults::VaultsModel};

/// Encryption is permanent, so several short runs test more transitions than one long run.
const STEPS_PER_SEED: usize = 30;

/// Together, these seeds reach the rejected publication of a protected deploy, rejected rollbacks that would drop a
/// password or a rule, and the encryption of unsent files: in a site, in both vaults, in the trash and by a move.
const DEFAULT_SEEDS: Range<u64> = 12..14;

fn requested_seeds() -> Option<Range<u64>> {
    let seeds = std::env::var("WCDN_PROTECTION_SEEDS").ok()?;
    let (start, end) =
        seeds.split_once("..").expect("WCDN_PROTECTION_SEEDS is a range such as 3..5");
    Some(start.parse().unwrap()..end.parse().unwrap())
}

#[tokio::test]
async fn protection_ends_only_on_purpose_and_every_edge_agrees() {
    match requested_seeds() {
        Some(seeds) => Box::pin(run_seeds(seeds, 3)).await,
        None => Box::pin(run_seeds(DEFAULT_SEEDS, 2)).await,
    }
}

/// Only these seeds move an unsent file from an encrypted vault to a plain one.
#[tokio::test]
async fn protection_ends_only_on_purpose_with_more_seeds_and_edges() {
    Box::pin(run_seeds(1..4, 3)).await;
}

async fn run_seeds(seeds: Range<u64>, edges: usize) {
    let mut network = Box::pin(Network::start(edges)).await;
    for seed in seeds {
        println!("seed {seed}");
        Box::pin(run(&mut network, seed)).await;
    }
}

async fn run(network: &mut Network, seed: u64) {
    let random = &mut StdRng::seed_from_u64(seed);
    let mut site = SiteModel::create(network, seed).await;
    let mut vaults = VaultsModel::create(network, seed).await;
    for step in 1..=STEPS_PER_SEED {
        if random.random_bool(0.55) {
            Box::pin(site.step(network, random)).await;
            site.check(network).await;
        } else {
            Box::pin(vaults.step(network, random)).await;
            vaults.check(network).await;
        }
        let is_last = step == STEPS_PER_SEED;
        if is_last {
            // Files in the trash are not published, which would hide a leak.
            vaults.restore_all(network).await;
        }
        if is_last || random.random_bool(0.05) {
            Box::pin(network.publish_pending()).await;
            site.check(network).await;
            vaults.check(network).await;
        }
    }
}
