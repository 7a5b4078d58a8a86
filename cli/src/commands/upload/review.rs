//! The review that precedes `wcdn upload` and `wcdn deploy`: one list of risks, and at most one question.

use std::collections::BTreeSet;

use serde::Serialize;

use crate::{
    commands::confirm::confirm,
    failure::{Failure, UploadError},
    output::print_warning,
};

/// Risks of one kind that are printed. JSON output has all of them.
const MAX_LISTED_RISKS: usize = 50;

/// The kinds of risk, in printed order. Those of the whole site come last, next to the question.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RiskKind {
    /// A file whose name or content looks like a secret.
    SensitiveFile,
    /// Server code, login middleware, or a file that a rule was meant to hide.
    PrivateFile,
    /// A symbolic link to a file that is not published itself.
    OutsideLink,
    /// A project's root instead of its build output.
    SourceCode,
    /// A `wcdn.toml` whose options cannot be read.
    InvalidProject,
    /// A new site whose name may be a mistake.
    NewSite,
    /// The live deploy has a single-page fallback that this deploy lacks.
    DroppedFallback,
    /// The live deploy has a `Basic-Auth` rule that this deploy lacks.
    DroppedPasswords,
}

/// A sign that the user is about to publish something by mistake.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Risk {
    pub(crate) kind: RiskKind,
    /// The path or the site name.
    pub(crate) subject: String,
    pub(crate) message: String,
}

/// The risks of one command, without those that `--allow` or `--accept` names.
#[derive(Debug, Default, Clone, Serialize)]
pub(crate) struct Review(BTreeSet<Risk>);

impl Risk {
    /// Describes a file or folder that should probably stay private.
    pub(crate) fn of_path(kind: RiskKind, path: &str, reason: &str) -> Self {
        Self { kind, subject: path.to_owned(), message: format!("sensitive: {path} ({reason})") }
    }
}

impl Review {
    pub(crate) fn add(&mut self, risk: Risk) {
        self.0.insert(risk);
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn contains(&self, risk: &Risk) -> bool {
        self.0.contains(risk)
    }

    pub(crate) fn has(&self, kind: RiskKind) -> bool {
        self.0.iter().any(|risk| risk.kind == kind)
    }

    pub(crate) fn print(&self) {
        let risks: Vec<&Risk> = self.0.iter().collect();
        for group in risks.chunk_by(|one, other| one.kind == other.kind) {
            for risk in group.iter().take(MAX_LISTED_RISKS) {
                print_warning(&risk.message);
            }
            if group.len() > MAX_LISTED_RISKS {
                print_warning(&format!("and {} more", group.len() - MAX_LISTED_RISKS));
            }
        }
    }

    /// Applies `--strict`. `--yes` accepts only sensitive content, so that a script which always passes it still stops
    /// for the other risks.
    pub(crate) fn check_strict(&self, has_yes: bool) -> Result<(), UploadError> {
        let content = [RiskKind::SensitiveFile, RiskKind::PrivateFile, RiskKind::SourceCode];
        match self.0.iter().filter(|risk| !(has_yes && content.contains(&risk.kind))).count() {
            0 => Ok(()),
            risks => Err(UploadError::Risks { risks }),
        }
    }

    /// Asks for confirmation if there is a risk and a terminal.
    pub(crate) fn ask(&self, is_encrypted: bool, decline_message: &str) -> Result<(), Failure> {
        if self.is_empty() {
            return Ok(());
        }
        let consequence = match is_encrypted {
            true => "These files will be published.",
            false => "These files will be public, and cannot be removed from Walrus.",
        };
        confirm(consequence, decline_message)
    }
}

impl Extend<Risk> for Review {
    fn extend<T: IntoIterator<Item = Risk>>(&mut self, risks: T) {
        self.0.extend(risks);
    }
}
