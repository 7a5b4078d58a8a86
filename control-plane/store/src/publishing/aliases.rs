//! Other IDs of the same bytes, on Walrus and on IPFS.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_ipfs::Cid;
use wcdn_proto::{BlobId, ContentId, RemovalTarget};

use super::{
    CORRUPT_BLOB_ERROR,
    blob_key::{BlobKey, is_placeholder},
};
use crate::{
    ROWS, Store, StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::{served::is_served_by_id, split_ids::parts_of_files},
    number,
};

/// Bytes that are stored on Walrus as a standalone blob, with their IPFS CID.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BlobWithCid {
    pub blob: BlobId,
    pub cid: Cid,
    pub length: u64,
}

/// Selects a standalone blob. The explicit `cid <> ''` is needed for the CID index to be used. Files in quilts have
/// blob IDs too, but cannot be fetched by them.
macro_rules! select {
    ($which:literal) => {
        with_states!(concat!(
            "SELECT content, cid, length FROM blobs b WHERE ",
            $which,
            " = $1 AND cid <> '' AND LENGTH(content) = 32 AND ",
            is_served_by_id!(),
            " LIMIT 1"
        ))
    };
}

type Row = (Vec<u8>, String, i64);

/// The key, content ID, CID and digest of a row.
type AliasRow = (Vec<u8>, Vec<u8>, String, Vec<u8>);

/// Returns every ID of the uploaded bytes that have one of `names`: their blob ID, their CID, and their current and former patch IDs
/// in each vault. Encrypted copies count as the same bytes.
pub(crate) async fn all_content_aliases(
    tx: &mut Tx,
    names: &[&RemovalTarget],
) -> Result<Vec<BTreeSet<RemovalTarget>>, StoreError> {
    // All rows of the same bytes have the same CID.
    let mut cids: BTreeSet<String> =
        names.iter().filter_map(|name| name.cid()).map(ToString::to_string).collect();
    let contents = names.iter().filter(|name| name.cid().is_none());
    let contents: Vec<ContentId> = contents.map(|name| name.id()).collect();
    for contents in contents.chunks(ROWS) {
        cids.extend(cids_for_content_ids(tx, contents).await?);
    }
    let plaintext_of = encrypted_copies(tx, &cids).await?;
    cids.extend(plaintext_of.keys().chain(plaintext_of.values()).cloned());
    let mut found: BTreeMap<String, BTreeSet<RemovalTarget>> = BTreeMap::new();
    for cids in Vec::from_iter(cids).chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            "SELECT id, content, cid, digest FROM blobs WHERE cid <> '' AND cid IN ",
        );
        select.list(cids.iter().cloned());
        select.push(" UNION ALL SELECT b.id, m.patch, b.cid, b.digest");
        select.push(" FROM blobs b CROSS JOIN former_patches m");
        select
            .push(" WHERE m.blob = b.id AND b.cid <> '' AND b.cid IN ")
            .list(cids.iter().cloned());
        // A blocked blob that was never uploaded has no digest, so its ID fills that column.
        select.push(" UNION ALL SELECT content, content, matching_cid, content FROM blocks");
        select.push(" WHERE matching_cid <> '' AND matching_cid IN ").list(cids.iter().cloned());
        let rows: Vec<AliasRow> = select.build_as().fetch_all(&mut **tx).await?;
        for (key, content, cid, digest) in rows {
            let blob = BlobKey::parse(&key).ok_or(CORRUPT_BLOB_ERROR)?.blob();
            let group = plaintext_of.get(&cid).unwrap_or(&cid);
            let names = found.entry(group.clone()).or_default();
            for cid in [&cid, group] {
                names.insert(RemovalTarget::Ipfs(cid.parse().map_err(|_| CORRUPT_BLOB_ERROR)?));
            }
            if !is_placeholder(&blob, &digest) {
                names.insert(ContentId::Blob(blob).into());
            }
            // A file that is waiting for a quilt has no content ID yet.
            if !content.is_empty() {
                names.insert(
                    ContentId::try_from(&content[..]).map_err(|_| CORRUPT_BLOB_ERROR)?.into(),
                );
            }
        }
    }
    Ok(found.into_values().collect())
}

/// Maps the CID of each encrypted copy to that of its plaintext. `cids` may be of either kind.
async fn encrypted_copies(
    tx: &mut Tx,
    cids: &BTreeSet<String>,
) -> Result<BTreeMap<String, String>, StoreError> {
    let mut copies = BTreeMap::new();
    for cids in Vec::from_iter(cids).chunks(ROWS) {
        let mut select = Statement::new(
            tx,
            "SELECT (SELECT MAX(r.plain_cid || '') FROM versions r WHERE r.blob = b.id) \
             FROM blobs b WHERE b.cid <> '' AND b.cid IN ",
        );
        select.list(cids.iter().copied());
        let plain: Vec<Option<String>> = select.build_scalar().fetch_all(&mut **tx).await?;
        let mut select = Statement::new(
            tx,
            "SELECT DISTINCT (SELECT b.cid FROM blobs b WHERE b.id = r.blob), r.plain_cid \
             FROM versions r WHERE r.plain_cid IS NOT NULL AND r.plain_cid IN ",
        );
        select.list(BTreeSet::from_iter(plain.iter().flatten().chain(cids.iter().copied())));
        copies.extend(select.build_as::<(String, String)>().fetch_all(&mut **tx).await?);
    }
    Ok(copies)
}

