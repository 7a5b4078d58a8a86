//! Somebody who waits for a fill, or reads along.

use std::{ops::Range, sync::Arc, time::Duration};

use bytes::Bytes;
use futures_util::{Stream, stream};
use tokio::{sync::watch, time::timeout};
use wcdn_types::Position;

use super::{
    Fill,
    error::FillError,
    request::FillRequest,
    state::{Head, Outcome, State},
};
use crate::{content::Source, entry::Entry, event_log::metrics::Tier};

/// A share in a fill. The fill may be given up once nobody holds one.
#[derive(Debug)]
pub struct Reader {
    pub(super) fill: Arc<Fill>,
    state: watch::Receiver<State>,
    /// The range that is registered with the fill.
    read: Option<Range<u64>>,
    /// Whether the client is likely to request another range. A player seeks by closing one request and sending another.
    may_return: bool,
}

/// What a reader can answer its viewer with.
#[derive(Debug)]
pub enum Ready {
    /// The whole thing, and where it came from.
    Entry(Arc<Entry>, Source),
    /// The beginning; the rest comes through [`Reader::stream`].
    Streaming(Head),
    /// Only slices of it can be had.
    Large {
        /// Bytes of the blob.
        total: u64,
        /// The position that was known when its length was asked for.
        token: Position,
    },
}

impl Ready {
    /// The position that was known when the fetch began.
    pub(super) fn token(&self) -> Position {
        match self {
            Self::Entry(entry, _) => entry.record().token,
            Self::Streaming(head) => head.token,
            Self::Large { token, .. } => *token,
        }
    }
}

impl Reader {
    pub(super) fn new(fill: Arc<Fill>, request: &FillRequest) -> Self {
        fill.demand.join();
        request.read.iter().for_each(|read| fill.reads.add(read));
        let (state, read) = (fill.state.subscribe(), request.read.clone());
        Self { fill, state, read, may_return: request.is_range_request }
    }

    /// Returns another reader of the same fill, without a registered range.
    pub(crate) fn share(&self) -> Self {
        self.fill.demand.join();
        Self { fill: Arc::clone(&self.fill), state: self.state.clone(), read: None, ..*self }
    }

    /// Has the fill fetch `range` first, instead of this reader's previous range.
    pub(crate) fn set_range(&mut self, range: Range<u64>) {
        self.fill.reads.add(&range);
        self.read.replace(range).inspect(|previous| self.fill.reads.remove(previous));
    }

    /// Returns whether the fill succeeded, or `None` while it is running.
    pub(crate) fn has_succeeded(&self) -> Option<bool> {
        self.state.borrow().outcome.as_ref().map(|outcome| matches!(outcome, Outcome::Done(..)))
    }

    /// Waits until there is something to answer with, but no longer than `patience`.
    ///
    /// # Errors
    /// Why the fill failed, [`FillError::Slow`], or [`FillError::Overtaken`] by an event that removed
    /// the bytes: nothing that begins now may come from them. Whoever has begun may read on.
    pub async fn ready(&mut self, patience: Duration) -> Result<Ready, Arc<FillError>> {
        self.wait(patience, |state| state.outcome.is_some() || state.head.is_some()).await
    }

    async fn wait(
        &mut self,
        patience: Duration,
        until: impl FnMut(&State) -> bool,
    ) -> Result<Ready, Arc<FillError>> {
        let waited = match timeout(patience, self.state.wait_for(until)).await {
            Ok(Ok(state)) => match (&state.outcome, &state.head) {
                (Some(Outcome::Done(entry, source)), _) => {
                    Ok(Ready::Entry(Arc::clone(entry), *source))
                }
                (Some(Outcome::Large { total, token }), _) => {
                    Ok(Ready::Large { total: *total, token: *token })
                }
                (Some(Outcome::Failed(error)), _) => Err(Arc::clone(error)),
                (None, Some(head)) => Ok(Ready::Streaming(head.clone())),
                (None, None) => unreachable!("waited for an outcome or a head"),
            },
            Ok(Err(_gone)) => Err(Arc::new(FillError::Abandoned)),
            Err(_elapsed) if self.fill.state.borrow().lacks_hashes => {
                self.fill.state.send_if_modified(|state| {
                    state.expects_retry = true;
                    false
                });
                Err(Arc::new(FillError::Verifying))
            }
            Err(_elapsed) => {
                let tried = self.fill.state.borrow().tried.clone();
                Err(Arc::new(FillError::Slow { waited: patience, tried }))
            }
        };
        let ready = waited?;
        match self.fill.log.admits(&self.fill.key.id, ready.token(), Tier::Fill) {
            true => Ok(ready),
            false => Err(Arc::new(FillError::Overtaken)),
        }
    }

    /// Waits for the end of the fill, not just its beginning.
    ///
    /// # Errors
    /// Why the fill failed, or [`FillError::Slow`].
    pub async fn entry(&mut self, patience: Duration) -> Result<Ready, Arc<FillError>> {
        self.wait(patience, |state| state.outcome.is_some()).await
    }

    /// The bytes of `range` as they arrive; ends early, with an error, when the fill fails.
    pub fn stream(
        mut self,
        range: Range<u64>,
    ) -> impl Stream<Item = Result<Bytes, Arc<FillError>>> + Send + 'static {
        self.set_range(range.clone());
        stream::try_unfold((self, range), |(mut reader, mut range)| async move {
            let Some(piece) = reader.next(&range).await? else {
                return Ok(None);
            };
            range.start += piece.len() as u64;
            reader.may_return |= range.is_empty();
            Ok(Some((piece, (reader, range))))
        })
    }

    /// The next piece of `range`; `None` at its end.
    ///
    /// # Errors
    /// Why the fill failed.
    pub(crate) async fn next(
        &mut self,
        range: &Range<u64>,
    ) -> Result<Option<Bytes>, Arc<FillError>> {
        if range.is_empty() {
            return Ok(None);
        }
        let waited = self
            .state
            .wait_for(|state| state.outcome.is_some() || state.piece(range).is_some())
            .await;
        let Ok(state) = waited else {
            return Err(Arc::new(FillError::Abandoned));
        };
        match &state.outcome {
            Some(Outcome::Done(entry, _)) => Ok(entry.piece(range)),
            Some(Outcome::Failed(error)) => Err(Arc::clone(error)),
            Some(Outcome::Large { .. }) => Err(Arc::new(FillError::Abandoned)),
            None => Ok(state.piece(range)),
        }
    }
}

impl Reader {
    /// What the fill got, once it has ended: after the last byte that may be a moment.
    ///
    /// # Errors
    /// Why it failed.
    pub(crate) async fn done(&mut self) -> Result<Arc<Entry>, Arc<FillError>> {
        let Ok(state) = self.state.wait_for(|state| state.outcome.is_some()).await else {
            return Err(Arc::new(FillError::Abandoned));
        };
        match &state.outcome {
            Some(Outcome::Done(entry, _)) => Ok(Arc::clone(entry)),
            Some(Outcome::Failed(error)) => Err(Arc::clone(error)),
            Some(Outcome::Large { .. }) | None => Err(Arc::new(FillError::Abandoned)),
        }
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.read.iter().for_each(|read| self.fill.reads.remove(read));
        self.fill.demand.leave(self.may_return);
    }
}
