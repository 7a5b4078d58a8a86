//! `wcdn vaults export --catalog`: encrypts the pages of a catalog into an age file as they arrive.

use std::{
    io::{self, Write as _},
    path::Path,
};

use age::{Encryptor, Recipient};
use serde::Serialize;
use tempfile::NamedTempFile;
use wcdn_proto::pb::admin::v1::ExportCatalogRequest;

use crate::{
    args::ExportArgs,
    client::{Admin, Client},
    encryption::{Identity, PublicKey},
    failure::{CatalogError, Failure},
    files,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    progress::Progress,
    text::count,
};

const CALL_LABEL: &str = "the vault's catalog";

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct ExportSummary {
    files: u64,
    /// Files whose current version is not in the catalog.
    incomplete_files: u64,
}

pub(super) async fn export(
    client: &mut Client,
    output: &Output,
    args: &ExportArgs,
    path: &Path,
) -> Result<CommandOutcome, Failure> {
    if files::is_special(path) {
        return Err(CatalogError::NotAFile.into());
    }
    let encryptor = new_encryptor(output, &args.recipients)?;
    let progress = Progress::new(output.is_quiet());
    let writing = Box::pin(write_catalog(client, args.vault(), encryptor, path, &progress));
    // Dropping the future deletes the temporary file.
    let result = tokio::select! {
        result = writing => Some(result),
        signal = tokio::signal::ctrl_c() => signal.map(|()| None)?,
    };
    progress.clear();
    let Some(result) = result else { return Ok(CommandOutcome::Interrupted) };
    let summary = result.map_err(|failure| failure.at(path))?;
    if output.is_json() {
        output.document(&summary)?;
    } else {
        output.remark(&format!(
            "exported {} to {}",
            count(summary.files, "file"),
            path.display()
        ))?;
    }
    if summary.incomplete_files == 0 {
        return Ok(CommandOutcome::Done);
    }
    Err(Failure::Declined {
        told: format!(
            "the catalog lacks the current version of {}; export it again when they are stored on Walrus",
            count(summary.incomplete_files, "file")
        ),
    })
}

fn new_encryptor(output: &Output, recipients: &[String]) -> Result<Encryptor, Failure> {
    let keys: Result<Vec<PublicKey>, _> = recipients.iter().map(|text| text.parse()).collect();
    let mut keys = keys.map_err(|_| CatalogError::InvalidRecipient)?;
    if keys.is_empty() {
        let identity = Identity::load_or_create()?;
        if !output.is_quiet() {
            let path = identity.path.display();
            complain(&format!(
                "only the key in {path} can decrypt the catalog, so back up that file"
            ));
        }
        keys.push(identity.to_public_key());
    }
    let recipients = Vec::from_iter(keys.iter().map(PublicKey::to_age_recipient));
    let encryptor = Encryptor::with_recipients(recipients.iter().map(|it| it as &dyn Recipient));
    encryptor.map_err(|_| CatalogError::InvalidRecipient.into())
}

/// Writes the catalog. An existing file at `path` is replaced only when the new one is complete.
async fn write_catalog(
    client: &mut Client,
    vault: String,
    encryptor: Encryptor,
    path: &Path,
    progress: &Progress,
) -> Result<ExportSummary, Failure> {
    let file = NamedTempFile::new_in(path.with_file_name("."))?;
    let mut writer = encryptor.wrap_output(file)?;
    let mut request = ExportCatalogRequest { vault, ..ExportCatalogRequest::default() };
    let mut summary = ExportSummary::default();
    loop {
        let rpc = async |admin: &mut Admin, request| admin.vaults.export_catalog(request).await;
        let page = client.call(CALL_LABEL, request.clone(), rpc).await?;
        writer.write_all(page.catalog.as_bytes())?;
        for warning in &page.warnings {
            print_warning(warning);
        }
        summary.files += u64::from(page.files);
        summary.incomplete_files += u64::from(page.incomplete_files);
        progress.changed(&format!("exported {}", count(summary.files, "file")));
        if page.next_page_token.is_empty() {
            break;
        }
        request.page_token = page.next_page_token;
    }
    let file = writer.finish()?;
    file.as_file().sync_all()?;
    file.persist(path).map_err(io::Error::from)?;
    Ok(summary)
}
