//! The latest notes, and no more than so many.

use std::collections::{HashMap, VecDeque};

use wcdn_types::BlobId;

use crate::peer::attestation::Attestation;

/// Notes in the order in which they came, found by id.
///
/// How often one is asked for says nothing of when it is needed next: a blob that was vouched for here is in
/// memory since. So the oldest goes first, and one that is told again is new.
#[derive(Debug)]
pub(super) struct Latest {
    most: usize,
    line: VecDeque<(BlobId, Attestation)>,
    /// Where the latest one of each id stands, counted from the first that ever came.
    places: HashMap<BlobId, u64>,
    /// How many have gone.
    gone: u64,
}

impl Latest {
    /// Keeps `most` notes.
    pub(super) fn new(most: usize) -> Self {
        Self { most, line: VecDeque::new(), places: HashMap::new(), gone: 0 }
    }

    /// The latest note of a blob.
    pub(super) fn get(&self, id: &BlobId) -> Option<Attestation> {
        let place = self.places.get(id)? - self.gone;
        self.line.get(usize::try_from(place).ok()?).map(|(_, attestation)| *attestation)
    }

    /// Adds a note; where there are too many, the oldest goes.
    pub(super) fn add(&mut self, id: BlobId, attestation: Attestation) {
        if self.line.len() >= self.most {
            self.drop_oldest();
        }
        self.places.insert(id, self.gone + self.line.len() as u64);
        self.line.push_back((id, attestation));
    }

    /// Forgets what was said of a blob.
    pub(super) fn forget(&mut self, id: &BlobId) {
        self.places.remove(id);
    }

    fn drop_oldest(&mut self) {
        let Some((id, _)) = self.line.pop_front() else { return };
        if self.places.get(&id) == Some(&self.gone) {
            self.places.remove(&id);
        }
        self.gone += 1;
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use wcdn_types::Position;

    use super::*;
    use crate::entry::Level;

    const MOST: usize = 8;

    proptest! {
        #[test]
        fn the_latest_are_there_and_no_others_however_often_ids_are_told(
            told in prop::collection::vec((0u8..20, prop::bool::weighted(0.1)), 0..100)
        ) {
            let mut latest = Latest::new(MOST);
            let mut notes = Vec::new();
            for (length, (n, is_forgotten)) in (0..).zip(told) {
                let id = BlobId::from_bytes([n; 32]);
                if is_forgotten {
                    latest.forget(&id);
                    notes.iter_mut().filter(|(of, _)| *of == id).for_each(|(_, note)| *note = None);
                } else {
                    let (level, token) = (Level::Full, Position::ORIGIN);
                    let note = Attestation { level, length, token, digest: blake3::hash(&[n]) };
                    latest.add(id, note);
                    notes.push((id, Some(note)));
                }
                let kept = &notes[notes.len().saturating_sub(MOST)..];
                for id in (0..20).map(|n| BlobId::from_bytes([n; 32])) {
                    let last = kept.iter().rev().find(|(of, _)| *of == id);
                    prop_assert_eq!(latest.get(&id), last.and_then(|(_, note)| *note));
                }
                prop_assert!(latest.places.len() <= MOST && latest.line.len() <= MOST);
            }
        }
    }
}
