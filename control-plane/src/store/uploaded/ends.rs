//! Until when Walrus has what was uploaded, and what is done before.

use serde_json::json;
use wcdn_proto::BlobId;

use super::{DAMAGED, Epochs};
use crate::{
    model::audit::Draft,
    store::{Store, StoreError, audit, jobs::Fence, names, number, row::from_row, sql},
};

/// Blobs that end together.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Ending {
    /// The epoch at whose beginning they do.
    pub(crate) epoch: u32,
    /// When that is, about: Unix time in milliseconds.
    pub(crate) at_ms: u64,
    /// Of so many days before it is told.
    pub(crate) days: u32,
}

/// Files of a vault that end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EndingFiles {
    pub(crate) vault: String,
    pub(crate) files: u64,
}

/// A blob that is to be stored again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Renewal {
    pub(crate) blob: BlobId,
    pub(crate) epochs: Epochs,
    /// The ID of the vault that pays: one of those that have renewal enabled.
    pub(crate) payer: String,
    /// Whether it is known when it ends.
    pub(crate) has_end: bool,
}

from_row! {
    struct VaultRow {
        id: String,
        name: String,
        files: i64,
    }
}

from_row! {
    struct RenewalRow {
        place: Vec<u8>,
        epochs: i64,
        is_exact: i64,
        payer: String,
        end_epoch: i64,
    }
}

const DAY_MS: u64 = 86_400_000;

/// Rows that end in one transaction, in which others wait.
const AT_ONCE: i64 = 1_000;

impl Store {
    /// The epochs after this one at whose beginning something ends, the next one first.
    pub(crate) async fn end_epochs(&self, after: u32) -> Result<Vec<u32>, StoreError> {
        let epochs: Vec<i64> = sqlx::query_scalar(
            "SELECT DISTINCT end_epoch FROM blobs WHERE state = 3 AND end_epoch > $1 ORDER BY end_epoch",
        )
        .bind(i64::from(after))
        .fetch_all(&self.readers)
        .await?;
        epochs.into_iter().map(|epoch| u32::try_from(epoch).map_err(|_| DAMAGED)).collect()
    }

    /// Writes down of some vaults that they have files which end then, and says which; none once all were told. Whoever
    /// stored something for no longer than that knows, and whose files are stored again is told only when it is late.
    pub(crate) async fn tell_end(
        &self,
        fence: Fence,
        ending: Ending,
        most: u32,
    ) -> Result<Vec<EndingFiles>, StoreError> {
        let Ending { epoch, at_ms, days } = ending;
        let last: Option<String> =
            sqlx::query_scalar("SELECT vault FROM told WHERE epoch = $1 AND days = $2")
                .bind(i64::from(epoch))
                .bind(i64::from(days))
                .fetch_optional(&self.readers)
                .await?;
        if last.as_ref().is_some_and(String::is_empty) {
            return Ok(Vec::new());
        }
        // It looks at every blob of the epoch, so nobody who writes waits for it.
        let rows: Vec<VaultRow> = sqlx::query_as(
            "SELECT v.id, v.name, COUNT(*) AS files FROM blobs b JOIN versions r ON r.blob = b.id \
             JOIN files f ON f.id = r.file AND f.current = r.number JOIN vaults v ON v.id = f.vault \
             WHERE b.state = 3 AND b.end_epoch = $1 AND b.certified_at_ms < $2 \
             AND f.trashed_at_ms = 0 AND (v.renews = 0 OR $3 = 1) AND v.id > $4 \
             GROUP BY v.id, v.name ORDER BY v.id LIMIT $5",
        )
        .bind(i64::from(epoch))
        .bind(sql(at_ms.saturating_sub(u64::from(days) * DAY_MS)))
        .bind(i64::from(days))
        .bind(last.unwrap_or_default())
        .bind(i64::from(most))
        .fetch_all(&self.readers)
        .await?;
        let mut tx = self.write().await?;
        fence.hold(&mut tx).await?;
        sqlx::query(
            "INSERT INTO told (epoch, days, vault) VALUES ($1, $2, $3) \
             ON CONFLICT (epoch, days) DO UPDATE SET vault = excluded.vault",
        )
        .bind(i64::from(epoch))
        .bind(i64::from(days))
        .bind(rows.last().map(|row| row.id.clone()).unwrap_or_default())
        .execute(&mut *tx)
        .await?;
        let draft = |row: &VaultRow| {
            let detail =
                json!({"name": row.name, "files": row.files, "endsAtMs": at_ms, "days": days});
            Draft::system("vault.expiring", row.id.clone(), detail)
        };
        audit::append(&mut tx, &rows.iter().map(draft).collect::<Vec<_>>()).await?;
        tx.commit().await?;
        let files = |row: VaultRow| EndingFiles { vault: row.name, files: number(row.files) };
        Ok(rows.into_iter().map(files).collect())
    }

