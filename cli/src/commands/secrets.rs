//! Creates, shares, rotates and recovers the keys of encrypted vaults.

mod recovery;

use std::{collections::BTreeSet, path::Path};

use serde::Serialize;
use wcdn_proto::pb::admin::v1::{
    AddVaultSecretRequest, CreateVaultRequest, GetCallerRequest, ListMembersRequest, Member,
    MemberRole, SealVaultSecretsRequest, SealedCopy, SetMemberRequest, Vault,
};

use crate::{
    client::{Admin, Client},
    encryption::{
        Identity, PrivateKey, PublicKey, VaultKey, fetch_vault_secrets, unlock_with_identity,
        unlock_with_key,
    },
    failure::{EncryptionError, Failure},
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    text::count,
};

const VAULT_KEYS_LABEL: &str = "the vault's encryption keys";
const VAULT_LABEL: &str = "the vault";
pub(super) const MEMBERS_LABEL: &str = "the vault's members";

/// The holders of a vault's new keys after a rotation, as JSON.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct RotatedKeysJson<'a> {
    vault: &'a str,
    recovery: &'a str,
    sealed_to: Vec<KeyHolderJson<'a>>,
}

#[derive(Debug, Serialize)]
struct KeyHolderJson<'a> {
    key: &'a str,
    recipient: &'a str,
}

/// Creates an encrypted vault. The recovery code is handed over first, so that no vault exists without it.
pub(super) async fn create_encrypted_vault(
    client: &mut Client,
    request: CreateVaultRequest,
    recovery_file: Option<&Path>,
) -> Result<Vault, Failure> {
    let (identity, recovery) = (Identity::load_or_create()?, PrivateKey::generate());
    recovery::save_or_show_recovery_code(&recovery, recovery_file)?;
    let request = CreateVaultRequest { encrypted: true, ..request };
    let rpc = async |admin: &mut Admin, request| admin.vaults.create_vault(request).await;
    let response = client.call(VAULT_LABEL, request, rpc).await?;
    print_warning(&response.warning);
    let vault = client.present(VAULT_LABEL, response.vault, "no vault")?;
    register_identity(client, &vault.id, &identity).await?;
    let recipients = BTreeSet::from([identity.to_public_key()]);
    add_key_pair(client, &vault.id, 0, &recovery.to_public_key(), recipients).await?;
    Ok(vault)
}

/// Creates new vault keys, sealed to the current members. The member list comes from the control plane, so it is
/// printed for review.
pub(super) async fn rotate_vault_keys(
    client: &mut Client,
    output: &Output,
    vault: &str,
    recovery_file: Option<&Path>,
) -> Result<CommandOutcome, Failure> {
    let identity = Identity::load_or_create()?;
    let response = fetch_vault_secrets(client, vault, None).await?;
    if !response.encrypted {
        return Err(EncryptionError::NotEncrypted { vault: vault.to_owned() }.into());
    }
    let (previous_number, recovery) = match response.secrets.first() {
        Some(latest) => {
            let unusable = |_| EncryptionError::InvalidVaultKey { vault: vault.to_owned() };
            (latest.number, latest.recovery.parse().map_err(unusable)?)
        }
        // Vault creation was interrupted before the first key was added.
        None => {
            let new = PrivateKey::generate();
            recovery::save_or_show_recovery_code(&new, recovery_file)?;
            (0, new.to_public_key())
        }
    };
    let members = register_identity(client, vault, &identity).await?;
    let mut recipients: BTreeSet<PublicKey> =
        members.iter().filter_map(|member| member.recipient.parse().ok()).collect();
    recipients.insert(identity.to_public_key());
    add_key_pair(client, vault, previous_number, &recovery, recipients).await?;
    let (with_key, without_key): (Vec<&Member>, Vec<&Member>) =
        members.iter().partition(|member| !member.recipient.is_empty());
    let without_key: Vec<&str> =
        without_key.into_iter().map(|member| member.key.as_str()).collect();
    if !without_key.is_empty() {
        let without_key = without_key.join(", ");
        complain(&format!(
            "these members have no public key and cannot decrypt new uploads: {without_key}"
        ));
    }
    if output.is_json() {
        let holders = with_key
            .into_iter()
            .map(|member| KeyHolderJson { key: &member.key, recipient: &member.recipient });
        let (recovery, sealed_to) = (recovery.as_str(), holders.collect());
        output.document(&RotatedKeysJson { vault, recovery, sealed_to })?;
        return Ok(CommandOutcome::Done);
    }
    let sealed = count(with_key.len() as u64, "member");
    output.remark(&format!(
        "rotated the encryption keys of vault {vault:?} and shared them with {sealed}:"
    ))?;
    for Member { key, recipient, .. } in with_key {
        output.remark(&format!("{recipient}  {key}"))?;
    }
    output.remark(&format!("{recovery}  (recovery code)"))?;
    Ok(CommandOutcome::Done)
}

