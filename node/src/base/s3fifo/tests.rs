use std::{cell::Cell, collections::HashMap, thread};

use proptest::prelude::*;
use rand::{SeedableRng as _, rngs::StdRng};

use super::*;

mod sizes;

/// A value that weighs as much as it says, and a number to know it by.
type Value = (u64, u32);

fn map() -> S3Fifo<u32, Value> {
    S3Fifo::new(|value| value.0)
}

fn put(map: &S3Fifo<u32, Value>, keys: impl IntoIterator<Item = u32>) {
    keys.into_iter().for_each(|key| map.insert(key, (1, key)));
}

#[derive(Debug, Clone)]
enum Step {
    Get(u32),
    Insert(u32, Value),
    Remove(u32),
    Evict,
    Clear,
}

fn steps() -> impl Strategy<Value = Vec<Step>> {
    let key = 0_u32..30;
    let step = prop_oneof![
        8 => key.clone().prop_map(Step::Get),
        8 => (key.clone(), (0_u64..100, any::<u32>())).prop_map(|(key, it)| Step::Insert(key, it)),
        3 => key.prop_map(Step::Remove),
        4 => Just(Step::Evict),
        1 => Just(Step::Clear),
    ];
    prop::collection::vec(step, 0..300)
}

proptest! {
    #[test]
    fn it_has_what_was_put_there_and_not_taken_out(steps in steps()) {
        let (map, mut model) = (map(), HashMap::new());
        for step in steps {
            match step {
                Step::Get(key) => prop_assert_eq!(map.get(&key), model.get(&key).copied()),
                Step::Insert(key, value) => {
                    map.insert(key, value);
                    model.insert(key, value);
                }
                Step::Remove(key) => prop_assert_eq!(map.remove(&key), model.remove(&key)),
                Step::Evict => {
                    let before = model.len();
                    let evicted = map.evict(|_| true).next();
                    model.retain(|key, value| map.peek(key) == Some(*value));
                    prop_assert_eq!(before - model.len(), usize::from(evicted.is_some()));
                    prop_assert_eq!(before == 0, evicted.is_none());
                }
                Step::Clear => prop_assert_eq!(map.clear(), model.drain().count() as u64),
            }
            prop_assert_eq!(map.len(), model.len());
            prop_assert_eq!(map.weight(), model.values().map(|value| value.0).sum::<u64>());
            let mut keys: Vec<_> = map.keys().collect();
            keys.sort_unstable();
            keys.dedup();
            prop_assert_eq!(keys.len(), model.len());
        }
    }
}

#[test]
fn a_scan_leaves_what_was_asked_for_again() {
    let map = map();
    put(&map, 0..100);
    (0..80).for_each(|key| assert!(map.get(&key).is_some()));
    for key in 1_000..11_000 {
        map.trim(99);
        put(&map, [key]);
    }
    let left = (0..80).filter(|key| map.peek(key).is_some()).count();
    // The first evictions each spare as many as they may, and take the next.
    assert!(left >= 78, "{left} of 80");
}

#[test]
fn what_must_stay_stays_and_all_else_can_go() {
    let map = map();
    put(&map, 0..1_000);
    (0..500).for_each(|key| assert!(map.get(&key).is_some()));
    let is_free = |value: &Value| !value.1.is_multiple_of(10);
    assert_eq!(map.evict(is_free).count(), 900);
    let mut left: Vec<_> = map.keys().collect();
    left.sort_unstable();
    assert_eq!(left, (0..1_000).step_by(10).collect::<Vec<_>>());
}

#[test]
fn room_among_many_that_are_loved_takes_few_looks() {
    let map = map();
    put(&map, 0..10_000);
    for evictions in [1, 1, 1, 5_000] {
        (0..10_000).for_each(|key| _ = map.get(&key));
        let looks = Cell::new(0);
        let look = |_: &Value| {
            looks.set(looks.get() + 1);
            true
        };
        let evicted: Vec<_> = map.evict(look).take(evictions).collect();
        assert_eq!(evicted.len(), evictions);
        let most = MOST_SPARED as usize + 2 * evictions;
        assert!(looks.get() <= most, "{} looks for {evictions}", looks.get());
        put(&map, evicted.iter().map(|value| value.1));
    }
}

