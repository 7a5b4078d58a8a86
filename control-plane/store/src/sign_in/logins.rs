//! Logins of the CLI that wait for a person's approval.

use serde_json::json;

use crate::{
    Commit, Rollback, Store, StoreError,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    now_ms, number, sql,
};

/// Maximum number of pending logins, and of those from one client. Anybody can start one.
pub const MAX_LOGINS: i64 = 10_000;
pub const MAX_LOGINS_PER_CLIENT: i64 = 20;

/// A login to start.
#[derive(Debug, Clone)]
pub struct NewLogin {
    pub id: String,
    pub user_code: String,
    pub address: String,
    /// The address, or its IPv6 network.
    pub client: String,
    pub expires_at_ms: u64,
}

/// A person's response to a login.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Approval {
    Pending,
    /// By the session with this ID.
    Approved(String),
    Denied,
}

impl Store {
    /// Adds a login. Returns false if there are too many, or in the rare case that another has its user code.
    pub async fn add_login(&self, login: &NewLogin) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let prune = sqlx::query("DELETE FROM logins WHERE expires_at_ms <= $1");
            prune.bind(sql(now_ms())).execute(&mut *tx).await?;
            let insert = sqlx::query(
                "INSERT INTO logins (id, user_code, address, client, expires_at_ms, approved_by, \
                 is_denied) SELECT $1, $2, $3, $4, $5, '', 0 \
                 WHERE (SELECT COUNT(*) FROM logins) < $6 \
                 AND (SELECT COUNT(*) FROM logins WHERE client = $4) < $7 ON CONFLICT DO NOTHING",
            )
            .bind(&login.id)
            .bind(&login.user_code)
            .bind(&login.address)
            .bind(&login.client)
            .bind(sql(login.expires_at_ms))
            .bind(MAX_LOGINS)
            .bind(MAX_LOGINS_PER_CLIENT);
            let is_added = insert.execute(&mut *tx).await?.rows_affected() > 0;
            Ok(Commit(tx, is_added))
        })
        .await
    }

    /// Returns the response to a login that has not expired.
    pub async fn login_approval(&self, id: &str) -> Result<Option<Approval>, StoreError> {
        let select = sqlx::query_as(
            "SELECT approved_by, is_denied FROM logins WHERE id = $1 AND expires_at_ms > $2",
        );
        let row: Option<(String, i64)> =
            select.bind(id).bind(sql(now_ms())).fetch_optional(&self.readers).await?;
        Ok(row.map(|(session, is_denied)| match is_denied {
            0 if session.is_empty() => Approval::Pending,
            0 => Approval::Approved(session),
            _ => Approval::Denied,
        }))
    }

    /// Returns the address and the expiry of the pending login with this user code.
    pub async fn pending_login(
        &self,
        user_code: &str,
    ) -> Result<Option<(String, u64)>, StoreError> {
        let select = sqlx::query_as(
            "SELECT address, expires_at_ms FROM logins WHERE user_code = $1 \
             AND expires_at_ms > $2 AND approved_by = '' AND is_denied = 0",
        );
        let row: Option<(String, i64)> =
            select.bind(user_code).bind(sql(now_ms())).fetch_optional(&self.readers).await?;
        Ok(row.map(|(address, expires_at_ms)| (address, number(expires_at_ms))))
    }

    /// Records the approval of a pending login by a session, or its denial if that is `None`. Returns false if there is no such login.
    pub async fn answer_login(
        &self,
        user_code: &str,
        approved_by: Option<&str>,
        author: &Author,
    ) -> Result<bool, StoreError> {
        self.transaction(None, |mut tx| async {
            let update = sqlx::query_scalar(
                "UPDATE logins SET approved_by = $3, is_denied = $4 WHERE user_code = $1 \
                 AND expires_at_ms > $2 AND approved_by = '' AND is_denied = 0 RETURNING address",
            )
            .bind(user_code)
            .bind(sql(now_ms()))
            .bind(approved_by.unwrap_or_default())
            .bind(i64::from(approved_by.is_none()));
            let address: Option<String> = update.fetch_optional(&mut *tx).await?;
            let Some(target) = address else { return Ok(Rollback(false)) };
            let action = AuditAction::LOGIN_APPROVE;
            let entry =
                AuditDraft::new_successful(AuditCategory::Operation, action, author.clone());
            let detail = json!({"approved": approved_by.is_some()});
            audit::append(&mut tx, &[AuditDraft { target, detail, ..entry }]).await?;
            Ok(Commit(tx, true))
        })
        .await
    }
}
