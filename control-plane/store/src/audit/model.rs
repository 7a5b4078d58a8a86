//! Audit log entries: actor, action, source address and outcome.

pub(crate) mod action;
pub(crate) mod detail;

use serde_json::{Value, json};

pub use self::action::AuditAction;
use super::author::Author;
use crate::webhooks::model::AffectedFile;

/// An audit entry that has not been written yet.
#[derive(Debug, Clone, PartialEq)]
pub struct AuditDraft {
    pub class: AuditCategory,
    pub action: AuditAction,
    pub outcome: AuditOutcome,
    pub author: Author,
    /// The object of the action.
    pub target: String,
    /// Number of occurrences that the entry represents.
    pub count: u64,
    /// Further details as a JSON object.
    pub detail: Value,
    /// Affected files other than the target. They are not stored in the entry, but each produces a webhook event.
    pub files: Vec<AffectedFile>,
}

/// The category of an audit entry.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AuditCategory {
    /// A caller presented an API key.
    Authentication,
    /// A caller requested an operation.
    Operation,
    /// The system acted on its own.
    System,
}

/// The result of an audited action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum AuditOutcome {
    Done,
    Refused,
    Failed,
}

impl AuditCategory {
    /// Returns the lowercase name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Authentication => "authentication",
            Self::Operation => "operation",
            Self::System => "system",
        }
    }
}

impl AuditOutcome {
    /// Returns the lowercase name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Refused => "refused",
            Self::Failed => "failed",
        }
    }
}

impl AuditDraft {
    /// Creates an entry for a successful action.
    pub fn new_successful(class: AuditCategory, action: AuditAction, author: Author) -> Self {
        Self {
            class,
            action,
            outcome: AuditOutcome::Done,
            author,
            target: String::new(),
            count: 1,
            detail: json!({}),
            files: Vec::new(),
        }
    }

    /// Creates an entry for an action of the control plane itself.
    pub fn system(action: AuditAction, target: impl Into<String>, detail: Value) -> Self {
        let done =
            Self::new_successful(AuditCategory::System, action, Author::internal("control-plane"));
        Self { target: target.into(), detail, ..done }
    }
}
