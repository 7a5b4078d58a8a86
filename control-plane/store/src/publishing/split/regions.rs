//! The regions that serve a split file, which are those that serve all of its parts.

use std::collections::BTreeSet;

use wcdn_proto::BlobId;

use crate::{StoreError, Tx, db::states::with_states, sql};

/// Adds a region to the split files that contain `part`, if it serves all of their parts.
pub(crate) async fn mark_served(
    tx: &mut Tx,
    part: &BlobId,
    region: &str,
) -> Result<(), StoreError> {
    let has_region = |regions: &str| regions.lines().any(|it| it == region);
    for (whole, served) in certified_wholes(tx, part).await? {
        let select =
            sqlx::query_as("SELECT served, preload_skipped FROM blobs WHERE split_of = $1");
        let parts: Vec<(String, String)> = select.bind(&whole[..]).fetch_all(&mut **tx).await?;
        if has_region(&served) || !parts.iter().all(|(served, _)| has_region(served)) {
            continue;
        }
        let line = format!("{region}\n");
        let is_skipped = parts.iter().any(|(_, skipped)| has_region(skipped));
        sqlx::query(
            "UPDATE blobs SET served = served || $1, preload_skipped = \
             CASE WHEN served = '' THEN '' ELSE preload_skipped END || $2 WHERE id = $3",
        )
        .bind(line.as_str())
        .bind(if is_skipped { line.as_str() } else { "" })
        .bind(whole)
        .execute(&mut **tx)
        .await?;
    }
    Ok(())
}

/// Marks the versions that contain `part` as served, if all of `regions` serve them. Returns their files and numbers, each only once.
pub(crate) async fn mark_versions_served(
    tx: &mut Tx,
    part: &BlobId,
    regions: &BTreeSet<String>,
    now_ms: u64,
) -> Result<Vec<(String, i64)>, StoreError> {
    let mut versions = Vec::new();
    for (whole, served) in certified_wholes(tx, part).await? {
        if regions.iter().all(|region| served.lines().any(|it| it == region.as_str())) {
            let update = sqlx::query_as(
                "UPDATE versions SET served_at_ms = $1 WHERE served_at_ms = 0 AND blob = $2 \
                 RETURNING file, number",
            );
            let marked: Vec<(String, i64)> =
                update.bind(sql(now_ms)).bind(whole).fetch_all(&mut **tx).await?;
            versions.extend(marked);
        }
    }
    Ok(versions)
}

/// Returns the key and the `served` column of each certified whole row that has this part.
async fn certified_wholes(
    tx: &mut Tx,
    part: &BlobId,
) -> Result<Vec<(Vec<u8>, String)>, StoreError> {
    let select = sqlx::query_as(with_states!(
        "SELECT DISTINCT w.id, w.served FROM blobs p CROSS JOIN blobs w \
         WHERE p.content = $1 AND w.id = p.split_of AND w.state = {blob.certified}"
    ));
    Ok(select.bind(&part.as_bytes()[..]).fetch_all(&mut **tx).await?)
}
