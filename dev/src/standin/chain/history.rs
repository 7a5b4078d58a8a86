//! The current ledger, and the earlier ones that lagging replicas serve. Times are in Unix milliseconds.

use std::{collections::VecDeque, sync::Arc};

use super::ledger::Ledger;

#[derive(Debug)]
pub(super) struct History {
    /// Copied on write while a snapshot or `replaced` refers to it.
    current: Arc<Ledger>,
    /// Earlier ledgers, oldest first, each with the time at which it was replaced.
    replaced: VecDeque<(u64, Arc<Ledger>)>,
    /// How long a replaced ledger is kept. It is 0 until a replica lags, because each one is a full copy.
    retention_ms: u64,
    /// The earliest time for which the ledger is known.
    start_ms: u64,
}

impl History {
    pub(super) fn new(first: Ledger) -> Self {
        Self { current: Arc::new(first), replaced: VecDeque::new(), retention_ms: 0, start_ms: 0 }
    }

    pub(super) fn keep_for(&mut self, retention_ms: u64) {
        self.retention_ms = self.retention_ms.max(retention_ms);
    }

    /// Returns the earliest known time that is not before `time_ms`, and the ledger at that time.
    pub(super) fn at(&self, time_ms: u64) -> (u64, Arc<Ledger>) {
        let time_ms = time_ms.max(self.start_ms);
        let earlier = self.replaced.iter().find(|(replaced_ms, _)| time_ms < *replaced_ms);
        (time_ms, Arc::clone(earlier.map_or(&self.current, |(_, ledger)| ledger)))
    }

    /// Starts a transaction, and returns the ledger for it to modify.
    pub(super) fn begin_transaction(&mut self, now_ms: u64) -> &mut Ledger {
        self.replaced.push_back((now_ms, Arc::clone(&self.current)));
        while let Some(&(replaced_ms, _)) = self.replaced.front()
            && replaced_ms.saturating_add(self.retention_ms) <= now_ms
        {
            self.start_ms = replaced_ms;
            self.replaced.pop_front();
        }
        let ledger = Arc::make_mut(&mut self.current);
        ledger.transactions += 1;
        ledger
    }
}
