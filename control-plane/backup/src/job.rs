//! The background job that writes backups. No request waits for it, so a failing destination blocks nothing.

mod verify;

use std::{sync::Arc, time::Duration};

use age::x25519::Recipient;
use anyhow::{Context as _, Result};
use futures_util::FutureExt as _;
use object_store::{ObjectStoreExt as _, PutPayload};
use tokio::{sync::Notify, task::spawn_blocking, time::timeout};
use wcdn_config::{BackupDestination, Config};
use wcdn_core::{
    jobs::{Job, Jobs, Next, RetryForever as _},
    master_key::MasterKey,
};
use wcdn_daemon::with_causes;
use wcdn_proto::{Backoff, Span};
use wcdn_store::{
    Store, StoreError,
    backups::{BackupState, KeyFingerprint},
    jobs::FencingToken,
    now_ms,
};

use self::verify::Findings;
use crate::{
    catalog,
    destination::{self, ChecksumDemand},
    keys::{MASTER_KEY, read_configured},
    repository::{CATALOG, Repository, SnapshotId},
    retention::{Retention, remove_partial_files},
    snapshot,
};

/// The pause after a snapshot, as a multiple of its duration, and its limit. It bounds the load from frequent deploys.
const PAUSE_FACTOR: u32 = 4;
const MAX_PAUSE: Duration = Duration::from_secs(600);

/// Time without a backup attempt after which no other control plane is assumed to have a destination.
const ABANDONED_AFTER_MS: u64 = 3_600_000;

/// The name of the job's lease.
const JOB: &str = "backup";

/// The longest time by which the last catalog segment delays a shutdown.
const LAST_SEGMENT_TIMEOUT: Duration = Duration::from_secs(2);

struct BackupJob {
    config: Config,
    destination: BackupDestination,
    store: Store,
    /// The keys that this control plane has loaded.
    keys: Vec<KeyFingerprint>,
    /// Signals the end of each catalog round, which may have requested a snapshot.
    round_ended: Notify,
    checksums: ChecksumDemand,
    findings: Findings,
}

/// The last attempt to delete old backups.
#[derive(Default)]
struct LastPrune {
    at_ms: u64,
    /// The job keeps failing with this until the next attempt.
    problem: Option<String>,
}

/// The result of a catalog round.
enum Round {
    Complete,
    /// Changes are not captured yet, so a snapshot would be followed by a gap in the catalog.
    NoRecoveryFile,
}

/// Adds the backup jobs if a destination is configured, and otherwise stops capturing changes for them.
#[wcdn_boxed::boxed]
pub async fn add_jobs(
    config: &Config,
    store: &Store,
    master_key: &MasterKey,
    jobs: &Jobs,
) -> Result<(), StoreError> {
    let mut keys =
        Vec::from_iter(read_configured(config).into_iter().flatten().map(|key| key.fingerprint()));
    // A wrong master key encrypts nothing, and has its own alert.
    keys.retain(|key| key.name != MASTER_KEY || master_key.check().is_ok());
    // This happens even without a destination, because the file has the keys of the first start.
    if let Some(initial) = &config.backup.initial_recipient
        && store.backup_state().await?.recipient.is_none()
    {
        store.record_recovery_file(initial, &keys).await?;
    }
    let Some(destination) = config.backup.location().cloned() else {
        jobs.add(Job::new("disable-backups", store.clone(), |store| disable(store).boxed()));
        return Ok(());
    };
    let job = Arc::new(BackupJob {
        config: config.clone(),
        destination,
        store: store.clone(),
        keys,
        round_ended: Notify::new(),
        checksums: ChecksumDemand::default(),
        findings: Findings::default(),
    });
    let interval = config.backup.catalog_interval.duration();
    let track_keys = Job::new("track-backup-keys", Arc::clone(&job), |it| it.track_keys().boxed());
    jobs.add(track_keys.every(3 * interval));
    jobs.add_singleton(JOB, move |fence, leased| {
        let catalog = Job::new("back-up-catalog", Arc::clone(&job), move |it| {
            it.write_catalog(fence).boxed()
        });
        leased.add(catalog.every(interval).retry(Backoff::new(interval, interval)));
        leased.add(verify::job(Arc::clone(&job), fence));
        let snapshots = Job::new(
            "back-up-database",
            (Arc::clone(&job), LastPrune::default()),
            move |(job, pruned)| job.write_snapshot(fence, pruned).boxed(),
        );
        leased.add(
            snapshots
                .delayed()
                .woken_by(|(job, _)| job.round_ended.notified().boxed())
                .pause_factor(PAUSE_FACTOR, MAX_PAUSE)
                // The end of the next catalog round starts the retry.
                .retry(Backoff::new(MAX_PAUSE, MAX_PAUSE))
                .without_time_limit(),
        );
    });
    Ok(())
}

