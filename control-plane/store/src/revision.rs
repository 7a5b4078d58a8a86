//! Optimistic concurrency control: the revisions that an update may replace.

/// The revision of settings that have their defaults. No hash has this value.
pub const DEFAULT_REVISION: u64 = 1;

/// Returns the revision of encoded settings. It has 48 bits, so that JavaScript represents it exactly.
pub(crate) fn revision_of(settings: &[u8]) -> u64 {
    let mut bytes = [0; 8];
    bytes[..6].copy_from_slice(&blake3::hash(settings).as_bytes()[..6]);
    u64::from_le_bytes(bytes) + DEFAULT_REVISION + 1
}

/// Which revision of something may be replaced.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum RevisionPrecondition {
    /// Whichever is there.
    #[default]
    Any,
    /// One of these.
    OneOf(Vec<u64>),
}

impl RevisionPrecondition {
    /// This one alone.
    pub fn exact_revision(revision: u64) -> Self {
        Self::OneOf(vec![revision])
    }

    /// Converts the `revisions` of a gRPC request, where an empty list allows any revision.
    pub fn from_wire(revisions: Vec<u64>) -> Self {
        if revisions.is_empty() { Self::Any } else { Self::OneOf(revisions) }
    }

    /// Converts to the `revisions` of a gRPC request.
    pub fn into_wire(self) -> Vec<u64> {
        match self {
            Self::Any => Vec::new(),
            Self::OneOf(revisions) => revisions,
        }
    }

    /// Whether something of this revision may be replaced.
    pub fn allows_revision(&self, revision: u64) -> bool {
        match self {
            Self::Any => true,
            Self::OneOf(revisions) => revisions.contains(&revision),
        }
    }
}
