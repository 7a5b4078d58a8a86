//! Copying the index between the edges of a region, while no control plane responds.
//!
//! A page's cursor is the key of its last record, so any peer can send the next page.

use std::mem;

use bytes::Bytes;
use wcdn_types::{
    NameKey, Position,
    pb::{edge::v1::ListWarmChangesResponse, event::v1 as event},
};

use super::{IndexError, IndexWriter, WarmIndex};

impl WarmIndex {
    /// Returns the records after a key, or `None` if the index is incomplete or outdated. The
    /// caller has applied the log up to `applied`.
    pub(crate) async fn export_page(
        &self,
        after: Bytes,
        applied: Position,
    ) -> Option<ListWarmChangesResponse> {
        let (store, valid_at) = {
            let state = self.state.lock();
            let is_usable = state.progress.is_complete && state.is_current();
            is_usable.then(|| (state.store.clone(), state.progress.valid_at()))?
        };
        let records = match store {
            Some(store) => self.read(move || store.records(&after)).await.ok()?,
            None => Vec::new(),
        };
        let state = self.state.lock();
        // The overlay may have dropped events during the read.
        if !state.overlay.continues_from(valid_at) {
            return None;
        }
        let latest = |name: event::Name| {
            let key = NameKey::try_from(&name.key[..]).ok()?;
            state.later_change(&key).map_or(Some(name), |change| change.name())
        };
        let mut page = ListWarmChangesResponse {
            position: Some(applied.into()),
            more: !records.is_empty(),
            ..Default::default()
        };
        for (key, record) in records {
            page.cursor = key.into();
            page.blobs.extend(record.blob);
            page.names.extend(record.name.and_then(latest));
        }
        Some(page)
    }

    /// Replaces the records with those of peers, or stops early if `fetch` returns `None`.
    ///
    /// `fetch` returns the exported page after a key, from a peer that has reached a position.
    pub(crate) async fn import<F>(
        &self,
        writer: &mut IndexWriter,
        fetch: impl Fn(Bytes, Position) -> F,
    ) -> Result<(), IndexError>
    where
        F: Future<Output = Option<ListWarmChangesResponse>>,
    {
        let since = self.state.lock().overlay.since();
        let mut after = Bytes::new();
        while let Some(mut page) = fetch(after.clone(), since).await {
            let at = Position::from(page.position);
            if at.epoch != since.epoch || at < since || (page.more && page.cursor <= after) {
                return Err(IndexError::StalePage);
            }
            // Whatever position the peer claims, this edge's own events override its names.
            page.position = Some(since.into());
            page.reset = after.is_empty();
            // Without a cursor, the next control plane lists the whole set again.
            after = mem::take(&mut page.cursor);
            let is_last = !page.more;
            writer.apply(page).await?;
            if is_last {
                break;
            }
        }
        Ok(())
    }
}
