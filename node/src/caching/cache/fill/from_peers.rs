//! Reading through the node of the region that owns the blob, before any origin is asked.

use std::{collections::VecDeque, future::pending, sync::Arc, time::Duration};

use tokio::time::sleep;
use wcdn_types::{BlobId, ContentId, Position};

use super::{
    Fills, Shared,
    body::Stop,
    error::FillError,
    failover::Failover,
    in_place::pin_in_place,
    task::Task,
    upstream::{Download, Opened, Upstream, UpstreamError},
};
use crate::{
    cache::negative,
    content::{Source, UnavailableReason},
    entry::{Entry, Key, Level, Part},
    event_log::metrics::Tier,
    fetch::race::{Role, with_backup},
    origin::attempt::ByteRange,
    peer::{
        Peers,
        attestation::Attestation,
        client::Peer,
        error::PeerError,
        wire::{Ask, Refusal},
    },
    verify::Verdict,
};

/// The peers that one fill may still ask.
#[derive(Debug, Default)]
pub(super) struct Route {
    waiting: VecDeque<Arc<Peer>>,
}

/// What a fill wants next.
#[derive(Debug, Clone)]
pub(super) struct Wanted {
    /// Bytes of the part that are here.
    pub(super) got: u64,
    /// Whether a body was begun.
    pub(super) is_begun: bool,
    /// Whether the rest may be fetched with parallel range requests.
    pub(super) may_split: bool,
    /// Where in the blob the rest lies, as an origin is asked; `None` for all of it.
    pub(super) range: Option<ByteRange>,
}

/// The share of the time that a viewer waits that peers may take for a head: where they give none, an
/// origin still can.
const SHARE: u32 = 2;

/// The divisor of the peers' total time that gives the shortest timeout of a request. A healthy peer could miss a
/// shorter one, and would be ejected for it.
const MIN_TIMEOUT_DIVISOR: u32 = 8;

impl Route {
    /// Returns the peer that is asked first.
    pub(super) fn first(&self) -> Option<Arc<Peer>> {
        self.waiting.front().cloned()
    }

    /// Asks nobody any more.
    pub(super) fn clear(&mut self) {
        self.waiting.clear();
    }
}

impl Shared {
    /// Returns the peers to request `key` from, the owner first; none if this edge is the owner.
    ///
    /// The slices of a large blob are spread over the region, unless it is pinned or warm: then its owners have all of it on disk.
    pub(super) fn peers_for(&self, key: Key) -> Vec<Arc<Peer>> {
        let Some(peers) = &self.peers else { return Vec::new() };
        let is_pinned = self.cache.disk().is_some() && self.cache.log().pins.contains(&key.id);
        let is_kept = is_pinned || self.cache.log().warm.contains(&key.id);
        peers.route(&if is_kept { Key { part: Part::Whole, ..key } } else { key })
    }

    /// Returns a request to another edge that accepts only copies from after the last purge.
    pub(super) fn copy_request(&self, key: Key, total: Option<u64>, patience: Duration) -> Ask {
        let slice = self.limits.slice_of(total);
        let least = self.cache.log().removed.least(&key.id);
        Ask { key, total, slice, start: 0, least, patience }
    }

    /// Returns the local token for another edge's bytes, or `None` if they may have been purged.
    pub(super) fn accept_token(&self, id: &BlobId, token: Position) -> Option<Position> {
        self.local_token(token).filter(|token| self.cache.log().admits(id, *token, Tier::Peer))
    }

    /// Limits a peer's token to the known position, so that a stolen cluster key cannot create entries that no purge removes.
    ///
    /// Returns `None` for a higher epoch, whose log may lack purges that this edge has confirmed.
    pub(super) fn local_token(&self, token: Position) -> Option<Position> {
        let known = self.cache.log().positions.known();
        (token.epoch <= known.epoch).then_some(token.min(known))
    }
}

impl Fills {
    /// Returns the local token for another edge's bytes, or `None` if they may have been purged.
    pub(crate) fn accept_token(&self, id: &BlobId, token: Position) -> Option<Position> {
        self.shared.accept_token(id, token)
    }
}

impl Task {
    /// Whom to ask before origins: nobody, where this node owns the blob, was asked for it itself, or
    /// does not know yet what was removed before it started.
    pub(super) fn route(&self) -> Route {
        let may_ask =
            !self.fill.by_itself.is_set() && self.shared.cache.log().positions.trusts_caches();
        let waiting = if may_ask { self.shared.peers_for(self.fill.key) } else { Vec::new() };
        Route { waiting: waiting.into() }
    }

