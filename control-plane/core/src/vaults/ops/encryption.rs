//! The rules for a vault's server-side encryption setting.

use wcdn_store::vaults::model::{Vault, VaultAccessPolicy, VaultSettings};

use crate::{records::Records, refusal::Refusal};

const FIELD: &str = "server_side_encryption";

pub(super) const STARTED_WARNING: &str = "server-side encryption is now on, because the vault is not public; \
    files that are already on Walrus stay in plain text until they expire, and `wcdn files exposed` lists them";

pub(super) const ENDED_WARNING: &str = "server-side encryption is now off, because the vault is public; \
    new files are stored on Walrus in plain text, which cannot be undone";

/// Checks that the vault has no end-to-end encryption, and that the master key is usable.
pub(super) fn check_can_enable(records: &Records, settings: &VaultSettings) -> Result<(), Refusal> {
    if settings.is_encrypted {
        let problem = "cannot be combined with end-to-end encryption; choose one for each vault";
        return Err(Refusal::invalid(FIELD, problem));
    }
    records.master_key.check()
}

/// Checks the `requested` value in an update that may also change `access`.
///
/// Encryption that only follows from the access mode is not checked, because restricting access must always succeed.
pub(super) fn check_update(
    records: &Records,
    current: &VaultSettings,
    requested: Option<bool>,
    access: Option<VaultAccessPolicy>,
) -> Result<(), Refusal> {
    let is_public = access.unwrap_or(current.access) == VaultAccessPolicy::Public;
    match (current.server_side_encryption, requested) {
        (false, Some(true)) => check_can_enable(records, current),
        // As at creation, `false` has no effect on a vault that is not public.
        (true, Some(false)) if is_public && !current.automatic_encryption => Err(Refusal::invalid(
            FIELD,
            "cannot be turned off; to store files in plain text, upload them to another vault",
        )),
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
