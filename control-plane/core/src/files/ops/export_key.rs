//! Export of the key of a version with server-side encryption.

use serde_json::json;
use wcdn_crypto::content::ContentKey;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::audit::model::{AuditCategory, AuditDraft};

use super::find;
use crate::{
    auth::{Caller, Operation},
    records::Records,
    refusal::Refusal,
};

/// Returns a version's age identity, after its audit entry is committed.
///
/// # Errors
/// The version does not exist or is not encrypted, or the master key is unavailable.
pub async fn export_key(
    records: &Records,
    caller: &Caller,
    request: admin::ExportFileKeyRequest,
) -> Result<admin::ExportFileKeyResponse, Refusal> {
    let (store, file) = (&records.store, find(records, caller, &request.file).await?);
    let version = match request.version {
        0 => file.current,
        number => {
            let list = store.list_file_versions(&file.id, number.saturating_add(1), 1);
            let found = store.in_time(list).await?.pop();
            found.filter(|it| it.number == number).ok_or(Refusal::NoVersion { number })?
        }
    };
    let number = version.number;
    if !version.has_server_side_encryption() {
        let problem = format!("{number} of this file is not encrypted, so it has no key to export");
        return Err(Refusal::invalid("version", problem));
    }
    let key = match &version.encryption {
        Some(encryption) => records.master_key.unwrap_key(&encryption.key)?,
        // An empty version has nothing to decrypt, but must not stop a script that exports every key.
        None => ContentKey::random(),
    };
    let action = const { Operation::ExportFileKey.audit_action() };
    let draft = AuditDraft {
        target: file.id.to_string(),
        detail: json!({"vault": file.vault.as_str(), "name": file.name.as_str(), "version": number}),
        ..AuditDraft::new_successful(AuditCategory::Operation, action, caller.author())
    };
    store.commit_audit(&[draft]).await?;
    Ok(admin::ExportFileKeyResponse {
        identity: key.expose_identity(),
        version: number,
        content_id: version.stored.content.map(|id| id.to_string()).unwrap_or_default(),
    })
}
