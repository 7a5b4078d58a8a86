//! Name lookups at a control plane, or at peers if none responds. Identical concurrent lookups are coalesced.

use std::{
    future::ready,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use futures_util::{
    StreamExt as _,
    stream::{BoxStream, FuturesUnordered},
};
use parking_lot::Mutex;
use tokio::{
    sync::mpsc,
    time::{Instant, sleep, sleep_until, timeout},
};
use wcdn_types::{
    pb::edge::v1::{FindNamesRequest, FindNamesResponse, WalrusSiteProblem},
    walrus_site::subdomain_of_lookup_name,
};

use super::{NameCache, metrics::LookupOutcome, response::LookupResponse};
use crate::{
    clients::Charge,
    single_flight::{Flight, Leader, SingleFlight},
};

/// Error for a name lookup that got no response.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("no control plane responded to the file name lookup")]
pub(crate) struct LookupUnavailable;

/// Pending lookups.
#[derive(Debug)]
pub(super) struct PendingLookups {
    in_flight: SingleFlight<FindNamesRequest, LookupResult>,
    sender: mpsc::Sender<PendingLookup>,
    /// Receiving end of the queue, until the lookup task takes it.
    receiver: Mutex<Option<mpsc::Receiver<PendingLookup>>>,
    /// Whether no control plane responded to the last completed lookup.
    is_unreachable: AtomicBool,
}

/// `None` if neither a control plane nor a peer responded.
type LookupResult = Option<Arc<LookupResponse>>;

/// The responses of peers to one lookup, as they arrive.
type PeerResponses = BoxStream<'static, FindNamesResponse>;

#[derive(Debug)]
struct PendingLookup {
    request: FindNamesRequest,
    leader: Leader<LookupResult>,
    /// Rate limit charge of the first requester.
    charge: Option<Charge>,
}

/// Timeout for a lookup.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Additional time for peers, after the control planes have failed.
const PEER_TIMEOUT: Duration = Duration::from_secs(1);

/// Timeout for each control plane in a lookup of a Walrus Site. It holds the call for a second while it reads Sui.
const WALRUS_ATTEMPT_TIMEOUT: Duration = Duration::from_millis(1_500);

/// Time for which a lookup is repeated while a Walrus Site is loading.
const LOADING_TIMEOUT: Duration = Duration::from_secs(10);

/// Minimum interval between those lookups.
const LOADING_INTERVAL: Duration = Duration::from_millis(250);

/// Retry delay when a control plane has not yet seen an event that this node has. Control planes sync within
/// milliseconds.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Maximum pending lookups. Further ones fail immediately.
const MAX_PENDING_LOOKUPS: usize = 256;

/// Maximum pending lookups of Walrus Sites. They are slow, and must not crowd out those of vaults.
const MAX_PENDING_WALRUS_LOOKUPS: usize = MAX_PENDING_LOOKUPS / 2;

/// Maximum pending lookups of former patch IDs. Any client can request IDs that do not exist.
const MAX_PENDING_PATCH_LOOKUPS: usize = MAX_PENDING_LOOKUPS / 4;

/// Returns the time that each of `count` control planes gets to respond to a lookup.
pub(crate) fn attempt_timeout(request: &FindNamesRequest, count: u32) -> Duration {
    let share = lookup_timeout(request) / count;
    if is_walrus_lookup(request) { share.max(WALRUS_ATTEMPT_TIMEOUT) } else { share }
}

fn lookup_timeout(request: &FindNamesRequest) -> Duration {
    if is_walrus_lookup(request) { WALRUS_ATTEMPT_TIMEOUT * 2 } else { LOOKUP_TIMEOUT }
}

fn is_walrus_lookup(request: &FindNamesRequest) -> bool {
    subdomain_of_lookup_name(&request.vault).is_some()
}

fn is_patch_lookup(request: &FindNamesRequest) -> bool {
    !request.former_patch.is_empty()
}

impl PendingLookups {
    pub(super) fn new() -> Self {
        let (sender, receiver) = mpsc::channel(MAX_PENDING_LOOKUPS);
        let in_flight = SingleFlight::new(MAX_PENDING_LOOKUPS);
        Self {
            in_flight,
            sender,
            receiver: Mutex::new(Some(receiver)),
            is_unreachable: AtomicBool::new(false),
        }
    }

    /// Returns whether no control plane responded to the last completed lookup.
    pub(super) fn is_unreachable(&self) -> bool {
        self.is_unreachable.load(Relaxed)
    }

    /// Forgets a failed lookup, because a new session has started.
    pub(super) fn mark_reachable(&self) {
        self.is_unreachable.store(false, Relaxed);
    }

    /// Queues a lookup that no request waits for, unless the queue is full.
    pub(super) fn enqueue_uncharged(&self, request: FindNamesRequest) {
        drop(self.join_or_enqueue::<LookupUnavailable>(request, || Ok(None)));
    }

    /// Joins an identical pending lookup, or calls `pay` and queues a new one.
    fn join_or_enqueue<E: From<LookupUnavailable>>(
        &self,
        request: FindNamesRequest,
        pay: impl FnOnce() -> Result<Option<Charge>, E>,
    ) -> Result<Flight<LookupResult>, E> {
        let mut in_flight = self.in_flight.lock();
        if let Some(flight) = in_flight.join(&request) {
            return Ok(flight);
        }
        let walrus_count = || in_flight.count(|pending, ()| is_walrus_lookup(pending));
        let patch_count = || in_flight.count(|pending, ()| is_patch_lookup(pending));
        if (is_walrus_lookup(&request) && walrus_count() >= MAX_PENDING_WALRUS_LOOKUPS)
            || (is_patch_lookup(&request) && patch_count() >= MAX_PENDING_PATCH_LOOKUPS)
        {
            return Err(LookupUnavailable.into());
        }
        let slot = self.sender.try_reserve().map_err(|_| LookupUnavailable)?;
        let (flight, leader) = in_flight.start(request.clone(), ()).ok_or(LookupUnavailable)?;
        // If this fails, the flight ends before the table is unlocked, so no other client shares the error.
        let charge = pay()?;
        slot.send(PendingLookup { request, leader, charge });
        Ok(flight)
    }
}

impl NameCache {
    /// Queries a control plane. Only the first of several identical requests is charged.
    ///
    /// # Errors
    /// The error from `pay`, or [`LookupUnavailable`].
    pub(crate) async fn lookup<E: From<LookupUnavailable>>(
        &self,
        request: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Arc<LookupResponse>, E> {
        self.try_lookup(request, pay).await?.ok_or_else(|| LookupUnavailable.into())
    }

    /// Like [`Self::lookup`], but returns `None` if there is no response. An error means that the lookup was not sent.
    pub(super) async fn try_lookup<E: From<LookupUnavailable>>(
        &self,
        request: FindNamesRequest,
        pay: impl FnOnce() -> Result<Charge, E>,
    ) -> Result<Option<Arc<LookupResponse>>, E> {
        // Wait slightly longer than the lookup, so that a timeout is recorded before the caller sees it.
        let max_wait = self.liveness.scale(lookup_timeout(&request) + PEER_TIMEOUT) + RETRY_DELAY;
        let flight = self.lookups.join_or_enqueue(request, || pay().map(Some))?;
        let Ok(Some(response)) = timeout(max_wait, flight.wait()).await else { return Ok(None) };
        Ok(response)
    }

    /// Like [`Self::lookup`], but repeats the lookup for a limited time while a Walrus Site is loading.
    pub(crate) async fn lookup_until_loaded<E: From<LookupUnavailable>>(
        &self,
        mut request: FindNamesRequest,
        pay: impl Fn() -> Result<Charge, E>,
    ) -> Result<Arc<LookupResponse>, E> {
        let deadline = Instant::now() + LOADING_TIMEOUT;
        loop {
            let next_attempt = Instant::now() + LOADING_INTERVAL;
            let response = self.lookup(request, &pay).await?;
            if response.problem != Some(WalrusSiteProblem::Loading) || Instant::now() >= deadline {
                return Ok(response);
            }
            request = response.request.clone();
            sleep_until(next_attempt).await;
        }
    }

    /// Serves queued lookups with `find`, which queries a control plane. Returns only if another task is already
    /// serving them.
    pub(crate) async fn serve_lookups<F>(
        &self,
        find: impl Fn(FindNamesRequest) -> F,
        query_peers: impl Fn(&FindNamesRequest) -> PeerResponses,
    ) where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        let Some(mut queue) = self.lookups.receiver.lock().take() else { return };
        let mut in_flight = FuturesUnordered::new();
        loop {
            tokio::select! {
                Some(lookup) = queue.recv() => in_flight.push(self.complete_lookup(lookup, &find, &query_peers)),
                Some(()) = in_flight.next() => {}
                else => return,
            }
        }
    }

    async fn complete_lookup<F>(
        &self,
        lookup: PendingLookup,
        find: &impl Fn(FindNamesRequest) -> F,
        query_peers: &impl Fn(&FindNamesRequest) -> PeerResponses,
    ) where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        let PendingLookup { request, leader, charge } = lookup;
        let max_wait = self.liveness.scale(lookup_timeout(&request));
        let mut found =
            timeout(max_wait, self.lookup_until_current(&request, find)).await.ok().flatten();
        self.lookups.is_unreachable.store(found.is_none(), Relaxed);
        let result = match &found {
            // No charge: fetching the file is charged instead. Existing files are finite, but missing names are not.
            Some(answer)
                if self.contains_uncached_file(answer) || self.contains_uncached_key(answer) =>
            {
                LookupOutcome::Found
            }
            Some(_) => {
                charge.inspect(|charge| charge.spend());
                LookupOutcome::NothingNew
            }
            // Peers never share content keys or IDs.
            None if !request.content_keys.is_empty()
                || is_patch_lookup(&request)
                || !request.id.is_empty() =>
            {
                LookupOutcome::NoResponse
            }
            None => {
                let accept = |response| ready(self.accept_from_peer(&request, response));
                let mut accepted = query_peers(&request).filter_map(accept);
                found = timeout(self.liveness.scale(PEER_TIMEOUT), accepted.next())
                    .await
                    .ok()
                    .flatten();
                // The lookup cost several peer requests.
                if !found.as_ref().is_some_and(|answer| self.contains_uncached_file(answer)) {
                    charge.inspect(|charge| charge.spend());
                }
                if found.is_some() { LookupOutcome::FromPeer } else { LookupOutcome::NoResponse }
            }
        };
        self.metrics.record_lookup(result);
        let found = found.map(Arc::new);
        if let Some(answer) = &found {
            self.cache_response(answer);
        }
        // Later requests hit the cache or start a new lookup.
        leader.finish(found);
    }

    /// Repeats a lookup until no known event supersedes its result. Returns `None` if there is no valid response.
    async fn lookup_until_current<F>(
        &self,
        request: &FindNamesRequest,
        find: &impl Fn(FindNamesRequest) -> F,
    ) -> Option<LookupResponse>
    where
        F: Future<Output = Option<FindNamesResponse>>,
    {
        loop {
            let response = LookupResponse::new(request.clone(), find(request.clone()).await?)?;
            // A name that is overwritten all the time overtakes every lookup, but its events keep it cached.
            let is_cached = |key: &_| self.files.find(key).is_some_and(|it| it.at > response.at);
            if self.is_response_current_except(&response, is_cached) {
                return Some(response);
            }
            // Those events may refer to the headers in this response.
            response
                .entries()
                .filter(|(_, entry)| entry.leads_to.is_some())
                .for_each(|(key, entry)| self.insert_file(key, entry));
            sleep(RETRY_DELAY).await;
        }
    }
}
