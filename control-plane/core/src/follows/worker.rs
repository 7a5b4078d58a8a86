//! Runs one follow for a limited time, and reports its status.

use std::{sync::Arc, time::Duration};

use tokio::time::Instant;
use wcdn_proto::Scope;
use wcdn_store::{
    follows::model::{Follow, MAX_OBJECTS},
    now_ms,
    vaults::model::Vault,
};

use super::{Context, FollowError, NO_FULL_NODE, batch::Batch, reader::AddressReader};
use crate::{auth::Caller, jobs::record_item, refusal::Refusal};

/// Time after which a worker with a backlog gives way to others.
const TIME_SLICE: Duration = Duration::from_secs(15);

/// Minimum interval between polls during a backlog, which needs the same calls.
const BUSY_POLL_INTERVAL: Duration = Duration::from_secs(15);

/// Interval at which an unchanged status is saved.
const STATUS_INTERVAL: Duration = Duration::from_secs(60);

/// Number of failures in a row after which reading starts again, in case the full node rejects a cursor.
const FAILURES_BEFORE_RESTART: u32 = 20;

/// The state of one follow between its runs.
pub(super) struct Worker {
    /// The name of the follow in the job's status.
    label: String,
    revision: u64,
    reader: AddressReader,
    has_backlog: bool,
    failures: u32,
    /// `None` before the first run.
    due_at: Option<Instant>,
    saved: Option<(Status, Instant)>,
}

#[derive(PartialEq, Eq)]
struct Status {
    is_synced: bool,
    problem: String,
}

impl Worker {
    pub(super) fn new(follow: &Follow) -> Self {
        Self {
            label: format!("vault {:?}", follow.vault_name),
            revision: follow.revision,
            reader: AddressReader::default(),
            has_backlog: false,
            failures: 0,
            due_at: None,
            saved: None,
        }
    }

    /// Returns the time of the next run, or `None` if the follow is new or has changed.
    pub(super) fn due_at(&self, follow: &Follow) -> Option<Instant> {
        self.due_at.filter(|_| follow.revision == self.revision)
    }

    /// Works until the vault is in step, a step fails, or the time slice ends.
    pub(super) async fn run(
        &mut self,
        context: &Context,
        follow: &Follow,
        poll_interval: Duration,
    ) {
        if follow.revision != self.revision {
            self.clear_failure();
            *self = Self::new(follow);
        }
        let started = context.clock.now();
        let mut result = loop {
            let result = Box::pin(self.step(context, follow, poll_interval)).await;
            if result.is_err() || !self.has_backlog || context.clock.now() >= started + TIME_SLICE {
                break result;
            }
        };
        let pause = if result.is_ok() && self.has_backlog { Duration::ZERO } else { poll_interval };
        self.due_at = Some(context.clock.now() + pause);
        self.failures = if result.is_ok() { 0 } else { self.failures.saturating_add(1) };
        if self.failures == FAILURES_BEFORE_RESTART {
            self.reader = AddressReader::default();
        }
        if result.is_ok() && self.reader.is_full {
            result = Err(FollowError::Blocked(format!(
                "the address has more than {MAX_OBJECTS} blob objects, so new ones are ignored; \
                 burn or transfer some, and run `wcdn vaults follow` with the address again"
            )));
        }
        if !matches!(result, Err(FollowError::Outdated)) {
            Box::pin(self.report(context, follow, result)).await;
        }
    }

    /// Removes the follow's failure from the job's status.
    pub(super) fn clear_failure(&self) {
        record_item(&self.label, Ok::<(), FollowError>(()));
    }

    async fn step(
        &mut self,
        context: &Context,
        follow: &Follow,
        poll_interval: Duration,
    ) -> Result<(), FollowError> {
        let blocked = |problem: &str| FollowError::Blocked(problem.to_owned());
        let chain = context.importer.chain().ok_or_else(|| blocked(NO_FULL_NODE))?;
        let epoch = context.committees.confirmed_epoch();
        let epoch = epoch.ok_or_else(|| blocked("the current Walrus epoch is not known yet"))?;
        let (caller, vault) = Box::pin(authorize(context, follow)).await?;
        let interval =
            if self.has_backlog { poll_interval.max(BUSY_POLL_INTERVAL) } else { poll_interval };
        Box::pin(self.reader.read(context, chain, follow, interval)).await?;
        let checkpoint = self.reader.checkpoint;
        let batch = Batch { context, chain, follow, caller, vault, epoch, checkpoint };
        let has_more_due = Box::pin(batch.process()).await?;
        self.has_backlog = has_more_due || self.reader.has_backlog();
        Ok(())
    }

    /// Saves the status for the vault's owner, and reports a failure to operators.
    async fn report(
        &mut self,
        context: &Context,
        follow: &Follow,
        result: Result<(), FollowError>,
    ) {
        // The other errors name the operator's servers.
        let problem = match &result {
            Ok(()) => "",
            Err(FollowError::Blocked(problem)) => problem.as_str(),
            Err(FollowError::Chain(_)) => "cannot read from Sui; an operator can run `wcdn status`",
            Err(_) => "the database is failing; an operator can run `wcdn status`",
        };
        let is_synced = result.is_ok() && !self.has_backlog;
        let status = Status { is_synced, problem: problem.to_owned() };
        let now = context.clock.now();
        let is_saved = self
            .saved
            .as_ref()
            .is_some_and(|(saved, at)| *saved == status && now < *at + STATUS_INTERVAL);
        let mut saving = Ok(());
        if !is_saved {
            let store = &context.store;
            saving = store.record_follow_status(context.fence, follow, is_synced, problem).await;
            self.saved = saving.is_ok().then_some((status, now));
        }
        // A tenant could otherwise keep the operator's alert firing, for example by revoking its own key.
        let result = match result {
            Err(FollowError::Blocked(_)) if !follow.owner.is_empty() => Ok(()),
            result => result,
        };
        record_item(&self.label, result.and(saving.map_err(FollowError::from)));
    }
}

/// Returns the follow's API key as a caller, and its vault. Following does only what that key could still do itself.
async fn authorize(context: &Context, follow: &Follow) -> Result<(Caller, Vault), FollowError> {
    let store = &context.store;
    let vault = store.in_time(store.vault(follow.vault.as_str())).await?;
    let vault = vault.ok_or(FollowError::Outdated)?;
    let lost_access = || {
        FollowError::Blocked(format!(
            "the API key {:?} is revoked or expired, or may no longer write to the vault; run \
             `wcdn vaults follow` with the address and another key",
            follow.key_name
        ))
    };
    let key = store.in_time(store.key(&follow.key_id)).await?;
    let key = key.filter(|key| !key.has_ended(now_ms())).ok_or_else(lost_access)?;
    let caller = Caller {
        key: Arc::new(key),
        address: None,
        request_id: String::new(),
        budget: None,
        deadline: None,
        grant: None,
    };
    let is_owner = caller.is_owner(store, &vault).await;
    let is_owner = is_owner.map_err(|refusal: Refusal| FollowError::Blocked(refusal.message()))?;
    if !is_owner || caller.needs(Scope::FilesWrite).is_err() {
        return Err(lost_access());
    }
    Ok((caller, vault))
}
