//! The table of running fills: joining one, starting one, and detaching those that an event has invalidated.

use std::{
    collections::HashSet,
    ops::Range,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use tokio::{sync::watch, time::Instant};
use tracing::Instrument as _;
use wcdn_types::{BlobId, CertifiedBlob, Position};

use super::{
    Fill, Fills, Joined, Network, Reader,
    charge::FillCharge,
    demand::Demand,
    error::FillError,
    in_place::pin_in_place,
    origin_request::Handover,
    reads::Reads,
    request::{FillRequest, FillSource, Want},
    state::State,
    task::Task,
};
use crate::{
    cache::Lookup,
    clients::Account,
    entry::{Key, Part},
    fetch::Latch,
    overload::ShedReason,
};

impl Fills {
    /// Joins the fill of `key`, beginning it at the cost of `account` if nobody has. `total` is the
    /// length of the blob, where it is known; slices need it.
    ///
    /// # Errors
    /// [`FillError::Shed`] when too many fills are under way or were begun a moment ago,
    /// [`FillError::Throttled`] when too many are or were by this client.
    pub fn join(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
    ) -> Result<Joined, FillError> {
        self.join_to_read(key, total, account, None)
    }

    /// Like [`Self::join`], and has the fill fetch `read` first.
    pub(crate) fn join_to_read(
        &self,
        key: Key,
        total: Option<u64>,
        account: &Account,
        read: Option<Range<u64>>,
    ) -> Result<Joined, FillError> {
        let request = FillRequest { read, ..FillRequest::for_viewer(key, total, &self.way) };
        self.join_for(&request, account, None)
    }

    pub(super) fn join_for(
        &self,
        request: &FillRequest,
        account: &Account,
        handover: Option<Handover>,
    ) -> Result<Joined, FillError> {
        let key = request.key;
        let mut table = self.shared.table.lock();
        let network = match request.source {
            FillSource::Walrus | FillSource::Ipfs(_) => Network::Native,
            FillSource::Copy(_) => Network::Copy,
        };
        if let Some(fill) = table.get(&(key, network)) {
            fill.needs_whole_body.fetch_or(request.want == Want::Whole, Relaxed);
            fill.record_request(request);
            let reader = Reader::new(Arc::clone(fill), request);
            return Ok(Joined::Reader { reader, collapsed: true });
        }
        // A fill admits its entry before it leaves the table, so looking again under the lock
        // finds what arrived since the caller's miss.
        if let Lookup::Hit(entry) = self.shared.cache.lookup(&key) {
            return Ok(Joined::Hit(entry));
        }
        if self.shared.running.load(Relaxed) >= self.shared.limits.fills_for(request) {
            self.shared.metrics.shed(ShedReason::Fills);
            return Err(FillError::Shed(ShedReason::Fills));
        }
        let charge = FillCharge::new(account);
        if request.is_retry || !self.shared.is_on_disk(request) {
            charge.take(&self.shared.metrics)?;
        }
        let fill = Arc::new(Fill {
            key,
            log: Arc::clone(self.shared.cache.log()),
            state: watch::Sender::new(State::default()),
            started_at: Instant::now(),
            reads: Reads::default(),
            demand: Demand::default(),
            network,
            needs_whole_body: AtomicBool::new(request.want == Want::Whole),
            by_itself: Latch::default(),
            viewer_joined: Latch::default(),
        });
        fill.record_request(request);
        let reader = Reader::new(Arc::clone(&fill), request);
        table.insert((key, network), Arc::clone(&fill));
        let task = Task::new(Arc::clone(&self.shared), fill, request, charge, handover);
        let span = tracing::info_span!("fill", blob = %key.id);
        // A future of this size is moved several times on its way into a task.
        self.shared.tasks.spawn(pin_in_place(|| task.run()).instrument(span));
        Ok(Joined::Reader { reader, collapsed: false })
    }

    /// Takes the fills of these blobs out of the table: who asks from now on begins anew, who reads
    /// along reads on. What they bring is not kept, for their tokens tell how old it is. How many
    /// there were.
    pub fn forget(&self, ids: &[BlobId]) -> u64 {
        // Who begins a fill after this look knows of the event.
        if self.shared.table.lock().is_empty() {
            return 0;
        }
        let ids: HashSet<_, foldhash::fast::RandomState> = ids.iter().collect();
        self.forget_if(|key| ids.contains(&key.id))
    }

    /// The same for all fills.
    pub fn forget_all(&self) -> u64 {
        self.forget_if(|_| true)
    }

    fn forget_if(&self, is_removed: impl Fn(&Key) -> bool) -> u64 {
        let mut table = self.shared.table.lock();
        let before = table.len();
        table.retain(|(key, _), _| !is_removed(key));
        (before - table.len()) as u64
    }

    /// Knows from the log that there is a blob, and its digest. Whoever asks for it from now on asks anew.
    pub fn certified(&self, blob: &CertifiedBlob, at: Position) {
        self.shared.notes.iter().for_each(|notes| notes.certified(blob, at));
        self.forget(&[blob.id]);
    }

    /// Whether a blob is being fetched.
    pub fn is_filling(&self, id: &BlobId) -> bool {
        self.whole_fill(id).is_some()
    }

    pub(super) fn whole_fill(&self, id: &BlobId) -> Option<Arc<Fill>> {
        self.shared
            .table
            .lock()
            .get(&(Key { id: *id, part: Part::Whole }, Network::Native))
            .cloned()
    }
}
