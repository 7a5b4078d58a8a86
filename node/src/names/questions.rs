//! Name lookups at a control plane. Identical concurrent lookups are coalesced.

use std::{collections::HashMap, sync::Arc, time::Duration};

use futures_util::{StreamExt as _, stream::FuturesUnordered};
use parking_lot::Mutex;
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, sleep, timeout},
};
use wcdn_proto::pb::edge::v1::{FindNamesRequest, FindNamesResponse};

use super::{Names, answer::Answer, metrics::Asked};
use crate::clients::Charge;

/// Error for a name lookup that got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no control plane responded to the file name lookup")]
pub(crate) struct Unanswered;

/// Pending lookups.
#[derive(Debug)]
pub(super) struct Questions {
    under_way: Mutex<HashMap<FindNamesRequest, Receiver>>,
    to_ask: mpsc::Sender<Question>,
    /// Receiving end of the queue, until the lookup task takes it.
    to_answer: Mutex<Option<mpsc::Receiver<Question>>>,
}

type Receiver = watch::Receiver<Option<Arc<Answer>>>;

#[derive(Debug)]
struct Question {
    asked: FindNamesRequest,
    answer: watch::Sender<Option<Arc<Answer>>>,
    /// Rate limit charge of the first requester.
    charge: Charge,
}

/// Timeout for a lookup.
pub(crate) const PATIENCE: Duration = Duration::from_secs(2);

/// Retry delay when a control plane has not yet seen an event that this node has. Control planes sync within
/// milliseconds.
const PAUSE: Duration = Duration::from_millis(50);

/// Maximum pending lookups. Further ones fail immediately.
const MOST: usize = 256;

impl Questions {
    pub(super) fn new() -> Self {
        let (to_ask, to_answer) = mpsc::channel(MOST);
        let under_way = Mutex::default();
        Self { under_way, to_ask, to_answer: Mutex::new(Some(to_answer)) }
    }

    /// Joins an identical pending lookup, or calls `pay` and queues a new one.
    fn join<E: From<Unanswered>>(
        &self,
        asked: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Receiver, E> {
        let mut under_way = self.under_way.lock();
        if let Some(answer) = under_way.get(&asked) {
            return Ok(answer.clone());
        }
        if under_way.len() >= MOST {
            return Err(Unanswered.into());
        }
        let place = self.to_ask.try_reserve().map_err(|_| Unanswered)?;
        let charge = pay()?;
        let (answer, receiver) = watch::channel(None);
        under_way.insert(asked.clone(), receiver.clone());
        place.send(Question { asked, answer, charge });
        Ok(receiver)
    }
}

impl Names {
    /// Queries a control plane. Only the first of several identical requests is charged.
    ///
    /// # Errors
    /// The error from `pay`, or [`Unanswered`].
    pub(crate) async fn ask<E: From<Unanswered>>(
        &self,
        question: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Arc<Answer>, E> {
        let mut answer = self.questions.join(question, pay)?;
        // Wait slightly longer than the lookup, so that a timeout is recorded before the caller sees it.
        let answered = timeout(PATIENCE + PAUSE, answer.wait_for(Option::is_some)).await;
        let answer = answered.ok().and_then(Result::ok).and_then(|answer| answer.clone());
        answer.ok_or_else(|| Unanswered.into())
    }

    /// Serves queued lookups with `find`, which queries a control plane. Returns only if another task is already
    /// serving them.
    pub(crate) async fn answer<F>(&self, find: impl Fn(FindNamesRequest) -> F)
    where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        let Some(mut questions) = self.questions.to_answer.lock().take() else { return };
        let mut under_way = FuturesUnordered::new();
        loop {
            tokio::select! {
                Some(question) = questions.recv() => under_way.push(self.settle(question, &find)),
                Some(()) = under_way.next() => {}
                else => return,
            }
        }
    }

    async fn settle<F>(&self, question: Question, find: &impl Fn(FindNamesRequest) -> F)
    where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        let Question { asked, answer: told, charge } = question;
        let began = Instant::now();
        let found = timeout(PATIENCE, self.find(&asked, find)).await.ok().flatten().map(Arc::new);
        let result = match &found {
            // No charge: fetching the file is charged instead. Existing files are finite, but missing names are not.
            Some(answer) if self.is_news(answer) => Asked::Found,
            Some(_) => {
                charge.spend();
                Asked::Nothing
            }
            None => {
                self.contact.give_up(began);
                Asked::Unanswered
            }
        };
        self.metrics.asked(result);
        if let Some(answer) = &found {
            self.contact.hear();
            self.take(answer);
        }
        // Later requests hit the cache or start a new lookup.
        self.questions.under_way.lock().remove(&asked);
        told.send_replace(found);
    }

    /// Repeats a lookup until no known event supersedes its result. Returns `None` if there is no valid response.
    async fn find<F>(
        &self,
        question: &FindNamesRequest,
        find: &impl Fn(FindNamesRequest) -> F,
    ) -> Option<Answer>
    where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        loop {
            let answer = Answer::new(question.clone(), find(question.clone()).await?)?;
            if self.stands(&answer) {
                return Some(answer);
            }
            sleep(PAUSE).await;
        }
    }
}
