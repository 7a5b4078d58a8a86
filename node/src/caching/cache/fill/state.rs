//! How far a fill is: written by its task, read by everybody who waits.

use std::{collections::BTreeMap, ops::Range, sync::Arc};

use bytes::Bytes;
use http::HeaderValue;
use wcdn_types::Position;

use super::error::{FillError, Tried};
use crate::{
    content::{Source, media_type::MediaType},
    entry::{self, Entry, Level, SLICE},
};

/// A body that grows, and what is known of it.
///
/// Complete slices are contiguous; the one that is growing is a list of the pieces as they came,
/// so that a reader need not wait for a slice to be full.
#[derive(Debug, Default)]
pub(super) struct State {
    /// Bytes that are fetched in all, once somebody has said how long the blob is.
    pub(super) length: Option<u64>,
    /// What readers are told who may have bytes before the fill has ended.
    pub(super) head: Option<Head>,
    pub(super) slices: Vec<Bytes>,
    pub(super) pieces: Vec<Bytes>,
    pub(super) got: u64,
    /// Verified pieces that arrived before the bytes in front of them, by offset.
    pub(super) ahead: BTreeMap<u64, Bytes>,
    /// Whether the body can only arrive in order, so that a seek would wait for all bytes before it.
    pub(super) is_sequential: bool,
    /// Whether the body starts with bytes from another region.
    pub(super) is_from_region: bool,
    /// Whether readers wait for a whole download, because storage nodes returned no hashes.
    pub(super) lacks_hashes: bool,
    /// Whether a reader has timed out on such a download, and its client was told to retry.
    pub(super) expects_retry: bool,
    pub(super) tried: Tried,
    pub(super) outcome: Option<Outcome>,
}

/// What is known once the first bytes are here.
#[derive(Debug, Clone)]
pub struct Head {
    /// Bytes of the whole blob.
    pub total: u64,
    /// What the bytes seem to be.
    pub media: MediaType,
    /// Their validator.
    pub etag: HeaderValue,
    /// Where the bytes come from.
    pub source: Source,
    /// How far they are checked as they come.
    pub level: Level,
    /// The position that was known when their fetch began.
    pub token: Position,
}

/// How a fill ended.
#[derive(Debug, Clone)]
pub(super) enum Outcome {
    /// With an entry, from there.
    Done(Arc<Entry>, Source),
    /// The blob is too large to hold; it is to be read slice by slice.
    Large { total: u64, token: Position },
    /// Without the bytes.
    Failed(Arc<FillError>),
}

impl State {
    /// The piece of `range` that a reader may have now; `None` when it must wait.
    pub(super) fn piece(&self, range: &Range<u64>) -> Option<Bytes> {
        self.head.as_ref()?;
        if range.start >= self.got {
            return self.piece_ahead(range);
        }
        let range = range.start..self.got.min(range.end).max(range.start);
        entry::piece(&self.slices, &range).or_else(|| self.growing_piece(&range))
    }

    fn piece_ahead(&self, range: &Range<u64>) -> Option<Bytes> {
        let (start, piece) = self.ahead.range(..=range.start).next_back()?;
        let from = usize::try_from(range.start - start).ok()?;
        let to = usize::try_from(range.end - start).unwrap_or(usize::MAX).min(piece.len());
        (from < to).then(|| piece.slice(from..to))
    }

    /// Adds the pieces of a verified block at offset `start`.
    pub(super) fn insert_ahead(&mut self, mut start: u64, pieces: Vec<Bytes>) {
        for piece in pieces {
            let end = start + piece.len() as u64;
            if start >= self.got {
                self.ahead.insert(start, piece);
            }
            start = end;
        }
    }

    /// Sets the number of bytes received in order, and drops the pieces ahead that they replace.
    pub(super) fn advance_to(&mut self, got: u64) {
        self.got = got;
        while let Some(entry) = self.ahead.first_entry().filter(|entry| *entry.key() < got) {
            entry.remove();
        }
    }

    pub(super) fn has_block_at(&self, offset: u64) -> bool {
        offset < self.got || self.ahead.contains_key(&offset)
    }

    /// Returns the number of bytes still to fetch, if the length is known.
    pub(super) fn missing_bytes(&self) -> Option<u64> {
        let ahead: u64 = self.ahead.values().map(|piece| piece.len() as u64).sum();
        Some(self.length?.saturating_sub(self.got + ahead))
    }

    fn growing_piece(&self, range: &Range<u64>) -> Option<Bytes> {
        let mut base = self.slices.len() as u64 * SLICE as u64;
        for piece in &self.pieces {
            let end = base + piece.len() as u64;
            if range.start < end && base < range.end {
                let from = usize::try_from(range.start - base).ok()?;
                let to = usize::try_from(range.end.min(end) - base).ok()?;
                return (from < to).then(|| piece.slice(from..to));
            }
            base = end;
        }
        None
    }

    /// The first bytes, enough to tell what they are.
    pub(super) fn beginning(&self) -> &[u8] {
        self.slices.first().or(self.pieces.first()).map_or(&[], |bytes| bytes)
    }

    /// Forgets the bytes, keeping what was learned about origins.
    pub(super) fn restart(&mut self) {
        *self = Self { tried: std::mem::take(&mut self.tried), ..Self::default() };
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn state(slices: usize, pieces: &[usize]) -> (State, Vec<u8>) {
        let partial: usize = pieces.iter().sum();
        let body: Vec<u8> = (0..=250).cycle().take(slices * SLICE + partial).collect();
        let mut state = State { got: body.len() as u64, ..State::default() };
        let mut rest = Bytes::from(body.clone());
        state.slices = (0..slices).map(|_| rest.split_to(SLICE)).collect();
        state.pieces = pieces.iter().map(|len| rest.split_to(*len)).collect();
        let media = MediaType::OCTET_STREAM;
        let etag = HeaderValue::from_static("\"x\"");
        let total = body.len() as u64 + 1_000_000;
        state.head = Some(Head {
            total,
            media,
            etag,
            source: Source::Walrus,
            level: Level::Origin,
            token: Position::ORIGIN,
        });
        (state, body)
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(32))]
        #[test]
        fn pieces_in_a_row_give_the_range_as_far_as_it_came(
            slices in 0usize..2,
            pieces in prop::collection::vec(1usize..9_000, 0..5),
            start in 0u64..1_100_000,
            len in 0u64..1_200_000,
        ) {
            let (state, body) = state(slices, &pieces);
            let mut range = start..start + len;
            let mut read = Vec::new();
            while let Some(piece) = state.piece(&range) {
                prop_assert!(!piece.is_empty());
                range.start += piece.len() as u64;
                read.extend_from_slice(&piece);
            }
            let clamp = |at: u64| usize::try_from(at).unwrap().min(body.len());
            prop_assert_eq!(read, &body[clamp(start)..clamp(start + len)]);
        }
    }

    #[test]
    fn blocks_ahead_are_readable_until_the_body_reaches_them() {
        let (mut state, _) = state(0, &[100]);
        state.length = Some(1_000);
        state.insert_ahead(200, vec![Bytes::from_static(b"abc"), Bytes::from_static(b"de")]);
        let read = |state: &State, range| state.piece(&range).unwrap_or_default();
        assert_eq!([read(&state, 201..900), read(&state, 203..204)], ["bc", "d"]);
        assert_eq!([read(&state, 199..900), read(&state, 205..900)], ["", ""]);
        assert_eq!(state.missing_bytes(), Some(895));
        state.advance_to(203);
        assert_eq!((state.ahead.len(), state.missing_bytes()), (1, Some(795)));
    }
}
