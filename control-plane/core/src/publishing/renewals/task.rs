//! The purchases of a renewal round, and the alternatives when one fails. Performs no I/O.

use wcdn_proto::BlobId;
use wcdn_store::publishing::expiry::{Cohort, StoredBlob};
use wcdn_walrus::Encoding;

use super::attempt::RenewalError;
use crate::{
    quilt_limits::quilt_length,
    renewal::{
        Urgency,
        packer::{Candidate, repacked_length, saved_units},
    },
};

/// A blob or quilt whose renewal is due, or a later quilt that is merged with one.
#[derive(Debug, Clone)]
pub(super) struct DueBlob {
    pub(super) blob: StoredBlob,
    pub(super) cohort: Cohort,
    pub(super) urgency: Urgency,
}

/// A due quilt that may be repacked.
#[derive(Debug, Clone)]
pub(super) struct DueQuilt {
    pub(super) due: DueBlob,
    /// Whether it holds a file that was deleted and blocked.
    pub(super) is_forced: bool,
    /// The quilt that an earlier attempt ordered in its place.
    pub(super) planned: Option<BlobId>,
}

/// One purchase.
#[derive(Debug, Clone)]
pub(super) enum Task {
    /// Store a blob again as it is.
    Renew(DueBlob),
    /// Store the needed files of these quilts as a new one. There is at least one, and several have the same vault and term.
    Repack(Vec<Candidate<DueQuilt>>),
    /// Store the files of an expired quilt that edges or an unconfirmed repack still have as a new one.
    Salvage(DueBlob),
}

impl DueBlob {
    fn is_due(&self) -> bool {
        self.urgency >= Urgency::Due
    }
}

impl Task {
    /// Returns the cheapest way to renew quilts whose files fit into one.
    pub(super) fn for_quilts(encoding: Encoding, quilts: Vec<Candidate<DueQuilt>>) -> Vec<Self> {
        let is_due = quilts.first().is_some_and(|first| first.quilt.due.is_due());
        if is_due && saved_units(encoding, &quilts) > 0 {
            return vec![Self::Repack(quilts)];
        }
        Self::for_each_quilt(encoding, quilts)
    }

    /// Returns a separate task for each quilt that is due.
    fn for_each_quilt(encoding: Encoding, quilts: Vec<Candidate<DueQuilt>>) -> Vec<Self> {
        let due = quilts.into_iter().filter(|it| it.quilt.due.is_due());
        due.map(|quilt| Self::for_quilt(encoding, quilt)).collect()
    }

    fn for_quilt(encoding: Encoding, candidate: Candidate<DueQuilt>) -> Self {
        let saves = saved_units(encoding, std::slice::from_ref(&candidate)) > 0;
        if saves || candidate.quilt.is_forced {
            Self::Repack(vec![candidate])
        } else {
            Self::Renew(candidate.quilt.due)
        }
    }

    /// Returns the blobs that the task renews.
    pub(super) fn blobs(&self) -> Vec<&DueBlob> {
        match self {
            Self::Renew(due) | Self::Salvage(due) => vec![due],
            Self::Repack(quilts) => quilts.iter().map(|it| &it.quilt.due).collect(),
        }
    }

    /// Returns the blobs that a failure puts at risk.
    pub(super) fn due_blobs(&self) -> impl Iterator<Item = &DueBlob> {
        self.blobs().into_iter().filter(|blob| blob.is_due())
    }

    /// Returns the blob that ends first. It has the payers of all.
    pub(super) fn first(&self) -> &DueBlob {
        match self {
            Self::Renew(due) | Self::Salvage(due) => due,
            Self::Repack(quilts) => &quilts[0].quilt.due,
        }
    }

    /// Returns the ID under which budget is claimed. A retry uses that of its earlier order, so that it draws on the same hold.
    pub(super) fn claim_id(&self) -> BlobId {
        self.planned_quilt().unwrap_or(self.first().blob.id)
    }

    /// Estimates the length of the blob to buy.
    pub(super) fn length(&self, encoding: Encoding) -> u64 {
        match self {
            Self::Renew(due) => due.blob.length.bytes(encoding.columns()),
            Self::Repack(quilts) => repacked_length(encoding, quilts),
            Self::Salvage(due) => quilt_length(encoding, &due.blob.file_sizes),
        }
    }

