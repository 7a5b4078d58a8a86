//! Publishing operations: retrying failed uploads, and estimating costs.

mod unstorable;

use std::collections::HashMap;

use wcdn_crypto::content::ciphertext_len;
use wcdn_daemon::fair::OwnerKey;
use wcdn_proto::{
    Scope,
    pb::admin::v1::{self as admin, VersionState},
};
use wcdn_store::{
    files::{model::FileName, stored_content::CertifiedCopy},
    sites::model::MAX_DEPLOY_FILES,
    vaults::model::Vault,
};

use self::unstorable::PurchaseLimits;
pub use self::unstorable::{unstorable_object_warning, warn_if_unstorable};
use super::{Publishing, estimate::SplitEstimate};
use crate::{
    auth::Caller,
    files,
    ops::{owners::Owner, parse},
    price::storage_units,
    records::Records,
    refusal::Refusal,
    uploads::UploadPipeline,
    vaults,
};

/// Maximum number of files that the warnings of an estimate describe.
const MAX_WARNINGS: usize = 20;

/// Queues the retained uploads of a file or a vault again.
///
/// # Errors
/// [`Refusal::NotRetained`] if the file has failed and its bytes are gone.
pub async fn requeue_retained_uploads(
    records: &Records,
    caller: &Caller,
    request: admin::RetryUploadsRequest,
) -> Result<admin::RetryUploadsResponse, Refusal> {
    let (vault, file) = match (request.file.as_str(), request.vault.as_str()) {
        ("", "") => return Err(Refusal::invalid("file", "is empty; set either file or vault")),
        ("", vault) => (vaults::ops::find(records, caller, vault).await?.id, None),
        (file, vault) => {
            let file = files::ops::find(records, caller, file).await?;
            if !vault.is_empty() {
                return Err(Refusal::invalid("vault", "cannot be combined with file"));
            }
            (file.vault.clone(), Some(file))
        }
    };
    let (store, author) = (&records.store, caller.author());
    let queued = store.retry_uploads(&vault, file.as_ref().map(|it| &it.id), &author).await?;
    match file {
        Some(file) if queued == 0 && file.current.stored.state == VersionState::Failed => {
            Err(Refusal::NotRetained { name: file.name.to_string() })
        }
        _ => Ok(admin::RetryUploadsResponse { queued }),
    }
}

