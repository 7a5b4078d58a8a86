//! What becomes of a key, in the transaction that tells of it.

use wcdn_proto::{KeyId, KeySecret, KeyState};

use super::{
    bytes,
    model::{KeyChange, KeyHashes, NewKey, Settings},
    rotation,
    row::{encode_networks, encode_vault_binding},
};
use crate::{
    StoreError, Tx, audit::author::Author, members, number, purge::hooks, sign_in::sessions, sql,
    webhooks,
};

/// Texts of before that a key may have at once: each is another one that is good.
const MAX_PREVIOUS: i64 = 4;

/// Why a key cannot be changed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyRefused {
    /// There is one of this name, or was.
    NameTaken(String),
    /// There is none.
    Unknown(String),
    /// It was revoked.
    Revoked(String),
    /// It is another revision by now.
    Changed {
        /// The present one.
        revision: u64,
    },
    /// It has as many texts as it may have.
    Texts(String),
    /// There are as many as there may be.
    Full {
        /// The most.
        most: usize,
    },
}

/// Makes a change of a key, or says why not. What nodes are to know of it then.
pub(crate) async fn change(
    tx: &mut Tx,
    change: &KeyChange,
    by: &Author,
    now: i64,
    most: usize,
) -> Result<Result<KeyState, KeyRefused>, StoreError> {
    if is_one_more(tx, change, now).await? && is_full(tx, now, most).await? {
        return Ok(Err(KeyRefused::Full { most }));
    }
    if let KeyChange::Create(new) = change {
        return match insert(tx, new, by, now).await? {
            true => Ok(Ok(state(tx, &new.id, now).await?)),
            false => Ok(Err(KeyRefused::NameTaken(new.name.clone()))),
        };
    }
    let id = change.id();
    let found: Option<(String, i64, i64)> =
        sqlx::query_as("SELECT name, revoked_at_ms, revision FROM api_keys WHERE id = $1")
            .bind(id.as_str())
            .fetch_optional(&mut **tx)
            .await?;
    let (revision, name) = match found {
        None => return Ok(Err(KeyRefused::Unknown(id.to_string()))),
        Some((name, revoked, _)) if revoked > 0 => return Ok(Err(KeyRefused::Revoked(name))),
        Some((name, _, revision)) => (number(revision), name),
    };
    match change {
        KeyChange::Create(_) => {}
        KeyChange::Update { replaces, .. }
        | KeyChange::Rotate { replaces, .. }
        | KeyChange::Revoke { replaces, .. }
            if !replaces.allows_revision(revision) =>
        {
            return Ok(Err(KeyRefused::Changed { revision }));
        }
        KeyChange::Update { settings, .. } => {
            update(tx, id, settings).await?;
            rotation::update_rotation_deadline(tx, id, settings, now).await?;
        }
        KeyChange::Rotate { text, until_ms, .. } => {
            forget_texts(tx, id, now).await?;
            let previous: i64 = sqlx::query_scalar(
                "SELECT COUNT(*) FROM api_key_texts WHERE key = $1 AND until_ms > $2",
            )
            .bind(id.as_str())
            .bind(now)
            .fetch_one(&mut **tx)
            .await?;
            if previous >= MAX_PREVIOUS && sql(*until_ms) > now {
                return Ok(Err(KeyRefused::Texts(name)));
            }
            rotate(tx, id, *text, sql(*until_ms), now).await?;
            rotation::restart_rotation_period(tx, id, now).await?;
            // Without grace, as after a leak: whoever had the key may have made other ways in, or out.
            if sql(*until_ms) <= now {
                webhooks::disable_webhooks_of_api_key(tx, &name).await?;
                hooks::end_of(tx, &name, by).await?;
                members::revoke_invitations(tx, None, id, by).await?;
            }
        }
        KeyChange::EndSessions { session, .. } => {
            sessions::revoke(tx, id, session.as_deref()).await?;
        }
        KeyChange::Revoke { .. } => {
            revoke(tx, id, now).await?;
            webhooks::disable_webhooks_of_api_key(tx, &name).await?;
            hooks::transfer::keep_for_transfer(tx, &name, now).await?;
            hooks::end_of(tx, &name, by).await?;
            members::revoke_invitations(tx, None, id, by).await?;
        }
    }
    sqlx::query("UPDATE api_keys SET revision = revision + 1 WHERE id = $1")
        .bind(id.as_str())
        .execute(&mut **tx)
        .await?;
    Ok(Ok(state(tx, id, now).await?))
}

