//! API keys: listed, made, changed, rotated and ended.

pub(super) mod offboarding;
mod s3;
mod secret;

use std::collections::HashSet;

use serde::Serialize;
use tonic_types::FieldViolation;
use wcdn_json::keys::{Key, roles::KEY_ROLES};
use wcdn_proto::{
    ByteSize, Scopes,
    pb::admin::v1::{
        ApiKey, CreateKeyRequest, GetCallerRequest, GetKeyRequest, KeySettings, ListKeysRequest,
        RotateKeyRequest, UpdateKeyRequest,
    },
};

use super::{login::describe_identity, sites::fetch_site};
use crate::{
    args::{KeysArgs, KeysCommand, SettingsArgs},
    client::{Admin, Client},
    failure::Failure,
    outcome::CommandOutcome,
    output::{Output, complain, print_warning},
    table::Table,
    text::{self, Moment, NOTHING},
};

const LIST: &str = "the API key list";
const KEY: &str = "the API key";

/// The most that the service gives at once, and a bound for how many pages there may be.
const PAGE: u32 = 1_000;
const MAX_PAGES: usize = 1_000;

#[derive(Debug, Serialize)]
struct Document {
    keys: Vec<Key>,
}

pub(super) async fn run(
    client: &mut Client,
    output: &Output,
    args: KeysArgs,
) -> Result<CommandOutcome, Failure> {
    match args.command {
        None => list(client, output, args.list.ended).await,
        Some(KeysCommand::List(args)) => list(client, output, args.ended).await,
        Some(KeysCommand::Create { name, all_tenants, settings }) => {
            create(client, output, name, all_tenants, settings).await
        }
        Some(KeysCommand::Show { key }) => {
            let key = get(client, key).await?;
            show(output, key)
        }
        Some(KeysCommand::Set { key, settings }) => set(client, output, key, settings).await,
        Some(KeysCommand::Rotate { key, grace, at, token }) => {
            let grace_ms = grace.map(|grace| text::millis(grace.duration()));
            let at_ms = at.map_or(0, Moment::unix_ms);
            let request = RotateKeyRequest { key, grace_ms, at_ms };
            secret::rotate(client, output, request, token.text()).await
        }
        Some(KeysCommand::Revoke(args)) => offboarding::delete(client, output, args).await,
        Some(KeysCommand::Transfer { key, to, dry_run }) => {
            offboarding::transfer(client, output, &key, &to, dry_run).await
        }
        Some(KeysCommand::S3 { key }) => s3::run(client, output, key).await,
    }
}

pub(super) async fn whoami(
    client: &mut Client,
    output: &Output,
) -> Result<CommandOutcome, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.keys.get_caller(request).await;
    let response = client.call(KEY, GetCallerRequest {}, rpc).await?;
    let mut key = client.present(KEY, response.key, "no key")?;
    if !output.is_json() {
        if let (Some(session), Some(settings)) = (&response.session, &mut key.settings) {
            settings.expires_at_ms = session.expires_at_ms;
        }
        let identity = describe_identity(output, &key.name, response.session.as_ref());
        output.remark(&format!("using {identity} at {}", client.address()))?;
    }
    show(output, key)
}

async fn all(client: &mut Client, ended: bool) -> Result<Vec<ApiKey>, Failure> {
    let (mut keys, mut page_token) = (Vec::new(), String::new());
    let mut pages = 0..MAX_PAGES;
    while pages.next().is_some() {
        let question = ListKeysRequest { page_size: PAGE, page_token, ended };
        let rpc = async |admin: &mut Admin, request| admin.keys.list_keys(request).await;
        let page = client.call(LIST, question, rpc).await?;
        keys.extend(page.keys);
        page_token = page.next_page_token;
        if page_token.is_empty() {
            break;
        }
    }
    Ok(keys)
}