/// Estimates the cost of the files that a vault does not have yet, and reports those that exceed a limit.
pub async fn estimate_cost(
    records: &Records,
    publishing: &Publishing,
    intake: &UploadPipeline,
    caller: &Caller,
    request: admin::EstimateCostRequest,
) -> Result<admin::EstimateCostResponse, Refusal> {
    let admin::EstimateCostRequest { vault, files, epochs } = request;
    if files.len() > MAX_DEPLOY_FILES {
        return Err(Refusal::invalid(
            "files",
            format!("has {} entries; the maximum is {MAX_DEPLOY_FILES}", files.len()),
        ));
    }
    let vault = match vault.as_str() {
        "" => None,
        name => Some(vaults::ops::find(records, caller, name).await?),
    };
    let settings = vault.as_ref().map(|vault| &vault.settings);
    let own_epochs = parse::epochs(epochs)?;
    let vault_epochs = settings.map_or(0, |it| it.epochs);
    let epochs = publishing.effective_epochs(own_epochs, vault_epochs);
    let (store, is_deploy, mut stored) =
        (&records.store, files.iter().all(|file| file.name.is_empty()), HashMap::new());
    // A key that cannot read files must not learn which content the vault has.
    if let Some(vault) = &vault
        && (caller.needs(Scope::FilesRead).is_ok()
            || caller.needs(Scope::SitesPreview).is_ok()
                && store.in_time(store.is_site_vault(&vault.id)).await?)
        && files.iter().any(|file| !file.digest.is_empty())
    {
        let names: Vec<_> =
            files.iter().filter_map(|file| FileName::parse(&file.name).ok()).collect();
        let read = store.in_time(store.stored_digests(&vault.id, (!is_deploy).then_some(&names)));
        stored = store.in_turn(vault.owner_key(), read).await?;
    }
    // An upload extends storage that ends too soon, but a deploy does not send such files.
    let term_to_buy = |copy: CertifiedCopy| {
        let term = publishing.term_of_copy(copy, own_epochs, vault_epochs);
        (!is_deploy && !term.is_covered_until(copy.end_epoch)).then_some(term.epochs)
    };
    // File sizes by term, and by the blob that is bought again for them, which is `None` for new content.
    let mut groups: HashMap<_, Vec<u64>> = HashMap::new();
    let max_file_bytes = intake.size_limit(caller.key.settings.max_file);
    let mut oversized_files = Vec::new();
    let mut rejected_types = Vec::new();
    let mut new_files = Vec::new();
    for (position, file) in (0_u32..).zip(&files) {
        let known = stored.insert(file.digest.to_vec(), None).filter(|_| !file.digest.is_empty());
        // An upload sends every file, but a deploy sends only new content.
        let is_sent = !is_deploy || known.is_none();
        if is_sent && file.size > max_file_bytes {
            oversized_files.push(position);
        } else if known.is_none() {
            new_files.push(file);
        }
        if let Some(admin::FileSample { name, declared, prefix }) = &file.sample {
            let is_checked = is_sent && file.size <= max_file_bytes;
            let media = intake.rejected_type(prefix, declared, name).filter(|_| is_checked);
            rejected_types.push(media.unwrap_or_default());
        }
        let purchase = match known {
            None => Some((epochs, None)),
            Some(Some(copy)) if file.size > 0 => term_to_buy(copy).map(|it| (it, Some(copy.blob))),
            Some(_) => None,
        };
        let Some(purchase) = purchase else { continue };
        groups.entry(purchase).or_default().push(file.size);
    }
    let price = publishing.0.price();
    let batches = settings.is_none_or(|it| it.batches);
    let owner = vault.as_ref().map_or(OwnerKey::NONE, |vault| vault.owner_key());
    let mut costs = Vec::new();
    let mut splits = Vec::new();
    let uses_walrus = settings.is_none_or(|it| it.backend.is_empty());
    let part_size = if uses_walrus { publishing.0.uploads.part_size.bytes() } else { 0 };
    for (&(epochs, blob), sizes) in &groups {
        let unit_frost = price.unit_frost(epochs);
        let blob_cost = |len| storage_units(publishing.0.encoding, len).saturating_mul(unit_frost);
        let mut whole = Vec::new();
        for &size in sizes {
            match SplitEstimate::new(stored_size(vault.as_ref(), size), part_size, blob_cost) {
                Some(split) => splits.push(split),
                None => whole.push(size),
            }
        }
        if whole.is_empty() {
            continue;
        }
        costs.extend(match &blob {
            None => publishing.estimate(price, &whole, batches, epochs),
            Some(blob) => {
                let sizes = store.in_turn(owner, store.in_time(store.content_sizes(blob))).await?;
                publishing.estimate(price, &sizes, sizes.len() > 1, epochs)
            }
        });
    }
    let split_costs = splits.iter().map(|split| split.cost());
    let cost = costs.iter().copied().chain(split_costs).fold(0, u64::saturating_add);
    let largest_cost = costs.iter().copied().max().unwrap_or(0);
    let warnings = unstorable_warnings(
        records,
        publishing,
        caller,
        vault.as_ref(),
        epochs,
        &new_files,
        largest_cost,
    )
    .await?;
    Ok(admin::EstimateCostResponse {
        cost_frost: uses_walrus.then_some(cost),
        blobs: splits.iter().map(|it| it.parts).fold(costs.len() as u64, u64::saturating_add),
        files: groups.values().flatten().count() as u64,
        bytes: groups.into_values().flatten().fold(0, u64::saturating_add),
        warnings,
        max_file_bytes,
        oversized_files,
        restricts_types: !intake.config().allow.is_empty() || !intake.config().deny.is_empty(),
        rejected_types,
    })
}

/// Returns the size of a file after the vault's server-side encryption, if it has any.
fn stored_size(vault: Option<&Vault>, size: u64) -> u64 {
    let is_encrypted = vault.is_some_and(|vault| vault.settings.server_side_encryption);
    // The size comes from the request, and must not overflow.
    if is_encrypted && size > 0 { ciphertext_len(size.min(u64::MAX / 2)) } else { size }
}

/// Returns the warnings that uploading these files would give. Without a vault, they are for a new site of the caller.
async fn unstorable_warnings(
    records: &Records,
    publishing: &Publishing,
    caller: &Caller,
    vault: Option<&Vault>,
    epochs: u32,
    files: &[&admin::PlannedFile],
    largest_cost: u64,
) -> Result<Vec<String>, Refusal> {
    let owner = match vault {
        Some(vault) if !vault.settings.backend.is_empty() => return Ok(Vec::new()),
        Some(vault) => vault.settings.owner.clone(),
        // For a key with several owners, only the deployment's limits are known.
        None if caller.key.settings.is_bound() && caller.key.settings.owners.len() != 1 => {
            String::new()
        }
        None => Owner::resolve(records, caller, String::new()).await?.name,
    };
    let limits = PurchaseLimits::load(publishing, &owner, epochs).await?;
    let mut all =
        files.iter().filter_map(|file| limits.warning(&file.name, stored_size(vault, file.size)));
    let mut warnings: Vec<String> = all.by_ref().take(MAX_WARNINGS).collect();
    let omitted = all.count();
    if omitted > 0 {
        warnings.push(format!("and {omitted} more"));
    }
    if warnings.is_empty() {
        warnings.extend(limits.batch_warning(largest_cost));
    }
    Ok(warnings)
}
