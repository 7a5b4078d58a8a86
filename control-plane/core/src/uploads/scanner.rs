//! Client for virus scanners that speak the `clamd` protocol.
//!
//! ```text
//! zINSTREAM\0   length (u32, big-endian) ‖ bytes   …   0 (u32)   →   stream: OK\0 | stream: NAME FOUND\0 | … ERROR\0
//! ```
//!
//! A scanner that receives more than its `StreamMaxLength` replies immediately and closes the connection.

use std::{io, time::Duration};

use bytes::Bytes;
use futures_util::{TryStreamExt as _, stream::BoxStream};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpStream, UnixStream},
    time::timeout,
};
use wcdn_config as config;
use wcdn_config::Uploads;

use crate::refusal::Refusal;

/// A virus scanner's address and timeout.
#[derive(Debug)]
pub(super) struct VirusScanner {
    address: config::Scanner,
    timeout: Duration,
}

/// The reason why a scan has no verdict.
enum ScanError {
    Scanner(io::Error),
    Source(Refusal),
}

impl From<io::Error> for ScanError {
    fn from(error: io::Error) -> Self {
        Self::Scanner(error)
    }
}

/// A scanner's verdict on a file.
#[derive(Debug, PartialEq, Eq)]
enum ScanVerdict {
    Clean,
    /// Malware was found, with this signature name.
    Infected(String),
    /// Part of the file was skipped because it exceeds the named clamd limit.
    LimitExceeded(String),
    /// The file exceeds the scanner's size limit.
    TooLarge,
    /// An unrecognized reply, with its text.
    Unrecognized(String),
}

/// Maximum size of a reply, in bytes.
const MAX_REPLY_BYTES: u64 = 4 << 10;

/// Prefix of the reply for a file that is too large.
const TOO_LARGE_REPLY_PREFIX: &str = "INSTREAM size limit exceeded";

/// Prefix of the finding that clamd reports for skipped content when `AlertExceedsMax` is set.
const LIMIT_EXCEEDED_PREFIX: &str = "Heuristics.Limits.Exceeded";

/// Largest file that ClamAV scans, whatever its configuration. It skips larger files.
pub(super) const MAX_SCANNABLE_BYTES: u64 = (2 << 30) - 3;

impl VirusScanner {
    /// Returns the configured scanner, if any.
    pub(super) fn new(config: &Uploads) -> Option<Self> {
        let address = config.scanner.clone()?;
        if config.unsplit_file_limit() > MAX_SCANNABLE_BYTES {
            tracing::warn!(
                max_file = %config.max_file,
                limit_bytes = MAX_SCANNABLE_BYTES,
                "uploads.max_file exceeds what ClamAV can scan; files above the limit are rejected"
            );
        }
        Some(Self { address, timeout: config.scanner_timeout.duration() })
    }

    /// Scans a file.
    ///
    /// # Errors
    /// [`Refusal::Infected`], [`Refusal::Unscannable`], [`Refusal::TooLargeToScan`], or a scanner failure.
    pub(super) async fn check_file(
        &self,
        bytes: BoxStream<'_, Result<Bytes, Refusal>>,
    ) -> Result<(), Refusal> {
        let result = timeout(self.timeout, self.connect_and_scan(bytes)).await;
        let failed = |problem: &dyn std::fmt::Display| {
            tracing::error!(scanner = %self.address, %problem, "virus scan failed");
            Refusal::ScannerFailed
        };
        match result.unwrap_or_else(|_| Err(io::Error::from(io::ErrorKind::TimedOut).into())) {
            Ok((ScanVerdict::Clean, _)) => Ok(()),
            Ok((ScanVerdict::Infected(found), _)) => Err(Refusal::Infected { found }),
            // The scanner does not report its limit. The bytes sent before the last chunk approximate it.
            Ok((ScanVerdict::TooLarge, max_bytes)) => {
                Err(Refusal::TooLargeToScan { most: max_bytes })
            }
            Ok((ScanVerdict::LimitExceeded(finding), _)) => Err(Refusal::Unscannable { finding }),
            Ok((ScanVerdict::Unrecognized(text), _)) => Err(failed(&text)),
            Err(ScanError::Scanner(error)) => Err(failed(&error)),
            Err(ScanError::Source(refusal)) => Err(refusal),
        }
    }

