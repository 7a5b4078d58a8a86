//! Query plans on both databases.
//!
//! SQLite plans from the schema alone, so its steps are checked. PostgreSQL plans from statistics, so it runs the statement on a
//! seeded store and the rows that it reads are counted.

use std::fmt::Debug;

use sqlx::{AnyConnection, Row as _};

use crate::{
    Store,
    db::statement::Statement,
    testing::{Backend, TestStore},
};

/// The steps of a plan, one per line of `EXPLAIN`.
#[derive(Debug)]
pub(crate) struct Plan {
    pub(crate) steps: Vec<String>,
    is_sqlite: bool,
}

/// Opens a store with the vaults of [`Store::seed_files`]. On PostgreSQL they hold 20,000 files.
pub(crate) async fn seeded(on: Backend) -> (TestStore, Store) {
    let (fresh, store) = on.store().await;
    match on {
        Backend::Sqlite => drop(crate::testing::add_vault(&store, "large").await),
        Backend::Postgres => store.seed_files(20_000).await.unwrap(),
    }
    (fresh, store)
}

/// Returns the plan of a statement. PostgreSQL also executes it.
pub(crate) async fn explain(on: &mut AnyConnection, statement: Statement) -> Plan {
    let is_sqlite = on.backend_name() == "SQLite";
    let (explain, column) = match is_sqlite {
        true => ("EXPLAIN QUERY PLAN ", "detail"),
        false => ("EXPLAIN (ANALYZE, COSTS OFF, TIMING OFF) ", "QUERY PLAN"),
    };
    let rows = statement.explained(explain).build().fetch_all(on).await.unwrap();
    Plan { steps: rows.iter().map(|row| row.get(column)).collect(), is_sqlite }
}

impl Plan {
    /// Asserts that no step on PostgreSQL reads more than `rows` rows, and that SQLite scans nothing but the results of subqueries.
    pub(crate) fn assert_reads_at_most(&self, rows: u32, case: &impl Debug) {
        let mut loops = 1.0;
        for (n, step) in self.steps.iter().enumerate() {
            if self.is_sqlite {
                let Some(table) = step.strip_prefix("SCAN ") else { continue };
                let is_subquery = |earlier: &String| {
                    let name = earlier
                        .strip_prefix("CO-ROUTINE ")
                        .or(earlier.strip_prefix("MATERIALIZE "));
                    name == Some(table)
                };
                let is_bounded = table.contains("CONSTANT ROW")
                    || table.contains("VALUES CLAUSE")
                    || self.steps[..n].iter().any(is_subquery);
                assert!(is_bounded, "{step}: {case:?} {self:#?}");
            } else {
                loops = number_after(step, "loops=").unwrap_or(loops);
                let read =
                    ["actual rows=", "by Filter: ", "by Join Filter: ", "by Index Recheck: "]
                        .into_iter()
                        .find_map(|label| number_after(step, label));
                assert!(
                    read.unwrap_or(0.0) * loops <= f64::from(rows),
                    "{step}: {case:?} {self:#?}"
                );
            }
        }
    }
}

fn number_after(step: &str, label: &str) -> Option<f64> {
    let (_, rest) = step.split_once(label)?;
    rest.split([' ', ')']).next()?.parse().ok()
}
