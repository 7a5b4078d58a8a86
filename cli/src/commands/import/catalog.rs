//! `wcdn vaults import catalog`: decrypts a catalog, and sends it in batches. The control plane interprets its records.

mod reader;

use std::{collections::BTreeSet, io, time::Duration};

use serde::Serialize;
use wcdn_proto::pb::admin::v1::{CatalogFileResult, ImportCatalogRequest, ImportCatalogResponse};

use self::reader::CatalogReader;
use crate::{
    args::ImportCatalogArgs,
    client::{Admin, Client},
    commands::secrets::{register_identity, upload_sealed_keys},
    encryption::{EncryptedVaultRecord, Identity, PrivateKey},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    progress::Progress,
    text::{count, wal},
};

const CALL_LABEL: &str = "the import";

/// A catalog that has been decrypted to its end once, so that a truncated file imports nothing.
pub(in crate::commands) struct CatalogImport {
    args: ImportCatalogArgs,
    keys: Vec<PrivateKey>,
    files: usize,
}

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct ImportSummary {
    imported: usize,
    unchanged: usize,
    failed: usize,
    vault_created: bool,
    dry_run: bool,
    renewal_cost_frost: u64,
    /// The blobs that `renewal_cost_frost` includes.
    #[serde(skip)]
    renewed_blobs: BTreeSet<String>,
}

impl CatalogImport {
    pub(super) fn from_args(args: ImportCatalogArgs) -> Result<Self, Failure> {
        let keys = Identity::read_keys(args.identity.clone())?;
        let files = CatalogReader::open(&args.file, &keys)?.count_files()?;
        Ok(Self { args, keys, files })
    }

    pub(super) async fn execute(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        // The control plane reads from Walrus before it adds each batch.
        client.raise_call_timeout(Duration::from_secs(30));
        let mut reader = CatalogReader::open(&self.args.file, &self.keys)?;
        // The first request has no files. It checks the header and the vault.
        let first = self.send(client, reader.head().to_owned(), true).await?;
        for warning in &first.warnings {
            print_warning(warning);
        }
        let encrypted = reader.head().lines().find_map(EncryptedVaultRecord::parse);
        if let Some(record) = encrypted.filter(|_| !self.args.dry_run) {
            Box::pin(self.import_vault_keys(client, &record)).await?;
        }
        let mut summary = ImportSummary {
            vault_created: first.vault_created,
            dry_run: self.args.dry_run,
            ..ImportSummary::default()
        };
        let progress = Progress::new(output.is_quiet());
        let mut sent = 0;
        while let Some(batch) = reader.next_batch()? {
            // In a dry run, the vault may still be missing.
            let response = self.send(client, batch, self.args.dry_run).await;
            for result in response.map_err(|failure| failure.partly(sent, self.files))?.results {
                summary.add(result);
                sent += 1;
            }
            progress.changed(&format!("processed {sent} of {}", count(self.files as u64, "file")));
        }
        progress.clear();
        summary.print(output, &self.args.vault)?;
        match summary.failed {
            0 => Ok(CommandOutcome::Done),
            failed => {
                Err(Failure::NotAll { failed, of: self.files, what: "files could not be imported" })
            }
        }
    }

    /// Seals the keys of an end-to-end encrypted vault to the user's identity.
    async fn import_vault_keys(
        &self,
        client: &mut Client,
        record: &EncryptedVaultRecord,
    ) -> Result<(), Failure> {
        let vault = &self.args.vault;
        let keys = record.unseal(&self.keys);
        if keys.is_empty() {
            print_warning(&format!(
                "only the exported vault's recovery code can decrypt the files; run `wcdn vaults recover {vault}`"
            ));
            return Ok(());
        }
        let identity = Identity::load_or_create()?;
        register_identity(client, vault, &identity).await?;
        upload_sealed_keys(client, vault, &keys, &identity.to_public_key()).await
    }

    async fn send(
        &self,
        client: &mut Client,
        catalog: String,
        create_vault: bool,
    ) -> Result<ImportCatalogResponse, Failure> {
        let request = ImportCatalogRequest {
            vault: self.args.vault.clone(),
            catalog,
            create_vault,
            allow_wider_access: self.args.allow_wider_access,
            overwrite: self.args.overwrite,
            dry_run: self.args.dry_run,
            renew: self.args.renew,
        };
        let rpc = async |admin: &mut Admin, request| admin.imports.import_catalog(request).await;
        client.call(CALL_LABEL, request, rpc).await
    }
}

impl ImportSummary {
    /// Counts a file, and reports its problems.
    fn add(&mut self, result: CatalogFileResult) {
        for warning in &result.warnings {
            print_warning(&format!("{}: {warning}", result.name));
        }
        match result.reason.as_str() {
            "" if result.versions_added > 0 => self.imported += 1,
            "" => self.unchanged += 1,
            reason => {
                let problem = match reason {
                    "FILE_NAME_TAKEN" => {
                        "the file exists with other content; to replace it, use --overwrite"
                    }
                    _ => result.message.as_str(),
                };
                complain(&format!("{}: {problem}", result.name));
                self.failed += 1;
            }
        }
        if self.renewed_blobs.insert(result.renewal_blob_id) {
            self.renewal_cost_frost =
                self.renewal_cost_frost.saturating_add(result.renewal_cost_frost);
        }
    }

    fn print(&self, output: &Output, vault: &str) -> io::Result<()> {
        if output.is_json() {
            return output.document(self);
        }
        if self.renewal_cost_frost > 0 {
            complain(&format!(
                "imported blobs that expire soon or have no known expiry will be renewed, which costs about {}",
                wal(self.renewal_cost_frost)
            ));
        }
        let action = if self.dry_run { "would be imported" } else { "imported" };
        let kind = if self.vault_created { "the new private vault " } else { "" };
        output.remark(&format!(
            "{} {action} into {kind}{vault}; {} unchanged",
            count(self.imported as u64, "file"),
            self.unchanged
        ))
    }
}
