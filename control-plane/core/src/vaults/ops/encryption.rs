//! The rules for a vault's server-side encryption setting.

use wcdn_store::vaults::model::{Vault, VaultAccessPolicy, VaultSettings};

use crate::{records::Records, refusal::Refusal};

const FIELD: &str = "server_side_encryption";

pub(super) const ENABLED_BY_DEFAULT_WARNING: &str = "server-side encryption is now on, because this deployment encrypts \
    vaults that are not public; files that are already on Walrus stay in plain text";

/// Returns whether `uploads.encrypt_private` turns encryption on if this vault's access is restricted.
///
/// The master key is not checked, because restricting access must always succeed.
pub(super) fn follows_restriction(records: &Records, current: &VaultSettings) -> bool {
    records.master_key.encrypts_private_vaults()
        && current.access == VaultAccessPolicy::Public
        && !current.is_encrypted
        && !current.server_side_encryption
}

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
        // As at creation, the operator's setting overrides `false`. The client may never have requested encryption.
        (true, Some(false)) if !records.master_key.encrypts_private_vaults() => {
            Err(Refusal::invalid(
                FIELD,
                "cannot be turned off; to store files in plain text, upload them to another vault",
            ))
        }
        _ => Ok(()),
    }
}

/// Describes what happens to the unsent files of a vault that is about to get encryption, if it has any.
pub(super) async fn unsent_warning(
    records: &Records,
    vault: &Vault,
) -> Result<Option<String>, Refusal> {
    let store = &records.store;
    let count = store.in_time(store.count_unsent_plain_files(&vault.id));
    let (unsent, attempted) = store.in_turn(vault.owner_key(), count).await?;
    let mut warning = format!(
        "files that are not on Walrus yet: {unsent}; they are encrypted before they are sent, which changes their blob IDs"
    );
    if attempted > 0 {
        warning += &format!(
            "; a publisher may have received the plain text of {attempted} of them in an attempt that failed"
        );
    }
    Ok((unsent > 0).then_some(warning))
}

/// Counts the files whose plain text has been sent to Walrus. Returns `None` for a vault without server-side encryption.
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
