use wcdn_store::publishing::expiry::{Audience, PrivatePlainFiles, RenewalProblem, StoredLength};

use super::*;

const ENCODING: Encoding = Encoding::PUBLIC;

fn id(number: u8) -> BlobId {
    BlobId::from_bytes([number; 32])
}

/// Returns a quilt of the smallest size, which only a merge makes cheaper.
fn quilt(number: u8) -> Candidate<DueQuilt> {
    let blob = StoredBlob {
        id: id(number),
        length: StoredLength::Exact(1_000),
        holders: Vec::new(),
        file_sizes: vec![10],
        is_exclusive: true,
        is_live_site: false,
        is_pinned: false,
        is_blocked: false,
        audience: Audience::Unpublished,
        certified_at_ms: 0,
        is_imported: false,
        imported_object: None,
        problem: RenewalProblem::default(),
    };
    let due = DueBlob { blob, cohort: Cohort::Certified(60), urgency: Urgency::Due };
    let quilt = DueQuilt { due, is_forced: false, planned: None };
    Candidate { quilt, length: 1_000, file_sizes: vec![10] }
}

/// Returns a vault that renews, and that has a private plain file with this row.
fn holder(plain_row: Option<u8>) -> Holder {
    let to_files =
        |row| PrivatePlainFiles { row: id(row).into(), files: 1, problem: String::new() };
    Holder {
        vault: "id".to_owned(),
        vault_name: "photos".to_owned(),
        owner: "ann".to_owned(),
        renews: true,
        repacks: false,
        is_remote: false,
        epochs: 5,
        files: 1,
        plain: plain_row.map(to_files),
        plain_imports: 0,
    }
}

fn blob(number: u8, plain_rows: &[Option<u8>], urgency: Urgency) -> DueBlob {
    let mut due = DueBlob { urgency, ..quilt(number).quilt.due };
    due.blob.file_sizes.clear();
    due.blob.holders = plain_rows.iter().copied().map(holder).collect();
    due
}

fn describe(tasks: &[Task]) -> Vec<String> {
    let describe = |task: &Task| {
        let kind = match task {
            Task::Renew(_) => "renew",
            Task::Repack(_) => "repack",
            Task::Salvage(_) => "salvage",
            Task::Encrypt(..) => "encrypt",
        };
        let numbers = task.blobs().into_iter().map(|due| due.blob.id.as_bytes()[0]);
        format!("{kind} {:?}", Vec::from_iter(numbers))
    };
    tasks.iter().map(describe).collect()
}

fn after(task: &Task, error: RenewalError) -> Vec<String> {
    describe(&task.alternatives(ENCODING, &error))
}

#[test]
fn a_quilt_is_repacked_if_that_saves_or_is_forced() {
    let mut forced = quilt(1);
    forced.quilt.is_forced = true;
    let plan = |quilts| describe(&Task::for_quilts(ENCODING, quilts));
    assert_eq!(plan(vec![quilt(1)]), ["renew [1]"]);
    assert_eq!(plan(vec![forced]), ["repack [1]"]);
    assert_eq!(plan(vec![quilt(1), quilt(2)]), ["repack [1, 2]"]);
}

#[test]
fn a_repack_that_cannot_be_done_ends_in_plain_renewals() {
    let mut quilts = vec![quilt(1), quilt(2), quilt(3)];
    quilts[2].quilt.is_forced = true;
    let has_time = Task::Repack(vec![quilts[2].clone()]);
    quilts[2].quilt.due.urgency = Urgency::Urgent;
    let alone = Task::Repack(vec![quilts[2].clone()]);
    let merge = Task::Repack(quilts);
    let impossible = || RenewalError::Unrepackable(String::new());
    assert_eq!(after(&merge, impossible()), ["renew [1]", "renew [2]", "repack [3]"]);
    assert!(after(&has_time, impossible()).is_empty());
    assert_eq!(after(&alone, impossible()), ["renew [3]"]);
    assert_eq!(after(&merge, RenewalError::NoSource(id(2))), ["repack [1, 3]"]);
    assert!(after(&alone, RenewalError::NoSource(id(3))).is_empty());
    assert_eq!(after(&alone, RenewalError::PartlyCached), ["salvage [3]"]);
    let renewal = Task::Renew(alone.first().clone());
    assert_eq!(after(&renewal, RenewalError::AlreadyRepacked), ["salvage [3]"]);
    assert!(after(&Task::Salvage(alone.first().clone()), impossible()).is_empty());
}

#[test]
fn a_vault_with_repack_off_is_salvaged_only_after_a_second_search() {
    let after_search = |repacks, previous: String| {
        let mut due = quilt(1).quilt.due;
        due.blob.problem.message = previous;
        due.blob.holders.push(Holder { repacks, ..holder(None) });
        after(&Task::Renew(due), RenewalError::PartlyCached)
    };
    assert_eq!(after_search(true, String::new()), ["salvage [1]"]);
    assert!(after_search(false, "no funds".to_owned()).is_empty());
    assert_eq!(after_search(false, RenewalError::PartlyCached.to_string()), ["salvage [1]"]);
}

