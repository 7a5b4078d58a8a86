//! Vault operations: create, get, list, update, empty and delete.

mod encryption;
pub mod export;
mod lifetime;
pub mod replica;
pub mod reserved_names;

use wcdn_config::Storing;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    files::log_change::FileDeletion,
    now_ms,
    vaults::{
        VaultQuery,
        change::VaultChange,
        fold_for_search,
        model::{
            TUSKY_SETTINGS_CONFLICT, Vault, VaultAccessPolicy, VaultId, VaultSettings, VaultUse,
        },
        normalize_nfc,
    },
};

use crate::{
    auth::Caller,
    committee::CommitteeTracker,
    files::ops::names,
    ops::{owners::Owner, page::PageBuilder, parse},
    publishing::TuskyEndpoints,
    purge::ops::bulk,
    records::Records,
    refusal::Refusal,
};

/// Finds a vault that the caller can access, by ID or name.
///
/// # Errors
/// [`Refusal::NoVault`], both for a missing vault and for another tenant's; [`Refusal::RoleMissing`] if the caller is a
/// member whose role is too low.
#[wcdn_boxed::boxed]
pub async fn find(records: &Records, caller: &Caller, id_or_name: &str) -> Result<Vault, Refusal> {
    let not_found = || Refusal::NoVault { vault: id_or_name.chars().take(100).collect() };
    // Stored text never contains NUL.
    if id_or_name.contains('\0') {
        return Err(not_found());
    }
    let found = records.store.in_time(records.store.vault(id_or_name)).await?;
    let vault = found.ok_or_else(not_found)?;
    if caller.can_access(&records.store, &vault).await? { Ok(vault) } else { Err(not_found()) }
}

/// Creates a vault after checking that its backend is configured, and warns if its files will expire.
pub async fn create_with_backend(
    records: &Records,
    tusky: &TuskyEndpoints,
    storing: &Storing,
    committees: &CommitteeTracker,
    caller: &Caller,
    request: admin::CreateVaultRequest,
) -> Result<admin::CreateVaultResponse, Refusal> {
    check_backend(tusky, &request.backend)?;
    let vault = create(records, caller, request).await?;
    // Tusky decides retention itself.
    let warning = match vault.backend.is_empty() && !vault.renew {
        true => lifetime::expiry_warning(&vault, storing, committees),
        false => String::new(),
    };
    Ok(admin::CreateVaultResponse { vault: Some(vault), warning })
}

/// Creates a vault.
pub async fn create(
    records: &Records,
    caller: &Caller,
    request: admin::CreateVaultRequest,
) -> Result<admin::Vault, Refusal> {
    let name = request.name.clone();
    let owner = Owner::resolve(records, caller, request.owner.clone()).await?;
    let mut settings = VaultSettings::from_request(request)?;
    settings.owner.clone_from(&owner.name);
    let vault = add(records, caller, &new_vault(caller, name, settings)?).await?;
    owner.register(records, caller).await;
    let plain_text_files = vault.settings.server_side_encryption.then_some(0);
    Ok(admin::Vault { plain_text_files, ..vault.to_wire() })
}

/// Builds a vault with validated settings, without storing it.
pub(crate) fn new_vault(
    caller: &Caller,
    name: String,
    settings: VaultSettings,
) -> Result<Vault, Refusal> {
    if settings.conflicts_with_tusky() {
        return Err(Refusal::invalid("backend", TUSKY_SETTINGS_CONFLICT));
    }
    let now = now_ms();
    Ok(Vault {
        id: VaultId::new(now),
        name: parse_name(name)?,
        settings,
        created_at_ms: now,
        created_by: caller.key.name.clone(),
        revision: 1,
        files: 0,
        bytes: 0,
    })
}

/// Stores a vault from [`new_vault`], and returns it as stored.
pub(crate) async fn add(
    records: &Records,
    caller: &Caller,
    vault: &Vault,
) -> Result<Vault, Refusal> {
    if vault.settings.server_side_encryption {
        encryption::check_can_enable(records, &vault.settings)?;
    }
    let vault = records.store.in_time(records.store.add_vault(vault, &caller.author())).await??;
    // Edges may have cached that this name does not exist.
    try_notify_edges(records, caller).await;
    Ok(vault)
}

pub async fn get(
    records: &Records,
    caller: &Caller,
    request: admin::GetVaultRequest,
) -> Result<admin::GetVaultResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let hosted_site = hosted_site(records, &vault).await?;
    let plain_text_files = encryption::count_plain_text_files(records, &vault).await?;
    let vault = Some(admin::Vault { hosted_site, plain_text_files, ..vault.to_wire() });
    Ok(admin::GetVaultResponse { vault })
}

