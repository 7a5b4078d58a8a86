//! The ID that a batched version has from its upload on, although its patch ID depends on files that arrive later.
//!
//! It has the form of a patch ID, and names the file and the version in place of a quilt. Walrus does not know it, so an edge
//! looks it up like the former ID of a repacked file. Nothing is stored for it.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::AnyConnection;
use wcdn_proto::{BlobId, ContentId, QuiltPatchId};

use super::{
    model::{File, FileId},
    parse_blob_id,
};
use crate::{
    ROWS, StoreError, base32,
    db::{statement::Statement, states::with_states},
    publishing::blob_key::is_placeholder,
};

/// The columns of every stable ID. No quilt has that many.
const COLUMNS: (u16, u16) = (u16::MAX - 1, u16::MAX);

impl File {
    /// Returns the ID of the current version that no merge or repack changes. `max_batched_bytes` is the size of the largest quilt.
    ///
    /// A split file has none. Neither has a pending file that may become either a patch or a blob.
    pub fn stable_id(&self, max_batched_bytes: u64) -> Option<ContentId> {
        let version = self.current.to_stored();
        let batched = || encode(&self.id, version.number, &version.blob).map(ContentId::Patch);
        let needs_quilt = version.digest.is_some_and(|it| is_placeholder(&version.blob, &it));
        match version.stored.content {
            Some(ContentId::Patch(_)) => batched(),
            Some(blob) => Some(blob),
            None if self.current.is_split() || version.size == 0 => None,
            None if needs_quilt => batched(),
            None => (version.size > max_batched_bytes).then_some(ContentId::Blob(version.blob)),
        }
    }
}

/// Returns the current patch ID for each of `ids` that is the stable ID of a stored version.
pub(crate) async fn resolve(
    connection: &mut AnyConnection,
    ids: &[QuiltPatchId],
) -> Result<BTreeMap<QuiltPatchId, QuiltPatchId>, StoreError> {
    let mut current = BTreeMap::new();
    let requested = BTreeSet::from_iter(ids);
    for versions in Vec::from_iter(ids.iter().filter_map(decode)).chunks(ROWS) {
        let mut select = Statement::new(connection, "WITH s (file, number) AS (VALUES ");
        select.rows(versions, |row, (file, number)| {
            row.bind(file.clone()).bind(i64::from(*number));
        });
        select.push(with_states!(
            ") SELECT r.file, r.number, r.blob, b.content FROM s CROSS JOIN versions r \
             CROSS JOIN blobs b WHERE r.file = s.file AND r.number = s.number AND b.id = r.blob \
             AND b.state IN ({blob.certified}, {blob.expired})"
        ));
        let rows: Vec<(String, i64, Vec<u8>, Vec<u8>)> =
            select.build_as().fetch_all(&mut *connection).await?;
        for (file, number, key, content) in rows {
            let blob = parse_blob_id(&key)?;
            let version = file.parse().ok().zip(u32::try_from(number).ok());
            let id = version.and_then(|(file, number)| encode(&file, number, &blob));
            let id = id.filter(|id| requested.contains(id));
            current.extend(id.zip(QuiltPatchId::try_from(&content[..]).ok()));
        }
    }
    Ok(current)
}

/// Joins the file ID, the version number and a hash of the stored bytes' ID. Because of the hash, the result cannot be guessed from
/// the file ID, and never names other bytes, such as the version's ciphertext.
pub(crate) fn encode(file: &FileId, number: u32, blob: &BlobId) -> Option<QuiltPatchId> {
    let file = base32::decode(file.as_str().strip_prefix("fil_")?)?;
    let mut bytes = [&file[..], &number.to_be_bytes()].concat();
    let hash = blake3::keyed_hash(blob.as_bytes(), &bytes);
    bytes.extend(hash.as_bytes());
    QuiltPatchId::new(BlobId::from_bytes(*bytes.first_chunk()?), COLUMNS.0, COLUMNS.1).ok()
}

/// Returns the file ID and the version number, if `id` has the form of a stable ID.
fn decode(id: &QuiltPatchId) -> Option<(String, u32)> {
    let quilt = ((id.start(), id.end()) == COLUMNS).then_some(id.quilt())?;
    let (file, rest) = quilt.as_bytes().split_first_chunk::<15>()?;
    Some((format!("fil_{}", base32::encode(file)), u32::from_be_bytes(*rest.first_chunk()?)))
}
