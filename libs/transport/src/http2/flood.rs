//! Rate limit for HTTP/2 control frames.
//!
//! `h2` limits CONTINUATION frames, empty DATA frames, header lists, refused streams and streams that are reset
//! before they are accepted. It does not limit PING, SETTINGS or other resets, which cost the client almost
//! nothing. Every frame other than a request or body data is therefore charged to a budget.

use std::{
    io,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::Instant,
};
use wcdn_daemon::gcra::{Rate, Spent};

use crate::{progress::Progress, protocol::PREFACE};

/// Sustained rate of control frames. Browsers and proxies stay far below it.
const PER_SECOND: u32 = 50;

/// Allows a browser to cancel all its requests several times in a row.
const BURST: u32 = 500;

/// Response bytes that earn one free WINDOW_UPDATE or PING. Clients send both while they download.
const BYTES_PER_CREDIT: u64 = 64;

/// A frame header (RFC 9113 §4.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Frame {
    kind: u8,
    length: u32,
    flags: u8,
}

impl Frame {
    /// Returns whether the next frame must continue this header block (RFC 9113 §6.10).
    #[inline]
    fn is_continued(self) -> bool {
        matches!(self.kind, HEADERS | CONTINUATION) && self.flags & END_HEADERS == 0
    }
}

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const PING: u8 = 6;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;

const END_HEADERS: u8 = 0x4;

/// Finds frame headers in arbitrarily fragmented input.
#[derive(Debug)]
struct Scanner {
    head: [u8; 9],
    filled: usize,
    /// Bytes of the preface or of a payload still to come.
    skip: usize,
    /// Whether the previous frame left its header block open.
    is_continued: bool,
    /// Sequence number of the latest frame. The frames of one header block share a number.
    number: u64,
}

impl Scanner {
    fn new() -> Self {
        Self { head: [0; 9], filled: 0, skip: PREFACE.len(), is_continued: false, number: 1 }
    }

    /// Returns the sequence number of the incomplete frame or header block, or 0.
    #[inline]
    fn partial_frame(&self) -> u64 {
        let is_between = self.filled == 0 && self.skip == 0 && !self.is_continued;
        if is_between { 0 } else { self.number }
    }

    fn scan(&mut self, mut bytes: &[u8], mut found: impl FnMut(Frame)) {
        loop {
            let skipped = self.skip.min(bytes.len());
            self.skip -= skipped;
            bytes = bytes.get(skipped..).unwrap_or_default();
            let taken = (self.head.len() - self.filled).min(bytes.len());
            if taken == 0 {
                return;
            }
            if self.filled == 0 && !self.is_continued {
                self.number += 1;
            }
            let (head, rest) = bytes.split_at(taken);
            self.head[self.filled..self.filled + taken].copy_from_slice(head);
            self.filled += taken;
            bytes = rest;
            if self.filled < self.head.len() {
                return;
            }
            let [a, b, c, kind, flags, ..] = self.head;
            let length = u32::from_be_bytes([0, a, b, c]);
            self.filled = 0;
            self.skip = usize::try_from(length).unwrap_or(usize::MAX);
            let frame = Frame { kind, length, flags };
            self.is_continued = frame.is_continued();
            found(frame);
        }
    }
}

/// The result of charging a frame to the budget.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Verdict {
    Allow,
    /// The budget is exhausted: send GOAWAY.
    Flooding,
    /// The client has continued to flood.
    Disconnect,
}

/// The control frame budget of one connection.
#[derive(Debug, Default)]
struct FrameBudget {
    spent: Spent,
    /// Free frames used, out of those earned by response bytes.
    credits_used: u64,
    /// Frames received over the budget.
    excess: u32,
}

impl FrameBudget {
    /// Charges a frame. `written` is the number of bytes sent to the client so far.
    fn record(&mut self, frame: Frame, written: u64, now: impl FnOnce() -> u64) -> Verdict {
        match frame.kind {
            HEADERS => return Verdict::Allow,
            DATA if frame.length > 0 => return Verdict::Allow,
            WINDOW_UPDATE | PING if self.credits_used < written / BYTES_PER_CREDIT => {
                self.credits_used += 1;
                return Verdict::Allow;
            }
            _ => {}
        }
        let rate = Rate::new(PER_SECOND, BURST).expect("the rate is not 0");
        if self.spent.take(rate, now()).is_ok() {
            return Verdict::Allow;
        }
        self.excess += 1;
        if self.excess < BURST { Verdict::Flooding } else { Verdict::Disconnect }
    }
}

/// A stream that records floods and incomplete frames in a [`Progress`]. Reads fail if a flood continues.
#[derive(Debug)]
pub(crate) struct FloodGuard<S> {
    stream: S,
    scanner: Scanner,
    budget: FrameBudget,
    progress: Arc<Progress>,
    since: Instant,
}

