//! A vault's keys as the control plane stores them: public keys, and sealed copies of the private keys.

use wcdn_proto::pb::admin::v1::{ListVaultSecretsRequest, ListVaultSecretsResponse, VaultSecret};

use super::{Identity, PrivateKey, PublicKey, Recipients};
use crate::{
    client::{Admin, Client},
    failure::{EncryptionError, Failure},
};

const CALL_LABEL: &str = "the vault's encryption keys";

/// A vault key that the user has decrypted, with its number.
#[derive(Debug, Clone)]
pub(crate) struct VaultKey {
    pub(crate) number: u32,
    pub(crate) key: PrivateKey,
}

/// Lists a vault's keys, with the copies sealed to `sealed_to`.
pub(crate) async fn fetch_vault_secrets(
    client: &mut Client,
    vault: &str,
    sealed_to: Option<&PublicKey>,
) -> Result<ListVaultSecretsResponse, Failure> {
    let recipient = sealed_to.map(|key| key.as_str().to_owned()).unwrap_or_default();
    let req = ListVaultSecretsRequest { vault: vault.to_owned(), recipient };
    let rpc = async |admin: &mut Admin, request| admin.members.list_vault_secrets(request).await;
    client.call(CALL_LABEL, req, rpc).await
}

/// Returns the public keys to encrypt uploads to; `None` if the vault is not encrypted.
pub(crate) async fn fetch_recipients(
    client: &mut Client,
    vault: &str,
) -> Result<Option<Recipients>, Failure> {
    let response = fetch_vault_secrets(client, vault, None).await?;
    match response.secrets.first() {
        _ if !response.encrypted => Ok(None),
        Some(latest) => {
            let unusable = |_| EncryptionError::InvalidVaultKey { vault: vault.to_owned() };
            let recovery = latest.recovery.parse().map_err(unusable)?;
            Ok(Some(Recipients { vault: latest.recipient.parse().map_err(unusable)?, recovery }))
        }
        None => Err(EncryptionError::NoKeys { vault: vault.to_owned() }.into()),
    }
}

/// Decrypts a vault's keys with the user's identity. Returns `None` for an unencrypted vault, without loading an
/// identity.
///
/// # Errors
/// [`EncryptionError::Locked`] if no key is sealed to this user.
pub(crate) async fn unlock_with_identity(
    client: &mut Client,
    vault: &str,
) -> Result<Option<Vec<VaultKey>>, Failure> {
    match fetch_vault_secrets(client, vault, None).await?.encrypted {
        true => unlock_with_key(client, vault, &Identity::load_or_create()?.key).await,
        false => Ok(None),
    }
}

/// Decrypts the vault keys that are sealed to `private_key`, newest first. Returns `None` for an unencrypted vault.
///
/// # Errors
/// [`EncryptionError::Locked`] if `private_key` decrypts none of them.
pub(crate) async fn unlock_with_key(
    client: &mut Client,
    vault: &str,
    private_key: &PrivateKey,
) -> Result<Option<Vec<VaultKey>>, Failure> {
    let public = private_key.to_public_key();
    let response = fetch_vault_secrets(client, vault, Some(&public)).await?;
    if !response.encrypted {
        return Ok(None);
    }
    let open = |secret: &VaultSecret| {
        let key = private_key.unseal(&secret.sealed)?;
        (key.to_public_key().as_str() == secret.recipient)
            .then_some(VaultKey { number: secret.number, key })
    };
    let opened: Vec<VaultKey> = response.secrets.iter().filter_map(open).collect();
    let (vault, recipient) = (vault.to_owned(), public.to_string());
    match (response.secrets.is_empty(), opened.is_empty()) {
        (true, _) => Err(EncryptionError::NoKeys { vault }.into()),
        (false, true) => Err(EncryptionError::Locked { vault, recipient }.into()),
        (false, false) => Ok(Some(opened)),
    }
}
