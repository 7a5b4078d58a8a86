//! A body as it grows: what one upstream sends is added to it, and shown to readers.

use std::{
    ops::Range,
    pin::pin,
    sync::{Arc, atomic::Ordering::Relaxed},
    time::{Duration, SystemTime},
};

use bytes::{Buf as _, Bytes, BytesMut};
use tokio::time::sleep;
use wcdn_types::Backoff;
use wcdn_walrus::SliverHashes;

use super::{
    MAX_SMALL_QUILT,
    body::{Source, Stop, Trouble},
    error::FillError,
    row_proofs::RowVerifier,
    slicing::{self, Slicer},
    state::Head,
    task::{ArrivingShare, Task},
    upstream::{Download, Upstream},
};
use crate::{
    content::{
        self,
        media_type::{self, MARKUP},
    },
    entry::{self, Level, Part, SLICE, budget::Reservation},
    origin::attempt::AttemptError,
    overload::ShedReason,
    peer::{attestation::Attestation, error::PeerError},
};

/// How long a body may stand still at least.
const LEAST_IDLE: Duration = Duration::from_secs(1);

/// Retries for memory, which wait about half a second in all. Polling keeps the release of memory free of any cost.
const ROOM_RETRIES: u32 = 8;
const ROOM_BACKOFF: Backoff = Backoff::new(Duration::from_millis(5), Duration::from_millis(120));

/// Pieces below this grow before another is begun.
const SMALL_PIECE: usize = 4 << 10;

/// A body so far.
pub(super) struct PartialBody {
    /// Where in the blob the body begins.
    pub(super) base: u64,
    pub(super) length: u64,
    pub(super) total: u64,
    pub(super) got: u64,
    pub(super) held: Reservation,
    pub(super) sources: Vec<Source>,
    pub(super) attested: Option<Attestation>,
    /// What proves it as it comes.
    pub(super) rows: Option<RowVerifier>,
    /// Whether no range gives the rest, so that all of the blob is asked for again.
    pub(super) takes_whole: bool,
    /// Whether readers may have bytes before the fill has ended.
    streams: bool,
    /// The slice that grows, where nobody may see it before.
    unseen: Slicer,
    /// The hash of all bytes so far. It is boxed, because its 2 KiB would be copied with every move.
    hasher: Box<blake3::Hasher>,
    /// Of those of the last source, where others came before.
    part: Option<Box<blake3::Hasher>>,
}

impl PartialBody {
    /// From here on the bytes are those of another upstream.
    pub(super) fn begin_part(&mut self, upstream: Upstream) {
        if !self.sources.is_empty() {
            self.end_part();
        }
        // An incomplete block is discarded, so that a corrupt one can be attributed to one source.
        self.rows = self.rows.as_ref().map(|rows| rows.starting_at(self.got));
        self.part = (self.got > 0).then(Box::default);
        self.sources.push(Source { upstream, range: self.got..self.got, digest: None });
    }

    /// Notes the digest of what the last source gave; gives that of all.
    pub(super) fn end_part(&mut self) -> blake3::Hash {
        let whole = self.hasher.finalize();
        if let Some(last) = self.sources.last_mut() {
            last.digest = Some(self.part.as_ref().map_or(whole, |part| part.finalize()));
        }
        whole
    }

    fn count(&mut self, bytes: &[u8]) {
        self.hasher.update(bytes);
        if let Some(part) = &mut self.part {
            part.update(bytes);
        }
    }

    fn end_source(&mut self) {
        self.sources.last_mut().expect("bytes come from a source").range.end = self.got;
    }

    fn is_slice_full(&self) -> bool {
        self.got.is_multiple_of(SLICE as u64) || self.got == self.length
    }
}

