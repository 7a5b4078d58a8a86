//! Entries of the audit log: who did what, from where, and what came of it.

pub(crate) mod detail;

use serde_json::{Value, json};

use super::{author::Author, webhook::Involved};

/// What is to be written down.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Draft {
    pub(crate) class: Class,
    /// Such as "purge" or "key.rotate".
    pub(crate) action: String,
    pub(crate) outcome: Outcome,
    pub(crate) author: Author,
    /// What it was done to.
    pub(crate) target: String,
    /// How many such things it stands for.
    pub(crate) count: u64,
    /// More: an object.
    pub(crate) detail: Value,
    /// Files that it is about, beside its target: they are not written down, but webhooks hear of each.
    pub(crate) files: Vec<Involved>,
}

/// What kind of thing happened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Class {
    /// Somebody showed a key.
    Authentication,
    /// Somebody asked for something.
    Operation,
    /// Something happened by itself.
    System,
}

/// What came of it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum Outcome {
    Done,
    Refused,
    Failed,
}

/// What is written down, for whoever looks for it. A later version may have written something else.
pub(crate) const ACTIONS: [&str; 84] = [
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
    /// As one word.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Authentication => "authentication",
            Self::Operation => "operation",
            Self::System => "system",
        }
    }
}

impl Outcome {
    /// As one word.
    pub(crate) fn as_str(self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::Refused => "refused",
            Self::Failed => "failed",
        }
    }
}

impl Draft {
    /// Something that was done.
    pub(crate) fn done(class: Class, action: &str, author: Author) -> Self {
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

    /// Something that happened by itself.
    pub(crate) fn system(action: &str, target: impl Into<String>, detail: Value) -> Self {
        let done = Self::done(Class::System, action, Author::program("control-plane"));
        Self { target: target.into(), detail, ..done }
    }
}
