//! Request bodies, buffered or streamed.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use http_body::{Body, Frame, SizeHint};
use http_body_util::Full;
use tokio::sync::mpsc;

/// A request body.
#[derive(Debug)]
pub enum Payload {
    /// A body held in memory.
    Whole(Full<Bytes>),
    /// A streamed body, which cannot be replayed.
    Pieces(Box<StreamingBody>),
}

/// A streamed body of known length, which need not fit in memory.
#[derive(Debug)]
pub struct StreamingBody {
    /// Number of bytes remaining.
    remaining_bytes: u64,
    receiver: mpsc::Receiver<io::Result<Bytes>>,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `StreamingBody`")]
pub type Pieces = StreamingBody;

/// Number of chunks that can be buffered.
const CHANNEL_CAPACITY: usize = 2;

impl StreamingBody {
    /// Creates a body of `length` bytes and the sender that feeds it. Sending an error, or dropping the sender early,
    /// aborts the request. The channel closes when the request ends.
    pub fn new(length: u64) -> (mpsc::Sender<io::Result<Bytes>>, Self) {
        let (sender, receiver) = mpsc::channel(CHANNEL_CAPACITY);
        (sender, Self { remaining_bytes: length, receiver })
    }

    /// Returns the number of bytes remaining.
    pub(crate) fn remaining(&self) -> u64 {
        self.remaining_bytes
    }

    fn poll_piece(&mut self, cx: &mut Context<'_>) -> Poll<Option<io::Result<Bytes>>> {
        if self.remaining_bytes == 0 {
            return Poll::Ready(None);
        }
        let piece = ready!(self.receiver.poll_recv(cx));
        let piece = piece.unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()))?;
        let remaining = self.remaining_bytes.checked_sub(piece.len() as u64);
        self.remaining_bytes = remaining.ok_or(io::ErrorKind::InvalidData)?;
        Poll::Ready(Some(Ok(piece)))
    }
}

impl From<Full<Bytes>> for Payload {
    fn from(whole: Full<Bytes>) -> Self {
        Self::Whole(whole)
    }
}

impl From<StreamingBody> for Payload {
    fn from(pieces: StreamingBody) -> Self {
        Self::Pieces(Box::new(pieces))
    }
}

impl Body for Payload {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        match self.get_mut() {
            Self::Whole(whole) => Pin::new(whole).poll_frame(cx).map_err(|never| match never {}),
            Self::Pieces(pieces) => pieces.poll_piece(cx).map_ok(Frame::data),
        }
    }

    fn is_end_stream(&self) -> bool {
        match self {
            Self::Whole(whole) => whole.is_end_stream(),
            Self::Pieces(pieces) => pieces.remaining_bytes == 0,
        }
    }

    fn size_hint(&self) -> SizeHint {
        match self {
            Self::Whole(whole) => whole.size_hint(),
            Self::Pieces(pieces) => SizeHint::with_exact(pieces.remaining_bytes),
        }
    }
}

#[cfg(test)]
mod tests {
    use http_body_util::BodyExt as _;

    use super::*;

    async fn collected(length: u64, pieces: &[&'static str]) -> io::Result<Bytes> {
        let (sender, body) = StreamingBody::new(length);
        let feeding = async {
            for piece in pieces {
                // Nobody takes what is beyond the end.
                let _is_over = sender.send(Ok(Bytes::from_static(piece.as_bytes()))).await.is_err();
            }
            drop(sender);
        };
        let reading = async { Payload::from(body).collect().await.map(|body| body.to_bytes()) };
        tokio::join!(feeding, reading).1
    }

    #[tokio::test]
    async fn body_fails_unless_chunks_match_the_declared_length() {
        assert_eq!(collected(5, &["ab", "", "cde"]).await.unwrap(), "abcde");
        assert_eq!(collected(0, &[]).await.unwrap(), "");
        let short = collected(5, &["ab"]).await.unwrap_err();
        assert_eq!(short.kind(), io::ErrorKind::UnexpectedEof);
        let long = collected(3, &["ab", "cd"]).await.unwrap_err();
        assert_eq!(long.kind(), io::ErrorKind::InvalidData);
    }
}
