//! The rows of blobs, files and versions for a group of writes.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, NameKey, pb::admin::v1::VersionState};

use super::{AcceptedPut, Source};
use crate::{
    StoreError, Tx,
    db::{statement::Statement, states::with_states},
    files::{
        add::rules::blob_media_type,
        availability, bump_revision, etag,
        last_modified::{self, file_date},
        model::{FileId, NewVersion},
        names, tags,
    },
    imports,
    imports::model::LinkedContent,
    now_ms, publishing,
    publishing::{
        batch_hints::BatchHint,
        blob_key::{BlobKey, is_placeholder, placeholder_id},
        certify, scope,
    },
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
        let copied = if let Source::Copy(key) = put.source { Some(key) } else { None };
        if let Some(key) = copied.or(known) {
            blobs.push(WrittenBlob { key, needs_spool: false });
            continue;
        }
        let blob = if inserted.remove(&new.blob.spool) {
            WrittenBlob { key: new.blob.id.into(), needs_spool: true }
        } else {
            let new = &NewVersion { media_type: blob_media_type(vault, new), ..new.clone() };
            let key = scope::ensure_blob_row(tx, vault, new, current).await?;
            let needs_spool = match &put.source {
                Source::Linked(link) => record_linked_blob(tx, key, link).await.map(|()| false)?,
                _ => publishing::enqueue_received_blob(tx, key, vault, new).await?,
            };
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
        if reused.is_none() && put.is_upload() && blob.id == placeholder_id(&blob.digest) {
            small.entry(blob.id).or_insert(&put.new);
        }
    }
    if small.is_empty() {
        return Ok(BTreeSet::new());
    }
    let mut insert = Statement::new(
        tx,
        "WITH n (id, upper_id, length, digest, cid, media_type, spool, epochs, own_epochs, hashes) \
         AS (VALUES ",
    );
    insert.rows(small.into_values(), |row, new| {
        let (blob, (start, end)) = (&new.blob, BlobKey::key_range(&new.blob.id));
        row.bind(start).bind(end).bind(sql(blob.length)).bind(&blob.digest[..]);
        row.bind(blob.cid.as_ref().map(ToString::to_string).unwrap_or_default());
        row.bind(blob_media_type(vault, new)).bind(&blob.spool);
        row.bind(i64::from(if blob.epochs == 0 { vault.settings.epochs } else { blob.epochs }));
        row.bind(i64::from(blob.epochs));
        row.bind(&blob.chunk_hashes[..]);
    });
    insert.push(
        ") INSERT INTO blobs (id, length, digest, cid, media_type, spool, epochs, batches, attempts, asked, \
         problem, publisher, object, end_epoch, cost_frost, certified_at_ms, served, \
         own_epochs, chunk_hashes, content, state, owner, vault, received_at_ms, next_at_ms) \
         SELECT n.id, n.length, n.digest, n.cid, n.media_type, n.spool, n.epochs, 2, 0, '', \
         '', '', '', 0, 0, 0, '', n.own_epochs, n.hashes, ",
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

/// Creates the new files, and updates the existing ones.
pub(super) async fn write_files(tx: &mut Tx, puts: &[AcceptedPut<'_>]) -> Result<(), StoreError> {
    let created = Vec::from_iter(
        puts.iter().filter(|it| it.existing.is_none()).map(|it| name_key(&it.put.new)),
    );
    let next_dates = last_modified::next_dates(tx, &created).await?;
    let mut upsert = Statement::new(
        tx,
        "INSERT INTO files (id, vault, name, folded, tags, metadata, current, latest, created_at_ms, changed_at_ms, \
         trashed_at_ms, revision, s3_version, s3_etag, s3_size, spelling, spelling_of, min_modified_s) VALUES ",
    );
    let now = sql(now_ms());
    upsert.rows(puts, |row, AcceptedPut { put, file, number, existing, fields, .. }| {
        let (name, write) = (put.new.name.as_str().as_bytes(), put.write.as_ref());
        let key = write.map_or(name, |write| write.key.as_str().as_bytes());
        let latest = existing.map_or(*number, |file| file.latest.max(*number));
        row.bind(file.as_str()).bind(put.new.vault.as_str()).bind(name);
        row.bind(put.new.name.to_search_form())
            .bind(tags::encode(&fields.tags))
            .bind(&fields.metadata);
        row.bind(*number).bind(latest).bind(now).bind(now).bind(0_i64).bind(1_i64);
        row.bind(write.map_or(0, |_| *number))
            .bind(write.map_or("", |write| &write.details.etag))
            .bind(sql(put.new.size()));
        row.bind((key != name).then(|| key.to_vec())).bind((key != name).then(|| name.to_vec()));
        row.bind(next_dates.get(&name_key(&put.new)).copied().unwrap_or(0));
    });
    upsert.push(
        " ON CONFLICT (id) DO UPDATE SET current = excluded.current, latest = excluded.latest, \
         changed_at_ms = excluded.changed_at_ms, revision = files.revision + 1, \
         tags = excluded.tags, metadata = excluded.metadata, \
         s3_version = CASE WHEN excluded.s3_version = 0 THEN files.s3_version ELSE excluded.s3_version END, \
         s3_etag = CASE WHEN excluded.s3_version = 0 THEN files.s3_etag ELSE excluded.s3_etag END, \
         s3_size = CASE WHEN excluded.s3_version = 0 THEN files.s3_size ELSE excluded.s3_size END, \
         spelling = CASE WHEN excluded.s3_version = 0 THEN files.spelling ELSE excluded.spelling END, \
         spelling_of = CASE WHEN excluded.s3_version = 0 THEN files.spelling_of ELSE excluded.spelling_of END",
    );
    upsert.push(concat!(", min_modified_s = ", file_date!("files"), " + 1"));
    upsert.build().execute(&mut **tx).await?;
    for AcceptedPut { file, existing, fields, .. } in puts {
        if tags::encode(&fields.tags) != existing.map_or("", |file| &file.tags) {
            tags::replace_tags(tx, file.as_str(), &fields.tags).await?;
        }
    }
    Ok(())
}

fn name_key(new: &NewVersion) -> NameKey {
    NameKey::of_file(new.vault.as_str(), new.name.as_str())
}

/// Returns whether the write itself shows that the version's `ETag` must include its headers.
fn etag_has_headers(accepted: &AcceptedPut<'_>, blob: &WrittenBlob) -> bool {
    let AcceptedPut { put, reused, fields, .. } = accepted;
    match reused {
        Some(current) => current.media_type != fields.media_type || fields.has_new_headers,
        // Such a version has no blob ID that clients could expect.
        None => is_placeholder(&blob.key.blob(), &put.new.blob.digest),
    }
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
         etag, s3_details, key_id, master_key_id, wrapped_key, plain_size, plain_digest, plain_cid, \
         etag_from_upload, etag_has_headers) VALUES ",
    );
    let now = sql(now_ms());
    upsert.rows(puts.iter().zip(blobs), |row, (accepted, blob)| {
        let AcceptedPut { put, file, number, fields, .. } = accepted;
        let (new, write) = (&put.new, put.write.as_ref());
        row.bind(file.as_str()).bind(*number).bind(blob.key.to_vec()).bind(&fields.media_type);
        // Linked content, which has no digest, is not preloaded, so nothing waits for it to be served.
        let is_linked = matches!(put.source, Source::Linked(_))
            || !put.is_upload() && new.blob.digest == [0; 32];
        let served_at_ms: i64 = if is_linked { -1 } else { 0 };
        row.bind(now).bind(&new.author.name).bind(served_at_ms).bind(i64::from(write.is_some()));
        row.bind(write.map_or("", |write| &write.details.etag)).bind(&fields.details);
        let encryption = new.encryption.as_deref();
        row.bind(encryption.map(|it| it.key.id.clone()))
            .bind(encryption.map(|it| it.key.master_key_id.clone()));
        row.bind(encryption.map(|it| it.key.bytes.clone())).bind(encryption.map(|it| sql(it.size)));
        row.bind(encryption.map(|it| it.digest.to_vec()))
            .bind(encryption.and_then(|it| it.cid.as_ref()).map(ToString::to_string));
        row.bind(i64::from(!is_linked)).bind(i64::from(etag_has_headers(accepted, blob)));
    });
    // S3 must not prune a version that another API has uploaded again.
    upsert.push(
        " ON CONFLICT (file, number) DO UPDATE SET media_type = excluded.media_type, \
         etag = CASE WHEN excluded.from_s3 = 0 THEN versions.etag ELSE excluded.etag END, \
         from_s3 = CASE WHEN excluded.from_s3 = 0 THEN 0 ELSE versions.from_s3 END, \
         etag_has_headers = versions.etag_has_headers | excluded.etag_has_headers, \
         s3_details = excluded.s3_details",
    );
    upsert.build().execute(&mut **tx).await?;
    let mut undecided = Vec::new();
    for (accepted, blob) in puts.iter().zip(blobs) {
        if accepted.reused.is_none() && !etag_has_headers(accepted, blob) {
            undecided.push(accepted.file.as_str());
        }
    }
    etag::mark_changed_headers(tx, &undecided).await
}

/// Trashes a file that a bulk job is going to delete, so that the upload creates a new file, which the job keeps.
pub(super) async fn trash_file_pending_deletion(
    tx: &mut Tx,
    file: &FileId,
    new: &NewVersion,
) -> Result<(), StoreError> {
    last_modified::release_files(tx, &[file.as_str()]).await?;
    let (now, trash) = (now_ms(), sqlx::query("UPDATE files SET trashed_at_ms = $1 WHERE id = $2"));
    trash.bind(sql(now)).bind(file.as_str()).execute(&mut **tx).await?;
    bump_revision(tx, file, now).await?;
    names::enqueue_file(tx, new.vault.as_str(), new.name.as_str().as_bytes()).await
}

/// Records content that is on Walrus. If it had been lost, republishes the names of other files with the same bytes.
async fn record_linked_blob(
    tx: &mut Tx,
    key: BlobKey,
    link: &LinkedContent,
) -> Result<(), StoreError> {
    let was_lost = certify::is_blob_failed_or_expired(tx, key).await?;
    if was_lost {
        let unavailable = availability::find_unavailable_files(tx, &[key.to_vec()]).await?;
        availability::advance_dates(tx, &unavailable).await?;
    }
    imports::mark_linked_blob_certified(tx, key, link).await?;
    if was_lost {
        names::enqueue_for_blobs(tx, &[key.to_vec()]).await?;
    }
    Ok(())
}

/// Records whether more files are coming. Returns whether the vault belongs to a site, whose uploads are all part of deploys.
pub(super) async fn record_batch_hints(
    tx: &mut Tx,
    vault: &Vault,
    puts: &[AcceptedPut<'_>],
) -> Result<bool, StoreError> {
    let site = sqlx::query("SELECT name FROM sites WHERE vault = $1").bind(vault.id.as_str());
    let is_site = site.fetch_optional(&mut **tx).await?.is_some();
    match puts.iter().filter_map(|it| it.put.new.remaining_files).min() {
        Some(0) => BatchHint::Last.record(tx, &vault.id, now_ms()).await?,
        None if !is_site => {}
        _ => BatchHint::More.record(tx, &vault.id, now_ms()).await?,
    }
    Ok(is_site)
}
