//! The CIDs of blocked blobs that were never uploaded here, and the queue of blobs whose CID is still unknown.

use wcdn_ipfs::Cid;
use wcdn_proto::{BlobId, ContentId, RemovalTarget};

use crate::{
    ROWS, Store, StoreError, Tx, db::statement::Statement, files::split_ids::parts_of_files,
    jobs::FencingToken, log::read::content, number, publishing::aliases, sql,
};

/// The author of a change that extends a block to identical bytes. Such a change never restores a removed block.
pub const MATCHER_NAME: &str = "block matching";

/// The `match_at_ms` of a block that needs no further attempt.
const MATCHED: i64 = -3;

/// A blocked blob whose bytes have not been matched yet.
#[derive(Debug, Clone)]
pub struct UnmatchedBlock {
    pub blob: BlobId,
    pub reason: String,
    pub blocked_at_ms: u64,
}

impl Store {
    /// Lists the blocks that are due. New ones come first, so that a takedown does not wait for an imported denylist.
    pub async fn unmatched_blocks(
        &self,
        now_ms: u64,
        limit: u32,
    ) -> Result<Vec<UnmatchedBlock>, StoreError> {
        let rows: Vec<(Vec<u8>, String, i64)> = sqlx::query_as(
            "SELECT content, reason, blocked_at_ms FROM blocks WHERE match_at_ms >= 0 AND cid = '' \
             AND LENGTH(content) = 32 AND match_at_ms <= $1 ORDER BY blocked_at_ms DESC LIMIT $2",
        )
        .bind(sql(now_ms))
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        let blocks = rows.into_iter().map(|(id, reason, at_ms)| {
            Ok(UnmatchedBlock { blob: content(&id)?.blob(), reason, blocked_at_ms: number(at_ms) })
        });
        blocks.collect()
    }

    /// Queues the blocks that an older version finished without a CID. Versions that wrote -1 skipped blobs above 1 MiB,
    /// and those that wrote -2 trusted one aggregator's length.
    pub async fn requeue_skipped_blocks(&self, fence: FencingToken) -> Result<(), StoreError> {
        let update =
            "UPDATE blocks SET match_at_ms = 0 WHERE match_at_ms IN (-1, -2) AND matching_cid = ''";
        self.execute(fence, || sqlx::query(update)).await.map(drop)
    }

    /// Returns whether the CID of a blob is known, from an upload or from an earlier match.
    pub async fn has_known_cid(&self, blob: BlobId) -> Result<bool, StoreError> {
        Ok(!known_cids(&mut self.read_at_once().await?, blob).await?.is_empty())
    }

    /// Returns whether an upload has the blob's CID, and that CID is not blocked.
    pub async fn has_unblocked_upload(&self, blob: BlobId) -> Result<bool, StoreError> {
        let mut tx = self.read_at_once().await?;
        for cid in known_cids(&mut tx, blob).await? {
            let upload = sqlx::query("SELECT cid FROM blobs WHERE cid <> '' AND cid = $1 LIMIT 1");
            let upload = upload.bind(cid.to_string()).fetch_optional(&mut *tx).await?;
            if upload.is_some() && !is_blocked(&mut tx, RemovalTarget::Ipfs(cid).id()).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether a blocked blob has the bytes with this CID.
    pub async fn matches_blocked_blob(&self, cid: &Cid) -> Result<bool, StoreError> {
        let select =
            sqlx::query("SELECT cid FROM blocks WHERE matching_cid <> '' AND matching_cid = $1");
        Ok(select.bind(cid.to_string()).fetch_optional(&self.readers).await?.is_some())
    }

    /// Records the CID of a blocked blob, which makes it an alias of the blob ID.
    pub async fn set_matching_cid(&self, blob: BlobId, cid: &Cid) -> Result<(), StoreError> {
        let update = || {
            sqlx::query("UPDATE blocks SET matching_cid = $1 WHERE content = $2")
                .bind(cid.to_string())
                .bind(blob.as_bytes().to_vec())
        };
        self.execute(None, update).await.map(drop)
    }

    /// Sets the time of the next attempt, or ends the attempts. A block that was removed and added again is not affected.
    pub async fn schedule_block_match(
        &self,
        block: &UnmatchedBlock,
        at_ms: Option<u64>,
        fence: FencingToken,
    ) -> Result<(), StoreError> {
        let update = || {
            sqlx::query(
                "UPDATE blocks SET match_at_ms = $1 WHERE content = $2 AND blocked_at_ms = $3",
            )
            .bind(at_ms.map_or(MATCHED, sql))
            .bind(block.blob.as_bytes().to_vec())
            .bind(sql(block.blocked_at_ms))
        };
        self.execute(fence, update).await.map(drop)
    }
}

/// Skips the matching of the split files among `ids`, and of the parts that were blocked with them at `now`. A short part can have
/// the bytes of another tenant's file.
pub(crate) async fn skip_split_files(
    tx: &mut Tx,
    ids: &[&RemovalTarget],
    now: i64,
) -> Result<(), StoreError> {
    for (file, mut blobs) in parts_of_files(tx, ids, None).await? {
        blobs.push(file.id().blob());
        for blobs in blobs.chunks(ROWS) {
            let mut update = Statement::new(tx, "UPDATE blocks SET match_at_ms = ");
            update.bind(MATCHED).push(" WHERE blocked_at_ms = ").bind(now);
            update.push(" AND content IN ").list(blobs.iter().map(|blob| blob.as_bytes().to_vec()));
            update.build().execute(&mut **tx).await?;
        }
    }
    Ok(())
}

pub(crate) async fn is_blocked(tx: &mut Tx, id: ContentId) -> Result<bool, StoreError> {
    let select = sqlx::query("SELECT cid FROM blocks WHERE content = $1").bind(id.to_vec());
    Ok(select.fetch_optional(&mut **tx).await?.is_some())
}

async fn known_cids(tx: &mut Tx, blob: BlobId) -> Result<Vec<Cid>, StoreError> {
    let groups = aliases::all_content_aliases(tx, &[&ContentId::Blob(blob).into()]).await?;
    Ok(groups.iter().flatten().filter_map(|alias| alias.cid().cloned()).collect())
}
