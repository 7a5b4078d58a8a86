//! Uploads one file in chunks, and resumes after an interruption.

use std::{cell::Cell, future::pending, io::Read, pin::pin, time::Duration};

use futures_util::stream;
use tokio::{
    sync::mpsc,
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};
use wcdn_proto::pb::admin::v1::{
    File, GetUploadRequest, UploadFileRequest, UploadHead, UploadTerms, upload_file_request::Part,
};

use super::{pool::Pool, scan::LocalFile, source::Source};
use crate::{
    client::{Admin, Client, Throttle},
    failure::{Failure, UploadError},
};

const CALL_LABEL: &str = "the upload";

/// Content bytes per gRPC message.
const CHUNK_SIZE: u64 = 1 << 20;

/// Chunks to read ahead.
const READ_AHEAD_CHUNKS: usize = 2;

/// Timeout for sending one chunk. A connection slower than 17 kB/s counts as dropped.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Timeout for the response after the last chunk. The control plane hashes the file then, and may scan it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(600);

/// Time to keep retrying a file that makes no progress. Long enough for a slow control plane restart.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// A worker that uploads files one at a time over its own connection.
#[derive(Debug)]
pub(super) struct Job<'a> {
    pub(super) client: Client,
    pub(super) pool: Pool<'a>,
    /// Bytes sent of the current file, for the progress line.
    pub(super) at: &'a Cell<u64>,
}

/// An upload that the control plane has acknowledged.
#[derive(Debug)]
pub(super) struct AcceptedUpload {
    pub(super) file: File,
    /// Absent if an earlier command uploaded the file, or if the control plane is older.
    pub(super) terms: Option<UploadTerms>,
    /// Empty if the upload had none.
    pub(super) token: String,
}

/// The control plane's progress on a resumable upload.
pub(super) enum UploadProgress {
    At(u64),
    Done(Box<File>),
}

impl Job<'_> {
    /// Uploads a file, and resumes it after transient failures.
    pub(super) async fn send(&mut self, found: &LocalFile) -> Result<AcceptedUpload, Failure> {
        let (mut source, mut furthest, mut trouble) = (None, 0, None);
        let mut throttle = Throttle::default();
        loop {
            let sent = self.attempt(found, &mut source, &mut furthest, &mut trouble).await;
            let failure = match sent {
                Ok(file) => return Ok(file),
                Err(failure) => failure,
            };
            if let Some(delay) = throttle.delay(&failure) {
                sleep(delay).await;
                continue;
            }
            let since = *trouble.get_or_insert_with(Instant::now);
            // Input from a pipe cannot be read again.
            let is_over = found.stamp.is_none() || since.elapsed() > RETRY_TIMEOUT;
            // The control plane has more or fewer bytes than expected.
            let goes_on =
                ["UPLOAD_OFFSET", "UPLOAD_BROKEN"].iter().any(|it| failure.is_refused_for(it));
            match failure.retry_after() {
                _ if is_over => return Err(failure),
                _ if failure.may_heal() || goes_on => self.client.turn().await,
                Some(wait) => sleep(wait.min(RETRY_TIMEOUT)).await,
                None => return Err(failure),
            }
        }
    }

    /// Makes one attempt, creating `source` if needed. Resets the retry timer if the upload is further along than ever
    /// before.
    async fn attempt<'f>(
        &mut self,
        found: &'f LocalFile,
        source: &mut Option<Source<'f>>,
        furthest: &mut u64,
        trouble: &mut Option<Instant>,
    ) -> Result<AcceptedUpload, Failure> {
        let is_first = source.is_none();
        let known = match source.take() {
            Some(known) => known,
            None => Source::new(&mut self.client, found, &self.pool).await?,
        };
        let source = &*source.insert(known);
        let token = if is_first && found.is_small() { "" } else { &source.token };
        let offset = match query_progress(&mut self.client, token).await? {
            UploadProgress::Done(file) => {
                return Ok(AcceptedUpload {
                    file: *file,
                    terms: None,
                    token: source.token.clone(),
                });
            }
            UploadProgress::At(offset) => offset,
        };
        if offset > *furthest {
            (*furthest, *trouble) = (offset, None);
        }
        let head = UploadHead {
            vault: self.pool.args.vault.clone(),
            name: source.found.name.clone(),
            size: source.size(),
            tags: self.pool.args.tags.clone(),
            epochs: self.pool.args.epochs,
            token: source.token.clone(),
            offset,
            ..UploadHead::default()
        };
        self.stream(source, head).await
    }

    /// Streams a file from the offset in `head`.
    async fn stream(
        &mut self,
        source: &Source<'_>,
        head: UploadHead,
    ) -> Result<AcceptedUpload, Failure> {
        // Open first, so that the control plane does not wait for it.
        let bytes = source.open(head.offset).await?;
        let (parts, taken) = mpsc::channel::<UploadFileRequest>(READ_AHEAD_CHUNKS);
        let taken = stream::unfold(taken, |mut taken| async move {
            taken.recv().await.map(|part| (part, taken))
        });
        let rpc = async |admin: &mut Admin, request| admin.files.upload_file(request).await;
        let address = self.client.address().to_owned();
        let overdue =
            |waited| Failure::Overdue { what: CALL_LABEL, address: address.clone(), waited };
        let mut sent = pin!(self.client.send(CALL_LABEL, taken, rpc));
        let answer = tokio::select! {
            // The upload may be rejected before it is fully sent.
            answer = &mut sent => answer?,
            given = send_parts(source, bytes, head, &parts, self.at) => {
                if !given? {
                    return Err(overdue(STALL_TIMEOUT));
                }
                // Closing the stream marks the end of the file.
                drop(parts);
                timeout(RESPONSE_TIMEOUT, sent).await.map_err(|_elapsed| overdue(RESPONSE_TIMEOUT))??
            }
        };
        let file =
            answer.file.ok_or(Failure::Nonsense { what: CALL_LABEL, address, wrong: "no file" })?;
        Ok(AcceptedUpload { file, terms: answer.terms, token: source.token.clone() })
    }
}

