//! The warnings and errors that the checks of a deploy find.

use std::{collections::HashSet, path::PathBuf};

use wcdn_site::Severity;

use crate::{failure::SiteError, output::complain};

/// Maximum number of errors that are printed. Warnings have no limit, because the deploy proceeds without those rules.
const MAX_PRINTED_ERRORS: usize = 20;

#[derive(Debug, Default)]
pub(super) struct Report {
    pub(super) problems: Vec<(Severity, String)>,
    /// Path patterns of the files that a rule hid on the previous host, where the deploy does not have that rule.
    pub(super) guarded: Vec<String>,
    /// Middleware that may have required a login on the previous host.
    pub(super) gates: Vec<String>,
    /// Configuration files in which a mistake hides a possible login redirect.
    pub(super) login_configs: Vec<PathBuf>,
}

impl Report {
    pub(super) fn warn(&mut self, message: String) {
        self.problems.push((Severity::Unsupported, message));
    }

    /// Prints the errors and fails, or else prints the warnings and returns their number.
    pub(super) fn print(mut self) -> Result<usize, SiteError> {
        let mut seen = HashSet::new();
        self.problems.retain(|(_, message)| seen.insert(message.clone()));
        let (warnings, errors): (Vec<_>, Vec<_>) =
            self.problems.into_iter().partition(|(severity, _)| *severity == Severity::Unsupported);
        errors.iter().take(MAX_PRINTED_ERRORS).for_each(|(_, message)| complain(message));
        if errors.len() > MAX_PRINTED_ERRORS {
            complain(&format!("and {} more", errors.len() - MAX_PRINTED_ERRORS));
        }
        if !errors.is_empty() {
            return Err(SiteError::InvalidRules { errors: errors.len() });
        }
        for (_, message) in &warnings {
            complain(&format!("warning: {message}"));
        }
        Ok(warnings.len())
    }
}
