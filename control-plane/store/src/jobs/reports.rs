//! The reports by which control planes that share a database show each other the status of their jobs.

use crate::{Commit, Store, StoreError};

/// Time without a report after which a control plane counts as gone.
const EXPIRY_MS: i64 = 45_000;

impl Store {
    /// Returns the current reports of all processes other than `process`, newest first.
    pub async fn job_reports_of_others(&self, process: &str) -> Result<Vec<String>, StoreError> {
        let reports = sqlx::query_scalar(
            "SELECT report FROM job_reports WHERE process <> $1 \
             AND seen_at_ms >= CAST(unixepoch('subsec') * 1000 AS BIGINT) - $2 \
             ORDER BY seen_at_ms DESC",
        );
        Ok(reports.bind(process).bind(EXPIRY_MS).fetch_all(&self.readers).await?)
    }

    /// Replaces the report of `process`, and deletes expired reports.
    pub async fn save_job_report(&self, process: &str, report: &str) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            sqlx::query(
                "INSERT INTO job_reports (process, report, seen_at_ms) \
                 VALUES ($1, $2, CAST(unixepoch('subsec') * 1000 AS BIGINT)) \
                 ON CONFLICT (process) DO UPDATE SET report = excluded.report, \
                 seen_at_ms = excluded.seen_at_ms",
            )
            .bind(process)
            .bind(report)
            .execute(&mut *tx)
            .await?;
            sqlx::query(
                "DELETE FROM job_reports \
                 WHERE seen_at_ms < CAST(unixepoch('subsec') * 1000 AS BIGINT) - $1",
            )
            .bind(EXPIRY_MS)
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{Backend, StoreExt as _, on_both};

    on_both!(a_report_lasts_until_it_is_replaced_or_its_process_is_gone);

    async fn a_report_lasts_until_it_is_replaced_or_its_process_is_gone(on: Backend) {
        let (_fresh, store) = on.store().await;
        store.save_job_report("gone", "old").await.unwrap();
        store.save_job_report("reader", "own").await.unwrap();
        assert_eq!(store.job_reports_of_others("reader").await.unwrap(), ["old"]);

        store.run("UPDATE job_reports SET seen_at_ms = seen_at_ms - 60000").await;
        assert!(store.job_reports_of_others("reader").await.unwrap().is_empty());
        store.save_job_report("other", "first").await.unwrap();
        store.save_job_report("other", "second").await.unwrap();
        assert_eq!(store.job_reports_of_others("reader").await.unwrap(), ["second"]);
    }
}
