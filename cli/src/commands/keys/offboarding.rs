//! `wcdn keys delete` and `wcdn keys transfer`.

use std::io::{self, Write as _};

use serde::Serialize;
use tonic::Code;
use tonic_types::FieldViolation;
use wcdn_json::keys::offboarding::{KeyImpact, KeyTransfer};
use wcdn_proto::pb::admin::v1::{GetKeyImpactRequest, RevokeKeyRequest, TransferKeyRequest};

use super::{KEY, name_those_made_by};
use crate::{
    args::DeleteKeyArgs,
    client::{Admin, Client},
    commands::confirm::confirm,
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    receipt,
    text::{plain, quoted},
};

/// The consequences of a deletion.
#[derive(Debug, Serialize)]
struct Preview {
    #[serde(flatten)]
    impact: KeyImpact,
    transfer: Option<KeyTransfer>,
}

pub(super) async fn delete(
    client: &mut Client,
    output: &Output,
    args: DeleteKeyArgs,
) -> Result<CommandOutcome, Failure> {
    if args.dry_run {
        let preview = fetch_preview(client, &args).await?;
        return print_result(output, &preview, &preview.lines(&args.key), true);
    }
    let has_preview = show_preview(client, &args).await?;
    if !args.yes {
        let question = format!("This permanently revokes the API key {:?}.", args.key);
        confirm(&question, "the API key was not revoked")?;
    }
    if let Some(to) = &args.transfer_to {
        request_transfer(client, &args.key, "--transfer-to", to, false).await?;
    }
    let request = RevokeKeyRequest { key: args.key, reason: args.reason };
    let rpc = async |admin: &mut Admin, request| admin.keys.revoke_key(request).await;
    let response = client.call(KEY, request, rpc).await?;
    let change = client.present(KEY, response.change, "no change")?;
    let name = response.key.unwrap_or_default().name;
    if !output.is_json() {
        output.remark(&format!("revoked API key {name:?}"))?;
    }
    let outcome = receipt::committed(client, output, change, &args.wait).await?;
    if !has_preview && !response.channels.is_empty() {
        let channels = response.channels.join(", ");
        complain(&format!(
            "these alert channels still send to destinations set by the revoked key: {channels}; remove them \
             with `wcdn alerts channels delete`"
        ));
    }
    // The key could create more keys until it was revoked, so the preview may be out of date.
    name_those_made_by(client, name).await;
    Ok(outcome)
}

pub(super) async fn transfer(
    client: &mut Client,
    output: &Output,
    key: &str,
    to: &str,
    dry_run: bool,
) -> Result<CommandOutcome, Failure> {
    let moved = request_transfer(client, key, "--to", to, dry_run).await?;
    let heading = if dry_run { "Moves to the new key:" } else { "Moved to the new key:" };
    print_result(output, &moved, &transfer_lines(heading, &moved), dry_run)
}

/// Requests a transfer. Errors refer to the new key by `to_flag`.
async fn request_transfer(
    client: &mut Client,
    key: &str,
    to_flag: &str,
    to: &str,
    dry_run: bool,
) -> Result<KeyTransfer, Failure> {
    let request = TransferKeyRequest { key: key.to_owned(), to: to.to_owned(), dry_run };
    let rpc = async |admin: &mut Admin, request| admin.keys.transfer_key(request).await;
    let response = client.call(KEY, request, rpc).await.map_err(|failure| {
        failure.reword_violations(|it| {
            (it.field == "to").then(|| FieldViolation::new(to_flag, it.description.as_str()))
        })
    })?;
    Ok(response.into())
}

async fn fetch_preview(client: &mut Client, args: &DeleteKeyArgs) -> Result<Preview, Failure> {
    let request = GetKeyImpactRequest { key: args.key.clone() };
    let rpc = async |admin: &mut Admin, request| admin.keys.get_key_impact(request).await;
    let mut impact = KeyImpact::from(client.call(KEY, request, rpc).await?);
    let Some(to) = &args.transfer_to else { return Ok(Preview { impact, transfer: None }) };
    let moved = request_transfer(client, &args.key, "--transfer-to", to, true).await?;
    impact.stops.retain(|item| match item.kind.as_str() {
        "webhook" => !moved.webhooks.contains(&item.name),
        "hook" => !moved.hooks.contains(&item.name),
        _ => true,
    });
    Ok(Preview { impact, transfer: Some(moved) })
}

/// Prints the preview on standard error, and returns whether it could. An older or overloaded control plane has none, which must not
/// prevent revoking a leaked key.
async fn show_preview(client: &mut Client, args: &DeleteKeyArgs) -> Result<bool, Failure> {
    match fetch_preview(client, args).await {
        Ok(preview) => {
            let text = join_lines(&preview.lines(&args.key));
            Ok(io::stderr().write_all(text.as_bytes()).is_ok())
        }
        Err(failure) if args.transfer_to.is_some() || also_prevents_revocation(&failure) => {
            Err(failure)
        }
        Err(_) => {
            print_warning("cannot list what this key leaves behind; check later with --dry-run");
            Ok(false)
        }
    }
}

