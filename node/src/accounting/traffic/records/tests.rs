use proptest::prelude::*;
use wcdn_types::pb::edge::v1::ContentTraffic;

use super::*;

const RECORD_MS: u64 = 10_000;

fn records() -> RecordQueue {
    RecordQueue::new(SequenceNumbering { series: 7, first: 1, sent: 0 })
}

/// Closes a record of the n-th ten seconds, with so many bytes.
fn close(records: &mut RecordQueue, n: u64, bytes: u64) {
    let (from_ms, until_ms) = (n * RECORD_MS, (n + 1) * RECORD_MS);
    let part = Traffic { from_ms, until_ms, bytes, ..Traffic::default() };
    assert!(!records.add_part(part.encode_to_vec().into()));
    assert_eq!(records.close_open_record().len(), 1);
}

fn told(records: &mut RecordQueue) -> Vec<(u64, u64)> {
    records.next_batch().iter().map(|record| (record.number, record.bytes)).collect()
}

fn bytes(records: &RecordQueue) -> u64 {
    records.closed_records().map(|record| decode_record(record.encoded.clone()).bytes).sum()
}

#[test]
fn unacknowledged_records_are_resent_with_the_same_numbers() {
    let mut records = records();
    (0..3).for_each(|n| close(&mut records, n, 10 + n));
    assert_eq!(told(&mut records), [(1, 10), (2, 11), (3, 12)]);
    assert_eq!(records.acknowledge(1), 1);
    close(&mut records, 3, 13);
    assert_eq!(told(&mut records), [(2, 11), (3, 12), (4, 13)]);
    // A late answer to the first report.
    assert_eq!(records.acknowledge(1), 0);
    assert_eq!((records.acknowledge(4), records.len(), records.closed_record_bytes()), (3, 0, 0));
    assert_eq!(records.numbering(), SequenceNumbering { series: 7, first: 5, sent: 0 });
}

#[test]
fn restored_store_or_spool_starts_a_new_series_without_loss() {
    let mut records = records();
    (0..4).for_each(|n| close(&mut records, n, 10 + n));
    told(&mut records);
    assert_eq!(records.acknowledge(3), 3);
    told(&mut records);
    assert_eq!(records.acknowledge(1), 0, "the store has forgotten 2 and 3");
    assert!(records.numbering().series > 7);
    assert_eq!(told(&mut records), [(1, 13)]);
    close(&mut records, 4, 14);
    let series = records.numbering().series;
    assert_eq!(records.acknowledge(99), 1, "what was told before is there, and more");
    assert!(records.numbering().series > series);
    assert_eq!(told(&mut records), [(1, 14)]);
}

#[test]
fn full_queue_merges_unsent_records_by_minute_and_keeps_sent_ones() {
    let mut records = records();
    (0..100).for_each(|n| close(&mut records, n, 1));
    let first = told(&mut records);
    for n in 100..20_000 {
        close(&mut records, n, 1);
        records.merge_to_fit();
        assert!(records.len() <= MAX_QUEUED_RECORDS);
    }
    assert_eq!(bytes(&records), 20_000, "none is lost");
    assert_eq!(told(&mut records), first);
    let lengths = records.closed_records().map(|record| {
        let Traffic { from_ms, until_ms, .. } = decode_record(record.encoded.clone());
        assert_eq!(from_ms / 60_000, (until_ms - 1) / 60_000, "within a minute");
        until_ms - from_ms
    });
    let lengths: Vec<u64> = lengths.collect();
    assert!(lengths.contains(&60_000) && lengths.last() == Some(&RECORD_MS));
}

