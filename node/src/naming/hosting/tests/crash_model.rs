//! A seeded model test of stored manifests: no crash or eviction loses one that the edge loaded for a live deploy.

use std::collections::BTreeSet;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};

use super::*;
use crate::{
    hosting::manifests::{Batch, Outcome, Prefetch},
    state_file::crashes::{self, CrashingDir, Image},
};

fn check(image: &Image, live: &BTreeSet<String>) {
    let dir = CrashingDir::new(image, 0);
    for id in live {
        let stored = Store::new(Some(dir.path())).read(Kind::Manifests, id);
        assert_eq!(stored, Some(wire_manifest(&["index.html"], "")), "manifest {id} is lost");
    }
}

async fn prefetch(
    cache: &Arc<ManifestCache>,
    id: &str,
    api: &FakeControlPlane,
    mode: Prefetch,
) -> Outcome {
    Batch::new(cache, api, mode).run(&[id.to_owned()]).await.remove(id).unwrap()
}

/// Runs one edge process from `image`, and returns the image of the crash that ends it.
async fn run_process(mut image: Image, live: &mut BTreeSet<String>, rng: &mut StdRng) -> Image {
    let (dir, api) = (CrashingDir::new(&image, rng.random()), FakeControlPlane::default());
    let cache = Arc::new(ManifestCache::new(1, Store::new(Some(dir.path()))));
    dir.set_sync_failure_rate(0.05);
    for _ in 0..30 {
        let (id, before) = (rng.random_range(0..5).to_string(), live.clone());
        match rng.random_range(0..5) {
            0 => load(&cache, &id, &api).await.unwrap(),
            1 => assert!(prefetch(&cache, &id, &api, Prefetch::Bulk).await.unwrap().is_some()),
            2 => {
                let size = prefetch(&cache, &id, &api, Prefetch::Few).await;
                live.extend(matches!(size, Ok(Some(_))).then_some(id));
            }
            3 => live.retain(|other| *other != id),
            _ => cache.trim(|| live.iter().cloned().collect()).await,
        }
        let (during, after) = dir.take_images();
        during.iter().for_each(|image| check(image, &before));
        check(&after, live);
        image = after;
    }
    image
}

#[tokio::test]
async fn no_crash_loses_the_manifest_of_a_live_deploy() {
    let mut has_live = false;
    for mut rng in crashes::seeds().map(StdRng::seed_from_u64) {
        let (mut image, mut live) = (Image::new(), BTreeSet::new());
        for _ in 0..3 {
            image = run_process(image, &mut live, &mut rng).await;
            has_live |= !live.is_empty();
        }
    }
    assert!(has_live);
}