impl Task {
    /// Reads from one upstream until the body is complete or that one fails.
    pub(super) async fn receive(
        &self,
        mut download: Download,
        partial: &mut Option<PartialBody>,
    ) -> Result<(), Trouble> {
        self.take_token_of(&download)?;
        let partial = match partial {
            Some(partial) if partial.total != download.total() && partial.rows.is_some() => {
                return Err(Trouble::Lied);
            }
            Some(partial) if partial.total != download.total() => {
                let (says, began) = (download.total(), partial.total);
                let trouble = Trouble::from(AttemptError::OtherLength { says, began });
                return Err(trouble.of(&download));
            }
            Some(partial) => partial,
            none => {
                let hashes = self.hashes_for_streaming(download.total()).await?;
                let begun = self.begin(download.total(), hashes).await;
                none.insert(begun.map_err(|trouble| trouble.of(&download))?)
            }
        };
        partial.begin_part(download.upstream());
        // Seeks get their own streams only from a peer, and only until an origin has been tried.
        let has_left_region = self.asked.get().is_some() || self.is_from_region();
        self.set_sequential(partial.rows.is_none() || has_left_region);
        download.hurry(self.idle(partial.length - partial.got));
        let mut skip = if partial.takes_whole { partial.got } else { 0 };
        if partial.streams && partial.length == 0 {
            self.publish_head(partial);
        }
        while let Some(mut bytes) = self.piece(&mut download).await? {
            let known = usize::try_from(skip).unwrap_or(usize::MAX).min(bytes.len());
            bytes.advance(known);
            skip -= known as u64;
            match partial.rows {
                Some(_) => self.verify_rows(partial, bytes).await?,
                None => self.append(partial, &bytes),
            }
        }
        partial.attested = self.attested(&download);
        Ok(())
    }

    /// Records whether a seek would have to wait for all bytes before it.
    pub(super) fn set_sequential(&self, is_sequential: bool) {
        self.fill.state.send_if_modified(|state| {
            state.is_sequential = is_sequential;
            false
        });
    }

    /// Returns how long a body of `length` bytes may stall. That is the time that another origin would need to respond,
    /// and it grows with each stall.
    pub(super) fn idle(&self, length: u64) -> Duration {
        let usual = self.shared.pool.patience_for(Some(length)).unwrap_or_default().max(LEAST_IDLE);
        usual.saturating_mul(4_u32.saturating_pow(self.stalls.load(Relaxed)))
    }

    /// The next piece; from a peer only as long as this node is not asked for the blob itself.
    pub(super) async fn piece(&self, download: &mut Download) -> Result<Option<Bytes>, Trouble> {
        match download {
            Download::Origin(download) => {
                let piece = download.next().await?;
                let length = piece.as_ref().map_or(0, Bytes::len);
                self.shared.metrics.origin.bytes.inc_by(length as u64);
                Ok(piece)
            }
            Download::Peer(download) if download.is_cached_only() => Ok(download.next().await?),
            Download::Peer(download) => {
                let piece = self.fill.by_itself.run_until_set(pin!(download.next())).await;
                Ok(piece.ok_or(Trouble::Alone)??)
            }
        }
    }

    /// The token of a body is that of its first bytes; what is older does not go on with it.
    pub(super) fn take_token_of(&self, download: &Download) -> Result<(), Trouble> {
        match download {
            Download::Origin(_) => {
                self.adopted.get_or_init(|| self.asked.get().copied().unwrap_or_default());
            }
            Download::Peer(download) => {
                let found = download.found();
                // Another region's token was checked when its offer was accepted.
                if !download.peer().is_remote() && !self.adopt(found.token) {
                    return Err(PeerError::Older.into());
                }
                let left = SystemTime::now().checked_sub(found.age);
                self.left_origin.get_or_init(|| left.unwrap_or_else(SystemTime::now));
            }
        }
        Ok(())
    }

