//! The findings that precede `wcdn upload` and `wcdn deploy`: one list of risks, and at most one question.
//!
//! The control plane finds most risks. The CLI adds those that need the local files, such as links.

use std::collections::{BTreeSet, HashMap, HashSet};

use serde::Serialize;
use wcdn_proto::pb::admin::v1 as admin;

use super::{LocalFile, allowed::AllowedFiles};
use crate::{
    commands::confirm::{ask, can_prompt},
    failure::{Failure, UploadError},
    output::{complain, print_warning},
    text::quoted,
};

/// The most risks of one kind that a real run prints before it fails, and the most flags that its error suggests.
const MAX_LISTED: usize = 50;

/// The most risks of one kind that the control plane returns in a response.
const MAX_REPORTED: usize = 1_000;

/// A sign that the user is about to publish something by mistake.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(crate) struct Risk {
    pub(crate) kind: String,
    /// The path, the site's name, or the location of a rule.
    pub(crate) subject: String,
    pub(crate) message: String,
    /// The flag that accepts the risk, without its dashes: `allow` or `accept`.
    pub(crate) field: String,
    /// The value for that flag.
    pub(crate) value: String,
}

/// The flags that decide how a review ends.
#[derive(Debug, Default, Clone, Copy)]
pub(crate) struct ReviewFlags {
    pub(crate) dry_run: bool,
    pub(crate) strict: bool,
    pub(crate) yes: bool,
}

/// The findings of one command. Its JSON form is the list of risks.
#[derive(Debug, Default, Clone, Serialize)]
#[serde(transparent)]
pub(crate) struct Review {
    /// The risks that neither `--allow` nor `--accept` names.
    risks: BTreeSet<Risk>,
    #[serde(skip)]
    flags: ReviewFlags,
    /// The lines that were printed. The control plane repeats its warnings in each response.
    #[serde(skip)]
    printed: HashSet<String>,
    #[serde(skip)]
    warnings: usize,
    /// Whether the control plane may have omitted risks.
    #[serde(skip)]
    is_truncated: bool,
}

impl Risk {
    /// Describes a risk that `--allow` accepts with the value `path`.
    pub(crate) fn of_path(kind: &str, path: &str, message: String) -> Self {
        Self {
            kind: kind.to_owned(),
            subject: path.to_owned(),
            message,
            field: "allow".to_owned(),
            value: path.to_owned(),
        }
    }

    /// Returns the flag that accepts the risk, quoted for a shell.
    fn flag(&self) -> String {
        // A value with a leading dash would be read as a flag.
        let prefix = if self.value.starts_with('-') { "./" } else { "" };
        format!("--{} {}", self.field, quoted(&format!("{prefix}{}", self.value)))
    }
}

impl From<admin::Risk> for Risk {
    fn from(admin::Risk { kind, subject, message, field, value }: admin::Risk) -> Self {
        Self { kind, subject, message, field, value }
    }
}

impl From<wcdn_site::review::Risk> for Risk {
    fn from(risk: wcdn_site::review::Risk) -> Self {
        let (field, value) = risk.remedy();
        let field = field.to_owned();
        let value = value.to_owned();
        let kind = risk.kind.as_str().to_owned();
        Self { kind, subject: risk.subject, message: risk.message, field, value }
    }
}

