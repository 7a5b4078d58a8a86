//! `wcdn vaults export`: exports a vault as a list of all versions, as files, or as a catalog.
//!
//! - `catalog`: the encrypted catalog, which includes the file keys
//! - `list`: the manifest, with one row per version
//! - `folder`: the downloaded files, under names that the file system accepts
//! - `record`: the journal of completed downloads, used to resume

mod catalog;
mod folder;
mod list;
mod record;

use std::path::Path;

use wcdn_proto::pb::admin::v1::{File, GetVaultRequest, ListFilesRequest, Vault};

use self::{folder::ExportFolder, list::ManifestWriter};
use super::{files, site_option};
use crate::{
    args::ExportArgs,
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    text::count,
};

const VAULT_LABEL: &str = "the vault";
const FILE_LIST_LABEL: &str = "the list of files";

/// Files per page. This bounds memory use, whatever the size of the vault.
const PAGE_SIZE: u32 = 200;

/// File counts of an export.
#[derive(Debug, Default)]
struct ExportCounts {
    files: usize,
    /// Files that could not be downloaded.
    failed: usize,
}

/// Writes the requested manifest and files.
pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    mut args: ExportArgs,
) -> Result<CommandOutcome, Failure> {
    if let Some(vault) = site_option::vault_of(client, args.site.take()).await? {
        args.vault = Some(vault);
    }
    if let Some(path) = &args.catalog {
        return Box::pin(catalog::export(client, output, &args, path)).await;
    }
    let rpc = async |admin: &mut Admin, request| admin.vaults.get_vault(request).await;
    let response = client.call(VAULT_LABEL, GetVaultRequest { vault: args.vault() }, rpc).await?;
    let vault = client.present(VAULT_LABEL, response.vault, "no vault")?;
    let open = |path: &Path| ExportFolder::open(path).map_err(|failure| failure.at(path));
    let mut folder = args.to.as_deref().map(open).transpose()?;
    let mut manifest = match (&args.list, &folder) {
        (None, Some(_)) => None,
        (None, None) => Some(ManifestWriter::create(None, output.is_json())?),
        (Some(path), _) => {
            let writer = ManifestWriter::create(Some(path.as_path()), output.is_json());
            Some(writer.map_err(|cause| Failure::from(cause).at(path))?)
        }
    };
    if let Some(manifest) = &mut manifest {
        manifest.is_end_to_end_encrypted = vault.encrypted;
    }
    let progress = Progress::new(output.is_quiet());
    let exporting = export_vault(client, &vault, &mut manifest, &mut folder, &progress);
    let result = tokio::select! {
        result = exporting => Some(result),
        signal = tokio::signal::ctrl_c() => signal.map(|()| None)?,
    };
    progress.clear();
    let Some(result) = result else {
        complain("interrupted; run the same command again to resume");
        return Ok(CommandOutcome::Interrupted);
    };
    let ExportCounts { files, failed } = result?;
    if let Some(manifest) = manifest {
        manifest.finish()?;
    }
    if failed > 0 {
        return Err(Failure::NotAll { failed, of: files, what: "files could not be downloaded" });
    }
    // Report on standard error, because standard output may carry the manifest.
    if !output.is_quiet() {
        complain(&format!("exported {} from {}", count(files as u64, "file"), vault.name));
    }
    Ok(CommandOutcome::Done)
}

async fn export_vault(
    client: &mut Client,
    vault: &Vault,
    manifest: &mut Option<ManifestWriter>,
    folder: &mut Option<ExportFolder>,
    progress: &Progress,
) -> Result<ExportCounts, Failure> {
    let (mut counts, mut page_token) = (ExportCounts::default(), String::new());
    loop {
        let req = ListFilesRequest {
            page_size: PAGE_SIZE,
            page_token,
            vault: vault.id.clone(),
            ..ListFilesRequest::default()
        };
        let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
        let page = client.call(FILE_LIST_LABEL, req, rpc).await?;
        for file in page.files {
            if let Some(manifest) = manifest
                && let Err(failure) = add_versions_to_manifest(client, manifest, &file).await
            {
                // The file was deleted after it was listed.
                if failure.is_refused_for("FILE_UNKNOWN") {
                    continue;
                }
                return Err(failure);
            }
            if let Some(folder) = folder
                && let Err(failure) = Box::pin(folder.download_if_changed(client, &file)).await
            {
                // A full disk affects every file, so stop.
                if matches!(failure, Failure::Output(_)) {
                    return Err(failure);
                }
                progress.clear();
                complain(&format!("{}: {}", file.name, failure.line()));
                counts.failed += 1;
            }
            counts.files += 1;
            progress.changed(&format!(
                "exported {} of {}",
                counts.files,
                count(vault.files, "file")
            ));
        }
        page_token = page.next_page_token;
        if page_token.is_empty() {
            return Ok(counts);
        }
    }
}

/// Adds all versions of a file, oldest first and the current one last, so that importing them in order restores the
/// current version.
async fn add_versions_to_manifest(
    client: &mut Client,
    manifest: &mut ManifestWriter,
    file: &File,
) -> Result<(), Failure> {
    let mut versions = match (&file.current, file.versions) {
        // A file list omits the parts of split files.
        (Some(current), 1) if !current.split => vec![current.clone()],
        _ => files::fetch_versions(client, &file.id).await?,
    };
    let current = file.current.as_ref().map(|current| current.number);
    versions.sort_by_key(|version| (Some(version.number) == current, version.number));
    for version in &versions {
        manifest.add(file, version)?;
    }
    Ok(())
}
