//! The health of automatic backups, for alerts, metrics, `wcdn doctor` and the status API.
//!
//! It is computed from the times that the backup job has recorded, so a job that hangs becomes overdue on every replica.

mod keys;
pub mod metrics;

use std::time::Duration;

use wcdn_config::Backup;
use wcdn_proto::pb::admin::v1::BackupStatus;
use wcdn_store::{
    Store, StoreError,
    backups::{BackupState, KeyFingerprint},
    now_ms,
};

pub(crate) use self::keys::KeysNotBackedUp;

/// Time beyond two intervals before a backup is overdue. It allows for a large segment, or for a slow snapshot and the pause after it.
const CATALOG_ALLOWANCE: Duration = Duration::from_secs(5 * 60);
const SNAPSHOT_ALLOWANCE: Duration = Duration::from_secs(30 * 60);

/// The next step for an operator who has not made a choice about backups.
pub(crate) const CHOOSE_BACKUPS: &str = "Set backup.destination to a directory or an S3 bucket, restart the control \
    plane, and run `wcdn-control-plane recovery-file FILE`. If you back up the database and the master key by your own \
    means, or want no backups, set it to \"none\".";

/// Compares the recorded progress of backups with the configuration.
#[derive(Debug, Clone)]
pub struct BackupMonitor {
    config: Backup,
    started_at_ms: u64,
}

/// The state of backups at one moment. The default means that they are off.
#[derive(Debug, Default)]
pub(crate) struct BackupHealth {
    pub(crate) destination: Option<String>,
    /// Whether backups are off because the operator chose so.
    pub(crate) is_declined: bool,
    pub(crate) recovery_file: Option<RecoveryFileProblem>,
    /// `None` without a destination or a recovery file.
    catalog: Option<Progress>,
    /// Also `None` with PostgreSQL.
    snapshot: Option<Progress>,
    /// The errors of the last attempts.
    errors: Vec<String>,
}

#[derive(Debug)]
pub(crate) enum RecoveryFileProblem {
    Missing,
    /// The file lacks these keys.
    Outdated(Vec<KeyFingerprint>),
}

/// The progress of the catalog or of snapshots.
#[derive(Debug)]
struct Progress {
    /// 0 before the first backup.
    saved_at_ms: u64,
    /// Time since then, or since backups were enabled.
    age: Duration,
    max_age: Duration,
}

impl BackupMonitor {
    pub fn new(config: &Backup) -> Self {
        Self { config: config.clone(), started_at_ms: now_ms() }
    }

    pub(crate) async fn read(&self, store: &Store) -> Result<BackupHealth, StoreError> {
        let state = store.in_time(store.backup_state()).await?;
        let missing_keys = store.in_time(store.keys_missing_from_recovery_file()).await?;
        Ok(self.evaluate(state, missing_keys, store.is_shared(), now_ms()))
    }

    fn evaluate(
        &self,
        state: BackupState,
        missing_keys: Vec<KeyFingerprint>,
        is_postgres: bool,
        now_ms: u64,
    ) -> BackupHealth {
        let config = &self.config;
        // With PostgreSQL, another replica may be the one that has a destination.
        let destination = config.location().map(ToString::to_string);
        let destination = destination.or(state.destination.filter(|_| is_postgres));
        if destination.is_none() {
            return BackupHealth { is_declined: config.is_declined(), ..BackupHealth::default() };
        }
        if state.recipient.is_none() && config.initial_recipient.is_none() {
            let recovery_file = Some(RecoveryFileProblem::Missing);
            return BackupHealth { destination, recovery_file, ..BackupHealth::default() };
        }
        let progress = |saved_at_ms: u64, interval: Duration, allowance: Duration| {
            let since_ms = [saved_at_ms, state.enabled_at_ms].into_iter().find(|ms| *ms > 0);
            let age_ms = now_ms.saturating_sub(since_ms.unwrap_or(self.started_at_ms));
            let max_age = interval.saturating_mul(2).saturating_add(allowance);
            Progress { saved_at_ms, age: Duration::from_millis(age_ms), max_age }
        };
        let catalog =
            progress(state.catalog_at_ms, config.catalog_interval.duration(), CATALOG_ALLOWANCE);
        let snapshot =
            progress(state.snapshot_at_ms, config.snapshot_interval.duration(), SNAPSHOT_ALLOWANCE);
        let mut errors = vec![state.catalog_problem, state.snapshot_problem];
        errors.retain(|error| !error.is_empty());
        errors.dedup();
        let is_outdated = !missing_keys.is_empty();
        BackupHealth {
            destination,
            is_declined: false,
            recovery_file: is_outdated.then_some(RecoveryFileProblem::Outdated(missing_keys)),
            catalog: Some(catalog),
            snapshot: (!is_postgres).then_some(snapshot),
            errors,
        }
    }
}

