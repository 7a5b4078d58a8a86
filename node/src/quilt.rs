//! Files of quilts: cut out of the verified quilt, or fetched and proved column by column.

mod columns;
mod context;
mod file_entry;
mod from_disk;
mod large_file;
mod part_source;
mod prefetch;
mod stored_quilt;

use std::{sync::Arc, time::Duration};

use tokio::{sync::SemaphorePermit, time::timeout};
use wcdn_types::{BlobId, Position, QuiltPatchId};
use wcdn_walrus::quilt::{self, QuiltError, QuiltIndex};

#[doc(hidden)]
pub use self::QuiltReadContext as Means;
#[allow(deprecated)]
pub use self::context::Context;
pub(crate) use self::from_disk::StoredFile;
pub(crate) use self::large_file::SharedLargeFile;
use self::part_source::timeout_error;
pub use self::{context::QuiltReadContext, large_file::LargeFile};
pub use crate::entry::quilt_index::CachedQuiltIndex;
#[allow(deprecated)]
pub use crate::entry::quilt_index::Indexed;
use crate::{
    cache::{
        Cache, Lookup,
        fill::{Fills, MAX_SMALL_QUILT, Obtained, Ready, Want, error::FillError},
        length,
    },
    clients::Account,
    entry::{
        self, Entry, Key, Part,
        quilt_index::{IndexWithoutReservation, QuiltLayout},
    },
    event_log::metrics::Tier,
    single_flight::SingleFlight,
};

/// Names and files of quilts.
///
/// A small quilt is fetched and verified like every blob, by one node of the region, and its files are cut
/// out of it. Of a large one that is not in memory only columns are fetched: those of the index, and those of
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
}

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