impl Review {
    pub(crate) fn new(flags: ReviewFlags) -> Self {
        Self { flags, ..Self::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.risks.is_empty()
    }

    /// Adds the risks of one response of the control plane.
    pub(crate) fn add_reported(&mut self, risks: impl IntoIterator<Item = Risk>) {
        let mut counts: HashMap<String, usize> = HashMap::new();
        for risk in risks {
            *counts.entry(risk.kind.clone()).or_default() += 1;
            self.risks.insert(risk);
        }
        self.is_truncated |= counts.values().any(|&count| count >= MAX_REPORTED);
    }

    /// Prints a line unless it was printed before, and returns whether it is new.
    pub(crate) fn note(&mut self, line: &str) -> bool {
        let is_new = self.printed.insert(line.to_owned());
        if is_new {
            complain(line);
        }
        is_new
    }

    /// Prints a warning, which `--strict` makes fatal.
    pub(crate) fn warn(&mut self, message: &str) {
        if self.note(&format!("warning: {message}")) {
            self.warnings += 1;
        }
    }

    pub(crate) fn print_risks(&self) {
        let limit = if self.flags.dry_run || self.may_ask() { usize::MAX } else { MAX_LISTED };
        let hint = if self.is_truncated { "" } else { "; --dry-run lists all" };
        let risks: Vec<&Risk> = self.risks.iter().collect();
        for group in risks.chunk_by(|one, other| one.kind == other.kind) {
            for risk in group.iter().take(limit) {
                print_warning(&risk.message);
            }
            if group.len() > limit {
                print_warning(&format!("and {} more{hint}", group.len() - limit));
            }
        }
        if self.is_truncated {
            print_warning(&format!(
                "the control plane reports at most {MAX_REPORTED} risks of a kind, so there may be more"
            ));
        }
    }

    /// Applies `--strict` to the warnings so far.
    pub(crate) fn check_strict(&self) -> Result<(), UploadError> {
        if self.flags.strict && self.warnings > 0 {
            return Err(UploadError::Strict { warnings: self.warnings });
        }
        Ok(())
    }

    /// Fails unless there is no risk, or a user at a terminal accepts the printed ones. `files` are those to publish.
    pub(crate) fn decide<'a>(
        &self,
        files: impl Iterator<Item = &'a LocalFile>,
        is_encrypted: bool,
    ) -> Result<(), Failure> {
        if self.risks.is_empty() {
            return Ok(self.check_strict()?);
        }
        if !self.may_ask() {
            let flags = self.accepting_flags();
            let can_exclude = self.names_any(files);
            return Err(UploadError::Risks { risks: self.risks.len(), flags, can_exclude }.into());
        }
        let consequence = if is_encrypted {
            "These files will be published."
        } else {
            "These files will be public, and cannot be removed from Walrus."
        };
        if !ask(&format!("{consequence} Continue?"))? {
            return Err(Failure::Declined { told: "cancelled; nothing was published".to_owned() });
        }
        Ok(())
    }

    /// Returns whether a question can replace the flags. The answer accepts every risk, so the list must be complete.
    fn may_ask(&self) -> bool {
        let ReviewFlags { dry_run, strict, yes } = self.flags;
        !(dry_run || strict || yes || self.is_truncated) && can_prompt()
    }

    /// Returns whether a risk names one of the files, or one of their folders.
    fn names_any<'a>(&self, mut files: impl Iterator<Item = &'a LocalFile>) -> bool {
        let path_risks = self.risks.iter().filter(|risk| risk.field == "allow");
        let paths: Vec<String> = path_risks.map(|risk| risk.value.clone()).collect();
        let named = AllowedFiles::new(&paths);
        files.any(|file| named.contains(file))
    }

    fn accepting_flags(&self) -> String {
        let flags: BTreeSet<String> = self.risks.iter().map(Risk::flag).collect();
        let listed: Vec<&str> = flags.iter().take(MAX_LISTED).map(String::as_str).collect();
        match flags.len() - listed.len() {
            0 => listed.join(" "),
            more => format!("{}; and {more} more, or --allow for their folder", listed.join(" ")),
        }
    }
}

impl Extend<Risk> for Review {
    fn extend<T: IntoIterator<Item = Risk>>(&mut self, risks: T) {
        self.risks.extend(risks);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_accepting_flag_is_listed_once_and_quoted_for_a_shell() {
        let mut review = Review::default();
        for (kind, path) in [("a", "it's $HOME"), ("a", "-rf"), ("a", ".git/"), ("b", ".git/")] {
            review.extend([Risk::of_path(kind, path, String::new())]);
        }
        let expected = r"--allow 'it'\''s $HOME' --allow ./-rf --allow .git/";
        assert_eq!(review.accepting_flags(), expected);
    }
}
