//! The difference between `create`, `update` and `set` for alert rules and channels.

use wcdn_proto::pb::admin::v1::AlertPrecondition;

use crate::failure::Failure;

/// Whether the rule or channel to be saved must be new, must exist, or may be either.
#[derive(Debug, Clone, Copy)]
pub(super) enum SaveMode {
    Create,
    Update,
    Either,
}

impl SaveMode {
    /// Fails if `exists` contradicts the mode. `group` is the parent command, such as `alerts channels`.
    pub(super) fn check_existence(
        self,
        group: &str,
        name: &str,
        exists: bool,
    ) -> Result<(), Failure> {
        let (problem, alternative) = match (self, exists) {
            (Self::Create, true) => ("already exists", "update"),
            (Self::Update, false) => ("does not exist", "create"),
            _ => return Ok(()),
        };
        Err(Failure::Declined {
            told: format!("{name:?} {problem}; use `wcdn {group} {alternative}`"),
        })
    }
}

/// Returns the precondition that makes a save fail if the rule or channel has changed since the command read it.
/// `revision` is `None` if it did not exist.
pub(super) fn unchanged_since(revision: Option<u64>) -> AlertPrecondition {
    AlertPrecondition { exists: revision.is_some(), revisions: Vec::from_iter(revision) }
}
