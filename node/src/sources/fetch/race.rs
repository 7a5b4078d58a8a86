//! The one loop that fails over and hedges: it runs attempts side by side until one of them decides the result.

use std::{
    future::{pending, poll_fn},
    pin::Pin,
    task::{Context, Poll},
};

use futures_util::{FutureExt as _, future::BoxFuture};

/// The rules of one [`race`]: when the next attempt starts, and what a result means.
pub(crate) trait Contest {
    type Attempt: Future + Unpin;
    type Output;

    /// Waits until another attempt is due, and creates it. An error ends the race with that output.
    ///
    /// If `running` is zero, nothing else can end the race, so this must not wait forever.
    ///
    /// # Cancel safety
    /// Must be cancel safe. The race calls it anew whenever an attempt finishes.
    async fn next_attempt(&mut self, running: usize) -> Result<Self::Attempt, Self::Output>;

    /// Records a finished attempt, and returns the output if that ends the race. `others` are still running.
    fn judge(
        &mut self,
        attempt: Self::Attempt,
        result: <Self::Attempt as Future>::Output,
        others: &[Self::Attempt],
    ) -> Option<Self::Output>;
}

/// Runs a contest. `running` holds the attempts in flight, oldest first, and afterwards those that lost.
///
/// # Cancel safety
/// Cancel safe: unfinished attempts stay in `running`.
pub(crate) async fn race<C: Contest>(contest: &mut C, running: &mut Vec<C::Attempt>) -> C::Output {
    loop {
        let count = running.len();
        tokio::select! {
            // A result that is ready makes another attempt unnecessary.
            biased;
            (attempt, result) = take_finished(running) => {
                if let Some(output) = contest.judge(attempt, result, running) {
                    return output;
                }
            }
            next = contest.next_attempt(count) => match next {
                Ok(attempt) => running.push(attempt),
                Err(output) => return output,
            },
        }
    }
}

/// Waits for the oldest attempt that is ready, and removes it. There are only a few, so polling all is cheapest.
async fn take_finished<A: Future + Unpin>(running: &mut Vec<A>) -> (A, A::Output) {
    poll_fn(|context| {
        for index in 0..running.len() {
            if let Poll::Ready(result) = running[index].poll_unpin(context) {
                return Poll::Ready((running.remove(index), result));
            }
        }
        Poll::Pending
    })
    .await
}

/// One of the two attempts of [`with_backup`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Primary,
    Backup,
}

/// Runs `primary`, and also `backup` once `is_due` returns true.
///
/// While both run, `accept` gets each result, and returns it to end the race. A result is final if no other attempt is
/// running.
pub(crate) async fn with_backup<'a, T: 'a>(
    primary: BoxFuture<'a, T>,
    is_due: BoxFuture<'a, bool>,
    backup: BoxFuture<'a, T>,
    accept: impl FnMut(Role, T) -> Option<T>,
) -> (Role, T) {
    let mut running = vec![RoleAttempt { role: Role::Primary, future: primary }];
    race(&mut Backup { waiting: Some((is_due, backup)), accept }, &mut running).await
}

struct RoleAttempt<'a, T> {
    role: Role,
    future: BoxFuture<'a, T>,
}

impl<T> Future for RoleAttempt<'_, T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        self.future.poll_unpin(context)
    }
}

struct Backup<'a, T, F> {
    /// The condition and the backup, until the condition has resolved.
    waiting: Option<(BoxFuture<'a, bool>, BoxFuture<'a, T>)>,
    accept: F,
}

impl<'a, T, F: FnMut(Role, T) -> Option<T>> Contest for Backup<'a, T, F> {
    type Attempt = RoleAttempt<'a, T>;
    type Output = (Role, T);

    async fn next_attempt(&mut self, _: usize) -> Result<Self::Attempt, Self::Output> {
        if let Some((is_due, _)) = &mut self.waiting {
            let is_due = is_due.await;
            if let Some((_, future)) = self.waiting.take().filter(|_| is_due) {
                return Ok(RoleAttempt { role: Role::Backup, future });
            }
        }
        pending().await
    }

    fn judge(
        &mut self,
        attempt: Self::Attempt,
        result: T,
        others: &[Self::Attempt],
    ) -> Option<Self::Output> {
        let role = attempt.role;
        let result = if others.is_empty() { result } else { (self.accept)(role, result)? };
        Some((role, result))
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::time::{Instant, sleep};

    use super::{
        BoxFuture,
        Role::{Backup, Primary},
        with_backup,
    };

    fn after<T: Send + 'static>(seconds: u64, value: T) -> BoxFuture<'static, T> {
        Box::pin(async move {
            sleep(Duration::from_secs(seconds)).await;
            value
        })
    }

    #[tokio::test(start_paused = true)]
    async fn a_backup_starts_when_it_is_due_and_a_failure_waits_for_the_other_attempt() {
        // The backup is due after 3 s, and takes 2 s. `true` is a success.
        for (primary, is_allowed, backup, expected, seconds) in [
            ((2, true), true, true, (Primary, true), 2),
            ((2, false), true, true, (Primary, false), 2),
            ((4, true), true, true, (Primary, true), 4),
            ((4, false), true, true, (Backup, true), 5),
            ((4, false), true, false, (Backup, false), 5),
            ((9, true), true, true, (Backup, true), 5),
            ((9, true), true, false, (Primary, true), 9),
            ((9, true), false, true, (Primary, true), 9),
        ] {
            let start = Instant::now();
            let accept = |_, is_success: bool| is_success.then_some(true);
            let first = after(primary.0, primary.1);
            let result = with_backup(first, after(3, is_allowed), after(2, backup), accept).await;
            assert_eq!((result, start.elapsed().as_secs()), (expected, seconds), "{primary:?}");
        }
    }
}
