//! The difference between `create`, `update` and `set` for alert rules and channels.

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
