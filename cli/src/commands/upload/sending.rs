//! Uploads one file in chunks, and resumes after an interruption.

use std::{
    cell::Cell, collections::HashMap, future::pending, io::Read, mem::ManuallyDrop, time::Duration,
};

use futures_util::stream;
use tokio::{
    sync::mpsc,
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};
use wcdn_proto::pb::admin::v1::{
    File, GetUploadRequest, UploadFileRequest, UploadHead, UploadTerms, upload_file_request::Part,
};

use super::{
    local_file::LocalFile,
    source::{UploadSettings, UploadSource},
};
use crate::{
    client::{Admin, Client, RateLimitRetries},
    failure::{Failure, UploadError},
    output::print_warning,
};

const CALL_LABEL: &str = "the upload";

/// Content bytes per gRPC message. The stall timeouts of both sides see progress only per message.
const CHUNK_SIZE: u64 = 256 << 10;

/// Chunks to read ahead.
const READ_AHEAD_CHUNKS: usize = 4;

/// Timeout for sending one chunk. After it, the connection counts as dropped.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Minimum timeout for the response after the last chunk. The control plane hashes the file then, and may scan it.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(600);

/// Additional time for each GiB, because the control plane may read and encrypt the whole file before it responds.
const RESPONSE_SECONDS_PER_GIB: u64 = 120;

/// Delay between the end of standard input and the end of its upload. Ctrl-C also ends the program that writes to the
/// pipe, and the runtime may report that before it reports the signal.
const INTERRUPT_GRACE: Duration = Duration::from_millis(50);

/// Time to keep retrying a file that makes no progress. Long enough for a slow control plane restart.
const MAX_RETRY_TIME_WITHOUT_PROGRESS: Duration = Duration::from_secs(60);

/// A worker that uploads files one at a time.
#[derive(Debug)]
pub(super) struct UploadWorker<'a> {
    pub(super) client: Client,
    pub(super) settings: UploadSettings<'a>,
    /// Bytes sent of the current file, for the progress line.
    pub(super) sent_bytes: &'a Cell<u64>,
    /// The number of files that may arrive after the current one.
    pub(super) remaining_files: Option<u32>,
    pub(super) was_throttled: bool,
}

/// An upload that the control plane has acknowledged.
#[derive(Debug)]
pub(super) struct AcceptedUpload {
    pub(super) file: File,
    /// Absent if an earlier command uploaded the file.
    pub(super) terms: Option<UploadTerms>,
    /// Empty if the upload had none.
    pub(super) token: String,
}

/// The control plane's progress on a resumable upload.
pub(super) enum UploadProgress {
    Partial(u64),
    Done(Box<File>),
}

impl UploadWorker<'_> {
    /// Uploads a file, and resumes it after transient failures.
    pub(super) async fn upload_with_retries(
        &mut self,
        local_file: &LocalFile,
    ) -> Result<AcceptedUpload, Failure> {
        let (mut source, mut max_offset, mut failing_since) = (None, 0, None);
        let mut throttle = RateLimitRetries::default();
        loop {
            let result =
                self.try_upload(local_file, &mut source, &mut max_offset, &mut failing_since).await;
            let failure = match result {
                Ok(file) => return Ok(file),
                Err(failure) => failure,
            };
            if let Some(delay) = throttle.next_delay(&failure) {
                self.was_throttled = true;
                sleep(delay).await;
                continue;
            }
            let since = *failing_since.get_or_insert_with(Instant::now);
            // After a dropped connection, the control plane may still be finishing the earlier request.
            let is_finishing = max_offset > 0
                && max_offset >= local_file.size()
                && failure.is_refused_for("UPLOAD_BUSY");
            let retry_time = if is_finishing {
                response_timeout(max_offset)
            } else {
                MAX_RETRY_TIME_WITHOUT_PROGRESS
            };
            // Input from a pipe cannot be read again.
            let gives_up = local_file.stamp.is_none() || since.elapsed() > retry_time;
            // The control plane has more or fewer bytes than expected.
            let can_resume =
                ["UPLOAD_OFFSET", "UPLOAD_BROKEN"].iter().any(|it| failure.is_refused_for(it));
            match failure.retry_after() {
                _ if gives_up => return Err(failure),
                _ if failure.may_heal() || can_resume => self.client.turn().await,
                Some(wait) => sleep(wait.min(MAX_RETRY_TIME_WITHOUT_PROGRESS)).await,
                None => return Err(failure),
            }
        }
    }

    /// Makes one attempt, creating `source` if needed. Resets the retry timer if the upload is further along than ever
    /// before.
    async fn try_upload<'f>(
        &mut self,
        local_file: &'f LocalFile,
        source: &mut Option<UploadSource<'f>>,
        max_offset: &mut u64,
        failing_since: &mut Option<Instant>,
    ) -> Result<AcceptedUpload, Failure> {
        let is_first = source.is_none();
        let prepared = match source.take() {
            Some(prepared) => prepared,
            None => UploadSource::new(&mut self.client, local_file, self.settings).await?,
        };
        let source = &*source.insert(prepared);
        let token = if is_first && local_file.should_skip_resume() { "" } else { &source.token };
        let offset = match query_progress(&mut self.client, token).await? {
            UploadProgress::Done(file) => {
                print_warning(&file.warning);
                return Ok(AcceptedUpload {
                    file: *file,
                    terms: None,
                    token: source.token.clone(),
                });
            }
            UploadProgress::Partial(offset) => offset,
        };
        if offset > *max_offset {
            (*max_offset, *failing_since) = (offset, None);
        }
        let mut headers: HashMap<_, _> = self.settings.args.headers.iter().cloned().collect();
        let head = UploadHead {
            media_type: headers.remove("content-type").unwrap_or_default(),
            headers,
            remaining_files: self.remaining_files,
            vault: self.settings.args.vault.clone(),
            name: source.local_file.name.clone(),
            size: source.size(),
            tags: self.settings.args.tags.clone(),
            epochs: self.settings.args.epochs,
            force: self.settings.args.force,
            token: source.token.clone(),
            offset,
            ..UploadHead::default()
        };
        self.stream_file(source, head).await
    }

    /// Streams a file from the offset in `head`.
    async fn stream_file(
        &mut self,
        source: &UploadSource<'_>,
        head: UploadHead,
    ) -> Result<AcceptedUpload, Failure> {
        // Open first, so that the control plane does not wait for it.
        let bytes = source.open(head.offset).await?;
        let (parts, receiver) = mpsc::channel::<UploadFileRequest>(READ_AHEAD_CHUNKS);
        let receiver = stream::unfold(receiver, |mut receiver| async move {
            receiver.recv().await.map(|part| (part, receiver))
        });
        let rpc = async |admin: &mut Admin, request| admin.files.upload_file(request).await;
        let address = self.client.address().to_owned();
        let timed_out =
            |waited| Failure::Overdue { what: CALL_LABEL, address: address.clone(), waited };
        let mut call = Box::pin(self.client.send(CALL_LABEL, receiver, rpc));
        // Without a size, a closed stream looks like a complete file. An interrupted upload of standard input therefore
        // leaks its call and a sender, which keeps the stream open until the process exits.
        let is_unsized = head.size.is_none();
        let spare_sender = ManuallyDrop::new(is_unsized.then(|| parts.clone()));
        let call = if is_unsized { Box::leak(Box::new(call)) } else { &mut call };
        let response = tokio::select! {
            // The upload may be rejected before it is fully sent.
            response = &mut *call => response?,
            all_sent = send_header_and_content(source, bytes, head, &parts, self.sent_bytes) => {
                if !all_sent? {
                    return Err(timed_out(STALL_TIMEOUT));
                }
                if is_unsized {
                    sleep(INTERRUPT_GRACE).await;
                }
                // Closing the stream marks the end of the file.
                drop(parts);
                drop(ManuallyDrop::into_inner(spare_sender));
                let limit = response_timeout(self.sent_bytes.get());
                timeout(limit, call).await.map_err(|_elapsed| timed_out(limit))??
            }
        };
        let file = response.file.ok_or(Failure::Nonsense {
            what: CALL_LABEL,
            address,
            wrong: "no file",
        })?;
        print_warning(&file.warning);
        Ok(AcceptedUpload { file, terms: response.terms, token: source.token.clone() })
    }
}

