//! `wcdn purge`, with its dry run and the confirmation for a full purge.

use std::collections::HashSet;

use serde::Serialize;
use wcdn_proto::{ContentId, ListedUrl, RemovalTarget, pb::admin::v1::PurgeRequest};

use super::{change::Asked, confirm::confirm, pins, site_option};
use crate::{
    args::PurgeArgs,
    client::{Admin, Client},
    failure::Failure,
    ids::{InvalidIds, count_distinct},
    outcome::CommandOutcome,
    output::Output,
    text::{count, quoted},
};

/// A validated purge command.
pub(super) struct PurgeCommand {
    change: Asked,
    /// The URLs of `--from-file`.
    urls: Vec<ListedUrl>,
    args: PurgeArgs,
}

/// The result of a dry run, as JSON.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
struct PurgePreviewJson {
    dry_run: bool,
    all: bool,
    ids: u64,
    /// Number of pinned blobs affected. `None` if the API key cannot list pins, or if the purge selects files.
    pinned: Option<usize>,
}

impl PurgeCommand {
    /// Validates the arguments.
    ///
    /// # Errors
    /// If the IDs are invalid.
    pub(super) fn from_args(args: PurgeArgs) -> Result<Self, InvalidIds> {
        let has_ids = !args.ids.ids.is_empty() || args.ids.from_file.is_some();
        let has_name_filter = args.files.prefix.is_some() || args.files.pattern.is_some();
        if let Some(site) = &args.site
            && (has_ids || has_name_filter)
        {
            return Err(InvalidIds::PartOfSite { site: quoted(site) });
        }
        let (change, urls) = Asked::purge(&args)?;
        Ok(Self { change, urls, args })
    }

    /// Prompts for confirmation on a terminal before purging everything.
    ///
    /// # Errors
    /// [`Failure::Declined`].
    pub(super) fn confirm(&self) -> Result<(), Failure> {
        let PurgeArgs { all, force, dry_run, yes, .. } = self.args;
        if !all || yes || dry_run {
            return Ok(());
        }
        let pinned = if force { ", including pinned content" } else { "" };
        let question = format!("This purges all cached content from every edge{pinned}.");
        confirm(&question, "cancelled; nothing was purged")
    }

    /// Sends the purge and prints the result, or previews it in a dry run.
    pub(super) async fn execute(
        mut self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        if let Some(vault) = site_option::vault_of(client, self.args.site.take()).await?
            && let Asked::Purge(request) = &mut self.change
        {
            request.files.get_or_insert_default().vault = vault;
        }
        let result = match self.args.dry_run {
            true => self.preview(client, output).await,
            false => self.change.make(client, output, &self.args.wait).await,
        };
        result.map_err(|failure| failure.with_list_lines(&self.urls))
    }

    async fn preview(
        &self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        if let Asked::Purge(request) = &self.change
            && (request.files.is_some()
                || request.ids.iter().any(|id| RemovalTarget::named(id).is_err()))
        {
            return preview_file_purge(client, output, request.clone()).await;
        }
        let ids = self.change.ids();
        let blob_ids: HashSet<_> =
            ids.iter().filter_map(|id| ContentId::named(id).ok()).map(|id| id.blob()).collect();
        let is_targeted = |id: &str| {
            self.args.all || id.parse::<ContentId>().is_ok_and(|id| blob_ids.contains(&id.blob()))
        };
        let pinned = match pins::all(client, None).await {
            Ok(pins) => Some(pins.iter().filter(|pin| is_targeted(&pin.id)).count()),
            Err(failure) if failure.is_forbidden() => None,
            Err(failure) => return Err(failure),
        };
        let ids = count_distinct(ids) as u64;
        let scope = match self.args.all {
            true => "everything".to_owned(),
            false => count(ids, "ID"),
        };
        if let Some(pinned @ 1..) = pinned.filter(|_| !self.args.force) {
            let blobs = count(pinned as u64, "pinned blob");
            let message = format!(
                "a purge of {scope} would be rejected because it includes {blobs}; add --force to purge pinned \
                 content"
            );
            return Err(Failure::Declined { told: message });
        }
        if output.is_json() {
            let (dry_run, all) = (true, self.args.all);
            output.document(&PurgePreviewJson { dry_run, all, ids, pinned })?;
        } else {
            let caveat = if pinned.is_none() { ", unless pinned content is included" } else { "" };
            output.remark(&format!("{scope} would be purged from every edge{caveat}"))?;
        }
        Ok(CommandOutcome::Done)
    }
}

/// Prints how many blobs a purge of files or URLs would remove, as counted by the control plane.
async fn preview_file_purge(
    client: &mut Client,
    output: &Output,
    request: PurgeRequest,
) -> Result<CommandOutcome, Failure> {
    let (force, request) = (request.force, PurgeRequest { dry_run: true, ..request });
    let rpc = async |admin: &mut Admin, request| admin.purge(request).await;
    let ids = client.call("purge", request, rpc).await?.matched;
    if output.is_json() {
        output.document(&PurgePreviewJson { dry_run: true, all: false, ids, pinned: None })?;
    } else {
        let caveat = if force { "" } else { ", unless pinned content is included" };
        output
            .remark(&format!("{} would be purged from every edge{caveat}", count(ids, "blob")))?;
    }
    Ok(CommandOutcome::Done)
}