fn also_prevents_revocation(failure: &Failure) -> bool {
    let Failure::Refused { status, .. } = failure else { return false };
    matches!(status.code(), Code::NotFound | Code::PermissionDenied | Code::Unauthenticated)
}

impl Preview {
    fn lines(&self, key: &str) -> Vec<String> {
        let stops = &self.impact.stops;
        let mut lines = Vec::new();
        if let Some(moved) = &self.transfer {
            lines.extend(transfer_lines("Moves to the new key:", moved));
        }
        if !stops.is_empty() {
            lines.push("Stops with the key:".to_owned());
            lines.extend(stops.iter().map(|item| format!("  {}", item.description)));
        }
        let has_hooks = stops.iter().any(|item| matches!(item.kind.as_str(), "webhook" | "hook"));
        if has_hooks && self.transfer.is_none() {
            lines.push(
                "  To keep webhooks and purge hooks, let another key take them over:".to_owned(),
            );
            lines.push(format!("    wcdn keys transfer --to KEY {}", last_argument(key)));
        }
        lines.extend(remaining_lines("Stays valid; revoke these after the key:", &self.impact));
        lines
    }
}

/// Lists the access that outlives a key, with the commands that revoke it, and says what the list may lack.
pub(crate) fn remaining_lines(heading: &str, impact: &KeyImpact) -> Vec<String> {
    let mut lines = Vec::new();
    if !impact.remains.is_empty() {
        lines.push(heading.to_owned());
    }
    for item in &impact.remains {
        let expiry = item.expires_at.as_ref().map(|time| format!(", until {time}"));
        lines.push(format!("  {}{}", item.description, expiry.unwrap_or_default()));
        lines.extend(item.command.iter().map(|command| format!("    {command}")));
    }
    if impact.truncated {
        lines.push(
            "The list is incomplete. Revoke these, then list the rest with --dry-run.".to_owned(),
        );
    }
    if let Some(start) = &impact.history_starts_at {
        lines.push(format!(
            "The audit log starts at {start}. Older signed URLs, secrets, domains and site passwords are not listed."
        ));
    }
    lines
}

fn transfer_lines(heading: &str, moved: &KeyTransfer) -> Vec<String> {
    if moved.webhooks.is_empty() && moved.hooks.is_empty() {
        return vec!["The key has no webhooks or purge hooks that can be transferred.".to_owned()];
    }
    let mut lines = vec![heading.to_owned()];
    for name in &moved.webhooks {
        if moved.disabled_webhooks.contains(name) {
            lines.push(format!("  Webhook {name:?}, which is disabled. To enable it:"));
            lines.push(format!("    wcdn webhooks update --enable {}", last_argument(name)));
        } else {
            lines.push(format!("  Webhook {name:?}"));
        }
    }
    if !moved.webhooks.is_empty() {
        lines.push(
            "  Webhooks keep their URLs. Check that the old key's holder controls none:".to_owned(),
        );
        lines.push("    wcdn webhooks list".to_owned());
    }
    for name in &moved.hooks {
        lines.push(format!(
            "  Purge hook {name:?}, whose creator still knows its URL and secret. To replace it:"
        ));
        lines.push(format!("    wcdn cache hooks delete {}", last_argument(name)));
        lines.push(format!("    wcdn cache hooks create {}", last_argument(name)));
    }
    if !moved.hooks.is_empty() {
        lines.push(
            "  Use the new key, and keep any --all or --force that `wcdn cache hooks list` shows."
                .to_owned(),
        );
        lines.push("  Then give each hook's caller the new URL and secret.".to_owned());
    }
    lines
}

/// Quotes a name for the end of a suggested command, where it must not be read as an option.
fn last_argument(name: &str) -> String {
    let separator = if name.starts_with('-') { "-- " } else { "" };
    format!("{separator}{}", quoted(name))
}

/// Joins lines without wrapping them, so that commands can be copied.
pub(crate) fn join_lines(lines: &[String]) -> String {
    lines.iter().map(|line| plain(line) + "\n").collect()
}

fn print_result(
    output: &Output,
    document: &impl Serialize,
    lines: &[String],
    is_dry_run: bool,
) -> Result<CommandOutcome, Failure> {
    if output.is_json() {
        output.document(document)?;
        return Ok(CommandOutcome::Done);
    }
    output.write(&join_lines(lines))?;
    if lines.is_empty() {
        output.remark("found nothing that depends on this key or outlives it")?;
    }
    if is_dry_run {
        output.remark("dry run: nothing was changed")?;
    }
    Ok(CommandOutcome::Done)
}
