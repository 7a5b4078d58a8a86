//! Audit log entries: actor, action, source address and outcome.

pub(crate) mod detail;

use serde_json::{Value, json};

use super::author::Author;
use crate::webhooks::model::AffectedFile;

/// An audit entry that has not been written yet.
#[derive(Debug, Clone, PartialEq)]
pub struct AuditDraft {
    pub class: Class,
    /// Such as "purge" or "key.rotate".
    pub action: String,
    pub outcome: Outcome,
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
pub enum Class {
    /// A caller presented an API key.
    Authentication,
    /// A caller requested an operation.
    Operation,
    /// The system acted on its own.
    System,
}

/// The result of an audited action.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Outcome {
    Done,
    Refused,
    Failed,
}

/// Known audit actions, for use in filters. Entries written by a later version may have others.
pub const ACTIONS: [&str; 84] = [
    "alert.begin",
    "alert.end",
    "alert_channel.delete",
    "alert_channel.fail",
    "alert_channel.set",
    "alert_rule.delete",
    "alert_rule.set",
    "audit.export",
    "audit.lost",
    "audit.pruned",
    "barrier",
    "block",
    "certify",
    "control_plane.start",
    "control_plane.stop",
    "doctor.run",
    "event.send",
    "file.delay",
    "file.delete",
    "file.fail",
    "file.import",
    "file.restore",
    "file.retry",
    "file.serve",
    "file.store",
    "file.trash",
    "file.update",
    "file.upload",
    "file.use",
    "hook.call",
    "hook.create",
    "hook.delete",
    "import.begin",
    "import.end",
    "invitation.accept",
    "invitation.create",
    "invitation.delete",
    "key.change",
    "key.create",
    "key.expiring",
    "key.refused",
    "key.revoke",
    "key.rotate",
    "key.sign_in",
    "key.update",
    "key.used",
    "link.create",
    "link.rotate",
    "link.secret",
    "log.begun_anew",
    "member.remove",
    "member.set",
    "node.cordon",
    "node.forget",
    "node.lost",
    "node.registered",
    "node.stopped",
    "node.uncordon",
    "node.warm",
    "origins",
    "origins.probe",
    "pin",
    "preload",
    "publisher.failing",
    "purge",
    "region.scale",
    "report.daily",
    "silence.create",
    "silence.delete",
    "tusky.write",
    "unblock",
    "unpin",
    "vault.create",
    "vault.delete",
    "vault.expiring",
    "vault.release_name",
    "vault.rotate",
    "vault.seal",
    "vault.update",
    "webhook.create",
    "webhook.delete",
    "webhook.disable",
    "webhook.rotate",
    "webhook.update",
];

impl Class {
    /// Returns the lowercase name.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Authentication => "authentication",
            Self::Operation => "operation",
            Self::System => "system",
        }
    }
}

impl Outcome {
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
    pub fn done(class: Class, action: &str, author: Author) -> Self {
        Self {
            class,
            action: action.to_owned(),
            outcome: Outcome::Done,
            author,
            target: String::new(),
            count: 1,
            detail: json!({}),
            files: Vec::new(),
        }
    }

    /// Creates an entry for an action of the control plane itself.
    pub fn system(action: &str, target: impl Into<String>, detail: Value) -> Self {
        let done = Self::done(Class::System, action, Author::internal("control-plane"));
        Self { target: target.into(), detail, ..done }
    }
}
