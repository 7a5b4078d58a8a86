//! Incremental computation of a large file's identity.

use std::{
    fs::File,
    io,
    sync::{Arc, OnceLock},
};

use tokio::sync::OwnedSemaphorePermit;
use wcdn_walrus::{Encoding, Hashing};

use super::{
    ContentHashes, blob_too_large_refusal, compute_sliver_hashes, scratch::ScratchFiles,
    sequential::SequentialHasher,
};
use crate::{
    refusal::Refusal,
    uploads::spool::{Spool, SpoolError, run_blocking},
};

/// Maximum bytes hashed per incremental step, so that waiting for a step takes only milliseconds.
const MAX_STEP_BYTES: u64 = 4 << 20;

/// Hash state for the part of a file that has been processed.
#[derive(Debug)]
pub(super) struct HashProgress {
    spool: Spool,
    name: String,
    encoding: Encoding,
    file: Arc<File>,
    /// Boxed, because the hashers take a few kilobytes and move between threads.
    sequential: Box<SequentialHasher>,
    /// Blob ID state and the file length that it is for, once known. The length determines the row boundaries.
    hashing: Option<(u64, Arc<Hashing>)>,
    io_error: Arc<OnceLock<io::Error>>,
    _disk: OwnedSemaphorePermit,
}

impl HashProgress {
    /// Starts on the spooled file `name`, holding the `disk` reservation.
    pub(super) async fn begin(
        spool: &Spool,
        name: &str,
        encoding: Encoding,
        disk: OwnedSemaphorePermit,
    ) -> Result<Self, SpoolError> {
        Ok(Self {
            spool: spool.clone(),
            name: name.to_owned(),
            encoding,
            file: Arc::new(spool.open_incomplete_entry(name).await?),
            sequential: Box::default(),
            hashing: None,
            io_error: Arc::default(),
            _disk: disk,
        })
    }

    /// Returns the number of bytes hashed.
    pub(super) fn offset(&self) -> u64 {
        self.sequential.offset()
    }

    /// Runs one step, on one thread, over the `written` bytes that have arrived.
    pub(super) async fn advance(
        mut self,
        written: u64,
        length: Option<u64>,
    ) -> Result<Self, Refusal> {
        let until = written.min(self.offset() + MAX_STEP_BYTES);
        self.fill_local_file(until).await?;
        let hashing = match length {
            Some(length) => Some(self.blob_id_state(length).await?),
            None => None,
        };
        let step = run_blocking(move || {
            self.sequential.hash_file_until(&self.file, until)?;
            while hashing.as_ref().is_some_and(|hashing| hashing.turn_ahead(until)) {}
            check_io_error(&self.io_error).map(|()| self)
        });
        Ok(step.await?)
    }

    /// Makes the bytes up to `until` available in a local file. This is not CPU-bound.
    pub(super) async fn fill_local_file(&self, until: u64) -> Result<(), SpoolError> {
        self.spool.ensure_range_in_file(&self.name, &self.file, self.offset()..until).await
    }

    /// Finishes a file of `length` bytes, which must be [available locally](Self::fill), using `threads` threads for
    /// the blob ID.
    pub(super) async fn finish(
        mut self,
        length: u64,
        threads: usize,
    ) -> Result<ContentHashes, Refusal> {
        let hashing = self.blob_id_state(length).await?;
        let Self { file, mut sequential, io_error, hashing: scratch, .. } = self;
        let sequential_task = run_blocking(move || {
            Ok(sequential.hash_file_until(&file, length).map(|()| sequential)?)
        });
        let (sequential, hashes) =
            tokio::try_join!(sequential_task, compute_sliver_hashes(hashing, threads))?;
        // Closing a large temporary file is slow, and the response need not wait for it.
        tokio::task::spawn_blocking(move || drop(scratch));
        check_io_error(&io_error)?;
        Ok(sequential.finish(hashes.blob_id()))
    }

    /// Returns the blob ID state for `length`, reusing the current one unless it is for another length.
    async fn blob_id_state(&mut self, length: u64) -> Result<Arc<Hashing>, Refusal> {
        if let Some((_, hashing)) =
            self.hashing.as_ref().filter(|(hashed_length, _)| *hashed_length == length)
        {
            return Ok(Arc::clone(hashing));
        }
        let (file, io_error) = (Arc::clone(&self.file), Arc::clone(&self.io_error));
        let scratch =
            ScratchFiles { source: file, temp_file: self.spool.temp_file().await?, io_error };
        let encoding = self.encoding;
        let hashing =
            run_blocking(move || Ok(Hashing::elsewhere(encoding, Box::new(scratch), length)));
        let hashing = Arc::new(hashing.await?.map_err(blob_too_large_refusal)?);
        self.hashing = Some((length, Arc::clone(&hashing)));
        Ok(hashing)
    }
}

/// Returns the recorded read or write error, if any. The hashes are invalid after one.
pub(super) fn check_io_error(io_error: &OnceLock<io::Error>) -> Result<(), SpoolError> {
    io_error.get().map_or(Ok(()), |error| Err(io::Error::from(error.kind()).into()))
}
