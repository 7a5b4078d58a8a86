//! `wcdn files export-key`, and the notices that other commands print about server-side encryption.

use std::io;

use wcdn_json::file_keys::FileKey;
use wcdn_proto::{
    ContentId,
    pb::admin::v1::{ExportFileKeyRequest, Vault, VaultAccess},
};

use crate::{
    client::{Admin, Client},
    failure::{EncryptionError, Failure},
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    text::{count, plain, quoted},
};

/// Prints a version's key as an age identity file.
pub(super) async fn export_key(
    client: &mut Client,
    output: &Output,
    file: String,
    version: Option<u32>,
) -> Result<CommandOutcome, Failure> {
    let request = ExportFileKeyRequest { file: file.clone(), version: version.unwrap_or(0) };
    let rpc = async |admin: &mut Admin, request| admin.files.export_file_key(request).await;
    let key = FileKey::from(client.call("the file's key", request, rpc).await?);
    if output.is_json() {
        output.document(&key)?;
        return Ok(CommandOutcome::Done);
    }
    output.remark(&format!("# file: {file}, version {}", key.version))?;
    if let Some(id) = &key.content {
        output.remark(&format!("# blob ID: {id}"))?;
        let is_patch = matches!(id.parse::<ContentId>(), Ok(ContentId::Patch(_)));
        let route = if is_patch { "by-quilt-patch-id/" } else { "" };
        output.remark(&format!("# aggregator path: /v1/blobs/{route}{id}"))?;
    } else {
        output.remark("# no aggregator path: the version is not on Walrus yet, or is split")?;
        output.remark("# `wcdn files show` prints its state and its parts")?;
    }
    output.line(&plain(&key.identity))?;
    Ok(CommandOutcome::Done)
}

/// Confirms that a vault has the setting, and warns about files that it does not protect.
///
/// # Errors
/// An older control plane has ignored the setting.
pub(super) fn confirm_enabled(vault: &Vault) -> Result<(), Failure> {
    if !vault.server_side_encryption {
        return Err(EncryptionError::ServerSideUnsupported { vault: vault.name.clone() }.into());
    }
    if let Some(files @ 1..) = vault.plain_text_files {
        print_warning(&format!(
            "versions that were already sent are not encrypted; {} will remain in plain text on Walrus until the storage expires",
            count(files, "file")
        ));
    }
    warn_if_public(vault);
    Ok(())
}

/// Warns if edges decrypt a vault's files for every viewer.
pub(super) fn warn_if_public(vault: &Vault) {
    if vault.server_side_encryption && vault.access() == VaultAccess::Public {
        let name = quoted(&vault.name);
        print_warning(&format!(
            "vault {name} is public, so edges decrypt its files for anyone who requests them by name; to prevent \
             that, run `wcdn vaults update {name} --access private`"
        ));
    }
}

/// Explains what the permanent deletion of encrypted files leaves behind.
pub(super) fn print_deletion_notice() {
    complain("the key of each deleted encrypted version is destroyed, unless a copy still uses it");
    complain(
        "the ciphertext and its size stay on Walrus; wrapped keys stay in database backups until those expire or \
         their master key is destroyed; exported keys still work",
    );
}

/// Explains what the deletion of unencrypted files leaves behind.
pub(super) fn print_unencrypted_notice(output: &Output) -> io::Result<()> {
    if output.is_json() {
        return Ok(());
    }
    output.remark("unencrypted content stays readable on Walrus until its storage expires")
}
