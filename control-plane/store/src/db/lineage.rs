//! Lineage markers, which detect that a PostgreSQL database was restored or failed over.
//!
//! The log head stores the marker under which it was written. If the server computes a different marker, acknowledged changes may
//! be missing and a new epoch must begin, unless the operator has declared failovers to be lossless.

mod failover;

use std::sync::Arc;

use sqlx::{AnyPool, AssertSqlSafe};

use crate::{Location, StoreError};

/// Preferred marker: WAL timeline, table OID and cluster identifier. It survives a server restart.
const TIMELINE: &str = "substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) || ' ' || \
    CAST(CAST(CAST('head' AS regclass) AS oid) AS TEXT) || ' ' || \
    (SELECT CAST(system_identifier AS TEXT) FROM pg_control_system())";

/// Fallback marker: server start time and table OID. It changes whenever [`TIMELINE`] does, and also on every restart.
const START_TIME: &str = "'started ' || \
    CAST(CAST(EXTRACT(EPOCH FROM pg_postmaster_start_time()) * 1000000 AS BIGINT) AS TEXT) || ' ' || \
    CAST(CAST(CAST('head' AS regclass) AS oid) AS TEXT)";

/// SQLSTATEs of a function that cannot be used: `insufficient_privilege`, `undefined_function`, `feature_not_supported`, and
/// `object_not_in_prerequisite_state` (Aurora, unless `wal_level` is `logical`). Other errors may be transient and never select
/// the fallback.
const UNAVAILABLE_SQLSTATES: [&str; 4] = ["42501", "42883", "0A000", "55000"];

/// Queries for the log head. Both return the epoch, the sequence number, the database's time, the stored marker and the current
/// marker.
#[derive(Debug, Clone)]
pub(crate) struct LogHeadQueries {
    lock: Arc<str>,
    read: Arc<str>,
}

impl LogHeadQueries {
    /// Builds the queries with the best marker that this database and role support.
    pub(crate) async fn probe(location: &Location, pool: &AnyPool) -> Result<Self, StoreError> {
        let marker = if location.is_shared() {
            let failed = |cause| StoreError::Open { place: location.to_string(), cause };
            choose_lineage_marker_sql(pool).await.map_err(failed)?
        } else {
            "''".to_owned()
        };
        let columns = format!(
            "epoch, seq, CAST(unixepoch('subsec') * 1000 AS BIGINT), COALESCE(lineage, ''), {marker}"
        );
        Ok(Self {
            lock: format!("UPDATE head SET seq = seq WHERE one = 1 RETURNING {columns}").into(),
            read: format!("SELECT {columns} FROM head").into(),
        })
    }

    /// Returns the query that also locks the head until the transaction ends.
    pub(crate) fn locking_query(&self) -> AssertSqlSafe<Arc<str>> {
        AssertSqlSafe(Arc::clone(&self.lock))
    }

    /// Returns the query that takes no lock.
    pub(crate) fn non_locking_query(&self) -> AssertSqlSafe<Arc<str>> {
        AssertSqlSafe(Arc::clone(&self.read))
    }
}

/// Returns the SQL expression for the current marker.
async fn choose_lineage_marker_sql(pool: &AnyPool) -> Result<String, sqlx::Error> {
    match (
        probe_lineage_marker_sql(pool, TIMELINE).await?,
        probe_lineage_marker_sql(pool, START_TIME).await?,
    ) {
        // A stored fallback marker stays in use while it is valid. Otherwise control planes that started before and after a
        // GRANT would keep replacing each other's marker, with a new epoch each time.
        (Ok(()), Ok(())) => {
            Ok(format!("CASE WHEN lineage = {START_TIME} THEN lineage ELSE {TIMELINE} END"))
        }
        (Ok(()), Err(_)) => Ok(TIMELINE.to_owned()),
        (Err(error), Ok(())) => {
            tracing::warn!(
                %error,
                "cannot read the PostgreSQL timeline, so a database restart counts as a failover, after which edges refetch \
                 their content unless store.keep_epoch_on_failover is set; to avoid this, let the role execute pg_current_wal_lsn, pg_walfile_name and pg_control_system \
                 (on Aurora, set rds.logical_replication = 1)"
            );
            Ok(START_TIME.to_owned())
        }
        (Err(_), Err(error)) => Err(error),
    }
}

/// Evaluates a marker. The inner error means that one of its functions is unavailable.
async fn probe_lineage_marker_sql(
    pool: &AnyPool,
    marker: &str,
) -> Result<Result<(), sqlx::Error>, sqlx::Error> {
    let query = sqlx::query(AssertSqlSafe(format!("SELECT {marker}")));
    let Err(error) = query.execute(pool).await else { return Ok(Ok(())) };
    let code = error.as_database_error().and_then(|error| error.code());
    let is_unavailable = code.is_some_and(|code| UNAVAILABLE_SQLSTATES.contains(&&*code));
    if is_unavailable { Ok(Err(error)) } else { Err(error) }
}

#[cfg(test)]
mod tests;
