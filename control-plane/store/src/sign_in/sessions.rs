//! Sessions. A key's `EndSessions` change revokes them, and a new log epoch ends all.

use serde_json::{Value, json};
use wcdn_proto::{KeyId, pb::admin::v1 as admin};

use super::conditions::RoleConditions;
use crate::{
    Commit, Rollback, Store, StoreError, Tx,
    audit::{
        self,
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft},
    },
    db::{row::from_row, statement::Statement},
    keys::{
        api_key::ApiKeyHash,
        holder::{Holder, Holders},
        model::Key,
    },
    now_ms, number, sql,
    vaults::{escape_like, model::id},
};

/// Maximum number of valid sessions of one person in one role, or of one trust rule.
pub const MAX_SESSIONS_PER_KEY: i64 = 1_000;

/// How long an ended session is kept, so that its user is told that it has ended.
const KEPT_MS: u64 = 7 * 86_400_000;

id! {
    /// The ID of a session.
    SessionId, "ses"
}

/// The client that a session was started for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionKind {
    Dashboard,
    Cli,
    Ci,
}

/// The evidence that a session is started with. Each can be used once.
#[derive(Debug, Clone)]
pub enum Proof {
    /// A verified OpenID Connect token, by its hash. It cannot be verified after `expires_at_ms`.
    Token { hash: [u8; 32], expires_at_ms: u64 },
    /// The ID of a login, and of the session that approved it.
    Login { id: String, approved_by: String },
}

/// A session to start.
#[derive(Debug)]
pub struct NewSession<'a> {
    pub key: &'a Key,
    pub hash: ApiKeyHash,
    pub kind: SessionKind,
    pub expires_at_ms: u64,
    pub proof: Proof,
    /// The conditions of the role that a person has just met. A login inherits those of the session that approved it.
    pub conditions: Option<RoleConditions>,
    /// A JSON object with further facts for the audit entry.
    pub detail: Value,
}

/// The reason why a session cannot be started.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SessionRefused {
    /// The proof has been used before.
    Replayed,
    Offboarded,
    /// The session that approved the login has ended.
    ApproverEnded,
    /// The key has [`MAX_SESSIONS_PER_KEY`] sessions.
    TooMany,
}

/// A valid session, and the ID of its key.
#[derive(Debug, Clone)]
pub struct Session {
    pub key_id: String,
    pub wire: admin::Session,
}

/// Selects valid sessions.
#[derive(Debug, Clone, Copy)]
pub enum SessionFilter<'a> {
    Id(&'a str),
    Token(&'a ApiKeyHash),
    /// Those whose IDs sort after `after`, of one person or of everybody.
    Page {
        after: &'a str,
        person: Option<&'a str>,
    },
}

from_row! {
    struct Row {
        id: String,
        key_id: String,
        key_name: String,
        holder: String,
        kind: String,
        address: String,
        created_at_ms: i64,
        expires_at_ms: i64,
    }
}

impl SessionKind {
    /// Returns the stored value, which the API also uses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Dashboard => "dashboard",
            Self::Cli => "cli",
            Self::Ci => "ci",
        }
    }
}

impl From<Row> for Session {
    fn from(row: Row) -> Self {
        let mut wire = admin::Session {
            id: row.id,
            kind: row.kind,
            key_name: row.key_name,
            address: row.address,
            created_at_ms: number(row.created_at_ms),
            expires_at_ms: number(row.expires_at_ms),
            ..admin::Session::default()
        };
        match Holder::decode(&row.holder) {
            Holder::Person { id, role } => {
                wire.person_id = id;
                wire.role = role;
            }
            Holder::TrustRule(rule) => wire.trust_rule = rule.name,
            Holder::Secret | Holder::Unknown => {}
        }
        Self { key_id: row.key_id, wire }
    }
}

