//! Evaluation of the conditions of writes and deletions.

use super::model::{Object, ObjectRefused, WriteConditions};

/// The properties of an existing object that conditions refer to.
#[derive(Debug, Clone, Copy)]
pub(super) struct Validators<'a> {
    pub(super) etag: &'a str,
    pub(super) size: u64,
    pub(super) modified_at_ms: u64,
}

impl WriteConditions {
    /// Checks whether a write may replace `existing`. The result is advisory: the write's transaction checks again.
    ///
    /// # Errors
    /// `NoSuchKey` or `PreconditionFailed`.
    pub fn check(&self, existing: Option<&Object>) -> Result<(), ObjectRefused> {
        let existing = existing.filter(|object| !object.is_absent());
        self.evaluate(existing.map(|object| Validators {
            etag: &object.details.etag,
            size: object.size,
            modified_at_ms: object.modified_at_ms,
        }))
    }

    pub(super) fn evaluate(&self, existing: Option<Validators<'_>>) -> Result<(), ObjectRefused> {
        let Some(Validators { etag, size, modified_at_ms }) = existing else {
            return if self.if_match.is_empty() { Ok(()) } else { Err(ObjectRefused::NoSuchKey) };
        };
        let matches = |etags: &[String]| etags.iter().any(|it| it == "*" || it == etag);
        let holds = (self.if_match.is_empty() || matches(&self.if_match))
            && !matches(&self.if_none_match)
            && self.if_size.is_none_or(|expected| expected == size)
            && self.if_modified_at_ms.is_none_or(|expected| expected == modified_at_ms);
        if holds { Ok(()) } else { Err(ObjectRefused::PreconditionFailed) }
    }
}
