//! Events that interrupt a connection: its timer, revocations and shutdown.

use std::{
    future::Future,
    pin::Pin,
    sync::{
        Arc,
        atomic::{
            AtomicBool,
            Ordering::{Acquire, Relaxed, Release},
        },
    },
    task::{Context, Poll, Wake, Waker},
    time::Duration,
};

use futures_util::task::AtomicWaker;
use tokio::time::{Instant, Sleep, sleep};
use tokio_util::sync::{CancellationToken, WaitForCancellationFutureOwned};

/// An event that does not come from the client.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    /// The periodic timeout check is due.
    CheckTimeouts,
    /// The handler may have revoked a response.
    Revocation,
    /// The server is shutting down. Fires once.
    Shutdown,
}

/// Polls rarely ready futures only after they have been woken.
///
/// `select!` polls every branch whenever the task wakes, which is at least once per request. This gives the rare
/// branches their own waker, which sets a flag.
#[derive(Debug)]
pub(crate) struct WakeFilter {
    flag: Arc<Flag>,
    waker: Waker,
}

impl WakeFilter {
    pub(crate) fn new() -> Self {
        let flag = Arc::new(Flag { is_set: AtomicBool::new(true), task: AtomicWaker::new() });
        let waker = Waker::from(Arc::clone(&flag));
        Self { flag, waker }
    }

    /// Calls `poll` if its waker has fired or its last result was ready.
    #[inline]
    pub(crate) fn poll<T>(
        &self,
        cx: &Context<'_>,
        poll: impl FnOnce(&mut Context<'_>) -> Poll<T>,
    ) -> Poll<T> {
        // Register before reading the flag, so that no wakeup is lost.
        self.flag.task.register(cx.waker());
        if !self.flag.is_set.load(Relaxed) || !self.flag.is_set.swap(false, Acquire) {
            return Poll::Pending;
        }
        let polled = poll(&mut Context::from_waker(&self.waker));
        if polled.is_ready() {
            self.flag.is_set.store(true, Release);
        }
        polled
    }
}

/// The sources of a connection's signals.
#[derive(Debug)]
pub(crate) struct Signals {
    timer: Pin<Box<Sleep>>,
    revocation: Pin<Box<WaitForCancellationFutureOwned>>,
    shutdown: Option<Pin<Box<WaitForCancellationFutureOwned>>>,
    filter: WakeFilter,
}

#[derive(Debug)]
struct Flag {
    is_set: AtomicBool,
    task: AtomicWaker,
}

impl Wake for Flag {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        self.is_set.store(true, Release);
        self.task.wake();
    }
}

impl Signals {
    pub(crate) fn new(
        timer: Duration,
        revocation: CancellationToken,
        shutdown: CancellationToken,
    ) -> Self {
        Self {
            timer: Box::pin(sleep(timer)),
            revocation: Box::pin(revocation.cancelled_owned()),
            shutdown: Some(Box::pin(shutdown.cancelled_owned())),
            filter: WakeFilter::new(),
        }
    }

    /// Schedules the next timeout check.
    pub(crate) fn reset_timer(&mut self, at: Instant) {
        self.timer.as_mut().reset(at);
    }

    /// Sets the token that the next revocation cancels.
    pub(crate) fn set_revocation(&mut self, revocation: CancellationToken) {
        self.revocation = Box::pin(revocation.cancelled_owned());
    }

    /// Polls for the next signal. The caller must rearm the timer or the revocation after it fires.
    #[inline]
    pub(crate) fn poll(&mut self, cx: &Context<'_>) -> Poll<Signal> {
        let Self { timer, revocation, shutdown, filter } = self;
        filter.poll(cx, |cx| {
            if timer.as_mut().poll(cx).is_ready() {
                return Poll::Ready(Signal::CheckTimeouts);
            }
            if revocation.as_mut().poll(cx).is_ready() {
                return Poll::Ready(Signal::Revocation);
            }
            if shutdown.as_mut().is_some_and(|shutdown| shutdown.as_mut().poll(cx).is_ready()) {
                *shutdown = None;
                return Poll::Ready(Signal::Shutdown);
            }
            Poll::Pending
        })
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn each_signal_fires_once_per_arming() {
        let revocation = CancellationToken::new();
        let shutdown = CancellationToken::new();
        let second = Duration::from_secs(1);
        let mut signals = Signals::new(second, revocation.clone(), shutdown.clone());
        assert_eq!(poll_fn(|cx| signals.poll(cx)).await, Signal::CheckTimeouts);
        signals.reset_timer(Instant::now() + second);
        assert_eq!(poll_fn(|cx| signals.poll(cx)).await, Signal::CheckTimeouts);
        signals.reset_timer(Instant::now() + 10 * second);
        shutdown.cancel();
        revocation.cancel();
        assert_eq!(poll_fn(|cx| signals.poll(cx)).await, Signal::Revocation);
        let revocation = CancellationToken::new();
        signals.set_revocation(revocation.clone());
        assert_eq!(poll_fn(|cx| signals.poll(cx)).await, Signal::Shutdown);
        let revoking = async {
            tokio::time::sleep(second).await;
            revocation.cancel();
        };
        let (signal, ()) = tokio::join!(poll_fn(|cx| signals.poll(cx)), revoking);
        assert_eq!(signal, Signal::Revocation);
        signals.set_revocation(CancellationToken::new());
        assert_eq!(
            poll_fn(|cx| signals.poll(cx)).await,
            Signal::CheckTimeouts,
            "shutdown fires once"
        );
    }
}
