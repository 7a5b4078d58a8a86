//! Finds the risks of a deploy or a folder upload from its file names, sizes and rule files.
//!
//! The control plane runs the review for every client, before it stores any content. A risk stops the request until the caller
//! accepts it by name.

pub mod deploy;
pub mod dropped;
pub mod exclusions;
pub mod hints;
mod private;
pub mod sensitive;
pub mod site_name;
#[cfg(test)]
mod tests;
pub mod upload;

use std::collections::{BTreeSet, HashSet};

use wcdn_types::normalize_nfc;

pub use self::private::is_revealed;

/// The kinds of risk, in the order in which they are reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RiskKind {
    /// A project's root instead of its build output.
    SourceCode,
    /// A new site whose name may be a typo.
    NewSite,
    /// The live deploy has a `Basic-Auth` rule that this deploy lacks.
    DroppedPasswords,
    /// The live deploy has a single-page fallback that this deploy lacks.
    DroppedFallback,
    /// A file whose name suggests a secret.
    SensitiveFile,
    /// Server code, a configuration file, or a file that a rule was meant to hide.
    PrivateFile,
    /// A rule that edges cannot apply.
    UnsupportedRule,
}

/// A sign that the caller is about to publish something by mistake.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Risk {
    /// The kind, which decides how the risk is accepted.
    pub kind: RiskKind,
    /// The path, the site's name, or the location of a rule.
    pub subject: String,
    /// A description that is complete without the other fields. It names no flag or request field.
    pub message: String,
}

/// Files and folders, which include everything below them.
#[derive(Debug, Clone, Default)]
pub struct PathSet(HashSet<String>);

/// The risks that a caller accepts.
#[derive(Debug, Clone, Default)]
pub struct Acceptance {
    /// The paths in `allow`.
    pub paths: PathSet,
    /// The kinds in `accept`.
    pub kinds: BTreeSet<RiskKind>,
}

/// The result of a review.
#[derive(Debug, Default)]
pub struct Review {
    /// The risks that stop the request.
    pub risks: BTreeSet<Risk>,
    /// The risks that the caller has accepted.
    pub accepted: BTreeSet<Risk>,
    /// Harmless mistakes, such as a rule that matches nothing.
    pub warnings: Vec<String>,
    /// Rules that the site probably needs.
    pub hints: Vec<String>,
    /// The listed files that are not to be published.
    pub skipped: Vec<String>,
    /// Whether the files are stored encrypted.
    pub is_encrypted: bool,
}

/// Skipped paths that a warning names.
const MAX_LISTED_SKIPPED_PATHS: usize = 10;

impl RiskKind {
    /// The kinds that `accept` can name. The others are about a path, which `allow` must name.
    pub const ACCEPTED_BY_KIND: [Self; 4] =
        [Self::NewSite, Self::DroppedPasswords, Self::DroppedFallback, Self::UnsupportedRule];

    /// Returns the name in the API and in flags.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::SourceCode => "source-code",
            Self::NewSite => "new-site",
            Self::DroppedPasswords => "dropped-passwords",
            Self::DroppedFallback => "dropped-fallback",
            Self::SensitiveFile => "sensitive-file",
            Self::PrivateFile => "private-file",
            Self::UnsupportedRule => "unsupported-rule",
        }
    }
}

impl Risk {
    /// Describes a file or folder that should probably stay private.
    pub fn of_path(kind: RiskKind, path: &str, reason: &str) -> Self {
        Self { kind, subject: path.to_owned(), message: format!("sensitive: {path} ({reason})") }
    }

    /// Returns the request field that accepts this risk, and the value to add to it.
    pub fn remedy(&self) -> (&'static str, &str) {
        if RiskKind::ACCEPTED_BY_KIND.contains(&self.kind) {
            ("accept", self.kind.as_str())
        } else {
            ("allow", self.subject.as_str())
        }
    }
}

impl PathSet {
    /// Collects paths, with or without a leading `./` or a trailing slash. No path stands for the root.
    pub fn new(paths: &[String]) -> Self {
        let trimmed = paths.iter().map(|path| path.trim_start_matches("./").trim_end_matches('/'));
        let named = trimmed.filter(|path| !path.is_empty());
        Self(named.map(|path| normalize_nfc(path).into_owned()).collect())
    }

    /// Returns whether the set has a path, which must be in NFC, or one of its folders.
    pub fn contains(&self, path: &str) -> bool {
        !self.0.is_empty() && (self.0.contains(path) || folders(path).any(|it| self.0.contains(it)))
    }
}

impl Review {
    /// Adds a risk that is accepted by its kind or its subject.
    pub fn add(&mut self, risk: Risk, acceptance: &Acceptance) {
        let is_accepted = if RiskKind::ACCEPTED_BY_KIND.contains(&risk.kind) {
            acceptance.kinds.contains(&risk.kind)
        } else {
            acceptance.paths.contains(&risk.subject)
        };
        self.insert(risk, is_accepted);
    }

    fn insert(&mut self, risk: Risk, is_accepted: bool) {
        let risks = if is_accepted { &mut self.accepted } else { &mut self.risks };
        risks.insert(risk);
    }

    /// Records the skipped files, with a warning that names the first few.
    fn set_skipped(&mut self, paths: Vec<String>) {
        if !paths.is_empty() {
            let (listed, others) = paths.split_at(paths.len().min(MAX_LISTED_SKIPPED_PATHS));
            let others = match others.len() {
                0 => String::new(),
                count => format!(" and {count} more"),
            };
            let listed = listed.join(", ");
            self.warnings.push(format!("skipped system or excluded files: {listed}{others}"));
        }
        self.skipped = paths;
    }
}

/// Returns at most `limit` risks of each kind, so that many of one kind do not hide another.
pub fn first_of_each_kind(risks: &BTreeSet<Risk>, limit: usize) -> Vec<Risk> {
    let risks: Vec<&Risk> = risks.iter().collect();
    let kinds = risks.chunk_by(|one, other| one.kind == other.kind);
    kinds.flat_map(|kind| kind.iter().take(limit)).map(|&risk| risk.clone()).collect()
}

/// Returns the folders that contain a path, outermost first and without a trailing slash.
fn folders(path: &str) -> impl Iterator<Item = &str> {
    path.match_indices('/').filter_map(move |(at, _)| path.get(..at))
}

/// Returns the last segment of a path.
fn base_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
