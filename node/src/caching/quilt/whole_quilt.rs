//! Extraction of files and indexes from a whole quilt, and hedging of column reads with it.

use std::{sync::Arc, time::Duration};

use futures_util::future::BoxFuture;
use tokio::{
    sync::SemaphorePermit,
    time::{Instant, sleep_until, timeout},
};
use wcdn_types::{BlobId, QuiltPatchId};
use wcdn_walrus::quilt::{self, QuiltError, QuiltIndex};

use super::{CachedQuiltIndex, File, QuiltServeError, Quilts, Sourced, file_entry, key, whole};
use crate::{
    cache::{
        Lookup,
        fill::{Obtained, Ready, Want, error::FillError},
    },
    clients::Account,
    content::{ServedFrom, etag},
    entry::{
        self, Entry,
        quilt_index::{IndexWithoutReservation, QuiltLayout},
    },
    fetch::race::{Role, with_backup},
};

/// Delay until a column read is hedged. One silent storage node stalls columns for 10 s, but not a whole blob.
const HEDGE_DELAY: Duration = Duration::from_secs(3);

impl Quilts {
    /// Returns when to hedge a column read that started at `started_at`, or `None` if it is not hedged.
    pub(super) fn hedge_time(&self, layout: &QuiltLayout, started_at: Instant) -> Option<Instant> {
        let fills = self.fills();
        let may_hedge = layout.length <= fills.whole() && fills.pool().fetch().hedge > 0.0;
        // Joining a running fill costs no request.
        let delay = if fills.is_filling(&layout.id) { Duration::ZERO } else { HEDGE_DELAY };
        may_hedge.then_some(started_at + delay)
    }

    /// Returns whether a cache fill can load the whole quilt from disk or Redis.
    pub(super) async fn can_load_whole(&self, id: BlobId, account: &Account) -> bool {
        let fills = self.fills();
        if let Some(length) = self.length_on_disk(id).await {
            return length <= fills.whole();
        }
        let may_query = account.may_charge() && fills.log().positions.trusts_caches();
        let Some(redis) = fills.redis().filter(|_| may_query) else { return false };
        Box::pin(redis.record(&id)).await.is_some_and(|record| record.length <= fills.whole())
    }

    /// Fetches the whole quilt, and returns one file.
    pub(super) async fn file_from_whole(
        &self,
        id: QuiltPatchId,
        account: &Account,
        max_wait: Duration,
    ) -> Sourced<File> {
        let (quilt, source) = self.fetch_whole(id.quilt(), account, max_wait).await?;
        Ok((File::Entry(self.extract_file(id, quilt, max_wait).await?), source))
    }

    /// Fetches the whole quilt, and returns its index.
    pub(super) async fn index_from_whole(
        &self,
        id: BlobId,
        account: &Account,
        max_wait: Duration,
    ) -> Sourced<Arc<CachedQuiltIndex>> {
        let (quilt, source) = self.fetch_whole(id, account, max_wait).await?;
        Ok((self.extract_index(id, quilt, max_wait).await?, source))
    }

    /// Extracts a file, and caches it.
    pub(super) async fn extract_file(
        &self,
        id: QuiltPatchId,
        quilt: Arc<Entry>,
        max_wait: Duration,
    ) -> Result<Arc<Entry>, QuiltServeError> {
        let permit = self.permit(max_wait).await?;
        // Another request may have extracted it during the wait.
        if let Lookup::Hit(entry) = self.cache().lookup(&key(id)) {
            return Ok(entry);
        }
        let most = self.most(id, quilt.record().length);
        let held =
            self.cache().reserve_by_size(entry::cost(most)).ok_or(QuiltServeError::NoRoom)?;
        let encoding = self.context.encoding;
        let etag = etag::etag(&id);
        let cut = tokio::task::spawn_blocking(move || {
            let entry::Record { level, token, inserted, .. } = *quilt.record();
            let patch = quilt::read_patch(encoding, quilt.slices(), id.start(), id.end())
                .map_err(QuiltServeError::NotAQuilt)?;
            Ok(file_entry::build_file_entry(
                patch,
                file_entry::Provenance { level, token, inserted },
                etag,
                held,
            ))
        });
        let cut: Result<Entry, QuiltServeError> = cut.await.map_err(|_| QuiltServeError::NoRoom)?;
        let entry = Arc::new(cut?);
        drop(permit);
        self.cache().admit_with_variants(key(id), &entry).await;
        Ok(entry)
    }

    /// The most bytes a file can have: those of its columns. What is too much is given back once
    /// it is cut.
    pub(super) fn most(&self, id: QuiltPatchId, quilt_length: u64) -> u64 {
        let column = quilt_length / u64::from(self.context.encoding.columns());
        (column * u64::from(id.end() - id.start())).min(quilt_length)
    }

    /// Extracts the index, and caches it if the quilt is verified.
    pub(super) async fn extract_index(
        &self,
        id: BlobId,
        quilt: Arc<Entry>,
        max_wait: Duration,
    ) -> Result<Arc<CachedQuiltIndex>, QuiltServeError> {
        let _permit = self.permit(max_wait).await?;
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
        let indexed = Arc::new(read.with_reservation(token, None, held));
        // Kept only where verified: the index of an unverified quilt goes with its quilt.
        if is_verified {
            self.cache().indexes().insert(id, Arc::clone(&indexed));
        }
        Ok(indexed)
    }

    /// Waits for a turn to cut, but no longer than a viewer waits for anything.
    async fn permit(&self, max_wait: Duration) -> Result<SemaphorePermit<'_>, QuiltServeError> {
        match timeout(max_wait, self.context.cores.acquire()).await {
            Ok(Ok(permit)) => Ok(permit),
            Ok(Err(_)) | Err(_) => Err(QuiltServeError::NoRoom),
        }
    }

    async fn fetch_whole(
        &self,
        id: BlobId,
        account: &Account,
        max_wait: Duration,
    ) -> Sourced<Arc<Entry>> {
        if let Lookup::Hit(entry) = self.cache().lookup(&whole(id)) {
            return Ok((entry, ServedFrom::Memory));
        }
        match self.fills().obtain(whole(id), None, account, Want::Whole, max_wait).await? {
            Obtained::Hit(entry) => Ok((entry, ServedFrom::Memory)),
            Obtained::Filled { ready: Ready::Entry(entry, source), reader, .. } => {
                Ok((entry, reader.served_from(source)))
            }
            // The length was unknown or wrong, and the quilt is too large for memory.
            Obtained::Filled { .. } => Err(FillError::Abandoned.into()),
        }
    }
}

/// Returns the result of `by_columns`, unless `from_whole`, which starts at `hedge_time`, succeeds first.
pub(super) async fn hedged<'a, T: 'a>(
    by_columns: BoxFuture<'a, Sourced<T>>,
    from_whole: BoxFuture<'a, Sourced<T>>,
    hedge_time: Option<Instant>,
) -> Sourced<T> {
    let is_due = Box::pin(async move {
        let Some(hedge_time) = hedge_time else { return false };
        sleep_until(hedge_time).await;
        true
    });
    let accept =
        |role: Role, read: Sourced<T>| (role == Role::Primary || read.is_ok()).then_some(read);
    with_backup(by_columns, is_due, from_whole, accept).await.1
}