/// How files of a quilt are had.
enum Strategy {
    /// Out of the whole quilt.
    Whole,
    /// By their columns.
    Columns(QuiltLayout),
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
        for _ in 0..MAX_OVERTAKEN {
            let reading = timeout(patience, Box::pin(self.read_index(id, account, patience)));
            let indexed = reading.await.map_err(|_| timeout_error(patience))??;
            if self.admits(&id, indexed.fetch_log_position()) {
                return Ok(indexed);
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
        for _ in 0..MAX_OVERTAKEN {
            let finding = timeout(patience, Box::pin(self.find(id, account, patience)));
            let file = finding.await.map_err(|_| timeout_error(patience))??;
            let token = match &file {
                File::Entry(entry) => entry.record().token,
                File::Large(file) => file.log_position(),
            };
            if self.admits(&id.quilt(), token) {
                return Ok(file);
            }
        }
        Err(FillError::Overtaken.into())
    }

    fn admits(&self, quilt: &BlobId, token: Position) -> bool {
        self.cache().log().admits(quilt, token, Tier::Fill)
    }

    async fn find(
        &self,
        id: QuiltPatchId,
        account: &Account,
        patience: Duration,
    ) -> Result<File, QuiltServeError> {
        if let Some(entry) = Box::pin(self.load_stored(id, patience)).await {
            return Ok(File::Entry(entry));
        }
        match self.strategy(id.quilt(), account, patience).await? {
            Strategy::Whole => self.cut_out(id, account, patience).await.map(File::Entry),
            Strategy::Columns(layout) => {
                self.fetch_file_by_columns(&layout, id, account, patience).await
            }
        }
    }

    /// How files of a quilt are to be had.
    async fn strategy(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
    ) -> Result<Strategy, QuiltServeError> {
        if let Some(strategy) = self.known_strategy(&id) {
            return Ok(strategy);
        }
        let permit = self.single_flight.acquire(Load::Strategy(id), patience).await;
        let _permit = permit.ok_or(QuiltServeError::NoRoom)?;
        if let Some(strategy) = self.known_strategy(&id) {
            return Ok(strategy);
        }
        if self.can_load_whole(id).await {
            return Ok(Strategy::Whole);
        }
        let layout = self.column_layout(id, account, patience).await?;
        Ok(layout.map_or(Strategy::Whole, Strategy::Columns))
    }

    /// Returns the index of a quilt that is read by column, or `None` if the whole quilt should be fetched instead.
    async fn index(
        &self,
        layout: &QuiltLayout,
        account: &Account,
        patience: Duration,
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
        match self.load_index(layout.clone(), account).await {
            // The whole tells it better, or somebody else has it.
            Err(_) if layout.length <= self.fills().whole() => Ok(None),
            result => result.map(Some),
        }
    }

    fn known_strategy(&self, id: &BlobId) -> Option<Strategy> {
        // What origins refused a moment ago, the region may have.
        if !matches!(self.cache().lookup(&whole(*id)), Lookup::Miss)
            || self.fills().is_nearly_filled(id)
        {
            return Some(Strategy::Whole);
        }
        if let Some(layout) = self.kept(id).and_then(|indexed| indexed.layout.clone()) {
            return Some(Strategy::Columns(layout));
        }
        let is_small =
            length::cached(self.cache(), *id).is_some_and(|(length, _)| length <= self.small());
        is_small.then_some(Strategy::Whole)
    }

    /// The largest quilt that is fetched as a whole for one file.
    fn small(&self) -> u64 {
        SMALL.min(self.fills().whole())
    }

    async fn cut_out(
        &self,
        id: QuiltPatchId,
        account: &Account,
        patience: Duration,
    ) -> Result<Arc<Entry>, QuiltServeError> {
        let quilt = self.quilt(id.quilt(), account, patience).await?;
        let permit = self.permit(patience).await?;
        // Whoever waited for a turn looks again first.
        if let Lookup::Hit(entry) = self.cache().lookup(&key(id)) {
            return Ok(entry);
        }
        let most = self.most(id, quilt.record().length);
        let held =
            self.cache().reserve_by_size(entry::cost(most)).ok_or(QuiltServeError::NoRoom)?;
        let encoding = self.context.encoding;
        let is_checked = quilt.record().level.is_verified() || !self.fills().checks();
        let etag = file_entry::etag(&id, is_checked);
        let cut = tokio::task::spawn_blocking(move || {
            let entry::Record { level, token, inserted, .. } = *quilt.record();
            let patch = quilt::read_patch(encoding, quilt.slices(), id.start(), id.end())
                .map_err(QuiltServeError::NotAQuilt)?;
            Ok(file_entry::build_file_entry(
                patch,
                file_entry::Provenance { level, token, inserted },
                etag,
                held,
            )
            .with_disk_source(quilt.is_from_disk()))
        });
        let cut: Result<Entry, QuiltServeError> = cut.await.map_err(|_| QuiltServeError::NoRoom)?;
        let entry = Arc::new(cut?);
        drop(permit);
        self.cache().admit_with_variants(key(id), &entry).await;
        Ok(entry)
    }

    /// The most bytes a file can have: those of its columns. What is too much is given back once
    /// it is cut.
    fn most(&self, id: QuiltPatchId, quilt_length: u64) -> u64 {
        let column = quilt_length / u64::from(self.context.encoding.columns());
        (column * u64::from(id.end() - id.start())).min(quilt_length)
    }

    /// The index of a quilt that was not removed since.
    fn kept(&self, quilt: &BlobId) -> Option<Arc<CachedQuiltIndex>> {
        let indexed = self.cache().indexes().get(quilt)?;
        let is_admitted =
            self.cache().log().admits(quilt, indexed.fetch_log_position(), Tier::Index);
        if is_admitted && indexed.is_fresh() {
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
    ) -> Result<Arc<CachedQuiltIndex>, QuiltServeError> {
        if let Some(indexed) = self.kept(&id) {
            return Ok(indexed);
        }
        if let Some(indexed) = Box::pin(self.stored_index(id, patience)).await {
            return Ok(indexed);
        }
        if let Strategy::Columns(layout) = self.strategy(id, account, patience).await?
            && let Some(indexed) = self.index(&layout, account, patience).await?
        {
            return Ok(indexed);
        }
        let quilt = self.quilt(id, account, patience).await?;
        let _permit = self.permit(patience).await?;
        if let Some(indexed) = self.kept(&id) {
            return Ok(indexed);
        }
        let (encoding, is_verified) = (self.context.encoding, quilt.record().level.is_verified());
        let token = quilt.record().token;
        let read = tokio::task::spawn_blocking(move || {
            let index = QuiltIndex::read(encoding, quilt.slices())?;
            Ok(IndexWithoutReservation::new(index, id))
        });
        let read: Result<IndexWithoutReservation, QuiltError> =
            read.await.map_err(|_| QuiltServeError::NoRoom)?;
        let read = read.map_err(QuiltServeError::NotAQuilt)?;
        let held = self.cache().reserve(read.weight()).ok_or(QuiltServeError::NoRoom)?;
        let indexed = Arc::new(read.with_reservation(token, None, None, held));
        // Kept only where verified: the index of an unverified quilt goes with its quilt.
        if is_verified {
            self.cache().indexes().insert(id, Arc::clone(&indexed));
        }
        Ok(indexed)
    }

    /// Waits for a turn to cut, but no longer than a viewer waits for anything.
    async fn permit(&self, patience: Duration) -> Result<SemaphorePermit<'_>, QuiltServeError> {
        match timeout(patience, self.context.cores.acquire()).await {
            Ok(Ok(permit)) => Ok(permit),
            Ok(Err(_)) | Err(_) => Err(QuiltServeError::NoRoom),
        }
    }

    async fn quilt(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
    ) -> Result<Arc<Entry>, QuiltServeError> {
        if let Lookup::Hit(entry) = self.cache().lookup(&whole(id)) {
            return Ok(entry);
        }
        let ready =
            match self.fills().obtain(whole(id), None, account, Want::Whole, patience).await? {
                Obtained::Hit(entry) => return Ok(entry),
                Obtained::Filled { ready, .. } => ready,
            };
        match ready {
            Ready::Entry(entry, _) => Ok(entry),
            // Whoever said that it is small was wrong, or did not say.
            Ready::Large { .. } | Ready::Streaming(_) => Err(FillError::Abandoned.into()),
        }
    }
}

fn whole(id: BlobId) -> Key {
    Key { id, part: Part::Whole }
}

/// What a file is kept under.
pub fn key(id: QuiltPatchId) -> Key {
    Key { id: id.quilt(), part: Part::Patch { start: id.start(), end: id.end() } }
}
