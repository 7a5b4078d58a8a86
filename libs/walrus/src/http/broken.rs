//! Conversion of a pool error into the `hyper::Error` that [`Unanswered::Broken`](super::Unanswered) holds.
//!
//! That variant is public. hyper-util only lends out the `hyper::Error` behind its own error, and hyper has no
//! constructor for one, so the error is reported through a connection that fails at its first read.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
};

use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, ReadBuf};

use super::{dial::BoxError, payload::Payload};

/// Returns a connection error whose source is `cause`.
pub(super) async fn into_hyper_error(cause: impl Into<BoxError>) -> hyper::Error {
    let stream = tokio::io::join(FailingReader(Some(io::Error::other(cause))), tokio::io::sink());
    match http1::handshake::<_, Payload>(TokioIo::new(stream)).await {
        Ok((_sender, connection)) => connection.await.expect_err("the first read fails"),
        Err(error) => error,
    }
}

struct FailingReader(Option<io::Error>);

impl AsyncRead for FailingReader {
    fn poll_read(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        _: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Poll::Ready(Err(self.0.take().unwrap_or_else(|| io::ErrorKind::NotConnected.into())))
    }
}

#[cfg(test)]
mod tests {
    use std::error::Error as _;

    #[tokio::test]
    async fn the_cause_is_kept() {
        let error = super::into_hyper_error("connection reset by peer").await;
        assert_eq!(error.source().unwrap().to_string(), "connection reset by peer");
    }
}