    /// Opens a download at the next who may give the blob: a peer, then an origin. Where the head of a
    /// peer is later than is usual, the next one is asked too, within a budget, and the first head
    /// counts.
    pub(super) async fn open_next(
        &self,
        route: &mut Route,
        failover: &mut Failover,
        wanted: Wanted,
    ) -> Result<Opened, Stop> {
        if self.fill.by_itself.is_set() || failover.is_alone() {
            route.clear();
        }
        let (Some(peers), Some(peer)) = (&self.shared.peers, self.next_peer(route, wanted.got))
        else {
            return self.open_origin(failover, wanted).await;
        };
        let asking = Box::pin(self.open_peer(peers, peer, route, failover, &wanted));
        if let Some(opened) = self.fill.by_itself.run_until_set(asking).await {
            return opened;
        }
        route.clear();
        self.open_origin(failover, wanted).await
    }

    async fn open_peer(
        &self,
        peers: &Peers,
        peer: Arc<Peer>,
        route: &mut Route,
        failover: &mut Failover,
        wanted: &Wanted,
    ) -> Result<Opened, Stop> {
        let first = pin_in_place(|| async { self.heard(self.ask(peer, wanted.got).await, wanted) });
        let is_due = Box::pin(async {
            let Some(patience) = peers.patience() else { return false };
            // Most of a peer's responses are hits, but this one may be waiting for an origin.
            let miss = self.shared.pool.fastest().latency * 3 / 2;
            self.until_hedge_is_due(patience.max(miss), pending::<()>()).await;
            peers.may_hedge()
        });
        let second = pin_in_place(|| async {
            match self.next_peer(route, wanted.got) {
                Some(peer) => Ok(self.ask(peer, wanted.got).await),
                None => self.open_origin(failover, wanted.clone()).await,
            }
        });
        let mut origin_failure = None;
        let accept = |role: Role, opened: Result<Opened, Stop>| {
            let has_hedge_won = (role == Role::Backup) == matches!(opened, Ok(Ok(_)));
            peers.metrics().hedge(if has_hedge_won { "won" } else { "lost" });
            match opened {
                Ok(Ok(_)) | Err(Stop::Ranges(..)) => Some(opened),
                Err(_) if role == Role::Primary => Some(opened),
                Ok(Err((Upstream::Origin(origin), UpstreamError::Origin(error)))) => {
                    origin_failure = Some((origin, error));
                    None
                }
                // A peer's failure was recorded where it was queried. Without origins, the first peer is all there is.
                Ok(Err(_)) | Err(_) => None,
            }
        };
        let (role, opened) = with_backup(first, is_due, second, accept).await;
        if let Some((origin, error)) = origin_failure {
            failover.failed(&origin, &error);
        }
        match role {
            Role::Primary => opened,
            Role::Backup => self.heard(opened?, wanted),
        }
    }

    /// Runs `step`. Returns `None` once `delay` has passed and a viewer has joined, so `step` needs its own timeout.
    pub(super) async fn until_hedge_is_due<T>(
        &self,
        delay: Duration,
        step: impl Future<Output = T>,
    ) -> Option<T> {
        let due = async {
            sleep(delay).await;
            self.fill.viewer_joined.wait().await;
        };
        tokio::select! {
            biased;
            output = step => Some(output),
            () = due => None,
        }
    }

    /// Repeats the request to `peer` when a viewer joins this background fill, so that the peer starts to hedge too.
    pub(super) async fn forward_viewer_priority(&self, peer: &Arc<Peer>) {
        if self.fill.viewer_joined.is_set() {
            return;
        }
        self.fill.viewer_joined.wait().await;
        if self.asked.get().is_none() && !self.is_from_region() {
            let got = self.fill.state.borrow().got;
            // The first request still supplies the body.
            drop(Box::pin(self.ask(Arc::clone(peer), got)).await);
        }
    }

    pub(super) async fn ask(&self, peer: Arc<Peer>, got: u64) -> Opened {
        let (log, key) = (self.shared.cache.log(), self.fill.key);
        let least = log.removed.least(&key.id).max(self.least);
        let ask = Ask {
            key,
            total: self.total,
            slice: self.shared.limits.slice_of(self.total),
            start: got,
            // What goes on with a body must not be older than its beginning.
            least: if got > 0 { least.max(self.token()) } else { least },
            patience: self.patience(got),
        };
        match Arc::clone(&peer).open_with_priority(ask, self.fill.priority()).await {
            Ok(download) => {
                let source = download.found().source;
                // An owner reports another region as a peer.
                let is_from_region = source == Source::Peer && self.shared.regions.get().is_some();
                if source == Source::Walrus || is_from_region {
                    self.charge.spend();
                }
                Ok(Download::Peer(download))
            }
            Err(error) => Err((Upstream::Peer(peer), UpstreamError::Peer(error))),
        }
    }

