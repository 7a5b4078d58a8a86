//! The checks of an upload that depend on its vault.

use wcdn_proto::{ByteSize, pb::admin::v1::Vault};

use super::{
    PreparedUpload,
    inspect::UploadOrderAndWarnings,
    review::{Review, RiskKind},
};
use crate::{
    client::Client,
    commands::files::signed,
    encryption::{FileEncryptor, fetch_vault_secrets},
    failure::{Failure, UploadError},
    output::complain,
};

impl PreparedUpload {
    /// Applies `--require-encryption`. `vault` is `None` if the API key cannot read it.
    pub(super) async fn check_encryption(
        &self,
        client: &mut Client,
        is_end_to_end: bool,
        vault: Option<&Vault>,
    ) -> Result<(), Failure> {
        if !self.args.require_encryption || is_end_to_end {
            return Ok(());
        }
        let name = &self.args.vault;
        let is_encrypted = match vault {
            Some(vault) => vault.server_side_encryption,
            None => Box::pin(fetch_vault_secrets(client, name, None)).await?.server_side_encryption,
        };
        match is_encrypted {
            true => Ok(()),
            false => Err(UploadError::NotEncrypted { vault: name.clone() }.into()),
        }
    }

    /// Fails a dry run if a file exceeds the vault's whole quota. Only the upload can tell whether the free space is enough.
    pub(super) fn check_quota(
        &self,
        is_end_to_end: bool,
        vault: Option<&Vault>,
    ) -> Result<(), Failure> {
        let Some(vault) = vault.filter(|vault| vault.max_bytes > 0) else { return Ok(()) };
        let quota = ByteSize::new(vault.max_bytes);
        let files = &self.selection.files;
        let mut failed = 0;
        for file in files.values() {
            let size = if is_end_to_end {
                FileEncryptor::ciphertext_len(file.size())
            } else {
                file.size()
            };
            if size > vault.max_bytes {
                complain(&format!(
                    "{}: the file exceeds the vault's quota of {quota}; raise it with \
                     `wcdn vaults update`",
                    file.name
                ));
                failed += 1;
            }
        }
        match failed {
            0 => Ok(()),
            _ => Err(Failure::NotAll { failed, of: files.len(), what: "files would be rejected" }),
        }
    }

    /// Prints the ignored rules and the risks, and returns the risks. Files that stay private have none.
    pub(super) fn review(&self, is_end_to_end: bool, vault: Option<&Vault>) -> Review {
        let UploadOrderAndWarnings { risks, ignored_rules, .. } = &self.inspection;
        if is_end_to_end {
            return Review::default();
        }
        // Only websites have rules.
        for warning in ignored_rules.iter().filter(|_| vault.is_none_or(|vault| vault.site)) {
            complain(&format!("warning: {warning}"));
        }
        let exposure = match vault.map(|it| (it.server_side_encryption, it.access())) {
            Some((true, access)) if signed::is_needed(access) => return Review::default(),
            Some((true, _)) => "is public, so edges decrypt its files for anyone",
            Some(_) => {
                "is not encrypted, so its files are public on Walrus until their storage expires"
            }
            None => {
                "keeps files public on Walrus until their storage expires, unless it has server-side encryption"
            }
        };
        risks.print();
        if risks.has(RiskKind::SensitiveFile) {
            complain(&format!(
                "warning: {} {exposure}; skip sensitive files with --exclude or .wcdnignore, or use a private vault",
                self.args.vault
            ));
        }
        risks.clone()
    }

    /// Fails unless the flags, or the user's answer, let the upload proceed. A dry run asks nothing.
    pub(super) fn decide(&self, review: &Review, vault: Option<&Vault>) -> Result<(), Failure> {
        if self.args.strict {
            review.check_strict(self.args.yes)?;
        }
        if self.args.yes || self.args.dry_run {
            return Ok(());
        }
        let is_encrypted = vault.is_some_and(|vault| vault.server_side_encryption);
        review.ask(is_encrypted, "cancelled; nothing was uploaded")
    }
}
