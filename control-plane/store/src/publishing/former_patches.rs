//! The patch IDs that files had before they were repacked. Requests, blocks, pins and purges by such an ID follow the file.

use std::collections::{BTreeMap, BTreeSet};

use sqlx::AnyConnection;
use wcdn_proto::{BlobId, ContentId, QuiltPatchId, RemovalTarget};

use super::{CORRUPT_BLOB_ERROR, blob_key::BlobKey, content_id_upper_bound};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::{selected::blob_rows::disable_jit, stable_id},
};

/// Follows repacks within one transaction. Until the first repack, it costs one query for all of its changes.
#[derive(Debug, Default)]
pub(crate) enum FormerPatches {
    #[default]
    Unchecked,
    Absent,
    Present,
}

/// Joins the IDs `a` to the rows `b` that had such a patch `m`.
const BY_FORMER_ID: &str = " FROM a CROSS JOIN former_patches m CROSS JOIN blobs b \
    WHERE m.patch >= a.id AND m.patch < a.upper_id AND b.id = m.blob";

/// Joins the IDs `a` to the rows `b` that have such a patch now, and to their former patches `m`.
const BY_CURRENT_ID: &str = " FROM a CROSS JOIN blobs b CROSS JOIN former_patches m \
    WHERE b.content >= a.id AND b.content < a.upper_id AND m.blob = b.id";

impl Store {
    /// Returns the current patch ID for each of `patches` whose file has been repacked, or that is a file's stable ID.
    pub async fn current_patches(
        &self,
        patches: &[QuiltPatchId],
    ) -> Result<BTreeMap<QuiltPatchId, QuiltPatchId>, StoreError> {
        let mut connection = self.readers.acquire().await?;
        let mut current = stable_id::resolve(&mut connection, patches).await?;
        for patches in patches.chunks(ROWS) {
            let mut select = Statement::new(
                &connection,
                with_states!(
                    "SELECT m.patch, b.content FROM former_patches m CROSS JOIN blobs b \
                     WHERE b.id = m.blob AND b.state IN ({blob.certified}, {blob.expired}) \
                     AND LENGTH(b.content) > 32 AND m.patch IN "
                ),
            );
            select.list(patches.iter().map(|patch| patch.to_bytes().to_vec()));
            // If several vaults have the file, the copy that lasts longest wins.
            select.push(" ORDER BY b.end_epoch");
            let rows: Vec<(Vec<u8>, Vec<u8>)> =
                select.build_as().fetch_all(&mut *connection).await?;
            for (former, content) in rows {
                current.insert(parse_patch(&former)?, parse_patch(&content)?);
            }
        }
        Ok(current)
    }

    /// Returns the current patch ID of the upload that had this identifier in `quilt`, if it has been repacked.
    pub async fn current_patch_by_identifier(
        &self,
        quilt: &BlobId,
        identifier: &BlobId,
    ) -> Result<Option<QuiltPatchId>, StoreError> {
        let (first_key, upper_key) = BlobKey::key_range(identifier);
        let content: Option<Vec<u8>> = sqlx::query_scalar(with_states!(
            "SELECT b.content FROM blobs b CROSS JOIN former_patches m \
             WHERE b.id >= $1 AND b.id < $2 AND m.blob = b.id AND m.patch > $3 AND m.patch < $4 \
             AND b.state IN ({blob.certified}, {blob.expired}) \
             AND LENGTH(b.content) > 32 ORDER BY b.end_epoch DESC LIMIT 1"
        ))
        .bind(first_key)
        .bind(upper_key)
        .bind(quilt.as_bytes().to_vec())
        .bind(content_id_upper_bound(quilt))
        .fetch_optional(&self.readers)
        .await?;
        content.as_deref().map(parse_patch).transpose()
    }
}

impl FormerPatches {
    /// Returns the quilts that now hold the files that were moved out of `quilts`, by the quilt that they left.
    pub(crate) async fn successors(
        &mut self,
        tx: &mut Tx,
        quilts: &[BlobId],
    ) -> Result<BTreeMap<BlobId, BTreeSet<BlobId>>, StoreError> {
        let mut successors = BTreeMap::<BlobId, BTreeSet<BlobId>>::new();
        for (former, current) in self.quilt_moves(tx, quilts, BY_FORMER_ID).await? {
            successors.entry(former).or_default().insert(current);
        }
        Ok(successors)
    }