impl Store {
    /// Uses up a proof, and starts a session. `author` supplies the client's address.
    pub async fn add_session(
        &self,
        new: &NewSession<'_>,
        author: &Author,
    ) -> Result<Result<admin::Session, SessionRefused>, StoreError> {
        self.transaction(None, |mut tx| async {
            let now = now_ms();
            prune(&mut tx, now).await?;
            if let Err(refused) = admit(&mut tx, new, now).await? {
                return Ok(Rollback(Err(refused)));
            }
            let (approved_by, conditions) = match &new.proof {
                Proof::Token { .. } => {
                    ("", new.conditions.as_ref().map(RoleConditions::encode).unwrap_or_default())
                }
                Proof::Login { approved_by, .. } => {
                    let Some(inherited) = lock_approver(&mut tx, approved_by, now).await? else {
                        return Ok(Rollback(Err(SessionRefused::ApproverEnded)));
                    };
                    (approved_by.as_str(), inherited)
                }
            };
            let row = Row {
                id: SessionId::new(now).to_string(),
                key_id: new.key.id.to_string(),
                key_name: new.key.name.clone(),
                holder: new.key.holder.encode(),
                kind: new.kind.as_str().to_owned(),
                address: author.address.clone(),
                created_at_ms: sql(now),
                expires_at_ms: sql(new.expires_at_ms),
            };
            sqlx::query(
                "INSERT INTO sessions (id, hash, key, kind, address, created_at_ms, \
                 expires_at_ms, approved_by, conditions) \
                 VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)",
            )
            .bind(&row.id)
            .bind(&new.hash.as_bytes()[..])
            .bind(&row.key_id)
            .bind(&row.kind)
            .bind(&row.address)
            .bind(row.created_at_ms)
            .bind(row.expires_at_ms)
            .bind(approved_by)
            .bind(conditions)
            .execute(&mut *tx)
            .await?;
            let author =
                Author { key_id: row.key_id.clone(), name: row.key_name.clone(), ..author.clone() };
            let action = AuditAction::SESSION_CREATE;
            let mut entry =
                AuditDraft::new_successful(AuditCategory::Authentication, action, author);
            entry.target.clone_from(&row.id);
            entry.detail = new.detail.clone();
            entry.detail["kind"] = json!(row.kind);
            entry.detail["expiresAtMs"] = json!(new.expires_at_ms);
            audit::append(&mut tx, &[entry]).await?;
            Ok(Commit(tx, Ok(Session::from(row).wire)))
        })
        .await
    }

    /// Lists valid sessions in ID order.
    pub async fn sessions(
        &self,
        filter: SessionFilter<'_>,
        limit: u32,
    ) -> Result<Vec<Session>, StoreError> {
        let mut readers = self.readers.acquire().await?;
        let mut select = Statement::new(
            &readers,
            "SELECT s.id, k.id AS key_id, k.name AS key_name, k.holder, s.kind, s.address, \
             s.created_at_ms, s.expires_at_ms FROM sessions s JOIN api_keys k ON k.id = s.key \
             WHERE k.revoked_at_ms = 0 AND s.expires_at_ms > ",
        );
        select.bind(sql(now_ms()));
        match filter {
            SessionFilter::Id(id) => select.push(" AND s.id = ").bind(id.to_owned()),
            SessionFilter::Token(hash) => {
                select.push(" AND s.hash = ").bind(hash.as_bytes().to_vec())
            }
            SessionFilter::Page { after, .. } => select.push(" AND s.id > ").bind(after.to_owned()),
        };
        if let SessionFilter::Page { person: Some(person), .. } = filter {
            let pattern = format!("{}%", escape_like(&Holders::Person(person).id_prefix()));
            select.push(" AND k.holder_id LIKE ").bind(pattern).push(" ESCAPE '\\'");
        }
        select.push(" ORDER BY s.id LIMIT ").bind(i64::from(limit));
        let rows: Vec<Row> = select.build_as().fetch_all(&mut *readers).await?;
        Ok(rows.into_iter().map(Session::from).collect())
    }

    /// Returns the distinct conditions on which a key's valid sessions were granted, with `None` for unknown ones.
    pub async fn session_conditions(
        &self,
        key: &KeyId,
    ) -> Result<Vec<Option<RoleConditions>>, StoreError> {
        let select = sqlx::query_scalar(
            "SELECT DISTINCT conditions FROM sessions WHERE key = $1 AND expires_at_ms > $2",
        );
        let stored: Vec<String> =
            select.bind(key.as_str()).bind(sql(now_ms())).fetch_all(&self.readers).await?;
        Ok(stored.iter().map(|text| RoleConditions::decode(text)).collect())
    }