    /// The bytes of the blob that are wanted, if not all.
    pub(super) fn slice(&self) -> Option<Range<u64>> {
        match self.fill.key.part {
            Part::Probe => Some(0..1),
            part @ (Part::Beginning | Part::Slice(_)) => {
                let total = self.total.expect("a slice is asked for when the length is known");
                Some(part.range(total, self.shared.limits.slice_of(Some(total))))
            }
            Part::Whole | Part::Patch { .. } => None,
        }
    }

    /// Makes room for a body, now that its length is known.
    pub(super) async fn begin(
        &self,
        total: u64,
        hashes: Option<Arc<SliverHashes>>,
    ) -> Result<PartialBody, Trouble> {
        let limits = &self.shared.limits;
        if total > limits.encodable && !self.is_verified_by_cid() {
            return Err(AttemptError::ImpossibleLength(total).into());
        }
        let (base, length) = match self.slice() {
            Some(_) if self.total.is_some_and(|began| began != total) => {
                let began = self.total.unwrap_or_default();
                return Err(AttemptError::OtherLength { says: total, began }.into());
            }
            Some(slice) => (slice.start, slice.end - slice.start),
            None => (0, total),
        };
        let decides_how = matches!(self.fill.key.part, Part::Whole | Part::Probe);
        if decides_how && total > limits.whole {
            return Err(match hashes {
                Some(_) => Trouble::Stop(Stop::Large { total }),
                None => Trouble::Large { total },
            });
        }
        let held = self.wait_for_room(&self.share, entry::cost(length)).await?;
        self.has_length(length);
        let may_stream = match self.fill.key.part {
            Part::Probe => false,
            Part::Whole | Part::Patch { .. } => length > limits.hold,
            Part::Beginning | Part::Slice(_) => true,
        };
        // Clients act on a partial body, so it is not enough to abort a response that turns out to be wrong.
        let must_wait = limits.checks && hashes.is_none() && !self.is_verified_by_cid();
        self.set_lacks_hashes(may_stream && must_wait);
        Ok(PartialBody {
            base,
            length,
            total,
            got: 0,
            held,
            sources: Vec::new(),
            attested: None,
            rows: hashes.map(|hashes| RowVerifier::new(hashes, base..base + length)),
            takes_whole: false,
            streams: may_stream && !must_wait,
            unseen: Slicer::new(0..length),
            hasher: Box::default(),
            part: None,
        })
    }

    /// Like [`Self::make_room`], but a viewer's fill waits briefly, because other fills and responses release memory all
    /// the time.
    pub(super) async fn wait_for_room(
        &self,
        share: &ArrivingShare,
        bytes: u64,
    ) -> Result<Reservation, FillError> {
        let mut retries = 0;
        loop {
            if let Some(reservation) = self.make_room(share, bytes) {
                return Ok(reservation);
            }
            if retries == ROOM_RETRIES || !self.fill.viewer_joined.is_set() {
                return Err(FillError::Shed(ShedReason::Memory));
            }
            sleep(ROOM_BACKOFF.delay(retries)).await;
            retries += 1;
        }
    }

    /// Room for a body, before it comes.
    ///
    /// Blobs that arrive share a part of the memory: whoever asks for many large ones and leaves would else have evicted
    /// everything. Slices of larger ones have no part in it, since the responses that they are for have begun.
    pub(super) fn make_room(&self, share: &ArrivingShare, bytes: u64) -> Option<Reservation> {
        *self.region_lookup.window.lock() = None;
        if self.fill.key.part == Part::Whole {
            let mut share = share.lock();
            // That of a body that was begun before, and dropped.
            *share = None;
            *share = Some(self.shared.arriving.reserve_fairly(bytes)?);
        }
        let cache = &self.shared.cache;
        if matches!(self.fill.key.part, Part::Slice(_)) {
            return cache.reserve_bulk(bytes);
        }
        // A stylesheet of a few kilobytes needs memory for its whole quilt.
        if self.fill.needs_whole_body.load(Relaxed) && bytes <= entry::cost(MAX_SMALL_QUILT) {
            return cache.reserve(bytes);
        }
        cache.reserve_by_size(bytes)
    }

