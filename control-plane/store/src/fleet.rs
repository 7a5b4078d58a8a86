//! Storage of registered nodes, cordons and pins. Nodes are stored so that receipts still wait for them after a restart.

pub mod cordons;
pub mod model;
pub mod pins;
pub mod regions;
pub mod unrelated;

use std::time::Duration;

use serde_json::json;
use wcdn_proto::{NodeId, Position};

use self::model::{NodeDepartureKind, NodeRegistration, PersistedNode};
use crate::{
    Commit, ROWS, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, statement::Statement},
    number, sql,
};

/// Nodes that are read when the control plane starts; more than a cluster may have.
const MOST: i64 = 10_000;

/// How long a lost node is remembered: a day.
const REMEMBERED_MS: u64 = 24 * 60 * 60 * 1_000;

from_row! {
    struct Row {
        node: String,
        region: String,
        incarnation: i64,
        version: String,
        edge_url: String,
        strict: i64,
        epoch: i64,
        seq: i64,
        /// By the database's clock.
        lost_for_ms: Option<i64>,
        lease_ms: i64,
        checks_signers: i64,
        /// None unless it left on purpose.
        forgotten: Option<i64>,
    }
}

impl Row {
    fn known(self) -> Result<PersistedNode, StoreError> {
        let damaged = |_| StoreError::Damaged { what: "node" };
        Ok(PersistedNode {
            registration: NodeRegistration {
                node: self.node.parse().map_err(damaged)?,
                region: self.region.parse().map_err(damaged)?,
                incarnation: self.incarnation.cast_unsigned(),
                version: self.version,
                edge_url: self.edge_url,
                strict: self.strict != 0,
                lease: Duration::from_millis(number(self.lease_ms)),
                checks_signers: self.checks_signers != 0,
            },
            applied: Position { epoch: number(self.epoch), seq: number(self.seq) },
            lost_ago: self.lost_for_ms.map(|ms| Duration::from_millis(number(ms.max(0)))),
            departure: self.forgotten.map(|forgotten| {
                if forgotten == 0 {
                    NodeDepartureKind::Stopped
                } else {
                    NodeDepartureKind::Forgotten
                }
            }),
        })
    }
}

