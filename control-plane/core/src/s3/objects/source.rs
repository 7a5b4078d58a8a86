//! Sequential reads of an object's bytes, with failover from the spool to edges and then to aggregators.

use std::{
    collections::VecDeque, error::Error, fs::File, ops::Range, os::unix::fs::FileExt as _,
    sync::Arc, time::Duration,
};

use bytes::{Buf as _, Bytes};
use tokio::time::{Instant, timeout};
use tokio_util::sync::DropGuard;
use wcdn_proto::{ContentId, pb::admin::v1::VersionState};
use wcdn_store::{files::model::Version, s3::model::ObjectContent};
use wcdn_walrus::{Aggregator, BlobResponse};

use crate::{
    publishing::sources::{all_edges, pick_aggregators, pick_edges},
    s3::{
        api::S3Api,
        error::{S3Code, S3Error, S3Result},
    },
    uploads::spool::run_blocking,
};

/// Maximum size of one read from the spool.
const SPOOL_CHUNK_BYTES: u64 = 256 << 10;

/// Idle timeouts. An aggregator sends nothing until it has the whole blob.
const EDGE_TIMEOUT: Duration = Duration::from_secs(20);
const AGGREGATOR_TIMEOUT: Duration = Duration::from_secs(180);

/// How often a read reconnects to a source that had been sending data. Edges close the connections of slow readers.
const MAX_RECONNECTS: u32 = 3;

/// Age from which a transfer that made progress resets that count, so that a slow download can last as long as it needs.
const LONG_TRANSFER: Duration = Duration::from_secs(30);

/// Maximum number of edges that one read searches for an expired object.
const MAX_EDGES_FOR_EXPIRED: usize = 16;

type SourceError = Box<dyn Error + Send + Sync>;

/// The reason why a [`SourceReader`] returned no bytes.
#[derive(Debug)]
pub(super) enum ReadError {
    /// No source that the reader may use is left.
    Exhausted,
    /// An edge aborted a response that was being trusted. It also does that when the bytes so far fail verification.
    Aborted,
    Failed(S3Error),
}

impl From<ReadError> for S3Error {
    fn from(error: ReadError) -> Self {
        match error {
            ReadError::Failed(error) => error,
            ReadError::Exhausted | ReadError::Aborted => S3Code::ServiceUnavailable.error(
                "no edge or aggregator returned verifiable content for this object; retry later",
            ),
        }
    }
}

/// Reads a byte range from the first source that works, and continues at the same offset if that source fails.
pub(super) struct SourceReader {
    s3: S3Api,
    content: ObjectContent,
    remaining: Range<u64>,
    /// Whether to use only the spool, and edges that verify their response, because the caller cannot check the bytes.
    pub(super) needs_trusted_source: bool,
    /// The sources on Walrus that have not failed, once the spool is out of the question. The first is in use.
    remotes: Option<VecDeque<Remote>>,
    /// The open spool entry, which stays readable if the object is overwritten or published meanwhile.
    spool_file: Option<Arc<File>>,
    /// The lease that does the same for an entry in the database.
    spool_lease: Option<DropGuard>,
    transfer: Option<Transfer>,
    reconnects: u32,
    /// The highest offset at which a source has failed.
    furthest_failure: u64,
}

#[derive(Clone)]
struct Remote {
    client: Aggregator,
    content: ContentId,
    is_edge: bool,
}

/// A response that is being read.
struct Transfer {
    response: BlobResponse,
    /// Bytes that were received but not returned yet.
    buffer: Bytes,
    /// Bytes to discard, from a source that ignored the range.
    skip: u64,
    has_delivered: bool,
    started: Instant,
}

impl SourceReader {
    pub(super) fn new(s3: &S3Api, content: &ObjectContent, range: Range<u64>) -> Self {
        Self {
            s3: s3.clone(),
            content: content.clone(),
            remaining: range,
            needs_trusted_source: false,
            remotes: None,
            spool_file: None,
            spool_lease: None,
            transfer: None,
            reconnects: 0,
            furthest_failure: 0,
        }
    }

    /// Continues at `offset`, with the same source.
    pub(super) fn rewind(&mut self, offset: u64) {
        (self.remaining.start, self.transfer) = (offset, None);
    }

    /// Abandons the current source because its bytes were wrong, and continues at `offset` with the next one.
    pub(super) fn reject_source(&mut self, offset: u64) {
        let (file, from_spool) = (&self.content.file, self.content.spool.is_some());
        tracing::warn!(%file, from_spool, "a source returned wrong bytes for an S3 object");
        self.drop_source();
        self.rewind(offset);
    }