async fn list(
    client: &mut Client,
    output: &Output,
    ended: bool,
) -> Result<CommandOutcome, Failure> {
    let keys = all(client, ended).await?;
    if output.is_json() {
        output.document(&Document { keys: keys.into_iter().map(key_document).collect() })?;
        return Ok(CommandOutcome::Done);
    }
    let mut table = Table::new(["ID", "NAME", "STATE", "LAST USED", "LAST IP", "ACCESS", "SCOPES"]);
    // Scripts depend on the positions of the columns.
    if output.is_quiet() {
        table.hide(&["ACCESS"]);
    }
    table.set_secondary(&["ID", "LAST IP", "LAST USED"]);
    for key in keys {
        let (state, used) = (state(output, &key), output.time(key.used_at_ms));
        let access = describe_access(&key_document(key.clone()));
        let scopes = key.settings.unwrap_or_default().scopes.join(" ");
        let from = if key.used_from.is_empty() { NOTHING } else { &key.used_from };
        table.row([
            (&key.id).into(),
            (&key.name).into(),
            state.into(),
            used.into(),
            from.into(),
            access.into(),
            scopes.into(),
        ]);
    }
    output.table(&table)?;
    Ok(CommandOutcome::Done)
}

/// Describes the tenants and vaults that a key is restricted to.
pub(super) fn describe_access(key: &Key) -> String {
    let owners = key.owners.iter().map(|owner| format!("tenant {owner}"));
    let vaults = key.vaults.iter().map(|vault| format!("vault {vault}"));
    let shared = key.member_only.then(|| "shared vaults".to_owned());
    let parts: Vec<String> = owners.chain(vaults).chain(shared).collect();
    if parts.is_empty() { "all vaults".to_owned() } else { parts.join(", ") }
}

/// Warns that `--role ci` alone does not allow uploads to a `--vault`.
fn warn_about_ci_role(args: &SettingsArgs) {
    let can_upload =
        args.scopes.iter().any(|it| matches!(it.as_str(), "files:upload" | "files:write" | "*"));
    if args.role.as_deref() == Some("ci") && !args.vaults.is_empty() && !can_upload {
        print_warning(
            "--role ci only deploys sites, and cannot upload to other vaults; to allow uploads, run \
             `wcdn keys update KEY --role ci --scope files:upload`",
        );
    }
}

/// Prints a key's access if it has both owners and vaults, which users may mistake for an intersection.
fn note_combined_access(key: &ApiKey) {
    let key = key_document(key.clone());
    if !key.owners.is_empty() && !key.vaults.is_empty() {
        let owners = key.owners.join(", ");
        let vaults = key.vaults.join(", ");
        complain(&format!(
            "note: --tenant, --site and --vault add up: this key can access all vaults of {owners}, plus {vaults}"
        ));
    }
}

/// Replaces the request field `owners` with the flag that sets it.
fn name_tenant_flag(violation: &FieldViolation) -> Option<FieldViolation> {
    let problem = violation.description.as_str();
    violation.field.starts_with("owners").then(|| FieldViolation::new("--tenant", problem))
}

/// Prints the scopes that an update removed, because users expect `--scope` to add one.
fn note_lost_scopes(former: &[String], key: &ApiKey) {
    let current = key.settings.iter().flat_map(|settings| &settings.scopes);
    let current = current.cloned().collect::<Vec<_>>().join(" ").parse().unwrap_or(Scopes::ALL);
    let is_lost = |name: &&String| name.parse().is_ok_and(|it| current.lacks(it).is_some());
    let lost: Vec<&str> = former.iter().filter(is_lost).map(String::as_str).collect();
    if !lost.is_empty() {
        let lost = lost.join(", ");
        complain(&format!("note: --scope and --role replace the scopes; the key has lost {lost}"));
    }
}

/// Adds the scopes of `--role` and the vaults of `--site`.
async fn expand_shorthands(
    client: &mut Client,
    mut args: SettingsArgs,
) -> Result<SettingsArgs, Failure> {
    if let Some(role) = KEY_ROLES.iter().find(|role| args.role.as_deref() == Some(role.name)) {
        args.scopes.extend(role.scopes.iter().map(|&scope| scope.to_owned()));
    }
    for site in &args.sites {
        args.vaults.push(fetch_site(client, site).await?.vault_id);
    }
    Ok(args)
}