/// Returns the CIDs of the uploads that have one of these patch IDs or blob IDs.
async fn cids_for_content_ids(
    tx: &mut Tx,
    contents: &[ContentId],
) -> Result<Vec<String>, StoreError> {
    let mut select = Statement::new(tx, "WITH sought (id, upper_id) AS (VALUES ");
    select.rows(contents, |row, content| {
        row.bind(content.to_vec()).bind(BlobKey::key_range(&content.blob()).1);
    });
    select.push(
        ") SELECT COALESCE( \
           (SELECT b.cid FROM blobs b WHERE b.content = s.id AND LENGTH(b.cid) > 0 LIMIT 1), \
           (SELECT b.cid FROM blobs b WHERE LENGTH(s.id) = 32 AND b.id >= s.id AND b.id < s.upper_id \
            AND LENGTH(b.cid) > 0 ORDER BY b.id LIMIT 1), \
           (SELECT b.cid FROM former_patches m CROSS JOIN blobs b WHERE m.patch = s.id AND b.id = m.blob \
            AND LENGTH(b.cid) > 0 LIMIT 1), \
         (SELECT k.matching_cid FROM blocks k WHERE k.content = s.id), '') FROM sought s",
    );
    let mut cids: Vec<String> = select.build_scalar().fetch_all(&mut **tx).await?;
    cids.retain(|cid| !cid.is_empty());
    Ok(cids)
}

impl Store {
    /// Returns the owners that have a file with the bytes of one of `ids`, or in one of those quilts.
    pub async fn owners_of_content(
        &self,
        ids: &[RemovalTarget],
    ) -> Result<BTreeSet<String>, StoreError> {
        const FILES: &str = " CROSS JOIN versions r CROSS JOIN files f CROSS JOIN vaults v \
                             WHERE r.blob = COALESCE(b.split_of, b.id) \
                             AND f.id = r.file AND v.id = f.vault AND ";
        let (mut tx, mut owners) = (self.begin_index_scan_snapshot().await?, BTreeSet::new());
        let aliases = all_content_aliases(&mut tx, &Vec::from_iter(ids)).await?;
        let all: BTreeSet<_> = ids.iter().chain(aliases.iter().flatten()).collect();
        let mut all = Vec::from_iter(all);
        let parts = parts_of_files(&mut tx, &all, None).await?;
        let parts: Vec<RemovalTarget> =
            parts.into_values().flatten().map(|id| ContentId::Blob(id).into()).collect();
        all.extend(&parts);
        for ids in all.chunks(ROWS) {
            let mut select = Statement::new(&tx, "WITH a (id, upper_id, cid) AS (VALUES ");
            select.rows(ids, |row, id| {
                let (first, cid) = (id.id().to_vec(), id.cid().map(ToString::to_string));
                let upper = [&first[..], &[u8::MAX; 6]].concat();
                row.bind(first).bind(upper).bind(cid.unwrap_or_default());
            });
            select.push(") SELECT v.owner FROM a CROSS JOIN blobs b").push(FILES);
            select.push("b.content >= a.id AND b.content < a.upper_id");
            select.push(" UNION SELECT v.owner FROM a CROSS JOIN blobs b").push(FILES);
            select.push("b.cid <> '' AND b.cid = a.cid");
            owners.extend(select.build_scalar::<String>().fetch_all(&mut *tx).await?);
        }
        Ok(owners)
    }

    /// Looks up the CID of an uploaded blob.
    pub async fn cid_for_blob(&self, id: &BlobId) -> Result<Option<BlobWithCid>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!("content"))
            .bind(&id.as_bytes()[..])
            .fetch_optional(&self.readers)
            .await?;
        row.map(decode_row).transpose()
    }

    /// Looks up the uploaded blob that has this CID.
    pub async fn blob_for_cid(&self, cid: &Cid) -> Result<Option<BlobWithCid>, StoreError> {
        let row: Option<Row> = sqlx::query_as(select!("cid"))
            .bind(cid.to_string())
            .fetch_optional(&self.readers)
            .await?;
        row.map(decode_row).transpose()
    }
}

fn decode_row((id, cid, length): Row) -> Result<BlobWithCid, StoreError> {
    Ok(BlobWithCid {
        blob: BlobId::try_from(&id[..]).map_err(|_| CORRUPT_BLOB_ERROR)?,
        cid: cid.parse().map_err(|_| CORRUPT_BLOB_ERROR)?,
        length: number(length),
    })
}
