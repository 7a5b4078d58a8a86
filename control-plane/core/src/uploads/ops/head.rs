//! Validation of the description that precedes an upload's bytes.

use std::collections::{BTreeMap, HashMap};

use wcdn_proto::{Scope, pb::admin::v1 as admin, stored_headers::STORED_HEADERS};
use wcdn_site::media_type::content_coding;
use wcdn_store::vaults::model::Vault;

use crate::{
    auth::Caller, ops::parse, records::Records, refusal::Refusal, uploads::UploadSpec, vaults::ops,
};

/// Maximum total size of the stored header values in bytes, as in S3.
const MAX_HEADER_BYTES: usize = 8 << 10;

/// Validates the description and looks up the vault.
///
/// # Errors
/// A refusal that names the invalid field.
pub async fn parse_upload_spec(
    records: &Records,
    caller: &Caller,
    mut head: admin::UploadHead,
) -> Result<UploadSpec, Refusal> {
    if head.vault.is_empty() {
        return Err(Refusal::invalid("vault", "is missing; specify a vault ID or name"));
    }
    let (name, tags) = (parse::file_name(&head.name)?, parse::tags(head.tags)?);
    let (metadata, mut epochs) = (parse::metadata(head.metadata)?, parse::epochs(head.epochs)?);
    let vault = ops::find(records, caller, &head.vault).await?;
    // A key for deploys supplies only the bytes of a manifest's files, because later deploys reuse them.
    if let Err(refusal) = caller.needs(Scope::FilesUpload) {
        if !records.store.in_time(records.store.is_deploy_file(&vault, name.as_str())).await? {
            return Err(refusal);
        }
        (head.media_type, head.headers, epochs) = Default::default();
    }
    Ok(UploadSpec {
        vault,
        name,
        tags,
        metadata,
        epochs,
        max_file: caller.key.settings.max_file,
        media_type: head.media_type,
        size: head.size,
        author: caller.author().with_force(head.force),
        fence: None,
        is_type_final: false,
        headers: parse_headers(head.headers)?,
        remaining_files: head.remaining_files,
    })
}

/// Rejects a file that would exceed the quota even in an empty vault, before its bytes are sent.
///
/// # Errors
/// [`Refusal::VaultFull`].
pub(super) fn check_fits_quota(vault: &Vault, length: Option<u64>) -> Result<(), Refusal> {
    let max_bytes = vault.settings.max_bytes;
    match length {
        Some(length) if max_bytes > 0 && length > max_bytes => {
            Err(Refusal::VaultFull { most: max_bytes })
        }
        _ => Ok(()),
    }
}

fn parse_headers(headers: HashMap<String, String>) -> Result<BTreeMap<String, String>, Refusal> {
    let bytes: usize = headers.values().map(String::len).sum();
    if bytes > MAX_HEADER_BYTES {
        return Err(Refusal::invalid(
            "headers",
            format!("has {bytes} bytes; the maximum is {MAX_HEADER_BYTES}"),
        ));
    }
    let mut parsed = BTreeMap::new();
    for (name, value) in headers {
        let (name, value) = (name.trim().to_ascii_lowercase(), value.trim());
        let problem = match name.as_str() {
            name if !STORED_HEADERS.contains(&name) => {
                format!("which cannot be stored; use {}", STORED_HEADERS.join(", "))
            }
            _ if value.is_empty() || value.contains(char::is_control) => {
                "whose value is empty or has control characters".to_owned()
            }
            "content-encoding" if content_coding(value).is_none() => {
                "whose value must be gzip, br, zstd or deflate".to_owned()
            }
            "cross-origin-resource-policy"
                if !matches!(value, "same-origin" | "same-site" | "cross-origin") =>
            {
                "whose value must be same-origin, same-site or cross-origin".to_owned()
            }
            _ if parsed.insert(name.clone(), value.to_owned()).is_some() => {
                "which appears twice".to_owned()
            }
            _ => continue,
        };
        return Err(Refusal::invalid(
            "headers",
            format!("has {:?}, {problem}", String::from_iter(name.chars().take(80))),
        ));
    }
    Ok(parsed)
}
