//! Keys of encrypted vaults. Private keys are sent and returned sealed; the control plane cannot decrypt them.

use wcdn_proto::{Scope, pb::admin::v1 as admin};
use wcdn_store::{
    members::model::{Role, SealedPrivateKey, VaultSecret, is_sealed},
    now_ms,
    vaults::model::Vault,
};

use crate::{auth::Caller, records::Records, refusal::Refusal, vaults::ops::find};

/// Maximum sealed copies per request: enough for every member and the recovery key, or for all secrets of a few
/// members.
const MAX_COPIES: usize = 2_000;

/// Maximum size of a sealed copy, in bytes.
const MAX_SEALED_BYTES: usize = 4 << 10;

/// Length of an age X25519 public key, in characters.
const AGE_PUBLIC_KEY_CHARS: usize = 62;

pub async fn list_secrets(
    records: &Records,
    caller: &Caller,
    request: admin::ListVaultSecretsRequest,
) -> Result<admin::ListVaultSecretsResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let encrypted = vault.settings.is_encrypted;
    let server_side_encryption = vault.settings.server_side_encryption;
    let recipient = recipient_or_none(request.recipient)?;
    let query = records.store.secrets_for_recipient(&vault.id, &recipient);
    let mut found = records.store.in_time(query).await?;
    if caller.needs(Scope::FilesRead).is_err() {
        // An upload-only key may be embedded in a web page, so return only what it needs to encrypt.
        let latest =
            found.all.into_iter().take(1).map(|(secret, _)| secret.to_wire_for_uploaders());
        let secrets = latest.collect();
        return Ok(admin::ListVaultSecretsResponse { secrets, encrypted, server_side_encryption });
    }
    // Only the first secret in the list reports its recipients.
    let mut sealed_to = Some(std::mem::take(&mut found.sealed_to));
    let to_wire = |(secret, sealed): (VaultSecret, Option<Vec<u8>>)| {
        secret.to_wire(sealed_to.take().unwrap_or_default(), sealed.unwrap_or_default())
    };
    let secrets = found.all.into_iter().map(to_wire).collect();
    Ok(admin::ListVaultSecretsResponse { secrets, encrypted, server_side_encryption })
}

pub async fn add_secret(
    records: &Records,
    caller: &Caller,
    request: admin::AddVaultSecretRequest,
) -> Result<admin::AddVaultSecretResponse, Refusal> {
    let vault = find_encrypted_vault(records, caller, &request.vault).await?;
    let secret = VaultSecret {
        number: request.after.saturating_add(1),
        recipient: parse_recipient("recipient", request.recipient)?,
        recovery: parse_recipient("recovery", request.recovery)?,
        created_at_ms: now_ms(),
        created_by: caller.key.name.clone(),
    };
    let copies = parse_sealed_copies(request.copies)?;
    let copies: Vec<SealedPrivateKey> =
        copies.into_iter().map(|copy| SealedPrivateKey { number: secret.number, ..copy }).collect();
    // Without a recovery copy, losing a private key would lose every file.
    if !copies.iter().any(|copy| copy.recipient == secret.recovery) {
        return Err(Refusal::invalid("copies", "must include a copy for the recovery key"));
    }
    let author = caller.author();
    records.store.add_secret(&vault.id, &secret, &copies, &author).await??;
    let sealed_to = copies.into_iter().map(|copy| copy.recipient).collect();
    Ok(admin::AddVaultSecretResponse { secret: Some(secret.to_wire(sealed_to, Vec::new())) })
}

