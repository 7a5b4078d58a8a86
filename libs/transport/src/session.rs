//! Supervises an established connection of any protocol: timeouts, floods, revocations and shutdown.

use std::{
    error::Error,
    future::{Future, poll_fn},
    pin::{Pin, pin},
    sync::Arc,
    task::Poll,
};

use tokio::time::Instant;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use crate::{
    handler::{ConnectionInfo, Event, Handler as _, Server},
    limits::Limits,
    log_target::CONNECTION,
    progress::Progress,
    signals::{Signal, Signals},
    socket::SocketControl,
    streams::Streams,
    timeouts::{Action, Timeouts},
};

/// The protocol-independent state of an admitted connection.
pub(crate) struct Session<'a, S: Server> {
    pub(crate) server: &'a S,
    pub(crate) client: S::Client,
    pub(crate) info: ConnectionInfo,
    /// The limits when the connection opened.
    pub(crate) limits: Limits,
    pub(crate) progress: Arc<Progress>,
    pub(crate) requests: &'a TaskTracker,
    pub(crate) shutdown: &'a CancellationToken,
    pub(crate) socket: &'a SocketControl,
}

impl<S: Server> Session<'_, S> {
    /// Creates the connection's request handler.
    pub(crate) fn handler(&self, streams: Option<Arc<Streams<S::Tag>>>) -> S::Handler {
        self.server.handler(&self.client, &self.info, streams)
    }

    /// Runs `serving`, and returns whether it finished without an error or a reset.
    ///
    /// `close` starts the protocol's graceful close, and `check` evaluates its timeouts.
    pub(crate) async fn supervise<C: Future<Output = Result<(), E>>, E: Error + 'static>(
        &self,
        handler: &S::Handler,
        serving: C,
        close: impl Fn(Pin<&mut C>),
        mut check: impl FnMut(&Limits, Instant) -> Action,
    ) -> bool {
        let mut serving = pin!(serving);
        let interval = Timeouts::interval(&self.server.limits());
        // A child token has its own lock, so connections do not contend when they poll it.
        let shutdown = self.shutdown.child_token();
        let mut signals = Signals::new(interval, handler.next_revocation(), shutdown);
        let mut flood_recorded = false;
        loop {
            let signal = tokio::select! {
                biased;
                result = serving.as_mut() => {
                    if let Err(error) = &result {
                        self.handle_error(handler, error);
                    }
                    if !flood_recorded && self.progress.is_flooding() {
                        handler.record(Event::Flood);
                    }
                    return result.is_ok();
                }
                signal = poll_fn(|cx| signals.poll(cx)) => signal,
                () = poll_fn(|_| self.poll_flood()), if !flood_recorded => {
                    flood_recorded = true;
                    handler.record(Event::Flood);
                    close(serving.as_mut());
                    continue;
                }
            };
            match signal {
                Signal::CheckTimeouts => {
                    let limits = self.server.limits();
                    let now = Instant::now();
                    signals.reset_timer(now + Timeouts::interval(&limits));
                    match check(&limits, now) {
                        Action::Continue => {}
                        Action::Close => close(serving.as_mut()),
                        Action::Reset => {
                            tracing::debug!(target: CONNECTION, peer = %self.info.peer, "closing a stalled connection");
                            break;
                        }
                    }
                }
                Signal::Revocation => {
                    signals.set_revocation(handler.next_revocation());
                    if let Some(responses) = handler.abort_revoked() {
                        handler.record(Event::Revoked { responses });
                        break;
                    }
                }
                Signal::Shutdown => close(serving.as_mut()),
            }
        }
        self.socket.reset_on_drop();
        false
    }

    fn handle_error(&self, handler: &S::Handler, error: &(dyn Error + 'static)) {
        tracing::debug!(target: CONNECTION, peer = %self.info.peer, error, "connection closed early");
        // A revoked body may have caused the error while the kernel still holds part of it.
        if handler.abort_revoked().is_some() {
            self.socket.reset_on_drop();
        }
    }

    /// Needs no waker: only the protocol's future sets the flag, and it is polled just before this.
    fn poll_flood(&self) -> Poll<()> {
        if self.progress.is_flooding() { Poll::Ready(()) } else { Poll::Pending }
    }
}
