//! What is said of a change: what it names, and what was true before and after.

use std::{collections::BTreeSet, sync::Arc};

use serde_json::{Value, json};
use wcdn_proto::{
    Purge, RemovalTarget,
    pb::edge::v1::{Origin, OriginPool},
};

use crate::{
    files::{log_change::FileDeletion, model::FileId},
    keys::model::{Key, KeyChange, Settings},
    log::model::{Action, CommittedChange},
};

/// Ids and reasons that are named; of more ids there is the number, and the log has all of them.
pub(crate) const NAMED: usize = 3;

/// Origins that are named.
const MAX_ORIGINS: usize = 100;

/// What was true before a change.
#[derive(Debug, Default)]
pub(crate) struct Before {
    /// If the change is of one.
    pub(crate) key: Option<Key>,
    /// If the change is of the pool, and one was set.
    pub(crate) pool: Option<OriginPool>,
}

/// What a change is told as.
pub(crate) fn of(action: &Action, change: &CommittedChange, before: &Before) -> Value {
    let mut detail = of_action(action, before);
    detail["change"] = json!(change.id);
    detail["position"] = json!(format!("{}:{}", change.last.epoch, change.last.seq));
    detail
}

/// Returns the part of the detail that is known before the change is committed.
pub(crate) fn of_action(action: &Action, before: &Before) -> Value {
    match action {
        Action::Purge(purge) => purged(purge, false),
        Action::ForcedPurge(purge) => purged(purge, true),
        Action::PurgeContent { content, force } => forced(named(content), *force),
        Action::Block { ids, is_listed } => blocked(ids, *is_listed),
        Action::Pin { ids, note } => {
            let mut detail = named(ids);
            detail["note"] = json!(note);
            detail
        }
        Action::Unblock(ids) => named(ids),
        Action::Unpin(ids) => named(ids),
        Action::Origins { pool, .. } => json!({
            "before": before.pool.as_ref().map(origins),
            "after": origins(&OriginPool { revision: pool.revision + 1, ..pool.clone() }),
        }),
        Action::Key(change) => key(change, before.key.as_ref()),
        Action::Batch(batch) => batch.summary.as_ref().map_or(json!({}), |it| it.detail.clone()),
        Action::DeleteFiles(FileDeletion::Files(files)) => {
            let some: Vec<&str> = files.iter().take(NAMED).map(FileId::as_str).collect();
            json!({"files": files.len(), "some": some})
        }
        Action::DeleteFiles(FileDeletion::OfVault(vault)) => json!({"vault": vault.as_str()}),
        Action::DeleteFiles(FileDeletion::LongTrashed(before_ms)) => {
            json!({"trashedBeforeMs": before_ms})
        }
        Action::DeleteVersion { number, .. } => json!({"version": number}),
        Action::Certify(certified) => json!({
            "ids": 1,
            "some": [certified.announced.id.to_string()],
            "files": certified.blobs.len(),
            "publisher": certified.publisher,
            "endEpoch": certified.end_epoch,
            "costFrost": certified.cost_frost,
            "estimatedCostFrost": certified.estimated_cost_frost,
        }),
        Action::MoveNames | Action::Barrier => json!({}),
    }
}

fn purged(purge: &Purge, is_forced: bool) -> Value {
    let detail = match purge {
        Purge::Ids(ids) => named(ids),
        Purge::All => json!({"all": true}),
    };
    forced(detail, is_forced)
}

fn forced(mut detail: Value, is_forced: bool) -> Value {
    if is_forced {
        detail["force"] = json!(true);
    }
    detail
}

fn named<T: ToString>(ids: &[T]) -> Value {
    let some: Vec<String> = ids.iter().take(NAMED).map(ToString::to_string).collect();
    json!({"ids": ids.len(), "some": some})
}

fn blocked(blocked: &[(RemovalTarget, Arc<str>)], is_listed: bool) -> Value {
    let ids: Vec<&RemovalTarget> = blocked.iter().map(|(id, _)| id).collect();
    let reasons: BTreeSet<&str> = blocked.iter().map(|(_, reason)| &**reason).collect();
    let mut detail = named(&ids);
    if is_listed {
        detail["list"] = json!(true);
        detail["reasons"] = json!(reasons.iter().take(NAMED).collect::<Vec<_>>());
    } else {
        detail["reason"] = json!(reasons.first());
    }
    detail
}

fn origins(pool: &OriginPool) -> Value {
    let told = |origins: &[Origin]| -> Vec<Value> {
        let origin = |origin: &Origin| {
            let mut told = json!({"name": origin.name, "url": origin.url});
            for (flag, is_set) in [("trusted", origin.trusted), ("ejected", origin.ejected)] {
                if is_set {
                    told[flag] = json!(true);
                }
            }
            if !origin.reason.is_empty() {
                told["reason"] = json!(origin.reason);
            }
            told
        };
        origins.iter().take(MAX_ORIGINS).map(origin).collect()
    };
    json!({
        "revision": pool.revision,
        "origins": told(&pool.origins),
        "publishers": told(&pool.publishers),
    })
}

fn key(change: &KeyChange, before: Option<&Key>) -> Value {
    let earlier = before.map(|key| settings(&key.settings));
    let mut detail = match change {
        KeyChange::Create(new) if new.holder.has_secret() => {
            json!({"name": new.name, "after": settings(&new.settings)})
        }
        KeyChange::Create(new) => {
            json!({"name": new.name, "after": settings(&new.settings), "holder": new.holder})
        }
        KeyChange::EndSessions { session, .. } => json!({"session": session}),
        KeyChange::Update { settings: after, .. } => {
            json!({"before": earlier, "after": settings(after)})
        }
        KeyChange::Rotate { until_ms, .. } => json!({"previousUntilMs": until_ms}),
        KeyChange::Revoke { reason, .. } => json!({"before": earlier, "reason": reason}),
    };
    if let Some(key) = before {
        detail["name"] = json!(key.name);
    }
    detail
}

fn settings(settings: &Settings) -> Value {
    let Settings {
        scopes,
        vaults,
        owners,
        networks,
        per_minute,
        expires_at_ms,
        max_file,
        max_bytes,
        member_only,
        rotation,
    } = settings;
    json!({
        "scopes": scopes.names(),
        "vaults": vaults,
        "owners": owners,
        "networks": networks,
        "perMinute": per_minute,
        "expiresAtMs": expires_at_ms,
        "maxFile": max_file,
        "maxBytes": max_bytes,
        "memberOnly": member_only,
        "rotateEveryDays": rotation.every_days,
        "endsIfNotRotated": rotation.ends,
    })
}
