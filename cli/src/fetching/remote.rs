//! A seekable reader for a file that edges serve. If an edge fails, the next one resumes at the same offset.

use std::{
    fmt,
    io::{self, Read, Seek, SeekFrom},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::{Buf as _, Bytes};
use http::{Request, StatusCode, Uri, header::RANGE};
use http_body_util::{BodyExt as _, Empty, Limited};
use hyper::body::{Body as _, Incoming};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::{
    client::legacy::{Client, connect::HttpConnector},
    rt::TokioExecutor,
};
use tokio::{runtime::Handle, time::timeout};
use wcdn_proto::VaultUrl;

/// The HTTP client for edges. Clones share its connection pool.
#[derive(Debug, Clone)]
pub(super) struct EdgeHttpClient {
    pool: Client<HttpsConnector<HttpConnector>, Empty<Bytes>>,
    /// Bytes of content that all clones have received.
    pub(super) received: Arc<AtomicU64>,
}

/// Timeout for the next bytes from an edge. It allows for a cache miss that is fetched from Walrus.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

/// Attempts per edge without receiving any bytes.
const ATTEMPTS_PER_EDGE: usize = 2;

/// Maximum size of an error response that is read for its code.
const MAX_ERROR_BODY_BYTES: usize = 4 << 10;

/// An edge's rejection of a request for the start of a file, because it is not public or because of `content.only`.
#[derive(Debug, thiserror::Error)]
#[error("the edge does not serve this content (NOT_SERVED_HERE)")]
struct ContentRestrictedError;

/// A blocking reader for a file that several edges serve.
pub(super) struct EdgeReader {
    http: EdgeHttpClient,
    runtime: Handle,
    /// Never empty.
    urls: Vec<Uri>,
    /// Index in `urls` of the current edge.
    edge: usize,
    /// The offset in the file of position 0, if only a range is read.
    range_start: Option<u64>,
    length: u64,
    position: u64,
    body: Option<Incoming>,
    /// Bytes received but not read yet.
    buffered: Bytes,
}

/// Creates an HTTP client.
pub(super) fn build_http_client() -> EdgeHttpClient {
    let provider = rustls::crypto::aws_lc_rs::default_provider();
    let connector = HttpsConnectorBuilder::new()
        .with_provider_and_webpki_roots(provider)
        .expect("the provider supports TLS 1.2 and 1.3")
        .https_or_http()
        .enable_http1()
        .build();
    EdgeHttpClient {
        pool: Client::builder(TokioExecutor::new()).build(connector),
        received: Arc::default(),
    }
}

/// Whether an edge rejected the download by ID, before any byte was read.
pub(super) fn is_content_restricted_error(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<ContentRestrictedError>())
}

/// Picks the error to report. A rejection takes priority, because that edge is up and may accept a signed URL.
fn choose_error_to_report(earlier: io::Error, later: io::Error) -> io::Error {
    if is_content_restricted_error(&earlier) { earlier } else { later }
}

/// Returns a URL without its signature, for messages.
fn redact_signature(url: &Uri) -> String {
    VaultUrl::redact(&url.to_string()).into_owned()
}

/// Returns the code and the message of an edge's error response.
async fn read_error(body: Incoming) -> Option<(String, String)> {
    let body = Limited::new(body, MAX_ERROR_BODY_BYTES).collect().await.ok()?.to_bytes();
    let json: serde_json::Value = serde_json::from_slice(&body).ok()?;
    let field = |name: &str| json["error"][name].as_str().map(str::to_owned);
    Some((field("code")?, field("message").unwrap_or_default()))
}

impl EdgeReader {
    /// Creates a reader bound to the current runtime. It must be read on a thread that may block.
    pub(super) fn new(http: EdgeHttpClient, urls: Vec<Uri>, length: u64) -> Self {
        let (runtime, edge, position, body, buffered) =
            (Handle::current(), 0, 0, None, Bytes::new());
        Self { http, runtime, urls, edge, range_start: None, length, position, body, buffered }
    }

    /// Creates a reader for `length` bytes from `start` on. It requests no others.
    pub(super) fn for_range(http: EdgeHttpClient, urls: Vec<Uri>, start: u64, length: u64) -> Self {
        Self { range_start: Some(start), ..Self::new(http, urls, length) }
    }

    /// Opens a blob of unknown length, and takes the length from the first edge that serves it. Blocks.
    pub(super) fn open_unknown_length(http: EdgeHttpClient, urls: Vec<Uri>) -> io::Result<Self> {
        let mut remote = Self::new(http, urls, 0);
        let mut last_error = io::Error::other("no edge is known");
        for edge in 0..remote.urls.len() {
            remote.edge = edge;
            match remote
                .runtime
                .block_on(async { timeout(READ_TIMEOUT, remote.send_request()).await })
            {
                Ok(Ok((body, length))) => return Ok(Self { body: Some(body), length, ..remote }),
                Ok(Err(error)) => last_error = choose_error_to_report(last_error, error),
                Err(elapsed) => last_error = choose_error_to_report(last_error, elapsed.into()),
            }
        }
        Err(last_error)
    }

