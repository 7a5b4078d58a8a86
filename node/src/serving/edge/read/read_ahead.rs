//! Read-ahead for a response that is served slice by slice.

use std::{collections::VecDeque, ops::RangeInclusive};

use crate::{
    cache::fill::{Fills, Joined},
    clients::{Account, ReadAheadShare},
    entry::budget::Reservation,
};

/// The slices that a response has joined before it needs them.
///
/// The window starts at the size that hides the origins' latency. It doubles whenever the viewer has to wait for a
/// slice, and shrinks while slices arrive early. A download therefore uses all origins, and a player only what it plays.
#[derive(Debug, Default)]
pub(super) struct ReadAhead {
    slices: VecDeque<(u32, Joined, Option<Memory>)>,
    /// Number of slices to keep ahead of the current one.
    window: u64,
}

/// A slice's memory, counted for the client and for the edge.
type Memory = (ReadAheadShare, Reservation);

impl ReadAhead {
    /// Takes slice `n` if it was joined and its fill has not failed, and adapts the window.
    pub(super) fn take(&mut self, n: u32) -> Option<Joined> {
        self.slices.retain(|(number, ..)| *number >= n);
        let (_, joined, _) = self.slices.pop_front_if(|(number, ..)| *number == n)?;
        let has_succeeded = match &joined {
            Joined::Hit(_) => Some(true),
            Joined::Reader { reader, .. } => reader.has_succeeded(),
        };
        self.window = match has_succeeded {
            None => self.window.saturating_mul(2),
            Some(true) => self.window.saturating_sub(1),
            Some(false) => return None,
        };
        Some(joined)
    }

    /// Puts back the slice that the response starts with.
    pub(super) fn push_front(&mut self, n: u32, joined: Joined) {
        self.slices.push_front((n, joined, None));
    }

    /// Joins the slices in `numbers` that the window covers. `join` returns `None` for a slice that needs no fill or
    /// cannot get one now. `is_cold` is whether the current slice is a miss.
    ///
    /// Read-ahead stops when memory is short. Slices after the first also need the client's share and spare miss budget.
    pub(super) fn extend(
        &mut self,
        (fills, account): (&Fills, &Account),
        (numbers, slice_bytes): (RangeInclusive<u32>, u64),
        is_cold: bool,
        join: impl Fn(u32) -> Option<Joined>,
    ) {
        let (first, last) = numbers.into_inner();
        self.slices.retain(|(number, ..)| (first..=last).contains(number));
        if self.slices.front().is_some_and(|(number, ..)| *number != first) {
            self.slices.clear();
        }
        let is_miss = |(_, joined, _): &(u32, Joined, _)| matches!(joined, Joined::Reader { .. });
        for n in (first..=last).skip(self.slices.len()) {
            let held = self.slices.len() as u64;
            let mut memory = None;
            if held > 0 {
                if !is_cold && !self.slices.iter().any(is_miss) {
                    break;
                }
                let (min, max) = fills.pool().read_ahead_bytes().into_inner();
                let min = min.div_ceil(slice_bytes);
                self.window = self.window.min(max / slice_bytes).max(min);
                memory = (held < self.window)
                    .then(|| fills.reserve_read_ahead(account, slice_bytes))
                    .flatten();
                if memory.is_none() {
                    break;
                }
            }
            // A response that is served from memory skips the cost of this check.
            if (is_cold || held > 0) && !fills.has_spare_memory(slice_bytes) {
                break;
            }
            let Some(joined) = join(n) else { break };
            self.slices.push_back((n, joined, memory));
        }
    }
}
