//! The choice between reading a whole quilt and reading its columns.

use std::{
    sync::Arc,
    time::{Duration, SystemTime},
};

use tokio::time::Instant;
use wcdn_types::{BlobId, QuiltPatchId};

use super::{
    CachedQuiltIndex, File, Load, QuiltServeError, Quilts, Sourced, whole, whole_quilt::hedged,
};
use crate::{
    cache::{Lookup, length},
    clients::Account,
    content::ServedFrom,
    entry::quilt_index::QuiltLayout,
    fetch::trace::Trace,
};

/// The way to read a quilt's files.
enum Strategy {
    /// Out of the whole quilt.
    Whole,
    /// By their columns.
    Columns(QuiltLayout),
}

impl Quilts {
    pub(super) async fn file_by_strategy(
        &self,
        id: QuiltPatchId,
        account: &Account,
        patience: Duration,
        started_at: Instant,
        trace: &Trace,
    ) -> Sourced<File> {
        let requested_at = SystemTime::now();
        let from_whole = Box::pin(self.file_from_whole(id, account, patience));
        match self.strategy(id.quilt(), account, patience).await? {
            Strategy::Whole => match from_whole.await? {
                // Another request fetched the quilt while this one waited.
                (File::Entry(entry), ServedFrom::Memory)
                    if entry.record().inserted > requested_at =>
                {
                    Ok((File::Entry(entry), ServedFrom::Walrus))
                }
                read => Ok(read),
            },
            Strategy::Columns(layout) => {
                if let Some((entry, source)) =
                    Box::pin(self.file_from_slices(&layout, id, account)).await
                {
                    return Ok((File::Entry(entry), source));
                }
                let layout = self.with_hashes(layout, account).await?;
                let by_columns =
                    Box::pin(self.fetch_file_by_columns(&layout, id, account, patience, trace));
                hedged(by_columns, from_whole, self.hedge_time(&layout, started_at)).await
            }
        }
    }

    async fn strategy(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
    ) -> Result<Strategy, QuiltServeError> {
        let known = self.known_strategy(&id);
        // The region may have received the whole quilt since this edge last read columns of it.
        if matches!(known, Some(Strategy::Whole)) || self.can_load_whole(id, account).await {
            return Ok(Strategy::Whole);
        }
        if let Some(strategy) = known {
            return Ok(strategy);
        }
        let permit = self.single_flight.acquire(Load::Strategy(id), patience).await;
        let _permit = permit.ok_or(QuiltServeError::NoRoom)?;
        if let Some(strategy) = self.known_strategy(&id) {
            return Ok(strategy);
        }
        let layout = self.column_layout(id, account, patience).await?;
        Ok(layout.map_or(Strategy::Whole, Strategy::Columns))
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

    pub(super) async fn index_by_strategy(
        &self,
        id: BlobId,
        account: &Account,
        patience: Duration,
        trace: &Trace,
    ) -> Sourced<Arc<CachedQuiltIndex>> {
        let started_at = Instant::now();
        let from_whole = || Box::pin(self.index_from_whole(id, account, patience));
        let Strategy::Columns(layout) = self.strategy(id, account, patience).await? else {
            return from_whole().await;
        };
        if let Some(read) = Box::pin(self.index_from_slices(&layout, account)).await {
            return Ok(read);
        }
        let layout = self.with_hashes(layout, account).await?;
        let by_columns = Box::pin(async {
            match self.index(&layout, account, patience, trace).await? {
                Some(indexed) => Ok((indexed, ServedFrom::Walrus)),
                None => from_whole().await,
            }
        });
        hedged(by_columns, from_whole(), self.hedge_time(&layout, started_at)).await
    }
}