impl Store {
    /// Remembers nodes that registered, and those that are gone, in one transaction: a thousand that
    /// come back at once must not hold up changes.
    pub async fn remember(
        &self,
        registered: &[(NodeRegistration, Position)],
        lost: &[NodeId],
        departed: &[(NodeRegistration, NodeDepartureKind)],
    ) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            for registered in registered.chunks(ROWS) {
                let mut upsert = Statement::new(
                    &tx,
                    "INSERT INTO nodes (node, region, incarnation, version, edge_url, strict, \
                     epoch, seq, lease_ms, checks_signers) VALUES ",
                );
                upsert.rows(registered, |row, (who, applied)| {
                    let lease_ms = u64::try_from(who.lease.as_millis()).unwrap_or(u64::MAX);
                    row.bind(who.node.as_str())
                        .bind(who.region.as_str())
                        .bind(who.incarnation.cast_signed())
                        .bind(&who.version)
                        .bind(&who.edge_url)
                        .bind(i64::from(who.strict))
                        .bind(sql(applied.epoch))
                        .bind(sql(applied.seq))
                        .bind(sql(lease_ms))
                        .bind(i64::from(who.checks_signers));
                });
                upsert.push(
                    " ON CONFLICT (node) DO UPDATE SET region = excluded.region, \
                     incarnation = excluded.incarnation, version = excluded.version, \
                     edge_url = excluded.edge_url, strict = excluded.strict, \
                     epoch = excluded.epoch, seq = excluded.seq, lease_ms = excluded.lease_ms, \
                     checks_signers = excluded.checks_signers, lost_at_ms = NULL",
                );
                upsert.build().execute(&mut *tx).await?;
            }
            for lost in lost.chunks(ROWS) {
                let mut update = Statement::new(
                    &tx,
                    "UPDATE nodes SET lost_at_ms = CAST(unixepoch('subsec') * 1000 AS BIGINT) \
                     WHERE lost_at_ms IS NULL AND node IN ",
                );
                update.list(lost.iter().map(NodeId::as_str));
                update.build().execute(&mut *tx).await?;
            }
            for (who, departure) in departed {
                depart(&mut tx, who, *departure).await?;
            }
            sqlx::query(
                "DELETE FROM nodes \
                 WHERE lost_at_ms < CAST(unixepoch('subsec') * 1000 AS BIGINT) - $1",
            )
            .bind(sql(REMEMBERED_MS))
            .execute(&mut *tx)
            .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Marks a node as forgotten, and records that in the audit log.
    pub async fn forget_node(&self, who: &NodeRegistration, by: &Author) -> Result<(), StoreError> {
        self.transaction(None, |mut tx| async {
            depart(&mut tx, who, NodeDepartureKind::Forgotten).await?;
            let done = AuditDraft::new_successful(
                AuditCategory::Operation,
                AuditAction::NODE_FORGET,
                by.clone(),
            );
            let detail = json!({"region": who.region.as_str()});
            audit::append(&mut tx, &[AuditDraft { target: who.node.to_string(), detail, ..done }])
                .await?;
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Returns whether an edge of the previous release may serve viewers. A lost edge counts while it is remembered.
    pub async fn has_older_edges(&self) -> Result<bool, StoreError> {
        let older = sqlx::query(
            "SELECT node FROM nodes WHERE checks_signers = 0 AND (lost_at_ms IS NULL \
             OR (COALESCE(departed_at_ms, 0) <> lost_at_ms \
             AND lost_at_ms > CAST(unixepoch('subsec') * 1000 AS BIGINT) - $1)) LIMIT 1",
        );
        Ok(older.bind(sql(REMEMBERED_MS)).fetch_optional(&self.readers).await?.is_some())
    }

    /// Nodes that are remembered.
    pub async fn nodes(&self) -> Result<Vec<PersistedNode>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(
            "SELECT node, region, incarnation, version, edge_url, strict, epoch, seq, \
             CAST(unixepoch('subsec') * 1000 AS BIGINT) - lost_at_ms AS lost_for_ms, \
             checks_signers, lease_ms, \
             CASE WHEN departed_at_ms = lost_at_ms THEN forgotten END AS forgotten \
             FROM nodes ORDER BY lost_at_ms IS NOT NULL, node LIMIT $1",
        )
        .bind(MOST)
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::known).collect()
    }
}

/// Marks a node as departed. A stop does not apply to a later process that has registered under the same name.
async fn depart(
    tx: &mut Tx,
    who: &NodeRegistration,
    departure: NodeDepartureKind,
) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE nodes SET forgotten = $1, (lost_at_ms, departed_at_ms) = (SELECT now_ms, now_ms \
         FROM (SELECT CAST(unixepoch('subsec') * 1000 AS BIGINT) AS now_ms) AS clock) \
         WHERE node = $2 AND (incarnation <= $3 OR $1 = 1)",
    )
    .bind(i64::from(departure == NodeDepartureKind::Forgotten))
    .bind(who.node.as_str())
    .bind(who.incarnation.cast_signed())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{Backend, StoreExt as _, on_both};

    on_both!(an_older_edge_counts_until_it_is_upgraded_or_gone);

    async fn an_older_edge_counts_until_it_is_upgraded_or_gone(on: Backend) {
        let (_fresh, store) = on.store().await;
        let node: NodeId = "a".parse().unwrap();
        let old =
            NodeRegistration::unnamed(node.clone(), "r".parse().unwrap(), false, Duration::ZERO);
        let upgraded = NodeRegistration { checks_signers: true, ..old.clone() };
        let register = async |who: &NodeRegistration| {
            store.remember(&[(who.clone(), Position::ORIGIN)], &[], &[]).await.unwrap();
        };
        let are_current = async || !store.has_older_edges().await.unwrap();
        register(&upgraded).await;
        assert!(are_current().await);
        register(&old).await;
        assert!(!are_current().await);
        store.remember(&[], &[node], &[]).await.unwrap();
        assert!(!are_current().await, "a lost edge may still serve");
        store.run("UPDATE nodes SET lost_at_ms = 1").await;
        assert!(are_current().await);
        register(&old).await;
        store.remember(&[], &[], &[(old, NodeDepartureKind::Stopped)]).await.unwrap();
        assert!(are_current().await);
    }

    on_both!(a_departure_lasts_until_the_node_registers_again);

    async fn a_departure_lasts_until_the_node_registers_again(on: Backend) {
        let (_fresh, store) = on.store().await;
        let who = |incarnation| {
            let (node, region) = ("a".parse().unwrap(), "r".parse().unwrap());
            NodeRegistration {
                incarnation,
                ..NodeRegistration::unnamed(node, region, false, Duration::ZERO)
            }
        };
        let state = async || {
            let known = store.nodes().await.unwrap().remove(0);
            (known.lost_ago.is_some(), known.departure)
        };
        let stop = [(who(1), NodeDepartureKind::Stopped)];
        store.remember(&[(who(1), Position::ORIGIN)], &[], &stop).await.unwrap();
        store.remember(&[], &[who(1).node], &[]).await.unwrap();
        assert_eq!(state().await, (true, Some(NodeDepartureKind::Stopped)));
        store.remember(&[(who(2), Position::ORIGIN)], &[], &stop).await.unwrap();
        assert_eq!(state().await, (false, None), "the stop is of an earlier process");
        store.forget_node(&who(0), &Author::internal("test")).await.unwrap();
        assert_eq!(state().await, (true, Some(NodeDepartureKind::Forgotten)));
        // An earlier version registers the node, and loses it later.
        let lost_later = sqlx::query("UPDATE nodes SET lost_at_ms = lost_at_ms + 1");
        lost_later.execute(&store.writer).await.unwrap();
        assert_eq!(state().await, (true, None));
    }
}
