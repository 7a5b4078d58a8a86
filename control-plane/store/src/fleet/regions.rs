//! Storage of region drains. Changes lock the log head, so two concurrent drains cannot each rely on the other's region.

pub mod model;

use serde_json::{Value, json};
use wcdn_proto::Region;

use self::model::{Drain, DrainGuard, DrainOutcome, DrainState, DrainStates};
use crate::{
    Commit, Rollback, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::row::from_row,
    now_ms, number, sql,
};

const SELECT_ALL: &str =
    "SELECT region, revision, reason, drained_by, drained_at_ms FROM region_drains";

from_row! {
    struct Row {
        region: String,
        revision: i64,
        reason: String,
        drained_by: String,
        drained_at_ms: i64,
    }
}

impl Store {
    /// Reads the drain state of all regions.
    pub async fn region_drains(&self) -> Result<DrainStates, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(SELECT_ALL).fetch_all(&self.readers).await?;
        parse_rows(rows)
    }

    /// Drains a region. For a region that is already drained, only replaces the reason, unless `reason` is empty.
    pub async fn drain_region(
        &self,
        region: &Region,
        reason: &str,
        guard: DrainGuard<'_>,
        author: &Author,
    ) -> Result<DrainOutcome, StoreError> {
        self.log_transaction(None, |mut tx, _| async move {
            let rows: Vec<Row> = sqlx::query_as(SELECT_ALL).fetch_all(&mut *tx).await?;
            let states = parse_rows(rows)?;
            let mut drain = match states.get(region).and_then(|state| state.drain.clone()) {
                Some(existing) => existing,
                None if may_drain(region, guard, &states) => Drain {
                    reason: String::new(),
                    created_by: author.name.clone(),
                    since_ms: now_ms(),
                },
                None => return Ok(Rollback(DrainOutcome::LastServingRegion)),
            };
            if !reason.is_empty() {
                drain.reason = reason.to_owned();
            }
            let is_forced = matches!(guard, DrainGuard::Forced);
            let detail = json!({"reason": drain.reason, "force": is_forced});
            write(&mut tx, region, Some(drain)).await?;
            append_audit(&mut tx, AuditAction::REGION_DRAIN, region, detail, author).await?;
            Ok(Commit(tx, DrainOutcome::Drained))
        })
        .await
    }

    /// Ends a region's drain. Always writes a new revision, because edges may hold a drain that the database has lost.
    pub async fn resume_region(&self, region: &Region, author: &Author) -> Result<(), StoreError> {
        self.log_transaction(None, |mut tx, _| async move {
            write(&mut tx, region, None).await?;
            append_audit(&mut tx, AuditAction::REGION_RESUME, region, json!({}), author).await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

fn may_drain(region: &Region, guard: DrainGuard<'_>, states: &DrainStates) -> bool {
    let DrainGuard::KeepOneOf(serving) = guard else { return true };
    let mut others = serving.iter().filter(|other| *other != region);
    others.any(|other| states.get(other).is_none_or(|state| state.drain.is_none()))
}

fn parse_rows(rows: Vec<Row>) -> Result<DrainStates, StoreError> {
    let mut states = DrainStates::new();
    for row in rows {
        let region =
            row.region.parse().map_err(|_| StoreError::Damaged { what: "region drain" })?;
        let since_ms = number(row.drained_at_ms);
        let drain = Drain { reason: row.reason, created_by: row.drained_by, since_ms };
        let drain = (since_ms > 0).then_some(drain);
        states.insert(region, DrainState { revision: number(row.revision), drain });
    }
    Ok(states)
}

/// Writes the next revision. It is at least the current time, so that it also exceeds revisions that the database has lost.
async fn write(tx: &mut Tx, region: &Region, drain: Option<Drain>) -> Result<(), StoreError> {
    let drain = drain.unwrap_or_default();
    sqlx::query(
        "INSERT INTO region_drains (region, revision, reason, drained_by, drained_at_ms) \
         VALUES ($1, $2, $3, $4, $5) ON CONFLICT (region) DO UPDATE SET \
         revision = CASE WHEN excluded.revision > region_drains.revision \
         THEN excluded.revision ELSE region_drains.revision + 1 END, \
         reason = excluded.reason, drained_by = excluded.drained_by, \
         drained_at_ms = excluded.drained_at_ms",
    )
    .bind(region.as_str())
    .bind(sql(now_ms()))
    .bind(drain.reason)
    .bind(drain.created_by)
    .bind(sql(drain.since_ms))
    .execute(&mut **tx)
    .await?;
    Ok(())
}

async fn append_audit(
    tx: &mut Tx,
    action: AuditAction,
    region: &Region,
    detail: Value,
    author: &Author,
) -> Result<(), StoreError> {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
    audit::append(tx, &[AuditDraft { target: region.to_string(), detail, ..draft }]).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, on_both};

    on_both!(concurrent_drains_leave_one_region_serving);

    async fn concurrent_drains_leave_one_region_serving(on: Backend) {
        let (_fresh, store) = on.store().await;
        let regions: [Region; 2] = ["a", "b"].map(|name| name.parse().unwrap());
        let guard = DrainGuard::KeepOneOf(&regions);
        let author = Author::internal("test");
        let (first, second) = tokio::join!(
            store.drain_region(&regions[0], "upgrade", guard, &author),
            store.drain_region(&regions[1], "upgrade", guard, &author),
        );
        assert_ne!(first.unwrap(), second.unwrap());
        let mut states = store.region_drains().await.unwrap();
        let (region, drained) = states.pop_first().unwrap();
        assert!(states.is_empty());

        let repeated = store.drain_region(&region, "", DrainGuard::KeepOneOf(&[]), &author).await;
        assert_eq!(repeated.unwrap(), DrainOutcome::Drained);
        let repeated = store.region_drains().await.unwrap().remove(&region).unwrap();
        assert_eq!(repeated.drain, drained.drain);

        store.resume_region(&region, &author).await.unwrap();
        let resumed = store.region_drains().await.unwrap().remove(&region).unwrap();
        assert_eq!(resumed.drain, None);
        assert!(resumed.revision > repeated.revision);
    }
}