#[test]
fn what_must_stay_is_not_looked_at_by_every_eviction() {
    const STAY: u32 = 2_000;
    const PASS: u32 = 3_000;
    let map = map();
    put(&map, 0..STAY);
    let looks = Cell::new(0);
    for key in STAY..STAY + PASS {
        put(&map, [key]);
        let evicted = map.evict(|value| {
            looks.set(looks.get() + 1);
            value.1 >= STAY
        });
        assert_eq!(evicted.take(1).collect::<Vec<_>>(), [(1, key)]);
    }
    let most = STAY as usize + PASS as usize * (MOST_PASSED + 1);
    assert!(looks.get() <= most, "{} looks", looks.get());
}

#[test]
fn who_returned_is_not_remembered_any_more() {
    let mut lines = Queues::default();
    let joined: Vec<_> = (0..4).map(|hash| lines.join(hash, 1)).collect();
    lines.evict(joined[0].queue, joined[0].slot, 1, 0);
    let Admission { queue, slot, .. } = lines.join(0, 1);
    assert_eq!(queue, Queue::Large, "it was asked for again");
    lines.evict(queue, slot, 1, 0);
    assert_eq!(lines.join(0, 1).queue, Queue::Small);
}

#[test]
fn what_is_asked_for_by_zipfs_law_is_found_nearly_as_often_as_can_be() {
    const KEYS: u32 = 4_000;
    const ROOM: u32 = 1_000;
    let weight = |keys: u32| (1..=keys).map(|rank| 1.0 / f64::from(rank)).sum::<f64>();
    let all = weight(KEYS);
    let below: Vec<f64> = (1..=KEYS)
        .scan(0.0, |sum, rank| {
            *sum += 1.0 / f64::from(rank) / all;
            Some(*sum)
        })
        .collect();
    let map = map();
    let ask = |at: f64| {
        let key = u32::try_from(below.partition_point(|end| *end <= at)).unwrap();
        let is_hit = map.get(&key).is_some();
        if !is_hit {
            map.trim(u64::from(ROOM - 1));
            put(&map, [key]);
        }
        is_hit
    };
    let mut random = StdRng::seed_from_u64(7);
    (0..50_000).for_each(|_| _ = ask(random.random()));
    let hits = (0..50_000).filter(|_| ask(random.random())).count();
    let best = 50_000.0 * weight(ROOM) / all;
    assert!(hits as f64 > best * 0.95, "{hits} hits; the best that never changes has {best}");
}

#[test]
fn threads_that_all_change_it_leave_it_whole() {
    let map = map();
    thread::scope(|scope| {
        for seed in 0..4_u32 {
            let map = &map;
            scope.spawn(move || {
                for n in 0..20_000_u32 {
                    let key = n.wrapping_mul(2_654_435_761).rotate_left(seed * 7) % 500;
                    match n % 5 {
                        0 | 1 => map.insert(key, (u64::from(key % 7), key)),
                        2 => drop(map.remove(&key)),
                        3 => drop(map.evict(|_| true).next()),
                        _ => assert!(map.get(&key).is_none_or(|value| value.1 == key)),
                    }
                }
            });
        }
    });
    let (count, keys) = (map.len(), map.keys().count());
    assert_eq!(count, keys);
    let drained = map.evict(|_| true).count();
    assert_eq!((drained, map.len(), map.weight()), (count, 0, 0));
}

#[test]
fn only_keys_used_since_the_last_scan_are_reported() {
    let map = S3Fifo::<u8, u8>::new(|_| 1);
    map.insert(1, 1);
    map.insert(2, 2);
    for uses in [10, 1] {
        assert!((0..uses).all(|_| map.get(&1).is_some()));
        assert!(map.peek(&2).is_some());
        assert_eq!(map.take_used().collect::<Vec<_>>(), [1]);
        assert_eq!(map.take_used().count(), 0);
    }
}
