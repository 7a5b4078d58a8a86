//! Optimistic concurrency control: the revisions that an update may replace.

/// Which revision of something may be replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RevisionPrecondition {
    /// Whichever is there.
    Any,
    /// One of these.
    OneOf(Vec<u64>),
}

impl RevisionPrecondition {
    /// This one alone.
    pub fn exact_revision(revision: u64) -> Self {
        Self::OneOf(vec![revision])
    }

    /// Whether something of this revision may be replaced.
    pub fn allows_revision(&self, revision: u64) -> bool {
        match self {
            Self::Any => true,
            Self::OneOf(revisions) => revisions.contains(&revision),
        }
    }
}
