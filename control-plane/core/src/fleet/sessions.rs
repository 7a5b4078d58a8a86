//! Which edges have a session, and questions to them.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

use parking_lot::Mutex;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore, mpsc, oneshot},
    time::timeout,
};
use tokio_util::sync::{CancellationToken, DropGuard};
use wcdn_proto::{
    ContentId, NodeId,
    pb::edge::v1::{Answer, Ask, ContentOnly, Holding},
};
use wcdn_store::fleet::model::NodeRegistration;

use crate::refusal::Refusal;

/// Questions that wait to be sent to one node.
const WAITING: usize = 64;

/// The sessions of one control plane.
#[derive(Debug)]
pub struct Sessions {
    open: Arc<Mutex<HashMap<NodeId, Handle>>>,
    next: AtomicU64,
    room: Arc<Semaphore>,
}

/// A session as others see it.
#[derive(Debug)]
struct Handle {
    number: u64,
    incarnation: u64,
    serves_pending_files: bool,
    content_only: ContentOnly,
    questions: mpsc::Sender<Question>,
    /// Another handle takes its place: the session ends.
    _present: DropGuard,
}

/// A question to a node.
#[derive(Debug)]
pub struct Question {
    /// The request; the session assigns its ID.
    pub ask: Ask,
    /// Where the answer goes.
    pub answer: oneshot::Sender<Answer>,
}

/// A session's place; dropped, it is free.
#[derive(Debug)]
pub struct SessionGuard {
    /// Of this session; later ones have larger ones.
    pub number: u64,
    /// To be sent.
    pub questions: mpsc::Receiver<Question>,
    /// The node has opened another one.
    pub superseded: CancellationToken,
    node: NodeId,
    open: Arc<Mutex<HashMap<NodeId, Handle>>>,
    _place: OwnedSemaphorePermit,
}

/// Why a node said nothing.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unanswered {
    /// It cannot be asked.
    #[error("the edge is not connected")]
    NoSession,
    /// It is asked too much.
    #[error("the edge has too many pending requests")]
    Busy,
    /// It did not answer.
    #[error("the request to the edge timed out")]
    Silent,
}

#[wcdn_boxed::boxed]
impl Sessions {
    /// So many at once.
    pub fn new(most: usize) -> Self {
        let room = Arc::new(Semaphore::new(most));
        Self { open: Arc::default(), next: AtomicU64::new(1), room }
    }

    /// Gives a node a session, and ends the one that it had.
    ///
    /// # Errors
    /// If a later start of it has one, or there are too many.
    pub fn enter(
        &self,
        who: &NodeRegistration,
        serves_pending_files: bool,
        content_only: ContentOnly,
    ) -> Result<SessionGuard, Refusal> {
        let place = Arc::clone(&self.room).try_acquire_owned();
        let place = place.map_err(|_| Refusal::Full { what: "sessions" })?;
        let mut open = self.open.lock();
        if open.get(&who.node).is_some_and(|present| present.incarnation > who.incarnation) {
            return Err(Refusal::NameTaken { node: who.node.to_string() });
        }
        let number = self.next.fetch_add(1, Relaxed);
        let (sender, questions) = mpsc::channel(WAITING);
        let superseded = CancellationToken::new();
        let _present = superseded.clone().drop_guard();
        let handle = Handle {
            number,
            incarnation: who.incarnation,
            questions: sender,
            serves_pending_files,
            content_only,
            _present,
        };
        open.insert(who.node.clone(), handle);
        Ok(SessionGuard {
            number,
            questions,
            superseded,
            node: who.node.clone(),
            open: Arc::clone(&self.open),
            _place: place,
        })
    }

    /// Returns false while an edge is connected that predates pending files.
    pub fn all_serve_pending_files(&self) -> bool {
        self.open.lock().values().all(|handle| handle.serves_pending_files)
    }

    /// Returns whether a connected edge has this restriction. One is enough to hide a URL, which may reach any edge.
    pub(crate) fn any_serves_only(&self, restriction: ContentOnly) -> bool {
        self.open.lock().values().any(|handle| handle.content_only == restriction)
    }

    /// Asks a node what it holds of an id.
    pub async fn ask(
        &self,
        node: &NodeId,
        content: ContentId,
        patience: Duration,
    ) -> Result<Holding, Unanswered> {
        let ask = Ask { content: content.to_vec().into(), ..Ask::default() };
        self.request(node, ask, patience).await?.holding.ok_or(Unanswered::Silent)
    }

    /// Sends a request over a node's session and waits for the response.
    pub async fn request(
        &self,
        node: &NodeId,
        ask: Ask,
        limit: Duration,
    ) -> Result<Answer, Unanswered> {
        let (answer, answered) = oneshot::channel();
        let questions = self.open.lock().get(node).map(|handle| handle.questions.clone());
        let questions = questions.ok_or(Unanswered::NoSession)?;
        questions.try_send(Question { ask, answer }).map_err(|_| Unanswered::Busy)?;
        match timeout(limit, answered).await {
            Ok(Ok(answer)) => Ok(answer),
            Ok(Err(_)) | Err(_) => Err(Unanswered::Silent),
        }
    }
}

impl Drop for SessionGuard {
    fn drop(&mut self) {
        let mut open = self.open.lock();
        if open.get(&self.node).is_some_and(|handle| handle.number == self.number) {
            open.remove(&self.node);
        }
    }
}
