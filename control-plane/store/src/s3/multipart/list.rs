//! Listing of a vault's open multipart uploads.

use super::{MultipartUpload, Row};
use crate::{Store, StoreError, now_ms, s3::list::common_prefix, sql, vaults::model::VaultId};

/// A request for one page of uploads.
#[derive(Debug, Clone, Default)]
pub struct UploadListQuery {
    pub prefix: String,
    /// Any string; empty for a flat listing.
    pub delimiter: String,
    /// Only keys and common prefixes that sort after this are listed.
    pub key_marker: String,
    /// Also lists the uploads of `key_marker` whose IDs sort after this.
    pub id_marker: Option<String>,
    /// Maximum number of uploads and common prefixes together.
    pub limit: u32,
}

/// One page of uploads, ordered by key and then by creation time.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UploadPage {
    pub uploads: Vec<MultipartUpload>,
    pub common_prefixes: Vec<String>,
    /// The last key or common prefix, and the ID of the last upload unless a prefix follows it.
    pub last: (String, String),
    pub is_truncated: bool,
}

/// A byte that sorts after every byte of UTF-8.
const AFTER_UTF8: u8 = 0xff;

impl UploadListQuery {
    /// Returns the key and ID after which the page starts.
    fn start(&self) -> (Vec<u8>, String) {
        let marker =
            match (common_prefix(&self.key_marker, &self.prefix, &self.delimiter), &self.id_marker)
            {
                (Some(prefix), _) => (with_suffix(prefix, AFTER_UTF8), String::new()),
                (None, Some(id)) => (self.key_marker.clone().into_bytes(), id.clone()),
                (None, None) => (with_suffix(&self.key_marker, 0), String::new()),
            };
        marker.max((self.prefix.clone().into_bytes(), String::new()))
    }
}

impl Store {
    /// Lists a vault's open uploads, or only those that `api_key` created.
    pub async fn list_multipart_uploads(
        &self,
        vault: &VaultId,
        api_key: Option<&str>,
        query: &UploadListQuery,
    ) -> Result<UploadPage, StoreError> {
        let (mut page, mut remaining) = (UploadPage::default(), query.limit);
        let (mut after, end) = (query.start(), with_suffix(&query.prefix, AFTER_UTF8));
        loop {
            let rows: Vec<Row> = sqlx::query_as(
                "SELECT id, name, api_key, settings, created_at_ms, completion FROM s3_uploads \
                 WHERE vault = $1 AND completion = '' AND (name, id) > ($2, $3) AND name < $4 \
                 AND expires_at_ms > $5 AND ($6 = '' OR api_key = $6) ORDER BY name, id LIMIT $7",
            )
            .bind(vault.as_str())
            .bind(&after.0[..])
            .bind(&after.1)
            .bind(&end[..])
            .bind(sql(now_ms()))
            .bind(api_key.unwrap_or_default())
            .bind(i64::from(remaining) + 1)
            .fetch_all(&self.readers)
            .await?;
            if rows.is_empty() {
                return Ok(page);
            }
            for row in rows {
                // Skip the rest of a common prefix.
                if row.name < after.0 {
                    continue;
                }
                if remaining == 0 {
                    return Ok(UploadPage { is_truncated: query.limit > 0, ..page });
                }
                remaining -= 1;
                let upload = row.into_upload()?;
                if let Some(prefix) = common_prefix(&upload.key, &query.prefix, &query.delimiter) {
                    after = (with_suffix(prefix, AFTER_UTF8), String::new());
                    page.last = (prefix.to_owned(), String::new());
                    page.common_prefixes.push(prefix.to_owned());
                } else {
                    after = (upload.key.clone().into_bytes(), upload.id.clone());
                    page.last = (upload.key.clone(), upload.id.clone());
                    page.uploads.push(upload);
                }
            }
        }
    }
}

fn with_suffix(text: &str, suffix: u8) -> Vec<u8> {
    [text.as_bytes(), &[suffix]].concat()
}
