//! The notices that commands print about server-side encryption.

use std::io;

use wcdn_proto::pb::admin::v1::Vault;

use crate::{
    failure::{EncryptionError, Failure},
    output::{Output, complain, print_warning},
    text::count,
};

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
            "versions that were already sent are not encrypted; {} will remain in plain text on Walrus until the storage expires; \
             run `wcdn files exposed` to list them",
            count(files, "file")
        ));
    }
    Ok(())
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
