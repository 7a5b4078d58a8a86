//! `wcdn vaults`: lists, creates, updates, empties and deletes vaults.

use std::{io, path::PathBuf};

use serde::Serialize;
use wcdn_json::vaults as json;
use wcdn_proto::pb::admin::v1::{
    Change, DeleteVaultRequest, EmptyVaultRequest, GetVaultRequest, ListVaultsRequest,
    UpdateVaultRequest, Vault, VaultAccess,
};

use super::{
    confirm::confirm,
    delivery, follow, keep_warm,
    limits::{self, Kind},
    propagation, publicity, reserved_names, secrets, server_side_encryption,
};
use crate::{
    args::{
        VaultsCommand, VaultsListArgs, WaitArgs,
        vault_settings::{self, VaultSettingsArgs},
    },
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, print_warning},
    receipt::{self, ChangeDocument},
    table::Table,
    text::{self, NOTHING, count},
};

const VAULT_LIST_LABEL: &str = "the list of vaults";
const VAULT_LABEL: &str = "the vault";

/// The API's largest page size, and the maximum number of pages.
const PAGE_SIZE: u32 = 1_000;
const MAX_PAGES: usize = 10_000;

#[derive(Debug, Serialize)]
struct VaultListJson {
    vaults: Vec<json::Vault>,
}

/// A vault, and the change that propagates its update to edges.
/// Differs from REST: a missing `change` is omitted, not null.
#[derive(Debug, Serialize)]
struct UpdatedVaultJson {
    #[serde(flatten)]
    vault: json::Vault,
    #[serde(skip_serializing_if = "Option::is_none")]
    change: Option<ChangeDocument>,
}

/// The result of deleting a vault's files, as JSON.
#[derive(Debug, Serialize)]
struct EmptiedVaultJson {
    files: u64,
    changes: Vec<ChangeDocument>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    command: VaultsCommand,
) -> Result<CommandOutcome, Failure> {
    use VaultsCommand as C;
    match command {
        C::List { list: args } => list(client, output, args).await,
        C::Create { name, owner, encrypted, recovery_file, change } => {
            let encryption = encrypted.then_some(recovery_file);
            create(client, output, name, owner.unwrap_or_default(), encryption, change).await
        }
        C::Rotate { vault, recovery_file } => {
            secrets::rotate_vault_keys(client, output, &vault, recovery_file.as_deref()).await
        }
        C::Recover { vault } => secrets::recover_vault_keys(client, output, &vault).await,
        C::Show { vault } => {
            let vault = fetch_vault(client, vault).await?;
            let warm = keep_warm::fetch_summary(client, output, &vault.id).await;
            print_vault(output, vault, None)?;
            if let Some(warm) = warm {
                output.line(&format!("keep warm       {warm}"))?;
            }
            Ok(CommandOutcome::Done)
        }
        C::WarmStatus { vault } => keep_warm::show(client, output, vault).await,
        C::Follow(args) => Box::pin(follow::run(client, output, args)).await,
        C::Unfollow { vault } => Box::pin(follow::stop(client, output, vault)).await,
        C::Update { vault, name, owner, no_tags, change, wait } => {
            let request =
                UpdateVaultRequest { name, owner, ..change.to_update_request(vault, no_tags) };
            let rpc = async |admin: &mut Admin, request| admin.vaults.update_vault(request).await;
            let response = client.call(VAULT_LABEL, request, rpc).await?;
            let vault = client.present(VAULT_LABEL, response.vault, "no vault")?;
            if change.server_side_encryption || change.access.is_some() {
                publicity::announce_vault(&vault);
            }
            print_warning(&response.warning);
            if change.server_side_encryption {
                server_side_encryption::confirm_enabled(&vault)?;
            }
            delivery::confirm_applied(client, &vault, &change.delivery, change.hide_old_versions)?;
            keep_warm::apply(client, output, &vault.id, change.warm).await?;
            let show = |change: Option<&Change>| print_vault(output, vault, change);
            propagation::report_change(client, output, response.change, &wait, show).await
        }
        C::Reserved { owner } => {
            reserved_names::list(client, output, "vault", owner.unwrap_or_default()).await
        }
        C::Release { names } => reserved_names::release(client, output, "vault", names).await,
        C::Suspend { subject, args } => {
            limits::suspend(client, output, Kind::Vault, subject.name, args).await
        }
        C::Resume { subject, wait } => {
            limits::resume(client, output, Kind::Vault, subject.name, wait).await
        }
        C::Limit { subject, cap } => {
            limits::limit(client, output, Kind::Vault, subject.name, cap, None).await
        }
        C::Empty { vault, yes, force, wait } => {
            delete_all_files(client, output, vault, yes, force, &wait).await
        }
        C::Rm { vault, files, yes, wait } => remove(client, output, vault, files, yes, &wait).await,
    }
}