/// Restores the user's access to a vault's keys from its recovery code.
pub(super) async fn recover_vault_keys(
    client: &mut Client,
    output: &Output,
    vault: &str,
) -> Result<CommandOutcome, Failure> {
    let (identity, code) = (Identity::load_or_create()?, recovery::read_code()?);
    let keys = match unlock_with_key(client, vault, &code).await {
        Err(Failure::Secrecy(EncryptionError::Locked { vault, .. })) => {
            return Err(EncryptionError::RecoveryCodeMismatch { vault }.into());
        }
        keys => keys?.ok_or_else(|| EncryptionError::NotEncrypted { vault: vault.to_owned() })?,
    };
    match register_identity(client, vault, &identity).await {
        // A non-owner is already a member, with the public key that an owner or an invitation registered.
        Err(failure) if failure.is_forbidden() => {}
        registered => drop(registered?),
    }
    match upload_sealed_keys(client, vault, &keys, &identity.to_public_key()).await {
        Err(failure) if failure.is_forbidden() => {
            let (vault, recipient) = (vault.to_owned(), identity.to_public_key().to_string());
            return Err(EncryptionError::UnregisteredIdentity { vault, recipient }.into());
        }
        sealed => sealed?,
    }
    output
        .remark(&format!("recovered vault {vault:?}; your identity can decrypt its files again"))?;
    Ok(CommandOutcome::Done)
}

/// Seals a vault's keys to another recipient. Returns `false` if the vault is not encrypted.
pub(super) async fn share_vault_keys(
    client: &mut Client,
    vault: &str,
    recipient: &PublicKey,
) -> Result<bool, Failure> {
    let Some(keys) = unlock_with_identity(client, vault).await? else { return Ok(false) };
    upload_sealed_keys(client, vault, &keys, recipient).await?;
    Ok(true)
}

/// Seals `keys` to a recipient and uploads the sealed copies.
pub(super) async fn upload_sealed_keys(
    client: &mut Client,
    vault: &str,
    keys: &[VaultKey],
    recipient: &PublicKey,
) -> Result<(), Failure> {
    let copy =
        |VaultKey { number, key }: &VaultKey| seal_key_for_recipient(*number, key, recipient);
    let copies = keys.iter().map(copy).collect();
    let req = SealVaultSecretsRequest { vault: vault.to_owned(), copies };
    let rpc = async |admin: &mut Admin, request| admin.members.seal_vault_secrets(request).await;
    client.call(VAULT_KEYS_LABEL, req, rpc).await.map(drop)
}

/// Lists a vault's members.
pub(super) async fn fetch_members(
    client: &mut Client,
    vault: &str,
) -> Result<Vec<Member>, Failure> {
    let req = ListMembersRequest { vault: vault.to_owned() };
    let rpc = async |admin: &mut Admin, request| admin.members.list_members(request).await;
    Ok(client.call(MEMBERS_LABEL, req, rpc).await?.members)
}

/// Registers the user's public key as a member, so that future keys are sealed to it. Returns the updated members.
pub(super) async fn register_identity(
    client: &mut Client,
    vault: &str,
    identity: &Identity,
) -> Result<Vec<Member>, Failure> {
    let mut members = fetch_members(client, vault).await?;
    let recipient = identity.to_public_key().to_string();
    if members.iter().any(|member| member.recipient == recipient) {
        return Ok(members);
    }
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let response = client.call("the API key", GetCallerRequest {}, rpc).await?;
    let key = client.present("the API key", response.key, "no key")?;
    let (role, until_ms) = match members.iter().find(|member| member.key_id == key.id) {
        Some(existing) => (existing.role, existing.until_ms),
        // No expiry of its own: membership lasts as long as the API key, whose expiry can change.
        None => (MemberRole::Owner.into(), 0),
    };
    let vault = vault.to_owned();
    let req = SetMemberRequest { vault, key: key.id, role, until_ms, recipient };
    let rpc = async |admin: &mut Admin, request| admin.members.set_member(request).await;
    let response = client.call(MEMBERS_LABEL, req, rpc).await?;
    let own_member = client.present(MEMBERS_LABEL, response.member, "no member")?;
    // Replace the old entry: its public key may be compromised.
    members.retain(|member| member.key_id != own_member.key_id);
    members.push(own_member);
    Ok(members)
}

/// Adds a new vault key pair, sealed to `recipients` and to the recovery key.
async fn add_key_pair(
    client: &mut Client,
    vault: &str,
    previous_number: u32,
    recovery: &PublicKey,
    mut recipients: BTreeSet<PublicKey>,
) -> Result<(), Failure> {
    let pair = PrivateKey::generate();
    recipients.insert(recovery.clone());
    let req = AddVaultSecretRequest {
        vault: vault.to_owned(),
        after: previous_number,
        recipient: pair.to_public_key().to_string(),
        recovery: recovery.to_string(),
        copies: recipients
            .iter()
            .map(|recipients| seal_key_for_recipient(previous_number + 1, &pair, recipients))
            .collect(),
    };
    let rpc = async |admin: &mut Admin, request| admin.members.add_vault_secret(request).await;
    client.call(VAULT_KEYS_LABEL, req, rpc).await.map(drop)
}

fn seal_key_for_recipient(number: u32, key: &PrivateKey, recipient: &PublicKey) -> SealedCopy {
    SealedCopy { number, recipient: recipient.to_string(), sealed: recipient.seal(key).into() }
}
