use std::{fs::File, io::Write as _, path::Path};

use proptest::prelude::*;
use wcdn_types::{BlobId, Change, Events, QuiltPatchId};

use super::{journal::FILE as JOURNAL, *};
use crate::event_log::{Lease, LogFollowMode};

fn at(epoch: u64, seq: u64) -> Position {
    Position { epoch, seq }
}

fn blob(n: u8) -> ContentId {
    ContentId::Blob(BlobId::from_bytes([n; 32]))
}

fn file(n: u8) -> ContentId {
    let quilt = BlobId::from_bytes([n; 32]);
    ContentId::Patch(QuiltPatchId::new(quilt, 3, 9).unwrap())
}

fn kept() -> Kept {
    let block = |seq| Word { at: at(2, seq), is_set: true };
    Kept {
        position: at(2, 30),
        removals: Removals { epoch: 2, floor: 4, slots: vec![(1, 7), (9, 30)] },
        words: vec![(blob(1), block(5)), (file(2), block(6))],
        pins: vec![(blob(3).blob(), block(7)), (blob(4).blob(), block(8))],
        revoked_keys: vec![("4f8k2m9q1r".parse().unwrap(), at(2, 9))],
        origins: Some(Origins {
            epoch: 2,
            revision: 3,
            specs: vec![OriginSpec::new("a".parse().unwrap(), "http://a:1".parse().unwrap())],
        }),
    }
}

fn log(kept: &Kept) -> Arc<Log> {
    let lease = Lease { window: Duration::from_secs(5), is_strict: false };
    Arc::new(Log::new(LogFollowMode::Log(lease), Some(kept), Arc::default()))
}

fn record(words: &[(ContentId, Word)]) -> Vec<u8> {
    journal::encode(&Record { blocks: blocks::encode(words), ..Record::default() }).unwrap()
}

fn event(seq: u64, change: Change) -> Vec<u8> {
    Events { first: at(2, seq), committed_at_ms: 0, changes: vec![change] }.encode()
}

fn open(dir: &Path) -> io::Result<(Disk, Kept)> {
    Disk::open(dir, &"edge-1".parse().unwrap(), Arc::default())
}

#[tokio::test]
async fn saved_state_survives_a_restart() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("state");
    let (disk, nothing) = open(&dir).unwrap();
    assert_eq!(nothing, Kept::default());
    disk.keep_origins(kept().origins.unwrap());
    disk.save(&log(&kept())).unwrap();
    let (_, again) = open(&dir).unwrap();
    let sorted = |mut kept: Kept| {
        kept.words.sort_by_key(|(id, _)| *id);
        kept.pins.sort_by_key(|(id, _)| *id);
        kept
    };
    assert_eq!(sorted(again), sorted(kept()));
}

#[tokio::test]
async fn the_proof_of_a_confirmed_position_survives_a_crash_and_a_compaction() {
    let dir = tempfile::tempdir().unwrap();
    let proof = |seq, signature| PositionProof::from_signature(at(2, seq), &[signature]).unwrap();
    let disk = Arc::new(open(dir.path()).unwrap().0);
    assert!(disk.set_proof(proof(31, 1)));
    assert!(!disk.set_proof(proof(30, 1)));
    disk.journal_events(vec![event(31, Change::Barrier)]).await;
    drop(disk);

    let disk = open(dir.path()).unwrap().0;
    assert_eq!(disk.proof(), Some(proof(31, 1)));
    disk.keep_proof(proof(31, 2));
    disk.save(&log(&kept())).unwrap();
    drop(disk);

    open(dir.path()).unwrap().0.compact(&log(&kept()), at(2, 30)).unwrap();
    assert_eq!(open(dir.path()).unwrap().0.proof(), Some(proof(31, 2)));
}

