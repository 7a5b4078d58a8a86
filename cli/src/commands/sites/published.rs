//! The output of a deploy or a rollback: the receipt, then a summary.

use std::{io, path::PathBuf};

use serde::Serialize;
use wcdn_json::sites as json;
use wcdn_proto::pb::admin::v1::{Change, Deploy, DeployState, ImmutableFiles, Receipt, Site};

use super::{date, print_fields, shown_url, warn_if_no_url};
use crate::{
    args::{WaitArgs, sites::NoWaitArgs},
    client::Client,
    commands::upload::review::Review,
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain},
    receipt::{self, ChangeDocument, ReceiptDocument},
    table::Tone,
    text::{self, bytes, wal},
};

/// A deploy that was just published or rolled back to.
#[derive(Debug)]
pub(super) struct Published {
    pub(super) site: Site,
    pub(super) deploy: Deploy,
    pub(super) change: Option<Change>,
    /// `None` for a rollback.
    pub(super) upload: Option<UploadSummary>,
}

/// The files that a deploy uploaded, reused and skipped.
#[derive(Debug, Serialize)]
pub(super) struct UploadSummary {
    pub(super) uploaded: usize,
    pub(super) unchanged: usize,
    #[serde(skip)]
    pub(super) uploaded_bytes: u64,
    #[serde(serialize_with = "serialize_paths")]
    pub(super) skipped: Vec<PathBuf>,
    #[serde(skip_serializing_if = "Review::is_empty")]
    pub(super) risks: Review,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) immutable: Option<ImmutableSummary>,
}

/// The effect of `--immutable`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ImmutableSummary {
    files: u32,
    reused: Vec<String>,
    over_limit: u32,
}

impl From<ImmutableFiles> for ImmutableSummary {
    fn from(ImmutableFiles { files, reused, over_limit }: ImmutableFiles) -> Self {
        Self { files, reused, over_limit }
    }
}

#[derive(Debug, Serialize)]
struct PublishedJson<'a> {
    url: Option<&'a str>,
    deploy: json::Deploy,
    #[serde(flatten)]
    upload: Option<&'a UploadSummary>,
    change: Option<ChangeDocument>,
    receipt: Option<ReceiptDocument>,
}

impl Published {
    /// Waits for the receipt unless `--no-wait` was given. Prints the result even if the wait fails.
    pub(super) async fn report(
        &self,
        client: &mut Client,
        output: &Output,
        args: &NoWaitArgs,
    ) -> Result<CommandOutcome, Failure> {
        if self.is_live() {
            warn_if_no_url(&self.site);
        } else if self.url().is_empty() {
            complain(
                "warning: this deploy has no URL; previews need the operator to set sites.domain",
            );
        }
        if let Some(change) = self.change.as_ref().filter(|_| !output.is_quiet()) {
            receipt::announce(output, change, !args.no_wait)?;
        }
        if let Some(change) = self.change.as_ref().filter(|_| !args.no_wait) {
            let wait = WaitArgs { wait: true, timeout: args.timeout };
            let show = |receipt: Option<&Receipt>| self.print(output, receipt);
            return receipt::wait_and_show(client, output, &change.id, &wait, show).await;
        }
        self.print(output, None)?;
        if args.no_wait {
            return Ok(CommandOutcome::Done);
        }
        complain(
            "the change is saved and will reach the edges shortly, but it has no receipt to wait for",
        );
        Ok(CommandOutcome::Incomplete)
    }

    fn is_live(&self) -> bool {
        self.deploy.state() == DeployState::Live
    }

    fn url(&self) -> &str {
        if self.is_live() { &self.site.url } else { &self.deploy.url }
    }

    fn print(&self, output: &Output, receipt: Option<&Receipt>) -> io::Result<()> {
        let Self { deploy, change, upload, .. } = self;
        if output.is_json() {
            return output.document(&PublishedJson {
                url: Some(self.url()).filter(|url| !url.is_empty()),
                deploy: deploy.clone().into(),
                upload: upload.as_ref(),
                change: change.as_ref().map(Into::into),
                receipt: receipt.map(Into::into),
            });
        }
        if output.is_quiet() {
            return output.line(&text::plain(&deploy.id));
        }
        if let Some(receipt) = receipt {
            let result = match deploy.state() {
                DeployState::Live => "Live",
                DeployState::Preview => "Preview ready",
                _ => "Applied",
            };
            receipt::print_as(output, receipt, result)?;
        }
        let (state, _) = state_label(deploy.state());
        let mut fields = vec![("deploy", format!("{} ({state})", deploy.id))];
        if let Some(UploadSummary { uploaded, unchanged, uploaded_bytes, .. }) = upload {
            let size = bytes(*uploaded_bytes);
            fields.push(("files", format!("{uploaded} uploaded ({size}), {unchanged} unchanged")));
            fields.push((
                "cost",
                match deploy.storing_files {
                    0 => wal(deploy.cost_frost),
                    files => format!(
                        "not known yet; storing {} on Walrus in the background",
                        text::count(files.into(), "file")
                    ),
                },
            ));
        }
        fields.push(match (self.site.renews, date(deploy.expires_at_ms)) {
            (true, Some(date)) => {
                ("storage", format!("renews automatically; paid until about {date}"))
            }
            (true, None) => ("storage", "renews automatically".to_owned()),
            (false, Some(date)) => ("expires", format!("about {date}")),
            (false, None) => ("expires", "not known yet".to_owned()),
        });
        if deploy.state() == DeployState::Preview {
            let command = format!("wcdn promote {} --site {}", deploy.id, deploy.site);
            fields.push(("next", format!("to make it live, run: {command}")));
            if !deploy.branch_url.is_empty() {
                fields.push(("branch", shown_url(&deploy.branch_url, deploy.needs_pin).to_owned()));
            }
        }
        fields.push(("URL", shown_url(self.url(), deploy.needs_pin).to_owned()));
        print_fields(output, fields)
    }
}

/// Returns the name and color of a deploy's state.
pub(super) fn state_label(state: DeployState) -> (&'static str, Tone) {
    match state {
        DeployState::Unspecified => ("unknown", Tone::Plain),
        DeployState::Uploading => ("uploading", Tone::Doubtful),
        DeployState::Ready => ("ready", Tone::Plain),
        DeployState::Failed => ("failed", Tone::Bad),
        DeployState::Live => ("live", Tone::Good),
        DeployState::Superseded => ("superseded", Tone::Plain),
        DeployState::Preview => ("preview", Tone::Plain),
        DeployState::Expired => ("expired", Tone::Bad),
        DeployState::Overtaken => ("overtaken", Tone::Plain),
    }
}

/// Serializes paths as strings. A skipped file's name may be invalid UTF-8.
fn serialize_paths<S: serde::Serializer>(paths: &[PathBuf], to: S) -> Result<S::Ok, S::Error> {
    to.collect_seq(paths.iter().map(|path| path.to_string_lossy()))
}
