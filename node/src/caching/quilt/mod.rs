//! Files of quilts: cut out of the verified quilt, or fetched and proved column by column.

mod columns;
mod context;
mod file_entry;
mod for_peers;
mod from_disk;
mod from_peers;
mod from_slices;
mod large_file;
mod part_source;
mod prefetch;
mod regions;
mod sources;
mod stored_quilt;
mod strategy;
mod whole_quilt;

use std::{sync::Arc, time::Duration};

use tokio::time::timeout;
use wcdn_types::{BlobId, ContentId, Position, QuiltPatchId};
use wcdn_walrus::quilt::QuiltError;

#[doc(hidden)]
pub use self::QuiltReadContext as Means;
#[allow(deprecated)]
pub use self::context::Context;
pub(crate) use self::from_disk::StoredFile;
use self::from_peers::PeerFile;
pub(crate) use self::large_file::SharedLargeFile;
use self::sources::{FilePart, IndexPart, PartRead};
pub(crate) use self::sources::{FoundFile, IndexRead};
pub use self::{context::QuiltReadContext, large_file::LargeFile};
pub use crate::entry::quilt_index::CachedQuiltIndex;
#[allow(deprecated)]
pub use crate::entry::quilt_index::Indexed;
use crate::{
    cache::{
        Cache,
        fill::{Fills, MAX_SMALL_QUILT, error::FillError},
    },
    clients::Account,
    content::ServedFrom,
    entry::{Entry, Key, Part, quilt_index::QuiltLayout},
    event_log::metrics::Tier,
    fetch::trace::Trace,
    single_flight::SingleFlight,
};

/// Names and files of quilts.
///
/// A small quilt is fetched and verified like every blob, by one node of the region, and its files are cut
/// out of it. Of a large one that the region lacks only columns are fetched: those of the index, and those of
/// the file.
#[derive(Debug, Clone)]
pub struct Quilts {
    context: QuiltReadContext,
    /// One fetches an index or a file, and the others wait.
    single_flight: Arc<SingleFlight<Load>>,
}

/// Work that concurrent requests share.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Load {
    /// Choosing between the whole quilt and its columns.
    Strategy(BlobId),
    Index(BlobId),
    File(QuiltPatchId),
    /// Loading a quilt from disk for a peer.
    Whole(BlobId),
    PeerIndex(BlobId),
    PeerFile(QuiltPatchId),
    RegionPart(Key),
    /// Reading a file, or the index for `Part::Whole`, out of cached slices.
    Slices(Key),
}

/// The result of a read, with the tier that supplied the bytes.
type Sourced<T> = Result<(T, ServedFrom), QuiltServeError>;

/// A file that can be sent.
#[derive(Debug)]
pub enum File {
    /// All of it is here.
    Entry(Arc<Entry>),
    /// It is too large to hold, and comes column by column.
    Large(Box<LargeFile>),
}

