//! Signed URLs for files and folders. The control plane signs them and edges verify them; they are not stored.

mod image;

use std::time::Duration;

use bytes::Bytes;
use ipnet::IpNet;
use serde_json::{Value, json};
use tokio::time::Instant;
use wcdn_proto::{
    Scope,
    link::{Link, LinkSecret, LinkToken, SignedUrlScope},
    pb::admin::v1::{self as admin, LinkCoverage},
};
use wcdn_store::{
    audit::model::{AuditAction, AuditCategory, AuditDraft},
    files::model::FileName,
    now_ms,
    signed_urls::{
        SigningKeyRefused,
        model::{AUDIT_EXPIRY, AUDIT_SIGNING_KEY, AUDIT_UNATTRIBUTED_EXPIRY, MAX_LINK_KEYS},
    },
    vaults::model::{Vault, VaultAccessPolicy},
};

use crate::{
    auth::{AccessControl, Caller, Operation},
    files::ops::{FileView, encode_path},
    fleet::Nodes,
    keys::ops,
    records::Records,
    refusal::Refusal,
    vaults::ops::{find, try_notify_edges},
};

/// Default and maximum lifetime of a signed URL.
const DEFAULT_TTL: Duration = Duration::from_secs(3_600);
const MAX_TTL: Duration = Duration::from_secs(3_653 * 86_400);

/// Maximum lifetime for callers who cannot revoke signed URLs: one day, plus five minutes for clock skew. It is short
/// because a URL outlives a removed membership.
const MAX_UNREVOCABLE_TTL: Duration = Duration::from_secs(86_400 + 300);

pub async fn create(
    records: &Records,
    access: &AccessControl,
    view: &FileView,
    caller: &Caller,
    request: admin::CreateLinkRequest,
) -> Result<admin::CreateLinkResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let (path, covers) = parse_path(&request.path)?;
    let expected = match LinkCoverage::try_from(request.covers) {
        Ok(LinkCoverage::Unspecified) => LinkCoverage::File,
        Ok(expected) => expected,
        Err(_) => return Err(Refusal::invalid("covers", "must be file, folder or vault")),
    };
    check_coverage(&request.path, coverage(covers), expected)?;
    let network: Option<IpNet> = match request.network.as_str() {
        "" => None,
        text => Some(ops::parse_network("network", text)?),
    };
    let image = request.image.map(|requested| image::parse(&vault, requested)).transpose()?;
    let can_revoke =
        caller.is_owner(&records.store, &vault).await? && caller.needs(Scope::FilesWrite).is_ok();
    let access_expiry_ms = match can_revoke {
        true => None,
        false => Some(caller_access_expiry_ms(records, caller, &vault).await?),
    };
    let expires_at_s = url_expiry(now_ms(), request.until_ms, access_expiry_ms)?;
    let (key, secret) = current_signing_key(records, access, &vault).await?;
    let link =
        Link { until_s: expires_at_s, key, covers, is_head_only: request.head_only, network };
    // An older edge would reject a URL that names its signer as malformed.
    let names_signer = !records.store.in_time(records.store.has_older_edges()).await?;
    let signer = names_signer.then(|| caller.key.id.clone());
    let signed = LinkToken { link, image, signer }.sign(&secret, &path);
    let covered_path = match coverage(covers) {
        LinkCoverage::Folder => format!("{path}/"),
        _ => path.clone(),
    };
    let path = signed_url_path(&signed, vault_segment(&vault, &request.vault), &path, covers);
    let until_ms = expires_at_s.saturating_mul(1_000);
    let detail = json!({
        AUDIT_EXPIRY: until_ms,
        AUDIT_SIGNING_KEY: key,
        AUDIT_UNATTRIBUTED_EXPIRY: if names_signer { 0 } else { until_ms },
    });
    record_audit(records, caller, const { Operation::CreateLink.audit_action() }, &vault, detail);
    let bases = view.base_urls();
    let host = records.store.in_time(records.store.url_host(&vault.id)).await?;
    let url =
        view.url_on_domain(&host, &path).or_else(|| bases.preferred(&path)).unwrap_or_default();
    let urls = bases.by_region(&path);
    let covers = coverage(covers).into();
    let image = image.map(image::to_wire);
    // The token keeps its expiry, which applies if the vault stops being public.
    let public_vault = vault.settings.access == VaultAccessPolicy::Public;
    let until_ms = if public_vault { 0 } else { until_ms };
    Ok(admin::CreateLinkResponse {
        path,
        urls,
        until_ms,
        url,
        covers,
        covered_path,
        image,
        public_vault,
    })
}

