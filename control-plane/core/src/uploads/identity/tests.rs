use std::time::Duration;

use bytes::Bytes;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use wcdn_ipfs::import;

use super::*;
use crate::{
    lifecycle::Lifecycle,
    testing::{Backend, TestStore, on_both},
};

on_both!(
    a_split_file_is_hashed_in_parts_and_damage_is_detected,
    spooled_file_hashes_to_the_expected_id_at_any_size,
    incremental_hashing_gives_the_same_id_for_any_declared_length
);

const LARGE: usize = (8 << 20) + 77_777;

async fn spool(on: Backend) -> (TestStore, Spool) {
    let (fresh, store) = on.store().await;
    let spool = Spool::open(&Uploads::default(), &fresh.location, &store).await.unwrap();
    (fresh, spool)
}

fn identifier(encoding: Encoding) -> ContentHasher {
    ContentHasher::new(encoding, &Uploads::default())
}

fn bytes(length: usize) -> Bytes {
    let cycle: Vec<u8> = (0..=250).collect();
    Bytes::from(cycle.repeat(length / cycle.len() + 1)).slice(..length)
}

async fn append(spool: &Spool, name: &str, at: usize, bytes: &Bytes) {
    spool.append(name, at as u64, Bytes::new()).await.unwrap();
    for (n, piece) in bytes.chunks(1 << 20).enumerate() {
        spool.append(name, (at + (n << 20)) as u64, bytes.slice_ref(piece)).await.unwrap();
    }
}

fn expected(encoding: Encoding, bytes: &Bytes) -> ContentHashes {
    let mut chunks = wcdn_proto::chunks::ChunkHasher::default();
    chunks.update(bytes);
    ContentHashes {
        id: wcdn_walrus::blob_id(encoding, std::slice::from_ref(bytes)).unwrap(),
        chunk_hashes: chunks.finish().1,
        digest: *blake3::hash(bytes).as_bytes(),
        cid: import::file(bytes, &mut |_, _| {}),
    }
}

async fn spooled_file_hashes_to_the_expected_id_at_any_size(on: Backend) {
    let (_fresh, spool) = spool(on).await;
    for (length, encoding) in [
        (0, Encoding::PUBLIC),
        (100_000, Encoding::PUBLIC),
        (LARGE, Encoding::PUBLIC),
        (LARGE, Encoding::new(100).unwrap()),
    ] {
        let (name, bytes) = (Spool::new_entry_name(), bytes(length));
        append(&spool, &name, 0, &bytes).await;
        let found =
            identifier(encoding).hash_spooled_file(&spool, &name, length as u64).await.unwrap();
        assert_eq!(found, expected(encoding, &bytes), "{length} bytes");
    }
}

async fn incremental_hashing_gives_the_same_id_for_any_declared_length(on: Backend) {
    let ((_fresh, spool), bytes) = (spool(on).await, bytes(LARGE));
    let (length, expected) = (LARGE as u64, expected(Encoding::PUBLIC, &bytes));
    let identifier = identifier(Encoding::PUBLIC);
    // Said, not said, and said wrongly.
    for said in [Some(length), None, Some(2 * length)] {
        let (name, first) = (Spool::new_entry_name(), 5_000_000);
        append(&spool, &name, 0, &bytes.slice(..first)).await;
        let disk = identifier.disk.reserve(length).await;
        let mut progress =
            HashProgress::begin(&spool, &name, Encoding::PUBLIC, disk).await.unwrap();
        for at in [4 << 20, first as u64] {
            progress = progress.advance(first as u64, said).await.unwrap();
            assert_eq!(progress.offset(), at);
        }
        append(&spool, &name, first, &bytes.slice(first..)).await;
        progress.fill_local_file(length).await.unwrap();
        assert_eq!(progress.finish(length, 2).await.unwrap(), expected, "{said:?}");
    }
}

#[tokio::test]
async fn background_hash_tasks_have_their_own_disk_budget_and_release_it() {
    let ((_fresh, spool), name) = (spool(Backend::Sqlite).await, Spool::new_entry_name());
    let (identifier, bytes) = (identifier(Encoding::new(100).unwrap()), bytes(LARGE));
    append(&spool, &name, 0, &bytes).await;
    let (lifecycle, largest) = (Lifecycle::new(CancellationToken::new()), 100 << 20);
    let follow = |there, length| {
        identifier.spawn_hash_task(
            &spool,
            &name,
            UploadProgress { written: there, length, max_length: largest },
            &lifecycle,
        )
    };
    assert!(
        follow(MAX_IN_MEMORY_BYTES, None).is_none()
            && follow(1, Some(MAX_IN_MEMORY_BYTES)).is_none(),
        "small ones"
    );
    let mut four: Vec<_> = (0..5).filter_map(|_| follow(MAX_IN_MEMORY_BYTES + 1, None)).collect();
    assert_eq!(four.len(), 4);
    let expected = expected(identifier.encoding, &bytes);
    for following in [None, four.pop()] {
        let found =
            identifier.resume_hashing(&spool, &name, LARGE as u64, following).await.unwrap();
        assert_eq!(found, expected);
    }
    four.push(follow(MAX_IN_MEMORY_BYTES + 1, None).expect("one has ended"));
    // A control plane that stops waits for none of them.
    lifecycle.shutdown.cancel();
    lifecycle.tasks.close();
    timeout(Duration::from_secs(30), lifecycle.tasks.wait()).await.unwrap();
    assert!(identifier.early_disk.try_reserve(4 * largest).is_some());
    let found = identifier.resume_hashing(&spool, &name, LARGE as u64, four.pop()).await.unwrap();
    assert_eq!(found, expected);
}

#[test]
fn large_files_are_hashed_by_fewer_threads() {
    let identifier = ContentHasher { cores: 8, ..identifier(Encoding::PUBLIC) };
    let permits = |mebibytes: u64| identifier.permits_per_thread(mebibytes << 20);
    assert_eq!([permits(0), permits(100), permits(2_048), permits(13_000)], [1, 1, 5, 8]);
}

async fn a_split_file_is_hashed_in_parts_and_damage_is_detected(on: Backend) {
    let (_fresh, spool) = spool(on).await;
    let config = Uploads { part_size: wcdn_proto::ByteSize::mib(7), ..Uploads::default() };
    let hasher = ContentHasher::new(Encoding::new(10).unwrap(), &config);
    let name = Spool::new_entry_name();
    let bytes = bytes(LARGE);
    let length = LARGE as u64;
    append(&spool, &name, 0, &bytes).await;
    let lifecycle = Lifecycle::new(CancellationToken::new());
    let arrived = UploadProgress { written: 3_000_000, length: Some(length), max_length: length };
    let task = hasher.spawn_hash_task(&spool, &name, arrived, &lifecycle).unwrap();
    assert!(task.can_resume_at(4_000_000) && !task.can_resume_at(2_000_000));
    tokio::task::yield_now().await;
    let whole = ContentHashes::of_split_entry(&spool, &name, length, Some(task)).await.unwrap();
    assert_eq!(whole.id, split_id(blake3::hash(&bytes).as_bytes()));

    let last = (7 << 20)..length;
    let mut hashes = whole.chunk_hashes;
    let part = hasher.hash_part(&spool, &name, last.clone(), hashes.clone().into()).await;
    let part = part.unwrap().unwrap();
    let expected = expected(hasher.encoding, &bytes.slice((7 << 20)..));
    assert_eq!((part.id, part.digest), (expected.id, expected.digest));
    hashes[8 * 32] ^= 1;
    assert_eq!(hasher.hash_part(&spool, &name, last, hashes.into()).await.unwrap(), None);
}
