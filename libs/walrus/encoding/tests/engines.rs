//! Every engine finds the same.

#![allow(clippy::unwrap_used, reason = "helpers of tests are tests")]

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

use bytes::Bytes;
use proptest::prelude::*;
use wcdn_encoding::{Encoding, Engine, Hashing, Place, RowMismatch, SliverHashes, Turn};

const CODE: Encoding = Encoding::PUBLIC;

/// Those of this processor that are to find what the portable one does.
fn engines() -> impl Iterator<Item = Engine> {
    [Engine::Avx2, Engine::Avx512].into_iter().filter(|engine| engine.is_here())
}

fn random(seed: u64, length: usize) -> Vec<u8> {
    let mut x = seed | 1;
    let next = |_| {
        x ^= x << 13;
        x ^= x >> 7;
        x ^= x << 17;
        x.to_be_bytes()[0]
    };
    (0..length).map(next).collect()
}

/// The longest blob of symbols of `size` bytes.
fn full(size: usize) -> usize {
    usize::try_from(CODE.symbols()).unwrap() * size
}

fn row(size: usize) -> usize {
    usize::from(CODE.columns()) * size
}

fn all_find_the_same(blob: &[u8]) {
    let slices: Vec<Bytes> = blob.chunks(99_991).map(Bytes::copy_from_slice).collect();
    let expected = SliverHashes::compute_by(Engine::Portable, CODE, &slices).unwrap();
    for engine in engines() {
        let found = SliverHashes::compute_by(engine, CODE, &slices).unwrap();
        // Not printed: there are thousands.
        assert!(found == expected, "{engine:?}, {} bytes", blob.len());
        assert_eq!(found.check_by(engine, &slices), Ok(()), "{engine:?}, {} bytes", blob.len());
    }
}

/// Of as many cases as others have; each takes a second.
fn cases() -> u32 {
    ProptestConfig::default().cases / 32
}

#[test]
fn lengths_at_the_edges_of_rows_and_symbols_and_of_blocks_of_the_hash() {
    let mut lengths = vec![0, 1, row(2) - 1, row(2), row(2) + 1, 9 * row(2) + 1];
    // 32: the last that shares a chunk of the code; 64 and 66: around a chunk; 126 and 128: around a
    // block of the hash, with the zero before them.
    let sizes = [2, 32, 34, 64, 66, 126, 128];
    lengths.extend(sizes.map(|size| full(size) - 1));
    if cases() > 8 {
        lengths.extend(sizes.map(|size| full(size) - row(size) - 1));
        lengths.extend((4..64).step_by(2).map(|size| full(size) - 1));
    }
    for length in lengths {
        all_find_the_same(&random(length as u64, length));
    }
}

#[test]
fn a_blob_of_several_blocks_a_symbol() {
    all_find_the_same(&random(5, full(258) - 7));
}

#[test]
fn engines_agree_on_blobs_with_zero_regions() {
    let length = full(6) - 1_000;
    let mut blob = random(9, length);
    blob[row(6)..40 * row(6)].fill(0);
    all_find_the_same(&blob);
    blob[100_000..].fill(0);
    all_find_the_same(&blob);
    blob.fill(0);
    all_find_the_same(&blob);
    blob[length - 1] = 1;
    all_find_the_same(&blob);
}

#[test]
fn concurrent_threads_produce_the_result_exactly_once() {
    let blob = [Bytes::from(random(3, 700_000))];
    let expected = SliverHashes::compute_by(Engine::Portable, CODE, &blob).unwrap();
    let hashing = Hashing::new(CODE, blob.to_vec()).unwrap();
    let work = || {
        loop {
            match hashing.turn(&mut || {}) {
                Turn::Took | Turn::Opened => {}
                Turn::Wait => return None,
                Turn::Done(hashes) => return Some(hashes),
            }
        }
    };
    // Whoever finds nothing to do has to come again.
    let found: Vec<SliverHashes> = std::iter::repeat_with(|| {
        std::thread::scope(|scope| {
            let threads = [(); 3].map(|()| scope.spawn(work));
            threads.into_iter().filter_map(|thread| thread.join().unwrap()).collect::<Vec<_>>()
        })
    })
    .find(|found| !found.is_empty())
    .unwrap();
    assert!(found == [expected]);
    assert!(matches!(hashing.turn(&mut || {}), Turn::Wait));
}

