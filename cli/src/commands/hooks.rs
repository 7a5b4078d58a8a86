//! Hooks: listed, made and ended.

use serde::Serialize;
use wcdn_json::purge::hooks as json;
use wcdn_proto::pb::admin::v1::{CreateHookRequest, DeleteHookRequest, Hook, ListHooksRequest};

use crate::{
    args::{HooksArgs, HooksCommand},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
    table::Table,
    text::{self, NOTHING},
};

#[derive(Debug, Serialize)]
struct Document {
    hooks: Vec<json::Hook>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: HooksArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command {
        None | Some(HooksCommand::List) => list(client, output).await,
        Some(HooksCommand::Create { name, all, force }) => {
            create(client, output, CreateHookRequest { name, all, force }).await
        }
        Some(HooksCommand::Delete { id }) => {
            let rpc = async |admin: &mut Admin, request| admin.hooks.delete_hook(request).await;
            client.call("the purge hook", DeleteHookRequest { id }, rpc).await?;
            output.remark("purge hook deleted")?;
            Ok(CommandOutcome::Done)
        }
    }
}

async fn list(client: &mut Client, output: &Output) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.hooks.list_hooks(request).await;
    let told = client.call("the purge hook list", ListHooksRequest {}, rpc).await?;
    let hooks: Vec<json::Hook> = told.hooks.into_iter().map(hook_document).collect();
    if output.is_json() {
        output.document(&Document { hooks })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["ID", "NAME", "PERMISSIONS", "LAST USED", "CREATED BY", "EXPIRES"]);
    for hook in &hooks {
        let may = match (hook.all, hook.force) {
            (false, false) => "purge",
            (true, false) => "purge, all",
            (false, true) => "purge, pinned",
            (true, true) => "purge, all, pinned",
        };
        let used = hook.used_at.as_deref().unwrap_or(NOTHING);
        let (id, name, by) = (&hook.id, &hook.name, &hook.created_by);
        let end = hook.expires_at.as_deref().unwrap_or("never");
        table.row([id.into(), name.into(), may.into(), used.into(), by.into(), end.into()]);
    }
    output.table(&table)?;
    if hooks.is_empty() {
        output.remark("no purge hooks found")?;
    }
    Ok(CommandOutcome::Done)
}

async fn create(
    client: &mut Client,
    output: &Output,
    question: CreateHookRequest,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.hooks.create_hook(request).await;
    let made = client.call("the purge hook", question, rpc).await?;
    let (path, secret) = (made.path, made.secret);
    if output.is_json() {
        let hook = made.hook.map(hook_document);
        output.document(&json::MadeHook { path, secret, hook })?;
        return Ok(CommandOutcome::Done);
    }
    output.line(&text::plain(&format!("{:<15} {path}", "path")))?;
    output.line(&text::plain(&format!("{:<15} {secret}", "secret")))?;
    output.remark("save the path and the secret now; they will not be shown again")?;
    if let Some(end) = made.hook.and_then(|hook| hook_document(hook).expires_at) {
        output.remark(&format!(
            "this purge hook expires at {end}, together with the API key that created it"
        ))?;
    }
    Ok(CommandOutcome::Done)
}

/// Differs from REST: an unset `createdAt` is the Unix epoch, not null.
fn hook_document(hook: Hook) -> json::Hook {
    json::Hook { created_at: text::time(hook.created_at_ms), ..hook.into() }
}
