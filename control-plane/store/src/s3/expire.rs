//! The daily scan that deletes a bucket's expired objects, one page per transaction.

use std::collections::BTreeSet;

use serde_json::json;
use sqlx::AnyConnection;

use super::{
    details::CORRUPT_OBJECT_ERROR,
    lifecycle::{LifecycleRule, decode_rules, expiry_of, next_midnight},
    markers,
    model::{ListQuery, ListedObject, ObjectFilter, ObjectKey, ObjectPage, WriteConditions},
    removal::Removal,
    versions::load_live_files,
};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::author::Author,
    jobs::FencingToken,
    sql, vaults,
    vaults::model::{Vault, VaultId},
};

/// Selects from the vaults whose rules apply. Websites are exempt, because their files stay in use at any age.
macro_rules! select {
    ($columns:literal, $rest:literal) => {
        concat!(
            "SELECT ",
            $columns,
            " FROM vaults v WHERE v.lifecycle <> '' AND v.site = 0 \
             AND NOT EXISTS (SELECT 1 FROM sites s WHERE s.vault = v.id) AND ",
            $rest
        )
    };
}

/// A bucket's rules, and the progress of its scan.
#[derive(Debug, PartialEq, Eq)]
struct ScanState {
    rules: Vec<LifecycleRule>,
    cursor: ScanCursor,
}

/// The position at which a scan resumes. The default is the start.
#[derive(Debug, Default, PartialEq, Eq)]
struct ScanCursor {
    /// An index into [`scanned_prefixes`].
    prefix_index: usize,
    /// The last key that was examined under that prefix; empty before the first page.
    after_key: String,
}

impl ScanCursor {
    /// Decodes `vaults.lifecycle_cursor`. An empty or unreadable value restarts the scan, which is safe to repeat.
    fn from_db_value(value: &str) -> Self {
        let (prefix_index, after_key): (usize, String) =
            serde_json::from_str(value).unwrap_or_default();
        Self { prefix_index, after_key }
    }
}

/// The step that follows a page.
#[derive(Debug)]
enum NextStep {
    /// The scan continues immediately.
    Resume(ScanCursor),
    /// The scan is complete, and the next one starts at this Unix time.
    Wait { until_ms: u64 },
}

impl NextStep {
    /// Returns the value of `vaults.lifecycle_cursor`.
    fn stored_cursor(&self) -> String {
        match self {
            Self::Resume(cursor) => json!([cursor.prefix_index, cursor.after_key]).to_string(),
            Self::Wait { .. } => String::new(),
        }
    }

    /// Returns the value of `vaults.lifecycle_due_ms`.
    fn due_ms(&self) -> u64 {
        match self {
            Self::Resume(_) => 0,
            Self::Wait { until_ms } => *until_ms,
        }
    }
}

/// The expired objects in one page of a scan.
#[derive(Debug)]
pub struct ExpiredPage {
    vault: VaultId,
    state: ScanState,
    objects: Vec<ExpiredObject>,
    next: NextStep,
}

#[derive(Debug)]
struct ExpiredObject {
    key: ObjectKey,
    /// Conditions that fail after an overwrite.
    unchanged: WriteConditions,
    rule_id: String,
}

impl Store {
    /// Returns one bucket of each owner that has a scan due.
    pub async fn buckets_to_expire(&self, now_ms: u64) -> Result<Vec<VaultId>, StoreError> {
        let select =
            sqlx::query_scalar(select!("MIN(v.id)", "v.lifecycle_due_ms <= $1 GROUP BY v.owner"));
        let ids: Vec<String> = select.bind(sql(now_ms)).fetch_all(&self.readers).await?;
        ids.iter().map(|id| id.parse().map_err(|()| CORRUPT_OBJECT_ERROR)).collect()
    }

    /// Postpones a bucket's scan after a failure, so that its owner's other buckets get their turn.
    pub async fn postpone_expiry_scan(
        &self,
        vault: &VaultId,
        due_ms: u64,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let update = || {
            sqlx::query("UPDATE vaults SET lifecycle_due_ms = $1 WHERE id = $2")
                .bind(sql(due_ms))
                .bind(vault.as_str().to_owned())
        };
        self.execute(fence, update).await.map(drop)
    }

    /// Examines the next `limit` objects of a bucket's scan. Returns `None` if no rules apply to the bucket.
    pub async fn find_expired_objects(
        &self,
        vault: &VaultId,
        now_ms: u64,
        limit: u32,
    ) -> Result<Option<ExpiredPage>, StoreError> {
        let state = load_state(&mut *self.readers.acquire().await?, vault).await?;
        let Some(state) = state else { return Ok(None) };
        let prefixes = scanned_prefixes(&state.rules);
        let prefix_index = state.cursor.prefix_index;
        let page = match prefixes.get(prefix_index).cloned() {
            Some(prefix) => {
                let after = state.cursor.after_key.clone();
                let query = ListQuery { prefix, delimiter: String::new(), after, limit };
                // Rules also delete the objects that have expired on Walrus, which still count against quotas.
                self.list_filtered_objects(vault, &query, ObjectFilter::All).await?
            }
            None => ObjectPage::default(),
        };
        let next = match page.next {
            Some(after_key) => NextStep::Resume(ScanCursor { prefix_index, after_key }),
            None if prefix_index + 1 < prefixes.len() => NextStep::Resume(ScanCursor {
                prefix_index: prefix_index + 1,
                after_key: String::new(),
            }),
            None => NextStep::Wait { until_ms: next_midnight(now_ms) },
        };
        let objects = page
            .objects
            .into_iter()
            .filter_map(|it| as_expired(it, &state.rules, now_ms))
            .collect();
        Ok(Some(ExpiredPage { vault: vault.clone(), state, objects, next }))
    }

