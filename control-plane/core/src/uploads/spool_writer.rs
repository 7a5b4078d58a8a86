//! Buffering of incoming bytes into chunks, so that not every small read becomes a write to the spool.

use std::{pin::Pin, time::Duration};

use bytes::{Bytes, BytesMut};
use futures_util::{Stream, StreamExt as _};
use tokio::time::timeout;
use wcdn_crypto::sealing::Sealer;
use wcdn_store::uploads::{Upload, UploadLease};

use super::spool::{Spool, SpoolError, sealed::seal_frame};
use crate::refusal::Refusal;

/// The bytes of an upload, from a request body, a form part or gRPC messages. An error says why they stopped.
pub type UploadStream<'a> = Pin<&'a mut (dyn Stream<Item = Result<Bytes, Refusal>> + Send + 'a)>;

/// Largest buffered size at which a chunk is written, and the maximum size of a chunk.
const MAX_FLUSH_BYTES: usize = 768 << 10;
const MAX_CHUNK_BYTES: usize = 1 << 20;

/// Buffered writer for one spooled file.
pub(super) struct SpoolWriter<'a> {
    spool: &'a Spool,
    name: &'a str,
    /// The write lease, if other writers may compete for the file.
    lease: Option<&'a UploadLease>,
    /// Bytes written to the spool.
    written: u64,
    buffered: BytesMut,
    /// The keys and the size of a sealed entry. `written` then counts plaintext.
    sealer: Option<Sealer>,
    sealed_bytes: u64,
}

/// Returns the next chunk, or `None` at the end of the stream.
///
/// # Errors
/// [`Refusal::UploadBroken`], also if no data arrives before the timeout.
///
/// # Cancel safety
/// No data is lost if the future is dropped.
pub(super) async fn next_chunk(
    bytes: &mut UploadStream<'_>,
    stall_timeout: Duration,
) -> Result<Option<Bytes>, Refusal> {
    match timeout(stall_timeout, bytes.next()).await {
        Ok(next) => next.transpose(),
        Err(_) => Err(Refusal::UploadBroken),
    }
}

impl<'a> SpoolWriter<'a> {
    /// Creates a writer for a file that already has `written` bytes.
    pub(super) fn new(
        spool: &'a Spool,
        name: &'a str,
        lease: Option<&'a UploadLease>,
        written: u64,
    ) -> Self {
        Self {
            spool,
            name,
            lease,
            written,
            buffered: BytesMut::new(),
            sealer: None,
            sealed_bytes: 0,
        }
    }

    /// Seals all writes if there is a `sealer`. The entry then has `sealed_bytes` already.
    pub(super) fn sealed(self, sealer: Option<Sealer>, sealed_bytes: u64) -> Self {
        Self { sealer, sealed_bytes, ..self }
    }

    /// Records the bytes written so far as the upload's offset.
    pub(super) fn checkpoint(&self, upload: &mut Upload) {
        (upload.received, upload.sealed_bytes) = (self.written, self.sealed_bytes);
    }

    /// Returns the number of bytes written to the spool.
    pub(super) fn written_bytes(&self) -> u64 {
        self.written
    }

    /// Returns the total length, including buffered bytes.
    pub(super) fn total_bytes(&self) -> u64 {
        self.written + self.buffered.len() as u64
    }

    /// Returns the start of the file, as long as nothing has been written yet.
    pub(super) fn buffered_file_prefix(&self) -> Option<&[u8]> {
        (self.written == 0).then_some(&self.buffered[..])
    }

    pub(super) fn append_to_buffer(&mut self, bytes: &[u8]) {
        if self.buffered.is_empty() {
            // Reserve a whole chunk plus the overflow: growing gradually would double the memory per upload.
            self.buffered.reserve(self.flush_threshold() + bytes.len());
        }
        self.buffered.extend_from_slice(bytes);
    }

    /// Returns the size of a full chunk. It grows with the file, so that small uploads need little memory and large ones few writes.
    fn flush_threshold(&self) -> usize {
        usize::try_from(self.written / 8)
            .unwrap_or(usize::MAX)
            .clamp(self.spool.min_write_bytes(), MAX_FLUSH_BYTES)
    }

    /// Writes the buffer if it holds a full chunk.
    pub(super) async fn flush_if_full(&mut self) -> Result<(), SpoolError> {
        if self.buffered.len() < self.flush_threshold() { Ok(()) } else { self.flush().await }
    }

    /// Writes all buffered bytes. This also creates the file if it is empty.
    pub(super) async fn flush(&mut self) -> Result<(), SpoolError> {
        while !self.buffered.is_empty() || self.written == 0 {
            let chunk = self.buffered.split_to(self.buffered.len().min(MAX_CHUNK_BYTES)).freeze();
            let (name, count) = (self.name, chunk.len() as u64);
            let frame = self
                .sealer
                .as_ref()
                .filter(|_| count > 0)
                .map(|sealer| seal_frame(sealer, self.written, &chunk));
            let frame_len = frame.as_ref().map_or(0, Bytes::len) as u64;
            let (offset, chunk) =
                frame.map_or((self.written, chunk), |frame| (self.sealed_bytes, frame));
            let added = match self.lease {
                Some(lease) => self.spool.append_with_lease(lease, name, offset, chunk).await,
                None => self.spool.append(name, offset, chunk).await,
            };
            // Drop the buffer on failure, so that later bytes are not written at the wrong offset.
            added.inspect_err(|_| self.buffered.clear())?;
            self.written += count;
            self.sealed_bytes += frame_len;
            if count == 0 {
                break;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use wcdn_config::Uploads;
    use wcdn_proto::ByteSize;

    use super::*;
    use crate::testing::Backend;

    #[tokio::test]
    async fn chunk_after_a_rejected_chunk_does_not_take_its_offset() {
        let (fresh, store) = Backend::Sqlite.store().await;
        let config = Uploads { max_spool: ByteSize::new(9), ..Uploads::default() };
        let spool = Spool::open(&config, &fresh.location, &store).await.unwrap();
        let name = Spool::new_entry_name();
        let mut inlet = SpoolWriter::new(&spool, &name, None, 0);
        inlet.append_to_buffer(&vec![7; MAX_CHUNK_BYTES + 9]);
        assert!(matches!(inlet.flush_if_full().await, Err(SpoolError::Full)));
        inlet.flush().await.unwrap();
        assert_eq!((inlet.written_bytes(), spool.free_bytes().await.unwrap()), (0, 9));
    }
}
