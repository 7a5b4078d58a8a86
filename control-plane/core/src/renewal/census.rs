//! The census: all stored blobs, summed into groups that renew alike.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wcdn_store::publishing::expiry::{Audience, Cohort, Holder, StoredBlob};
use wcdn_walrus::Encoding;

use super::{
    budgets::Budgets,
    packer::{Candidate, Extension, Packer, repacked_length, saved_units},
};
use crate::{
    price::{PriceModel, storage_units},
    quilt_limits::QuiltLimits,
};

/// A summary of the blobs that hold current files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Census {
    /// When the scan began, in Unix milliseconds.
    pub taken_at_ms: u64,
    /// The groups, the most urgent cohort first.
    pub groups: Vec<Group>,
}

/// The blobs of one vault that renew alike. If the vault repacks, they are counted as they will be after their renewal.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Group {
    pub key: GroupKey,
    pub vault_name: String,
    pub owner: String,
    pub files: u64,
    pub blobs: u64,
    pub bytes: u64,
    /// Billed storage units of all blobs, and of the largest.
    pub units: u64,
    pub largest_units: u64,
    /// The units that a renewal would save if the vault had `repack` on.
    #[serde(default)]
    pub repack_saving_units: u64,
    /// The renewal problem of one of the blobs; empty if they have none.
    pub problem: String,
    /// The private files in plain text.
    #[serde(default)]
    pub plain: PlainFiles,
}

/// A count of private files that are on Walrus in plain text.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlainFiles {
    /// The uploaded files, which their renewal should encrypt.
    pub files: u64,
    /// Those that were renewed in plain text because their encryption failed, and the error of one of them.
    pub failed: u64,
    pub problem: String,
    /// The imported files, which are renewed as they are.
    #[serde(default)]
    pub imported: u64,
}

/// The properties that all blobs of a group share.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct GroupKey {
    pub cohort: Cohort,
    /// The vault's ID.
    pub vault: String,
    /// The number of epochs that a renewal buys.
    pub term: u32,
    pub role: Role,
    pub health: Health,
}

/// A vault's part in the renewal of a blob.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Role {
    Pays,
    /// The vault renews, but another vault with the same blob pays. A tenant must not be able to tell this from `Pays`.
    Shares,
    /// The vault does not renew.
    Expires,
}

/// How a blob's renewal has gone so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Health {
    /// Stored so recently that no renewal round may have seen it.
    Recent,
    Normal,
    /// The last attempt failed, and the next round retries.
    Failing,
    /// Failed for a reason that is specific to the blob.
    Stuck,
}

/// Builds a census blob by blob.
pub(super) struct CensusBuilder {
    encoding: Encoding,
    price: PriceModel,
    budgets: Budgets,
    taken_at_ms: u64,
    groups: BTreeMap<GroupKey, Group>,
    /// The quilts that are not counted yet, because later ones may be merged with them.
    packer: Packer<RepackKey, ()>,
    /// The partly filled quilts that earlier cohorts would have with `repack` on, by vault, term and audience.
    remainders: Packer<(String, u32, Audience), ()>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct RepackKey {
    group: GroupKey,
    /// Whether the vault has `repack` on.
    repacks: bool,
    audience: Audience,
}

/// The problem of a blob that could not be downloaded.
pub(crate) const NO_SOURCE_PROBLEM: &str =
    "no edge or aggregator returned the data; `wcdn origins list` shows their health";

/// Minimum number of epochs to buy. The blob already lasts until the next epoch, so fewer would not extend it.
const MIN_RENEWAL_EPOCHS: u32 = 2;

/// Time for which a blob is [`Health::Recent`].
const RECENT_MS: u64 = 3_600_000;

/// Returns the number of epochs that a renewal buys for a file with a term of `requested` epochs.
pub fn renewal_epochs(requested: u32) -> u32 {
    requested.max(MIN_RENEWAL_EPOCHS)
}

impl Census {
    /// Checks whether this is a real census, and not the empty placeholder that precedes the first.
    pub fn is_taken(&self) -> bool {
        self.taken_at_ms > 0
    }

