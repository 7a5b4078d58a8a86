//! A flag that is set once and can be awaited.

use tokio::sync::SetOnce;

/// A one-way flag. Unlike a cancellation token, it needs no allocation, and no lock to read or drop it.
#[derive(Debug, Default)]
pub(crate) struct Latch(SetOnce<()>);

/// A guard that sets a latch when it is dropped.
pub(crate) struct SetOnDrop<'a>(pub(crate) &'a Latch);

impl Latch {
    /// Sets the flag and wakes all waiters.
    pub(crate) fn set(&self) {
        let _was_set = self.0.set(()).is_err();
    }

    pub(crate) fn is_set(&self) -> bool {
        self.0.initialized()
    }

    /// Waits until the flag is set.
    pub(crate) async fn wait(&self) {
        self.0.wait().await;
    }

    /// Runs `work` until it completes or the flag is set. If the flag is already set, `work` does not start.
    pub(crate) async fn run_until_set<F: Future + Unpin>(&self, work: F) -> Option<F::Output> {
        if self.is_set() {
            return None;
        }
        tokio::select! {
            biased;
            output = work => Some(output),
            () = self.wait() => None,
        }
    }
}

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.set();
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use super::*;

    #[tokio::test]
    async fn setting_the_latch_stops_running_work_and_prevents_new_work() {
        let latch = Latch::default();
        assert_eq!(latch.run_until_set(ready(1)).await, Some(1));
        let set = async { drop(SetOnDrop(&latch)) };
        let (output, ()) = tokio::join!(biased; latch.run_until_set(pending::<u8>()), set);
        assert_eq!(output, None);
        assert_eq!(latch.run_until_set(ready(1)).await, None);
    }
}
