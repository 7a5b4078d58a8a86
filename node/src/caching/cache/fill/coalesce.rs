//! What a request does that missed: it joins, waits, and begins anew where an event overtook the fill.

use std::{ops::Range, sync::Arc, time::Duration};

use tokio::time::Instant;

use super::{
    Fills, Joined, Reader, Ready, Shared,
    error::FillError,
    reads::WHOLE_BODY,
    request::{FillRequest, FillSource, Want},
};
use crate::{
    clients::Account,
    entry::{Entry, Key},
    peer::wire::{Ask, Priority},
};

/// A key that was missed, and can be answered now.
#[derive(Debug)]
pub enum Obtained {
    /// It has arrived in the meantime.
    Hit(Arc<Entry>),
    /// It was waited for.
    Filled {
        /// What there is.
        ready: Ready,
        /// The share in the fill.
        reader: Reader,
        /// Whether somebody else had begun it.
        collapsed: bool,
    },
}

/// How often one request begins anew because its blob was purged while it waited: a blob that is
/// purged without end cannot be served.
const MAX_OVERTAKEN: usize = 8;

impl Fills {
    /// Joins, and waits until there is something to answer with: once more where an event overtook
    /// the fill, for nothing that begins after a removal may come from what was fetched before it.
    ///
    /// # Errors
    /// As of [`Self::join`] and [`Reader::ready`].
    pub async fn obtain(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
        want: Want,
        patience: Duration,
    ) -> Result<Obtained, Arc<FillError>> {
        let request = FillRequest::for_viewer(key, total, &self.way);
        self.obtain_as(&FillRequest { read: Some(WHOLE_BODY), ..request }, account, want, patience)
            .await
    }

    /// Like [`Self::obtain`] for a whole body that no viewer waits for.
    pub(crate) async fn obtain_in_background(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
        timeout: Duration,
    ) -> Result<Obtained, Arc<FillError>> {
        // Operators enable fills between regions to read each blob from Walrus only once.
        let priority =
            if self.regions().is_some() { Priority::Background } else { Priority::Viewer };
        let request = FillRequest::for_viewer(key, total, &self.way);
        let request = FillRequest { read: Some(WHOLE_BODY), priority, ..request };
        self.obtain_as(&request, account, Want::Whole, timeout).await
    }

    /// Like [`Self::obtain`] for a range request. The fill fetches `range` first.
    pub(crate) async fn obtain_range(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
        range: Range<u64>,
        patience: Duration,
    ) -> Result<Obtained, Arc<FillError>> {
        let request = FillRequest::for_viewer(key, total, &self.way);
        let request = FillRequest { read: Some(range), is_range_request: true, ..request };
        self.obtain_as(&request, account, Want::Beginning, patience).await
    }

    /// The same for a peer: no other peer is asked, and what is older than it may serve is fetched
    /// anew.
    ///
    /// # Errors
    /// As of [`Self::obtain`].
    pub(crate) async fn obtain_for_peer(
        &self,
        ask: &Ask,
        account: &Account,
        priority: Priority,
    ) -> Result<Obtained, Arc<FillError>> {
        let Ask { key, total, least, patience, start, .. } = *ask;
        let request = FillRequest {
            key,
            total,
            min_position: least,
            is_from_peer: true,
            is_retry: false,
            source: FillSource::Walrus,
            read: Some(start..WHOLE_BODY.end),
            is_range_request: false,
            want: Want::Beginning,
            priority,
        };
        self.obtain_as(&request, account, Want::Beginning, patience).await
    }

    async fn obtain_as(
        &self,
        request: &FillRequest,
        account: &Account,
        want: Want,
        patience: Duration,
    ) -> Result<Obtained, Arc<FillError>> {
        let end = Instant::now() + patience;
        for attempt in 0..MAX_OVERTAKEN {
            let request = &FillRequest { is_retry: attempt > 0, want, ..request.clone() };
            let (mut reader, collapsed) =
                match self.join_for(request, account, None).map_err(Arc::new)? {
                    Joined::Reader { reader, collapsed } => (reader, collapsed),
                    Joined::Hit(entry) if entry.record().token < request.min_position => {
                        self.shared.cache.remove(&request.key);
                        continue;
                    }
                    Joined::Hit(entry) => return Ok(Obtained::Hit(entry)),
                };
            let left = end.saturating_duration_since(Instant::now());
            let ready = match want {
                Want::Beginning => reader.ready(left).await,
                Want::Whole => reader.entry(left).await,
            };
            match ready {
                // A peer knows of an event that is on its way here.
                Ok(ready) if ready.token() < request.min_position => self.shared.leave_of(reader),
                Ok(ready) => return Ok(Obtained::Filled { ready, reader, collapsed }),
                Err(error) if matches!(*error, FillError::Overtaken) => {
                    self.shared.leave_of(reader)
                }
                Err(error) => return Err(error),
            }
        }
        Err(Arc::new(FillError::Overtaken))
    }
}

impl Shared {
    /// Takes a fill that an event overtook out of the table, if whoever applied the event has not come
    /// to it yet: joining it again would be of no use.
    fn leave_of(&self, reader: Reader) {
        self.remove_finished(&reader.fill);
    }
}
