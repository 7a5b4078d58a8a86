//! Whether readers take what they asked for: a response that is not taken ends its connection.
//!
//! A body is told that it is wanted when the connection has room for more of it, and nothing else is told to
//! it. So each notes, for its connection, since when a part that it gave waits for the next to be wanted:
//!
//! ```text
//! wanted ── gives a part ──▶ waits ── wanted ──▶ …          waits too long: the connection is cut
//! ```
//!
//! Pings say that somebody is there, not that anything is read. A body that has nothing to give yet waits for
//! nobody.

use std::{
    collections::HashMap,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
    time::Duration,
};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// Bytes that are given at once: so much of a body is out of sight.
const PART: usize = 16 << 10;

/// The bodies of one connection. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct StallTimer {
    patience: Duration,
    waiting: Arc<Mutex<Waiting>>,
}

#[derive(Debug, Default)]
struct Waiting {
    next: u64,
    /// Since when, by body.
    since: HashMap<u64, Instant>,
}

/// A body that is given in parts, and notes how they are taken.
#[derive(Debug)]
pub(crate) struct TimedBody {
    body: Body,
    /// What is to be given next.
    rest: Bytes,
    /// Whether a part was given: then the end is told by itself, once that part was taken.
    has_given: bool,
    id: u64,
    timer: StallTimer,
}

impl StallTimer {
    pub(super) fn new(patience: Duration) -> Self {
        Self { patience, waiting: Arc::default() }
    }

    /// Watches a body.
    pub(crate) fn watch(&self, body: Body) -> TimedBody {
        let mut waiting = self.waiting.lock();
        waiting.next += 1;
        TimedBody {
            body,
            rest: Bytes::new(),
            has_given: false,
            id: waiting.next,
            timer: self.clone(),
        }
    }

    /// Ends once a part has not been taken for too long.
    ///
    /// # Cancel safety
    /// It keeps nothing.
    pub(crate) async fn stalled(&self) {
        loop {
            let oldest = self.waiting.lock().since.values().min().copied();
            let now = Instant::now();
            let until = oldest.unwrap_or(now) + self.patience;
            if until <= now {
                return;
            }
            sleep_until(until).await;
        }
    }
}

impl TimedBody {
    fn is_wanted(&self) {
        self.timer.waiting.lock().since.remove(&self.id);
    }

    fn gives(&self) {
        self.timer.waiting.lock().since.insert(self.id, Instant::now());
    }
}

impl Drop for TimedBody {
    fn drop(&mut self) {
        self.is_wanted();
    }
}

impl HttpBody for TimedBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        self.is_wanted();
        if self.rest.is_empty() {
            match ready!(Pin::new(&mut self.body).poll_frame(cx)) {
                Some(Ok(frame)) => match frame.into_data() {
                    Ok(data) => self.rest = data,
                    Err(other) => return Poll::Ready(Some(Ok(other))),
                },
                end => return Poll::Ready(end),
            }
        }
        self.gives();
        self.has_given = true;
        let most = self.rest.len().min(PART);
        Poll::Ready(Some(Ok(Frame::data(self.rest.split_to(most)))))
    }

    fn is_end_stream(&self) -> bool {
        !self.has_given && self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        let rest = self.rest.len() as u64;
        let mut hint = self.body.size_hint();
        if let Some(upper) = hint.upper() {
            hint.set_upper(upper.saturating_add(rest));
        }
        hint.set_lower(hint.lower().saturating_add(rest));
        hint
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::{FutureExt as _, poll, stream};
    use http_body_util::BodyExt as _;
    use tokio::time::advance;

    use super::*;

    const PATIENCE: Duration = Duration::from_secs(30);

    #[tokio::test(start_paused = true)]
    async fn body_that_the_client_stops_reading_triggers_the_stall_timeout() {
        let timer = StallTimer::new(PATIENCE);
        let mut body = timer.watch(Body::from(vec![7; 3 * PART]));
        let mut stalled = pin!(timer.stalled());
        assert!(poll!(stalled.as_mut()).is_pending());
        advance(10 * PATIENCE).await;
        assert!(poll!(stalled.as_mut()).is_pending(), "nothing was asked of it");
        for _ in 0..2 {
            let part = body.frame().await.unwrap().unwrap().into_data().unwrap();
            assert_eq!(part.len(), PART);
            advance(PATIENCE - Duration::from_secs(1)).await;
            assert!(poll!(stalled.as_mut()).is_pending(), "it was taken in time");
        }
        advance(Duration::from_secs(1)).await;
        assert!(poll!(stalled.as_mut()).is_ready());
    }

    #[tokio::test(start_paused = true)]
    async fn pending_or_dropped_body_never_triggers_the_stall_timeout() {
        let timer = StallTimer::new(PATIENCE);
        let mut quiet =
            timer.watch(Body::from_stream(stream::pending::<Result<Bytes, axum::Error>>()));
        let mut gone = timer.watch(Body::from("all"));
        assert!(quiet.frame().now_or_never().is_none());
        assert!(gone.frame().now_or_never().is_some());
        drop(gone);
        let mut stalled = pin!(timer.stalled());
        for _ in 0..3 {
            assert!(poll!(stalled.as_mut()).is_pending());
            advance(PATIENCE).await;
        }
    }

    #[tokio::test]
    async fn watched_body_keeps_its_bytes_and_size_hint() {
        let whole: Vec<u8> = (0..=255).cycle().take(3 * PART + 5).collect();
        let body = StallTimer::new(PATIENCE).watch(Body::from(whole.clone()));
        assert_eq!(body.size_hint().exact(), Some(whole.len() as u64));
        assert_eq!(body.collect().await.unwrap().to_bytes(), whole);
        assert!(StallTimer::new(PATIENCE).watch(Body::empty()).is_end_stream());
    }
}