pub async fn get_signing_secret(
    records: &Records,
    access: &AccessControl,
    nodes: &Nodes,
    view: &FileView,
    caller: &Caller,
    request: admin::GetLinkSecretRequest,
) -> Result<admin::GetLinkSecretResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    let (number, secret) = current_signing_key(records, access, &vault).await?;
    let action = const { Operation::GetLinkSecret.audit_action() };
    record_audit(records, caller, action, &vault, json!({AUDIT_SIGNING_KEY: number}));
    let secret = Bytes::copy_from_slice(secret.as_bytes());
    let host = records.store.in_time(records.store.url_host(&vault.id)).await?;
    Ok(admin::GetLinkSecretResponse {
        secret,
        number,
        public_url: nodes.public_url_text(),
        domain_url: view.url_on_domain(&host, "").unwrap_or_default(),
        resize_images: Some(vault.settings.delivery.resizes_images),
    })
}

pub async fn rotate_signing_key(
    records: &Records,
    caller: &Caller,
    request: admin::RotateLinkKeyRequest,
) -> Result<admin::RotateLinkKeyResponse, Refusal> {
    let vault = find(records, caller, &request.vault).await?;
    // No signed URL is valid for longer.
    let grace_ms = request.grace_s.saturating_mul(1_000).min(millis(MAX_TTL));
    let author = caller.author();
    let rotated = records.store.rotate_url_signing_key(&vault.id, grace_ms, &author).await?;
    let number = rotated.map_err(|error| match error {
        // The vault was deleted concurrently.
        SigningKeyRefused::NoVault => Refusal::NoVault { vault: vault.name },
        SigningKeyRefused::Full => {
            let problem = format!(
                "cannot be set while {MAX_LINK_KEYS} signing keys are still valid; \
                 wait for one to expire, or omit the grace period to revoke all signed URLs now"
            );
            Refusal::invalid("grace_s", problem)
        }
    })?;
    Ok(admin::RotateLinkKeyResponse { number, change: try_notify_edges(records, caller).await })
}

/// Returns the number and secret of the vault's current signing key.
async fn current_signing_key(
    records: &Records,
    access: &AccessControl,
    vault: &Vault,
) -> Result<(u32, LinkSecret), Refusal> {
    let keys = records.store.in_time(records.store.url_signing_keys(&vault.id)).await?;
    // The vault was deleted concurrently.
    let not_found = || Refusal::NoVault { vault: vault.name.clone() };
    let number = keys.last().ok_or_else(not_found)?.number;
    let pepper = access.keyring.edge_pepper().as_bytes();
    Ok((number, LinkSecret::new(pepper, vault.id.as_str(), number)))
}

/// Records in the audit log who issued a signed URL or read the secret, because using the URL needs no API key.
fn record_audit(
    records: &Records,
    caller: &Caller,
    action: AuditAction,
    vault: &Vault,
    detail: Value,
) {
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, caller.author());
    let target = vault.id.to_string();
    records.audit.note_often(AuditDraft { target, detail, ..draft }, Instant::now());
}

/// Parses the requested path into the path to sign and what the signature covers.
fn parse_path(text: &str) -> Result<(String, SignedUrlScope), Refusal> {
    let parse_name = |text: &str| match FileName::parse(text) {
        Ok(name) => Ok(name.to_string()),
        Err(error) => Err(Refusal::invalid("path", format!("is invalid: {error}"))),
    };
    if text.is_empty() || text == "/" {
        return Ok((String::new(), SignedUrlScope::Folder(0)));
    }
    let Some(folder) = text.strip_suffix('/') else {
        return Ok((parse_name(text)?, SignedUrlScope::File));
    };
    let folder = parse_name(folder)?;
    let parts = folder.split('/').count();
    let too_deep = |_| {
        let problem = format!("is {parts} folders deep; the maximum is {}", u8::MAX);
        Refusal::invalid("path", problem)
    };
    let covers = SignedUrlScope::Folder(u8::try_from(parts).map_err(too_deep)?);
    Ok((folder, covers))
}