    /// Returns the next 1 to `max_len` bytes. At least one byte of the range must remain.
    pub(super) async fn read(&mut self, max_len: u64) -> Result<Bytes, ReadError> {
        let max_len = max_len.min(self.remaining.end - self.remaining.start);
        loop {
            let result = match self.content.spool.clone() {
                Some(name) => self.read_spool(&name, max_len).await,
                None => {
                    if self.remotes.is_none() {
                        self.remotes = Some(self.find_remotes().await.map_err(ReadError::Failed)?);
                    }
                    let remote = self.remotes.as_ref().and_then(VecDeque::front);
                    let remote = remote.cloned().ok_or_else(|| self.exhausted_error())?;
                    self.read_remote(&remote, max_len).await
                }
            };
            match result {
                Ok(chunk) => {
                    self.remaining.start += chunk.len() as u64;
                    return Ok(chunk);
                }
                Err(error) => {
                    let (file, error) = (&self.content.file, &*error as &dyn Error);
                    tracing::debug!(%file, error, "cannot read an S3 object from this source");
                }
            }
            let was_long =
                self.transfer.as_ref().is_some_and(|it| it.started.elapsed() >= LONG_TRANSFER);
            if was_long && self.remaining.start > self.furthest_failure {
                self.reconnects = 0;
            }
            self.furthest_failure = self.furthest_failure.max(self.remaining.start);
            let has_delivered = self.transfer.take().is_some_and(|it| it.has_delivered);
            if has_delivered && self.reconnects < MAX_RECONNECTS {
                self.reconnects += 1;
            } else {
                self.drop_source();
            }
            if has_delivered && self.needs_trusted_source {
                return Err(ReadError::Aborted);
            }
        }
    }

    fn exhausted_error(&self) -> ReadError {
        let version = &self.content.version;
        // With a digest, the caller goes on to sources that it does not trust.
        let has_fallback = self.needs_trusted_source && version.digest.is_some();
        if version.stored.state == VersionState::Expired && !has_fallback {
            return ReadError::Failed(expired_error(version));
        }
        ReadError::Exhausted
    }

    fn drop_source(&mut self) {
        match &mut self.remotes {
            Some(remotes) => drop(remotes.pop_front()),
            None => {
                self.content.spool = None;
                self.spool_file = None;
                self.spool_lease = None;
            }
        }
    }

    async fn read_spool(&mut self, name: &str, max_len: u64) -> Result<Bytes, SourceError> {
        let (spool, offset) = (self.s3.intake.spool(), self.remaining.start);
        let length = usize::try_from(max_len.min(SPOOL_CHUNK_BYTES))?;
        if self.spool_file.is_none() && offset + (length as u64) < self.remaining.end {
            self.spool_file = spool.open_entry_in_place(name).await?.map(Arc::new);
            if self.spool_file.is_none() && self.spool_lease.is_none() {
                self.spool_lease =
                    Some(self.s3.intake.lease_entry(name, self.content.version.size));
            }
        }
        let chunk = match self.spool_file.clone() {
            None => spool.read(name, offset, length).await?,
            Some(file) => {
                let read = run_blocking(move || {
                    let mut chunk = vec![0; length];
                    file.read_exact_at(&mut chunk, offset)?;
                    Ok(chunk.into())
                });
                read.await?
            }
        };
        if chunk.is_empty() { Err("the spool entry is gone".into()) } else { Ok(chunk) }
    }

    async fn read_remote(&mut self, remote: &Remote, max_len: u64) -> Result<Bytes, SourceError> {
        let idle_timeout = if remote.is_edge { EDGE_TIMEOUT } else { AGGREGATOR_TIMEOUT };
        let transfer = match &mut self.transfer {
            Some(transfer) => transfer,
            empty @ None => {
                let (range, size) = (self.remaining.clone(), self.content.version.size);
                let request = Box::pin(remote.request(range, size, self.needs_trusted_source));
                empty.insert(timeout(idle_timeout, request).await??)
            }
        };
        while transfer.buffer.is_empty() {
            let chunk = timeout(idle_timeout, transfer.response.chunk()).await??;
            transfer.buffer = chunk.ok_or("the response ended early")?;
            let skipped = transfer.skip.min(transfer.buffer.len() as u64);
            transfer.buffer.advance(usize::try_from(skipped)?);
            transfer.skip -= skipped;
        }
        transfer.has_delivered = true;
        let length = usize::try_from(max_len).unwrap_or(usize::MAX).min(transfer.buffer.len());
        Ok(transfer.buffer.split_to(length))
    }