    /// Finds one valid session.
    pub async fn session(&self, filter: SessionFilter<'_>) -> Result<Option<Session>, StoreError> {
        Ok(self.sessions(filter, 1).await?.pop())
    }
}

/// Revokes one session of a key, or all of them, and the logins that they approved.
pub(crate) async fn revoke(
    tx: &mut Tx,
    key: &KeyId,
    session: Option<&str>,
) -> Result<(), StoreError> {
    let end = sqlx::query(
        "UPDATE sessions SET expires_at_ms = 0 WHERE key = $1 AND ($2 = '' OR id = $2)",
    );
    end.bind(key.as_str()).bind(session.unwrap_or_default()).execute(&mut **tx).await?;
    // A separate statement also sees a login that was committed while the first one waited for its approver's lock.
    loop {
        let end_logins = sqlx::query(
            "UPDATE sessions SET expires_at_ms = 0 WHERE key = $1 AND expires_at_ms > 0 \
             AND approved_by IN (SELECT id FROM sessions WHERE key = $1 AND expires_at_ms = 0)",
        );
        if end_logins.bind(key.as_str()).execute(&mut **tx).await?.rows_affected() == 0 {
            return Ok(());
        }
    }
}

/// Locks a valid session against its revocation, and returns its stored conditions.
async fn lock_approver(tx: &mut Tx, id: &str, now_ms: u64) -> Result<Option<String>, StoreError> {
    let lock = sqlx::query_scalar(
        "UPDATE sessions SET kind = kind WHERE id = $1 AND expires_at_ms > $2 RETURNING conditions",
    );
    Ok(lock.bind(id).bind(sql(now_ms)).fetch_optional(&mut **tx).await?)
}

/// Uses up the proof, and checks that the key may have another session.
async fn admit(
    tx: &mut Tx,
    new: &NewSession<'_>,
    now_ms: u64,
) -> Result<Result<(), SessionRefused>, StoreError> {
    let use_up = match &new.proof {
        Proof::Token { hash, expires_at_ms } => sqlx::query(
            "INSERT INTO used_tokens (hash, expires_at_ms) VALUES ($1, $2) ON CONFLICT DO NOTHING",
        )
        .bind(hash.to_vec())
        .bind(sql(*expires_at_ms)),
        Proof::Login { id, .. } => sqlx::query("DELETE FROM logins WHERE id = $1").bind(id.clone()),
    };
    if use_up.execute(&mut **tx).await?.rows_affected() == 0 {
        return Ok(Err(SessionRefused::Replayed));
    }
    // Offboarding may have listed the person's keys before a concurrent sign-in created this one.
    let offboarded = sqlx::query("SELECT id FROM people WHERE id = $1 AND offboarded_at_ms > 0")
        .bind(new.key.holder.person_id().unwrap_or_default());
    if offboarded.fetch_optional(&mut **tx).await?.is_some() {
        return Ok(Err(SessionRefused::Offboarded));
    }
    let count =
        sqlx::query_scalar("SELECT COUNT(*) FROM sessions WHERE key = $1 AND expires_at_ms > $2");
    let count: i64 = count.bind(new.key.id.as_str()).bind(sql(now_ms)).fetch_one(&mut **tx).await?;
    Ok(if count < MAX_SESSIONS_PER_KEY { Ok(()) } else { Err(SessionRefused::TooMany) })
}

/// Deletes the rows that are no longer needed. Only a new session adds rows, so this bounds both tables.
async fn prune(tx: &mut Tx, now_ms: u64) -> Result<(), StoreError> {
    let before = sql(now_ms.saturating_sub(KEPT_MS));
    for delete in [
        "DELETE FROM sessions WHERE expires_at_ms < $1 AND created_at_ms < $1",
        "DELETE FROM used_tokens WHERE expires_at_ms < $1",
    ] {
        sqlx::query(delete).bind(before).execute(&mut **tx).await?;
    }
    Ok(())
}
