//! `wcdn sites download`: writes a deploy back to a folder.

use std::{
    cell::Cell,
    collections::HashMap,
    fs, io,
    path::{Component, Path},
};

use futures_util::future::try_join_all;
use serde_json::json;
use wcdn_proto::pb::admin::v1::{
    File, ListDeployFilesRequest, ListDeployFilesResponse, ListFilesRequest,
};
use wcdn_site::{HEADERS, REDIRECTS, immutable::GeneratedRules};

use super::{PAGE_SIZE, fetch_pages, fetch_site};
use crate::{
    args::sites::DownloadSiteArgs,
    client::{Admin, Client},
    failure::{Failure, SiteError},
    fetching::{DownloadRange, FileDownloader, SigningScope},
    outcome::CommandOutcome,
    output::{Output, complain},
    progress::Progress,
    text::count,
};

const LABEL: &str = "the files of the deploy";

/// Files that are downloaded at once. An uncached one takes seconds.
const PARALLEL_DOWNLOADS: usize = 8;

/// Returns all files of a deploy, and its rules.
pub(super) async fn fetch_manifest(
    client: &mut Client,
    site: &str,
    deploy: &str,
) -> Result<ListDeployFilesResponse, Failure> {
    let rules = Cell::new(Default::default());
    let files = fetch_pages(client, LABEL, async |client, page_token| {
        let is_first = page_token.is_empty();
        let request = ListDeployFilesRequest {
            site: site.into(),
            deploy: deploy.into(),
            page_size: PAGE_SIZE,
            page_token,
        };
        let rpc = async |admin: &mut Admin, request| admin.sites.list_deploy_files(request).await;
        let page = client.call(LABEL, request, rpc).await?;
        if is_first {
            rules.set((page.redirects, page.headers));
        }
        Ok((page.files, page.next_page_token))
    })
    .await?;
    let (redirects, headers) = rules.take();
    Ok(ListDeployFilesResponse { files, redirects, headers, next_page_token: String::new() })
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    name: String,
    args: DownloadSiteArgs,
) -> Result<CommandOutcome, Failure> {
    let site = fetch_site(client, &name).await?;
    let (deploy, folder) =
        (args.deploy.unwrap_or(site.live_deploy), args.to.unwrap_or_else(|| name.into()));
    if deploy.is_empty() {
        return Err(SiteError::NotLive { site: site.name }.into());
    }
    if folder.read_dir().is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(SiteError::FolderInUse { path: folder }.into());
    }
    let manifest = fetch_manifest(client, &site.name, &deploy).await?;
    let stored = fetch_pages(client, LABEL, async |client, page_token| {
        let request = ListFilesRequest {
            vault: site.vault_id.clone(),
            page_size: PAGE_SIZE,
            page_token,
            ..Default::default()
        };
        let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
        let page = client.call(LABEL, request, rpc).await?;
        Ok((page.files, page.next_page_token))
    })
    .await?;
    let (progress, total) = (Progress::new(output.is_quiet()), manifest.files.len());
    let failed = write_files(client, &folder, &manifest, &stored, &progress).await;
    progress.clear();
    match failed.map_err(|cause| Failure::Output(cause).at(&folder))? {
        0 if output.is_json() => output.document(
            &json!({"deploy": deploy, "folder": folder.to_string_lossy(), "files": total}),
        )?,
        0 => output.remark(&format!(
            "downloaded {} of deploy {deploy} to {}",
            count(total as u64, "file"),
            folder.display()
        ))?,
        failed => {
            return Err(Failure::NotAll {
                failed,
                of: total,
                what: "files could not be downloaded",
            });
        }
    }
    Ok(CommandOutcome::Done)
}

/// Writes the rules and the files, and returns the number of files that failed.
async fn write_files(
    client: &Client,
    folder: &Path,
    manifest: &ListDeployFilesResponse,
    stored: &[File],
    progress: &Progress,
) -> io::Result<usize> {
    fs::create_dir_all(folder)?;
    // In an edited copy, generated rules would become the site's own, and apply to reused names too.
    let (own_headers, _) = GeneratedRules::split(&manifest.headers);
    for (name, content) in [(REDIRECTS, &manifest.redirects[..]), (HEADERS, own_headers)] {
        if !content.is_empty() {
            fs::write(folder.join(name), content)?;
        }
    }
    let stored = stored
        .iter()
        .filter_map(|file| Some(((&*file.name, &file.current.as_ref()?.digest[..]), file)));
    let (stored, next) = (stored.collect::<HashMap<_, _>>(), Cell::new(0));
    let worker = async |mut client: Client| {
        let (mut downloader, mut failed) =
            (FileDownloader::new(folder.to_owned(), SigningScope::Vault), 0);
        while let Some(entry) = manifest.files.get(next.replace(next.get() + 1)) {
            progress.changed(&format!(
                "downloading file {} of {}",
                next.get(),
                manifest.files.len()
            ));
            let path = folder.join(&entry.path);
            let result = async {
                let file = stored.get(&(&*entry.file_name, &entry.digest[..]));
                let file = file.ok_or(SiteError::FileGone)?;
                let writer = create(folder, &entry.path)?;
                let fetched =
                    Box::pin(downloader.fetch(&mut client, file, DownloadRange::All, writer)).await;
                fetched.inspect_err(|_| drop(fs::remove_file(&path)))
            };
            match result.await {
                Ok(_) => {}
                Err(Failure::Output(cause)) if cause.kind() == io::ErrorKind::StorageFull => {
                    return Err(cause);
                }
                Err(failure) => {
                    progress.clear();
                    complain(&format!("{}: {}", entry.path, failure.at(&path).line()));
                    failed += 1;
                }
            }
        }
        Ok(failed)
    };
    Ok(try_join_all((0..PARALLEL_DOWNLOADS).map(|_| worker(client.clone())))
        .await?
        .into_iter()
        .sum())
}

/// Creates a file inside the folder. Fails if the file system treats its name as that of another file.
fn create(folder: &Path, name: &str) -> io::Result<fs::File> {
    if !Path::new(name).components().all(|part| matches!(part, Component::Normal(_))) {
        return Err(io::Error::other("the path points outside the folder"));
    }
    let path = folder.join(name);
    fs::create_dir_all(path.parent().unwrap_or(folder))?;
    fs::File::create_new(path)
}
