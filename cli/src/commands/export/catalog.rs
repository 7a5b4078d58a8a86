//! `wcdn vaults export --catalog`: encrypts the pages of a catalog into an age file as they arrive.

mod expiry;

use std::{
    fs,
    io::{self, Write as _},
    path::Path,
};

use age::{Encryptor, Recipient};
use serde::Serialize;
use tempfile::NamedTempFile;
use wcdn_proto::pb::admin::v1::ExportCatalogRequest;

use self::expiry::EarliestExpiry;
use crate::{
    args::ExportArgs,
    client::{Admin, Client},
    commands::files::validity::Validity,
    encryption::{EncryptedVaultRecord, Identity, PublicKey, unlock_with_identity},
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
    #[serde(flatten)]
    validity: Validity,
    /// Files whose current version is in the catalog, but may expire before `validity` ends.
    files_without_expiry: u64,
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
    let recipients = parse_recipients(output, &args.recipients)?;
    let progress = Progress::new(output.is_quiet());
    let writing = Box::pin(write_catalog(client, args.vault(), &recipients, path, &progress));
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
    if summary.files > 0 && !output.is_quiet() {
        print_validity(&summary);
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

fn print_validity(summary: &ExportSummary) {
    complain(&format!(
        "the catalog is {}, when its first file expires; a renewal can repack files under new \
         IDs, so export it again after each renewal and before that date",
        summary.validity
    ));
    if summary.files_without_expiry > 0 {
        let files = count(summary.files_without_expiry, "file");
        print_warning(&format!("the expiry of {files} is not known, and may be earlier"));
    }
}

fn parse_recipients(output: &Output, recipients: &[String]) -> Result<Vec<PublicKey>, Failure> {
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
    Ok(keys)
}

fn new_encryptor(keys: &[PublicKey]) -> Result<Encryptor, Failure> {
    let recipients = Vec::from_iter(keys.iter().map(PublicKey::to_age_recipient));
    let encryptor = Encryptor::with_recipients(recipients.iter().map(|it| it as &dyn Recipient));
    encryptor.map_err(|_| CatalogError::InvalidRecipient.into())
}

/// Writes the catalog. An existing file at `path` is renamed only when the new one is complete.
async fn write_catalog(
    client: &mut Client,
    vault: String,
    recipients: &[PublicKey],
    path: &Path,
    progress: &Progress,
) -> Result<ExportSummary, Failure> {
    let file = NamedTempFile::new_in(path.with_file_name("."))?;
    let mut writer = new_encryptor(recipients)?.wrap_output(file)?;
    let mut request = ExportCatalogRequest { vault, ..ExportCatalogRequest::default() };
    let mut summary = ExportSummary::default();
    let mut expiry = EarliestExpiry::default();
    loop {
        let rpc = async |admin: &mut Admin, request| admin.vaults.export_catalog(request).await;
        let mut page = client.call(CALL_LABEL, request.clone(), rpc).await?;
        if let Some(line) = page.catalog.lines().nth(1)
            && let Some(record) = EncryptedVaultRecord::parse(line)
        {
            let keys = unlock_with_identity(client, &request.vault).await?.unwrap_or_default();
            page.catalog = page.catalog.replacen(line, &record.seal(&keys, recipients), 1);
        }
        writer.write_all(page.catalog.as_bytes())?;
        expiry.add_lines(&page.catalog);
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
    summary.files_without_expiry = expiry.unknown_files;
    summary.validity = expiry.fetch_validity(client, &request.vault).await;
    let file = writer.finish()?;
    file.as_file().sync_all()?;
    progress.clear();
    keep_existing(path)?;
    file.persist(path).map_err(io::Error::from)?;
    Ok(summary)
}

/// Renames an existing file to the first unused `PATH.N`, because it may hold the only copy of some keys.
fn keep_existing(path: &Path) -> io::Result<()> {
    if !path.try_exists()? {
        return Ok(());
    }
    let mut number = 1_u64;
    let kept = loop {
        let mut name = path.as_os_str().to_owned();
        name.push(format!(".{number}"));
        // Creating the file reserves its name, also on file systems without hard links.
        match fs::File::create_new(&name) {
            Ok(_) => break name,
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => number += 1,
            Err(error) => return Err(error),
        }
    };
    fs::rename(path, &kept)?;
    complain(&format!("kept the existing {} as {}", path.display(), Path::new(&kept).display()));
    Ok(())
}
