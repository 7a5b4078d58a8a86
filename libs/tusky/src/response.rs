//! Parses Tusky's JSON responses for vaults, folders and files.
//!
//! Where the API versions differ only in field names, one type reads both: `items` and `data`, `nextToken` and
//! `nextCursor`, `vaultId` and `volumeId`.

use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use wcdn_types::parse_time_ms;

use crate::{
    Dialect, EncryptionParams, Page, RemoteFile, RemoteFolder, RemoteId, RemoteVault, Status,
    TuskyError,
};

/// A resource that can be parsed from a Tusky response.
pub(crate) trait FromResponse: Sized {
    /// The wire format.
    type Json: DeserializeOwned;

    /// Converts from the wire format.
    fn read(json: Self::Json, dialect: Dialect) -> Result<Self, TuskyError>;
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PageJson<T> {
    #[serde(alias = "data")]
    items: Vec<T>,
    #[serde(alias = "nextCursor")]
    next_token: Option<String>,
    has_more: Option<bool>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct VaultJson {
    id: String,
    name: Option<String>,
    encrypted: Option<bool>,
    tags: Option<Vec<String>>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FolderJson {
    id: String,
    #[serde(alias = "volumeId")]
    vault_id: String,
    parent_id: Option<String>,
    name: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct FileJson {
    id: String,
    #[serde(alias = "volumeId")]
    vault_id: String,
    parent_id: Option<String>,
    name: Option<String>,
    mime_type: Option<String>,
    size: Option<u64>,
    status: Option<String>,
    blob_id: Option<String>,
    quilt_patch_id: Option<String>,
    certified_epoch: Option<LenientNumber>,
    end_epoch: Option<LenientNumber>,
    stored_at: Option<LenientNumber>,
    created_at: Option<LenientNumber>,
    expires_at: Option<LenientNumber>,
    encrypted_aes_key: Option<String>,
    number_of_chunks: Option<u64>,
    chunk_size: Option<u64>,
}

/// A number, sent as a JSON number or string. Times are Unix milliseconds or RFC 3339. Any other value becomes `None`.
#[derive(Clone, Copy)]
struct LenientNumber(Option<u64>);

/// Size in bytes of a chunk encrypted by Tusky's clients: 5,000,000 plus a nonce and a tag.
const ENCRYPTED_CHUNK_BYTES: u64 = 5_000_028;

const INVALID_JSON: TuskyError = TuskyError::Answer { why: "unexpected JSON format" };
const INVALID_ID: TuskyError = TuskyError::Answer { why: "it contains a malformed ID" };

/// Parses a single resource.
pub(crate) fn parse_single_resource<T: FromResponse>(
    body: &[u8],
    dialect: Dialect,
) -> Result<T, TuskyError> {
    T::read(serde_json::from_slice(body).map_err(|_| INVALID_JSON)?, dialect)
}

/// Parses a page of resources. In API v1, the last page's token is `null` or the string `"null"`.
pub(crate) fn parse_page<T: FromResponse>(
    body: &[u8],
    dialect: Dialect,
) -> Result<Page<T>, TuskyError> {
    let page: PageJson<T::Json> = serde_json::from_slice(body).map_err(|_| INVALID_JSON)?;
    let items = page.items.into_iter().map(|item| T::read(item, dialect));
    let is_last = page.has_more == Some(false);
    let next = non_empty(page.next_token).filter(|next| next != "null" && !is_last);
    Ok(Page { items: items.collect::<Result<_, _>>()?, next })
}

impl FromResponse for RemoteVault {
    type Json = VaultJson;

    fn read(json: VaultJson, _: Dialect) -> Result<Self, TuskyError> {
        Ok(Self {
            id: parse_id(&json.id)?,
            name: json.name.unwrap_or_default(),
            is_encrypted: json.encrypted.unwrap_or_default(),
            tags: json.tags.unwrap_or_default(),
        })
    }
}

impl FromResponse for RemoteFolder {
    type Json = FolderJson;

    fn read(json: FolderJson, _: Dialect) -> Result<Self, TuskyError> {
        Ok(Self {
            id: parse_id(&json.id)?,
            parent: parse_parent_id(json.parent_id, &json.vault_id)?,
            vault: parse_id(&json.vault_id)?,
            name: json.name.unwrap_or_default(),
        })
    }
}

impl FromResponse for RemoteFile {
    type Json = FileJson;

    fn read(json: FileJson, dialect: Dialect) -> Result<Self, TuskyError> {
        let (status, size) = (json.status(dialect), json.size.unwrap_or_default());
        let sealing = non_empty(json.encrypted_aes_key).map(|key| {
            let chunk_size =
                json.chunk_size.filter(|size| *size > 0).unwrap_or(ENCRYPTED_CHUNK_BYTES);
            let chunks = json.number_of_chunks.unwrap_or_else(|| size.div_ceil(chunk_size));
            EncryptionParams { key, chunks, chunk_size }
        });
        Ok(Self {
            id: parse_id(&json.id)?,
            folder: parse_parent_id(json.parent_id, &json.vault_id)?,
            vault: parse_id(&json.vault_id)?,
            name: json.name.unwrap_or_default(),
            // The value goes into headers and databases, which may reject control characters.
            media_type: non_empty(json.mime_type).filter(|it| !it.contains(char::is_control)),
            size,
            status,
            // Treat a malformed ID as absent. Tusky itself still has the file.
            blob: json.blob_id.and_then(|id| id.parse().ok()),
            patch: json.quilt_patch_id.and_then(|id| id.parse().ok()),
            sealing,
            created_ms: json.created_at.and_then(|at| at.0),
            expires_ms: json.expires_at.and_then(|at| at.0),
            end_epoch: json.end_epoch.and_then(|it| u32::try_from(it.0?).ok()),
        })
    }
}

impl FileJson {
    /// Derives the file's status. API v1 indicates it by timestamps. API v2 only adds Walrus IDs once the file is
    /// stored.
    fn status(&self, dialect: Dialect) -> Status {
        let mut ids = [&self.blob_id, &self.quilt_patch_id].into_iter().flatten();
        let has_id = ids.any(|id| !id.is_empty());
        let is_stored = match dialect {
            Dialect::V1 => self.stored_at.is_some_and(|at| at.0.is_some()),
            Dialect::V2 => has_id,
        };
        match self.status.as_deref() {
            Some("deleted") => Status::Trashed,
            _ if self.certified_epoch.is_some_and(|it| it.0.is_some()) => Status::Certified,
            _ if is_stored => Status::Stored,
            _ if has_id => Status::Encoded,
            _ => Status::Received,
        }
    }
}

impl<'de> Deserialize<'de> for LenientNumber {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        let digits = json.as_str().and_then(|text| text.parse().ok());
        let text = || json.as_str().and_then(|text| parse_time_ms(text).ok());
        Ok(Self(json.as_u64().or(digits).or_else(text)))
    }
}

fn parse_id(text: &str) -> Result<RemoteId, TuskyError> {
    text.parse().map_err(|_| INVALID_ID)
}

/// Parses a parent folder ID. Items at the root of a vault have the vault's ID as their parent.
fn parse_parent_id(parent: Option<String>, vault: &str) -> Result<Option<RemoteId>, TuskyError> {
    non_empty(parent).filter(|parent| parent != vault).map(|parent| parse_id(&parent)).transpose()
}

/// Treats an empty string as absent.
fn non_empty(text: Option<String>) -> Option<String> {
    text.filter(|text| !text.is_empty())
}

#[cfg(test)]
mod tests;