    /// Lists the sources on Walrus. A version that was pending when the read began may have been certified since.
    async fn find_remotes(&self) -> S3Result<VecDeque<Remote>> {
        let ObjectContent { file, version, .. } = &self.content;
        let content = match version.stored.state {
            VersionState::Certified => certified_content(version)?,
            VersionState::Expired => return self.find_cached_copies().await,
            _ => {
                let store = &self.s3.records.store;
                let query = store.list_file_versions(file, version.number.saturating_add(1), 1);
                let latest = store.in_time(query).await?.pop().filter(|it| it.blob == version.blob);
                certified_content(&latest.ok_or_else(|| {
                    S3Code::ServiceUnavailable
                        .error("the object was overwritten or deleted during the read; retry")
                })?)?
            }
        };
        let edges = pick_edges(&self.s3.nodes, &self.s3.downloads.http);
        let edges = edges.into_iter().map(|client| (client, true));
        let aggregators = pick_aggregators(&self.s3.health).into_iter().map(|it| (it, false));
        let remote = |(client, is_edge): (Aggregator, bool)| Remote {
            client: client.bypassing_cached_404(),
            content,
            is_edge,
        };
        Ok(edges.chain(aggregators).map(remote).collect())
    }

    /// Lists the edges that may still have an expired version. There are none unless it was imported or meant to renew.
    async fn find_cached_copies(&self) -> S3Result<VecDeque<Remote>> {
        let ObjectContent { file, version, .. } = &self.content;
        let store = &self.s3.records.store;
        let is_served = store.in_time(store.is_version_served_by_id(file, version.number)).await?;
        let content = version.stored.content.filter(|_| is_served);
        let content = content.ok_or_else(|| expired_error(version))?;
        let edges = all_edges(&self.s3.nodes, &self.s3.downloads.http).live;
        let remote = |client: Aggregator| Remote { client, content, is_edge: true };
        Ok(edges.into_iter().take(MAX_EDGES_FOR_EXPIRED).map(remote).collect())
    }
}

impl Remote {
    async fn request(
        &self,
        range: Range<u64>,
        size: u64,
        must_be_trusted: bool,
    ) -> Result<Transfer, SourceError> {
        if must_be_trusted && !self.is_edge {
            return Err("an aggregator's bytes are not verified".into());
        }
        let part = range.start..=range.end - 1;
        let response = match &self.content {
            ContentId::Patch(id) if self.is_edge && range != (0..size) => {
                self.client.file_part(id, part).await?
            }
            ContentId::Patch(id) => self.client.file(id).await?,
            ContentId::Blob(id) if range == (0..size) => self.client.blob(id).await?,
            ContentId::Blob(id) if self.is_edge => self.client.blob_range(id, part).await?,
            ContentId::Blob(id) => self.client.blob_part(id, part, Some(size)).await?,
        };
        if must_be_trusted && !response.is_immutable() {
            return Err("the edge did not verify the content".into());
        }
        let skip = range.start.checked_sub(response.offset()).filter(|_| response.total() == size);
        let skip = skip.ok_or("the response has the wrong size or offset")?;
        Ok(Transfer {
            response,
            buffer: Bytes::new(),
            skip,
            has_delivered: false,
            started: Instant::now(),
        })
    }
}

fn expired_error(version: &Version) -> S3Error {
    S3Code::InvalidObjectState.error(format!(
        "the object's storage on Walrus expired in epoch {}; upload it again",
        version.stored.end_epoch
    ))
}

/// Returns the ID under which Walrus has a version.
fn certified_content(version: &Version) -> S3Result<ContentId> {
    match (version.stored.state, version.stored.content) {
        (VersionState::Certified, Some(content)) => Ok(content),
        (VersionState::Expired, _) => Err(expired_error(version)),
        (VersionState::Failed, _) => Err(S3Code::InvalidObjectState.error(format!(
            "the object was not stored on Walrus, and its data is no longer available ({}); \
             upload it again",
            version.stored.problem
        ))),
        _ => Err(S3Code::ServiceUnavailable.error(
            "the object is not on Walrus yet, and cannot be read from the spool; retry later",
        )),
    }
}