    /// Counts the files that expired although their vault renews, and that have not been stored again.
    pub fn files_expired(&self) -> u64 {
        self.groups.iter().filter(|group| group.is_recovering()).map(|group| group.files).sum()
    }

    /// Counts the private files that renew, and that are in plain text.
    pub fn plain_files(&self) -> PlainFiles {
        let mut total = PlainFiles::default();
        for Group { plain, .. } in self.groups.iter().filter(|group| group.renews()) {
            total.add(plain.files, plain.failed, &plain.problem);
            total.imported += plain.imported;
        }
        total
    }

    /// Returns the IDs of the vaults that have files whose renewal failed, or that expired although the vault renews.
    pub fn vaults_with_problems(&self) -> BTreeSet<&str> {
        let groups = self.groups.iter().filter(|it| it.is_failing() || it.is_recovering());
        groups.map(|group| group.key.vault.as_str()).collect()
    }
}

impl PlainFiles {
    fn add(&mut self, files: u64, failed: u64, problem: &str) {
        self.files += files;
        self.failed += failed;
        if self.problem.is_empty() {
            problem.clone_into(&mut self.problem);
        }
    }
}

impl Group {
    /// Checks whether the files are meant to renew.
    pub fn renews(&self) -> bool {
        self.key.role != Role::Expires
    }

    /// Checks whether the files are meant to renew and have not expired, but their last renewal failed.
    pub fn is_failing(&self) -> bool {
        self.renews() && !self.key.cohort.is_expired() && self.key.health >= Health::Failing
    }

    /// Checks whether the files have expired although they were meant to renew.
    pub fn is_recovering(&self) -> bool {
        self.renews() && self.key.cohort.is_expired()
    }

    /// Checks whether the files have expired and cannot be stored again, so that no cost is expected.
    pub fn is_lost(&self) -> bool {
        self.key.cohort.is_expired() && self.key.health == Health::Stuck
    }

    fn add_blob(&mut self, encoding: Encoding, bytes: u64) {
        let units = storage_units(encoding, bytes);
        self.blobs += 1;
        self.bytes = self.bytes.saturating_add(bytes);
        self.units = self.units.saturating_add(units);
        self.largest_units = self.largest_units.max(units);
    }
}

impl CensusBuilder {
    pub(super) fn new(
        limits: QuiltLimits,
        price: PriceModel,
        budgets: Budgets,
        taken_at_ms: u64,
    ) -> Self {
        Self {
            encoding: limits.encoding,
            price,
            budgets,
            taken_at_ms,
            groups: BTreeMap::new(),
            packer: Packer::new(limits),
            remainders: Packer::new(limits),
        }
    }

    pub(super) fn add(&mut self, cohort: Cohort, blob: &StoredBlob) {
        let bytes = blob.length.bytes(self.encoding.columns());
        // An empty file is certified without a purchase, and so has no end.
        if cohort == Cohort::Certified(0) && bytes == 0 {
            return;
        }
        // A repack keeps every version in a pinned quilt, and `file_sizes` has only the current ones.
        let can_repack = blob.is_exclusive
            && !blob.is_pinned
            && !blob.is_blocked
            && !blob.file_sizes.is_empty()
            && !cohort.is_expired();
        let health = self.health(blob);
        for (position, holder) in blob.holders.iter().enumerate() {
            let role = match (holder.renews, position) {
                (true, 0) => Role::Pays,
                (true, _) => Role::Shares,
                // Tusky keeps its own files stored.
                (false, _) if holder.is_remote => continue,
                (false, _) => Role::Expires,
            };
            let term = renewal_epochs(holder.epochs);
            let key = GroupKey { cohort, vault: holder.vault.clone(), term, role, health };
            let group =
                self.groups.entry(key).or_insert_with_key(|key| new_group(key, holder, blob));
            group.files += holder.files;
            group.plain.imported += holder.plain_imports;
            if let Some(plain) = &holder.plain {
                let failed = if plain.problem.is_empty() { 0 } else { plain.files };
                group.plain.add(plain.files, failed, &plain.problem);
            }
            if !can_repack || role != Role::Pays {
                group.add_blob(self.encoding, bytes);
                continue;
            }
            let key = RepackKey {
                group: group.key.clone(),
                repacks: holder.repacks,
                audience: blob.audience,
            };
            let quilt = Candidate { quilt: (), length: bytes, file_sizes: blob.file_sizes.clone() };
            let max_units = self.budgets.max_units(&holder.owner, self.price.unit_frost(term));
            if let Some(quilts) = self.packer.add(key.clone(), quilt, max_units) {
                self.add_quilts(&key, &quilts);
            }
        }
    }

