//! What the audit log is told of one transaction: each change, or many of one caller together.

use std::collections::HashMap;

use serde_json::{Value, json};
use wcdn_proto::Purge;

use super::{
    author::Author,
    model::{AuditAction, AuditCategory, AuditDraft, detail, detail::Before},
};
use crate::{
    log::model::{Action, CommittedChange, Request},
    webhooks::model::AffectedFile,
};

/// Changes of one caller and kind in one transaction that are told one by one; of more, there is one entry.
/// So many come at once only if somebody sends hundreds a second, and each is found in the log.
const ONE_BY_ONE: usize = 8;

/// Changes of a transaction.
#[derive(Debug, Default)]
pub(crate) struct ChangeEntries {
    /// In order, with what kind of many it is of.
    drafts: Vec<(AuditDraft, Option<Many>)>,
    groups: HashMap<Many, Group>,
}

/// The changes of one caller and kind.
#[derive(Debug, Default)]
struct Group {
    count: usize,
    /// Index of the group's latest draft.
    last_draft: usize,
}

/// Changes that can be told together: by one key, from one address, of one kind.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Many {
    key_id: String,
    name: String,
    address: String,
    kind: AuditAction,
}

impl ChangeEntries {
    /// A change of these files was made. Of what moved names there is an entry already: that edges were told of them is none more.
    pub(crate) fn add(
        &mut self,
        request: &Request,
        change: &CommittedChange,
        before: &Before,
        files: Vec<AffectedFile>,
    ) {
        let Some(kind) = request.action.audit_action() else { return };
        let target = match &request.action {
            Action::Key(key) => key.id().to_string(),
            Action::DeleteVersion { file, .. } => file.to_string(),
            _ => change.id.clone(),
        };
        let can_be_many = !matches!(
            request.action,
            Action::Key(_) | Action::Origins { .. } | Action::DeleteVersion { .. }
        );
        let many = can_be_many.then(|| {
            let Author { key_id, name, address, .. } = request.by.clone();
            Many { key_id, name, address, kind }
        });
        if let Some(many) = &many {
            let group = match self.groups.get_mut(many) {
                Some(group) => group,
                None => self.groups.entry(many.clone()).or_default(),
            };
            group.count += 1;
            // The group will become one entry, so this change needs no draft of its own.
            if group.count > ONE_BY_ONE
                && let Some((last, _)) = self.drafts.get_mut(group.last_draft)
            {
                let ids = match &request.action {
                    Action::Purge(Purge::Ids(ids)) => ids.len() as u64,
                    action => id_count(&detail::of_action(action, before)),
                };
                last.count += 1;
                last.detail["ids"] = json!(id_count(&last.detail) + ids);
                last.target = target;
                last.files.extend(files);
                return;
            }
            group.last_draft = self.drafts.len();
        }
        let done = AuditDraft::new_successful(AuditCategory::Operation, kind, request.by.clone());
        let detail = detail::of(&request.action, change, before);
        self.drafts.push((AuditDraft { target, detail, files, ..done }, many));
    }

    /// What is written down.
    pub(crate) fn drafts(&mut self) -> Vec<AuditDraft> {
        let mut told = Vec::new();
        let mut together: HashMap<Many, usize> = HashMap::new();
        for (draft, many) in std::mem::take(&mut self.drafts) {
            match many.filter(|many| self.groups.get(many).is_some_and(|it| it.count > ONE_BY_ONE))
            {
                None => told.push(draft),
                Some(many) => match together.get(&many).and_then(|at| told.get_mut(*at)) {
                    Some(all) => join(all, draft),
                    None => {
                        together.insert(many, told.len());
                        told.push(first(draft));
                    }
                },
            }
        }
        told
    }
}

/// The first of many: what is told of each is in the log.
fn first(draft: AuditDraft) -> AuditDraft {
    let ids = id_count(&draft.detail);
    let detail = json!({"ids": ids, "first": draft.target, "last": draft.target});
    AuditDraft { detail, author: Author { request_id: String::new(), ..draft.author }, ..draft }
}

fn join(all: &mut AuditDraft, next: AuditDraft) {
    all.count += next.count;
    all.detail["ids"] = json!(id_count(&all.detail) + id_count(&next.detail));
    all.detail["last"] = json!(next.target);
    all.files.extend(next.files);
}

fn id_count(detail: &Value) -> u64 {
    detail["ids"].as_u64().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use wcdn_proto::{BlobId, Position};

    use super::*;

    fn told(names: &[(&str, usize)]) -> Vec<AuditDraft> {
        let mut told = ChangeEntries::default();
        for (name, count) in names {
            for n in 0..*count {
                let action = Action::Purge(Purge::Ids(vec![BlobId::from_bytes([1; 32]); 2]));
                let request = Request { action, by: Author::internal(name), token: None };
                let at = Position { epoch: 1, seq: 1 };
                let change = CommittedChange {
                    id: format!("{name}-{n}"),
                    kind: "purge".to_owned(),
                    first: at,
                    last: at,
                    committed_at_ms: 0,
                    ids: 2,
                    spared: 0,
                    by: (*name).to_owned(),
                };
                told.add(&request, &change, &Before::default(), Vec::new());
            }
        }
        told.drafts()
    }

    #[test]
    fn name_announcements_are_not_audited() {
        let by = Author { key_id: "abcdefghjk".to_owned(), ..Author::internal("ann") };
        let request = Request { action: Action::MoveNames, by, token: None };
        let at = Position { epoch: 1, seq: 1 };
        let (id, kind, by) = ("chg_1".to_owned(), "names".to_owned(), "ann".to_owned());
        let change = CommittedChange {
            id,
            kind,
            first: at,
            last: at,
            committed_at_ms: 0,
            ids: 1,
            spared: 0,
            by,
        };
        let mut told = ChangeEntries::default();
        told.add(&request, &change, &Before::default(), Vec::new());
        assert!(told.drafts().is_empty());
    }

    #[test]
    fn few_changes_are_logged_individually_and_many_are_aggregated() {
        assert_eq!(told(&[("a", ONE_BY_ONE), ("b", 1)]).len(), ONE_BY_ONE + 1);
        let drafts = told(&[("a", 100), ("b", 1), ("c", 9)]);
        let counts: Vec<_> = drafts.iter().map(|it| (it.author.name.as_str(), it.count)).collect();
        assert_eq!(counts, [("a", 100), ("b", 1), ("c", 9)]);
        assert_eq!(drafts[0].detail, json!({"ids": 200, "first": "a-0", "last": "a-99"}));
        assert_eq!(drafts[1].detail["some"].as_array().unwrap().len(), 2);
    }
}
