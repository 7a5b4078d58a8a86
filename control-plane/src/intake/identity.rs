//! The id that a file will have on Walrus, what IPFS calls it, and the digest of its bytes, in bounded memory.
//!
//! Small files are held while they are hashed. Of others rows and columns are read from where they are kept, and what
//! extends them, half as much again, is written beside them. What needs no later byte is computed while they arrive
//! (`following`): digest, CID, and, if the length was said, the rows of the file itself. The rows that extend it depend
//! on all of its bytes, so two thirds of the id are left for the end.

mod disk;
mod following;
mod kept;
mod pass;
mod progress;

use std::{io, sync::Arc, thread::available_parallelism};

use futures_util::future::try_join_all;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use wcdn_ipfs::Cid;
use wcdn_proto::BlobId;
use wcdn_walrus::{BlobTooLarge, Encoding, Hashing, SliverHashes, Turn};

pub(super) use self::following::{Arrived, Following};
use self::{disk::Disk, pass::Pass, progress::Progress};
use crate::{
    config::Uploads,
    refusal::Refusal,
    spool::{Spool, SpoolError, blocking},
};

/// Computes ids on threads that may block, as many at once as there are cores. Clones share them.
#[derive(Debug, Clone)]
pub(crate) struct Identifier {
    encoding: Encoding,
    cores: u32,
    threads: Arc<Semaphore>,
    /// For files that are whole, and for those that arrive: these take as long as their clients like.
    disk: Disk,
    disk_ahead: Disk,
}

/// What the bytes of a file are.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Identity {
    pub(crate) id: BlobId,
    /// BLAKE3.
    pub(crate) digest: [u8; 32],
    /// What IPFS calls them, added by `ipfs add --cid-version=1`.
    pub(crate) cid: Cid,
}

/// The longest file that is held.
const HELD: u64 = 8 << 20;

/// Memory of all threads together: each takes a fifteenth of its file.
const MEMORY: u64 = 256 << 20;

impl Identifier {
    pub(crate) fn new(encoding: Encoding, config: &Uploads) -> Self {
        let cores = available_parallelism().map_or(1, |cores| cores.get());
        let cores = u32::try_from(cores).unwrap_or(u32::MAX);
        let threads = Arc::new(Semaphore::new(usize::try_from(cores).unwrap_or(1)));
        let [disk, disk_ahead] = [(); 2].map(|()| Disk::new(config.max_file.bytes()));
        Self { encoding, cores, threads, disk, disk_ahead }
    }

    /// What the bytes are that are kept under this name, of which there are so many.
    ///
    /// # Errors
    /// If Walrus takes no files of this length, or the bytes cannot be read.
    pub(crate) async fn identify(
        &self,
        spool: &Spool,
        name: &str,
        length: u64,
    ) -> Result<Identity, Refusal> {
        self.go_on(spool, name, length, None).await
    }

    /// The same, from where somebody is who has followed them.
    pub(super) async fn go_on(
        &self,
        spool: &Spool,
        name: &str,
        length: u64,
        following: Option<Following>,
    ) -> Result<Identity, Refusal> {
        if length <= HELD {
            return self.identify_held(spool, name, length).await;
        }
        let progress = match following {
            Some(following) => following.end().await,
            None => None,
        };
        let progress = match progress {
            Some(progress) => progress,
            None => {
                let disk = self.disk.take(length).await;
                Progress::begin(spool, name, self.encoding, disk).await?
            }
        };
        progress.fill(length).await?;
        let mut threads = vec![self.thread(length).await];
        // Cores that would be idle.
        threads.extend(std::iter::from_fn(|| self.another_thread(length)));
        progress.finish(length, threads.len()).await
    }

    async fn identify_held(
        &self,
        spool: &Spool,
        name: &str,
        length: u64,
    ) -> Result<Identity, Refusal> {
        let _thread = self.thread(length).await;
        let (mut pieces, mut at) = (Vec::new(), 0);
        while at < length {
            let left = usize::try_from(length - at).unwrap_or(usize::MAX);
            let piece = spool.read(name, at, left).await?;
            if piece.is_empty() {
                return Err(SpoolError::from(io::Error::from(io::ErrorKind::UnexpectedEof)).into());
            }
            at += piece.len() as u64;
            pieces.push(piece);
        }
        let encoding = self.encoding;
        let identifying = blocking(move || {
            let mut pass = Pass::default();
            pieces.iter().for_each(|piece| pass.update(piece));
            Ok(wcdn_walrus::blob_id(encoding, &pieces).map(|id| pass.finish(id)))
        });
        identifying.await?.map_err(too_large)
    }

    /// How many of the permits a thread takes: more than one, if its memory would be that of several.
    fn permits(&self, length: u64) -> u32 {
        let share = (MEMORY / u64::from(self.cores)).max(1);
        let needed = u32::try_from((length / 15).div_ceil(share)).unwrap_or(u32::MAX);
        needed.clamp(1, self.cores)
    }

    async fn thread(&self, length: u64) -> OwnedSemaphorePermit {
        let taking = Arc::clone(&self.threads).acquire_many_owned(self.permits(length));
        taking.await.expect("nobody closes it")
    }

    fn another_thread(&self, length: u64) -> Option<OwnedSemaphorePermit> {
        Arc::clone(&self.threads).try_acquire_many_owned(self.permits(length)).ok()
    }
}

fn too_large(error: BlobTooLarge) -> Refusal {
    Refusal::FileTooLarge { most: error.most }
}

/// Takes all steps that are left, on so many threads.
async fn hashes(hashing: Arc<Hashing>, threads: usize) -> Result<SliverHashes, SpoolError> {
    loop {
        let turns = (0..threads).map(|_| {
            let hashing = Arc::clone(&hashing);
            blocking(move || Ok(take_turns(&hashing)))
        });
        if let Some(hashes) = try_join_all(turns).await?.into_iter().flatten().next() {
            return Ok(hashes);
        }
    }
}

/// Takes turns until there is nothing to do now. Whoever takes the last one has the hashes.
fn take_turns(hashing: &Hashing) -> Option<SliverHashes> {
    loop {
        match hashing.turn(&mut || {}) {
            Turn::Took => {}
            // The others have left when the last rows were taken: all come again for the columns.
            Turn::Wait | Turn::Opened => return None,
            Turn::Done(hashes) => return Some(hashes),
        }
    }
}

#[cfg(test)]
mod tests;
