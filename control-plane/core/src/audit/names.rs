//! Readable names for the targets of audit entries. They are added to responses, and are not part of the hash chain.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;
use wcdn_proto::pb::admin::v1::AuditEntry;
use wcdn_store::{Store, StoreError};

/// Sets `target_name` in each entry whose target has a name.
pub(super) async fn add_target_names(
    store: &Store,
    entries: &mut [AuditEntry],
) -> Result<(), StoreError> {
    let targets: Vec<Target> = entries.iter().map(Target::of).collect();
    let ids: BTreeSet<String> = targets.iter().map(|target| target.id.clone()).collect();
    let names = store.in_time(store.audit_target_names(&ids)).await?;
    for (entry, target) in entries.iter_mut().zip(targets) {
        entry.target_name = target.into_name(&names);
    }
    Ok(())
}

/// The resource that an entry is about.
struct Target {
    /// The ID to look up; empty if the recorded name is better.
    id: String,
    /// The name in the entry's detail, which outlives the resource.
    recorded: String,
    /// The number of further files that the action applied to.
    others: u64,
}

impl Target {
    fn of(entry: &AuditEntry) -> Self {
        let detail: Value = serde_json::from_str(&entry.detail).unwrap_or_default();
        let field = |name: &str| detail[name].as_str().or(detail["after"][name].as_str());
        let named = |name: String| Self { id: String::new(), recorded: name, others: 0 };
        // A rejected request stores its error code as the target.
        if entry.outcome == "refused" {
            return named(String::new());
        }
        let topic = entry.action.split('.').next().unwrap_or_default();
        let recorded = match (topic, field("site")) {
            // The vault and files of a site have generated names.
            ("site" | "domain" | "file", Some(site)) => {
                let path = field("path").unwrap_or_default();
                return named(format!("{}{path}", field("host").unwrap_or(site)));
            }
            // Here, `name` is that of the member, but the target is the vault.
            ("member" | "invitation", _) => None,
            ("purge", _) if detail["all"] == true => Some("entire cache"),
            _ => field("name").or(field("files")).or(field("rule")),
        };
        let recorded = recorded.unwrap_or_default().to_owned();
        if !entry.target.starts_with("chg_") && !entry.target.is_empty() {
            return Self { id: entry.target.clone(), recorded, others: 0 };
        }
        // A change has no name, so use the first resource that it applied to.
        let first = detail["some"][0].as_str();
        let count = first.and(detail["files"].as_u64()).unwrap_or(0);
        let id = first.or(field("vault")).unwrap_or_default().to_owned();
        Self { id, recorded, others: count.saturating_sub(1) }
    }

    fn into_name(self, names: &HashMap<String, String>) -> String {
        match (names.get(&self.id), self.others) {
            (None, _) => self.recorded,
            (Some(name), 0) => name.clone(),
            (Some(name), others) => format!("{name} and {others} more"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn targets_get_their_current_or_recorded_names() {
        let names = [("vlt_1", "photos"), ("fil_1", "photos/a.jpg")];
        let names = HashMap::from(names.map(|(id, name)| (id.to_owned(), name.to_owned())));
        for (action, target, detail, expected) in [
            ("link.rotate", "vlt_1", r#"{"name": "renamed"}"#, "photos"),
            ("vault.delete", "vlt_2", r#"{"name": "videos"}"#, "videos"),
            ("member.set", "vlt_2", r#"{"name": "ann"}"#, ""),
            ("site.deploy", "vlt_1", r#"{"site": "blog"}"#, "blog"),
            ("purge", "chg_1", r#"{"all": true}"#, "entire cache"),
            (
                "file.trash",
                "chg_1",
                r#"{"files": 3, "some": ["fil_1"]}"#,
                "photos/a.jpg and 2 more",
            ),
        ] {
            let [action, target, detail] = [action, target, detail].map(str::to_owned);
            let entry = AuditEntry { action, target, detail, ..AuditEntry::default() };
            assert_eq!(Target::of(&entry).into_name(&names), expected, "{entry:?}");
        }
    }
}