async fn create(
    client: &mut Client,
    output: &Output,
    name: String,
    all_tenants: bool,
    args: SettingsArgs,
) -> Result<CommandOutcome, Failure> {
    warn_about_ci_role(&args);
    let args = expand_shorthands(client, args).await?;
    let has_no_scopes = args.scopes.is_empty();
    let has_no_vaults = args.vaults.is_empty();
    let all_tenants = all_tenants || args.any_owner;
    let settings = Some(applied(args, KeySettings::default()));
    let question = CreateKeyRequest { name, settings, all_tenants };
    let rpc = async |admin: &mut Admin, request| admin.keys.create_key(request).await;
    let made = client.call(KEY, question, rpc).await.map_err(|failure| {
        failure.reword_violations(|it| match it.field.as_str() {
            "scopes" if has_no_scopes => Some(FieldViolation::new(
                "--role or --scope",
                "is required, such as --role developer or --scope cache:purge",
            )),
            "vaults" if has_no_vaults => Some(FieldViolation::new(
                "--tenant, --site, --vault or --member-only",
                "is required; to let the key access the vaults of every tenant, pass --all-tenants",
            )),
            _ => name_tenant_flag(it),
        })
    })?;
    let key = client.present(KEY, made.key, "no key")?;
    note_combined_access(&key);
    secret::print(output, &made.text, key)
}

async fn get(client: &mut Client, key: String) -> Result<ApiKey, Failure> {
    let rpc = async |admin: &mut Admin, request| admin.keys.get_key(request).await;
    let told = client.call(KEY, GetKeyRequest { key }, rpc).await?;
    client.present(KEY, told.key, "no key")
}

async fn set(
    client: &mut Client,
    output: &Output,
    key: String,
    args: SettingsArgs,
) -> Result<CommandOutcome, Failure> {
    warn_about_ci_role(&args);
    let args = expand_shorthands(client, args).await?;
    let before = get(client, key.clone()).await?;
    let revision = before.revision;
    let before = before.settings.unwrap_or_default();
    let former_scopes = before.scopes.clone();
    let all_tenants = args.any_vault || args.any_owner || args.member_only == Some(false);
    let settings = Some(applied(args, before));
    let question = UpdateKeyRequest { key, revision, settings, all_tenants };
    let rpc = async |admin: &mut Admin, request| admin.keys.update_key(request).await;
    let told = client.call(KEY, question, rpc).await;
    let told = told.map_err(|failure| failure.reword_violations(name_tenant_flag))?;
    let key = client.present(KEY, told.key, "no key")?;
    note_lost_scopes(&former_scopes, &key);
    note_combined_access(&key);
    show(output, key)
}

/// Whoever had a key that is ended may have made others with it, and others with those.
async fn name_those_made_by(client: &mut Client, name: String) {
    // It is done, whether or not this can be told. What was made by way of a key that ended before is told, too.
    let Ok(keys) = all(client, true).await else { return };
    let (mut makers, mut next) = (vec![name], 0);
    while let Some(maker) = makers.get(next).cloned() {
        let made = keys.iter().filter(|key| key.created_by == maker);
        makers.extend(made.map(|key| key.name.clone()));
        next += 1;
    }
    let made: HashSet<String> = makers.into_iter().skip(1).collect();
    let good = keys.iter().filter(|key| made.contains(&key.name) && is_good(key));
    let good: Vec<&str> = good.map(|key| key.name.as_str()).collect();
    if !good.is_empty() {
        let good = good.join(", ");
        complain(&format!(
            "API keys created with this key are still valid: {good}; revoke them with `wcdn keys delete`"
        ));
    }
}

/// What is given in the place of what was.
fn applied(args: SettingsArgs, before: KeySettings) -> KeySettings {
    let some = |given: Vec<String>, before| if given.is_empty() { before } else { given };
    let unless = |is_any, before: Vec<String>| if is_any { Vec::new() } else { before };
    KeySettings {
        scopes: some(args.scopes, before.scopes),
        vaults: some(args.vaults, unless(args.any_vault, before.vaults)),
        owners: some(args.owners, unless(args.any_owner, before.owners)),
        networks: some(args.networks, unless(args.any_network, before.networks)),
        per_minute: args.per_minute.unwrap_or(before.per_minute),
        expires_at_ms: args.expires.map_or(before.expires_at_ms, Moment::unix_ms),
        max_file: args.max_file.map_or(before.max_file, ByteSize::bytes),
        max_bytes: args.max_bytes.map_or(before.max_bytes, ByteSize::bytes),
        member_only: args.member_only.or(before.member_only),
        rotate_every_days: args.rotate_every.or(before.rotate_every_days),
        ends_if_not_rotated: args.ends_if_not_rotated.or(before.ends_if_not_rotated),
    }
}

