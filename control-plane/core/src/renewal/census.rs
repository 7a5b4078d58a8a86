//! The census: all stored blobs, summed into groups that renew alike.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use wcdn_store::publishing::expiry::{Cohort, Holder, StoredBlob};
use wcdn_walrus::Encoding;

use crate::price::storage_units;

/// A summary of the blobs that hold current files.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Census {
    /// When the scan began, in Unix milliseconds.
    pub taken_at_ms: u64,
    /// The groups, the most urgent cohort first.
    pub groups: Vec<Group>,
}

/// The blobs of one vault that renew alike.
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
    /// The renewal problem of one of the blobs; empty if they have none.
    pub problem: String,
}

/// What the blobs of a group have in common.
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
    /// Failed for a reason that is specific to the blob, so no budget is kept for it.
    Stuck,
}

/// Builds a census blob by blob.
pub(super) struct CensusBuilder {
    encoding: Encoding,
    taken_at_ms: u64,
    groups: BTreeMap<GroupKey, Group>,
}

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

    /// Returns the IDs of the vaults that have files whose renewal failed, or that expired although the vault renews.
    pub fn vaults_with_problems(&self) -> BTreeSet<&str> {
        let groups = self.groups.iter().filter(|it| it.is_failing() || it.is_recovering());
        groups.map(|group| group.key.vault.as_str()).collect()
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
}

impl CensusBuilder {
    pub(super) fn new(encoding: Encoding, taken_at_ms: u64) -> Self {
        Self { encoding, taken_at_ms, groups: BTreeMap::new() }
    }

    pub(super) fn add(&mut self, cohort: Cohort, blob: &StoredBlob) {
        let bytes = blob.length.bytes(self.encoding.columns());
        let units = storage_units(self.encoding, bytes);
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
            group.blobs += 1;
            group.bytes = group.bytes.saturating_add(bytes);
            group.units = group.units.saturating_add(units);
            group.largest_units = group.largest_units.max(units);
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
        problem: blob.problem.message.clone(),
    }
}