    /// Adds the quilts that the files in `quilts` were moved out of.
    pub(crate) async fn add_predecessors(
        &mut self,
        tx: &mut Tx,
        quilts: &mut Vec<BlobId>,
    ) -> Result<(), StoreError> {
        let moves = self.quilt_moves(tx, quilts, BY_CURRENT_ID).await?;
        if !moves.is_empty() {
            let mut all = BTreeSet::from_iter(quilts.iter().copied());
            all.extend(moves.into_iter().map(|(former, _)| former));
            *quilts = Vec::from_iter(all);
        }
        Ok(())
    }

    /// Returns each of `targets` that covers a repacked file, together with the other patch IDs of such files. A quilt also covers
    /// the earlier and later quilts that have no other files.
    ///
    /// A quilt does not cover a file that has a block of its own. Unblocking the quilt would otherwise lift that block.
    pub(crate) async fn block_groups(
        &mut self,
        tx: &mut Tx,
        targets: &[&RemovalTarget],
    ) -> Result<Vec<BTreeSet<RemovalTarget>>, StoreError> {
        if !self.are_present(tx).await? {
            return Ok(Vec::new());
        }
        let ids = targets.iter().filter(|target| target.cid().is_none());
        let ids = Vec::from_iter(ids.map(|target| target.id()));
        let mut groups = BTreeMap::<ContentId, BTreeSet<RemovalTarget>>::new();
        for ids in ids.chunks(ROWS) {
            let select = other_ids_statement(tx, ids);
            let rows: Vec<(Vec<u8>, Vec<u8>, Vec<u8>)> =
                select.build_as().fetch_all(&mut **tx).await?;
            for (target, former, current) in rows {
                let target = parse_content(&target)?;
                let group = groups.entry(target).or_default();
                group.insert(target.into());
                // A file that is waiting for a quilt has no content ID.
                for id in [former, current].iter().filter(|id| !id.is_empty()) {
                    let id = parse_content(id)?;
                    if id.blob() != target.blob() {
                        group.insert(id.into());
                    }
                }
            }
        }
        for (target, group) in &mut groups {
            if let ContentId::Blob(quilt) = target {
                add_covered_quilts(tx, quilt, group).await?;
            }
        }
        Ok(groups.into_values().collect())
    }

    /// Lists pairs of a former and a current quilt. `join` decides which of the two is among `quilts`.
    async fn quilt_moves(
        &mut self,
        tx: &mut Tx,
        quilts: &[BlobId],
        join: &'static str,
    ) -> Result<Vec<(BlobId, BlobId)>, StoreError> {
        let mut moves = Vec::new();
        if quilts.is_empty() || !self.are_present(tx).await? {
            return Ok(moves);
        }
        for quilts in quilts.chunks(ROWS) {
            let ids = Vec::from_iter(quilts.iter().copied().map(ContentId::Blob));
            let mut select = with_id_ranges(tx, &ids);
            select.push(" SELECT DISTINCT SUBSTR(m.patch, 1, 32), SUBSTR(b.content, 1, 32)");
            select.push(join).push(" AND LENGTH(b.content) > 0");
            let rows: Vec<(Vec<u8>, Vec<u8>)> = select.build_as().fetch_all(&mut **tx).await?;
            for (former, current) in rows {
                moves.push((parse_content(&former)?.blob(), parse_content(&current)?.blob()));
            }
        }
        Ok(moves)
    }

    async fn are_present(&mut self, tx: &mut Tx) -> Result<bool, StoreError> {
        if matches!(self, Self::Unchecked) {
            let select = sqlx::query("SELECT patch FROM former_patches LIMIT 1");
            *self = Self::Absent;
            if select.fetch_optional(&mut **tx).await?.is_some() {
                disable_jit(tx).await?;
                *self = Self::Present;
            }
        }
        Ok(matches!(self, Self::Present))
    }
}

/// Records the patch IDs that these pending rows are about to lose.
pub(super) async fn keep_planned(tx: &mut Tx, keys: &[BlobKey]) -> Result<(), StoreError> {
    for keys in keys.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO former_patches (patch, blob) SELECT content, id FROM blobs \
             WHERE LENGTH(content) > 32 AND LENGTH(spool) > 0 AND id IN ",
        );
        insert.list(keys.iter().map(|key| key.to_vec())).push(" ON CONFLICT DO NOTHING");
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// Deletes the former patch IDs of these deleted rows of `blobs`, and returns them by row.
pub(crate) async fn delete_for_rows(
    tx: &mut Tx,
    keys: &[Vec<u8>],
) -> Result<BTreeMap<Vec<u8>, Vec<Vec<u8>>>, StoreError> {
    let mut patches = BTreeMap::<Vec<u8>, Vec<Vec<u8>>>::new();
    for keys in keys.chunks(ROWS) {
        let mut delete = Statement::new(tx, "DELETE FROM former_patches WHERE blob IN ");
        delete.list(keys.iter().cloned()).push(" RETURNING blob, patch");
        let rows: Vec<(Vec<u8>, Vec<u8>)> = delete.build_as().fetch_all(&mut **tx).await?;
        for (key, patch) in rows {
            patches.entry(key).or_default().push(patch);
        }
    }
    Ok(patches)
}

