//! Edges that stay with the event log of an unrelated database, and their adoption.

use wcdn_proto::{NodeId, Region};

use super::MOST;
use crate::{Commit, Store, StoreError, number, sql};

/// Minimum interval between writes for one edge, which reconnects at least every two seconds.
const REFRESH_MS: i64 = 10_000;

/// Time after which an edge that stopped connecting is no longer listed.
const EXPIRY_MS: i64 = 3 * REFRESH_MS;

/// An edge that does not follow this database's event log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnrelatedEdge {
    pub node: NodeId,
    pub region: Region,
    /// The epoch of the log that it follows.
    pub epoch: u64,
}

impl Store {
    /// Makes the edges of unrelated logs follow this one at their next connection. That includes edges that are offline
    /// now, but not logs that are created or restored later.
    pub async fn adopt_edges(&self) -> Result<(), StoreError> {
        // An epoch is the time at which it began, unless that server's clock was ahead.
        self.execute(None, || {
            sqlx::query(
                "UPDATE checkpoint SET adopted_epoch = (SELECT MAX(epoch) FROM ( \
                 SELECT epoch FROM unrelated_edges \
                 UNION ALL SELECT CAST(unixepoch('subsec') * 1000 AS BIGINT)) AS epochs)",
            )
        })
        .await?;
        Ok(())
    }

    /// Returns whether [`Self::adopt_edges`] covers an unrelated log with this epoch.
    pub async fn is_epoch_adopted(&self, epoch: u64) -> Result<bool, StoreError> {
        let adopted: i64 = sqlx::query_scalar("SELECT adopted_epoch FROM checkpoint")
            .fetch_one(&self.readers)
            .await?;
        Ok(epoch <= number(adopted))
    }

    /// Returns whether any vault or site has a file.
    pub async fn has_any_file(&self) -> Result<bool, StoreError> {
        let row = sqlx::query("SELECT id FROM files LIMIT 1").fetch_optional(&self.readers).await?;
        Ok(row.is_some())
    }

    /// Lists the unrelated edges that connected to any replica in the last 30 seconds, by name.
    pub async fn unrelated_edges(&self) -> Result<Vec<UnrelatedEdge>, StoreError> {
        let rows: Vec<(String, String, i64)> = sqlx::query_as(
            "SELECT node, region, epoch FROM unrelated_edges \
             WHERE seen_at_ms >= CAST(unixepoch('subsec') * 1000 AS BIGINT) - $1 \
             ORDER BY node LIMIT $2",
        )
        .bind(EXPIRY_MS)
        .bind(MOST)
        .fetch_all(&self.readers)
        .await?;
        let damaged = |_| StoreError::Damaged { what: "node" };
        let mut edges = Vec::new();
        for (node, region, epoch) in rows {
            edges.push(UnrelatedEdge {
                node: node.parse().map_err(damaged)?,
                region: region.parse().map_err(damaged)?,
                epoch: number(epoch),
            });
        }
        Ok(edges)
    }

    /// Records a connection of an unrelated edge. Returns whether the edge was not listed before.
    pub async fn record_unrelated_edge(&self, edge: &UnrelatedEdge) -> Result<bool, StoreError> {
        let age_ms: Option<i64> = sqlx::query_scalar(
            "SELECT CAST(unixepoch('subsec') * 1000 AS BIGINT) - seen_at_ms FROM unrelated_edges \
             WHERE node = $1 AND epoch = $2",
        )
        .bind(edge.node.as_str())
        .bind(sql(edge.epoch))
        .fetch_optional(&self.readers)
        .await?;
        if age_ms.is_some_and(|age| age < REFRESH_MS) {
            return Ok(false);
        }
        self.transaction(None, |mut tx| async {
            sqlx::query(
                "DELETE FROM unrelated_edges \
                 WHERE seen_at_ms < CAST(unixepoch('subsec') * 1000 AS BIGINT) - $1",
            )
            .bind(EXPIRY_MS)
            .execute(&mut *tx)
            .await?;
            sqlx::query(
                "INSERT INTO unrelated_edges (node, region, epoch, seen_at_ms) \
                 VALUES ($1, $2, $3, CAST(unixepoch('subsec') * 1000 AS BIGINT)) \
                 ON CONFLICT (node) DO UPDATE SET region = excluded.region, \
                 epoch = excluded.epoch, seen_at_ms = excluded.seen_at_ms",
            )
            .bind(edge.node.as_str())
            .bind(edge.region.as_str())
            .bind(sql(edge.epoch))
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await?;
        Ok(age_ms.is_none_or(|age| age > EXPIRY_MS))
    }

    /// Removes an edge from the list, because it follows this log now.
    pub async fn remove_unrelated_edge(&self, node: &NodeId) -> Result<(), StoreError> {
        self.execute(None, || {
            sqlx::query("DELETE FROM unrelated_edges WHERE node = $1").bind(node.to_string())
        })
        .await?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        now_ms,
        testing::{Backend, on_both},
    };

    on_both!(adoption_covers_listed_edges_but_no_later_log);

    async fn adoption_covers_listed_edges_but_no_later_log(on: Backend) {
        let (_fresh, store) = on.store().await;
        assert!(!store.has_any_file().await.unwrap());
        let epoch = now_ms() + 3_600_000;
        let edge =
            UnrelatedEdge { node: "a".parse().unwrap(), region: "r".parse().unwrap(), epoch };
        assert!(!store.is_epoch_adopted(1).await.unwrap());
        store.adopt_edges().await.unwrap();
        assert!(store.is_epoch_adopted(1).await.unwrap());
        assert!(!store.is_epoch_adopted(epoch).await.unwrap());

        assert!(store.record_unrelated_edge(&edge).await.unwrap());
        assert!(!store.record_unrelated_edge(&edge).await.unwrap());
        assert_eq!(store.unrelated_edges().await.unwrap().first(), Some(&edge));
        store.adopt_edges().await.unwrap();
        assert!(store.is_epoch_adopted(epoch).await.unwrap());
        assert!(!store.is_epoch_adopted(epoch + 1).await.unwrap());

        let expire = sqlx::query("UPDATE unrelated_edges SET seen_at_ms = 0");
        expire.execute(&store.writer).await.unwrap();
        assert!(store.unrelated_edges().await.unwrap().is_empty());
        assert!(store.record_unrelated_edge(&edge).await.unwrap());
        store.remove_unrelated_edge(&edge.node).await.unwrap();
        assert!(store.unrelated_edges().await.unwrap().is_empty());
    }
}
