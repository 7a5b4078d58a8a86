//! The rules for a new version that all upload APIs share.

use serde_json::json;
use wcdn_proto::pb::admin::v1::VersionState;

use crate::{
    audit::model::{AuditAction, AuditCategory, AuditDraft},
    files::{
        FileRefused, media_type,
        model::{FileId, NewVersion},
    },
    imports::model::LinkedContent,
    publishing::blob_key::{BlobKey, is_placeholder},
    vaults::model::Vault,
};

/// Returns whether the row `current` has the bytes of `new`. A row without a real blob ID counts only while the vault uses quilts.
pub(crate) fn is_same_content(current: BlobKey, vault: &Vault, new: &NewVersion) -> bool {
    let uses_quilts = vault.settings.batches && vault.settings.backend.is_empty();
    current.blob() == new.blob.id
        || uses_quilts && is_placeholder(&current.blob(), &new.blob.digest)
}

/// Checks that a vault that holds `bytes` can grow by `added_bytes`.
pub(crate) fn check_vault_quota(
    vault: &Vault,
    bytes: u64,
    added_bytes: u64,
) -> Result<(), FileRefused> {
    let max_bytes = vault.settings.max_bytes;
    if max_bytes > 0 && added_bytes > 0 && bytes.saturating_add(added_bytes) > max_bytes {
        return Err(FileRefused::VaultQuotaExceeded { max_bytes });
    }
    Ok(())
}

/// Returns the type that a quilt or Tusky stores with the bytes, where no file name completes it.
pub(crate) fn blob_media_type(vault: &Vault, new: &NewVersion) -> String {
    if new.encryption.is_some() {
        return "application/octet-stream".to_owned();
    }
    let name = new.name.as_str().as_bytes();
    media_type::served_type(&new.media_type, name, vault.settings.is_encrypted)
}

/// Returns whether adding a version in this state changes the name's target at once. Until the version is certified, the name
/// resolves to the latest earlier one, which may have been rolled back.
pub(crate) fn new_version_moves_name(state: VersionState, was_latest: bool) -> bool {
    state == VersionState::Certified || !was_latest
}

/// Builds the audit entry for an upload, or for an import of `link`.
pub(crate) fn audit_draft(
    vault: &Vault,
    file: &FileId,
    version: u32,
    new: &NewVersion,
    link: Option<&LinkedContent>,
) -> AuditDraft {
    let (action, blob) = match link {
        Some(link) => (AuditAction::FILE_IMPORT, Some(link.content.to_string())),
        None if is_placeholder(&new.blob.id, &new.blob.digest) => (AuditAction::FILE_UPLOAD, None),
        None => (AuditAction::FILE_UPLOAD, Some(new.blob.id.to_string())),
    };
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, new.author.clone());
    let detail = json!({
        "vault": vault.name,
        "name": new.name.as_str(),
        "version": version,
        "blob": blob,
        "bytes": new.size(),
    });
    AuditDraft { target: file.to_string(), detail, ..draft }
}