    /// Takes the next peer from `route`, unless too little time is left for it.
    fn next_peer(&self, route: &mut Route, got: u64) -> Option<Arc<Peer>> {
        if self.patience(got) < self.time_for_peers() / MIN_TIMEOUT_DIVISOR {
            route.clear();
        }
        route.waiting.pop_front()
    }

    /// How long a peer is waited for: all of them together, until a body is begun.
    fn patience(&self, got: u64) -> Duration {
        let all = self.time_for_peers();
        if got > 0 { all } else { all.saturating_sub(self.began.elapsed()) }
    }

    fn time_for_peers(&self) -> Duration {
        self.shared.pool.fetch().first_byte_timeout.duration() / SHARE
    }

    /// What a peer's answer means for the fill: some are the end of it.
    fn heard(&self, opened: Opened, wanted: &Wanted) -> Result<Opened, Stop> {
        let refusal = match &opened {
            Err((_, UpstreamError::Peer(PeerError::Refused(refusal)))) => *refusal,
            _ => return Ok(opened),
        };
        let (log, id) = (self.shared.cache.log(), self.fill.key.id);
        if matches!(refusal, Refusal::Withheld) && log.is_blocked(&ContentId::Blob(id)) {
            return Err(FillError::Withheld.into());
        }
        if !matches!(refusal, Refusal::Withheld | Refusal::Behind | Refusal::Busy(_)) {
            // Origins were asked for us.
            self.charge.spend();
        }
        match refusal {
            _ if wanted.is_begun => Ok(opened),
            Refusal::Absent { absence, token, age } => {
                let Some(token) = self.shared.local_token(token) else { return Ok(opened) };
                self.shared.cache.refuse(id, negative::Refusal::new(absence, token, age));
                match absence {
                    UnavailableReason::NotFound => Err(FillError::NotFound.into()),
                    UnavailableReason::Blocked => Err(FillError::Blocked.into()),
                }
            }
            Refusal::Large { total, token } if self.may_have_length(total) && self.adopt(token) => {
                Err(Stop::Large { total })
            }
            _ => Ok(opened),
        }
    }

    /// Takes the token of bytes that a peer has; `false` if they are too old to be served, or older than
    /// those that are here.
    pub(super) fn adopt(&self, token: Position) -> bool {
        let token = self.shared.accept_token(&self.fill.key.id, token);
        token.is_some_and(|token| token >= *self.adopted.get_or_init(|| token))
    }

    /// Whether somebody whose word counts has checked a body of this digest.
    pub(super) fn is_vouched_for(
        &self,
        attested: Option<Attestation>,
        total: u64,
        digest: &blake3::Hash,
    ) -> bool {
        let log = self.shared.cache.log();
        let is_it = |it: &Attestation| {
            let token = it.token.min(log.positions.known());
            it.level >= Level::Attested
                && it.length == total
                && it.digest == *digest
                && log.admits(&self.fill.key.id, token, Tier::Peer)
        };
        let limits = &self.shared.limits;
        if !limits.checks || !attested.is_some_and(|it| is_it(&it)) {
            return false;
        }
        self.shared.metrics.peer.spared("peer");
        true
    }

    /// Checks a whole blob, unless another region vouches for it before that is done: then `None`.
    pub(super) async fn check(&self, entry: &Arc<Entry>) -> Option<Verdict> {
        let id = self.fill.key.id;
        let checking = async {
            let hashes = match self.proof.get() {
                Some(Some(coming)) => coming.within(self.shared.limits.hash_wait).await,
                _ => None,
            };
            self.shared.verifier.prove(id, Arc::clone(entry), hashes).await
        };
        let Some(notes) = self.shared.notes.as_ref().filter(|_| self.shared.limits.checks) else {
            return Some(checking.await);
        };
        tokio::select! {
            biased;
            () = notes.vouched(&id, entry.record().length, &entry.record().digest) => {
                self.shared.metrics.peer.spared("region");
                None
            }
            verdict = checking => Some(verdict),
        }
    }

    /// What a peer vouches for at the end of a body, if its tag is right.
    pub(super) fn attested(&self, download: &Download) -> Option<Attestation> {
        let Download::Peer(download) = download else { return None };
        let peers = self.shared.peers.as_ref()?;
        let opened = peers.voucher().open(&self.fill.key.id, download.attestation()?);
        opened
            .inspect_err(|error| {
                tracing::warn!(
                    peer = %download.peer().node(), blob = %self.fill.key.id, %error,
                    "rejected an invalid attestation from a peer"
                );
            })
            .ok()
    }
}