    /// Deletes a page's objects and advances the scan, unless the rules have changed. Returns the released spool entries.
    pub async fn delete_expired_objects(
        &self,
        page: &ExpiredPage,
        fence: FencingToken,
    ) -> Result<Vec<String>, StoreError> {
        self.transaction(fence, |mut tx| async {
            let vault = vaults::load_and_lock(&mut tx, &page.vault).await?;
            let state = match load_state(&mut tx, &page.vault).await {
                // The page's rules were readable, so these have replaced them.
                Err(StoreError::Damaged { .. }) => None,
                state => state?,
            };
            let Some(vault) = vault.filter(|_| state.as_ref() == Some(&page.state)) else {
                return Ok(Rollback(Vec::new()));
            };
            sqlx::query(
                "UPDATE vaults SET lifecycle_cursor = $1, lifecycle_due_ms = $2 WHERE id = $3",
            )
            .bind(page.next.stored_cursor())
            .bind(sql(page.next.due_ms()))
            .bind(vault.id.as_str())
            .execute(&mut *tx)
            .await?;
            let released = delete_unchanged(&mut tx, &vault, &page.objects).await?;
            Ok(Commit(tx, released))
        })
        .await
    }
}

async fn load_state(
    connection: &mut AnyConnection,
    vault: &VaultId,
) -> Result<Option<ScanState>, StoreError> {
    let select = sqlx::query_as(select!("v.lifecycle, v.lifecycle_cursor", "v.id = $1"));
    let row: Option<(String, String)> =
        select.bind(vault.as_str()).fetch_optional(connection).await?;
    let Some((rules, cursor)) = row else { return Ok(None) };
    Ok(Some(ScanState { rules: decode_rules(&rules)?, cursor: ScanCursor::from_db_value(&cursor) }))
}

/// Returns the prefixes of the enabled rules, without those that another one covers.
fn scanned_prefixes(rules: &[LifecycleRule]) -> Vec<String> {
    let enabled = rules.iter().filter(|rule| rule.is_enabled);
    let mut prefixes: Vec<String> = enabled.map(|rule| rule.prefix.clone()).collect();
    prefixes.sort_unstable();
    prefixes.dedup_by(|later, earlier| later.starts_with(earlier.as_str()));
    prefixes
}

fn as_expired(object: ListedObject, rules: &[LifecycleRule], now_ms: u64) -> Option<ExpiredObject> {
    let expiry = expiry_of(rules, &object.key, object.modified_at_ms);
    let (_, rule_id) = expiry.filter(|(at_ms, _)| *at_ms <= now_ms)?;
    Some(ExpiredObject {
        key: ObjectKey::parse(&object.key).ok()?,
        unchanged: WriteConditions {
            if_match: vec![object.etag],
            if_modified_at_ms: Some(object.modified_at_ms),
            ..WriteConditions::default()
        },
        rule_id: rule_id.to_owned(),
    })
}

async fn delete_unchanged(
    tx: &mut Tx,
    vault: &Vault,
    objects: &[ExpiredObject],
) -> Result<Vec<String>, StoreError> {
    let names: BTreeSet<_> = objects.iter().filter_map(|object| object.key.file_name()).collect();
    let files = load_live_files(tx, &vault.id, &Vec::from_iter(names)).await?;
    let author = Author::internal("control-plane");
    let (mut removal, mut drafts) = (Removal::default(), Vec::new());
    for ExpiredObject { key, unchanged, rule_id } in objects {
        let mut draft = if let Some(marker) = markers::find(tx, &vault.id, key).await?
            && unchanged.check(Some(&marker)).is_ok()
        {
            markers::delete(tx, vault, key, &author).await?
        } else if let Some(file) = key.file_name().and_then(|name| files.get(name.as_str()))
            && unchanged.evaluate(Some(file.validators())).is_ok()
        {
            removal.add(vault, file, &author)
        } else {
            continue;
        };
        draft.detail["lifecycleRule"] = json!(rule_id);
        drafts.push(draft);
    }
    if drafts.is_empty() {
        return Ok(Vec::new());
    }
    let released = removal.apply(tx, &vault.id).await?;
    audit::append(tx, &drafts).await?;
    Ok(released)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::s3::lifecycle::Expiration;

    #[test]
    fn stored_cursors_round_trip() {
        for (stored, prefix_index, key) in [(r#"[0,"a/\"é"]"#, 0, "a/\"é"), (r#"[2,""]"#, 2, "")]
        {
            let cursor = ScanCursor::from_db_value(stored);
            assert_eq!(cursor, ScanCursor { prefix_index, after_key: key.to_owned() });
            let next = NextStep::Resume(cursor);
            assert_eq!(next.stored_cursor(), stored);
            assert_eq!(next.due_ms(), 0);
        }
    }

    #[test]
    fn a_finished_or_unreadable_scan_restarts() {
        let finished = NextStep::Wait { until_ms: 7 };
        assert_eq!(finished.stored_cursor(), "");
        assert_eq!(finished.due_ms(), 7);
        for stored in ["", "[1]", "{}"] {
            assert_eq!(ScanCursor::from_db_value(stored), ScanCursor::default());
        }
    }

    #[test]
    fn stored_rules_decode() {
        let stored = r#"[{"expiration":{"days":3},"id":"a","is_enabled":true,
            "is_legacy":false,"prefix":"logs/"}]"#;
        let rule = LifecycleRule {
            id: "a".to_owned(),
            prefix: "logs/".to_owned(),
            is_legacy: false,
            is_enabled: true,
            expiration: Expiration::Days(3),
        };
        assert_eq!(decode_rules(stored).unwrap(), [rule]);
    }
}