/// Returns the timeout for the response after the last chunk of a file of `size` bytes.
fn response_timeout(size: u64) -> Duration {
    RESPONSE_TIMEOUT + Duration::from_secs((size >> 30) * RESPONSE_SECONDS_PER_GIB)
}

/// Queries how much of the upload with this token the control plane has received.
pub(super) async fn query_progress(
    client: &mut Client,
    token: &str,
) -> Result<UploadProgress, Failure> {
    if token.is_empty() {
        return Ok(UploadProgress::Partial(0));
    }
    let rpc = async |admin: &mut Admin, request| admin.files.get_upload(request).await;
    let req = GetUploadRequest { token: token.to_owned() };
    match client.call(CALL_LABEL, req, rpc).await {
        Ok(response) => Ok(match response.file {
            Some(file) => UploadProgress::Done(file.into()),
            None => UploadProgress::Partial(response.received),
        }),
        Err(failure) if failure.is_refused_for("UPLOAD_UNKNOWN") => Ok(UploadProgress::Partial(0)),
        Err(failure) => Err(failure),
    }
}

/// Sends the header, then the content from its offset. Returns `false` if a send times out.
async fn send_header_and_content(
    source: &UploadSource<'_>,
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
    let (size, mut offset) = (head.size, head.offset);
    if !send(Part::Head(head)).await {
        return Ok(false);
    }
    loop {
        progress.set(offset);
        let chunk_len = size.map_or(CHUNK_SIZE, |size| size.saturating_sub(offset)).min(CHUNK_SIZE);
        if chunk_len == 0 {
            return Ok(true);
        }
        let (rest, chunk) = read_chunk(bytes, chunk_len, source.local_file).await?;
        bytes = rest;
        offset += chunk.len() as u64;
        let is_short = (chunk.len() as u64) < chunk_len;
        if is_short && size.is_some() {
            return Err(UploadError::Changed { path: source.local_file.path.clone() }.into());
        }
        // Do not send the last chunk of a file that has changed.
        source.check_unchanged_before_send(size == Some(offset))?;
        if !chunk.is_empty() && !send(Part::Bytes(chunk.into())).await {
            return Ok(false);
        }
        if is_short {
            return Ok(true);
        }
    }
}

/// Reads up to `max_bytes` on a blocking thread; fewer only at the end of the file.
async fn read_chunk(
    mut source: Box<dyn Read + Send>,
    max_bytes: u64,
    local_file: &LocalFile,
) -> Result<(Box<dyn Read + Send>, Vec<u8>), UploadError> {
    let read = spawn_blocking(move || {
        let mut chunk = Vec::new();
        source.by_ref().take(max_bytes).read_to_end(&mut chunk).map(|_length| (source, chunk))
    });
    let read = read.await.expect("reading a file does not panic, and is not aborted");
    read.map_err(|cause| local_file.to_upload_read_error(cause))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_response_timeout_grows_with_the_file() {
        assert_eq!(response_timeout(100 << 20), RESPONSE_TIMEOUT);
        assert_eq!(response_timeout(50 << 30).as_secs(), 110 * 60);
    }
}
