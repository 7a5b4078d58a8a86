//! Group commit: the writes that arrive while a vault's transaction is running share its next one.

use std::collections::{BTreeSet, HashMap, VecDeque, hash_map::Entry};

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio_util::task::TaskTracker;

use super::{Put, Source, WriteResult, write_objects};
use crate::{
    Store, StoreError, Tx,
    db::transaction::retry_deadlocks,
    files::{FileRefused, model::NewVersion},
    s3::model::{ObjectRefused, ObjectWrite, WrittenObject},
    vaults,
    vaults::model::VaultId,
};

/// Maximum number of writes in one transaction.
const MAX_GROUP_SIZE: usize = 128;

/// The waiting writes of each vault. A vault has an entry exactly as long as a task is committing its writes.
///
/// Every caller waits for its result, so the number of open requests bounds the queue, and draining them drains it.
#[derive(Debug, Default)]
pub(crate) struct PutQueue {
    waiting: Mutex<HashMap<VaultId, VecDeque<QueuedPut>>>,
    tasks: TaskTracker,
}

#[derive(Debug)]
struct QueuedPut {
    put: Put,
    result: oneshot::Sender<Result<WriteResult, StoreError>>,
}

impl PutQueue {
    /// Queues a write. Returns true if the caller must start the vault's task.
    fn push(&self, put: QueuedPut) -> bool {
        let mut waiting = self.waiting.lock();
        let entry = waiting.entry(put.put.new.vault.clone());
        let is_idle = matches!(entry, Entry::Vacant(_));
        entry.or_default().push_back(put);
        is_idle
    }

    /// Takes the next writes, at most one for each name. If there are none, the vault's task must end.
    fn take_group(&self, vault: &VaultId) -> Option<Vec<QueuedPut>> {
        let mut waiting = self.waiting.lock();
        let queue = waiting.get_mut(vault)?;
        let (mut group, mut names) = (Vec::new(), BTreeSet::new());
        for queued in std::mem::take(queue).into_iter().filter(|it| !it.result.is_closed()) {
            if group.len() < MAX_GROUP_SIZE && names.insert(queued.put.new.name.clone()) {
                group.push(queued);
            } else {
                queue.push_back(queued);
            }
        }
        if group.is_empty() {
            waiting.remove(vault);
            return None;
        }
        Some(group)
    }
}

impl Store {
    /// Writes an object if its conditions hold, and prunes the versions that it supersedes.
    ///
    /// # Cancel safety
    /// After a `StoreError` or a cancellation the write may still commit, so its spool entry must be left to the sweep.
    pub async fn put_object(
        &self,
        new: NewVersion,
        write: ObjectWrite,
    ) -> Result<Result<WrittenObject, ObjectRefused>, StoreError> {
        let result = self.put(Put { new, write: Some(write), source: Source::Spool }).await?;
        Ok(result.map(|(_, written)| written))
    }

    /// Queues a write for the vault's next transaction, and waits for its result.
    pub(crate) async fn put(&self, put: Put) -> Result<WriteResult, StoreError> {
        let (vault, (sender, result)) = (put.new.vault.clone(), oneshot::channel());
        if self.puts.push(QueuedPut { put, result: sender }) {
            // In a task of its own, so that a client that disconnects cannot abort the writes of others.
            self.puts.tasks.spawn(self.clone().commit_queued_puts(vault));
        }
        result.await.unwrap_or_else(|_| Err(group_error("the transaction was interrupted")))
    }

    async fn commit_queued_puts(self, vault: VaultId) {
        while let Some(group) = self.puts.take_group(&vault) {
            for queued in Box::pin(self.commit_group(&vault, group)).await {
                if !queued.result.is_closed() {
                    Box::pin(self.commit_group(&vault, vec![queued])).await;
                }
            }
        }
    }

    /// Commits writes together and sends their results. If the transaction failed for a reason that may concern only one of several
    /// writes, returns them all to be tried one by one.
    async fn commit_group(&self, vault: &VaultId, group: Vec<QueuedPut>) -> Vec<QueuedPut> {
        let puts: Vec<&Put> = group.iter().map(|queued| &queued.put).collect();
        let prepared = self.in_time(retry_deadlocks(|| self.prepare_group(vault, &puts))).await;
        let is_shared = group.len() > 1;
        let results = match prepared {
            // A failed commit is never retried: it may have succeeded, and a condition would then fail against its own write.
            Ok(Ok((tx, results))) => {
                self.in_time(async { Ok(tx.commit().await?) }).await.map(|()| results)
            }
            Ok(Err(FileRefused::KeyQuotaExceeded { .. } | FileRefused::Superseded))
            | Err(StoreError::Database(sqlx::Error::Database(_)) | StoreError::Damaged { .. })
                if is_shared =>
            {
                return group;
            }
            Ok(Err(refused)) => {
                Ok(group.iter().map(|_| Err(ObjectRefused::File(refused.clone()))).collect())
            }
            Err(error) => Err(error),
        };
        let results: Vec<Result<WriteResult, StoreError>> = match results {
            Ok(results) => results.into_iter().map(Ok).collect(),
            Err(error) => {
                let others: Vec<_> =
                    group.iter().skip(1).map(|_| Err(copy_error(&error))).collect();
                std::iter::once(Err(error)).chain(others).collect()
            }
        };
        for (queued, result) in group.into_iter().zip(results) {
            // The caller may have gone.
            drop(queued.result.send(result));
        }
        Vec::new()
    }

    /// Runs a group's transaction up to its commit.
    async fn prepare_group(
        &self,
        vault: &VaultId,
        puts: &[&Put],
    ) -> Result<Result<(Tx, Vec<WriteResult>), FileRefused>, StoreError> {
        let mut tx = self.write().await?;
        let Some(vault) = vaults::load_and_lock(&mut tx, vault).await? else {
            return Ok(Err(FileRefused::NoVault));
        };
        Ok(write_objects(&mut tx, &vault, puts).await?.map(|results| (tx, results)))
    }
}

/// Repeats an error for another write of the same group. `StoreError` cannot be cloned.
fn copy_error(error: &StoreError) -> StoreError {
    match error {
        StoreError::Overdue => StoreError::Overdue,
        StoreError::Database(sqlx::Error::PoolTimedOut) => sqlx::Error::PoolTimedOut.into(),
        StoreError::Database(cause) => group_error(&cause.to_string()),
        other => group_error(&other.to_string()),
    }
}

fn group_error(cause: &str) -> StoreError {
    sqlx::Error::Io(std::io::Error::other(cause)).into()
}
