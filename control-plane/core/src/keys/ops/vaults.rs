//! The vaults that a key is restricted to. They are stored by ID, because names can be reused, and shown by name.

use std::collections::{BTreeSet, HashMap};

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{keys::model::Settings, vaults::normalize_nfc};

use crate::{records::Records, refusal::Refusal};

/// Replaces each vault name in `settings` with the vault's ID. Entries in `existing` are kept, even if the
/// vault was deleted.
///
/// # Errors
/// A vault does not exist.
pub(super) async fn resolve_ids(
    records: &Records,
    settings: Settings,
    existing: &[String],
) -> Result<Settings, Refusal> {
    // A name may be in either Unicode normalization form.
    let candidates = settings.vaults.iter().flat_map(|text| [text.clone(), normalize_nfc(text)]);
    let candidates: Vec<String> = candidates.collect();
    let found = records.store.in_time(records.store.vaults_by_id_or_name(&candidates)).await?;
    let id = |text: &String| {
        let name_matches = |name: &String| normalize_nfc(name) == normalize_nfc(text);
        let vault = found.iter().find(|(id, name)| id == text || name_matches(name));
        match vault {
            _ if existing.contains(text) => Ok(text.clone()),
            Some((id, _)) => Ok(id.clone()),
            None => {
                let problem = format!(
                    "has {text:?}, which is not a vault; list vaults with `wcdn vaults list`, or create one with \
                     `wcdn vaults create`"
                );
                Err(Refusal::invalid("vaults", problem))
            }
        }
    };
    let ids: BTreeSet<String> = settings.vaults.iter().map(id).collect::<Result<_, _>>()?;
    Ok(Settings { vaults: ids.into_iter().collect(), ..settings })
}

/// Replaces vault IDs in `keys` with current names. If the lookup fails the IDs stay, and they work equally well.
pub(super) async fn replace_vault_ids_with_names(records: &Records, keys: &mut [admin::ApiKey]) {
    let ids: BTreeSet<&String> = keys.iter().flat_map(|key| &key.vault_names).collect();
    let ids: Vec<String> = ids.into_iter().cloned().collect();
    let names: HashMap<String, String> =
        match records.store.in_time(records.store.vaults_by_id_or_name(&ids)).await {
            Ok(found) => found.into_iter().collect(),
            Err(error) => {
                tracing::warn!(
                    error = &error as &dyn std::error::Error,
                    "cannot look up vault names; listing API keys with vault IDs instead"
                );
                return;
            }
        };
    for vault in keys.iter_mut().flat_map(|key| &mut key.vault_names) {
        if let Some(name) = names.get(vault.as_str()) {
            vault.clone_from(name);
        }
    }
}
