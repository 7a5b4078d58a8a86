//! The empty blob. Control planes do not buy storage for it, so no origin may have it.

use std::sync::Arc;

use super::{error::FillError, task::Task};
use crate::{
    entry::{self, Entry, Level},
    overload::ShedReason,
};

impl Task {
    pub(super) fn admit_empty_blob(&self) -> Result<Arc<Entry>, FillError> {
        let cache = &self.shared.cache;
        self.asked.get_or_init(|| cache.log().positions.known());
        let reservation =
            cache.reserve(entry::cost(0)).ok_or(FillError::Shed(ShedReason::Memory))?;
        let entry = self.build_unverified_entry(0, blake3::hash(b""), Vec::new(), reservation);
        let entry = Arc::new(entry.verified(Level::Full));
        cache.admit(self.fill.key, Arc::clone(&entry));
        Ok(entry)
    }
}
