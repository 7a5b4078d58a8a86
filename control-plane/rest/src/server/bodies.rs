//! Room for the bodies of requests: all of them together have a bound. Files are not among them, since they go to the
//! spool, or to Tusky, as they come.
//!
//! A length that is declared is taken at once, before the first byte is read, and what is beyond it, or was
//! not declared, as it comes. Whatever a request has taken it keeps until it is answered.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll, ready},
};

use axum::{
    BoxError,
    body::{Body, HttpBody},
};
use bytes::Bytes;
use hyper::body::{Frame, SizeHint};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Room for all bodies. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct BodyBudget {
    bytes: Arc<Semaphore>,
    /// Of one body.
    most: usize,
}

/// What one request has taken of it. Clones share it; it is given back with the last of them.
#[derive(Debug, Clone, Default)]
pub(crate) struct BodyShare(Arc<Mutex<Option<OwnedSemaphorePermit>>>);

/// There is no room for more.
#[derive(Debug, thiserror::Error)]
#[error("the memory limit for request bodies has been reached")]
pub(crate) struct BudgetSpent;

/// A body that is let in as far as there is room.
struct Admitted {
    body: Body,
    room: BodyBudget,
    taken: BodyShare,
    /// Bytes that were taken, and have not come.
    ahead: usize,
    has_begun: bool,
}

impl BodyBudget {
    /// Room for so many bytes; no body is read that has more than `most`.
    pub(crate) fn new(bytes: usize, most: usize) -> Self {
        let bytes = Semaphore::new(bytes.min(Semaphore::MAX_PERMITS));
        Self { bytes: bytes.into(), most }
    }

    /// A body that ends with [`BudgetSpent`] where there is none. One that nobody reads takes nothing.
    pub(crate) fn admit(&self, body: Body, taken: &BodyShare) -> Body {
        let (room, taken) = (self.clone(), taken.clone());
        Body::new(Admitted { body, room, taken, ahead: 0, has_begun: false })
    }

    fn take(&self, count: usize, taken: &BodyShare) -> Result<(), BudgetSpent> {
        let count = u32::try_from(count).map_err(|_| BudgetSpent)?;
        let more =
            Arc::clone(&self.bytes).try_acquire_many_owned(count).map_err(|_| BudgetSpent)?;
        let mut taken = taken.0.lock();
        match taken.as_mut() {
            Some(taken) => taken.merge(more),
            None => *taken = Some(more),
        }
        Ok(())
    }
}

impl Admitted {
    fn begin(&mut self) -> Result<(), BudgetSpent> {
        if self.has_begun {
            return Ok(());
        }
        self.has_begun = true;
        let declared = usize::try_from(self.body.size_hint().lower()).unwrap_or(usize::MAX);
        self.ahead = declared.min(self.room.most);
        self.room.take(self.ahead, &self.taken)
    }

    fn came(&mut self, count: usize) -> Result<(), BudgetSpent> {
        let beyond = count.saturating_sub(self.ahead);
        self.ahead = self.ahead.saturating_sub(count);
        self.room.take(beyond, &self.taken)
    }
}

impl HttpBody for Admitted {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        if let Err(error) = self.begin() {
            return Poll::Ready(Some(Err(error.into())));
        }
        let Some(frame) = ready!(Pin::new(&mut self.body).poll_frame(cx)) else {
            return Poll::Ready(None);
        };
        let came = frame.map_err(BoxError::from).and_then(|frame| {
            self.came(frame.data_ref().map_or(0, Bytes::len))?;
            Ok(frame)
        });
        Poll::Ready(Some(came))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::stream;
    use http_body_util::BodyExt as _;

    use super::*;

    fn undeclared(parts: &[&'static str]) -> Body {
        let parts: Vec<_> = parts.iter().copied().map(Ok::<_, BudgetSpent>).collect();
        Body::from_stream(stream::iter(parts))
    }

    #[tokio::test]
    async fn declared_length_is_reserved_at_once_and_a_streamed_body_per_chunk() {
        let room = BodyBudget::new(10, 8);
        let (first, second) = (BodyShare::default(), BodyShare::default());
        let mut declared = room.admit(Body::from("123456"), &first);
        assert_eq!(room.bytes.available_permits(), 10, "nobody reads it");
        declared.frame().await.unwrap().unwrap();
        assert_eq!(room.bytes.available_permits(), 4);
        let mut coming = room.admit(undeclared(&["12", "34", "5"]), &second);
        for left in [2, 0] {
            coming.frame().await.unwrap().unwrap();
            assert_eq!(room.bytes.available_permits(), left);
        }
        assert!(coming.frame().await.unwrap().is_err());
        drop((second, coming));
        assert_eq!(room.bytes.available_permits(), 4, "it is given back");
        drop(declared);
        assert_eq!(room.bytes.available_permits(), 4, "what was read is kept until it is answered");
        drop(first);
        assert_eq!(room.bytes.available_permits(), 10);
    }

    #[tokio::test]
    async fn reservation_for_an_oversized_body_is_capped_at_the_body_limit() {
        let (room, taken) = (BodyBudget::new(10, 8), BodyShare::default());
        let mut body = room.admit(Body::from("123456789"), &taken);
        body.frame().await.unwrap().unwrap();
        assert_eq!(room.bytes.available_permits(), 1, "and what came beyond that");
    }
}
