//! A body put together from as many peers and origins as it takes.

use std::{
    sync::{Arc, atomic::Ordering::Relaxed},
    time::Duration,
};

use wcdn_walrus::SliverHashes;

use super::{
    body::{Assembly, Stop, Trouble},
    error::FillError,
    failover::Failover,
    from_peers::{Route, Wanted},
    origin_request::PendingRequest,
    receive::PartialBody,
    task::Task,
    upstream::{Download, Opened, Upstream, UpstreamError},
};
use crate::{
    entry::Part,
    origin::{
        Origin,
        attempt::{AttemptError, ByteRange},
    },
    storage_nodes::PendingHashes,
};

/// An origin that gave this much before it failed did more good than harm.
const GOOD_PIECE: u64 = 64 << 10;

fn got(partial: &Option<PartialBody>) -> u64 {
    partial.as_ref().map_or(0, |partial| partial.got)
}

impl Task {
    /// Gets the body, continuing at the byte reached when whoever gives it fails; or, if it must come
    /// from one origin alone, beginning again.
    pub(super) async fn assemble(
        &self,
        route: &mut Route,
        failover: &mut Failover,
    ) -> Result<Assembly, Stop> {
        let mut partial: Option<PartialBody> = None;
        let mut has_split = false;
        loop {
            let is_begun = partial.is_some();
            if failover.is_alone() && partial.take().is_some() {
                self.restart(failover)?;
            }
            let before = got(&partial);
            let may_split = !has_split && partial.as_ref().is_none_or(|it| it.rows.is_some());
            let wanted = Wanted { got: before, is_begun, may_split, range: self.wanted(&partial) };
            match self.open_next(route, failover, wanted).await {
                Err(Stop::Ranges(hashes, first)) => {
                    has_split = true;
                    failover.has_length(hashes.length());
                    Box::pin(self.receive_ranges(hashes, first, &mut partial)).await?;
                }
                opened => {
                    let (upstream, received) = match opened? {
                        Ok(download) => {
                            failover.has_length(download.total());
                            (download.upstream(), self.receive(download, &mut partial).await)
                        }
                        Err((upstream, error)) => (upstream, Err(Trouble::Passed(error))),
                    };
                    if let Err(trouble) = received {
                        let progress = got(&partial).saturating_sub(before);
                        self.note_trouble(trouble, &upstream, failover, &partial, progress)?;
                    }
                }
            }
            if let Some(mut whole) = partial.take_if(|partial| partial.got == partial.length) {
                let digest = whole.end_part();
                let PartialBody { sources, held, total, attested, rows, .. } = whole;
                let is_proved = rows.is_some();
                return Ok(Assembly { sources, digest, held, total, attested, is_proved });
            }
        }
    }

    /// Opens a download at the next origin of the course.
    pub(super) async fn open_origin(
        &self,
        failover: &mut Failover,
        wanted: Wanted,
    ) -> Result<Opened, Stop> {
        if let Some(download) = self.wait_for_regions().await {
            return Ok(Ok(download));
        }
        self.asked.get_or_init(|| self.shared.cache.log().positions.known());
        let pending_hashes = (self.fill.key.part != Part::Beginning).then(|| self.coming());
        let pending_hashes = pending_hashes.flatten().filter(|_| wanted.may_split);
        let is_parallel = |hashes: &Arc<SliverHashes>| self.is_parallel(hashes.length());
        if let Some(hashes) = pending_hashes.and_then(PendingHashes::now).filter(is_parallel)
            && !self.starts_with_whole_blob(&wanted, hashes.length())
        {
            return Err(Stop::Ranges(hashes, self.handed_over.lock().take()));
        }
        self.charge.spend();
        self.handed_over.lock().take();
        let permit = match (failover.next(), failover.claimed_length()) {
            (Ok(permit), _) => permit,
            // The others cannot be asked: the blob's hashes decide whether it is large.
            (Err(FillError::Exhausted { .. }), Some(total)) if !wanted.is_begun => {
                return Err(Stop::Large { total });
            }
            (Err(error), _) => return Err(error.into()),
        };
        let is_first = wanted.may_split && !wanted.is_begun;
        let (is_whole_blob, sent_at) = (wanted.range.is_none(), tokio::time::Instant::now());
        let mut running = vec![self.send(permit, wanted.range.clone())];
        let opened = tokio::select! {
            biased;
            opened = self.await_head(&mut running, failover, wanted.range) => opened,
            hashes = self.hashes_for_ranges(), if is_first => {
                let first = running.into_iter().next();
                let first = first.map(|request| PendingRequest { request, is_whole_blob });
                return Err(Stop::Ranges(hashes, first));
            }
        };
        let opened = match (opened, pending_hashes) {
            (Ok(download), Some(pending)) if is_first && self.is_parallel(download.total()) => {
                match pending.wait_until_overdue(Duration::ZERO).await.filter(is_parallel) {
                    Some(hashes) => {
                        let first = PendingRequest::opened(download, sent_at, is_whole_blob);
                        return Err(Stop::Ranges(hashes, Some(first)));
                    }
                    None => Ok(download),
                }
            }
            (opened, _) => opened,
        };
        Ok(opened
            .map(Download::Origin)
            .map_err(|(origin, error)| (Upstream::Origin(origin), UpstreamError::Origin(error))))
    }