fn coverage(scope: SignedUrlScope) -> LinkCoverage {
    match scope {
        SignedUrlScope::File => LinkCoverage::File,
        SignedUrlScope::Folder(0) => LinkCoverage::Vault,
        SignedUrlScope::Folder(_) => LinkCoverage::Folder,
    }
}

/// Rejects a path that names something other than what the caller means to sign.
fn check_coverage(path: &str, named: LinkCoverage, expected: LinkCoverage) -> Result<(), Refusal> {
    if expected == named {
        return Ok(());
    }
    let (cause, covers) = match named {
        LinkCoverage::Vault => ("names no file, so it would sign the whole vault".into(), "vault"),
        LinkCoverage::Folder => (format!("is {path:?}, which would sign a whole folder"), "folder"),
        _ => (format!("is {path:?}, which would sign one file"), "file"),
    };
    let remedy = match expected {
        LinkCoverage::Vault => "omit it",
        LinkCoverage::Folder => "name a folder that ends with \"/\"",
        _ => "name a file",
    };
    Err(Refusal::invalid("path", format!("{cause}; {remedy}, or set covers to \"{covers}\"")))
}

/// Returns when the caller's own read access to the vault is currently due to expire, in Unix milliseconds.
async fn caller_access_expiry_ms(
    records: &Records,
    caller: &Caller,
    vault: &Vault,
) -> Result<u64, Refusal> {
    let membership_expiry_ms = match caller.has_full_access(vault) {
        true => 0,
        false => caller.membership(&records.store, vault).await?.map_or(0, |it| it.until_ms),
    };
    let expiries = [caller.key.settings.expires_at_ms, membership_expiry_ms];
    Ok(expiries.into_iter().filter(|expiry| *expiry > 0).min().unwrap_or(u64::MAX))
}

/// Returns the URL's expiry in Unix seconds, never later than requested. For a caller who cannot revoke signed URLs,
/// `access_expiry_ms` is when its own access expires.
fn url_expiry(
    now_ms: u64,
    requested_ms: u64,
    access_expiry_ms: Option<u64>,
) -> Result<u64, Refusal> {
    let after = |duration: Duration| now_ms.saturating_add(millis(duration));
    let latest_ms = access_expiry_ms.map_or(u64::MAX, |own| own.min(after(MAX_UNREVOCABLE_TTL)));
    let requested_ms =
        if requested_ms == 0 { after(DEFAULT_TTL).min(latest_ms) } else { requested_ms };
    let expires_at_s = requested_ms / 1_000;
    if expires_at_s.saturating_mul(1_000) <= now_ms || requested_ms > after(MAX_TTL) {
        return Err(Refusal::invalid("until_ms", "must be within the next ten years"));
    }
    if requested_ms > latest_ms {
        let what = "its signed URLs must expire within 24 hours, and no later than its access to the vault; a longer \
            expiry requires permission to revoke signed URLs (files:write, as an owner of the vault)";
        return Err(Refusal::BeyondCaller { what: what.to_owned() });
    }
    Ok(expires_at_s)
}

/// Returns the vault segment of the URL: the name, or the ID if the request used it, so that the URL survives a rename.
fn vault_segment<'a>(vault: &'a Vault, requested: &str) -> &'a str {
    match vault.name.as_str() {
        // URL normalization removes these segments, even when encoded.
        "." | ".." => vault.id.as_str(),
        _ if requested == vault.id.as_str() => vault.id.as_str(),
        name => name,
    }
}

/// Returns the path of a signed URL, which is the same on every edge.
fn signed_url_path(link: &str, vault: &str, path: &str, covers: SignedUrlScope) -> String {
    let suffix = if covers == SignedUrlScope::File { "" } else { "/" };
    format!("/cdn/l/{link}{}{suffix}", encode_path(vault, path))
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests;
