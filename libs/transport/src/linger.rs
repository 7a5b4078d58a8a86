//! Lingering close for HTTP/2 connections.
//!
//! A client sends window updates while it reads a response. If one reaches a closed socket, the kernel resets the
//! connection and discards the part of the response that it has not sent yet.

use std::{io, time::Duration};

use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::timeout,
};

const IDLE_TIMEOUT: Duration = Duration::from_secs(10);
/// Long enough to read a full send buffer at the default `limits.min_send_rate`.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(130);
const MAX_DISCARDED_BYTES: u64 = 256 << 10;

/// Closes the write side, then discards input until the client closes the connection or reaches a limit.
pub async fn close(mut stream: impl AsyncRead + AsyncWrite + Unpin) {
    let discard = async {
        timeout(IDLE_TIMEOUT, stream.shutdown()).await??;
        let mut input = stream.take(MAX_DISCARDED_BYTES);
        let mut buffer = vec![0; 1024];
        while timeout(IDLE_TIMEOUT, input.read(&mut buffer)).await?? > 0 {}
        io::Result::Ok(())
    };
    // The connection is closed whatever the result.
    drop(timeout(TOTAL_TIMEOUT, discard).await);
}

#[cfg(test)]
mod tests {
    use tokio::{
        io::duplex,
        time::{Instant, sleep},
    };

    use super::*;

    /// Returns how long the server waits for a client that sends `bytes` every `interval`.
    async fn time_to_close(bytes: usize, interval: Duration) -> Duration {
        let (server, mut client) = duplex(1024);
        let start = Instant::now();
        let sending = async {
            assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
            while client.write_all(&vec![0; bytes]).await.is_ok() {
                sleep(interval).await;
            }
        };
        let closing = async {
            close(server).await;
            start.elapsed()
        };
        tokio::join!(closing, sending).0
    }

    #[tokio::test(start_paused = true)]
    async fn the_wait_is_limited_by_silence_total_time_and_bytes() {
        assert_eq!(time_to_close(13, IDLE_TIMEOUT * 2).await, IDLE_TIMEOUT);
        assert_eq!(time_to_close(13, IDLE_TIMEOUT / 2).await, TOTAL_TIMEOUT);
        assert_eq!(time_to_close(1 << 20, IDLE_TIMEOUT).await, Duration::ZERO);
    }
}
