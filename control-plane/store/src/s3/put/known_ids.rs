//! Finds the blob IDs of uploads that have only a placeholder, so that bytes which are stored under their real ID are not bought again.

use std::{borrow::Cow, collections::BTreeMap};

use wcdn_proto::pb::admin::v1::VersionState;

use super::Put;
use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
    publishing::blob_key::{BlobKey, is_placeholder, is_split},
    s3::versions::LiveFile,
    vaults::model::Vault,
};

/// Replaces each placeholder with the ID of the same bytes in the file, the vault, or a standalone blob of the owner.
pub(super) async fn substitute<'a>(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[&'a Put],
    files: &BTreeMap<String, LiveFile>,
) -> Result<Vec<Cow<'a, Put>>, StoreError> {
    let has_no_id =
        |put: &Put| put.is_upload() && is_placeholder(&put.new.blob.id, &put.new.blob.digest);
    let cids: Vec<String> = puts
        .iter()
        .filter(|put| has_no_id(put))
        .filter_map(|put| Some(put.new.blob.cid.as_ref()?.to_string()))
        .collect();
    let mut rows: Vec<(Vec<u8>, Vec<u8>, i64, String)> = Vec::new();
    if !cids.is_empty() {
        let mut select = Statement::new(
            tx,
            "SELECT digest, id, state, vault FROM blobs WHERE cid <> '' AND cid IN ",
        );
        select
            .list(cids)
            .push(with_states!(" AND state < {blob.expired} AND (vault = "))
            .bind(vault.id.as_str());
        select
            .push(" OR (vault = '' OR LENGTH(content) = 32) AND owner = ")
            .bind(&vault.settings.owner)
            .push(")");
        rows = select.build_as().fetch_all(&mut **tx).await?;
    }
    rows.sort_by_key(|(.., row_vault)| row_vault != vault.id.as_str());
    let substitute = |put: &&'a Put| {
        let (blob, mut result) = (&put.new.blob, Cow::Borrowed(*put));
        // The same bytes may be waiting as one blob because no publisher accepts it.
        let is_usable = |state: i64| {
            state == VersionState::Certified as i64 || !is_split(&blob.id, &blob.digest)
        };
        let current = files
            .get(put.new.name.as_str())
            .filter(|file| file.digest == blob.digest && is_usable(file.current.state as i64))
            .map(|file| file.current.blob);
        let known = current.or_else(|| {
            BlobKey::parse(&rows.iter().find(|row| row.0 == blob.digest && is_usable(row.2))?.1)
        });
        if let Some(key) = known.filter(|key| key.blob() != blob.id && has_no_id(put)) {
            result.to_mut().new.blob.id = key.blob();
        }
        result
    };
    Ok(puts.iter().map(substitute).collect())
}