impl BackupHealth {
    /// Returns whether the operator has neither set a destination nor declined backups.
    pub(crate) fn lacks_choice(&self) -> bool {
        self.destination.is_none() && !self.is_declined
    }

    pub(crate) fn is_overdue(&self) -> bool {
        self.parts().any(|(_, progress)| progress.is_overdue())
    }

    pub(crate) fn is_failing(&self) -> bool {
        !self.errors.is_empty()
    }

    /// Returns whether the first backup is still incomplete.
    pub(crate) fn is_pending(&self) -> bool {
        self.parts().any(|(_, progress)| progress.saved_at_ms == 0)
    }

    /// Returns one line with the ages and all problems.
    pub(crate) fn summary(&self) -> String {
        if self.is_declined {
            return "off, because backup.destination is \"none\"".to_owned();
        }
        if self.destination.is_none() {
            return "off, because backup.destination is not set".to_owned();
        }
        let mut facts =
            Vec::from_iter(self.recovery_file.iter().map(RecoveryFileProblem::describe));
        facts.extend(self.parts().map(|(name, progress)| progress.describe(name)));
        facts.extend(self.errors.iter().map(|error| format!("last error: {error}")));
        facts.join("; ")
    }

    pub(crate) fn to_wire(&self) -> BackupStatus {
        let state = if self.destination.is_none() {
            "off"
        } else if self.recovery_file.is_some() || self.is_overdue() || self.is_failing() {
            "failing"
        } else if self.is_pending() {
            "pending"
        } else {
            "ok"
        };
        BackupStatus {
            state: state.to_owned(),
            summary: self.summary(),
            catalog_at_ms: self.catalog.as_ref().map_or(0, |it| it.saved_at_ms),
            snapshot_at_ms: self.snapshot.as_ref().map_or(0, |it| it.saved_at_ms),
        }
    }

    fn parts(&self) -> impl Iterator<Item = (&'static str, &Progress)> {
        let parts = [("catalog", &self.catalog), ("snapshot", &self.snapshot)];
        parts.into_iter().filter_map(|(name, progress)| Some((name, progress.as_ref()?)))
    }
}

impl RecoveryFileProblem {
    pub(crate) fn describe(&self) -> String {
        match self {
            Self::Missing => "nothing is backed up, because there is no recovery file".to_owned(),
            Self::Outdated(keys) => {
                let keys =
                    Vec::from_iter(keys.iter().map(|key| format!("{} (ID {})", key.name, key.id)));
                format!("the recovery file is outdated, and lacks {}", keys.join(", "))
            }
        }
    }
}

impl Progress {
    fn is_overdue(&self) -> bool {
        self.age > self.max_age
    }

    fn describe(&self, name: &str) -> String {
        let age = format_age(self.age);
        let suffix = if self.is_overdue() { " (overdue)" } else { "" };
        match self.saved_at_ms {
            0 => format!("no {name} yet after {age}{suffix}"),
            _ => format!("{name} {age} old{suffix}"),
        }
    }
}

pub(crate) fn format_age(age: Duration) -> String {
    match age.as_secs() {
        seconds @ ..120 => format!("{seconds} s"),
        seconds @ 120..7_200 => format!("{} min", seconds / 60),
        seconds @ 7_200..172_800 => format!("{} h", seconds / 3_600),
        seconds => format!("{} days", seconds / 86_400),
    }
}

#[cfg(test)]
mod tests;
