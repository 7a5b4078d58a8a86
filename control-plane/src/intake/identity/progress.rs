//! Incremental computation of a large file's identity.

use std::{
    fs::File,
    io,
    sync::{Arc, OnceLock},
};

use tokio::sync::OwnedSemaphorePermit;
use wcdn_walrus::{Encoding, Hashing};

use super::{Identity, hashes, scratch::ScratchFiles, sequential::SequentialHasher, too_large};
use crate::{
    refusal::Refusal,
    spool::{Spool, SpoolError, blocking},
};

/// Maximum bytes hashed per incremental step, so that waiting for a step takes only milliseconds.
const MAX_STEP_BYTES: u64 = 4 << 20;

/// Hash state for the part of a file that has been processed.
#[derive(Debug)]
pub(super) struct HashProgress {
    spool: Spool,
    name: String,
    encoding: Encoding,
    bytes: Arc<File>,
    /// Boxed, because the hashers take a few kilobytes and move between threads.
    pass: Box<SequentialHasher>,
    /// Blob ID state and the file length that it is for, once known. The length determines the row boundaries.
    hashing: Option<(u64, Arc<Hashing>)>,
    failed: Arc<OnceLock<io::Error>>,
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
            bytes: Arc::new(spool.open_growing(name).await?),
            pass: Box::default(),
            hashing: None,
            failed: Arc::default(),
            _disk: disk,
        })
    }

    /// Returns the number of bytes hashed.
    pub(super) fn at(&self) -> u64 {
        self.pass.at()
    }

    /// Runs one step, on one thread, over the `there` bytes that have arrived.
    pub(super) async fn advance(
        mut self,
        there: u64,
        length: Option<u64>,
    ) -> Result<Self, Refusal> {
        let until = there.min(self.at() + MAX_STEP_BYTES);
        self.fill(until).await?;
        let hashing = match length {
            Some(length) => Some(self.hashing(length).await?),
            None => None,
        };
        let advancing = blocking(move || {
            self.pass.read(&self.bytes, until)?;
            while hashing.as_ref().is_some_and(|hashing| hashing.turn_ahead(until)) {}
            check_io_error(&self.failed).map(|()| self)
        });
        Ok(advancing.await?)
    }

    /// Makes the bytes up to `until` available in a local file. This is not CPU-bound.
    pub(super) async fn fill(&self, until: u64) -> Result<(), SpoolError> {
        self.spool.fill(&self.name, &self.bytes, self.at()..until).await
    }

    /// Finishes a file of `length` bytes, which must be [available locally](Self::fill), using `threads` threads for
    /// the blob ID.
    pub(super) async fn finish(mut self, length: u64, threads: usize) -> Result<Identity, Refusal> {
        let hashing = self.hashing(length).await?;
        let Self { bytes, mut pass, failed, .. } = self;
        let passing = blocking(move || Ok(pass.read(&bytes, length).map(|()| pass)?));
        let (pass, hashes) = tokio::try_join!(passing, hashes(hashing, threads))?;
        check_io_error(&failed)?;
        Ok(pass.finish(hashes.blob_id()))
    }

    /// Returns the blob ID state for `length`, reusing the current one unless it is for another length.
    async fn hashing(&mut self, length: u64) -> Result<Arc<Hashing>, Refusal> {
        if let Some((_, hashing)) = self.hashing.as_ref().filter(|(of, _)| *of == length) {
            return Ok(Arc::clone(hashing));
        }
        let (bytes, failed) = (Arc::clone(&self.bytes), Arc::clone(&self.failed));
        let kept = ScratchFiles { bytes, room: self.spool.temp_file().await?, failed };
        let encoding = self.encoding;
        let hashing = blocking(move || Ok(Hashing::elsewhere(encoding, Box::new(kept), length)));
        let hashing = Arc::new(hashing.await?.map_err(too_large)?);
        self.hashing = Some((length, Arc::clone(&hashing)));
        Ok(hashing)
    }
}

/// Returns the recorded read or write error, if any. The hashes are invalid after one.
fn check_io_error(failed: &OnceLock<io::Error>) -> Result<(), SpoolError> {
    failed.get().map_or(Ok(()), |error| Err(io::Error::from(error.kind()).into()))
}
