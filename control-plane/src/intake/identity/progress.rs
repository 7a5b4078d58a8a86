//! How far the identity of a large file is.

use std::{
    fs::File,
    io,
    sync::{Arc, OnceLock},
};

use tokio::sync::OwnedSemaphorePermit;
use wcdn_walrus::{Encoding, Hashing};

use super::{Identity, hashes, kept::Kept, pass::Pass, too_large};
use crate::{
    refusal::Refusal,
    spool::{Spool, SpoolError, blocking},
};

/// The most bytes that one step ahead has the digest see: whoever waits for its end waits for milliseconds.
const STRIDE: u64 = 4 << 20;

/// What is known of the first bytes of a file.
#[derive(Debug)]
pub(super) struct Progress {
    spool: Spool,
    name: String,
    encoding: Encoding,
    bytes: Arc<File>,
    /// Boxed: hashers are some kilobytes, and it is handed from thread to thread.
    pass: Box<Pass>,
    /// With the length that it is for, once one is known: that decides where rows end.
    hashing: Option<(u64, Arc<Hashing>)>,
    failed: Arc<OnceLock<io::Error>>,
    _disk: OwnedSemaphorePermit,
}

impl Progress {
    /// Of what is kept under this name, with room on the disk for it.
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
            bytes: Arc::new(spool.growing(name).await?),
            pass: Box::default(),
            hashing: None,
            failed: Arc::default(),
            _disk: disk,
        })
    }

    /// Bytes that it has seen.
    pub(super) fn at(&self) -> u64 {
        self.pass.at()
    }

    /// Takes a step with the bytes that are `there` of a file whose length may be known, on one thread.
    pub(super) async fn advance(
        mut self,
        there: u64,
        length: Option<u64>,
    ) -> Result<Self, Refusal> {
        let until = there.min(self.at() + STRIDE);
        self.fill(until).await?;
        let hashing = match length {
            Some(length) => Some(self.hashing(length).await?),
            None => None,
        };
        let advancing = blocking(move || {
            self.pass.read(&self.bytes, until)?;
            while hashing.as_ref().is_some_and(|hashing| hashing.turn_ahead(until)) {}
            failure(&self.failed).map(|()| self)
        });
        Ok(advancing.await?)
    }

    /// Sees to it that the bytes up to a place are at hand, which takes no processor.
    pub(super) async fn fill(&self, until: u64) -> Result<(), SpoolError> {
        self.spool.fill(&self.name, &self.bytes, self.at()..until).await
    }

    /// Does the rest of a file of so many bytes, which are [at hand](Self::fill), with so many threads for its id.
    pub(super) async fn finish(mut self, length: u64, threads: usize) -> Result<Identity, Refusal> {
        let hashing = self.hashing(length).await?;
        let Self { bytes, mut pass, failed, .. } = self;
        let passing = blocking(move || Ok(pass.read(&bytes, length).map(|()| pass)?));
        let (pass, hashes) = tokio::try_join!(passing, hashes(hashing, threads))?;
        failure(&failed)?;
        Ok(pass.finish(hashes.blob_id()))
    }

    /// That of a file of this length: what is begun already, unless it was for another.
    async fn hashing(&mut self, length: u64) -> Result<Arc<Hashing>, Refusal> {
        if let Some((_, hashing)) = self.hashing.as_ref().filter(|(of, _)| *of == length) {
            return Ok(Arc::clone(hashing));
        }
        let (bytes, failed) = (Arc::clone(&self.bytes), Arc::clone(&self.failed));
        let kept = Kept { bytes, room: self.spool.unnamed().await?, failed };
        let encoding = self.encoding;
        let hashing = blocking(move || Ok(Hashing::elsewhere(encoding, Box::new(kept), length)));
        let hashing = Arc::new(hashing.await?.map_err(too_large)?);
        self.hashing = Some((length, Arc::clone(&hashing)));
        Ok(hashing)
    }
}

/// No hashes are believed of a file that could not be read, or beside which nothing could be written.
fn failure(failed: &OnceLock<io::Error>) -> Result<(), SpoolError> {
    failed.get().map_or(Ok(()), |error| Err(io::Error::from(error.kind()).into()))
}