/// Whether there is one more that has not ended after a change: a new one, or one whose end is moved.
async fn is_one_more(tx: &mut Tx, change: &KeyChange, now: i64) -> Result<bool, StoreError> {
    let is_good =
        |settings: &Settings| settings.expires_at_ms == 0 || sql(settings.expires_at_ms) > now;
    // A rotation moves the end of those that end otherwise.
    let (id, is_good, is_rotated) = match change {
        KeyChange::Create(_) => return Ok(true),
        KeyChange::Update { id, settings, .. } => (id, is_good(settings), false),
        KeyChange::Rotate { id, .. } => (id, true, true),
        KeyChange::EndSessions { .. } | KeyChange::Revoke { .. } => return Ok(false),
    };
    let has_ended: Option<i64> = sqlx::query_scalar(
        "SELECT 1 FROM api_keys WHERE id = $1 AND revoked_at_ms = 0 \
         AND expires_at_ms > 0 AND expires_at_ms <= $2 AND ($3 = 0 OR ends_unrotated = 1)",
    )
    .bind(id.as_str())
    .bind(now)
    .bind(i64::from(is_rotated))
    .fetch_optional(&mut **tx)
    .await?;
    Ok(has_ended.is_some() && is_good)
}

/// Whether there are as many that have not ended as there may be.
async fn is_full(tx: &mut Tx, now: i64, most: usize) -> Result<bool, StoreError> {
    let count: i64 = sqlx::query_scalar(
        "SELECT COUNT(*) FROM api_keys WHERE revoked_at_ms = 0 \
         AND (expires_at_ms = 0 OR expires_at_ms > $1)",
    )
    .bind(now)
    .fetch_one(&mut **tx)
    .await?;
    Ok(number(count) >= most as u64)
}

pub(super) async fn insert(
    tx: &mut Tx,
    new: &NewKey,
    by: &Author,
    now: i64,
) -> Result<bool, StoreError> {
    let NewKey { id, name, text, settings, holder } = new;
    // The log head is locked, so two requests cannot both give a holder its first key.
    let taken = sqlx::query("SELECT id FROM api_keys WHERE holder_id = $1 AND revoked_at_ms = 0");
    if !holder.has_secret() && taken.bind(holder.id()).fetch_optional(&mut **tx).await?.is_some() {
        return Ok(false);
    }
    let done = sqlx::query(
        "INSERT INTO api_keys (id, name, hash, edge_hash, created_at_ms, created_by, scopes, vaults, \
         owners, networks, per_minute, expires_at_ms, max_file, max_bytes, holder_id, holder) \
         VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16) \
         ON CONFLICT DO NOTHING",
    )
    .bind(id.as_str())
    .bind(name)
    .bind(&text.hash.as_bytes()[..])
    .bind(&text.edge_hash.as_bytes()[..])
    .bind(now)
    .bind(&by.name)
    .bind(settings.scopes.to_string())
    .bind(encode_vault_binding(settings))
    .bind(settings.owners.join("\n"))
    .bind(encode_networks(&settings.networks))
    .bind(i64::from(settings.per_minute))
    .bind(sql(settings.expires_at_ms))
    .bind(sql(settings.max_file))
    .bind(sql(settings.max_bytes))
    .bind(holder.id())
    .bind(holder.encode())
    .execute(&mut **tx)
    .await?;
    if done.rows_affected() == 0 {
        return Ok(false);
    }
    rotation::update_rotation_deadline(tx, id, settings, now).await?;
    Ok(true)
}