/// Writes the remaining changes to the catalog during a shutdown. Call it after the background jobs have stopped.
#[wcdn_boxed::boxed]
pub async fn write_last_segment(config: &Config, store: &Store) {
    let Some(destination) = config.backup.location().cloned() else { return };
    let job = BackupJob {
        config: config.clone(),
        destination,
        store: store.clone(),
        keys: Vec::new(),
        round_ended: Notify::new(),
        checksums: ChecksumDemand::default(),
        findings: Findings::default(),
    };
    let problem = match timeout(LAST_SEGMENT_TIMEOUT, Box::pin(job.run_last_round())).await {
        Ok(Ok(())) => return,
        Ok(Err(error)) => describe(&error),
        Err(_) => format!("timed out after {LAST_SEGMENT_TIMEOUT:?}"),
    };
    tracing::warn!(
        problem,
        "cannot back up the last changes; they stay in the database for the next backup"
    );
}

async fn disable(store: &Store) -> Result<Next, StoreError> {
    let state = store.in_time(store.backup_state()).await?;
    if state.destination.is_none() {
        return Ok(Next::Done);
    }
    if store.is_shared() && now_ms().saturating_sub(state.attempted_at_ms) <= ABANDONED_AFTER_MS {
        return Ok(Next::After(Duration::from_secs(60)));
    }
    store.in_time(store.disable_backups()).await?;
    tracing::warn!(
        "backups have stopped, because backup.destination no longer names a directory or a bucket"
    );
    Ok(Next::Done)
}

impl BackupJob {
    /// Records that backups need this control plane's keys, which shows when the recovery file is outdated.
    async fn track_keys(&self) -> Result<(), StoreError> {
        let until_ms = now_ms().saturating_add(millis(self.config.backup.retention));
        self.store.in_time(self.store.record_needed_keys(&self.keys, until_ms)).await
    }

    async fn write_catalog(&self, fence: FencingToken) -> Result<(), String> {
        let result = match Box::pin(self.run_catalog_round(fence)).await {
            Ok(Round::NoRecoveryFile) => return Ok(()),
            Ok(Round::Complete) => Ok(()),
            Err(error) => Err(describe(&error)),
        };
        if let Err(problem) = &result {
            let record = || self.store.record_catalog_result(fence, Err(problem));
            self.store.retry_forever("record backup failure", record).await;
        }
        self.round_ended.notify_one();
        result
    }

    async fn run_last_round(&self) -> Result<()> {
        let store = &self.store;
        // During a rollout, the other control planes may already use a new destination.
        let state = self.state().await?;
        let is_current = state.destination == Some(self.destination.to_string());
        if !is_current || !store.in_time(store.has_catalog_changes()).await? {
            return Ok(());
        }
        let holder = self.config.gossip.node.to_string();
        // If another control plane has the lease, it writes the changes.
        let Some(fence) = store.take_job(JOB, &holder, LAST_SEGMENT_TIMEOUT).await? else {
            return Ok(());
        };
        Box::pin(self.run_catalog_round(fence)).await?;
        Ok(store.leave_job(fence).await?)
    }

    async fn run_catalog_round(&self, fence: FencingToken) -> Result<Round> {
        self.checksums.retry(|| Box::pin(self.try_catalog_round(fence))).await
    }

    async fn try_catalog_round(&self, fence: FencingToken) -> Result<Round> {
        let store = &self.store;
        // Read first, because `enable_backups` starts no capture for a recovery file that appears after it.
        let had_recovery_file = self.state().await?.recipient.is_some();
        store.enable_backups(fence, &self.destination.to_string()).await?;
        let state = self.state().await?;
        let Some(recipient) = state.recipient.as_ref().filter(|_| had_recovery_file) else {
            return Ok(Round::NoRecoveryFile);
        };
        let started_ms = now_ms();
        let has_failed = !state.catalog_problem.is_empty();
        // An empty segment proves that the destination works, and that nothing has changed.
        let needs_proof =
            has_failed || state.catalog_at_ms == 0 || self.is_interval_over(state.saved_segment);
        if needs_proof || store.in_time(store.has_catalog_changes()).await? {
            let id = store.start_segment(fence).await?;
            let repository = self.connect().await?;
            if has_failed {
                // The backlog of an outage is too large to read for every attempt.
                repository
                    .objects
                    .put(&repository.path(CATALOG, "probe"), PutPayload::new())
                    .await?;
            }
            let recipient = parse_recipient(recipient)?;
            let bytes = catalog::save(&self.config, store, id, &repository, &recipient).await?;
            self.findings.record_segment(id, bytes);
            store.finish_segment(fence, id).await?;
        }
        store.record_catalog_result(fence, Ok(started_ms)).await?;
        Ok(Round::Complete)
    }

