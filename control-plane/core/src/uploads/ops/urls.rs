//! Upload URLs, with which a client uploads one file without an API key.

mod holder;
mod manage;
mod types;

use std::collections::{BTreeMap, HashMap};

use serde_json::json;
use tokio::time::Instant;
use wcdn_proto::{ByteSize, pb::admin::v1 as admin};
use wcdn_store::{
    audit::model::{AuditCategory, AuditDraft},
    now_ms,
    uploads::urls::UploadUrl,
};

pub use self::{
    holder::UrlHolder,
    manage::{get, list, revoke},
};
use crate::{
    auth::{AccessControl, Caller, Operation},
    ops::parse,
    records::Records,
    refusal::Refusal,
    uploads::UploadPipeline,
    vaults,
};

/// The path of an upload URL, up to its token.
pub const PATH_PREFIX: &str = "/api/v1/upload-urls/";

const DEFAULT_TTL_MS: u64 = 3_600 * 1_000;
const MAX_TTL_MS: u64 = 7 * 86_400 * 1_000;

/// Maximum number of unexpired URLs of one API key. Concurrent requests can exceed it slightly.
const MAX_URLS_PER_KEY: u64 = 100_000;

/// Maximum total size of the names and values of a URL's metadata, as for user metadata in S3.
const MAX_METADATA_BYTES: usize = 2 << 10;

/// Creates an upload URL. Only a hash of its token is stored.
pub async fn create(
    records: &Records,
    access: &AccessControl,
    intake: &UploadPipeline,
    caller: &Caller,
    request: admin::CreateUploadUrlRequest,
) -> Result<admin::CreateUploadUrlResponse, Refusal> {
    let vault = vaults::ops::find(records, caller, &request.vault).await?;
    intake.check_enabled()?;
    if vault.settings.is_encrypted {
        let problem = "has end-to-end encryption, which upload URLs do not support; \
                       use a vault with server-side encryption";
        return Err(Refusal::invalid("vault", problem));
    }
    let max_bytes = request.max_bytes;
    let limit = intake.size_limit(caller.key.settings.max_file);
    if !(1..=limit).contains(&max_bytes) {
        let problem = format!(
            "is {}; it must be above zero and at most the file size limit, {}",
            ByteSize::new(max_bytes),
            ByteSize::new(limit)
        );
        return Err(Refusal::invalid("max_bytes", problem));
    }
    let ttl_ms = request.expires_in_ms.unwrap_or(DEFAULT_TTL_MS);
    if !(1..=MAX_TTL_MS).contains(&ttl_ms) {
        return Err(Refusal::invalid("expires_in_ms", "must be above zero and at most 7 days"));
    }
    let token = access.new_upload_token();
    let url = UploadUrl {
        id: access.upload_url_id(&token),
        key: caller.key.id.to_string(),
        key_hash: caller.grant.ok_or(Refusal::KeyMissing)?.hash,
        vault: vault.id.to_string(),
        name: parse::file_name(&request.name)?.to_string(),
        max_bytes,
        types: types::parse_ranges(&request.types)?,
        metadata: parse_metadata(request.metadata)?,
        expires_at_ms: now_ms().saturating_add(ttl_ms),
        completed: None,
    };

    let store = &records.store;
    let count = store.in_time(store.count_upload_urls(&url.key, now_ms()));
    if store.in_turn(caller.owner_key(), count).await? >= MAX_URLS_PER_KEY {
        return Err(Refusal::Full { what: "unexpired upload URLs for this API key" });
    }
    store.add_upload_url(&url).await?;

    let action = const { Operation::CreateUploadUrl.audit_action() };
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, caller.author());
    let detail = json!({"vault": vault.name});
    records.audit.note_often(AuditDraft { target: url.vault, detail, ..draft }, Instant::now());

    let path = format!("{PATH_PREFIX}{token}");
    let base = intake.0.config.public_url.as_ref();
    Ok(admin::CreateUploadUrlResponse {
        url: base.map(|base| base.join(&path).to_string()).unwrap_or_default(),
        path,
        expires_at_ms: url.expires_at_ms,
        id: url.id,
    })
}

fn parse_metadata(requested: HashMap<String, String>) -> Result<BTreeMap<String, String>, Refusal> {
    let bytes: usize = requested.iter().map(|(name, value)| name.len() + value.len()).sum();
    if bytes > MAX_METADATA_BYTES {
        let problem = format!(
            "has {bytes} bytes of names and values; the maximum is {MAX_METADATA_BYTES}, so store \
             larger data under an ID in your own database"
        );
        return Err(Refusal::invalid("metadata", problem));
    }
    parse::metadata(requested)
}
