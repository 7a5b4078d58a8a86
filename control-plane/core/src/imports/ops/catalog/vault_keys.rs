//! Import of the keys of an end-to-end encrypted vault. The private keys stay sealed to its recovery code.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{catalog::record::VaultRecord, members::model::Role, vaults::model::Vault};

use crate::{auth::Caller, members::ops::add_secret, records::Records, refusal::Refusal};

/// Adds the keys that the vault lacks. Its existing keys must be those of the exported vault.
pub(super) async fn import(
    records: &Records,
    caller: &Caller,
    source: &VaultRecord,
    vault: &Vault,
    dry_run: bool,
) -> Result<(), Refusal> {
    let store = &records.store;
    // The latest key decides who can read future uploads.
    if !caller.is_owner(store, vault).await? {
        return Err(Refusal::RoleMissing { vault: vault.name.clone(), role: Role::Owner.as_str() });
    }
    let existing = store.in_time(store.secrets_for_recipient(&vault.id, "")).await?.all;
    if existing
        .iter()
        .rev()
        .zip(&source.secrets)
        .any(|((own, _), exported)| own.recipient != exported.recipient)
    {
        let problem = "has other encryption keys than the exported vault; import into a new vault";
        return Err(Refusal::invalid("vault", problem));
    }
    if dry_run {
        return Ok(());
    }
    for (secret, after) in source.secrets.iter().zip(0_u32..).skip(existing.len()) {
        let copies = source
            .sealed_copies
            .iter()
            .filter(|copy| copy.number == secret.number && copy.recipient == secret.recovery)
            .map(|copy| admin::SealedCopy {
                number: after + 1,
                recipient: copy.recipient.clone(),
                sealed: copy.sealed.0.clone().into(),
            })
            .collect();
        let request = admin::AddVaultSecretRequest {
            vault: vault.id.to_string(),
            after,
            recipient: secret.recipient.clone(),
            recovery: secret.recovery.clone(),
            copies,
        };
        add_secret(records, caller, request).await?;
    }
    Ok(())
}
