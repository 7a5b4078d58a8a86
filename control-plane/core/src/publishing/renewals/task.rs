//! The purchases of a renewal round, and the alternatives when one fails. Performs no I/O.

use wcdn_proto::BlobId;
use wcdn_store::publishing::{
    blob_key::BlobKey,
    expiry::{Cohort, Holder, StoredBlob},
};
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
    /// Whether it holds a file that was deleted and blocked, or private plain text.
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
    /// Store the private file with this row as ciphertext, in place of its due blob or parts. There is at least one.
    Encrypt(BlobKey, Vec<DueBlob>),
}

impl DueBlob {
    fn is_due(&self) -> bool {
        self.urgency >= Urgency::Due
    }
}

impl Task {
    /// Returns the tasks for blobs that are not quilts. If it `encrypts`, a blob with a private file is renewed only for the
    /// vaults that [remain](Self::remaining_blobs) afterwards.
    pub(super) fn for_blobs(mut blobs: Vec<DueBlob>, encrypts: bool) -> Vec<Self> {
        let mut tasks = Vec::new();
        let find_row =
            |blobs: &[DueBlob]| blobs.iter().flat_map(|due| due.blob.payers()).find_map(plain_row);
        while let Some(row) = find_row(&blobs).filter(|_| encrypts) {
            let has_row =
                |due: &mut DueBlob| due.blob.payers().any(|it| plain_row(it) == Some(row));
            tasks.push(Self::Encrypt(row, blobs.extract_if(.., has_row).collect()));
        }
        tasks.extend(blobs.into_iter().map(Self::Renew));
        tasks
    }

    /// Returns the blobs of an encryption as the other vaults with the same bytes hold them.
    pub(super) fn remaining_blobs(&self) -> Vec<DueBlob> {
        let Self::Encrypt(row, blobs) = self else { return Vec::new() };
        let mut blobs = blobs.clone();
        for due in &mut blobs {
            due.blob.holders.retain(|holder| plain_row(holder) != Some(*row));
        }
        blobs
    }

    /// Returns the vaults that may pay, in the order in which they are asked. A vault pays for its own ciphertext.
    pub(super) fn payers(&self) -> impl Iterator<Item = &Holder> {
        self.first().blob.payers().filter(move |payer| match self {
            Self::Encrypt(row, _) => plain_row(payer) == Some(*row),
            Self::Renew(_) | Self::Repack(_) | Self::Salvage(_) => true,
        })
    }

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
            Self::Encrypt(_, blobs) => blobs.iter().collect(),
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
            Self::Encrypt(_, blobs) => &blobs[0],
        }
    }

    /// Returns the ID under which budget is claimed. A retry uses that of its earlier order, so that it draws on the same hold.
    pub(super) fn claim_id(&self) -> BlobId {
        self.planned_quilt().unwrap_or(self.first().blob.id)
    }

    /// Estimates the length of the blob to buy.
    pub(super) fn length(&self, encoding: Encoding) -> u64 {
        match self {
            // Each further part of a ciphertext is checked against the budgets when it is sent.
            Self::Renew(_) | Self::Encrypt(..) => {
                self.first().blob.length.bytes(encoding.columns())
            }
            Self::Repack(quilts) => repacked_length(encoding, quilts),
            Self::Salvage(due) => quilt_length(encoding, &due.blob.file_sizes),
        }
    }

    /// Returns the tasks that replace one that cannot be done: each quilt on its own, and finally a plain renewal.
    pub(super) fn fallback(&self, encoding: Encoding) -> Vec<Self> {
        match self {
            Self::Repack(quilts) if quilts.len() > 1 => {
                Self::for_each_quilt(encoding, quilts.clone())
            }
            Self::Repack(_) | Self::Encrypt(..) => {
                self.blobs().into_iter().cloned().map(Self::Renew).collect()
            }
            Self::Renew(_) | Self::Salvage(_) => Vec::new(),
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
            (
                RenewalError::Unrepackable(_)
                | RenewalError::Unencryptable(_)
                | RenewalError::Rejected(_),
                _,
            ) => {
                // A plain renewal would publish the blocked or private file for another term.
                let can_wait = self.is_forced() && first.urgency < Urgency::Urgent;
                if can_wait { Vec::new() } else { self.fallback(encoding) }
            }
            // The budget covers the claim, but not the slightly larger ciphertext.
            (RenewalError::Budget, Self::Repack(_)) if is_late && self.is_forced() => {
                self.fallback(encoding)
            }
            // The other parts must not expire while one cannot be downloaded.
            (RenewalError::NoSource(_) | RenewalError::Local(..), Self::Encrypt(_, blobs))
                if is_late && blobs.len() > 1 =>
            {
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

    /// Returns whether the only alternative is a plain renewal of content that should leave Walrus.
    fn is_forced(&self) -> bool {
        match self {
            Self::Repack(quilts) => matches!(&quilts[..], [only] if only.quilt.is_forced),
            Self::Encrypt(..) => true,
            Self::Renew(_) | Self::Salvage(_) => false,
        }
    }

    fn planned_quilt(&self) -> Option<BlobId> {
        let Self::Repack(quilts) = self else { return None };
        quilts[0].quilt.planned
    }
}

fn plain_row(holder: &Holder) -> Option<BlobKey> {
    holder.plain.as_ref().map(|plain| plain.row)
}

/// Returns whether to salvage the files of a blob that no edge returned whole. That changes their patch IDs, and the edge with
/// the whole quilt may only be restarting, so a vault with `repack` off waits for a second search.
fn may_salvage(blob: &StoredBlob) -> bool {
    let is_repeated = blob.problem.message == RenewalError::PartlyCached.to_string();
    let all_repack = blob.holders.iter().all(|holder| holder.repacks);
    !blob.file_sizes.is_empty() && (is_repeated || all_repack)
}

#[cfg(test)]
mod tests;
