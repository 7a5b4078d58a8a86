//! The rules for moving a webhook from one API key to another.
//!
//! A webhook receives the events that its key may see, and that key can read its past deliveries. A transfer could therefore leak in
//! both directions. The new key must already see all that the webhook received, and filters keep the webhook from receiving more.

use std::collections::BTreeSet;

use serde_json::json;
use wcdn_proto::{Scope, Scopes};

use super::model::Key;
use crate::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    vaults::model::{VaultId, VaultScope},
    webhooks::model::events::{EventPattern, builtin_types},
};

/// The reason why a key cannot take over a webhook or purge hook. The messages call it "the new key".
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum TransferProblem {
    #[error("the new key lacks the scope {0}")]
    ScopeMissing(Scope),
    #[error("the new key cannot access every vault that the old key can")]
    FewerVaults,
    #[error(
        "it belongs to a tenant, so the new key must have the same owners and vaults as the old key"
    )]
    OtherTenant,
    #[error("the old key may see none of its events, so delete it instead")]
    NoEvents,
    #[error("that would exceed the limit of {limit} {resource}")]
    LimitReached { resource: &'static str, limit: i64 },
}

/// A rejected transfer, with the first resource that cannot move.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot take over the {resource} {name:?}: {problem}")]
pub struct TransferRefused {
    pub resource: &'static str,
    pub name: String,
    pub problem: TransferProblem,
}

/// The two keys of a transfer. Their vault scopes are sorted, and include shared vaults.
#[derive(Debug)]
pub struct Succession<'a> {
    pub(crate) from: &'a Key,
    pub(crate) from_vaults: VaultScope,
    pub(crate) to: &'a Key,
    pub(crate) to_vaults: VaultScope,
}

impl Succession<'_> {
    /// Returns the audit entry for a transfer of the webhooks and purge hooks with these names.
    pub(crate) fn audit_entry(
        &self,
        webhooks: &[&str],
        hooks: &[String],
        author: &Author,
    ) -> AuditDraft {
        let action = AuditAction::KEY_TRANSFER;
        AuditDraft {
            target: self.from.id.to_string(),
            detail: json!({"name": self.from.name, "to": self.to.name, "webhooks": webhooks, "hooks": hooks}),
            ..AuditDraft::new_successful(AuditCategory::Operation, action, author.clone())
        }
    }
}

/// Returns the event filter with which a webhook receives the same event types after a transfer.
pub(crate) fn narrow_events(
    filter: &[EventPattern],
    from: Scopes,
    to: Scopes,
) -> Result<Vec<EventPattern>, TransferProblem> {
    let mut kept = Vec::new();
    let mut is_narrowed = false;
    for pattern in expand_wildcard(filter) {
        match pattern.required_scope() {
            Some(scope) if from.has(scope) && !to.has(scope) => {
                return Err(TransferProblem::ScopeMissing(scope));
            }
            Some(scope) if !from.has(scope) && to.has(scope) => is_narrowed = true,
            _ => kept.push(pattern),
        }
    }
    if is_narrowed { require_entries(kept) } else { Ok(filter.to_vec()) }
}

/// Returns the vault filter with which a webhook receives the events of the same vaults after a transfer.
pub(crate) fn narrow_vaults(
    filter: &[VaultId],
    from: &VaultScope,
    to: &VaultScope,
) -> Result<Vec<VaultId>, TransferProblem> {
    if from == to {
        return Ok(filter.to_vec());
    }
    let VaultScope::Only { owners, vaults } = from else {
        return Err(TransferProblem::FewerVaults);
    };
    // A tenant gains and loses vaults, so no filter can replace its restriction.
    if !owners.is_empty() {
        return Err(TransferProblem::OtherTenant);
    }
    if let VaultScope::Only { vaults: accessible, .. } = to
        && !vaults.iter().all(|vault| accessible.contains(vault))
    {
        return Err(TransferProblem::FewerVaults);
    }
    let mut kept = vaults.clone();
    kept.retain(|vault| filter.is_empty() || filter.contains(vault));
    require_entries(kept)
}

/// Replaces a subscription to all events with one pattern for each class of events.
fn expand_wildcard(filter: &[EventPattern]) -> BTreeSet<EventPattern> {
    let mut patterns: BTreeSet<EventPattern> = filter.iter().cloned().collect();
    if patterns.remove(&EventPattern::all()) || filter.is_empty() {
        let classes = builtin_types().into_iter().filter_map(|kind| kind.split('.').next());
        let wildcards = classes.chain(["custom"]).map(|class| format!("{class}.*"));
        patterns.extend(wildcards.filter_map(|text| text.parse::<EventPattern>().ok()));
    }
    patterns
}

/// Rejects a filter that was narrowed to nothing, because an empty filter matches everything.
fn require_entries<T>(filter: Vec<T>) -> Result<Vec<T>, TransferProblem> {
    if filter.is_empty() { Err(TransferProblem::NoEvents) } else { Ok(filter) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_transfer_never_adds_event_types() {
        let narrow = |filter: &str, from: &str, to: &str| {
            let filter: Vec<EventPattern> =
                filter.split_whitespace().map(|it| it.parse().unwrap()).collect();
            narrow_events(&filter, from.parse().unwrap(), to.parse().unwrap())
        };
        assert_eq!(narrow("", "files:read", "files:write"), Ok(Vec::new()));
        for filter in ["", "*", "file.* key.* custom.*"] {
            let kept = narrow(filter, "files:read", "*").unwrap();
            let kinds = ["file.uploaded", "custom.sold", "key.created", "cache.purged"];
            let received = kinds.map(|kind| kept.iter().any(|pattern| pattern.matches(kind)));
            assert_eq!(received, [true, true, false, false], "{filter:?}");
        }
        assert_eq!(narrow("key.*", "files:read", "*"), Err(TransferProblem::NoEvents));
        let missing = TransferProblem::ScopeMissing(Scope::FilesRead);
        assert_eq!(narrow("file.*", "*", "cache:read"), Err(missing));
    }

    #[test]
    fn a_transfer_never_adds_vaults_or_crosses_tenants() {
        let photos = vec![VaultId::new(1)];
        let videos = vec![VaultId::new(2)];
        let only = |ids: &[VaultId]| VaultScope::Only { owners: Vec::new(), vaults: ids.to_vec() };
        let tenant =
            |name: &str| VaultScope::Only { owners: vec![name.to_owned()], vaults: Vec::new() };
        for (from, to, expected) in [
            (tenant("a"), tenant("a"), Ok(Vec::new())),
            (tenant("a"), tenant("b"), Err(TransferProblem::OtherTenant)),
            (tenant("a"), VaultScope::All, Err(TransferProblem::OtherTenant)),
            (VaultScope::All, tenant("a"), Err(TransferProblem::FewerVaults)),
            (only(&photos), only(&videos), Err(TransferProblem::FewerVaults)),
            (only(&photos), VaultScope::All, Ok(photos.clone())),
            (only(&[]), VaultScope::All, Err(TransferProblem::NoEvents)),
        ] {
            assert_eq!(narrow_vaults(&[], &from, &to), expected, "{from:?} to {to:?}");
        }
        let stale = narrow_vaults(&videos, &only(&photos), &VaultScope::All);
        assert_eq!(stale, Err(TransferProblem::NoEvents));
    }
}
