//! Timeouts of a multiplexed connection.
//!
//! A client that grants no flow-control window never fills the socket, so stalls are detected from each stream's queue.
//! Streams share the bandwidth, so the minimum rate applies to their sum. A single stream is stalled if it sends nothing
//! while the connection sends enough for every stream to have had a turn.

use std::{collections::HashMap, sync::atomic::Ordering::Relaxed};

use tokio::time::Instant;

use super::{MAX_CHUNK, Streams};
use crate::{
    limits::Limits,
    progress::Progress,
    timeouts::{Action, SendRate},
};

/// The timeout state of a multiplexed connection.
#[derive(Debug)]
pub(crate) struct StreamTimeouts {
    started: u64,
    /// When the connection became idle.
    since: Instant,
    /// The partly received frame, and when it was first seen.
    frame: (u64, Instant),
    send_rate: SendRate,
    backlogs: HashMap<u64, Backlog>,
    /// When the graceful close started.
    closing: Option<Instant>,
}

/// A snapshot of a stream with queued data, from when it was first seen or last made progress.
#[derive(Debug, Clone, Copy)]
struct Backlog {
    since: Instant,
    bytes: u64,
    consumed: u64,
    /// Bytes sent on the whole connection at that time.
    written: u64,
}

/// How long active streams may continue beside a stalled one, in multiples of the send timeout.
const GRACE_FACTOR: u32 = 3;

/// Bytes that a stream must send per round: the frame size that all clients accept (RFC 9113 §4.2).
const MIN_PROGRESS: u64 = 16 << 10;

impl StreamTimeouts {
    pub(crate) fn new(now: Instant) -> Self {
        let send_rate = SendRate::default();
        let backlogs = HashMap::new();
        Self { started: 0, since: now, frame: (0, now), send_rate, backlogs, closing: None }
    }

    /// Checks the idle, frame and send timeouts.
    pub(crate) fn check<T>(
        &mut self,
        progress: &Progress,
        streams: &Streams<T>,
        limits: &Limits,
        now: Instant,
    ) -> Action {
        let started = streams.started.load(Relaxed);
        let open = streams.open();
        if open > 0 || started != self.started {
            self.started = started;
            self.since = now;
        }
        if self.has_frame_timed_out(progress, limits, now) {
            return Action::Reset;
        }
        let stalled = self.count_stalled(progress, streams, limits, now);
        let is_slow = self.is_slow(progress, limits, now);
        match progress.is_write_blocked() {
            true if is_slow => return Action::Reset,
            true if open == 0 => return Action::Continue,
            false if open == 0 => return self.check_idle(limits, now),
            _ => {}
        }
        // If the connection is slow although the socket is writable, every waiting stream lacks a window.
        let stalled = if is_slow { self.backlogs.len() } else { stalled };
        let send_timeout = limits.send_timeout;
        match self.closing {
            None if stalled == 0 => Action::Continue,
            None => {
                self.closing = Some(now);
                Action::Close
            }
            Some(closing_since) if stalled == open && now - closing_since >= send_timeout => {
                Action::Reset
            }
            Some(closing_since)
                if stalled > 0 && now - closing_since >= GRACE_FACTOR * send_timeout =>
            {
                Action::Reset
            }
            Some(_) => Action::Continue,
        }
    }

    fn check_idle(&mut self, limits: &Limits, now: Instant) -> Action {
        if now - self.since < limits.idle_timeout {
            return Action::Continue;
        }
        let closing_since = *self.closing.get_or_insert(now);
        if now - closing_since >= limits.head_timeout { Action::Reset } else { Action::Close }
    }

    /// Returns whether a frame or header block has been incomplete for too long. Time with a full socket does not
    /// count, because nothing is read then.
    fn has_frame_timed_out(&mut self, progress: &Progress, limits: &Limits, now: Instant) -> bool {
        let frame = progress.partial_frame();
        if frame == 0 || progress.is_write_blocked() || frame != self.frame.0 {
            self.frame = (frame, now);
        }
        now - self.frame.1 >= limits.head_timeout && frame != 0
    }

    /// Returns whether all streams together are below the minimum send rate.
    fn is_slow(&mut self, progress: &Progress, limits: &Limits, now: Instant) -> bool {
        if self.backlogs.is_empty() && !progress.is_write_blocked() {
            self.send_rate = SendRate::default();
        }
        (progress.is_write_blocked() || !self.backlogs.is_empty())
            && self.send_rate.check(progress, limits, now) == Action::Reset
    }

    /// Counts the streams that have queued data and made no progress in a full round.
    fn count_stalled<T>(
        &mut self,
        progress: &Progress,
        streams: &Streams<T>,
        limits: &Limits,
        now: Instant,
    ) -> usize {
        let before = std::mem::take(&mut self.backlogs);
        let written = progress.written();
        let open = streams.open.lock();
        let full_round = (MAX_CHUNK as u64).saturating_mul(open.responses.len() as u64);
        let mut stalled = 0;
        for (number, state) in &open.responses {
            let consumed = state.consumed.load(Relaxed);
            let bytes = state.queued.load(Relaxed).saturating_sub(consumed);
            if bytes == 0 {
                continue;
            }
            let current = Backlog { since: now, bytes, consumed, written };
            let baseline = before.get(number).copied().unwrap_or(current);
            let had_its_turn = now - baseline.since >= limits.send_timeout
                && written - baseline.written >= full_round;
            let has_progressed = consumed - baseline.consumed >= baseline.bytes.min(MIN_PROGRESS);
            stalled += usize::from(had_its_turn && !has_progressed);
            self.backlogs
                .insert(*number, if had_its_turn && has_progressed { current } else { baseline });
        }
        stalled
    }
}
