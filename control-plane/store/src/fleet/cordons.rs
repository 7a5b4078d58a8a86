//! Storage of cordons, which take nodes out of traffic.

pub mod model;

use serde_json::json;
use wcdn_proto::NodeId;

use self::model::{Cordon, CordonCause};
use crate::{
    Commit, Store, StoreError, Tx, audit,
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, states::with_states},
    jobs::FencingToken,
    number, sql,
};

from_row! {
    struct Row {
        node: String,
        cause: i64,
        reason: String,
        created_by: String,
        created_at_ms: i64,
    }
}

impl Row {
    fn into_cordon(self) -> Result<Cordon, StoreError> {
        let damaged = || StoreError::Damaged { what: "cordon" };
        Ok(Cordon {
            node: self.node.parse().map_err(|_| damaged())?,
            cause: CordonCause::from_db_value(self.cause).ok_or_else(damaged)?,
            reason: self.reason,
            created_by: self.created_by,
            since_ms: number(self.created_at_ms),
        })
    }
}

impl Store {
    /// Lists all cordons.
    pub async fn list_cordons(&self) -> Result<Vec<Cordon>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(
            "SELECT node, cause, reason, created_by, created_at_ms FROM cordons ORDER BY node",
        )
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_cordon).collect()
    }

    /// Cordons a node. An existing manual cordon is replaced only by another manual cordon that gives a reason; an
    /// automatic cordon is always replaced.
    pub async fn set_cordon(
        &self,
        cordon: &Cordon,
        author: &Author,
        job_fence: Option<FencingToken>,
    ) -> Result<(), StoreError> {
        self.transaction(job_fence, |mut tx| async {
            let has_reason = !cordon.reason.is_empty();
            let reason = if has_reason { cordon.reason.as_str() } else { "manual" };
            let result = sqlx::query(with_states!(
                "INSERT INTO cordons (node, cause, reason, created_by, created_at_ms) \
                 VALUES ($1, $2, $3, $4, $5) ON CONFLICT (node) DO UPDATE SET \
                 cause = excluded.cause, reason = excluded.reason, \
                 created_by = excluded.created_by, created_at_ms = excluded.created_at_ms \
                 WHERE cordons.cause <> {cordon.manual} \
                 OR (excluded.cause = {cordon.manual} AND $6 = 1)"
            ))
            .bind(cordon.node.as_str())
            .bind(cordon.cause.to_db_value())
            .bind(reason)
            .bind(&cordon.created_by)
            .bind(sql(cordon.since_ms))
            .bind(i64::from(has_reason))
            .execute(&mut *tx)
            .await?;
            if result.rows_affected() > 0 {
                let detail = json!({"reason": reason});
                append_audit(&mut tx, AuditAction::NODE_CORDON, &cordon.node, detail, author)
                    .await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }

    /// Lifts a node's cordon. An automatic job, which passes a fence, cannot lift a manual cordon.
    pub async fn lift_cordon(
        &self,
        node: &NodeId,
        reason: &str,
        author: &Author,
        job_fence: Option<FencingToken>,
    ) -> Result<(), StoreError> {
        self.transaction(job_fence, |mut tx| async {
            let result = sqlx::query(with_states!(
                "DELETE FROM cordons WHERE node = $1 AND (cause <> {cordon.manual} OR $2 = 1)"
            ))
            .bind(node.as_str())
            .bind(i64::from(job_fence.is_none()))
            .execute(&mut *tx)
            .await?;
            if result.rows_affected() > 0 {
                append_audit(
                    &mut tx,
                    AuditAction::NODE_UNCORDON,
                    node,
                    json!({"reason": reason}),
                    author,
                )
                .await?;
            }
            Ok(Commit(tx, ()))
        })
        .await
    }
}

async fn append_audit(
    tx: &mut Tx,
    action: AuditAction,
    node: &NodeId,
    detail: serde_json::Value,
    author: &Author,
) -> Result<(), StoreError> {
    let class =
        if author.key_id.is_empty() { AuditCategory::System } else { AuditCategory::Operation };
    let draft = AuditDraft::new_successful(class, action, author.clone());
    audit::append(tx, &[AuditDraft { target: node.to_string(), detail, ..draft }]).await
}
