//! The last bytes of all origins that were not the blob, for control planes to look at.

use std::{
    collections::VecDeque,
    time::{SystemTime, UNIX_EPOCH},
};

use parking_lot::Mutex;
use wcdn_types::{BlobId, OriginName, pb::edge::v1::Lie};

/// Lies that are remembered; a liar is left alone for a minute, so there are few.
const REMEMBERED: usize = 64;

/// The last lies.
#[derive(Debug, Default)]
pub struct Mismatches(Mutex<Latest>);

#[derive(Debug, Default)]
struct Latest {
    /// So many in all.
    count: u64,
    last: VecDeque<Lie>,
}

impl Mismatches {
    /// Notes that an origin sent bytes that are not the blob.
    pub fn note(&self, origin: &OriginName, blob: &BlobId) {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let at_ms = u64::try_from(since.as_millis()).unwrap_or(u64::MAX);
        let content = blob.as_bytes().to_vec().into();
        let mut latest = self.0.lock();
        latest.count += 1;
        let lie = Lie { origin: origin.to_string(), content, seq: latest.count, at_ms };
        if latest.last.len() == REMEMBERED {
            latest.last.pop_front();
        }
        latest.last.push_back(lie);
    }

    /// Those after this one that are still remembered, the first one first.
    pub fn after(&self, seq: u64) -> Vec<Lie> {
        let latest = self.0.lock();
        latest.last.iter().filter(|lie| lie.seq > seq).cloned().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn recent_mismatches_are_reported_with_sequence_numbers() {
        let (lies, origin) = (Mismatches::default(), "a".parse().unwrap());
        assert_eq!(lies.after(0), []);
        for n in 0..70 {
            lies.note(&origin, &BlobId::from_bytes([n; 32]));
        }
        let seqs: Vec<_> = lies.after(0).iter().map(|lie| lie.seq).collect();
        assert_eq!(seqs, (7..=70).collect::<Vec<_>>());
        assert_eq!(lies.after(69)[0].content, vec![69; 32]);
        assert_eq!(lies.after(70), []);
    }
}
