//! Listing, reading and revoking upload URLs, for callers with an API key.

use wcdn_proto::{
    Scope,
    pb::admin::v1::{self as admin, UploadUrlState},
};
use wcdn_store::{now_ms, uploads::urls::UploadUrl, vaults::model::Vault};

use crate::{
    auth::{AccessControl, Caller},
    ops::page::{PageBuilder, invalid_page_token_error},
    records::Records,
    refusal::Refusal,
    uploads::UploadPipeline,
    vaults,
};

/// Lists the URLs of a vault that the caller may manage.
pub async fn list(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::ListUploadUrlsRequest,
) -> Result<admin::ListUploadUrlsResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let key = key_filter(records, caller, &vault).await?;
    let store = &records.store;
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    while let Some(rows) = page.next_batch_size() {
        let cursor = page.text_cursor()?;
        let after = parse_cursor(&cursor).ok_or_else(invalid_page_token_error)?;
        let urls = store.in_time(store.list_upload_urls(vault.id.as_str(), key, after, rows));
        let mut batch = Vec::new();
        for url in urls.await? {
            let cursor = format!("{} {}", url.expires_at_ms, url.id);
            batch.push((cursor.into_bytes(), status(records, access, url).await?));
        }
        page.extend(batch.into_iter());
    }
    let (upload_urls, next_page_token) = page.finish();
    Ok(admin::ListUploadUrlsResponse { upload_urls, next_page_token })
}

/// Returns the status of one URL.
pub async fn get(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::GetUploadUrlRequest,
) -> Result<admin::GetUploadUrlResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let url = find(records, caller, &vault, &request.upload_url).await?;
    Ok(admin::GetUploadUrlResponse { upload_url: Some(status(records, access, url).await?) })
}

/// Revokes an unused URL, and discards its unfinished upload.
pub async fn revoke(
    records: &Records,
    intake: &UploadPipeline,
    caller: &Caller,
    request: admin::RevokeUploadUrlRequest,
) -> Result<admin::RevokeUploadUrlResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    let url = find(records, caller, &vault, &request.upload_url).await?;
    if !records.store.revoke_upload_url(&vault, &url, &caller.author()).await? {
        // This fails if a concurrent request has revoked the URL.
        let used = find(records, caller, &vault, &url.id).await?;
        return Err(Refusal::UploadUrlIrrevocable { file: used.name });
    }
    // The upload can no longer become a file. If it is not deleted now, its writer or the sweep deletes it.
    if let Err(refusal) = Box::pin(intake.delete_upload(&url.id)).await {
        tracing::warn!(reason = refusal.reason(), "cannot delete the upload of a revoked URL");
    }
    Ok(admin::RevokeUploadUrlResponse {})
}

/// Returns the ID of the only key whose URLs the caller may manage, or `None` if it may manage all of the vault's.
async fn key_filter<'a>(
    records: &Records,
    caller: &'a Caller,
    vault: &Vault,
) -> Result<Option<&'a str>, Refusal> {
    let manages_all =
        caller.needs(Scope::FilesWrite).is_ok() && caller.is_owner(&records.store, vault).await?;
    Ok((!manages_all).then(|| caller.key.id.as_str()))
}

async fn find(
    records: &Records,
    caller: &Caller,
    vault: &Vault,
    id: &str,
) -> Result<UploadUrl, Refusal> {
    // PostgreSQL rejects text with NUL.
    if id.contains('\0') {
        return Err(Refusal::NoUploadUrl);
    }
    let key = key_filter(records, caller, vault).await?;
    let url = records.store.in_time(records.store.upload_url(id)).await?;
    url.filter(|url| url.vault == vault.id.as_str() && key.is_none_or(|key| key == url.key))
        .ok_or(Refusal::NoUploadUrl)
}

/// Parses the expiry and the ID of the last URL of the previous page.
fn parse_cursor(cursor: &str) -> Option<(u64, &str)> {
    if cursor.is_empty() {
        return Some((0, ""));
    }
    let (expires_at_ms, id) = cursor.split_once(' ')?;
    Some((expires_at_ms.parse().ok()?, id))
}

async fn status(
    records: &Records,
    access: &AccessControl,
    url: UploadUrl,
) -> Result<admin::UploadUrlStatus, Refusal> {
    let state = if url.completed.is_some() {
        UploadUrlState::Used
    } else if url.expires_at_ms <= now_ms() {
        UploadUrlState::Expired
    } else {
        match access.upload_url_caller(records, &url, None, "").await {
            Ok(_) => UploadUrlState::Unused,
            Err(Refusal::UploadUrlInvalid { .. }) => UploadUrlState::Invalid,
            Err(refusal) => return Err(refusal),
        }
    };
    let file = url.completed.map(|completed| admin::UploadUrlFile {
        id: completed.file.to_string(),
        name: url.name.clone(),
        version: completed.version,
        size: completed.size,
        media_type: completed.media_type,
    });
    Ok(admin::UploadUrlStatus {
        id: url.id,
        name: url.name,
        state: state.into(),
        max_bytes: url.max_bytes,
        types: url.types,
        metadata: url.metadata.into_iter().collect(),
        expires_at_ms: url.expires_at_ms,
        key_id: url.key,
        file,
    })
}