pub(super) async fn list(
    client: &mut Client,
    output: &Output,
    args: VaultsListArgs,
) -> Result<CommandOutcome, Failure> {
    let vaults = fetch_all(client, args).await?;
    if output.is_json() {
        let vaults = vaults.into_iter().map(vault_to_json).collect();
        output.document(&VaultListJson { vaults })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["NAME", "TENANT", "FILES", "SIZE", "ID", "ACCESS", "TAGS"]);
    for vault in &vaults {
        table.row([
            (&vault.name).into(),
            (&vault.owner).into(),
            vault.files.to_string().into(),
            output.size(vault.bytes).into(),
            (&vault.id).into(),
            access_label(vault.access()).unwrap_or(NOTHING).into(),
            vault.tags.join(", ").into(),
        ]);
    }
    output.table(&table)?;
    if vaults.is_empty() {
        output.remark("no matching vaults are visible to this API key")?;
    }
    Ok(CommandOutcome::Done)
}

pub(super) async fn fetch_all(
    client: &mut Client,
    args: VaultsListArgs,
) -> Result<Vec<Vault>, Failure> {
    let (mut vaults, mut page_token) = (Vec::new(), String::new());
    for _ in 0..MAX_PAGES {
        let VaultsListArgs { search, owner, tag } = &args;
        let req = ListVaultsRequest {
            exclude_sites: false,
            page_size: PAGE_SIZE,
            page_token,
            query: search.clone().unwrap_or_default(),
            owner: owner.clone().unwrap_or_default(),
            tag: tag.clone().unwrap_or_default(),
        };
        let rpc = async |admin: &mut Admin, request| admin.vaults.list_vaults(request).await;
        let page = client.call(VAULT_LIST_LABEL, req, rpc).await?;
        vaults.extend(page.vaults);
        if page.next_page_token.is_empty() {
            return Ok(vaults);
        }
        page_token = page.next_page_token;
    }
    client.present(VAULT_LIST_LABEL, None, "no last page")
}

/// Creates a vault. It is encrypted if `encryption` is set, whose inner value is the file for the recovery code.
async fn create(
    client: &mut Client,
    output: &Output,
    name: String,
    owner: String,
    encryption: Option<Option<PathBuf>>,
    args: VaultSettingsArgs,
) -> Result<CommandOutcome, Failure> {
    let request = args.to_create_request(name, owner);
    let vault = match encryption {
        Some(recovery_file) => {
            secrets::create_encrypted_vault(client, request, recovery_file.as_deref()).await?
        }
        None => {
            let rpc = async |admin: &mut Admin, request| admin.vaults.create_vault(request).await;
            let response = client.call(VAULT_LABEL, request, rpc).await?;
            print_warning(&response.warning);
            client.present(VAULT_LABEL, response.vault, "no vault")?
        }
    };
    if args.server_side_encryption {
        server_side_encryption::confirm_enabled(&vault)?;
    }
    publicity::announce_vault(&vault);
    delivery::confirm_applied(client, &vault, &args.delivery, args.hide_old_versions)?;
    // The vault exists even if the next call fails, so it is printed first.
    let id = vault.id.clone();
    print_vault(output, vault, None)?;
    keep_warm::apply(client, output, &id, args.warm).await?;
    Ok(CommandOutcome::Done)
}

async fn fetch_vault(client: &mut Client, vault: String) -> Result<Vault, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.vaults.get_vault(request).await;
    let response = client.call(VAULT_LABEL, GetVaultRequest { vault }, rpc).await?;
    client.present(VAULT_LABEL, response.vault, "no vault")
}

