//! Validation of the description that precedes an upload's bytes.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::vaults::model::Vault;

use crate::{
    auth::Caller, ops::parse, records::Records, refusal::Refusal, uploads::UploadSpec, vaults::ops,
};

/// Validates the description and looks up the vault.
///
/// # Errors
/// A refusal that names the invalid field.
pub async fn parse_upload_spec(
    records: &Records,
    caller: &Caller,
    head: admin::UploadHead,
) -> Result<UploadSpec, Refusal> {
    if head.vault.is_empty() {
        return Err(Refusal::invalid("vault", "is missing; specify a vault ID or name"));
    }
    let (name, tags) = (parse::file_name(&head.name)?, parse::tags(head.tags)?);
    let (metadata, epochs) = (parse::metadata(head.metadata)?, parse::epochs(head.epochs)?);
    Ok(UploadSpec {
        vault: ops::find(records, caller, &head.vault).await?,
        name,
        tags,
        metadata,
        epochs,
        max_file: caller.key.settings.max_file,
        media_type: head.media_type,
        size: head.size,
        author: caller.author(),
        fence: None,
    })
}

/// Rejects a file that would exceed the quota even in an empty vault, before its bytes are sent.
///
/// # Errors
/// [`Refusal::VaultFull`].
pub(super) fn check_fits_quota(vault: &Vault, length: Option<u64>) -> Result<(), Refusal> {
    let max_bytes = vault.settings.max_bytes;
    match length {
        Some(length) if max_bytes > 0 && length > max_bytes => {
            Err(Refusal::VaultFull { most: max_bytes })
        }
        _ => Ok(()),
    }
}