/// Removes the former and current patch IDs of repacked files from groups of aliases.
///
/// The block of such an ID may derive from that of a whole quilt, and must not spread to other copies of the bytes. A block of the
/// file itself covers its CID too, and spreads from there.
pub(crate) async fn remove_repacked(
    tx: &mut Tx,
    groups: &mut [BTreeSet<RemovalTarget>],
) -> Result<(), StoreError> {
    let ids = groups.iter().flatten().map(RemovalTarget::id);
    let patches = Vec::from_iter(ids.filter(|id| matches!(id, ContentId::Patch(_))));
    let mut repacked = BTreeSet::new();
    for patches in patches.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT patch FROM former_patches WHERE patch IN ");
        select.list(patches.iter().map(ContentId::to_vec));
        select.push(" UNION ALL SELECT b.content FROM blobs b CROSS JOIN former_patches m");
        select.push(" WHERE m.blob = b.id AND b.content IN ");
        select.list(patches.iter().map(ContentId::to_vec));
        let rows: Vec<Vec<u8>> = select.build_scalar().fetch_all(&mut **tx).await?;
        for id in rows {
            repacked.insert(parse_content(&id)?);
        }
    }
    for group in groups {
        group.retain(|target| !repacked.contains(&target.id()));
    }
    Ok(())
}

/// Adds the quilt of each patch in `group`, if all of its files are or were in `quilt`.
async fn add_covered_quilts(
    tx: &mut Tx,
    quilt: &BlobId,
    group: &mut BTreeSet<RemovalTarget>,
) -> Result<(), StoreError> {
    let mut others = BTreeSet::from_iter(group.iter().map(|target| target.id().blob()));
    others.remove(quilt);
    let covered = rows_ever_in(tx, quilt).await?;
    for other in others {
        if rows_ever_in(tx, &other).await?.is_subset(&covered) {
            group.insert(ContentId::Blob(other).into());
        }
    }
    Ok(())
}

/// Returns the keys of the rows of `blobs` that are or were in a quilt.
async fn rows_ever_in(tx: &mut Tx, quilt: &BlobId) -> Result<BTreeSet<Vec<u8>>, StoreError> {
    let select = sqlx::query_scalar(
        "SELECT id FROM blobs WHERE content >= $1 AND content < $2 \
         UNION ALL SELECT blob FROM former_patches WHERE patch >= $1 AND patch < $2",
    );
    let select = select.bind(quilt.as_bytes().to_vec()).bind(content_id_upper_bound(quilt));
    let keys: Vec<Vec<u8>> = select.fetch_all(&mut **tx).await?;
    Ok(BTreeSet::from_iter(keys))
}

/// Starts a statement with the table `a`: for each ID, the range of the content IDs that it covers.
fn with_id_ranges(connection: &AnyConnection, ids: &[ContentId]) -> Statement {
    let mut select = Statement::new(connection, "WITH a (id, upper_id) AS (VALUES ");
    select.rows(ids, |row, id| {
        let first = id.to_vec();
        let upper = [&first[..], &[u8::MAX; 6][..]].concat();
        row.bind(first).bind(upper);
    });
    select.push(")");
    select
}

/// Selects each ID with the former and current IDs of the repacked files that it covers.
fn other_ids_statement(connection: &AnyConnection, ids: &[ContentId]) -> Statement {
    let mut select = with_id_ranges(connection, ids);
    select
        .push(", covered (target, patch, blob) AS (SELECT a.id, m.patch, b.id")
        .push(BY_FORMER_ID);
    select.push(" UNION SELECT a.id, b.content, b.id").push(BY_CURRENT_ID);
    select.push(
        ") SELECT c.target, m.patch, b.content \
         FROM covered c CROSS JOIN blobs b CROSS JOIN former_patches m \
         WHERE b.id = c.blob AND m.blob = c.blob \
         AND (c.patch = c.target OR NOT EXISTS (SELECT 1 FROM blocks k WHERE k.content = c.patch))",
    );
    select
}

fn parse_patch(bytes: &[u8]) -> Result<QuiltPatchId, StoreError> {
    QuiltPatchId::try_from(bytes).map_err(|_| CORRUPT_BLOB_ERROR)
}

fn parse_content(bytes: &[u8]) -> Result<ContentId, StoreError> {
    ContentId::try_from(bytes).map_err(|_| CORRUPT_BLOB_ERROR)
}
