//! Reports from control planes that lack a usable master key, for the replica that evaluates alerts.

use std::{collections::BTreeMap, time::Duration};

use crate::{Store, StoreError};

/// Interval at which a control plane repeats its report.
pub const REPORT_INTERVAL: Duration = Duration::from_secs(10);

/// Time without a report after which a control plane counts as gone.
const EXPIRY_MS: i64 = 45_000;

impl Store {
    /// Returns the current problems, by the name of the control plane.
    pub async fn master_key_problems(&self) -> Result<BTreeMap<String, String>, StoreError> {
        let rows: Vec<(String, String)> = sqlx::query_as(
            "SELECT node, problem FROM master_key_problems \
             WHERE seen_at_ms >= CAST(unixepoch('subsec') * 1000 AS BIGINT) - $1",
        )
        .bind(EXPIRY_MS)
        .fetch_all(&self.readers)
        .await?;
        Ok(rows.into_iter().collect())
    }

    /// Creates or refreshes a control plane's report.
    pub async fn record_master_key_problem(
        &self,
        node: &str,
        problem: &str,
    ) -> Result<(), StoreError> {
        let upsert = || {
            sqlx::query(
                "INSERT INTO master_key_problems (node, problem, seen_at_ms) \
                 VALUES ($1, $2, CAST(unixepoch('subsec') * 1000 AS BIGINT)) \
                 ON CONFLICT (node) DO UPDATE SET problem = excluded.problem, \
                 seen_at_ms = excluded.seen_at_ms",
            )
            .bind(node.to_owned())
            .bind(problem.to_owned())
        };
        self.execute(None, upsert).await.map(drop)
    }

    /// Deletes a control plane's report, and all expired ones.
    pub async fn clear_master_key_problem(&self, node: &str) -> Result<(), StoreError> {
        let delete = || {
            sqlx::query(
                "DELETE FROM master_key_problems \
                 WHERE node = $1 OR seen_at_ms < CAST(unixepoch('subsec') * 1000 AS BIGINT) - $2",
            )
            .bind(node.to_owned())
            .bind(EXPIRY_MS)
        };
        self.execute(None, delete).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{Backend, StoreExt as _, on_both};

    on_both!(a_report_lasts_until_its_replica_is_fixed_or_gone);

    async fn a_report_lasts_until_its_replica_is_fixed_or_gone(on: Backend) {
        let (_fresh, store) = on.store().await;
        let listed =
            async || Vec::from_iter(store.master_key_problems().await.unwrap().into_keys());
        for node in ["broken", "fixed", "gone"] {
            store.record_master_key_problem(node, "missing").await.unwrap();
        }
        store.clear_master_key_problem("fixed").await.unwrap();
        assert_eq!(listed().await, ["broken", "gone"]);

        store.run("UPDATE master_key_problems SET seen_at_ms = seen_at_ms - 60000").await;
        store.record_master_key_problem("broken", "wrong").await.unwrap();
        assert_eq!(listed().await, ["broken"]);
        assert_eq!(store.master_key_problems().await.unwrap()["broken"], "wrong");
    }
}