#[test]
fn an_ordered_repack_is_changed_only_when_its_files_are_at_risk() {
    let ordered = |urgency| {
        let mut quilts = vec![quilt(1), quilt(2)];
        for candidate in &mut quilts {
            candidate.quilt.planned = Some(id(9));
            candidate.quilt.due.urgency = urgency;
        }
        Task::Repack(quilts)
    };
    let timeout = || RenewalError::Publishers("timed out".to_owned());
    let urgent = ordered(Urgency::Urgent);
    assert_eq!(urgent.claim_id(), id(9));
    assert!(after(&urgent, timeout()).is_empty());
    assert!(after(&urgent, RenewalError::NoSource(id(1))).is_empty());
    let late = ordered(Urgency::Late);
    assert!(after(&late, timeout()).is_empty());
    assert!(after(&late, RenewalError::Budget).is_empty());
    assert_eq!(after(&late, RenewalError::NoSource(id(1))), ["renew [2]"]);
}

#[test]
fn quilts_that_are_not_due_are_renewed_only_with_one_that_is() {
    let mut quilts = vec![quilt(1), quilt(2), quilt(3)];
    for later in &mut quilts[1..] {
        later.quilt.due.urgency = Urgency::NotDue;
    }
    let merge = Task::Repack(quilts);
    assert_eq!(after(&merge, RenewalError::Rejected(String::new())), ["renew [1]"]);
    assert_eq!(after(&merge, RenewalError::NoSource(id(2))), ["repack [1, 3]"]);
    assert!(after(&merge, RenewalError::NoSource(id(1))).is_empty());
}

#[test]
fn a_merge_that_cannot_be_paid_for_leaves_out_later_quilts() {
    let shrink = |end_epoch, planned, urgency| {
        let mut quilts = vec![quilt(1), quilt(2), quilt(3)];
        quilts[0].quilt.planned = planned;
        quilts[0].quilt.due.urgency = urgency;
        quilts[2].quilt.due.cohort = Cohort::Certified(end_epoch);
        describe(&Task::Repack(quilts).without_later_quilts(ENCODING).unwrap_or_default())
    };
    assert!(shrink(60, None, Urgency::Due).is_empty());
    assert_eq!(shrink(61, None, Urgency::Due), ["repack [1, 2]"]);
    assert!(shrink(61, Some(id(9)), Urgency::Due).is_empty());
    assert_eq!(shrink(61, Some(id(9)), Urgency::Urgent), ["repack [1, 2]"]);
}

#[test]
fn a_shared_blob_is_encrypted_for_each_private_vault_and_then_renewed_for_the_others() {
    let shared = blob(1, &[None, Some(7), Some(8)], Urgency::Due);
    let blobs = vec![shared, blob(2, &[Some(7)], Urgency::Due), blob(3, &[None], Urgency::Due)];
    assert_eq!(
        describe(&Task::for_blobs(blobs.clone(), false)),
        ["renew [1]", "renew [2]", "renew [3]"]
    );
    let first = Task::for_blobs(blobs, true);
    assert_eq!(describe(&first), ["encrypt [1, 2]", "renew [3]"]);
    assert!(first[0].payers().eq([&holder(Some(7))]));

    let next = |task: &Task| {
        let mut blobs = task.remaining_blobs();
        blobs.retain(|due| !due.blob.holders.is_empty());
        Task::for_blobs(blobs, true)
    };
    let second = next(&first[0]);
    assert_eq!(describe(&second), ["encrypt [1]"]);
    assert_eq!(describe(&next(&second[0])), ["renew [1]"]);
}

#[test]
fn private_plain_text_is_renewed_only_when_the_file_is_at_risk() {
    let task = |urgency| {
        let parts = [1, 2].map(|number| blob(number, &[Some(7)], urgency));
        Task::Encrypt(id(7).into(), parts.to_vec())
    };
    let no_key = || RenewalError::Unencryptable("no master key".to_owned());
    assert!(after(&task(Urgency::Due), no_key()).is_empty());
    assert_eq!(after(&task(Urgency::Urgent), no_key()), ["renew [1]", "renew [2]"]);
    assert!(after(&task(Urgency::Urgent), RenewalError::NoSource(id(1))).is_empty());
    assert_eq!(after(&task(Urgency::Late), RenewalError::NoSource(id(1))).len(), 2);
    // A plain renewal would fail in the same way, or succeed only by chance.
    assert!(after(&task(Urgency::Late), RenewalError::MaybePaid(String::new())).is_empty());
    assert!(after(&task(Urgency::Late), RenewalError::Budget).is_empty());
}
