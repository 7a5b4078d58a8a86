//! The checks of an upload that depend on its vault.

use wcdn_proto::{
    ByteSize, normalize_nfc,
    pb::admin::v1::{ReviewUploadRequest, ReviewUploadResponse, ReviewedFile, Vault},
};
use wcdn_site::{
    HEADERS, MAX_FILE, REDIRECTS,
    review::{exclusions::is_litter, upload::Destination},
};

use super::{
    LocalFile, PreparedUpload,
    estimate::FILES_PER_REQUEST,
    inspect::is_site_rules_file,
    review::{Review, ReviewFlags, Risk},
};
use crate::{
    args::UploadArgs,
    client::{Admin, Client},
    commands::files::signed,
    encryption::{FileEncryptor, fetch_vault_secrets},
    failure::{Failure, UploadError},
    output::complain,
};

const REVIEW_LABEL: &str = "the review";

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

    /// Prints the warnings and the risks. Returns them, and whether the files will be stored encrypted.
    pub(super) async fn review(
        &self,
        client: &mut Client,
        is_end_to_end: bool,
        vault: Option<&Vault>,
    ) -> Result<(Review, bool), Failure> {
        let UploadArgs { dry_run, strict, yes, .. } = self.args;
        let mut review = Review::new(ReviewFlags { dry_run, strict, yes });
        for warning in self.selection.pattern_warnings(&self.args.exclude) {
            review.warn(&warning);
        }
        // Such files have no risks, and the content of their rule files must not leave this host.
        if is_end_to_end {
            return Ok((review, true));
        }
        let files: Vec<&LocalFile> = self.selection.files.values().collect();
        let mut is_encrypted = false;
        for page in files.chunks(FILES_PER_REQUEST) {
            let rpc = async |admin: &mut Admin, request| admin.files.review_upload(request).await;
            let response = match client.call(REVIEW_LABEL, self.review_request(page), rpc).await {
                Err(failure) if failure.is_unimplemented() => review_during_upgrade(page, vault)?,
                response => response?,
            };
            for warning in &response.warnings {
                review.warn(&self.name_local_file(warning));
            }
            let findings = response.review.unwrap_or_default();
            is_encrypted = findings.is_encrypted;
            review.add_reported(findings.risks.into_iter().map(|risk| Risk {
                message: self.name_local_file(&risk.message),
                ..Risk::from(risk)
            }));
            if response.is_exposed {
                review.extend(self.inspection.risks.iter().cloned());
            }
        }
        review.print_risks();
        Ok((review, is_encrypted))
    }

    /// Lists a page of the files, and `_redirects`, whose rules may hide any of them.
    ///
    /// `--allow` also takes local paths, so allowed files are omitted. The review needs the rule files, so `allow` names
    /// those instead. Litter is omitted too: only the user's explicit choice is left of it, which has a local risk.
    fn review_request(&self, page: &[&LocalFile]) -> ReviewUploadRequest {
        let files = &self.selection.files;
        let needs_review = |file: &&LocalFile| {
            is_site_rules_file(&file.name)
                || !(self.inspection.allowed.contains(file) || is_litter(&file.name))
        };
        let others = page.iter().copied().filter(|file| file.name != REDIRECTS);
        let listed = others.chain(files.get(REDIRECTS)).filter(needs_review).map(|file| {
            ReviewedFile { name: file.name.clone(), size: file.stamp.map(|stamp| stamp.size) }
        });
        let content = |name: &str| {
            files.get(name).map(|file| file.read_start(MAX_FILE as u64 + 1)).unwrap_or_default()
        };
        let rule_files = [REDIRECTS, HEADERS].into_iter().filter_map(|name| files.get(name));
        let allowed = rule_files.filter(|file| self.inspection.allowed.contains(file));
        ReviewUploadRequest {
            vault: self.args.vault.clone(),
            files: listed.collect(),
            redirects: content(REDIRECTS).into(),
            headers: content(HEADERS).into(),
            allow: allowed.map(|file| file.name.clone()).collect(),
            accept: self.args.accept.clone(),
        }
    }

    /// Replaces the name of a rule file at the start of a message with its local path.
    fn name_local_file(&self, message: &str) -> String {
        let name = message.split([' ', ':']).next().unwrap_or_default();
        let is_rule_file = name.rsplit('/').next().is_some_and(is_site_rules_file);
        match self.selection.files.get(name).filter(|file| is_rule_file && file.stamp.is_some()) {
            Some(file) => message.replacen(name, &file.path.to_string_lossy(), 1),
            None => message.to_owned(),
        }
    }
}

/// Takes the place of a control plane that has not been upgraded yet, if no file can have a risk there.
fn review_during_upgrade(
    files: &[&LocalFile],
    vault: Option<&Vault>,
) -> Result<ReviewUploadResponse, UploadError> {
    let destination = Destination {
        is_public: vault.is_none_or(|vault| !signed::is_needed(vault.access())),
        is_encrypted: vault.is_some_and(|vault| vault.server_side_encryption),
        is_website: vault.is_none_or(|vault| vault.site),
    };
    if files.iter().any(|file| destination.bytes_to_review(&normalize_nfc(&file.name)).is_some()) {
        return Err(UploadError::NotReviewed);
    }
    Ok(ReviewUploadResponse { is_exposed: destination.is_exposed(), ..Default::default() })
}
