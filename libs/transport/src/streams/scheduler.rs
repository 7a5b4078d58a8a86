//! Decides which response of a multiplexed connection yields data next.
//!
//! A protocol library sends queued data without regard to priority, so the scheduler keeps that queue short. Bodies yield data in
//! *rounds*, each with a budget of bytes. The connection starts the next round when it has written everything that it can.
//!
//! Only a body that is being polled competes for a turn. One that waits for its source or for a flow-control window therefore holds
//! back no other. A body that waits for a turn has no queued data, so it does not count as stalled.
//!
//! The connection must therefore poll its bodies in its own task, and poll all that were woken before it starts a round.

#[cfg(test)]
mod tests;

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll, Waker},
};

use parking_lot::Mutex;

use super::{MAX_CHUNK, priority::Priority};

/// The smallest turn: the frame size that all clients accept (RFC 9113 §4.2).
pub(crate) const MIN_TURN: usize = 16 << 10;

/// Bytes after which an incremental response moves behind others of its urgency. Most images are smaller, and appear sooner
/// one after another than side by side.
const INCREMENTAL_SHARE: usize = 128 << 10;

/// One round in this many goes to the body that has waited longest, so that none starves.
const FAIR_ROUND_INTERVAL: u64 = 16;

/// The order in which the responses of one connection yield data.
#[derive(Debug)]
pub(crate) struct Scheduler {
    next_ticket: AtomicU64,
    round: Mutex<Round>,
}

/// A position among responses of the same urgency. Lower tickets go first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Ticket(u64);

/// The place of one response in a [`Scheduler`].
#[derive(Debug)]
pub(crate) struct Turns {
    scheduler: Arc<Scheduler>,
    priority: Priority,
    ticket: Ticket,
    bytes_on_ticket: usize,
    is_waiting: bool,
}

#[derive(Debug)]
struct Round {
    /// Number of rounds so far in which a body was waiting.
    contested: u64,
    /// Bytes that bodies may still yield.
    budget: usize,
    /// In order of arrival. The stream limit bounds its length.
    waiters: Vec<Waiter>,
    /// Whether a body has yielded data since the connection last wrote everything.
    has_unwritten: bool,
}

#[derive(Debug)]
struct Waiter {
    rank: Rank,
    remaining: usize,
    waker: Waker,
}

/// An urgency and a ticket. The lowest rank goes first, and no two responses have the same.
type Rank = (u8, Ticket);

impl Scheduler {
    /// Creates a scheduler whose first round has `budget` bytes.
    pub(crate) fn new(budget: usize) -> Self {
        let round = Round { contested: 0, budget, waiters: Vec::new(), has_unwritten: false };
        Self { next_ticket: AtomicU64::new(0), round: Mutex::new(round) }
    }

    /// Returns the next ticket. Take it when the request arrives, to respond in the order of requests.
    pub(crate) fn ticket(&self) -> Ticket {
        Ticket(self.next_ticket.fetch_add(1, Relaxed))
    }

    /// Records that the connection has written everything that it can.
    pub(crate) fn record_drained(&self) {
        self.round.lock().has_unwritten = false;
    }

    /// Starts a round. If a body has yielded data since [`Self::record_drained`], wakes the connection to write it first.
    pub(crate) fn start_round(&self, budget: usize, cx: &Context<'_>) {
        let mut round = self.round.lock();
        if round.has_unwritten {
            cx.waker().wake_by_ref();
            return;
        }
        round.budget = budget;
        round.grant_turns();
    }
}

impl Round {
    fn grant_turns(&mut self) {
        if self.waiters.is_empty() {
            return;
        }
        self.contested += 1;
        if self.contested.is_multiple_of(FAIR_ROUND_INTERVAL) {
            self.waiters.remove(0).waker.wake();
            return;
        }
        // Small responses share a round, and therefore a write.
        let mut granted = 0_usize;
        loop {
            let best = self.waiters.iter().enumerate().min_by_key(|(_, waiter)| waiter.rank);
            let Some((index, best)) = best else { return };
            let total = granted.saturating_add(best.remaining);
            if granted > 0 && total > self.budget {
                return;
            }
            granted = total;
            self.waiters.remove(index).waker.wake();
        }
    }
}

impl Turns {
    pub(crate) fn new(scheduler: Arc<Scheduler>, priority: Priority, ticket: Ticket) -> Self {
        Self { scheduler, priority, ticket, bytes_on_ticket: 0, is_waiting: false }
    }

    /// Waits for a turn, and returns how many of the body's `remaining` bytes it may yield. Call [`Self::end`] next.
    pub(crate) fn poll_begin(&mut self, cx: &Context<'_>, remaining: usize) -> Poll<usize> {
        let rank = self.rank();
        let mut round = self.scheduler.round.lock();
        if self.is_waiting {
            // A body leaves the list when it is granted a turn.
            if let Some(own) = round.waiters.iter_mut().find(|waiter| waiter.rank == rank) {
                own.waker.clone_from(cx.waker());
                return Poll::Pending;
            }
            self.is_waiting = false;
        } else if round.budget == 0 || round.waiters.iter().any(|waiter| waiter.rank < rank) {
            round.waiters.push(Waiter { rank, remaining, waker: cx.waker().clone() });
            self.is_waiting = true;
            return Poll::Pending;
        }
        let allowed = round.budget.clamp(MIN_TURN, MAX_CHUNK).min(remaining);
        round.budget = round.budget.saturating_sub(allowed);
        Poll::Ready(allowed)
    }

    /// Ends a turn in which the body yielded `used` of the `allowed` bytes.
    pub(crate) fn end(&mut self, allowed: usize, used: usize) {
        let mut round = self.scheduler.round.lock();
        round.budget += allowed.saturating_sub(used);
        round.has_unwritten |= used > 0;
        drop(round);
        self.bytes_on_ticket = self.bytes_on_ticket.saturating_add(used);
        if self.priority.is_incremental && self.bytes_on_ticket >= INCREMENTAL_SHARE {
            self.ticket = self.scheduler.ticket();
            self.bytes_on_ticket = 0;
        }
    }

    fn rank(&self) -> Rank {
        (self.priority.urgency, self.ticket)
    }
}

impl Drop for Turns {
    fn drop(&mut self) {
        if self.is_waiting {
            let rank = self.rank();
            self.scheduler.round.lock().waiters.retain(|waiter| waiter.rank != rank);
        }
    }
}