    /// Returns the next bytes, failing over between edges.
    async fn next_with_failover(&mut self) -> io::Result<Bytes> {
        let mut last_error = io::Error::other("no edge is known");
        for _ in 0..ATTEMPTS_PER_EDGE * self.urls.len() {
            let error = match timeout(READ_TIMEOUT, self.next_chunk()).await {
                Ok(Ok(bytes)) => return Ok(bytes),
                Ok(Err(error)) => error,
                Err(_elapsed) => {
                    io::Error::new(io::ErrorKind::TimedOut, "timed out waiting for the edge")
                }
            };
            last_error = choose_error_to_report(last_error, error);
            (self.body, self.edge) = (None, (self.edge + 1) % self.urls.len());
        }
        Err(last_error)
    }

    async fn next_chunk(&mut self) -> io::Result<Bytes> {
        if self.body.is_none() {
            let (body, length) = self.send_request().await?;
            if length != self.length - self.position {
                let url = redact_signature(&self.urls[self.edge]);
                return Err(io::Error::other(format!(
                    "the length of the response from {url} does not match the file's size"
                )));
            }
            self.body = Some(body);
        }
        let body = self.body.as_mut().expect("it was asked for");
        while let Some(frame) = body.frame().await {
            let data = frame.map_err(io::Error::other)?.into_data().unwrap_or_default();
            if !data.is_empty() {
                self.http.received.fetch_add(data.len() as u64, Ordering::Relaxed);
                return Ok(data);
            }
        }
        Err(io::Error::new(
            io::ErrorKind::UnexpectedEof,
            "the connection closed before the download finished",
        ))
    }

    /// Requests the rest of the file, and returns the body with its length.
    async fn send_request(&self) -> io::Result<(Incoming, u64)> {
        let url = &self.urls[self.edge];
        let (mut request, mut expected) = (Request::get(url), StatusCode::OK);
        if let Some(start) = self.range_start {
            let last = start + self.length - 1;
            request = request.header(RANGE, format!("bytes={}-{last}", start + self.position));
            expected = StatusCode::PARTIAL_CONTENT;
        } else if self.position > 0 {
            request = request.header(RANGE, format!("bytes={}-", self.position));
            expected = StatusCode::PARTIAL_CONTENT;
        }
        let request = request.body(Empty::new()).map_err(io::Error::other)?;
        let response = self.http.pool.request(request).await.map_err(io::Error::other)?;
        let (url, status) = (redact_signature(url), response.status());
        if status == StatusCode::FORBIDDEN && self.position == 0 {
            return Err(match read_error(response.into_body()).await {
                Some((code, _)) if code == "NOT_SERVED_HERE" => {
                    io::Error::other(ContentRestrictedError)
                }
                _ => io::Error::other(format!("{url} returned {status}")),
            });
        }
        if status == StatusCode::SERVICE_UNAVAILABLE {
            let detail = read_error(response.into_body())
                .await
                .map_or_else(String::new, |(code, message)| format!(" ({code}): {message}"));
            return Err(io::Error::other(format!("{url} returned {status}{detail}")));
        }
        if status != expected {
            return Err(io::Error::other(format!("{url} returned {status}")));
        }
        let length = response.body().size_hint().exact();
        let length =
            length.ok_or_else(|| io::Error::other(format!("{url} returned no Content-Length")))?;
        Ok((response.into_body(), length))
    }
}

impl Read for EdgeReader {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let remaining = self.length.saturating_sub(self.position);
        if remaining == 0 || buf.is_empty() {
            return Ok(0);
        }
        if self.buffered.is_empty() {
            let runtime = self.runtime.clone();
            self.buffered = runtime.block_on(self.next_with_failover())?;
        }
        let remaining = usize::try_from(remaining).unwrap_or(usize::MAX);
        let read = self.buffered.len().min(buf.len()).min(remaining);
        buf[..read].copy_from_slice(&self.buffered[..read]);
        self.buffered.advance(read);
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for EdgeReader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::Current(delta) => self.position.checked_add_signed(delta),
            SeekFrom::End(delta) => self.length.checked_add_signed(delta),
        };
        let before_start = || {
            io::Error::new(io::ErrorKind::InvalidInput, "cannot seek before the start of the file")
        };
        let position = position.ok_or_else(before_start)?;
        if position != self.position {
            (self.position, self.body, self.buffered) = (position, None, Bytes::new());
        }
        Ok(position)
    }
}

impl fmt::Debug for EdgeReader {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Remote")
            .field("urls", &self.urls.iter().map(redact_signature).collect::<Vec<_>>())
            .field("at", &self.position)
            .finish_non_exhaustive()
    }
}
