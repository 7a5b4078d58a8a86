//! Name lookups at a control plane. Identical concurrent lookups are coalesced.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep, timeout},
};
use wcdn_proto::pb::edge::v1::{FindNamesRequest, FindNamesResponse};

use super::{Names, metrics::LookupOutcome, response::LookupResponse};
use crate::clients::Charge;

/// Error for a name lookup that got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no control plane responded to the file name lookup")]
pub(crate) struct LookupUnavailable;

/// Pending lookups.
#[derive(Debug)]
pub(super) struct PendingLookups {
    under_way: Mutex<HashMap<FindNamesRequest, Receiver>>,
    to_ask: mpsc::Sender<PendingLookup>,
    /// Receiving end of the queue, until the lookup task takes it.
    to_answer: Mutex<Option<mpsc::Receiver<PendingLookup>>>,
}

type Receiver = watch::Receiver<Option<Arc<LookupResponse>>>;

#[derive(Debug)]
struct PendingLookup {
    asked: FindNamesRequest,
    answer: watch::Sender<Option<Arc<LookupResponse>>>,
    /// Rate limit charge of the first requester.
    charge: Charge,
}

/// Timeout for a lookup.
pub(crate) const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Retry delay when a control plane has not yet seen an event that this node has. Control planes sync within
/// milliseconds.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Maximum pending lookups. Further ones fail immediately.
const MAX_PENDING: usize = 256;

impl PendingLookups {
    pub(super) fn new() -> Self {
        let (to_ask, to_answer) = mpsc::channel(MAX_PENDING);
        let under_way = Mutex::default();
        Self { under_way, to_ask, to_answer: Mutex::new(Some(to_answer)) }
    }

    /// Joins an identical pending lookup, or calls `pay` and queues a new one.
    fn join<E: From<LookupUnavailable>>(
        &self,
        asked: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Receiver, E> {
        let mut under_way = self.under_way.lock();
        if let Some(answer) = under_way.get(&asked) {
            return Ok(answer.clone());
        }
        if under_way.len() >= MAX_PENDING {
            return Err(LookupUnavailable.into());
        }
        let place = self.to_ask.try_reserve().map_err(|_| LookupUnavailable)?;
        let charge = pay()?;
        let (answer, receiver) = watch::channel(None);
        under_way.insert(asked.clone(), receiver.clone());
        place.send(PendingLookup { asked, answer, charge });
        Ok(receiver)
    }
}

impl Names {
    /// Queries a control plane. Only the first of several identical requests is charged.
    ///
    /// # Errors
    /// The error from `pay`, or [`LookupUnavailable`].
    pub(crate) async fn lookup<E: From<LookupUnavailable>>(
        &self,
        question: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Arc<LookupResponse>, E> {
        let mut answer = self.questions.join(question, pay)?;
        // Wait slightly longer than the lookup, so that a timeout is recorded before the caller sees it.
        let answered =
            timeout(LOOKUP_TIMEOUT + RETRY_DELAY, answer.wait_for(Option::is_some)).await;
        let answer = answered.ok().and_then(Result::ok).and_then(|answer| answer.clone());
        answer.ok_or_else(|| LookupUnavailable.into())
    }

    /// Serves queued lookups with `find`, which queries a control plane. Returns only if another task is already
    /// serving them.
    pub(crate) async fn serve_lookups<F>(&self, find: impl Fn(FindNamesRequest) -> F)
    where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        let Some(mut questions) = self.questions.to_answer.lock().take() else { return };
        let mut under_way = FuturesUnordered::new();
        loop {
            tokio::select! {
                Some(question) = questions.recv() => under_way.push(self.complete_lookup(question, &find)),
                Some(()) = under_way.next() => {}
                else => return,
            }
        }
    }

    async fn complete_lookup<F>(
        &self,
        question: PendingLookup,
        find: &impl Fn(FindNamesRequest) -> F,
    ) where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        let PendingLookup { asked, answer: told, charge } = question;
        let began = Instant::now();
        let found = timeout(LOOKUP_TIMEOUT, self.fetch_current(&asked, find))
            .await
            .ok()
            .flatten()
            .map(Arc::new);
        let result = match &found {
            // No charge: fetching the file is charged instead. Existing files are finite, but missing names are not.
            Some(answer) if self.has_new_file(answer) => LookupOutcome::Found,
            Some(_) => {
                charge.spend();
                LookupOutcome::Nothing
            }
            None => {
                self.contact.record_timeout(began);
                LookupOutcome::Unanswered
            }
        };
        self.metrics.record_lookup(result);
        if let Some(answer) = &found {
            self.contact.record_response();
            self.cache_answer(answer);
        }
        // Later requests hit the cache or start a new lookup.
        self.questions.under_way.lock().remove(&asked);
        told.send_replace(found);
    }

    /// Repeats a lookup until no known event supersedes its result. Returns `None` if there is no valid response.
    async fn fetch_current<F>(
        &self,
        question: &FindNamesRequest,
        find: &impl Fn(FindNamesRequest) -> F,
    ) -> Option<LookupResponse>
    where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        loop {
            let answer = LookupResponse::new(question.clone(), find(question.clone()).await?)?;
            if self.is_answer_current(&answer) {
                return Some(answer);
            }
            sleep(RETRY_DELAY).await;
        }
    }
}
