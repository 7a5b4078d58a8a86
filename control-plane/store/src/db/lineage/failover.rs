//! Continuing the log across a failover, if `store.keep_epoch_on_failover` is set.

use bytes::Bytes;
use prost::Message as _;
use wcdn_proto::{Position, pb::event::v1 as event};

use crate::{Location, Store, StoreError, sql};

impl Store {
    /// Returns whether the operator has declared failovers to be lossless.
    pub fn is_failover_lossless(&self) -> bool {
        matches!(&self.location, Location::Server(server) if server.keeps_epoch)
    }

    /// Continues the current epoch on a promoted server. Returns false, and changes nothing, if that is not enabled, if the
    /// database was restored, or if its log ends before `last_seen`.
    pub async fn accept_failover(&self, last_seen: Position) -> Result<bool, StoreError> {
        if !self.is_failover_lossless() {
            return Ok(false);
        }
        let (mut tx, end) = self.lock_log().await?;
        if end.head < last_seen {
            return Ok(false);
        }
        if end.check().is_ok() {
            return Ok(true);
        }
        if !is_same_database(&end.lineage, &end.present) {
            return Ok(false);
        }
        sqlx::query("UPDATE head SET lineage = $1").bind(end.present).execute(&mut *tx).await?;
        tx.commit().await?;
        tracing::warn!(
            epoch = end.head.epoch,
            seq = end.head.seq,
            "PostgreSQL failed over or restarted; keeping the epoch because store.keep_epoch_on_failover is set"
        );
        Ok(true)
    }

    /// Returns whether the log holds other events at `last` than the encoded frame that ends there. A frame that was pruned, or
    /// is not written yet, is no conflict.
    pub async fn conflicts_with_log_frame(
        &self,
        frame: &Bytes,
        last: Position,
    ) -> Result<bool, StoreError> {
        let stored: Option<Vec<u8>> = sqlx::query_scalar(
            "SELECT bytes FROM frames, head WHERE head.epoch = $1 AND last_seq >= $2 \
             AND first_seq = (SELECT MAX(first_seq) FROM frames WHERE first_seq <= $2)",
        )
        .bind(sql(last.epoch))
        .bind(sql(last.seq))
        .fetch_optional(&self.readers)
        .await?;
        // Only the body is signed, so an edge could re-encode the rest.
        let body = |bytes: &[u8]| event::Frame::decode(bytes).map(|frame| frame.body).ok();
        Ok(stored.is_some_and(|stored| body(&stored) != body(frame)))
    }
}

/// Returns whether two markers agree on the table's OID and, if both have one, on the cluster identifier. A promotion keeps
/// both; `pg_restore` does not.
fn is_same_database(stored: &str, current: &str) -> bool {
    fn identity(marker: &str) -> Option<(&str, Option<&str>)> {
        match marker.split(' ').collect::<Vec<_>>()[..] {
            ["started", _, table] => Some((table, None)),
            [_, table, cluster] => Some((table, Some(cluster))),
            _ => None,
        }
    }
    match identity(stored).zip(identity(current)) {
        Some(((table, Some(cluster)), (other_table, Some(other_cluster)))) => {
            (table, cluster) == (other_table, other_cluster)
        }
        Some(((table, _), (other_table, _))) => table == other_table,
        None => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_timeline_or_the_start_time_may_differ() {
        for (stored, present, expected) in [
            ("00000001 16400 77", "00000002 16400 77", true),
            ("started 5 16400", "started 6 16400", true),
            ("started 5 16400", "00000001 16400 77", true),
            ("00000001 16400 77", "00000001 16500 77", false),
            ("00000001 16400 77", "00000001 16400 78", false),
            ("started 5 16400", "started 6 16500", false),
            ("migrated", "00000001 16400 77", false),
        ] {
            assert_eq!(is_same_database(stored, present), expected, "{stored} -> {present}");
        }
    }
}
