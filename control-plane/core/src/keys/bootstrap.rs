//! Bootstrap API keys: those from the configuration, or one generated at first start.

use wcdn_proto::Scopes;
use wcdn_store::{
    Store, StoreError,
    audit::author::Author,
    keys::{api_key::ApiKey, model::KeyChange},
    log::model::{Action, Request},
    now_ms,
    revision::RevisionPrecondition,
};

use crate::{log::Log, secrets::Secrets};

/// Name of the key generated at first start, and name prefix of configured keys.
const FIRST_KEY_NAME: &str = "first";
const FIXED_KEY_PREFIX: &str = "fixed";

/// Author recorded for configured keys.
const CONFIGURED_KEY_AUTHOR: &str = "configuration";

/// Ensures that an API key exists. Returns the key if this call generated it.
#[wcdn_boxed::boxed]
pub async fn ensure_api_key_exists(
    store: &Store,
    secrets: &Secrets,
) -> Result<Option<ApiKey>, StoreError> {
    if let Some(keys) = &secrets.fixed_keys {
        let pepper = store.pepper().await?;
        for key in keys {
            match store.presented(&pepper.hash(key.expose())).await? {
                None => {
                    let name = format!("{FIXED_KEY_PREFIX}-{}", key.id());
                    let author = Author::internal(CONFIGURED_KEY_AUTHOR);
                    store.add_key(&name, key, Scopes::ALL, &author).await?;
                }
                Some(stored) if stored.key.revoked_at_ms > 0 || stored.until_ms.is_some() => {
                    tracing::warn!(
                        key = stored.key.name,
                        "an API key in keys.fixed_key_file was revoked or rotated and is not restored; put a \
                         new key in the file"
                    );
                }
                Some(_) => {}
            }
        }
        return Ok(None);
    }
    if store.has_keys().await? {
        return Ok(None);
    }
    let key = ApiKey::generate();
    // Another control plane may have just created and printed the first key.
    Ok(store
        .add_key(FIRST_KEY_NAME, &key, Scopes::ALL, &Author::internal("first start"))
        .await?
        .then_some(key))
}

/// Revokes keys that were removed from `keys.fixed_key_file`. An operator who writes a new key there means to replace
/// the old one, which may have leaked.
#[wcdn_boxed::boxed]
pub async fn revoke_removed_fixed_keys(
    store: &Store,
    log: &Log,
    keys: Option<&[ApiKey]>,
) -> Result<(), StoreError> {
    let mut configured_keys = store.keys_made_by(CONFIGURED_KEY_AUTHOR).await?;
    configured_keys.retain(|key| !key.has_ended(now_ms()));
    let Some(keys) = keys else {
        for key in configured_keys {
            tracing::warn!(
                key = key.name,
                "keys.fixed_key_file is no longer set, but an API key created from it is still valid"
            );
        }
        return Ok(());
    };
    let pepper = store.pepper().await?;
    let (mut present_ids, mut newest_created_at_ms) = (Vec::new(), 0);
    for key in keys {
        let Some(stored) = store.presented(&pepper.hash(key.expose())).await? else {
            continue;
        };
        if stored.key.revoked_at_ms == 0 && stored.until_ms.is_none() {
            newest_created_at_ms = newest_created_at_ms.max(stored.key.created_at_ms);
        }
        present_ids.push(stored.key.id.clone());
    }
    for key in configured_keys.into_iter().filter(|key| !present_ids.contains(&key.id)) {
        // An outdated file on a control plane that was not updated must not revoke newer keys.
        if key.created_at_ms >= newest_created_at_ms {
            tracing::warn!(
                key = key.name,
                "API key is missing from keys.fixed_key_file but newer than the keys in it, so it stays \
                 valid; revoke it if you meant to remove it"
            );
            continue;
        }
        let reason = "removed from keys.fixed_key_file".to_owned();
        let change = KeyChange::Revoke { id: key.id, replaces: RevisionPrecondition::Any, reason };
        let author = Author::internal(CONFIGURED_KEY_AUTHOR);
        match log.append(Request { action: Action::Key(change), by: author, token: None }).await {
            Ok(_) => tracing::info!(
                key = key.name,
                "revoked an API key that was removed from keys.fixed_key_file"
            ),
            Err(error) => tracing::error!(
                key = key.name,
                error = &error as &dyn std::error::Error,
                "cannot revoke an API key that was removed from keys.fixed_key_file; it is still valid, so \
                 revoke it manually"
            ),
        }
    }
    Ok(())
}