/// Returns the name of the site whose deploys the vault holds, or an empty string.
async fn hosted_site(records: &Records, vault: &Vault) -> Result<String, Refusal> {
    let sites = records.store.in_time(records.store.hosted_sites(&[vault.id.to_string()])).await?;
    Ok(sites.into_values().next().unwrap_or_default())
}

pub async fn list(
    records: &Records,
    caller: &Caller,
    request: admin::ListVaultsRequest,
) -> Result<admin::ListVaultsResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    parse::search_terms([
        ("query", &request.query),
        ("owner", &request.owner),
        ("tag", &request.tag),
    ])?;
    let query = VaultQuery {
        scope: caller.accessible_vaults(&records.store).await?,
        text: fold_for_search(&request.query),
        owner: request.owner,
        tag: request.tag,
        exclude_sites: request.exclude_sites,
    };
    while let Some(rows) = page.next_batch_size() {
        let after = page.text_cursor()?;
        let vaults = records.store.in_time(records.store.list_vaults(&query, &after, rows)).await?;
        page.extend(vaults.iter().map(|vault| (vault.name.clone().into_bytes(), vault.to_wire())));
    }
    let (mut vaults, next_page_token): (Vec<admin::Vault>, _) = page.finish();
    let ids = Vec::from_iter(vaults.iter().map(|vault| vault.id.clone()));
    let mut sites = records.store.in_time(records.store.hosted_sites(&ids)).await?;
    for vault in &mut vaults {
        vault.hosted_site = sites.remove(&vault.id).unwrap_or_default();
    }
    Ok(admin::ListVaultsResponse { vaults, next_page_token })
}

/// Updates a vault after checking that any new backend is configured, and warns if the request turns renewal off.
pub async fn update_with_backend(
    records: &Records,
    tusky: &TuskyEndpoints,
    storing: &Storing,
    committees: &CommitteeTracker,
    caller: &Caller,
    request: admin::UpdateVaultRequest,
) -> Result<admin::UpdateVaultResponse, Refusal> {
    check_backend(tusky, request.backend.as_deref().unwrap_or_default())?;
    let disables_renewal = request.renew == Some(false);
    let mut response = update(records, caller, request).await?;
    // Tusky decides retention itself.
    let vault = response.vault.as_ref().filter(|it| disables_renewal && it.backend.is_empty());
    if let Some(vault) = vault {
        if !response.warning.is_empty() {
            response.warning.push_str("; ");
        }
        response.warning.push_str(&lifetime::expiry_warning(vault, storing, committees));
    }
    Ok(response)
}

pub async fn update(
    records: &Records,
    caller: &Caller,
    request: admin::UpdateVaultRequest,
) -> Result<admin::UpdateVaultResponse, Refusal> {
    let before = find(records, caller, &request.vault).await?;
    let revision = request.revision;
    let requested_encryption = request.server_side_encryption;
    let mut change = VaultChange::from_request(request)?;
    encryption::check_update(records, &before.settings, requested_encryption, change.access)?;
    change.name = change.name.map(parse_name).transpose()?;
    if change.access == Some(VaultAccessPolicy::Public) {
        let current = records.store.in_time(records.store.public_access(&before.id)).await?;
        if current.is_blocked() && !current.is_public() {
            let problem = "cannot be public, because the vault has an S3 public access block; \
                           remove it with `aws s3api delete-public-access-block`";
            return Err(Refusal::invalid("access", problem));
        }
    }
    // The store rejects an empty owner, and any change of it by a restricted key.
    let new_owner = change.owner.clone().filter(|owner| {
        !owner.is_empty() && *owner != before.settings.owner && !caller.key.settings.is_bound()
    });
    if let Some(name) = new_owner {
        Owner::resolve(records, caller, name).await?;
    }
    apply_change(records, caller, &before, revision, change).await
}