    /// What ends with the beginning of this epoch, or did before, has ended. How many blobs that were.
    pub(crate) async fn expire_blobs(&self, fence: Fence, epoch: u32) -> Result<u64, StoreError> {
        let mut count = 0;
        loop {
            let mut tx = self.write().await?;
            fence.hold(&mut tx).await?;
            sqlx::query("DELETE FROM told WHERE epoch <= $1")
                .bind(i64::from(epoch))
                .execute(&mut *tx)
                .await?;
            // What is being stored again is looked at once it is, or is not.
            let ended: Vec<Vec<u8>> = sqlx::query_scalar(
                "UPDATE blobs SET state = 5 WHERE id IN (SELECT id FROM blobs WHERE state = 3 \
                 AND end_epoch > 0 AND end_epoch <= $1 AND spool = '' LIMIT $2) RETURNING id",
            )
            .bind(i64::from(epoch))
            .bind(AT_ONCE)
            .fetch_all(&mut *tx)
            .await?;
            // Their names lead to what Walrus still has, or nowhere.
            names::moved_with(&mut tx, &ended).await?;
            tx.commit().await?;
            count += ended.len() as u64;
            if ended.is_empty() {
                return Ok(count);
            }
        }
    }

    /// Blobs with files of vaults whose files are stored again, that end at the beginning of this epoch, or nobody knows
    /// when; after `last`, in the order of their ids.
    pub(crate) async fn renewals(
        &self,
        epoch: u32,
        last: Option<&BlobId>,
        most: u32,
    ) -> Result<Vec<Renewal>, StoreError> {
        let rows: Vec<RenewalRow> = sqlx::query_as(
            "SELECT SUBSTR(b.content, 1, 32) AS place, MAX(ABS(b.epochs)) AS epochs, \
             MIN(CASE WHEN b.epochs > 0 THEN 1 ELSE 0 END) AS is_exact, \
             MAX(b.end_epoch) AS end_epoch, MIN(v.id) AS payer FROM blobs b \
             JOIN versions r ON r.blob = b.id \
             JOIN files f ON f.id = r.file AND f.current = r.number JOIN vaults v ON v.id = f.vault \
             WHERE b.state = 3 AND b.spool = '' AND b.end_epoch IN (0, $1) AND f.trashed_at_ms = 0 \
             AND v.renews = 1 AND SUBSTR(b.content, 1, 32) > $2 \
             GROUP BY SUBSTR(b.content, 1, 32) ORDER BY place LIMIT $3",
        )
        .bind(i64::from(epoch))
        .bind(last.map(|id| id.as_bytes().to_vec()).unwrap_or_default())
        .bind(i64::from(most))
        .fetch_all(&self.readers)
        .await?;
        let renewal = |row: RenewalRow| {
            let blob = BlobId::try_from(&row.place[..]).map_err(|_| DAMAGED)?;
            let epochs = Epochs(if row.is_exact == 1 { row.epochs } else { -row.epochs });
            Ok(Renewal { blob, epochs, payer: row.payer, has_end: row.end_epoch > 0 })
        };
        rows.into_iter().map(renewal).collect()
    }

    /// Records the end epoch of a linked blob or quilt, for its files that have none.
    pub(crate) async fn set_end_epoch(
        &self,
        fence: Fence,
        blob: &BlobId,
        end_epoch: u32,
    ) -> Result<(), StoreError> {
        let mut tx = self.write().await?;
        fence.hold(&mut tx).await?;
        // A patch id is the id of its quilt followed by five bytes.
        let last = [&blob.as_bytes()[..], &[u8::MAX; 5][..]].concat();
        sqlx::query(
            "UPDATE blobs SET end_epoch = $1 WHERE content >= $2 AND content <= $3 AND state = 3 \
             AND end_epoch = 0",
        )
        .bind(i64::from(end_epoch))
        .bind(&blob.as_bytes()[..])
        .bind(last)
        .execute(&mut *tx)
        .await?;
        Ok(tx.commit().await?)
    }

    /// The BLAKE3 of a blob that was uploaded; none if it is a quilt, whose files were, or if only Walrus had its bytes.
    pub(crate) async fn digest_of(&self, blob: &BlobId) -> Result<Option<[u8; 32]>, StoreError> {
        let digest: Option<Vec<u8>> = sqlx::query_scalar(
            "SELECT digest FROM blobs WHERE content = $1 AND LENGTH(digest) = 32 LIMIT 1",
        )
        .bind(&blob.as_bytes()[..])
        .fetch_optional(&self.readers)
        .await?;
        digest.map(|digest| digest[..].try_into().map_err(|_| DAMAGED)).transpose()
    }
}
