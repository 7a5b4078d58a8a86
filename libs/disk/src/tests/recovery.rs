use proptest::{collection::vec, prelude::*, test_runner::RngSeed};

use super::*;
use crate::format::{BLOCK, Geometry, SUPERBLOCKS};

fn len(n: u64) -> u64 {
    [40, 5000, 1, 70_000, 300, 200_000][n as usize % 6]
}

/// A copy of a file that is being written has arbitrary parts of the latest writes, like a crash.
#[tokio::test]
async fn a_copy_taken_at_any_moment_loads_without_wrong_or_purged_content() {
    let disk = Disk::new();
    let store = disk.open().await;
    let mut checked = 0;
    for round in 0..6 {
        let objects = round * 120..(round + 1) * 120;
        objects.clone().for_each(|n| assert!(store.write(write(n, len(n)))));
        until(|| store.contains(key(objects.start), 0..0)).await;
        disk.purge(&store, objects.start, round + 2);
        // A discard makes the writer save a checkpoint now.
        store.discard(key(objects.start + 1));
        until(|| store.contains(key(objects.start + round * 20 + 2), 0..0)).await;

        let copy = disk.with_image(&disk.image());
        copy.apply(None);
        let recovered = copy.open().await;
        // The restarted edge passes its removals again.
        (0..=round).for_each(|round| recovered.remove(&key(round * 120).id, at(round + 2)));
        for n in 0..objects.end {
            let is_present = has(&recovered, n, len(n)).await;
            assert!(!is_present || n % 120 != 0, "purged object {n} returned");
            checked += u64::from(is_present);
        }
    }
    assert!(checked > 600, "{checked}");
}

#[tokio::test]
async fn one_flipped_bit_costs_at_most_one_record() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, 0..20, 100_000).await;
    let (sealed, open) = (location(&store, 3), location(&store, 18));
    let table = Geometry::new(MIN_SIZE).segment(0).end - BLOCK;
    store.close().await;
    let image = disk.image();
    for (offsets, expected) in [
        (vec![20], vec![]),
        (vec![BLOCK + 50, table + 30], vec![]),
        (vec![sealed + 25, open + 29], vec![3, 18]),
        (vec![sealed + 90_000, open + 90_000], vec![3, 18]),
        (vec![table + 30, sealed + 29], vec![3]),
    ] {
        let copy = disk.with_image(&image);
        offsets.iter().for_each(|offset| copy.flip(*offset, 3));
        let store = copy.open().await;
        let mut missing = Vec::new();
        for n in 0..20 {
            missing.extend((!has(&store, n, 100_000).await).then_some(n));
        }
        assert_eq!(missing, expected, "{offsets:?}");
        assert_eq!(store.stats().records, 20 - expected.len() as u64);
    }
}

#[tokio::test]
async fn a_record_that_looked_damaged_cannot_return_after_its_purge() {
    let disk = Disk::new();
    let store = disk.open().await;
    put(&store, 0..20, 100_000).await;
    let damaged = [location(&store, 3) + 40, location(&store, 18) + 40];
    store.close().await;

    // A read drops the first record, and the scan of the open segment drops the second.
    damaged.iter().for_each(|offset| disk.flip(*offset, 0));
    let store = disk.open().await;
    assert!(!has(&store, 3, 100_000).await && store.stats().corrupt_records == 1);
    disk.purge(&store, 3, 2);
    disk.purge(&store, 18, 3);
    store.close().await;

    // The bits flip back, and the next start has to use a scan and the second superblock.
    let table = Geometry::new(MIN_SIZE).segment(0).end - BLOCK;
    damaged.iter().chain(&[table, 20]).for_each(|offset| disk.flip(*offset, 0));
    let store = disk.open().await;
    assert_eq!(store.stats().records, 18);
    assert_eq!(store.read(key(0), 0..0).await.unwrap().token, at(3));
}

#[tokio::test]
async fn an_unknown_version_or_a_new_size_discards_the_content() {
    let mut disk = Disk::new();
    let store = disk.open().await;
    put(&store, [1], 100).await;
    store.close().await;
    SUPERBLOCKS.iter().for_each(|at| disk.file().write_all_at(&[2], at + 8).unwrap());
    let store = disk.open().await;
    assert_eq!(store.stats().records, 0);

    put(&store, [1], 100).await;
    disk.config.size += MIB + 1;
    let store = disk.restart(store).await;
    assert_eq!(
        (store.stats().records, disk.file().metadata().unwrap().len()),
        (0, disk.config.size)
    );
}

#[test]
fn flipped_bits_never_yield_wrong_or_removed_content() {
    const OBJECTS: u64 = 90;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let disk = Disk::new();
    let geometry = Geometry::new(MIN_SIZE);
    let mut structures = SUPERBLOCKS.to_vec();
    structures.extend((0..4).map(|generation| geometry.segment(generation).end - BLOCK));
    let tables = structures.clone();
    runtime.block_on(async {
        let store = disk.open().await;
        (0..OBJECTS).for_each(|n| assert!(store.write(write(n, len(n)))));
        let store = disk.restart(store).await;
        structures.extend((0..OBJECTS).map(|n| location(&store, n)));
        (0..OBJECTS).step_by(7).for_each(|n| disk.purge(&store, n, n + 2));
        store.close().await;
    });
    let image = disk.image();

    // Uniform offsets alone would almost never hit a header, a table or a superblock.
    let near =
        |starts: Vec<u64>| (prop::sample::select(starts), 0..128u64).prop_map(|(a, b)| a + b);
    let offset = prop_oneof![0..MIN_SIZE, 0..4 * MIB, near(tables), near(structures)];
    let config = ProptestConfig { cases: 12, rng_seed: RngSeed::Fixed(1), ..Default::default() };
    proptest!(config, |(flips in vec((offset, 0..8u8), 1..24), purged in 0..OBJECTS)| {
        runtime.block_on(async {
            let copy = disk.with_image(&image);
            let mut missed = HashSet::new();
            // The second round flips the same bits back.
            for round in 0..2 {
                flips.iter().for_each(|&(offset, bit)| copy.flip(offset, bit));
                let store = copy.open().await;
                if round == 0 {
                    copy.purge(&store, purged, 1000);
                }
                for n in 0..OBJECTS {
                    let must_miss = n % 7 == 0 || n == purged || missed.contains(&n);
                    let is_present = has(&store, n, len(n)).await;
                    assert!(!(is_present && must_miss), "object {n} returned");
                    missed.extend((!is_present).then_some(n));
                }
                store.close().await;
            }
        });
    });
}
