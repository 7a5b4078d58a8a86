//! The rows of blobs, files and versions for a group of writes.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, pb::admin::v1::VersionState};

use super::AcceptedPut;
use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::{add::rules::blob_media_type, model::NewVersion},
    now_ms, publishing,
    publishing::{
        blob_key::{BlobKey, is_placeholder},
        scope,
    },
    s3::details::StoredDetails,
    sql,
    vaults::model::Vault,
};

/// The row that has the bytes of a write.
#[derive(Debug, Clone, Copy)]
pub(super) struct WrittenBlob {
    key: BlobKey,
    /// Whether the row names the spool entry of this write.
    pub(super) needs_spool: bool,
}

/// Queues the bytes of each write for storage.
pub(super) async fn write_blobs(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[AcceptedPut<'_>],
) -> Result<Vec<WrittenBlob>, StoreError> {
    let mut inserted = insert_unknown_small_blobs(tx, vault, puts).await?;
    // The rows that this group has queued, by blob ID and requested epochs.
    let mut queued: BTreeMap<(BlobId, u32), BlobKey> = BTreeMap::new();
    let mut blobs = Vec::with_capacity(puts.len());
    for AcceptedPut { put, reused, .. } in puts {
        let (new, current) = (&put.new, reused.map(|version| version.blob));
        let request = (new.blob.id, new.blob.epochs);
        let known = queued.get(&request).copied().filter(|key| current.is_none_or(|it| it == *key));
        if let Some(key) = put.copied_blob.or(known) {
            blobs.push(WrittenBlob { key, needs_spool: false });
            continue;
        }
        let blob = if inserted.remove(&new.blob.spool) {
            WrittenBlob { key: new.blob.id.into(), needs_spool: true }
        } else {
            let new = &NewVersion { media_type: blob_media_type(vault, new), ..new.clone() };
            let key = scope::ensure_blob_row(tx, vault, new, current).await?;
            let needs_spool = publishing::enqueue_received_blob(tx, key, vault, new).await?;
            WrittenBlob { key, needs_spool }
        };
        queued.insert(request, blob.key);
        blobs.push(blob);
    }
    Ok(blobs)
}

/// Inserts pending rows for the small objects whose bytes no vault has, and returns their spool names.
///
/// This is the common case, which needs none of the rules for sharing a row: such bytes must join a quilt (`batches` is 2).
async fn insert_unknown_small_blobs(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[AcceptedPut<'_>],
) -> Result<BTreeSet<String>, StoreError> {
    let mut small: BTreeMap<BlobId, &NewVersion> = BTreeMap::new();
    for AcceptedPut { put, reused, .. } in puts {
        let blob = &put.new.blob;
        if reused.is_none() && put.copied_blob.is_none() && is_placeholder(&blob.id, &blob.digest) {
            small.entry(blob.id).or_insert(&put.new);
        }
    }
    if small.is_empty() {
        return Ok(BTreeSet::new());
    }
    let mut insert = Statement::new(
        tx,
        "WITH n (id, upper_id, length, digest, cid, media_type, spool, epochs) AS (VALUES ",
    );
    insert.rows(small.into_values(), |row, new| {
        let (blob, (start, end)) = (&new.blob, BlobKey::key_range(&new.blob.id));
        row.bind(start).bind(end).bind(sql(blob.length)).bind(&blob.digest[..]);
        row.bind(blob.cid.as_ref().map(ToString::to_string).unwrap_or_default());
        row.bind(blob_media_type(vault, new)).bind(&blob.spool);
        row.bind(i64::from(if blob.epochs == 0 { vault.settings.epochs } else { blob.epochs }));
    });
    insert.push(
        ") INSERT INTO blobs (id, length, digest, cid, media_type, spool, epochs, batches, attempts, asked, \
         problem, publisher, object, end_epoch, cost_frost, certified_at_ms, served, \
         content, state, owner, vault, received_at_ms, next_at_ms) \
         SELECT n.id, n.length, n.digest, n.cid, n.media_type, n.spool, n.epochs, 2, 0, '', \
         '', '', '', 0, 0, 0, '', ",
    );
    let now = sql(now_ms());
    insert.bind(Vec::<u8>::new()).push(", ").bind(VersionState::Received as i64).push(", ");
    insert.bind(&vault.settings.owner).push(", ").bind(vault.id.as_str()).push(", ");
    insert.bind(now).push(", ").bind(now).push(
        " FROM n WHERE (SELECT 1 FROM blobs b WHERE b.id >= n.id AND b.id < n.upper_id ORDER BY b.id LIMIT 1) \
         IS NULL ON CONFLICT (id) DO NOTHING RETURNING spool",
    );
    Ok(insert.build_scalar::<String>().fetch_all(&mut **tx).await?.into_iter().collect())
}

/// Gives each write the batch deadline of the pending version that it replaces. Otherwise every overwrite would restart the wait.
pub(super) async fn inherit_batch_deadlines(
    tx: &mut Tx,
    puts: &[AcceptedPut<'_>],
    blobs: &[WrittenBlob],
) -> Result<(), StoreError> {
    for (put, blob) in puts.iter().zip(blobs).filter(|(_, blob)| blob.needs_spool) {
        let pending = put.pruned.iter().filter(|it| it.state == VersionState::Received);
        if let Some(received_at_ms) = pending.map(|it| it.received_at_ms).min() {
            let update = sqlx::query(with_states!(
                "UPDATE blobs SET received_at_ms = $1 WHERE id = $2 AND state = {blob.received}"
            ));
            update.bind(sql(received_at_ms)).bind(blob.key.to_vec()).execute(&mut **tx).await?;
        }
    }
    Ok(())
}

/// Creates the new files, and updates the existing ones except for their tags and metadata.
pub(super) async fn write_files(tx: &mut Tx, puts: &[AcceptedPut<'_>]) -> Result<(), StoreError> {
    let mut upsert = Statement::new(
        tx,
        "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, changed_at_ms, \
         trashed_at_ms, revision, s3_version, s3_etag, s3_size, spelling, spelling_of) VALUES ",
    );
    let now = sql(now_ms());
    upsert.rows(puts, |row, AcceptedPut { put, file, number, existing, .. }| {
        let (name, key) = (put.new.name.as_str().as_bytes(), put.write.key.as_str().as_bytes());
        let latest = existing.map_or(*number, |file| file.latest.max(*number));
        row.bind(file.as_str()).bind(put.new.vault.as_str()).bind(name);
        row.bind(put.new.name.to_search_form()).bind("").bind("{}");
        row.bind(*number).bind(latest).bind(now).bind(now).bind(0_i64).bind(1_i64);
        row.bind(*number).bind(&put.write.details.etag).bind(sql(put.new.blob.length));
        row.bind((key != name).then(|| key.to_vec())).bind((key != name).then(|| name.to_vec()));
    });
    upsert.push(
        " ON CONFLICT (id) DO UPDATE SET current = excluded.current, latest = excluded.latest, \
         changed_at_ms = excluded.changed_at_ms, revision = files.revision + 1, s3_version = excluded.s3_version, \
         s3_etag = excluded.s3_etag, s3_size = excluded.s3_size, spelling = excluded.spelling, \
         spelling_of = excluded.spelling_of",
    );
    upsert.build().execute(&mut **tx).await?;
    Ok(())
}

/// Creates the new versions, and replaces the details of the reused ones.
pub(super) async fn write_versions(
    tx: &mut Tx,
    puts: &[AcceptedPut<'_>],
    blobs: &[WrittenBlob],
) -> Result<(), StoreError> {
    let mut upsert = Statement::new(
        tx,
        "INSERT INTO versions (file, number, blob, media_type, created_at_ms, created_by, served_at_ms, from_s3, \
         etag, s3_details) VALUES ",
    );
    let now = sql(now_ms());
    upsert.rows(puts.iter().zip(blobs), |row, (AcceptedPut { put, file, number, .. }, blob)| {
        let (new, details) = (&put.new, &put.write.details);
        row.bind(file.as_str()).bind(*number).bind(blob.key.to_vec()).bind(&new.media_type);
        // A copy of linked content, which has no digest, is not preloaded, so nothing waits for it to be served.
        let served_at_ms: i64 = if new.blob.digest == [0; 32] { -1 } else { 0 };
        row.bind(now).bind(&new.author.name).bind(served_at_ms).bind(1_i64);
        row.bind(&details.etag).bind(StoredDetails::encode(details, &new.media_type));
    });
    upsert.push(
        " ON CONFLICT (file, number) DO UPDATE SET media_type = excluded.media_type, etag = excluded.etag, \
         s3_details = excluded.s3_details",
    );
    upsert.build().execute(&mut **tx).await?;
    Ok(())
}