/// A blob of which so many bytes have come: nobody may read others.
#[derive(Debug)]
struct Arriving {
    blob: Bytes,
    there: Arc<AtomicUsize>,
    room: Mutex<Vec<u8>>,
}

fn copy(from: &[u8], offset: u64, to: &mut [u8]) {
    let from = from.get(usize::try_from(offset).unwrap()..).unwrap_or_default();
    let count = from.len().min(to.len());
    to[..count].copy_from_slice(&from[..count]);
    to[count..].fill(0);
}

impl Place for Arriving {
    fn read(&self, offset: u64, to: &mut [u8]) {
        let end = self.blob.len().min(usize::try_from(offset).unwrap() + to.len());
        assert!(end <= self.there.load(Relaxed), "byte {end} has not come");
        copy(&self.blob, offset, to);
    }

    fn keep(&self, offset: u64, bytes: &[u8]) {
        let (mut room, at) = (self.room.lock().unwrap(), usize::try_from(offset).unwrap());
        let length = room.len().max(at + bytes.len());
        room.resize(length, 0);
        room[at..at + bytes.len()].copy_from_slice(bytes);
    }

    fn kept(&self, offset: u64, to: &mut [u8]) {
        copy(&self.room.lock().unwrap(), offset, to);
    }
}

#[test]
fn rows_are_taken_as_soon_as_they_are_there_and_no_sooner() {
    // With 258 bytes per symbol, a step of columns refills its read-ahead buffer.
    for size in [2, 130, 258] {
        let blob = Bytes::from(random(7, 1_021).repeat(full(size) / 1_021));
        let (there, length) = (Arc::new(AtomicUsize::new(0)), blob.len());
        let place =
            Arriving { blob: blob.clone(), there: Arc::clone(&there), room: Mutex::default() };
        let hashing = Hashing::elsewhere(CODE, Box::new(place), length as u64).unwrap();
        let steps = [0, 64 * row(size) - 1, 64 * row(size), 200 * row(size), length].map(|bytes| {
            there.store(bytes, Relaxed);
            (0..).take_while(|_| hashing.turn_ahead(bytes as u64)).count()
        });
        let is_wide = Engine::best(CODE) != Engine::Portable;
        assert_eq!(steps, if is_wide { [0, 0, 1, 2, 2] } else { [0; 5] });
        let found = loop {
            if let Turn::Done(hashes) = hashing.turn(&mut || {}) {
                break hashes;
            }
        };
        assert!(found == SliverHashes::compute(CODE, &[blob]).unwrap(), "symbols of {size} bytes");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(cases()))]

    #[test]
    fn any_blob_with_any_part_of_it_zero(
        length in 0usize..2_000_000,
        seed in any::<u64>(),
        zeros in any::<[prop::sample::Index; 2]>(),
    ) {
        let mut blob = random(seed, length);
        let [from, to] = zeros.map(|at| at.index(length + 1));
        blob[from.min(to)..from.max(to)].fill(0);
        all_find_the_same(&blob);
    }

    #[test]
    fn a_flipped_bit_is_found_in_its_row(
        length in 1usize..1_000_000, seed in any::<u64>(), at in any::<prop::sample::Index>(), bit in 0u32..8
    ) {
        let mut blob = random(seed, length);
        let hashes = SliverHashes::compute(CODE, &[Bytes::from(blob.clone())]).unwrap();
        let at = at.index(length);
        blob[at] ^= 1_u8 << bit;
        let slices = [Bytes::from(blob)];
        let row = u16::try_from(at / hashes.row_len()).unwrap();
        for engine in engines() {
            prop_assert_eq!(hashes.check_by(engine, &slices), Err(RowMismatch { row }));
        }
        let other = SliverHashes::compute(CODE, &slices).unwrap();
        prop_assert_ne!(other.blob_id(), hashes.blob_id());
    }
}