    /// Buffers `bytes`, verifies the complete blocks, and passes them to readers.
    ///
    /// # Errors
    /// [`Trouble::Lied`] if a row is corrupt. Readers never receive that row.
    pub(super) async fn verify_rows(
        &self,
        partial: &mut PartialBody,
        mut bytes: Bytes,
    ) -> Result<(), Trouble> {
        while let Some(verifier) = partial.rows.as_mut().filter(|_| !bytes.is_empty()) {
            if let Some(block) = verifier.push(self, &mut bytes).await? {
                self.add(partial, block.pieces);
            }
        }
        Ok(())
    }

    /// Adds bytes, and shows them to readers who may have them already.
    pub(super) fn append(&self, partial: &mut PartialBody, bytes: &[u8]) {
        if partial.streams {
            self.add(partial, slicing::split_into_slices(partial.got, bytes));
            return;
        }
        partial.count(bytes);
        partial.got += bytes.len() as u64;
        partial.unseen.extend(bytes);
        let slices = partial.unseen.take_complete_slices();
        self.fill.state.send_if_modified(|state| {
            state.got = partial.got;
            state.slices.extend(slices);
            false
        });
        partial.end_source();
    }

    /// Adds pieces as [`Slicer`] makes them, which readers have from now on.
    pub(super) fn add(&self, partial: &mut PartialBody, pieces: Vec<Bytes>) {
        for piece in pieces {
            partial.count(&piece);
            partial.got += piece.len() as u64;
            self.show(partial, piece);
        }
        partial.end_source();
        if partial.got >= partial.length.min(MARKUP as u64) {
            self.publish_head(partial);
        }
    }

    /// Shows one piece; joins the pieces of a slice once it is full.
    fn show(&self, partial: &PartialBody, piece: Bytes) {
        let joined =
            partial.is_slice_full().then(|| join(&self.fill.state.borrow().pieces, &piece));
        self.fill.state.send_modify(|state| {
            state.advance_to(partial.got);
            match joined {
                Some(slice) => {
                    state.slices.push(slice);
                    state.pieces.clear();
                }
                None => push(&mut state.pieces, piece),
            }
        });
    }

    pub(super) fn publish_head(&self, partial: &PartialBody) {
        if self.fill.state.borrow().head.is_some() {
            return;
        }
        let is_proved = partial.rows.is_some() || self.is_verified_by_cid();
        let level = if is_proved { Level::Full } else { Level::Origin };
        let etag = self.etag();
        if self.fill.key.part == Part::Slice(0) && partial.rows.is_some() {
            self.remember_beginning(partial.total);
        }
        let source =
            partial.sources.last().map_or(content::Source::Walrus, |it| it.upstream.source());
        self.fill.state.send_modify(|state| {
            state.head = Some(Head {
                total: partial.total,
                // Bytes that have not arrived could contradict a charset.
                media: media_type::sniff(state.beginning(), None).without_charset(),
                etag,
                source,
                level,
                token: self.token(),
            });
        });
    }
}

/// Adds a piece; to the last one if that is small, or an origin that sends byte by byte would fill
/// memory with handles.
fn push(pieces: &mut Vec<Bytes>, piece: Bytes) {
    match pieces.last_mut() {
        Some(last) if last.len() < SMALL_PIECE => {
            *last = [&last[..], &piece[..]].concat().into();
        }
        _ => pieces.push(piece),
    }
}

/// One contiguous slice of pieces and the last one.
fn join(pieces: &[Bytes], last: &Bytes) -> Bytes {
    if pieces.is_empty() {
        return last.clone();
    }
    let len = pieces.iter().map(Bytes::len).sum::<usize>() + last.len();
    let mut slice = BytesMut::with_capacity(len);
    pieces.iter().chain([last]).for_each(|piece| slice.extend_from_slice(piece));
    slice.freeze()
}
