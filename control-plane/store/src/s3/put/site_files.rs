//! Writes to the name of a file that a deploy uses.

use std::borrow::Cow;

use super::Put;
use crate::{
    StoreError, Tx,
    files::{
        deployed::{self, SiteFile},
        media_type::for_name,
        model::FileRefused,
    },
    s3::versions::LiveFile,
    vaults::model::Vault,
};

/// Applies [`deployed::check`] to a write that changes the bytes or the media type. Sites ignore a file's stored headers.
///
/// Any client may repair a deploy by uploading the same bytes, and clients declare different types. Such an upload therefore keeps
/// the deployed type instead of being rejected.
pub(super) async fn check(
    tx: &mut Tx,
    vault: &Vault,
    put: &mut Cow<'_, Put>,
    site_file: &SiteFile,
    existing: Option<&LiveFile>,
) -> Result<Result<String, FileRefused>, StoreError> {
    // A site without encryption cannot serve an encrypted version.
    let is_usable = put.new.encryption.is_none() || vault.settings.server_side_encryption;
    if is_usable && site_file.digest == put.new.digest() {
        let served: Option<String> = sqlx::query_scalar(
            "SELECT r.media_type FROM versions r CROSS JOIN blobs b \
             WHERE r.file = $1 AND b.id = r.blob AND COALESCE(r.plain_digest, b.digest) = $2 \
             ORDER BY r.number DESC LIMIT 1",
        )
        .bind(existing.map_or("", |file| file.id.as_str()))
        .bind(site_file.digest.clone())
        .fetch_optional(&mut **tx)
        .await?;
        let Some(served) = served else { return Ok(Ok(String::new())) };
        if for_name(&served, &site_file.path) == for_name(&put.new.media_type, &site_file.path) {
            return Ok(Ok(String::new()));
        }
        if put.is_upload() && site_file.is_locked_for(&put.new.author) {
            put.to_mut().new.media_type = served;
            let SiteFile { site, path, .. } = site_file;
            return Ok(Ok(format!(
                "the media type is unchanged, because site {site:?} serves {path:?} from this file"
            )));
        }
    }
    Ok(deployed::check(Some(site_file), &put.new.author))
}
