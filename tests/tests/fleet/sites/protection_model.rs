//! A seeded model test of passwords and encryption, on three edges with a publisher that the test holds.
//!
//! - A protected deploy and its assets become public only by an explicit choice.
//! - A version that is unsent when encryption or a password is enabled never reaches Walrus in plain text.
//! - After each receipt, every edge returns the response that the model predicts.
//!
//! `WCDN_PROTECTION_SEEDS=3..5` runs seeds 3 and 4. A failed test prints its seed and its steps.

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

fn seeds() -> Range<u64> {
    let seeds = std::env::var("WCDN_PROTECTION_SEEDS").unwrap_or_else(|_| "1..4".to_owned());
    let (start, end) =
        seeds.split_once("..").expect("WCDN_PROTECTION_SEEDS is a range such as 3..5");
    start.parse().unwrap()..end.parse().unwrap()
}

#[tokio::test]
async fn protection_ends_only_on_purpose_and_every_edge_agrees() {
    let mut network = Box::pin(Network::start()).await;
    for seed in seeds() {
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