async fn update(tx: &mut Tx, id: &KeyId, settings: &Settings) -> Result<(), StoreError> {
    sqlx::query(
        "UPDATE api_keys SET scopes = $1, vaults = $2, owners = $3, networks = $4, per_minute = $5, \
         expires_at_ms = $6, max_file = $7, max_bytes = $8 WHERE id = $9",
    )
    .bind(settings.scopes.to_string())
    .bind(encode_vault_binding(settings))
    .bind(settings.owners.join("\n"))
    .bind(encode_networks(&settings.networks))
    .bind(i64::from(settings.per_minute))
    .bind(sql(settings.expires_at_ms))
    .bind(sql(settings.max_file))
    .bind(sql(settings.max_bytes))
    .bind(id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// The texts that are good end by then at the latest, the present one among them.
async fn rotate(
    tx: &mut Tx,
    id: &KeyId,
    text: KeyHashes,
    until: i64,
    now: i64,
) -> Result<(), StoreError> {
    retire(tx, id, until).await?;
    sqlx::query("UPDATE api_keys SET hash = $1, edge_hash = $2, rotated_at_ms = $3 WHERE id = $4")
        .bind(&text.hash.as_bytes()[..])
        .bind(&text.edge_hash.as_bytes()[..])
        .bind(now)
        .bind(id.as_str())
        .execute(&mut **tx)
        .await?;
    Ok(())
}

async fn revoke(tx: &mut Tx, id: &KeyId, now: i64) -> Result<(), StoreError> {
    retire(tx, id, now).await?;
    // The hash of nothing: the version before does not look whether a key was revoked.
    sqlx::query(
        "UPDATE api_keys SET hash = $1, edge_hash = NULL, revoked_at_ms = $2 WHERE id = $3",
    )
    .bind(&rand::random::<[u8; 32]>()[..])
    .bind(now)
    .bind(id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

async fn retire(tx: &mut Tx, id: &KeyId, until: i64) -> Result<(), StoreError> {
    sqlx::query("UPDATE api_key_texts SET until_ms = $1 WHERE key = $2 AND until_ms > $1")
        .bind(until)
        .bind(id.as_str())
        .execute(&mut **tx)
        .await?;
    sqlx::query(
        "INSERT INTO api_key_texts (hash, key, edge_hash, until_ms) \
         SELECT hash, id, edge_hash, $1 FROM api_keys WHERE id = $2",
    )
    .bind(until)
    .bind(id.as_str())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Whoever shows a text that ended so long ago need not be told that it was one.
async fn forget_texts(tx: &mut Tx, id: &KeyId, now: i64) -> Result<(), StoreError> {
    const REMEMBERED_MS: i64 = 90 * 86_400 * 1_000;
    sqlx::query("DELETE FROM api_key_texts WHERE key = $1 AND until_ms < $2")
        .bind(id.as_str())
        .bind(now - REMEMBERED_MS)
        .execute(&mut **tx)
        .await?;
    Ok(())
}

/// What nodes know of a key. One whose text was never shown to this version is not known to them until
/// it is rotated.
pub(super) async fn state(tx: &mut Tx, id: &KeyId, now: i64) -> Result<KeyState, StoreError> {
    let (per_minute, expires, revoked): (i64, i64, i64) = sqlx::query_as(
        "SELECT per_minute, expires_at_ms, revoked_at_ms FROM api_keys WHERE id = $1",
    )
    .bind(id.as_str())
    .fetch_one(&mut **tx)
    .await?;
    let texts: Vec<(Vec<u8>, i64)> = sqlx::query_as(
        "SELECT edge_hash, -1 FROM api_keys WHERE id = $1 AND edge_hash IS NOT NULL UNION ALL \
         SELECT edge_hash, until_ms FROM api_key_texts WHERE key = $1 AND edge_hash IS NOT NULL",
    )
    .bind(id.as_str())
    .fetch_all(&mut **tx)
    .await?;
    let texts = if revoked == 0 { texts } else { Vec::new() };
    let state = key_state(id.clone(), per_minute, expires, texts, now)?;
    Ok(KeyState { is_revoked: revoked > 0, ..state })
}

/// What nodes are told of a key, by its texts and until when each is good: -1 for the present one.
pub(super) fn key_state(
    id: KeyId,
    per_minute: i64,
    expires: i64,
    texts: Vec<(Vec<u8>, i64)>,
    now: i64,
) -> Result<KeyState, StoreError> {
    let secret = |(hash, until): (Vec<u8>, i64)| {
        let until = match (until, expires) {
            (..0, expires) => expires,
            (until, 0) => until,
            (until, expires) => until.min(expires),
        };
        Ok(KeySecret { hash: bytes(hash)?, until_ms: number(until) })
    };
    let good = texts.into_iter().filter(|(_, until)| *until < 0 || *until > now);
    let secrets: Result<Vec<_>, StoreError> = good.map(secret).collect();
    let per_minute = u32::try_from(per_minute).unwrap_or(0);
    Ok(KeyState { id, secrets: secrets?, per_minute, is_revoked: false })
}