#[test]
fn queue_bytes_are_bounded_by_merging_without_losing_requests() {
    const DAYS: u32 = 50;
    const CONTENTS: u32 = 20_000;
    let mut records = records();
    for n in 0..DAYS {
        // Each day others, of most of a megabyte.
        let content = |k: u32| {
            let mut id = [0; 32];
            id[..4].copy_from_slice(&n.to_le_bytes());
            id[4..8].copy_from_slice(&k.to_le_bytes());
            ContentTraffic {
                content: id.to_vec().into(),
                requests: 1,
                bytes: 1,
                vault: String::new(),
            }
        };
        let from_ms = u64::from(n) * 86_400_000;
        let part = Traffic {
            from_ms,
            until_ms: from_ms + RECORD_MS,
            contents: (0..CONTENTS).map(content).collect(),
            ..Traffic::default()
        };
        records.add_part(part.encode_to_vec().into());
        records.close_open_record();
        records.merge_to_fit();
        assert!(records.closed_record_bytes() <= MAX_QUEUE_BYTES);
    }
    let requests =
        records.closed_records().flat_map(|record| decode_record(record.encoded.clone()).contents);
    assert_eq!(requests.map(|it| it.requests).sum::<u64>(), u64::from(DAYS * CONTENTS));
}

#[test]
fn a_report_is_no_larger_than_control_planes_take() {
    let mut records = records();
    let contents = (0..40_000_u32).map(|n| {
        let mut id = [0; 32];
        id[..4].copy_from_slice(&n.to_le_bytes());
        ContentTraffic {
            content: id.to_vec().into(),
            requests: u64::MAX,
            bytes: u64::MAX,
            vault: String::new(),
        }
    });
    let part = Traffic { contents: contents.collect(), ..Traffic::default() };
    records.add_part(part.encode_to_vec().into());
    records.close_open_record();
    let (mut reports, mut contents) = (0, 0);
    while records.len() > 0 {
        let report = records.next_batch();
        assert!(report.iter().map(|it| it.encoded_len() + 5).sum::<usize>() <= MAX_REPORT_BYTES);
        contents += report.iter().map(|it| it.contents.len()).sum::<usize>();
        reports += 1;
        records.acknowledge(report.last().unwrap().number);
    }
    assert_eq!(contents, 40_000);
    assert!(reports > 1);
}

#[derive(Debug, Clone, Copy)]
enum Step {
    Close,
    Tell,
    /// The last report arrives, and so does its answer, or not.
    Store {
        is_answered: bool,
    },
    Shrink,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        4 => Just(Step::Close),
        2 => Just(Step::Tell),
        2 => any::<bool>().prop_map(|is_answered| Step::Store { is_answered }),
        1 => Just(Step::Shrink),
    ]
}

proptest! {
    #[test]
    fn each_record_is_stored_once_despite_lost_messages(
        steps in prop::collection::vec(step(), 0..200),
    ) {
        let (mut records, mut closed) = (records(), 0);
        let (mut report, mut stored, mut sum) = (Vec::<Traffic>::new(), 0, 0);
        // The store takes what follows what it has, once.
        let mut store = |report: &[Traffic]| {
            for record in report.iter().filter(|record| record.number > stored).collect::<Vec<_>>() {
                assert_eq!(record.number, stored + 1, "there is a gap");
                (stored, sum) = (record.number, sum + record.bytes);
            }
            (stored, sum)
        };
        for step in steps {
            match step {
                Step::Close => {
                    close(&mut records, closed, 1);
                    closed += 1;
                }
                Step::Tell => report = records.next_batch(),
                Step::Store { is_answered } => {
                    let (number, _) = store(&report);
                    if is_answered && !report.is_empty() {
                        records.acknowledge(number);
                    }
                }
                Step::Shrink => {
                    let begin = records.numbering().sent;
                    if let Some(run) = records.mergeable_run(60_000) {
                        prop_assert!(run.start >= begin);
                        records.merge_run(run);
                    }
                }
            }
        }
        while records.len() > 0 {
            let (number, _) = store(&records.next_batch());
            records.acknowledge(number);
        }
        prop_assert_eq!(store(&[]).1, closed);
    }
}
