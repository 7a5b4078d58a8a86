//! The state of one renewal round, which decides what is still worth a download. Performs no I/O.

use std::collections::BTreeSet;

/// The results of a round's attempts so far.
#[derive(Debug)]
pub(super) struct Progress<T> {
    /// Whether the last request to the publishers succeeded.
    is_proven: bool,
    has_failed: bool,
    /// Publisher failures since the last success, and the message of the latest.
    failures: u32,
    last_problem: String,
    /// Whether the wallets' balance still counts. A purchase that it ruled out shows that `storing.wallets` is incomplete.
    trusts_balance: bool,
    /// Whether the deployment's budget is used up. Smaller blobs then wait too, or they would starve a large one.
    is_budget_spent: bool,
    spent_owners: BTreeSet<String>,
    /// The held-back blob that was tried longest ago, with the time of that attempt.
    probe: Option<(u64, T)>,
}

/// Publisher failures in a row after which the other blobs are held back.
const MAX_FAILURES: u32 = 2;

impl<T> Progress<T> {
    pub(super) fn new() -> Self {
        Self {
            is_proven: false,
            has_failed: false,
            failures: 0,
            last_problem: String::new(),
            trusts_balance: true,
            is_budget_spent: false,
            spent_owners: BTreeSet::new(),
            probe: None,
        }
    }

    /// Checks whether renewals may run concurrently. Until one succeeds, each further download may be wasted.
    pub(super) fn is_proven(&self) -> bool {
        self.is_proven
    }

    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    pub(super) fn trusts_balance(&self) -> bool {
        self.trusts_balance
    }

    /// Returns the publishers' error, if they have failed so often that blobs are held back.
    pub(super) fn outage(&self) -> Option<String> {
        (self.failures >= MAX_FAILURES).then(|| self.last_problem.clone())
    }

    pub(super) fn is_budget_spent_for(&self, owner: &str) -> bool {
        self.is_budget_spent || self.spent_owners.contains(owner)
    }

    /// Records that the budget of `owner`, or else of the deployment, is used up.
    pub(super) fn record_spent_budget(&mut self, owner: Option<&str>) {
        self.is_budget_spent |= owner.is_none();
        self.spent_owners.extend(owner.map(str::to_owned));
    }

    pub(super) fn record_success(&mut self) {
        self.is_proven = true;
        self.failures = 0;
    }

    /// Records a failure that says nothing about the publishers.
    pub(super) fn record_blob_failure(&mut self) {
        self.has_failed = true;
    }

    pub(super) fn record_publisher_failure(&mut self, problem: &str) {
        self.is_proven = false;
        self.has_failed = true;
        self.failures += 1;
        problem.clone_into(&mut self.last_problem);
    }

    /// Offers a held-back blob as the probe. The first blobs may fail for reasons of their own, and must not block the rest forever.
    pub(super) fn offer_probe(&mut self, failed_at_ms: u64, blob: impl FnOnce() -> T) {
        if self.probe.as_ref().is_none_or(|(oldest_ms, _)| failed_at_ms < *oldest_ms) {
            self.probe = Some((failed_at_ms, blob()));
        }
    }

    /// Takes the probe, and lifts whatever held it back.
    pub(super) fn take_probe(&mut self) -> Option<T> {
        let (_, blob) = self.probe.take()?;
        self.is_proven = false;
        self.failures = 0;
        self.trusts_balance = false;
        Some(blob)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeated_failures_hold_blobs_back_except_for_the_one_tried_longest_ago() {
        let mut progress = Progress::new();
        progress.record_publisher_failure("first");
        progress.record_success();
        progress.record_publisher_failure("second");
        assert_eq!(progress.outage(), None);
        progress.record_publisher_failure("third");
        assert_eq!(progress.outage().as_deref(), Some("third"));

        for (failed_at_ms, name) in [(9, "recent"), (0, "untried"), (0, "later")] {
            progress.offer_probe(failed_at_ms, || name);
        }
        assert_eq!(progress.take_probe(), Some("untried"));
        assert_eq!((progress.outage(), progress.take_probe()), (None, None));
    }
}