/// Why a file of a quilt is not served.
#[derive(Debug, thiserror::Error)]
pub enum QuiltServeError {
    /// The quilt could not be had.
    #[error(transparent)]
    Fill(#[from] Arc<FillError>),
    /// It has no such file.
    #[error("the file was not found in the quilt (a Walrus bundle of small files)")]
    NoSuchPatch,
    /// The blob is not a quilt, or not where the columns say.
    #[error("not a quilt")]
    NotAQuilt(#[source] QuiltError),
    /// The memory budget has no room for the file.
    #[error("not enough free cache memory")]
    NoRoom,
}

impl From<FillError> for QuiltServeError {
    fn from(error: FillError) -> Self {
        Self::Fill(Arc::new(error))
    }
}

/// How often a request begins anew because its quilt was purged while it was cut.
const MAX_OVERTAKEN: usize = 4;

/// Quilts up to this size are fetched as a whole: an aggregator reads them within a second, and then the region has
/// all of their files, for one request.
const SMALL: u64 = MAX_SMALL_QUILT;

/// Indexes and files fetched at once.
const MAX_FETCHING: usize = 512;

impl Quilts {
    /// No quilts yet.
    pub fn new(context: QuiltReadContext) -> Self {
        Self { context, single_flight: Arc::new(SingleFlight::new(MAX_FETCHING)) }
    }

    fn cache(&self) -> &Cache {
        &self.context.cache
    }

    fn fills(&self) -> &Fills {
        &self.context.fills
    }

    /// The file of this name, if the quilt's index is in memory; `None` if it must be fetched.
    pub fn known(
        &self,
        quilt: BlobId,
        identifier: &str,
    ) -> Option<Result<QuiltPatchId, QuiltServeError>> {
        Some(
            self.kept(&quilt)?.find_patch_id(quilt, identifier).ok_or(QuiltServeError::NoSuchPatch),
        )
    }

    /// The file of this name.
    ///
    /// # Errors
    /// [`QuiltServeError`], with `NoSuchPatch` only where the index has no such name.
    pub async fn resolve(
        &self,
        quilt: BlobId,
        identifier: &str,
        account: &Account,
        patience: Duration,
    ) -> Result<QuiltPatchId, QuiltServeError> {
        let indexed = self.list(quilt, account, patience).await?;
        indexed.find_patch_id(quilt, identifier).ok_or(QuiltServeError::NoSuchPatch)
    }

    /// The list of files, as the aggregator gives it.
    ///
    /// # Errors
    /// [`QuiltServeError`].
    pub async fn list(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
    ) -> Result<Arc<CachedQuiltIndex>, QuiltServeError> {
        Ok(self.list_with_source(id, account, patience).await?.0)
    }

    /// Like [`Self::list`], and also returns the tier that supplied the index.
    pub(crate) async fn list_with_source(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
    ) -> Sourced<Arc<CachedQuiltIndex>> {
        for _ in 0..MAX_OVERTAKEN {
            let reading = timeout(patience, Box::pin(self.read_index(id, account, patience)));
            let (indexed, source) =
                reading.await.map_err(|_| self.timeout_error(&id, patience))??;
            if self.admits(&id, indexed.fetch_log_position()) {
                return Ok((indexed, source));
            }
        }
        Err(FillError::Overtaken.into())
    }

    /// A file, cut out of its quilt or fetched by its columns if need be.
    ///
    /// # Errors
    /// [`QuiltServeError`].
    pub async fn patch(
        &self,
        id: QuiltPatchId,
        account: &Account,
        patience: Duration,
    ) -> Result<File, QuiltServeError> {
        let part = FilePart { id, index_read: None, accepts_peer_ranges: false };
        match self.find(part, account, patience).await?.0 {
            FoundFile::Fetched(file) => Ok(file),
            FoundFile::OnPeer(_) => unreachable!("the read did not accept ranges from a peer"),
        }
    }

    /// Like [`Self::patch`], but a large file may stay on a peer. Also returns the tier that supplied the file.
    pub(crate) async fn fetch_file(
        &self,
        id: QuiltPatchId,
        account: &Account,
        patience: Duration,
        index_read: Option<IndexRead>,
    ) -> Sourced<FoundFile> {
        self.find(FilePart { id, index_read, accepts_peer_ranges: true }, account, patience).await
    }

    async fn find(
        &self,
        part: FilePart,
        account: &Account,
        patience: Duration,
    ) -> Sourced<FoundFile> {
        for _ in 0..MAX_OVERTAKEN {
            let read = PartRead::new(self, account, patience, part, ContentId::Patch(part.id));
            let finding = timeout(patience, read.run(part.index_read));
            let (file, source) =
                finding.await.map_err(|_| self.timeout_error(&part.id.quilt(), patience))??;
            let token = match &file {
                FoundFile::Fetched(File::Entry(entry)) => entry.record().token,
                FoundFile::Fetched(File::Large(file)) => file.log_position(),
                // Each of its ranges is checked when it is read.
                FoundFile::OnPeer(_) => return Ok((file, source)),
            };
            if self.admits(&part.id.quilt(), token) {
                return Ok((file, source));
            }
        }
        Err(FillError::Overtaken.into())
    }

    /// Returns the error for a viewer who has waited for a quilt for `waited`.
    fn timeout_error(&self, quilt: &BlobId, waited: Duration) -> FillError {
        match self.fills().is_verifying(quilt) {
            true => FillError::Verifying,
            false => part_source::timeout_error(waited),
        }
    }

    fn admits(&self, quilt: &BlobId, token: Position) -> bool {
        self.cache().log().admits(quilt, token, Tier::Fill)
    }

    /// Returns the index of a quilt that is read by column, or `None` if the whole quilt should be fetched instead.
    async fn index(
        &self,
        layout: &QuiltLayout,
        account: &Account,
        patience: Duration,
        trace: &Trace,
    ) -> Result<Option<Arc<CachedQuiltIndex>>, QuiltServeError> {
        let kept = || self.kept(&layout.id).filter(|indexed| indexed.layout.is_some());
        if let Some(indexed) = kept() {
            return Ok(Some(indexed));
        }
        let permit = self.single_flight.acquire(Load::Index(layout.id), patience).await;
        let _permit = permit.ok_or(QuiltServeError::NoRoom)?;
        if let Some(indexed) = kept() {
            return Ok(Some(indexed));
        }
        match self.load_index(layout.clone(), account, trace).await {
            // The whole tells it better, or somebody else has it.
            Err(_) if layout.length <= self.fills().whole() => Ok(None),
            result => result.map(Some),
        }
    }

    /// The largest quilt that is fetched as a whole for one file.
    fn small(&self) -> u64 {
        SMALL.min(self.fills().whole())
    }

    /// The index of a quilt that was not removed since.
    fn kept(&self, quilt: &BlobId) -> Option<Arc<CachedQuiltIndex>> {
        let indexed = self.cache().indexes().get(quilt)?;
        let is_admitted =
            self.cache().log().admits(quilt, indexed.fetch_log_position(), Tier::Index);
        if is_admitted {
            return Some(indexed);
        }
        self.cache().indexes().remove(quilt);
        None
    }

    async fn read_index(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
    ) -> Sourced<Arc<CachedQuiltIndex>> {
        if let Some(indexed) = self.kept(&id) {
            return Ok((indexed, ServedFrom::Memory));
        }
        PartRead::new(self, account, patience, IndexPart(id), ContentId::Blob(id)).run(None).await
    }
}

fn whole(id: BlobId) -> Key {
    Key { id, part: Part::Whole }
}

/// What a file is kept under.
pub fn key(id: QuiltPatchId) -> Key {
    Key { id: id.quilt(), part: Part::Patch { start: id.start(), end: id.end() } }
}