    /// Returns whether to request the whole blob although ranges could start now. Unlike a range, that request succeeds
    /// while some storage nodes are silent.
    fn starts_with_whole_blob(&self, wanted: &Wanted, total: u64) -> bool {
        wanted.range.is_none() && total <= self.shared.limits.whole
    }

    /// Notes what somebody did wrong; stops when no other could do better.
    fn note_trouble(
        &self,
        trouble: Trouble,
        upstream: &Upstream,
        failover: &mut Failover,
        partial: &Option<PartialBody>,
        progress: u64,
    ) -> Result<(), Stop> {
        match (trouble, upstream) {
            (Trouble::Stop(stop), _) => Err(stop),
            // It may have it from an origin that lied, and have had nothing to prove it by.
            (Trouble::Lied, Upstream::Peer(peer)) => {
                peer.suspected();
                Ok(())
            }
            (Trouble::Lied, upstream) => {
                upstream.lied(&self.fill.key.id);
                upstream.origin().inspect(|origin| failover.lied(origin));
                Ok(())
            }
            (Trouble::Large { total }, Upstream::Origin(origin)) => {
                match failover.claims_large(origin, total) {
                    true => Err(Stop::Large { total }),
                    false => Ok(()),
                }
            }
            // It has more room than this node.
            (Trouble::Large { total }, Upstream::Peer(_)) => Err(Stop::Large { total }),
            (Trouble::Passed(UpstreamError::Origin(error)), Upstream::Origin(origin)) => {
                self.note_attempt(&error, origin, failover, partial, progress);
                Ok(())
            }
            (Trouble::Broke(error), Upstream::Peer(peer)) => {
                tracing::debug!(peer = %peer.node(), blob = %self.fill.key.id, %error, "peer failed during a cache fill; trying another source");
                peer.failed(&error);
                if progress > 0 {
                    self.shared.metrics.peer.resumed.inc();
                }
                Ok(())
            }
            // What befell the head of a peer's answer was noted there.
            _ => Ok(()),
        }
    }

    fn note_attempt(
        &self,
        error: &AttemptError,
        origin: &Arc<Origin>,
        failover: &mut Failover,
        partial: &Option<PartialBody>,
        progress: u64,
    ) {
        if let AttemptError::Stalled(_) = error {
            self.stalls.fetch_add(1, Relaxed);
        }
        if progress >= GOOD_PIECE {
            failover.broke_off(origin, error);
        } else {
            failover.failed(origin, error);
        }
        let tried = failover.tried().clone();
        self.fill.state.send_modify(|state| state.tried = tried);
        let is_proved = partial.as_ref().is_some_and(|partial| partial.rows.is_some());
        if error.contradicts_beginning() && !is_proved && !self.streams() {
            // Whoever began may have told a wrong length; who does not go on may be right.
            let began = partial.iter().flat_map(|partial| &partial.sources);
            let began = began.filter_map(|source| source.upstream.origin());
            failover.alone(began.chain([origin]).cloned());
        }
    }

    /// The part of the blob to ask for next; `None` for all of it.
    fn wanted(&self, partial: &Option<PartialBody>) -> Option<ByteRange> {
        let (range, total) = match partial {
            Some(partial) if partial.takes_whole => return None,
            Some(it) => (it.base + it.got..it.base + it.length, Some(it.total)),
            None => (self.slice()?, self.total),
        };
        Some(ByteRange { range: range.start..=range.end - 1, total })
    }
}