pub async fn seal_secrets(
    records: &Records,
    caller: &Caller,
    request: admin::SealVaultSecretsRequest,
) -> Result<admin::SealVaultSecretsResponse, Refusal> {
    let vault = find_encrypted_vault(records, caller, &request.vault).await?;
    let copies = parse_sealed_copies(request.copies)?;
    let is_owner = caller.is_owner(&records.store, &vault).await?;
    // Replacing needs an owner: the old copy may be the only way to decrypt the vault, and the new one may be invalid.
    let may_replace = is_owner && caller.needs(Scope::FilesWrite).is_ok();
    if !may_replace {
        let membership = caller.membership(&records.store, &vault).await?;
        let own_recipient = membership.map(|membership| membership.recipient).unwrap_or_default();
        if copies.iter().any(|copy| copy.recipient != own_recipient) {
            if is_owner {
                caller.needs(Scope::FilesWrite)?;
            }
            let role = Role::Owner.as_str();
            return Err(Refusal::RoleMissing { vault: vault.name, role });
        }
    }
    let author = caller.author();
    records.store.seal_secrets(&vault.id, &copies, may_replace, &author).await??;
    Ok(admin::SealVaultSecretsResponse {})
}

async fn find_encrypted_vault(
    records: &Records,
    caller: &Caller,
    vault: &str,
) -> Result<Vault, Refusal> {
    let vault = find(records, caller, vault).await?;
    match vault.settings.is_encrypted {
        true => Ok(vault),
        false => Err(Refusal::invalid("vault", "is not encrypted, so it has no encryption keys")),
    }
}

/// Validates the format of an age public key.
fn parse_recipient(field: &str, text: String) -> Result<String, Refusal> {
    let is_key_char = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    if text.len() == AGE_PUBLIC_KEY_CHARS
        && text.starts_with("age1")
        && text.bytes().all(is_key_char)
    {
        return Ok(text);
    }
    // Do not echo the value: it may be a private key sent by mistake.
    let problem = "is not an age public key (62 letters and digits, starting with age1); `wcdn vaults identity` shows yours";
    Err(Refusal::invalid(field, problem))
}

/// Validates the optional public key of a member or invitation.
pub(super) fn recipient_or_none(text: String) -> Result<String, Refusal> {
    if text.is_empty() { Ok(text) } else { parse_recipient("recipient", text) }
}

fn parse_sealed_copies(
    requested: Vec<admin::SealedCopy>,
) -> Result<Vec<SealedPrivateKey>, Refusal> {
    if requested.is_empty() || requested.len() > MAX_COPIES {
        let problem = format!("has {} entries; expected 1 to {MAX_COPIES}", requested.len());
        return Err(Refusal::invalid("copies", problem));
    }
    let copy = |(n, copy): (usize, admin::SealedCopy)| {
        let sealed = copy.sealed;
        if sealed.len() > MAX_SEALED_BYTES || !is_sealed(&sealed) {
            let problem = format!("must be an age file of at most {MAX_SEALED_BYTES} bytes");
            return Err(Refusal::invalid(format!("copies[{n}]"), problem));
        }
        let recipient = parse_recipient(&format!("copies[{n}]"), copy.recipient)?;
        Ok(SealedPrivateKey { number: copy.number, recipient, sealed: sealed.into() })
    };
    requested.into_iter().enumerate().map(copy).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_private_key_in_the_place_of_a_public_one_is_refused_and_not_repeated() {
        let private = format!("AGE-SECRET-KEY-1{}", "Q".repeat(58));
        let Err(Refusal::Invalid { violations }) = parse_recipient("recipient", private) else {
            panic!("accepted")
        };
        assert!(!violations[0].problem.contains("QQQ"), "{violations:?}");
        assert!(parse_recipient("recipient", format!("age1{}", "q".repeat(58))).is_ok());
    }

    #[test]
    fn only_age_files_are_kept_as_copies() {
        let recipient = format!("age1{}", "q".repeat(58));
        let given = |sealed: &'static [u8]| {
            let (number, recipient) = (1, recipient.clone());
            parse_sealed_copies(vec![admin::SealedCopy {
                number,
                recipient,
                sealed: sealed.into(),
            }])
        };
        assert!(given(b"age-encryption.org/v1\n-> X25519 a\n").is_ok());
        assert!(given(b"AGE-SECRET-KEY-1QQQ").is_err());
        assert!(parse_sealed_copies(Vec::new()).is_err());
    }
}
