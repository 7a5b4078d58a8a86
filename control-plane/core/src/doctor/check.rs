//! Constructors for check results.

use std::fmt::Display;

use wcdn_proto::pb::admin::v1::{Check, CheckStatus};
use wcdn_store::StoreError;

/// Names listed in one message before the rest are only counted.
const MAX_LISTED_NAMES: usize = 5;

/// The kind and subject of a check whose result is not known yet.
#[derive(Debug)]
pub(super) struct CheckBuilder {
    name: &'static str,
    subject: String,
}

impl CheckBuilder {
    pub(super) fn new(name: &'static str, subject: impl Display) -> Self {
        Self { name, subject: subject.to_string() }
    }

    pub(super) fn pass(self, message: impl Into<String>) -> Check {
        self.result(CheckStatus::Pass, message, "")
    }

    pub(super) fn warn(self, message: impl Into<String>, next_step: impl Into<String>) -> Check {
        self.result(CheckStatus::Warn, message, next_step)
    }

    pub(super) fn fail(self, message: impl Into<String>, next_step: impl Into<String>) -> Check {
        self.result(CheckStatus::Fail, message, next_step)
    }

    /// Warns that the check could not read its data.
    pub(super) fn database_error(self, error: &StoreError) -> Check {
        self.warn(
            format!("cannot run this check: {error}"),
            "Check the database, and run `wcdn doctor` again.",
        )
    }

    pub(super) fn result(
        self,
        status: CheckStatus,
        message: impl Into<String>,
        next_step: impl Into<String>,
    ) -> Check {
        Check {
            name: self.name.to_owned(),
            subject: self.subject,
            status: status.into(),
            message: message.into(),
            next_step: next_step.into(),
        }
    }
}

/// Joins names with commas, shortening a long list to "a, b, c, d, e and 7 more".
pub(super) fn format_name_list(names: impl IntoIterator<Item = impl Display>) -> String {
    let mut names = names.into_iter();
    let listed: Vec<String> =
        names.by_ref().take(MAX_LISTED_NAMES).map(|it| it.to_string()).collect();
    match names.count() {
        0 => listed.join(", "),
        more => format!("{} and {more} more", listed.join(", ")),
    }
}

/// Formats a count with its noun: "1 edge", "3 edges".
pub(super) fn format_count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
