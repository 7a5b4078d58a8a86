//! What every answer has in common.

use std::{collections::HashMap, sync::MutexGuard, time::Duration};

use tokio::sync::mpsc::channel;
use tokio_stream::{Stream, StreamExt as _, wrappers::ReceiverStream};
use tokio_util::task::TaskTracker;
use tonic::{Code, Request, Response, Status};
use tonic_types::{ErrorDetails, StatusExt as _};
use wcdn_proto::pb::{
    admin::v1::{
        Change, CordonNodeRequest, CordonNodeResponse, TailEventsRequest, TailEventsResponse,
    },
    event::v1::Position,
};

use super::{COMMITTED_AT_MS, KEY, READER, Service, State, Streamed};

pub(crate) fn at(epoch: u64, seq: u64) -> Option<Position> {
    Some(Position { epoch, seq })
}

impl Service {
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no test panics with the state in its hands")
    }

    pub(crate) fn admit<T>(&self, request: &Request<T>) -> Result<(), Status> {
        let key = request.metadata().get("x-api-key").map(|key| key.as_bytes());
        if ![KEY, READER].iter().any(|known| key == Some(known.as_bytes())) {
            return Err(Status::unauthenticated("the API key is unknown"));
        }
        let mut state = self.state();
        state.calls += 1;
        if state.is_throttling && state.calls % 2 == 1 {
            let mut details = ErrorDetails::with_retry_info(Some(Duration::from_millis(5)));
            details.set_error_info("RATE_LIMITED", "wcdn", HashMap::new());
            return Err(Status::with_error_details(Code::ResourceExhausted, "slow down", details));
        }
        match &state.refusal {
            Some(status) => {
                let details = status.details().to_vec().into();
                Err(Status::with_details(status.code(), status.message(), details))
            }
            None => Ok(()),
        }
    }

    /// Writes down what was asked.
    pub(super) fn note<T: std::fmt::Debug>(&self, request: &Request<T>) -> Result<(), Status> {
        self.admit(request)?;
        self.state().asked.push(format!("{:?}", request.get_ref()));
        Ok(())
    }

    /// Writes down what was asked; the change that it becomes.
    pub(crate) fn change<T>(
        &self,
        request: &Request<T>,
        kind: &str,
        ids: usize,
    ) -> Result<Change, Status>
    where
        T: std::fmt::Debug,
    {
        self.admit(request)?;
        if request.metadata().get("x-api-key").is_some_and(|key| key == READER) {
            return Err(Status::permission_denied("the API key lacks the scope cache:write"));
        }
        assert!(request.metadata().contains_key("grpc-timeout"), "there is a deadline");
        self.state().asked.push(format!("{:?}", request.get_ref()));
        let change = Change {
            id: "chg_1".into(),
            kind: kind.into(),
            first: at(1, 41),
            last: at(1, 42),
            committed_at_ms: COMMITTED_AT_MS,
            ids: ids as u64,
            spared: 0,
            by: "ci".into(),
        };
        self.receipt.send_modify(|receipt| receipt.change = Some(change.clone()));
        let mut state = self.state();
        if state.losses > 0 {
            state.losses -= 1;
            return Err(Status::unavailable("stopping"));
        }
        Ok(change)
    }

    pub(super) fn known(&self, change_id: &str) -> Result<(), Status> {
        let known = self.receipt.borrow().change.as_ref().is_some_and(|it| it.id == change_id);
        if known { Ok(()) } else { Err(Status::not_found(format!("no change {change_id}"))) }
    }

    /// A node takes viewers or none, as it was said.
    pub(super) fn cordon(
        &self,
        asked: &Request<CordonNodeRequest>,
    ) -> Result<Response<CordonNodeResponse>, Status> {
        self.note(asked)?;
        let CordonNodeRequest { node: name, cordoned, reason } = asked.get_ref();
        let mut state = self.state();
        let node = state.nodes.iter_mut().find(|node| node.node == *name);
        let node = node.ok_or_else(|| Status::not_found(format!("there is no node {name:?}")))?;
        (node.cordoned, node.cordon_reason) = (*cordoned, reason.clone());
        Ok(Response::new(CordonNodeResponse { node: Some(node.clone()) }))
    }

    /// Events that there are, and those to come if they are wanted.
    pub(super) fn tail(
        &self,
        asked: Request<TailEventsRequest>,
    ) -> Result<Response<Streamed<TailEventsResponse>>, Status> {
        self.admit(&asked)?;
        let TailEventsRequest { after, follow } = asked.into_inner();
        let mut sent = after.map_or(0, |after| after.seq);
        let mut log = self.events.subscribe();
        let hangs = self.state().hangs;
        let (sender, receiver) = channel(16);
        TaskTracker::new().spawn(async move {
            loop {
                let events = log.borrow_and_update().clone();
                for event in events {
                    let seq = event.position.map_or(0, |position| position.seq);
                    if seq > sent && sender.send(Ok(event)).await.is_err() {
                        return;
                    }
                    sent = sent.max(seq);
                }
                if hangs {
                    sender.closed().await;
                }
                if !follow || log.changed().await.is_err() {
                    return;
                }
            }
        });
        Ok(self.ending(ReceiverStream::new(receiver)))
    }

    /// The stream, which breaks off after one message if it is to.
    pub(super) fn ending<T: Send + 'static>(
        &self,
        stream: impl Stream<Item = Result<T, Status>> + Send + 'static,
    ) -> Response<Streamed<T>> {
        let mut state = self.state();
        if state.breaks > 0 {
            state.breaks -= 1;
            let gone = tokio_stream::once(Err(Status::unavailable("stopping")));
            return Response::new(Box::pin(stream.take(1).chain(gone)));
        }
        Response::new(Box::pin(stream))
    }
}