    async fn connect_and_scan(
        &self,
        bytes: BoxStream<'_, Result<Bytes, Refusal>>,
    ) -> Result<(ScanVerdict, u64), ScanError> {
        match &self.address {
            config::Scanner::Tcp(address) => {
                scan_stream(TcpStream::connect(address.as_str()).await?, bytes).await
            }
            config::Scanner::Unix(path) => {
                scan_stream(UnixStream::connect(path).await?, bytes).await
            }
        }
    }
}

/// Streams the file to the scanner. Returns the verdict and the number of bytes sent before the last chunk.
async fn scan_stream<S>(
    mut stream: S,
    mut bytes: BoxStream<'_, Result<Bytes, Refusal>>,
) -> Result<(ScanVerdict, u64), ScanError>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    stream.write_all(b"zINSTREAM\0").await?;
    let (mut offset, mut previous_offset) = (0, 0);
    while let Some(chunk) = bytes.try_next().await.map_err(ScanError::Source)? {
        // A zero length would end the scan.
        if chunk.is_empty() {
            continue;
        }
        (previous_offset, offset) = (offset, offset + chunk.len() as u64);
        let length = u32::try_from(chunk.len()).expect("a piece is small");
        let sent = async {
            stream.write_all(&length.to_be_bytes()).await?;
            stream.write_all(&chunk).await
        };
        // A scanner that stops early sends its reason and closes the connection.
        if sent.await.is_err() {
            break;
        }
    }
    // The zero length ends the stream; without it the scanner waits for more.
    drop(stream.write_all(&0_u32.to_be_bytes()).await);
    let mut reply = Vec::new();
    let read_result = stream.take(MAX_REPLY_BYTES).read_to_end(&mut reply).await;
    // A scanner that closes early resets the connection after its reply, so ignore that error.
    if reply.is_empty() {
        read_result?;
    }
    Ok((parse_reply(&String::from_utf8_lossy(&reply)), previous_offset))
}

/// Parses a reply. Matches third-party error text: the clamd protocol has no error codes.
fn parse_reply(reply: &str) -> ScanVerdict {
    let text = reply.trim_end_matches(['\0', '\n']);
    let verdict = text.strip_prefix("stream: ");
    match (verdict, verdict.and_then(|text| text.strip_suffix(" FOUND"))) {
        (_, Some(found)) => {
            let found: String = found.chars().filter(|c| !c.is_control()).collect();
            if found.starts_with(LIMIT_EXCEEDED_PREFIX) {
                ScanVerdict::LimitExceeded(found)
            } else {
                ScanVerdict::Infected(found)
            }
        }
        (Some("OK"), None) => ScanVerdict::Clean,
        (None, _) if text.starts_with(TOO_LARGE_REPLY_PREFIX) => ScanVerdict::TooLarge,
        (_, None) => ScanVerdict::Unrecognized(text.chars().take(200).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_well_formed_scanner_replies_are_verdicts() {
        assert_eq!(parse_reply("stream: OK\0"), ScanVerdict::Clean);
        let found = ScanVerdict::Infected("Win.Test.EICAR_HDB-1".to_owned());
        assert_eq!(parse_reply("stream: Win.Test.EICAR_HDB-1 FOUND\0"), found);
        assert_eq!(parse_reply("INSTREAM size limit exceeded. ERROR\0"), ScanVerdict::TooLarge);
        for other in ["", "OK", "stream: ", "INSTREAM: timed out. ERROR\0", "stream: OK?"] {
            assert!(matches!(parse_reply(other), ScanVerdict::Unrecognized(_)), "{other}");
        }
    }
}