async fn delete_all_files(
    client: &mut Client,
    output: &Output,
    vault: String,
    yes: bool,
    force: bool,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let Vault { id, name, files, hosted_site, server_side_encryption: is_encrypted, .. } =
        fetch_vault(client, vault).await?;
    if !hosted_site.is_empty() {
        print_warning(&format!(
            "vault {name:?} holds the files of all deploys of site {hosted_site:?}"
        ));
    }
    if files > 0 && !yes {
        let file_count = count(files, "file");
        confirm(
            &format!("This permanently deletes {file_count} in vault {name:?}."),
            "cancelled; nothing was deleted",
        )?;
    }
    let rpc = async |admin: &mut Admin, request| admin.vaults.empty_vault(request).await;
    let response = client.call(VAULT_LABEL, EmptyVaultRequest { vault: id, force }, rpc).await?;
    let files = count(response.files, "file");
    let message = match is_deletion_running(&response.changes) {
        true => format!("emptying vault {name:?} in the background: {files} to delete"),
        false => format!("emptied vault {name:?}: {files} deleted"),
    };
    if is_encrypted && response.files > 0 && !output.is_json() && !output.is_quiet() {
        server_side_encryption::print_deletion_notice();
    }
    report_deletion(client, output, &message, response.files, response.changes, wait).await
}

async fn remove(
    client: &mut Client,
    output: &Output,
    vault: String,
    with_files: bool,
    yes: bool,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let Vault { id, name, files, hosted_site, server_side_encryption: is_encrypted, .. } =
        fetch_vault(client, vault).await?;
    if !hosted_site.is_empty() {
        print_warning(&format!(
            "vault {name:?} holds site {hosted_site:?}; deleting the vault also deletes the site"
        ));
    }
    // The control plane rejects deleting a non-empty vault, unless its files are deleted too.
    if !yes && (files == 0 || with_files) {
        let file_count = count(files, "file");
        let prompt = format!("This permanently deletes vault {name:?} and its {file_count}.");
        confirm(&prompt, "cancelled; nothing was deleted")?;
    }
    let request = DeleteVaultRequest { vault: id, files: with_files };
    let rpc = async |admin: &mut Admin, request| admin.vaults.delete_vault(request).await;
    let response = client.call(VAULT_LABEL, request, rpc).await?;
    let state = if is_deletion_running(&response.changes) { "started deleting" } else { "deleted" };
    let message = format!("{state} vault {name:?} and its {}", count(response.files, "file"));
    if is_encrypted && response.files > 0 && !output.is_json() && !output.is_quiet() {
        server_side_encryption::print_deletion_notice();
    }
    report_deletion(client, output, &message, response.files, response.changes, wait).await
}

/// Whether the deletion continues in the background.
fn is_deletion_running(changes: &[Change]) -> bool {
    changes.iter().any(|change| change.committed_at_ms == 0)
}

/// Reports a deletion and, if requested, waits until edges have applied it. The last change's receipt covers all of
/// them.
async fn report_deletion(
    client: &mut Client,
    output: &Output,
    message: &str,
    files: u64,
    changes: Vec<Change>,
    wait: &WaitArgs,
) -> Result<CommandOutcome, Failure> {
    let last = changes.last().cloned();
    if output.is_json() && (last.is_none() || !wait.wait) {
        let changes = changes.iter().map(ChangeDocument::from).collect();
        output.document(&EmptiedVaultJson { files, changes })?;
        return Ok(CommandOutcome::Done);
    }
    if !output.is_json() {
        output.remark(message)?;
    }
    if files > 0 {
        server_side_encryption::print_unencrypted_notice(output)?;
    }
    match last {
        Some(last) => receipt::committed(client, output, last, wait).await,
        None => Ok(CommandOutcome::Done),
    }
}

/// Prints one vault, or only its ID in quiet mode.
fn print_vault(output: &Output, vault: Vault, change: Option<&Change>) -> io::Result<()> {
    let vault = vault_to_json(vault);
    if output.is_json() {
        output.document(&UpdatedVaultJson { vault, change: change.map(ChangeDocument::from) })
    } else if output.is_quiet() {
        output.line(&text::plain(&vault.id))
    } else {
        print_fields(output, vault)
    }
}

fn print_fields(output: &Output, vault: json::Vault) -> io::Result<()> {
    for (label, value) in vault_settings::describe(vault, |bytes| output.size(bytes)) {
        let value = if value.is_empty() { NOTHING } else { &value };
        output.line(&text::plain(&format!("{label:<15} {value}")))?;
    }
    Ok(())
}

fn access_label(access: VaultAccess) -> Option<&'static str> {
    match access {
        VaultAccess::Unspecified => None,
        VaultAccess::Public => Some("public"),
        VaultAccess::Key => Some("key"),
        VaultAccess::Private => Some("private"),
    }
}

/// Differs from REST: an unset `access` is null, and an unset `createdAt` is the Unix epoch.
fn vault_to_json(vault: Vault) -> json::Vault {
    let access = access_label(vault.access()).map(str::to_owned);
    json::Vault { access, created_at: text::time(vault.created_at_ms), ..vault.into() }
}
