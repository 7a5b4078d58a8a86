//! Questions on their way to a control plane: each is asked once, for all who want to know.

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

/// Nobody says where a name leads.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no control plane responded to the file name lookup")]
pub(crate) struct Unanswered;

/// The questions that nobody has answered yet.
#[derive(Debug)]
pub(super) struct Questions {
    under_way: Mutex<HashMap<FindNamesRequest, Receiver>>,
    to_ask: mpsc::Sender<Question>,
    /// Where they come out, until somebody begins to ask.
    to_answer: Mutex<Option<mpsc::Receiver<Question>>>,
}

type Receiver = watch::Receiver<Option<Arc<Answer>>>;

#[derive(Debug)]
struct Question {
    asked: FindNamesRequest,
    answer: watch::Sender<Option<Arc<Answer>>>,
    /// What whoever asked first pays.
    charge: Charge,
}

/// How long control planes have to answer.
pub(crate) const PATIENCE: Duration = Duration::from_secs(2);

/// Before a control plane is asked again that has not heard of an event which this node has: they hear of each other's
/// within some milliseconds.
const PAUSE: Duration = Duration::from_millis(50);

/// Questions under way. Beyond, who asks is refused at once.
const MOST: usize = 256;

impl Questions {
    /// None yet.
    pub(super) fn new() -> Self {
        let (to_ask, to_answer) = mpsc::channel(MOST);
        let under_way = Mutex::default();
        Self { under_way, to_ask, to_answer: Mutex::new(Some(to_answer)) }
    }

    /// Joins whoever asks the same, or has it asked, and pays for that.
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
    /// Asks a control plane, at the cost of whoever is the first to want to know.
    ///
    /// # Errors
    /// What `pay` refuses, or [`Unanswered`].
    pub(crate) async fn ask<E: From<Unanswered>>(
        &self,
        question: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Arc<Answer>, E> {
        let mut answer = self.questions.join(question, pay)?;
        // A little longer than control planes have: whoever is told nothing is to find it noted that they are silent.
        let answered = timeout(PATIENCE + PAUSE, answer.wait_for(Option::is_some)).await;
        let answer = answered.ok().and_then(Result::ok).and_then(|answer| answer.clone());
        answer.ok_or_else(|| Unanswered.into())
    }

    /// Has questions answered by `find`, which gives what a control plane says, or nothing if none does. It ends only if
    /// somebody does so already.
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
            // Whoever fetches the file pays for it. There are only so many files; of names there is no end.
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
        // Whoever comes from now on finds it, or asks anew.
        self.questions.under_way.lock().remove(&asked);
        told.send_replace(found);
    }

    /// An answer that no event has overtaken which is known here; `None` if there is none at all.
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