    /// Returns the tasks that replace a repack that cannot be done: each quilt on its own, and finally a plain renewal.
    pub(super) fn fallback(&self, encoding: Encoding) -> Vec<Self> {
        let Self::Repack(quilts) = self else { return Vec::new() };
        match &quilts[..] {
            [only] => vec![Self::Renew(only.quilt.due.clone())],
            _ => Self::for_each_quilt(encoding, quilts.clone()),
        }
    }

    /// Returns cheaper tasks for a merge that cannot be paid for, if it has later quilts that can wait.
    pub(super) fn without_later_quilts(&self, encoding: Encoding) -> Option<Vec<Self>> {
        let Self::Repack(quilts) = self else { return None };
        let first = self.first();
        // An earlier order may have been paid for, so it stays unchanged while there is time.
        if self.planned_quilt().is_some() && first.urgency < Urgency::Urgent {
            return None;
        }
        let count = quilts.iter().take_while(|it| it.quilt.due.cohort == first.cohort).count();
        (count < quilts.len()).then(|| Self::for_quilts(encoding, quilts[..count].to_vec()))
    }

    /// Returns the tasks to try after a failure. A blob that is in none of them waits for a later round.
    ///
    /// A repack that was ordered may have been paid for, so it is repeated unchanged. It omits a quilt that cannot be downloaded
    /// only when the other files are at risk.
    pub(super) fn alternatives(&self, encoding: Encoding, error: &RenewalError) -> Vec<Self> {
        let first = self.first();
        let is_late = first.urgency == Urgency::Late;
        let was_ordered = self.planned_quilt().is_some();
        match (error, self) {
            (RenewalError::AlreadyRepacked, Self::Renew(_) | Self::Repack(_))
            | (RenewalError::PartlyCached, Self::Repack(_)) => vec![Self::Salvage(first.clone())],
            (RenewalError::PartlyCached, Self::Renew(due)) if may_salvage(&due.blob) => {
                vec![Self::Salvage(due.clone())]
            }
            // A plain renewal would publish the blocked file for another term.
            (RenewalError::Unrepackable(_) | RenewalError::Rejected(_), Self::Repack(quilts))
                if quilts.len() == 1
                    && quilts[0].quilt.is_forced
                    && first.urgency < Urgency::Urgent =>
            {
                Vec::new()
            }
            (RenewalError::Unrepackable(_) | RenewalError::Rejected(_), _) => {
                self.fallback(encoding)
            }
            (RenewalError::NoSource(id) | RenewalError::Local(id, _), Self::Repack(quilts))
                if !was_ordered || is_late =>
            {
                let others = quilts.iter().filter(|it| it.quilt.due.blob.id != *id);
                Self::for_quilts(encoding, others.cloned().collect())
            }
            _ => Vec::new(),
        }
    }

    fn planned_quilt(&self) -> Option<BlobId> {
        let Self::Repack(quilts) = self else { return None };
        quilts[0].quilt.planned
    }
}

/// Returns whether to salvage the files of a blob that no edge returned whole. That changes their patch IDs, and the edge with
/// the whole quilt may only be restarting, so a vault with `repack` off waits for a second search.
fn may_salvage(blob: &StoredBlob) -> bool {
    let is_repeated = blob.problem.message == RenewalError::PartlyCached.to_string();
    let all_repack = blob.holders.iter().all(|holder| holder.repacks);
    !blob.file_sizes.is_empty() && (is_repeated || all_repack)
}

#[cfg(test)]
mod tests {
    use wcdn_store::publishing::expiry::{Audience, Holder, RenewalProblem, StoredLength};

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
            problem: RenewalProblem::default(),
        };
        let due = DueBlob { blob, cohort: Cohort::Certified(60), urgency: Urgency::Due };
        let quilt = DueQuilt { due, is_forced: false, planned: None };
        Candidate { quilt, length: 1_000, file_sizes: vec![10] }
    }

    fn describe(tasks: &[Task]) -> Vec<String> {
        let describe = |task: &Task| {
            let kind = match task {
                Task::Renew(_) => "renew",
                Task::Repack(_) => "repack",
                Task::Salvage(_) => "salvage",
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
            due.blob.holders.push(Holder {
                vault: "id".to_owned(),
                vault_name: "photos".to_owned(),
                owner: "ann".to_owned(),
                renews: true,
                repacks,
                is_remote: false,
                epochs: 5,
                files: 1,
            });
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
}