impl<S> FloodGuard<S> {
    pub(crate) fn new(stream: S, progress: Arc<Progress>) -> Self {
        let scanner = Scanner::new();
        let budget = FrameBudget::default();
        Self { stream, scanner, budget, progress, since: Instant::now() }
    }

    fn record(&mut self, bytes: &[u8]) -> io::Result<()> {
        let Self { scanner, budget, progress, since, .. } = self;
        let written = progress.written();
        let mut worst = Verdict::Allow;
        let now = || u64::try_from(since.elapsed().as_nanos()).unwrap_or(u64::MAX);
        scanner.scan(bytes, |frame| match budget.record(frame, written, now) {
            Verdict::Allow => {}
            other => worst = other,
        });
        progress.set_partial_frame(scanner.partial_frame());
        match worst {
            Verdict::Allow => Ok(()),
            Verdict::Flooding => {
                progress.set_flooding();
                Ok(())
            }
            Verdict::Disconnect => {
                progress.set_flooding();
                Err(io::Error::other("the client is flooding the connection with HTTP/2 frames"))
            }
        }
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for FloodGuard<S> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        ready!(Pin::new(&mut self.stream).poll_read(cx, buffer))?;
        Poll::Ready(self.record(buffer.filled().get(before..).unwrap_or_default()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for FloodGuard<S> {
    wcdn_daemon::write_through!(stream);
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn frame(kind: u8, length: u32) -> Frame {
        Frame { kind, length, flags: END_HEADERS }
    }

    proptest! {
        #[test]
        fn frames_are_found_wherever_the_bytes_are_cut(
            frames in prop::collection::vec((any::<u8>(), 0u32..300), 0..20),
            cuts in prop::collection::vec(1usize..40, 1..10),
        ) {
            let mut bytes = PREFACE.to_vec();
            for (kind, length) in &frames {
                bytes.extend_from_slice(&length.to_be_bytes()[1..]);
                bytes.extend_from_slice(&[*kind, 0, 0, 0, 0, 1]);
                bytes.extend(std::iter::repeat_n(7, usize::try_from(*length).unwrap()));
            }
            let mut scanner = Scanner::new();
            let mut found = Vec::new();
            let mut rest = &bytes[..];
            for cut in cuts.iter().cycle().take(bytes.len()) {
                let (now, later) = rest.split_at((*cut).min(rest.len()));
                scanner.scan(now, |frame| found.push((frame.kind, frame.length)));
                rest = later;
            }
            prop_assert_eq!(found, frames);
        }

        #[test]
        fn arbitrary_input_does_not_panic(bytes in prop::collection::vec(any::<u8>(), 0..2_000)) {
            Scanner::new().scan(&bytes, |_| {});
        }
    }

    #[test]
    fn frame_or_header_block_is_in_progress_from_first_to_last_byte() {
        let mut scanner = Scanner::new();
        let mut after = |bytes: &[u8]| {
            scanner.scan(bytes, |_| {});
            scanner.partial_frame()
        };
        assert_eq!((after(&PREFACE[..5]), after(&PREFACE[5..])), (1, 0));
        let head = |kind, flags| [0, 0, 2, kind, flags, 0, 0, 0, 1];
        let settings = head(4, 0);
        let open = head(HEADERS, 0);
        let end = head(CONTINUATION, END_HEADERS);
        assert_eq!((after(&settings[..1]), after(&settings[1..]), after(b"xy")), (2, 2, 0));
        assert_eq!((after(&open), after(b"xy"), after(&end), after(b"x")), (3, 3, 3, 3));
        assert_eq!((after(b"y"), after(&settings[..4])), (0, 4));
    }

    #[test]
    fn requests_and_bodies_are_free() {
        let mut budget = FrameBudget::default();
        for _ in 0..100_000 {
            assert_eq!(budget.record(frame(HEADERS, 50), 0, || 0), Verdict::Allow);
            assert_eq!(budget.record(frame(DATA, 1), 0, || 0), Verdict::Allow);
        }
    }

    #[test]
    fn reset_flood_gets_goaway_and_then_a_disconnect() {
        let mut budget = FrameBudget::default();
        let mut reset = || budget.record(frame(3, 4), u64::MAX, || 0);
        assert!((0..BURST).all(|_| reset() == Verdict::Allow));
        assert!((1..BURST).all(|_| reset() == Verdict::Flooding));
        assert_eq!(reset(), Verdict::Disconnect);
    }

    #[test]
    fn window_updates_are_not_a_flood_while_data_is_sent() {
        let mut budget = FrameBudget::default();
        for n in 1..100_000 {
            let verdict = budget.record(frame(WINDOW_UPDATE, 4), n * 1_000, || 0);
            assert_eq!(verdict, Verdict::Allow);
        }
    }
}