/// Queries how much of the upload with this token the control plane has received.
pub(super) async fn query_progress(
    client: &mut Client,
    token: &str,
) -> Result<UploadProgress, Failure> {
    if token.is_empty() {
        return Ok(UploadProgress::At(0));
    }
    let rpc = async |admin: &mut Admin, request| admin.files.get_upload(request).await;
    let question = GetUploadRequest { token: token.to_owned() };
    match client.call(CALL_LABEL, question, rpc).await {
        Ok(told) => Ok(match told.file {
            Some(file) => UploadProgress::Done(file.into()),
            None => UploadProgress::At(told.received),
        }),
        Err(failure) if failure.is_refused_for("UPLOAD_UNKNOWN") => Ok(UploadProgress::At(0)),
        Err(failure) => Err(failure),
    }
}

/// Sends the header, then the content from its offset. Returns `false` if a send times out.
async fn send_parts(
    source: &Source<'_>,
    mut bytes: Box<dyn Read + Send>,
    head: UploadHead,
    parts: &mpsc::Sender<UploadFileRequest>,
    progress: &Cell<u64>,
) -> Result<bool, Failure> {
    let send = async |part| {
        let sent = parts.send(UploadFileRequest { part: Some(part) });
        match timeout(STALL_TIMEOUT, sent).await {
            Ok(Ok(())) => true,
            // The call has ended, and its response has the reason.
            Ok(Err(_closed)) => pending().await,
            Err(_elapsed) => false,
        }
    };
    let (size, mut at) = (head.size, head.offset);
    if !send(Part::Head(head)).await {
        return Ok(false);
    }
    loop {
        progress.set(at);
        let left = size.map_or(CHUNK_SIZE, |size| size.saturating_sub(at)).min(CHUNK_SIZE);
        if left == 0 {
            return Ok(true);
        }
        let (rest, piece) = read_chunk(bytes, left, source.found).await?;
        bytes = rest;
        at += piece.len() as u64;
        let is_short = (piece.len() as u64) < left;
        if is_short && size.is_some() {
            return Err(UploadError::Changed { path: source.found.path.clone() }.into());
        }
        // Do not send the last chunk of a file that has changed.
        source.may_send(size == Some(at))?;
        if !piece.is_empty() && !send(Part::Bytes(piece.into())).await {
            return Ok(false);
        }
        if is_short {
            return Ok(true);
        }
    }
}

/// Reads up to `most` bytes on a blocking thread; fewer only at the end of the file.
async fn read_chunk(
    mut source: Box<dyn Read + Send>,
    most: u64,
    found: &LocalFile,
) -> Result<(Box<dyn Read + Send>, Vec<u8>), UploadError> {
    let read = spawn_blocking(move || {
        let mut piece = Vec::new();
        source.by_ref().take(most).read_to_end(&mut piece).map(|_length| (source, piece))
    });
    let read = read.await.expect("reading a file does not panic, and is not aborted");
    read.map_err(|cause| found.unreadable(cause))
}
