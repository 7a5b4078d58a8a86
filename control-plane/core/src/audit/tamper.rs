//! What this control plane has seen of the audit log, so that it signs no other history.
//!
//! The chain has no key: whoever can write to the store can write another one, whose head fits. What they
//! cannot change is what was seen before. So each control plane remembers the last entry that it saw, and from
//! then on the log must have it. That holds for as long as the process: one that starts takes the log as it is.

use parking_lot::Mutex;
use wcdn_proto::audit::AuditLink;
use wcdn_store::audit::Ends;

/// The last entry that was seen.
#[derive(Debug, Default)]
pub(crate) struct LastSeen(Mutex<AuditLink>);

/// The log is another one than it was.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("audit log entry {seq} is missing or has changed")]
pub struct Rewritten {
    /// The last one that was seen.
    pub seq: u64,
}

impl LastSeen {
    /// The entry that the log must have.
    pub(super) fn known(&self) -> AuditLink {
        *self.0.lock()
    }

    /// Takes note of a log that was asked about the entry that was known.
    ///
    /// # Errors
    /// [`Rewritten`]; then what was seen before stays what must be there.
    pub(crate) fn see(&self, known: AuditLink, ends: &Ends) -> Result<(), Rewritten> {
        let AuditLink { seq, hash } = known;
        let is_there = seq == 0 || ends.known == Some(hash);
        let is_end = seq != ends.last.seq || hash == ends.last.hash;
        if !is_there || !is_end || ends.last.seq < seq {
            return Err(Rewritten { seq });
        }
        let mut last = self.0.lock();
        if ends.last.seq > last.seq {
            *last = ends.last;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::audit::AuditHash;

    use super::*;

    fn link(seq: u64, hash: u8) -> AuditLink {
        AuditLink { seq, hash: AuditHash([hash; 32]) }
    }

    fn ends(last: AuditLink, known: Option<u8>) -> Ends {
        let known = known.map(|hash| AuditHash([hash; 32]));
        Ends { last, floor: AuditLink::default(), known }
    }

    #[test]
    fn rewriting_a_previously_seen_entry_is_detected() {
        let last_seen = LastSeen::default();
        let see = |last, known| last_seen.see(last_seen.known(), &ends(last, known));
        assert_eq!(see(link(3, 3), None), Ok(()));
        assert_eq!(see(link(5, 5), Some(3)), Ok(()));
        assert_eq!(see(link(5, 5), Some(5)), Ok(()));
        let rewritten = Err(Rewritten { seq: 5 });
        assert_eq!(see(link(9, 9), Some(6)), rewritten, "another entry");
        assert_eq!(see(link(9, 9), None), rewritten, "no entry");
        assert_eq!(see(link(4, 4), None), rewritten, "an earlier end");
        assert_eq!(see(link(5, 6), Some(5)), rewritten, "an end that is no entry");
        assert_eq!(last_seen.known(), link(5, 5), "what was seen stays");
        assert_eq!(see(link(6, 6), Some(5)), Ok(()));
        // Somebody else has seen more meanwhile.
        assert_eq!(last_seen.see(link(3, 3), &ends(link(5, 5), Some(3))), Ok(()));
        assert_eq!(last_seen.known(), link(6, 6));
    }
}
