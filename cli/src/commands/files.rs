//! `wcdn files`: lists, shows, updates, trashes and deletes files.

mod batch;
mod delete_version;
mod export_key;
mod exposed;
pub(super) mod print;
mod renew;
mod retry;
pub(super) mod signed;
pub(super) mod validity;

use wcdn_proto::pb::admin::v1::{
    Change, DeleteVersionRequest, File, GetFileRequest, ListFilesRequest, ListVersionsRequest,
    Tags, UpdateFileRequest, UpdateFileResponse, UseVersionRequest, Version,
};

use super::{blocks, propagation, publicity, site_option, vaults};
use crate::{
    args::{Destination, FilesArgs, FilesCommand, FilesListArgs, VaultsListArgs, WaitArgs},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, print_warning},
    text::{self, Moment},
};

const FILE_LIST_LABEL: &str = "the list of files";
const FILE_LABEL: &str = "the file";

/// Files per page, and the maximum number of pages.
const PAGE_SIZE: u32 = 1_000;
const MAX_PAGES: usize = 10_000;

/// Attempts at an update that conflicts with a concurrent one.
const MAX_UPDATE_ATTEMPTS: usize = 5;

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: FilesArgs,
) -> Result<CommandOutcome, Failure> {
    use FilesCommand as C;
    let Some(command) = args.command else { return list(client, output, args.list).await };
    match command {
        C::List { list: args } => list(client, output, args).await,
        C::Exposed { vault, site } => {
            let vault = site_option::vault_of(client, site).await?.or(vault);
            exposed::run(client, output, vault.unwrap_or_default()).await
        }
        C::Show { file } => {
            let file = fetch_file(client, file).await?;
            let extras = fetch_display_details(client, output, &file).await;
            print::print_file_details(output, file, None, &extras)?;
            Ok(CommandOutcome::Done)
        }
        C::Versions { file } => {
            let file = fetch_file(client, file).await?;
            let versions = fetch_versions(client, &file.id).await?;
            Ok(print::print_version_list(output, &file, versions)?)
        }
        C::Use { file, version, force, wait } => {
            let req = UseVersionRequest { file, number: version, force };
            let rpc = async |admin: &mut Admin, request| admin.files.use_version(request).await;
            let response = client.call(FILE_LABEL, req, rpc).await?;
            report_update(client, output, response.file, response.change, &wait).await
        }
        C::DeleteVersion { file, version, yes, force, wait } => {
            let request = DeleteVersionRequest { file, number: version, force };
            delete_version::run(client, output, request, yes, &wait).await
        }
        C::ExportKey { file, version } => export_key::run(client, output, file, version).await,
        C::Mv { file, to: Destination { vault, name }, force, wait } => {
            let vault = Some(vault);
            let req =
                UpdateFileRequest { file, name, vault, force, ..UpdateFileRequest::default() };
            let response = Box::pin(move_file(client, req)).await?;
            report_update(client, output, response.file, response.change, &wait).await
        }
        C::Tag { file, add, remove } => {
            let response = update_tags(client, file, &add, &remove).await?;
            let file = client.present(FILE_LABEL, response.file, "no file")?;
            let extras = fetch_display_details(client, output, &file).await;
            print::print_file_details(output, file, None, &extras)?;
            Ok(CommandOutcome::Done)
        }
        C::Trash { files, force, wait } => {
            batch::move_to_trash(client, output, files, force, &wait).await
        }
        C::Restore { files, wait } => batch::restore_from_trash(client, output, files, &wait).await,
        C::Renew { files, vault, site, stop, force, yes } => {
            let vault = site_option::vault_of(client, site).await?.or(vault);
            let options = renew::Options { renew: !stop, force, yes };
            renew::run(client, output, files, vault, options).await
        }
        C::Retry { files, vault, site } => {
            let vault = site_option::vault_of(client, site).await?.or(vault);
            retry::run(client, output, files, vault).await
        }
        C::Rm { files, block, yes, force, wait } => {
            batch::remove_files(client, output, files, block, yes, force, &wait).await
        }
    }
}

/// Moves a file, and says if that makes it public or leaves it in plain text.
async fn move_file(
    client: &mut Client,
    request: UpdateFileRequest,
) -> Result<UpdateFileResponse, Failure> {
    // The move itself reports a missing file.
    let source = fetch_file(client, request.file.clone()).await.ok().map(|file| file.vault_id);
    let response = send_update(client, request).await?;
    let moved = response.file.as_ref().filter(|file| source.as_ref() != Some(&file.vault_id));
    if let Some(file) = moved
        && let Ok(to) = signed::vault(client, &file.vault_id).await
    {
        let from = match source {
            Some(id) => signed::vault(client, &id).await.ok(),
            None => None,
        };
        publicity::announce_move(&file.name, from.as_ref(), &to);
        let is_plain = file.current.as_ref().is_some_and(|it| !it.server_side_encryption);
        if is_plain && to.server_side_encryption {
            print_warning(
                "moving a file does not encrypt the versions that were already sent to Walrus",
            );
        }
    }
    Ok(response)
}

