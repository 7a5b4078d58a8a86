//! The listing phase of an import: records the account's files before any is transferred.

use std::collections::BTreeMap;

use http::HeaderName;
use serde_json::Value;
use wcdn_proto::pb::admin::v1::{ImportOutcome, ImportState};
use wcdn_store::{
    imports::model::{Import, ImportFile},
    now_ms,
    vaults::model::{Vault, VaultId, VaultSettings, VaultUse},
};
use wcdn_tusky::{Dialect, RemoteFile, RemoteVault, Status, Tusky, TuskyError};

use super::{
    ImportStopReason, ImportWorker,
    names::{self, RemoteFolderTree},
};
use crate::jobs::RetryForever as _;

/// Maximum vaults per account and folders per vault. They are held in memory.
const MAX_VAULTS_PER_ACCOUNT: usize = 10_000;
const MAX_FOLDERS_PER_VAULT: usize = 200_000;

/// Maximum number of files held in memory to detect duplicate names.
const MAX_BUFFERED_FILES: usize = 100_000;

/// Number of files recorded per database write.
const FILES_PER_DATABASE_WRITE: usize = 1_000;

/// Header in which Tusky returns an encrypted vault's keys, each encrypted to its owner.
const VAULT_KEYS_HEADER: HeaderName = HeaderName::from_static("encrypted-vault-keys");

/// Number of files to try when fetching a vault's keys, because some may be gone.
const MAX_VAULT_KEY_FETCH_ATTEMPTS: usize = 3;

/// Media type of ciphertext.
const OCTET_STREAM: &str = "application/octet-stream";

/// Error for files whose destination vault belongs to another tenant.
const OTHER_TENANT_VAULT_ERROR: &str =
    "a vault with this name belongs to another tenant; run the import again with --vault-prefix";

/// The local destination of a remote vault.
struct TargetVault<'a> {
    name: &'a str,
    folders: RemoteFolderTree,
    /// Keys needed to decrypt the files, if the vault is encrypted.
    keys: BTreeMap<String, String>,
    /// Whether the import may write to the vault.
    is_writable: bool,
    is_dry_run: bool,
}

impl ImportWorker {
    /// Lists the account and records every file. After a crash the listing restarts, and recorded files are kept.
    pub(super) async fn list_and_record_account_files(
        &self,
        account: &Tusky,
        import: &Import,
    ) -> Result<(), ImportStopReason> {
        let (mut vaults, mut cursor) = (Vec::new(), None::<String>);
        loop {
            let page = self.fetch_page(import, || account.vaults(cursor.as_deref())).await?;
            vaults.extend(page.items);
            cursor = next_cursor(cursor, page.next);
            if cursor.is_none() {
                break;
            }
            if vaults.len() > MAX_VAULTS_PER_ACCOUNT {
                return Err(ImportStopReason::Account(TuskyError::Answer {
                    why: "the account has too many vaults",
                }));
            }
        }
        let names = names::local_vault_names(&vaults, &import.prefix);
        let find_owner = || self.store().owner_for_key(&import.author.name);
        let (owner, _) = self.store().retry_forever("find import owner", find_owner).await;
        let defaults = VaultSettings { owner, ..VaultSettings::standard(VaultUse::Files) };
        for (vault, name) in vaults.iter().zip(&names) {
            let local_vault = new_vault(import, vault, name, &defaults);
            let ensure_vault =
                || self.store().ensure_import_vault(self.fence, import, &local_vault);
            let is_writable = self.store().retry_forever("create import vault", ensure_vault).await;
            let (folders, keys) =
                (self.fetch_folder_tree(account, import, vault).await?, BTreeMap::new());
            let target =
                TargetVault { name, folders, keys, is_writable, is_dry_run: import.is_dry_run };
            self.list_vault_files(account, import, vault, target).await?;
        }
        Ok(())
    }

    async fn fetch_folder_tree(
        &self,
        account: &Tusky,
        import: &Import,
        vault: &RemoteVault,
    ) -> Result<RemoteFolderTree, ImportStopReason> {
        let (mut folders, mut cursor) = (RemoteFolderTree::default(), None::<String>);
        loop {
            let page =
                self.fetch_page(import, || account.folders(&vault.id, cursor.as_deref())).await?;
            folders.add(page.items);
            cursor = next_cursor(cursor, page.next);
            if cursor.is_none() {
                return Ok(folders);
            }
            if folders.count() > MAX_FOLDERS_PER_VAULT {
                return Err(ImportStopReason::Account(TuskyError::Answer {
                    why: "a vault has too many folders",
                }));
            }
        }
    }

    async fn list_vault_files(
        &self,
        account: &Tusky,
        import: &Import,
        vault: &RemoteVault,
        mut target: TargetVault<'_>,
    ) -> Result<(), ImportStopReason> {
        // Version 2 of the API does not report a file's folder.
        let folders_unknown =
            account.endpoint().dialect == Dialect::V2 && target.folders.count() > 0;
        let (mut files, mut exceeds_buffer, mut cursor) = (Vec::new(), false, None::<String>);
        loop {
            let page =
                self.fetch_page(import, || account.files(&vault.id, cursor.as_deref())).await?;
            if vault.is_encrypted && target.keys.is_empty() && !import.is_dry_run {
                target.keys = self.fetch_vault_keys(account, import, &page.items).await?;
            }
            files.extend(page.items);
            cursor = next_cursor(cursor, page.next);
            exceeds_buffer |= files.len() > MAX_BUFFERED_FILES;
            if !folders_unknown {
                self.record_planned_files(import, &target, &files, |_| false).await;
                files.clear();
            } else if exceeds_buffer {
                // Too many to hold: any of them may share its name with a later file.
                self.record_planned_files(import, &target, &files, |_| true).await;
                files.clear();
            } else if cursor.is_none() {
                let duplicates = names::duplicate_file_names(&files);
                self.record_planned_files(import, &target, &files, |file| {
                    duplicates.contains(&*file.name)
                })
                .await;
            }
            if cursor.is_none() {
                return Ok(());
            }
        }
    }