    /// Counts the remaining quilts of a cohort. The plan does not rely on merges across cohorts, because a late round skips them.
    pub(super) fn finish_cohort(&mut self) {
        for (key, quilts) in self.packer.drain() {
            self.add_quilts(&key, &quilts);
            if !key.repacks {
                self.add_merge_saving(&key, &quilts);
            }
        }
    }

    /// Counts what merging these quilts with those of earlier cohorts would save in each term.
    fn add_merge_saving(&mut self, key: &RepackKey, quilts: &[Candidate<()>]) {
        let Some(group) = self.groups.get_mut(&key.group) else { return };
        let term = key.group.term;
        let remainder = Candidate {
            quilt: (),
            length: repacked_length(self.encoding, quilts),
            file_sizes: quilts.iter().flat_map(|quilt| quilt.file_sizes.iter().copied()).collect(),
        };
        let merge_key = (key.group.vault.clone(), term, key.audience);
        let max_units = self.budgets.max_units(&group.owner, self.price.unit_frost(term));
        // Of two quilts, one always becomes due when the other has at most half a term left.
        let extension = Extension { epochs: term / 2, term };
        if let Some(saved) =
            self.remainders.add_early(&merge_key, remainder.clone(), max_units, extension)
        {
            group.repack_saving_units = group.repack_saving_units.saturating_add(saved);
        } else {
            self.remainders.add(merge_key, remainder, max_units);
        }
    }

    /// Counts quilts whose files fit into one.
    fn add_quilts(&mut self, key: &RepackKey, quilts: &[Candidate<()>]) {
        let encoding = self.encoding;
        let Some(group) = self.groups.get_mut(&key.group) else { return };
        let saved = saved_units(encoding, quilts);
        if key.repacks && saved > 0 {
            group.add_blob(encoding, repacked_length(encoding, quilts));
            return;
        }
        group.repack_saving_units = group.repack_saving_units.saturating_add(saved);
        for quilt in quilts {
            group.add_blob(encoding, quilt.length);
        }
    }

    pub(super) fn finish(self) -> Census {
        Census { taken_at_ms: self.taken_at_ms, groups: self.groups.into_values().collect() }
    }

    fn health(&self, blob: &StoredBlob) -> Health {
        if blob.problem.retry_at_ms > 0 {
            Health::Stuck
        } else if !blob.problem.message.is_empty() {
            Health::Failing
        } else if blob.certified_at_ms.saturating_add(RECENT_MS) > self.taken_at_ms {
            Health::Recent
        } else {
            Health::Normal
        }
    }
}

fn new_group(key: &GroupKey, holder: &Holder, blob: &StoredBlob) -> Group {
    Group {
        key: key.clone(),
        vault_name: holder.vault_name.clone(),
        owner: holder.owner.clone(),
        files: 0,
        blobs: 0,
        bytes: 0,
        units: 0,
        largest_units: 0,
        repack_saving_units: 0,
        problem: blob.problem.message.clone(),
        plain: PlainFiles::default(),
    }
}
