//! Validation of the description that precedes an upload's bytes.

use wcdn_proto::pb::admin::v1 as admin;

use crate::{
    auth::Caller,
    calls::{parse, vaults},
    intake::UploadSpec,
    model::vault::Vault,
    records::Records,
    refusal::Refusal,
};

/// Validates the description and looks up the vault.
///
/// # Errors
/// A refusal that names the invalid field.
pub(crate) async fn read(
    records: &Records,
    caller: &Caller,
    said: admin::UploadHead,
) -> Result<UploadSpec, Refusal> {
    if said.vault.is_empty() {
        return Err(Refusal::invalid("vault", "is missing; specify a vault ID or name"));
    }
    let (name, tags) = (parse::file_name(&said.name)?, parse::tags(said.tags)?);
    let (metadata, epochs) = (parse::metadata(said.metadata)?, parse::epochs(said.epochs)?);
    Ok(UploadSpec {
        vault: vaults::find(records, caller, &said.vault).await?,
        name,
        tags,
        metadata,
        epochs,
        max_file: caller.key.settings.max_file,
        media_type: said.media_type,
        size: said.size,
        by: caller.author(),
        fence: None,
    })
}

/// Rejects a file that would exceed the quota even in an empty vault, before its bytes are sent.
///
/// # Errors
/// [`Refusal::VaultFull`].
pub(super) fn check_fits_quota(vault: &Vault, length: Option<u64>) -> Result<(), Refusal> {
    let most = vault.settings.max_bytes;
    match length {
        Some(length) if most > 0 && length > most => Err(Refusal::VaultFull { most }),
        _ => Ok(()),
    }
}