    /// Records files, adding the ID to the names of those for which `needs_id_suffix` is true.
    async fn record_planned_files(
        &self,
        import: &Import,
        target: &TargetVault<'_>,
        files: &[RemoteFile],
        needs_id_suffix: impl Fn(&RemoteFile) -> bool,
    ) {
        for files in files.chunks(FILES_PER_DATABASE_WRITE) {
            let planned = files
                .iter()
                .map(|file| build_import_file_record(file, target, needs_id_suffix(file)));
            let planned: Vec<ImportFile> = planned.collect();
            self.store()
                .retry_forever("plan import", || {
                    self.store().plan_import(self.fence, import, &planned)
                })
                .await;
        }
    }

    /// Fetches the keys that, with the owner's key, decrypt a vault's files. They would be lost when the account is
    /// closed.
    async fn fetch_vault_keys(
        &self,
        account: &Tusky,
        import: &Import,
        files: &[RemoteFile],
    ) -> Result<BTreeMap<String, String>, ImportStopReason> {
        for file in files.iter().take(MAX_VAULT_KEY_FETCH_ATTEMPTS) {
            let request = || account.content(&file.id);
            let Ok(content) = self.with_backoff(import, ImportState::Reading, request).await?
            else {
                continue;
            };
            let keys = content.sealing.get(VAULT_KEYS_HEADER).and_then(|keys| keys.to_str().ok());
            let keys: Vec<Value> =
                serde_json::from_str(keys.unwrap_or_default()).unwrap_or_default();
            if !keys.is_empty() {
                let keys = (1..).zip(keys);
                return Ok(keys
                    .map(|(n, key)| (format!("tusky-vault-key-{n}"), key.to_string()))
                    .collect());
            }
        }
        Ok(BTreeMap::new())
    }

    /// Requests one page of a listing. A permanent error halts the import.
    async fn fetch_page<T, W>(
        &self,
        import: &Import,
        send_request: impl Fn() -> W,
    ) -> Result<T, ImportStopReason>
    where
        W: Future<Output = Result<T, TuskyError>>,
    {
        self.with_backoff(import, ImportState::Reading, send_request)
            .await?
            .map_err(ImportStopReason::Account)
    }
}

/// Returns the next page cursor, or `None` if it repeats the previous one and would loop forever.
fn next_cursor(before: Option<String>, next: Option<String>) -> Option<String> {
    next.filter(|next| before.as_ref() != Some(next))
}

/// Builds the local vault to create if none has this name.
fn new_vault(import: &Import, vault: &RemoteVault, name: &str, defaults: &VaultSettings) -> Vault {
    let now = now_ms();
    let tags = vault.tags.iter().filter(|tag| !tag.contains(char::is_control));
    let settings = VaultSettings { tags: tags.cloned().collect(), ..defaults.clone() };
    Vault {
        id: VaultId::new(now),
        name: name.to_owned(),
        settings,
        created_at_ms: now,
        created_by: import.author.name.clone(),
        revision: 1,
        files: 0,
        bytes: 0,
    }
}

/// Builds the import record of a file. With `needs_id_suffix` the name includes the ID, so that it does not become a version
/// of another file.
fn build_import_file_record(
    file: &RemoteFile,
    target: &TargetVault<'_>,
    needs_id_suffix: bool,
) -> ImportFile {
    let base_name =
        if needs_id_suffix { names::name_with_id_suffix(file) } else { file.name.clone() };
    let (name, mut metadata) = names::local_name_and_metadata(file, &base_name, &target.folders);
    let mut media_type = file.media_type.clone().unwrap_or_default();
    if file.sealing.is_some() {
        metadata.extend(target.keys.clone());
        metadata.insert("tusky-type".to_owned(), media_type);
        media_type = OCTET_STREAM.to_owned();
    }
    let expires_at_ms = file.expires_ms.unwrap_or(0);
    let has_expired = expires_at_ms > 0 && expires_at_ms <= now_ms();
    let content = file.content_id().filter(|_| !has_expired);
    let (outcome, problem) = match (file.status, target.is_dry_run, content) {
        (Status::Trashed, ..) => (ImportOutcome::Failed, "the file is in the Tusky trash"),
        _ if !target.is_writable => (ImportOutcome::Failed, OTHER_TENANT_VAULT_ERROR),
        (_, false, _) => (ImportOutcome::Left, ""),
        (_, true, Some(_)) => (ImportOutcome::Linked, ""),
        (_, true, None) => (ImportOutcome::Copied, ""),
    };
    ImportFile {
        remote_id: file.id.to_string(),
        vault: target.name.to_owned(),
        name,
        media_type,
        bytes: file.size,
        content,
        metadata,
        created_at_ms: file.created_ms.unwrap_or(0),
        expires_at_ms,
        end_epoch: file.end_epoch.unwrap_or(0),
        outcome,
        problem: problem.to_owned(),
    }
}
