//! Items of a job that take longer than a pass.

use std::{collections::HashSet, hash::Hash, panic::resume_unwind};

use tokio::task::JoinSet;

use super::current;

/// At most one running task per item, so that a slow item delays no other. Dropping this aborts the tasks.
pub(crate) struct ItemTasks<K, T = ()> {
    tasks: JoinSet<(K, T)>,
    running: HashSet<K>,
}

impl<K, T> Default for ItemTasks<K, T> {
    fn default() -> Self {
        Self { tasks: JoinSet::new(), running: HashSet::new() }
    }
}

impl<K: Clone + Eq + Hash + Send + 'static, T: Send + 'static> ItemTasks<K, T> {
    /// Returns the results of the finished tasks. Call this before reading the due items, or one that finishes meanwhile would
    /// run twice.
    pub(crate) fn collect_finished(&mut self) -> Vec<(K, T)> {
        let mut results = Vec::new();
        while let Some(finished) = self.tasks.try_join_next() {
            match finished {
                Ok((item, result)) => {
                    self.running.remove(&item);
                    results.push((item, result));
                }
                Err(error) if error.is_panic() => resume_unwind(error.into_panic()),
                // Only the runtime's shutdown cancels a task.
                Err(_) => {}
            }
        }
        results
    }

    pub(crate) fn is_running(&self, item: &K) -> bool {
        self.running.contains(item)
    }

    /// Starts a task, whose failures count for the current job.
    pub(crate) fn start(&mut self, item: K, work: impl Future<Output = T> + Send + 'static) {
        self.running.insert(item.clone());
        self.tasks.spawn(current::inherit(async move { (item, work.await) }));
    }
}