    /// Takes a snapshot if one is due, and applies retention. PostgreSQL only needs the latter.
    async fn write_snapshot(
        &self,
        fence: FencingToken,
        pruned: &mut LastPrune,
    ) -> Result<(), String> {
        let Err(error) = Box::pin(self.run_snapshot_round(fence, pruned)).await else {
            return pruned.problem.clone().map_or(Ok(()), Err);
        };
        let problem = describe(&error);
        let record = || self.store.record_snapshot_problem(fence, &problem);
        self.store.retry_forever("record backup failure", record).await;
        Err(problem)
    }

    async fn run_snapshot_round(&self, fence: FencingToken, pruned: &mut LastPrune) -> Result<()> {
        let store = &self.store;
        let state = self.state().await?;
        let Some(recipient) = &state.recipient else { return Ok(()) };
        let is_due = !store.is_shared() && self.is_snapshot_due(&state).await?;
        // Nothing is deleted while new backups cannot be written.
        let may_prune = state.catalog_problem.is_empty() && self.is_interval_over(pruned.at_ms);
        if !is_due && !may_prune {
            return Ok(());
        }
        let repository = self.connect().await?;
        if is_due {
            let id = self.checksums.retry(|| Box::pin(self.save_snapshot(recipient))).await?;
            store.record_snapshot(fence, id.at_ms, id.epoch).await?;
            tracing::info!(
                lineage = repository.lineage,
                took_ms = now_ms().saturating_sub(id.at_ms),
                "a snapshot was stored and verified"
            );
        }
        pruned.at_ms = now_ms();
        let result = self.prune(&repository).await.context("cannot delete old backups");
        pruned.problem = result.as_ref().err().map(describe);
        result?;
        // Deleting old backups does not replace a lost object.
        if !is_due && verify::reports_damage(&self.state().await?) {
            return Ok(());
        }
        Ok(store.record_snapshot_problem(fence, "").await?)
    }

    async fn save_snapshot(&self, recipient: &str) -> Result<SnapshotId> {
        // A drill compares the recovery file with this record, which a new recovery file resets.
        self.track_keys().await?;
        let repository = self.connect().await?;
        let recipient = parse_recipient(recipient)?;
        snapshot::save(&self.config.store.path, &self.destination, &repository, &recipient).await
    }

    async fn is_snapshot_due(&self, state: &BackupState) -> Result<bool> {
        let is_restored =
            self.store.in_time(self.store.head()).await?.epoch != state.snapshot_epoch;
        let is_requested =
            state.snapshot_at_ms <= state.snapshot_requested_ms.max(state.enabled_at_ms);
        let is_damaged = self.findings.needs_snapshot(state);
        Ok(is_restored || is_requested || is_damaged || self.is_interval_over(state.snapshot_at_ms))
    }

    fn is_interval_over(&self, since_ms: u64) -> bool {
        // The clock may have been set back.
        now_ms().abs_diff(since_ms) >= millis(self.config.backup.snapshot_interval)
    }

    async fn prune(&self, repository: &Repository) -> Result<()> {
        let period_ms = millis(self.config.backup.retention);
        let retention =
            Retention { now_ms: now_ms(), period_ms, takes_snapshots: !self.store.is_shared() };
        retention.prune(repository).await?;
        if let BackupDestination::Directory(root) = &self.destination {
            let folder = root.join(&repository.lineage);
            spawn_blocking(move || remove_partial_files(&folder)).await??;
        }
        Ok(())
    }

    async fn state(&self) -> Result<BackupState> {
        Ok(self.store.in_time(self.store.backup_state()).await?)
    }

    async fn connect(&self) -> Result<Repository> {
        let credentials = self.config.backup.credentials_file.as_deref();
        Ok(Repository {
            objects: destination::connect(&self.destination, credentials, self.checksums.access())
                .await?,
            lineage: self.store.in_time(self.store.lineage_id()).await?,
        })
    }
}

fn parse_recipient(text: &str) -> Result<Recipient> {
    text.parse().ok().context(
        "backup.initial_recipient was not an age public key; run `recovery-file --replace`",
    )
}

/// Returns one bounded line. An S3 error includes the body of the response.
fn describe(error: &anyhow::Error) -> String {
    with_causes(&**error).replace(char::is_control, " ").chars().take(600).collect()
}

fn millis(span: Span) -> u64 {
    u64::try_from(span.duration().as_millis()).unwrap_or(u64::MAX)
}