async fn list(
    client: &mut Client,
    output: &Output,
    args: FilesListArgs,
) -> Result<CommandOutcome, Failure> {
    let vault = site_option::vault_of(client, args.site).await?.or(args.vault);
    let max_files = args.limit.map_or(usize::MAX, |limit| limit as usize);
    let expires_before = args
        .expires_within
        .map(|span| Moment::now().unix_ms().saturating_add(text::millis(span.duration())));
    // An older control plane ignores this filter.
    let is_due = |file: &File| {
        let ends_at_ms = file.current.as_ref().map_or(0, |version| version.ends_at_ms);
        expires_before.is_none_or(|limit| (1..limit).contains(&ends_at_ms))
    };
    let (mut files, mut page_token) = (Vec::new(), String::new());
    for _ in 0..MAX_PAGES {
        let remaining = u32::try_from(max_files.saturating_sub(files.len())).unwrap_or(PAGE_SIZE);
        let req = ListFilesRequest {
            page_size: remaining.min(PAGE_SIZE),
            page_token,
            vault: vault.clone().unwrap_or_default(),
            prefix: args.prefix.clone().unwrap_or_default(),
            query: args.search.clone().unwrap_or_default(),
            tag: args.tag.clone().unwrap_or_default(),
            trashed: args.trashed,
            content_id: args.blob.clone().unwrap_or_default(),
            expires_before: expires_before.unwrap_or(0),
            ..ListFilesRequest::default()
        };
        let rpc = async |admin: &mut Admin, request| admin.files.list_files(request).await;
        let page = client.call(FILE_LIST_LABEL, req, rpc).await?;
        files.extend(page.files.into_iter().filter(is_due));
        page_token = page.next_page_token;
        if page_token.is_empty() || files.len() >= max_files {
            let vaults = if expires_before.is_some() && !output.is_json() && !output.is_quiet() {
                // The files are listed even if their vaults cannot be read.
                let all = VaultsListArgs { search: None, owner: None, tag: None };
                vaults::fetch_all(client, all).await.unwrap_or_default()
            } else {
                Vec::new()
            };
            return Ok(print::print_file_list(output, files, &vaults, !page_token.is_empty())?);
        }
    }
    client.present(FILE_LIST_LABEL, None, "no last page")
}

async fn fetch_file(client: &mut Client, file: String) -> Result<File, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.get_file(request).await;
    let response = client.call(FILE_LABEL, GetFileRequest { file }, rpc).await?;
    client.present(FILE_LABEL, response.file, "no file")
}

pub(super) async fn fetch_versions(
    client: &mut Client,
    file: &str,
) -> Result<Vec<Version>, Failure> {
    const CALL_LABEL: &str = "the list of versions";
    let (mut versions, mut page_token) = (Vec::new(), String::new());
    for _ in 0..MAX_PAGES {
        let req = ListVersionsRequest { file: file.to_owned(), page_size: PAGE_SIZE, page_token };
        let rpc = async |admin: &mut Admin, request| admin.files.list_versions(request).await;
        let page = client.call(CALL_LABEL, req, rpc).await?;
        versions.extend(page.versions);
        if page.next_page_token.is_empty() {
            return Ok(versions);
        }
        page_token = page.next_page_token;
    }
    client.present(CALL_LABEL, None, "no last page")
}

async fn send_update(
    client: &mut Client,
    req: UpdateFileRequest,
) -> Result<UpdateFileResponse, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.files.update_file(request).await;
    client.call(FILE_LABEL, req, rpc).await
}

/// Signs a URL and checks for a block, but only if the output has a place for them.
async fn fetch_display_details(
    client: &mut Client,
    output: &Output,
    file: &File,
) -> print::FileDisplayDetails {
    if output.is_json() || output.is_quiet() {
        return print::FileDisplayDetails::default();
    }
    let mut ids = Vec::new();
    if let Some(version) = &file.current {
        ids.extend((!version.split).then_some(version.content_id.as_str()));
        ids.extend(version.parts.iter().map(|part| part.blob_id.as_str()));
    }
    let is_blocked = blocks::is_any_blocked(client, &ids).await;
    print::FileDisplayDetails {
        signed: signed::signed_url_hint_if_not_public(client, file).await,
        is_blocked,
    }
}

/// Prints the updated file, and the change that propagates the update to edges.
async fn report_update(
    client: &mut Client,
    output: &Output,
    file: Option<File>,
    change: Option<Change>,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let file = client.present(FILE_LABEL, file, "no file")?;
    print_warning(&file.warning);
    let extras = fetch_display_details(client, output, &file).await;
    let show = |change: Option<&Change>| print::print_file_details(output, file, change, &extras);
    propagation::report_change(client, output, change, wait, show).await
}

/// Adds and removes tags, retrying if the file is modified concurrently.
async fn update_tags(
    client: &mut Client,
    file: String,
    add: &[String],
    remove: &[String],
) -> Result<UpdateFileResponse, Failure> {
    let mut attempts_left = MAX_UPDATE_ATTEMPTS;
    loop {
        let File { id, revision, mut tags, .. } = fetch_file(client, file.clone()).await?;
        tags.retain(|tag| !remove.contains(tag));
        for tag in add {
            if !tags.contains(tag) {
                tags.push(tag.clone());
            }
        }
        let request = UpdateFileRequest {
            file: id,
            revision,
            tags: Some(Tags { tags }),
            ..UpdateFileRequest::default()
        };
        match send_update(client, request).await {
            Err(failure) if attempts_left > 1 && failure.is_conflict() => attempts_left -= 1,
            result => return result,
        }
    }
}