fn show(output: &Output, key: ApiKey) -> Result<CommandOutcome, Failure> {
    if output.is_json() {
        output.document(&key_document(key))?;
        return Ok(CommandOutcome::Done);
    }
    let state = state(output, &key);
    let document = key_document(key);
    let or_nothing = |time: Option<String>| time.unwrap_or_else(|| NOTHING.to_owned());
    let list = |texts: Vec<String>, none: &str| {
        if texts.is_empty() { none.to_owned() } else { texts.join(" ") }
    };
    let default = output.wording("server default", "as every key");
    let per_minute = document.per_minute.map_or(default.to_owned(), |n| n.to_string());
    let size = |bytes| output.size(bytes);
    let max_file = document.max_file.map_or(default.to_owned(), size);
    let most = document.max_bytes.map(size).map_or(String::new(), |most| {
        output.wording(format!(" (quota: {most})"), format!(" of {most} at most"))
    });
    let is_bound = !document.vaults.is_empty() || !document.owners.is_empty();
    let others = match (document.member_only, is_bound) {
        (true, _) => output.wording("shared vaults only", "those shared with it"),
        (false, true) => NOTHING,
        (false, false) => "all",
    };
    let no_vaults = match document.owners.is_empty() {
        true => others,
        false => output.wording("all vaults of the tenants below", others),
    };
    for (what, value) in [
        ("id", document.id),
        ("name", document.name),
        ("state", state),
        ("scopes", list(document.scopes, NOTHING)),
        ("vaults", list(document.vaults, no_vaults)),
        (output.wording("tenants", "owners"), list(document.owners, others)),
        ("networks", list(document.networks, "all")),
        (output.wording("requests/minute", "per minute"), per_minute),
        ("expires", document.expires_at.unwrap_or_else(|| "never".to_owned())),
        (output.wording("max file size", "largest file"), max_file),
        ("uploaded", format!("{}{most}", size(document.uploaded_bytes))),
        ("created", or_nothing(document.created_at)),
        ("created by", or_nothing(document.created_by)),
        ("rotated", or_nothing(document.rotated_at)),
        (
            output.wording("rotation due", "to be rotated"),
            document.rotate_at.unwrap_or_else(|| "never".to_owned()),
        ),
        (output.wording("grace until", "previous until"), or_nothing(document.previous_until)),
        (output.wording("last used", "used"), or_nothing(document.used_at)),
        (output.wording("last IP", "used from"), or_nothing(document.used_from)),
    ] {
        let value = if value.is_empty() { NOTHING } else { &value };
        output.line(&text::plain(&format!("{what:<15} {value}")))?;
    }
    Ok(CommandOutcome::Done)
}

fn is_good(key: &ApiKey) -> bool {
    let expires_at_ms = key.settings.as_ref().map_or(0, |it| it.expires_at_ms);
    key.revoked_at_ms == 0 && (expires_at_ms == 0 || expires_at_ms > Moment::now().unix_ms())
}

fn state(output: &Output, key: &ApiKey) -> String {
    let active = output.wording("active", "good");
    if key.revoked_at_ms > 0 {
        "revoked".to_owned()
    } else if !is_good(key) {
        "expired".to_owned()
    } else if key.previous_until_ms > Moment::now().unix_ms() {
        format!("{active}, rotated")
    } else {
        active.to_owned()
    }
}

/// Differs from REST: an unset `createdBy` or `usedFrom` is empty, not null.
fn key_document(mut key: ApiKey) -> Key {
    // Older control planes send only vault IDs.
    if let Some(settings) = key.settings.as_ref().filter(|_| key.vault_names.is_empty()) {
        key.vault_names.clone_from(&settings.vaults);
    }
    Key {
        created_by: Some(key.created_by.clone()),
        used_from: Some(key.used_from.clone()),
        ..key.into()
    }
}
