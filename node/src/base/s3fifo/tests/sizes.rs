//! Eviction among values of different weights.

use super::*;

/// Requests `key`, inserts it after a miss, and returns whether it was a hit.
fn request(map: &S3Fifo<u32, Value>, capacity: u64, key: u32, weight: u64) -> bool {
    let is_hit = map.get(&key).is_some();
    if !is_hit {
        map.trim(capacity - weight);
        map.insert(key, (weight, key));
    }
    is_hit
}

/// Returns a full cache of 1,000 values of weight 100, most of them in the large queue.
fn settled() -> S3Fifo<u32, Value> {
    let map = map();
    for key in 0..1_000 {
        request(&map, 100_000, key, 100);
        request(&map, 100_000, key, 100);
    }
    (1_000..1_100).for_each(|key| _ = request(&map, 100_000, key, 100));
    map
}

#[test]
fn a_heavier_value_needs_more_uses_to_outlast_a_scan() {
    for (weight, required) in
        [(40, 0), (100, 1), (150, 1), (250, 2), (500, 3), (1_000, 4), (4_000, 5)]
    {
        for uses in 0..=5 {
            let map = settled();
            // Drains the values that were used, whose promotion is limited per eviction.
            (2_000..4_000).for_each(|key| _ = request(&map, 100_000, key, 100));
            (0..=uses).for_each(|_| _ = request(&map, 100_000, u32::MAX, weight));
            (4_000..6_000).for_each(|key| _ = request(&map, 100_000, key, 100));
            let is_kept = map.peek(&u32::MAX).is_some();
            assert_eq!(is_kept, uses >= required, "weight {weight}, {uses} uses");
        }
    }
}

#[test]
fn a_scan_of_light_values_leaves_much_of_the_large_queue() {
    for weight in [1, 5, 25, 45] {
        let map = settled();
        (2_000..302_000).for_each(|key| _ = request(&map, 100_000, key, weight));
        let left = (0..1_000).filter(|key| map.peek(key).is_some()).count();
        assert!(left >= 450, "{left} of 1,000 after a scan of weight {weight}");
    }
}

/// Returns the cumulative weights of a Zipf distribution.
fn zipf(keys: u32, exponent: f64) -> Vec<f64> {
    let sums = (1..=keys).scan(0.0, |sum, rank| {
        *sum += f64::from(rank).powf(-exponent);
        Some(*sum)
    });
    sums.collect()
}

fn draw(sums: &[f64], random: &mut StdRng) -> u32 {
    let at = random.random::<f64>() * sums[sums.len() - 1];
    u32::try_from(sums.partition_point(|end| *end <= at)).unwrap()
}

#[test]
fn mixed_sizes_get_more_hits_than_the_most_popular_values_alone() {
    const KEYS: u32 = 10_000;
    let weight = |key: u32| 1_u64 << (key % 8);
    let capacity = (0..KEYS / 8).map(weight).sum();
    let sums = zipf(KEYS, 0.8);
    let map = map();
    let mut random = StdRng::seed_from_u64(7);
    let mut next = || {
        let key = draw(&sums, &mut random);
        request(&map, capacity, key, weight(key))
    };
    (0..50_000).for_each(|_| _ = next());
    let hits = (0..50_000).filter(|_| next()).count();
    let by_popularity = 50_000.0 * sums[KEYS as usize / 8 - 1] / sums[KEYS as usize - 1];
    assert!(hits as f64 > by_popularity * 1.1, "{hits} hits, against {by_popularity}");
}

#[test]
fn popular_video_segments_enter_a_cache_that_is_full_of_small_files() {
    const SEGMENT: u64 = 1_000;
    const CAPACITY: u64 = 200 * SEGMENT;
    let sums = zipf(50_000, 0.8);
    for (small_requests_per_segment, segments) in [(19, 40), (0, 40), (0, 150), (0, 165)] {
        let map = map();
        let mut random = StdRng::seed_from_u64(7);
        let mut request_small_files = |count: usize| {
            for _ in 0..count {
                request(&map, CAPACITY, draw(&sums, &mut random), 10);
            }
        };
        request_small_files(150_000);
        let mut play = |number: u32| {
            request_small_files(small_requests_per_segment);
            request(&map, CAPACITY, 1_000_000 + number % segments, SEGMENT)
        };
        (0..20 * segments).for_each(|number| _ = play(number));
        let hits = (0..10 * segments).filter(|number| play(*number)).count();
        let percent = hits * 10 / segments as usize;
        assert!(
            percent >= 90,
            "{percent}% of {segments} segments, {small_requests_per_segment} files apart"
        );
    }
}
