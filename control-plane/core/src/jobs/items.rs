//! Items of a job that take longer than a pass.

use std::{collections::HashMap, hash::Hash};

use tokio::task::{AbortHandle, JoinSet};

use super::current;

/// At most one running task per item, so that a slow item delays no other. Dropping this aborts the tasks.
pub(crate) struct ItemTasks<K> {
    tasks: JoinSet<()>,
    running: HashMap<K, AbortHandle>,
}

impl<K> Default for ItemTasks<K> {
    fn default() -> Self {
        Self { tasks: JoinSet::new(), running: HashMap::new() }
    }
}

impl<K: Eq + Hash> ItemTasks<K> {
    /// Forgets the finished tasks. Call this before reading the due items, or one that finishes meanwhile would run twice.
    pub(crate) fn collect_finished(&mut self) {
        while self.tasks.try_join_next().is_some() {}
        self.running.retain(|_, task| !task.is_finished());
    }

    pub(crate) fn is_running(&self, item: &K) -> bool {
        self.running.contains_key(item)
    }

    /// Starts a task, whose failures count for the current job.
    pub(crate) fn start(&mut self, item: K, work: impl Future<Output = ()> + Send + 'static) {
        self.running.insert(item, self.tasks.spawn(current::inherit(work)));
    }
}