#[test]
fn origins_that_an_older_version_kept_are_of_no_known_log() {
    let kept: Origins = serde_json::from_str(r#"{"revision": 3, "specs": []}"#).unwrap();
    assert_eq!(kept, Origins { epoch: 0, revision: 3, specs: Vec::new() });
}

#[tokio::test]
async fn block_and_unblock_survive_a_crash() {
    let home = tempfile::tempdir().unwrap();
    let (disk, _) = open(home.path()).unwrap();
    let disk = Arc::new(disk);
    disk.save(&log(&kept())).unwrap();
    disk.journal(vec![(blob(7), Word { at: at(2, 31), is_set: true })]).await;
    disk.journal(vec![(blob(8), Word { at: at(2, 32), is_set: true })]).await;
    disk.journal(vec![(blob(8), Word { at: at(2, 33), is_set: false })]).await;
    let (_, again) = open(home.path()).unwrap();
    let log = log(&again);
    assert!(log.is_blocked(&blob(7)) && log.is_blocked(&blob(1)) && log.is_blocked(&file(2)));
    assert!(!log.is_blocked(&blob(8)));
}

#[tokio::test]
async fn saved_unblock_overrides_the_block_in_the_journal() {
    let home = tempfile::tempdir().unwrap();
    let (disk, _) = open(home.path()).unwrap();
    let (disk, log) = (Arc::new(disk), log(&kept()));
    let (block, end) =
        (Word { at: at(2, 31), is_set: true }, Word { at: at(2, 32), is_set: false });
    disk.journal(vec![(blob(7), block)]).await;
    log.blocked.hear(&[blob(7)], block);
    log.blocked.hear(&[blob(7)], end);
    log.positions.advance(at(2, 32));
    disk.save(&log).unwrap();
    let (_, again) = open(home.path()).unwrap();
    assert!(!super::tests::log(&again).is_blocked(&blob(7)));
}

#[tokio::test]
async fn damage_at_any_byte_of_one_file_forgets_no_block() {
    let home = tempfile::tempdir().unwrap();
    let (disk, _) = open(home.path()).unwrap();
    let (disk, full) = (Arc::new(disk), kept());
    disk.rewrite_journal(&log(&full)).await;
    disk.save(&log(&full)).unwrap();
    for name in [STATE, JOURNAL] {
        let path = home.path().join(name);
        let sound = fs::read(&path).unwrap();
        for byte in 0..sound.len() {
            let mut flipped = sound.clone();
            flipped[byte] ^= 0x40;
            for damaged in [&flipped[..], &sound[..byte]] {
                fs::write(&path, damaged).unwrap();
                let (_, again) = open(home.path()).unwrap();
                let withholds = |id| again.words.iter().any(|(it, word)| *it == id && word.is_set);
                assert!(withholds(blob(1)) && withholds(file(2)), "{name} at {byte}");
                let is_known = again.position == full.position && again.removals == full.removals;
                assert!(is_known || again.position == Position::ORIGIN, "{name} at {byte}");
            }
        }
        fs::write(&path, &sound).unwrap();
    }
}

#[test]
fn content_purged_out_of_order_can_be_fetched_after_a_restart() {
    let ahead = Kept { removals: Removals { epoch: 2, floor: 4, slots: vec![(0, 41)] }, ..kept() };
    let log = log(&ahead);
    let id = BlobId::from_bytes([0; 32]);
    assert!(log.removed.covers(&id, at(2, 40)));
    assert!(!log.removed.covers(&id, log.positions.known()));
    assert_eq!(log.positions.applied(), at(2, 30));
}

#[tokio::test]
async fn a_torn_record_leaves_room_for_the_next() {
    let home = tempfile::tempdir().unwrap();
    let block = |n| vec![(blob(n), Word { at: at(1, u64::from(n)), is_set: true })];
    let (disk, _) = open(home.path()).unwrap();
    Arc::new(disk).journal(block(1)).await;
    let path = home.path().join(JOURNAL);
    let mut torn = fs::read(&path).unwrap();
    torn.extend_from_slice(&record(&block(2))[..40]);
    fs::write(&path, torn).unwrap();
    let (disk, again) = open(home.path()).unwrap();
    assert_eq!(again.words, block(1));
    Arc::new(disk).journal(block(3)).await;
    let (_, again) = open(home.path()).unwrap();
    assert_eq!(again.words, [block(1), block(3)].concat());
}

#[tokio::test]
async fn partial_record_from_a_failed_write_does_not_misalign_others() {
    let home = tempfile::tempdir().unwrap();
    let block = |n| vec![(blob(n), Word { at: at(1, u64::from(n)), is_set: true })];
    let (disk, _) = open(home.path()).unwrap();
    let disk = Arc::new(disk);
    disk.journal(block(1)).await;
    let mut torn = File::options().append(true).open(home.path().join(JOURNAL)).unwrap();
    torn.write_all(&record(&block(2))[..40]).unwrap();
    disk.journal(block(3)).await;
    let (_, again) = open(home.path()).unwrap();
    assert_eq!(again.words, [block(1), block(3)].concat());
}

#[tokio::test(start_paused = true)]
async fn a_failed_journal_write_is_counted_and_retried_until_it_succeeds() {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("state");
    let metrics = Arc::<EventMetrics>::default();
    let (disk, _) = Disk::open(&dir, &"edge-1".parse().unwrap(), Arc::clone(&metrics)).unwrap();
    fs::remove_dir_all(&dir).unwrap();
    let disk = Arc::new(disk);
    let mut writing = std::pin::pin!(disk.journal(kept().words));
    assert!(timeout(Duration::from_secs(60), &mut writing).await.is_err());
    assert!(metrics.blocks_not_kept.get() > 3);
    assert!(disk.is_journal_failing());
    fs::create_dir(&dir).unwrap();
    writing.await;
    assert!(!disk.is_journal_failing());
    assert_eq!(open(&dir).unwrap().1.words, kept().words);
}

#[tokio::test]
async fn nothing_is_saved_between_two_epochs() {
    let home = tempfile::tempdir().unwrap();
    let (disk, _) = open(home.path()).unwrap();
    let (before, log) = (kept(), log(&kept()));
    disk.save(&log).unwrap();
    // An event of a new log came by datagram; what it begins with has not been read yet.
    log.removed.remove(&[BlobId::from_bytes([3; 32])], at(3, 77));
    disk.save(&log).unwrap();
    let (_, again) = open(home.path()).unwrap();
    assert_eq!((again.position, again.removals), (before.position, before.removals));
    log.positions.advance(at(3, 77));
    disk.save(&log).unwrap();
    assert_eq!(open(home.path()).unwrap().1.position, at(3, 77));
}

#[test]
fn a_large_state_is_written_less_often_but_not_too_late() {
    assert_eq!(pace(0), PACE);
    assert_eq!(pace(12 << 20), Duration::from_secs(24));
    assert_eq!(pace(usize::MAX), LONGEST_PACE);
}

#[test]
fn half_written_leftovers_are_eventually_discarded() {
    let home = tempfile::tempdir().unwrap();
    let (old, new) = (home.path().join("events.state.7.new"), home.path().join("a.8.new"));
    let old = (File::create(&old).unwrap(), old);
    File::create(&new).unwrap();
    old.0.set_modified(std::time::SystemTime::now() - Duration::from_secs(120)).unwrap();
    open(home.path()).unwrap();
    assert!(!old.1.exists() && new.exists());
}

#[test]
fn format_without_pins_yields_blocks_but_no_position() {
    let bytes = state::encode(&Kept { pins: Vec::new(), ..kept() });
    // Without the count of pins and the digest.
    let text = [b"wcdn events 1\n", &bytes[14..bytes.len() - 36]].concat();
    let old = [&text[..], blake3::hash(&text).as_bytes()].concat();
    let expected = Kept { words: kept().words, origins: kept().origins, ..Kept::default() };
    assert_eq!(state::decode(&old), Some(expected));
}

#[tokio::test]
async fn journal_with_many_obsolete_records_is_compacted() {
    let home = tempfile::tempdir().unwrap();
    let (disk, _) = open(home.path()).unwrap();
    let (disk, log) = (Arc::new(disk), log(&kept()));
    let unblock = |seq| event(seq, Change::Unblock(vec![blob(9); 5_000]));
    disk.journal_events((1..=30).map(unblock).chain([event(31, Change::Barrier)]).collect()).await;
    assert!(disk.is_compaction_due(&log));
    disk.compact(&log, at(2, 30)).unwrap();
    assert!(fs::metadata(home.path().join(JOURNAL)).unwrap().len() < 256);
    assert_eq!(open(home.path()).unwrap().1.position, at(2, 31));
}

#[tokio::test]
async fn damage_to_any_byte_of_a_confirmed_event_discards_the_position() {
    let home = tempfile::tempdir().unwrap();
    let disk = Arc::new(open(home.path()).unwrap().0);
    for seq in [31, 32] {
        disk.journal_events(vec![event(seq, Change::Barrier)]).await;
    }
    let bytes = fs::read(home.path().join(JOURNAL)).unwrap();
    let position =
        |bytes: &[u8]| recovery::recover(Some(kept()), journal::decode(bytes).0).0.position;
    assert_eq!(position(&bytes), at(2, 32));
    for index in 0..bytes.len() {
        let mut damaged = bytes.clone();
        damaged[index] ^= 0x40;
        assert_eq!(position(&damaged), Position::ORIGIN, "byte {index}");
        assert!(position(&bytes[..index]) >= at(2, 30), "a record is torn at byte {index}");
    }
}

#[test]
fn a_record_whose_last_sectors_were_never_written_is_torn_and_not_damaged() {
    let first = record(&kept().words);
    let mut bytes = [first.clone(), record(&kept().words.repeat(20))].concat();
    bytes[1_024..].fill(0);
    let (contents, length) = journal::decode(&bytes);
    assert_eq!((contents.is_damaged, length), (false, first.len()));
}

#[tokio::test]
async fn a_process_confirms_nothing_until_its_successor_has_caught_up_or_exited() {
    tokio::time::pause();
    let home = tempfile::tempdir().unwrap();
    let old = Arc::new(open(home.path()).unwrap().0);
    for has_exited in [false, true] {
        let new = Arc::new(open(home.path()).unwrap().0);
        let mut confirming = std::pin::pin!(old.journal_events(vec![event(31, Change::Barrier)]));
        assert!(timeout(Duration::from_secs(1), &mut confirming).await.is_err());
        new.journal_events(vec![event(31, Change::Barrier)]).await;
        if has_exited {
            drop(new);
        } else {
            new.finish_startup();
        }
        confirming.await;
    }
}

#[tokio::test]
async fn a_replaced_process_does_not_overwrite_a_checkpoint_that_the_journal_needs() {
    let home = tempfile::tempdir().unwrap();
    let [old, new] = [(); 2].map(|()| open(home.path()).unwrap().0);
    new.compact(&log(&Kept { position: at(2, 40), ..kept() }), at(2, 40)).unwrap();
    old.compact(&log(&kept()), at(2, 30)).unwrap();
    assert_eq!(open(home.path()).unwrap().1.position, at(2, 40));
}

#[tokio::test]
async fn the_block_journal_of_an_older_version_is_migrated() {
    let home = tempfile::tempdir().unwrap();
    let old_journal = home.path().join("blocks.journal");
    fs::write(home.path().join(STATE), state::encode(&kept())).unwrap();
    fs::write(&old_journal, blocks::encode(&[(blob(7), Word { at: at(2, 31), is_set: true })]))
        .unwrap();
    for _ in 0..2 {
        let (disk, saved) = open(home.path()).unwrap();
        assert!(saved.position == at(2, 30) && log(&saved).is_blocked(&blob(7)));
        disk.compact(&log(&saved), saved.position).unwrap();
        assert!(!old_journal.exists());
    }
}

proptest! {
    #[test]
    fn no_bytes_make_the_readers_panic(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        prop_assert!(state::decode(&bytes).is_none());
        let _words = blocks::decode(&bytes).len();
        prop_assert!(journal::decode(&[b"WCJ1", &bytes[..]].concat()).0.events.is_empty());
        for version in [b"wcdn events 1\n", b"wcdn events 2\n"] {
            let _parsed = state::parse(&[&version[..], &bytes[..]].concat()).is_some();
        }
    }
}