/// Validates and commits a change to a vault that the caller may update, and notifies edges.
pub(crate) async fn apply_change(
    records: &Records,
    caller: &Caller,
    before: &Vault,
    revision: u64,
    change: VaultChange,
) -> Result<admin::UpdateVaultResponse, Refusal> {
    let author = caller.author();
    let hosted_site = hosted_site(records, before).await?;
    let restricts = change.access.is_some_and(|access| access != VaultAccessPolicy::Public);
    let warning = match restricts && !hosted_site.is_empty() {
        true if before.settings.server_side_encryption => format!(
            "a vault's access setting does not apply to its site; to require a password for site {hosted_site:?}, \
             use `wcdn sites protect {hosted_site}`"
        ),
        true => format!(
            "site {hosted_site:?} stays public, because a vault's access setting does not apply to its site; \
             to require a password, run `wcdn sites protect {hosted_site}`; \
             to take the site offline, run `wcdn sites delete {hosted_site}`"
        ),
        false => String::new(),
    };
    let mut warnings = Vec::from_iter((!warning.is_empty()).then_some(warning));
    let usage = if hosted_site.is_empty() { VaultUse::Files } else { VaultUse::Site };
    let expected = change.clone().applied_to(before.settings.clone(), usage);
    if expected.server_side_encryption && !before.settings.server_side_encryption {
        warnings
            .extend(expected.automatic_encryption.then(|| encryption::STARTED_WARNING.to_owned()));
        // Counted first, because the publishing job starts to encrypt these files at once.
        // The counts scan the vault, and their timeout must not fail a change that protects it.
        warnings.extend(encryption::unsent_warning(records, before).await.unwrap_or_default());
    }
    let update = records.store.update_vault(&before.id, revision, change, &author);
    let vault = records.store.in_time(update).await??;
    if before.settings.server_side_encryption && !vault.settings.server_side_encryption {
        warnings.push(encryption::ENDED_WARNING.to_owned());
    }
    let change = match vault.needs_edge_update(before) {
        true => try_notify_edges(records, caller).await,
        false => None,
    };
    let plain_text_files =
        encryption::count_plain_text_files(records, &vault).await.unwrap_or_else(|_| {
            warnings.push("cannot count the files that remain in plain text on Walrus".to_owned());
            None
        });
    let vault = Some(admin::Vault { hosted_site, plain_text_files, ..vault.to_wire() });
    Ok(admin::UpdateVaultResponse { vault, change, warning: warnings.join("; ") })
}

/// Notifies edges of name changes that were just committed. A failure does not fail the request: edges are notified
/// slightly later, and there is no receipt.
pub(crate) async fn try_notify_edges(records: &Records, caller: &Caller) -> Option<admin::Change> {
    match names::notify_edges(records, caller).await {
        Ok(change) => Some(change),
        Err(refusal) => {
            tracing::warn!(
                reason = refusal.reason(),
                "cannot notify edges of changed file names now; they will be notified later"
            );
            None
        }
    }
}

pub async fn empty_vault_contents(
    records: &Records,
    caller: &Caller,
    request: admin::EmptyVaultRequest,
) -> Result<admin::EmptyVaultResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let changes = delete_all_files(records, caller, &vault, false, request.force).await?;
    Ok(admin::EmptyVaultResponse { files: vault.files, changes })
}

pub async fn delete(
    records: &Records,
    caller: &Caller,
    request: admin::DeleteVaultRequest,
) -> Result<admin::DeleteVaultResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let changes = match request.files {
        // A site is deleted with its vault, so its deploys need no protection.
        true => delete_all_files(records, caller, &vault, true, true).await?,
        false => Vec::new(),
    };
    let (store, running) = (&records.store, changes.iter().any(admin::Change::is_running));
    // A bulk job deletes the vault itself.
    if running || request.files && store.in_time(store.vault(vault.id.as_str())).await?.is_none() {
        return Ok(admin::DeleteVaultResponse { files: vault.files, changes });
    }
    let author = caller.author();
    records.store.in_time(records.store.remove_vault(&vault.id, &author)).await??;
    try_notify_edges(records, caller).await;
    let files = if request.files { vault.files } else { 0 };
    Ok(admin::DeleteVaultResponse { files, changes })
}

/// Deletes every file of a vault. Returns the change, if there were files.
async fn delete_all_files(
    records: &Records,
    caller: &Caller,
    vault: &Vault,
    removes_vault: bool,
    force: bool,
) -> Result<Vec<admin::Change>, Refusal> {
    if vault.files == 0 {
        return Ok(Vec::new());
    }
    let (deletion, vault_to_delete) =
        (FileDeletion::OfVault(vault.id.clone()), removes_vault.then(|| vault.id.clone()));
    Ok(vec![bulk::delete_files(records, caller, deletion, vault_to_delete, force).await?])
}

/// Checks a backend name. An empty name selects Walrus publishers.
///
/// # Errors
/// No Tusky endpoint has this name.
fn check_backend(tusky: &TuskyEndpoints, backend: &str) -> Result<(), Refusal> {
    if backend.is_empty() || tusky.get(backend).is_some() {
        return Ok(());
    }
    let quoted: String = backend.chars().take(80).collect();
    let names: Vec<&str> = tusky.names().collect();
    let configured = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
    let problem = format!(
        "is {quoted:?}, which is not a configured Tusky endpoint; configured endpoints: {configured}"
    );
    Err(Refusal::invalid("backend", problem))
}

fn parse_name(text: String) -> Result<String, Refusal> {
    let name = parse::name(normalize_nfc(&text))?;
    // The vault name is a segment of paths and URLs, where "." and ".." are normalized away.
    let is_dots = name == "." || name == "..";
    if is_dots || name.contains('/') || name.parse::<VaultId>().is_ok() {
        let problem = format!(
            "is {name:?}; a vault name cannot contain \"/\", be \".\" or \"..\", or look like a vault ID"
        );
        return Err(Refusal::invalid("name", problem));
    }
    Ok(name)
}
