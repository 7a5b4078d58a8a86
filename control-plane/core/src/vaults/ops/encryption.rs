//! The rules for a vault's server-side encryption setting.

use wcdn_store::vaults::model::{Vault, VaultSettings};

use crate::{records::Records, refusal::Refusal};

const FIELD: &str = "server_side_encryption";

/// Checks that the vault has no end-to-end encryption, and that the master key is usable.
pub(super) fn check_can_enable(records: &Records, settings: &VaultSettings) -> Result<(), Refusal> {
    if settings.is_encrypted {
        let problem = "cannot be combined with end-to-end encryption; choose one for each vault";
        return Err(Refusal::invalid(FIELD, problem));
    }
    records.master_key.check()
}

/// Checks the value in an update. Repeating the current value is always allowed.
pub(super) fn check_update(
    records: &Records,
    current: &VaultSettings,
    requested: Option<bool>,
) -> Result<(), Refusal> {
    match (current.server_side_encryption, requested) {
        (false, Some(true)) => check_can_enable(records, current),
        (true, Some(false)) => Err(Refusal::invalid(
            FIELD,
            "cannot be turned off; to store files in plain text, upload them to another vault",
        )),
        _ => Ok(()),
    }
}

/// Counts the files that have an unencrypted version. Returns `None` for a vault without server-side encryption.
pub(super) async fn count_plain_text_files(
    records: &Records,
    vault: &Vault,
) -> Result<Option<u64>, Refusal> {
    if !vault.settings.server_side_encryption {
        return Ok(None);
    }
    let store = &records.store;
    let count = store.in_time(store.count_plain_text_files(&vault.id));
    Ok(Some(store.in_turn(vault.owner_key(), count).await?))
}
