//! The only writer of the index: it opens and repairs the file, and applies pages of the feed.

use std::{collections::BTreeMap, fs, sync::Arc};

use tokio::runtime::Handle;
use wcdn_types::{Position, pb::edge::v1::ListWarmChangesResponse};

use super::{
    BlobChange, WarmIndex,
    record::Progress,
    store::{BlobDiff, IndexError, Store},
};

/// Write access to an index. Dropping it closes the file, so that the next process can open it.
#[derive(Debug)]
pub(crate) struct IndexWriter {
    index: Arc<WarmIndex>,
}

impl IndexWriter {
    pub(crate) fn new(index: Arc<WarmIndex>) -> Self {
        Self { index }
    }

    /// Opens the file unless it is open and healthy. A damaged file is deleted, and the feed then
    /// starts from the beginning.
    pub(crate) async fn ensure_open(&mut self) -> Result<(), IndexError> {
        let failure = self.index.state.lock().failure.take();
        if failure.is_none() && *self.index.is_loaded.borrow() {
            return Ok(());
        }
        let previous = self.detach();
        let path = self.index.path.clone();
        let opening = self.index.run_blocking(move || {
            drop(previous);
            if !path.try_exists()? {
                return Ok(None);
            }
            let opened = match failure {
                Some(error @ IndexError::Damaged(_)) => Err(error),
                _ => Store::open(&path).and_then(|it| Ok((it.progress()?, it.vaults()?, it))),
            };
            if let Err(error @ IndexError::Damaged(_)) = &opened {
                tracing::warn!(%error, path = %path.display(), "rebuilding the index of warm files");
                fs::remove_file(&path)?;
                return Ok(None);
            }
            opened.map(Some)
        });
        if let Some((progress, vaults, store)) = opening.await? {
            let mut state = self.index.state.lock();
            state.store = Some(Arc::new(store));
            state.vaults = vaults;
            state.progress = progress;
        }
        self.index.is_loaded.send_replace(true);
        drop(self.index.blob_changes.send(BlobChange::Reloaded));
        Ok(())
    }

    /// Applies a page durably. Call [`Self::ensure_open`] before reading the cursor for it.
    ///
    /// # Cancel safety
    /// The file stays consistent, but the writer must not be used again.
    pub(crate) async fn apply(&mut self, page: ListWarmChangesResponse) -> Result<(), IndexError> {
        let Some(mut progress) = self.progress_after(&page)? else { return Ok(()) };
        let position = page.position;
        let ends_listing = !page.more && !progress.is_complete;
        let BlobDiff { added, removed, vaults } = self.commit(page, &progress).await?;
        self.update_vaults(vaults);
        let mut change = BlobChange::Page { added: added.into(), removed: removed.into() };
        if ends_listing {
            // The new position must not vouch for names that the listing did not repeat.
            self.sweep(progress.listing).await?;
            progress = Progress { position, is_complete: true, ..progress };
            self.commit(ListWarmChangesResponse::default(), &progress).await?;
            change = BlobChange::Reloaded;
        }
        // Under the lock, subscribers see the change and its cursor together.
        let mut state = self.index.state.lock();
        drop(self.index.blob_changes.send(change));
        state.overlay.forget_up_to(progress.valid_at());
        state.progress = progress;
        Ok(())
    }

    /// Returns the progress to commit with a page, or `None` if the page is not worth a write.
    fn progress_after(
        &self,
        page: &ListWarmChangesResponse,
    ) -> Result<Option<Progress>, IndexError> {
        let mut state = self.index.state.lock();
        let at = Position::from(page.position);
        let valid_at = state.progress.valid_at();
        // The file is ahead of both the log and this edge: it has outlived the state directory, and
        // the database was restored. Neither its names nor its cursor can be used.
        if at.epoch == valid_at.epoch && at < valid_at && state.overlay.continues_from(at) {
            state.progress = Progress { listing: state.progress.listing, ..Progress::default() };
            return Err(IndexError::StalePage);
        }
        let mut progress = Progress { cursor: page.cursor.clone(), ..state.progress.clone() };
        if valid_at.epoch != at.epoch {
            progress.position = None;
        }
        if at.epoch != state.overlay.since().epoch || at < progress.valid_at() {
            return Err(IndexError::StalePage);
        }
        if page.reset {
            progress.listing += 1;
            progress.is_complete = false;
        }
        let is_idle = progress == state.progress && progress.is_complete;
        if is_idle && state.is_current() && state.overlay.is_empty() {
            return Ok(None);
        }
        if progress.is_complete && !page.more {
            progress.position = page.position;
        }
        Ok(Some(progress))
    }

    async fn commit(
        &self,
        page: ListWarmChangesResponse,
        progress: &Progress,
    ) -> Result<BlobDiff, IndexError> {
        let store = self.index.state.lock().store.clone();
        // An edge that keeps nothing warm has no file.
        if store.is_none() && page.names.is_empty() && page.blobs.is_empty() {
            return Ok(BlobDiff::default());
        }
        let path = self.index.path.clone();
        let progress = progress.clone();
        let writing = self.index.run_blocking(move || {
            let store = match store {
                Some(store) => store,
                // The other process of a handover has created it. Its progress must be read first.
                None if path.try_exists()? => return Err(IndexError::Locked),
                None => Arc::new(Store::open(&path)?),
            };
            Ok((store.apply(page, &progress)?, store))
        });
        let (diff, store) = writing.await?;
        self.index.state.lock().store = Some(store);
        Ok(diff)
    }

    /// Deletes the records of earlier listings, in short steps so that shutdown can interrupt it.
    async fn sweep(&self, listing: u64) -> Result<(), IndexError> {
        let store = self.index.state.lock().store.clone();
        let Some(store) = store else { return Ok(()) };
        let mut next = Some(Vec::<u8>::new());
        while let Some(after) = next {
            let store = Arc::clone(&store);
            next = self.index.run_blocking(move || store.sweep(&after, listing)).await?;
        }
        let vaults = self.index.run_blocking(move || store.vaults()).await?;
        self.index.state.lock().vaults = vaults;
        Ok(())
    }

    fn update_vaults(&self, vaults: BTreeMap<Arc<str>, Option<u64>>) {
        let mut state = self.index.state.lock();
        for (id, owner_key) in vaults {
            match owner_key {
                Some(owner_key) => state.vaults.insert(id, owner_key),
                None => state.vaults.remove(&id),
            };
        }
    }

    /// Hides the file from readers. Dropping the result closes it, which blocks on disk I/O.
    pub(super) fn detach(&self) -> Option<Arc<Store>> {
        self.index.is_loaded.send_replace(false);
        let mut state = self.index.state.lock();
        state.progress = Progress::default();
        state.vaults.clear();
        state.store.take()
    }
}

impl Drop for IndexWriter {
    fn drop(&mut self) {
        if let Some(store) = self.detach()
            && let Ok(runtime) = Handle::try_current()
        {
            runtime.spawn_blocking(move || drop(store));
        }
    }
}
