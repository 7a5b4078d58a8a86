//! The findings about one question, and the answer that they add up to.

use std::cmp::Reverse;

use wcdn_proto::pb::admin::v1 as admin;

use crate::sentence::{count, sentence};

/// Number of findings that an answer spells out.
const MAX_FINDINGS: usize = 8;

/// The state of a finding or an answer, from best to worst.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Level {
    Ok,
    /// The fact cannot be determined, or the caller may not see it.
    Unknown,
    Warning,
    Critical,
}

/// A fact that could not be read from the database.
#[derive(Debug, Clone, Copy)]
pub(super) struct Unreadable;

/// The findings about one question.
#[derive(Debug, Default)]
pub(super) struct Answer(Vec<(Level, String)>);

impl Level {
    pub(super) fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "ok",
            Self::Unknown => "unknown",
            Self::Warning => "warning",
            Self::Critical => "critical",
        }
    }
}

impl Answer {
    pub(super) fn add(&mut self, level: Level, message: impl AsRef<str>) {
        self.0.push((level, sentence(message.as_ref())));
    }

    /// Returns a fact, or adds the finding that `name` is unknown.
    pub(super) fn known<'a, T>(
        &mut self,
        name: &str,
        fact: &'a Result<T, Unreadable>,
    ) -> Option<&'a T> {
        if fact.is_err() {
            self.add(Level::Unknown, format!("the {name} cannot be read from the database"));
        }
        fact.as_ref().ok()
    }

    /// Returns the level of the most serious finding.
    pub(super) fn level(&self) -> Level {
        self.0.iter().map(|(level, _)| *level).max().unwrap_or(Level::Unknown)
    }

    pub(super) fn into_wire(mut self) -> admin::HealthAnswer {
        let state = self.level().as_str().to_owned();
        self.0.sort_by_key(|(level, _)| Reverse(*level));
        let problems = self.0.iter().filter(|(level, _)| *level != Level::Ok).count();
        if problems > MAX_FINDINGS + 1 {
            let more = count((problems - MAX_FINDINGS) as u64, "more problem");
            self.0.drain(MAX_FINDINGS + 1..problems);
            self.0[MAX_FINDINGS].1 = format!("There are {more}.");
        }
        let mut sentences = self.0.into_iter().map(|(_, sentence)| sentence);
        let summary = sentences.next().unwrap_or_default();
        admin::HealthAnswer { state, summary, details: sentences.collect() }
    }
}
