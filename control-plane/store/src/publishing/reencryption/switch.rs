//! The switch from private plain text to its ciphertext, in the transaction that certifies the ciphertext.

use serde_json::json;
use wcdn_proto::{BlobId, ContentId};

use crate::{
    ROWS, StoreError, Tx, audit,
    audit::model::{AuditAction, AuditDraft},
    db::{row::from_row, statement::Statement, states::with_states},
    files::{
        delete::{DeletedBlobRow, delete_unreferenced_blob_rows},
        log_change::{Certification, CertificationEntry, EncryptedRow, PatchMove, StoredPart},
        served::pending_id,
    },
    publishing::{
        CORRUPT_BLOB_ERROR,
        blob_key::BlobKey,
        plain_text::is_private_plain,
        split::{self, load_parts},
    },
    sql,
    uploads::release,
    webhooks::model::AffectedFile,
};

/// A row whose versions now refer to their ciphertext.
#[derive(Debug)]
pub(crate) struct ReplacedRow {
    /// The key of the ciphertext's row.
    pub(crate) key: BlobKey,
    /// The row that the certification applies to: that row, or its last part.
    pub(crate) entry: CertificationEntry,
    /// The blobs that hold the plain text, and those that hold the ciphertext.
    pub(crate) plain_blobs: Vec<BlobId>,
    pub(crate) blobs: Vec<BlobId>,
    /// `None` for a split file.
    plain_content: Option<ContentId>,
    vault: String,
}

from_row! {
    struct Plain {
        vault: String,
        content: Vec<u8>,
        digest: Vec<u8>,
        cid: String,
        end_epoch: i64,
    }
}

/// Replaces the plain rows of a certification, and returns them. It skips a row that has been deleted, or that must no longer be
/// encrypted. The next renewal round finds what is left.
pub(crate) async fn replace_rows(
    tx: &mut Tx,
    certification: &Certification,
    now: i64,
) -> Result<Vec<ReplacedRow>, StoreError> {
    // No file can then start to use a plain row, and no vault can become public.
    for rows in certification.encrypted.chunks(ROWS) {
        let mut lock = Statement::new(
            tx,
            "UPDATE vaults SET files = files WHERE id IN (SELECT (SELECT f.vault FROM files f \
             WHERE f.id = r.file) FROM versions r WHERE r.blob IN ",
        );
        lock.list(rows.iter().map(|row| row.plain.to_vec())).push(")");
        lock.build().execute(&mut **tx).await?;
    }
    let mut replaced = Vec::new();
    let mut plain_keys = Vec::new();
    for row in &certification.encrypted {
        if let Some(done) = Box::pin(replace_row(tx, certification, row, now)).await? {
            replaced.push(done);
            plain_keys.push(row.plain.to_vec());
        }
    }
    let deleted = delete_unreferenced_blob_rows(tx, &Vec::from_iter(&plain_keys)).await?;
    let entries = Vec::from_iter(deleted.iter().filter_map(DeletedBlobRow::idle_entry));
    release::enqueue(tx, &entries).await?;
    Ok(replaced)
}

impl ReplacedRow {
    /// Returns the move between quilts, if the file is batched.
    pub(crate) fn to_move(&self) -> Option<PatchMove> {
        let (ContentId::Patch(from), ContentId::Patch(to)) =
            (self.plain_content?, self.entry.content)
        else {
            return None;
        };
        Some(PatchMove { key: self.key, vault: self.vault.clone(), from, to })
    }

    /// Writes the audit entry from which the `file.repacked` events of a file outside any quilt follow.
    pub(crate) async fn record(&self, tx: &mut Tx) -> Result<(), StoreError> {
        let previous_id = self.plain_content.map(|id| id.to_string()).unwrap_or_default();
        let detail = json!({"files": 1, "quilts": 0, "previous": [previous_id]});
        let draft = AuditDraft {
            files: vec![AffectedFile::Repacked { blob: self.key.to_vec(), previous_id }],
            ..AuditDraft::system(AuditAction::FILE_REPACK, self.entry.content.to_string(), detail)
        };
        audit::append(tx, &[draft]).await
    }
}

async fn replace_row(
    tx: &mut Tx,
    certification: &Certification,
    row: &EncryptedRow,
    now: i64,
) -> Result<Option<ReplacedRow>, StoreError> {
    let select = sqlx::query_as(with_states!(concat!(
        "SELECT b.vault, b.content, b.digest, b.cid, b.end_epoch FROM blobs b WHERE b.id = $1 AND ",
        is_private_plain!()
    )));
    let plain: Option<Plain> = select.bind(row.plain.to_vec()).fetch_optional(&mut **tx).await?;
    let Some(mut plain) = plain else { return Ok(None) };
    let planned = certification.moves.iter().find(|it| it.key == row.plain);
    // As in a repack, a file that has left its vault must not learn the ID of a quilt with more of that vault's files.
    if planned.is_some_and(|it| it.vault != plain.vault) {
        return Ok(None);
    }
    let plain_content = ContentId::try_from(&plain.content[..]).ok();
    let mut plain_blobs = Vec::from_iter(plain_content.map(|id| id.blob()));
    if plain_content.is_none() {
        for part in load_parts(tx, &[row.plain.to_vec()]).await?.into_values().flatten() {
            plain_blobs.push(part.blob);
            plain.end_epoch = plain.end_epoch.max(part.end_epoch.into());
        }
    }

    // Anyone who has seen the ciphertext on Walrus can upload it, and take the key without a suffix.
    let key = BlobKey::random(row.ciphertext.id);
    let announced = certification.announced;
    let content = planned.map_or(ContentId::Blob(announced.id), |it| ContentId::Patch(it.to));
    insert_ciphertext_row(tx, row, key, content, now).await?;
    let mut entry = CertificationEntry { id: key, content };
    let mut blobs = Vec::from_iter(row.earlier_parts.iter().map(|part| part.blob.id));
    blobs.push(announced.id);
    if !row.earlier_parts.is_empty() {
        // The certification adds the cost of the last part.
        let last =
            StoredPart { blob: announced, end_epoch: certification.end_epoch, cost_frost: 0 };
        entry.id = insert_parts(tx, key, &[&row.earlier_parts[..], &[last]].concat(), now).await?;
    }
    move_versions(tx, row, &plain, key).await?;
    Ok(Some(ReplacedRow { key, entry, plain_blobs, blobs, plain_content, vault: plain.vault }))
}

/// Adds the ciphertext with the term, costs and regions of the plain row. It is certified from the start, so that its files
/// keep their dates and get no second `file.certified` event.
async fn insert_ciphertext_row(
    tx: &mut Tx,
    row: &EncryptedRow,
    key: BlobKey,
    content: ContentId,
    now: i64,
) -> Result<(), StoreError> {
    let ciphertext = &row.ciphertext;
    sqlx::query(with_states!(
        "INSERT INTO blobs (id, length, digest, cid, chunk_hashes, content, next_at_ms, \
         certified_at_ms, cost_frost, state, media_type, spool, attempts, asked, problem, \
         publisher, object, end_epoch, vault, owner, epochs, own_epochs, batches, received_at_ms, \
         estimated_cost_frost, served, preload_skipped) \
         SELECT $1, $2, $3, $4, $5, $6, $7, $7, b.cost_frost + $8, {blob.certified}, \
         'application/octet-stream', '', 0, '', '', '', '', 0, b.vault, b.owner, b.epochs, \
         b.own_epochs, b.batches, b.received_at_ms, b.estimated_cost_frost, b.served, \
         b.preload_skipped FROM blobs b WHERE b.id = $9"
    ))
    .bind(key.to_vec())
    .bind(sql(ciphertext.length))
    .bind(&ciphertext.digest[..])
    .bind(ciphertext.cid.as_ref().map(ToString::to_string).unwrap_or_default())
    .bind(&ciphertext.chunk_hashes[..])
    .bind(content.to_vec())
    .bind(now)
    .bind(sql(row.earlier_parts.iter().map(|part| part.cost_frost).sum()))
    .bind(row.plain.to_vec())
    .execute(&mut **tx)
    .await?;
    Ok(())
}

/// Turns a row into a split file with these certified parts. Returns the key of the last part.
async fn insert_parts(
    tx: &mut Tx,
    whole: BlobKey,
    parts: &[StoredPart],
    now: i64,
) -> Result<BlobKey, StoreError> {
    split::mark_whole(tx, whole).await?;
    let mut offset = 0;
    let mut key = whole;
    for part in parts {
        key = split::insert_part(tx, whole, offset, &part.blob).await?.ok_or(CORRUPT_BLOB_ERROR)?;
        sqlx::query(with_states!(
            "UPDATE blobs SET state = {blob.certified}, end_epoch = $1, cost_frost = $2, \
             certified_at_ms = $3, walrus_length = length WHERE id = $4"
        ))
        .bind(i64::from(part.end_epoch))
        .bind(sql(part.cost_frost))
        .bind(now)
        .bind(key.to_vec())
        .execute(&mut **tx)
        .await?;
        offset += part.blob.length;
    }
    Ok(key)
}

/// Gives the versions of the plain row their ciphertext and its key. They keep the IDs from which their `ETag`s are derived.
async fn move_versions(
    tx: &mut Tx,
    row: &EncryptedRow,
    plain: &Plain,
    key: BlobKey,
) -> Result<(), StoreError> {
    let upload_id = pending_id(&row.plain.to_vec(), &plain.digest, &plain.cid);
    let upload_id = upload_id.filter(|_| !plain.cid.is_empty()).map(|id| id.id().to_vec());
    let content_id = Some(plain.content.clone()).filter(|id| !id.is_empty());
    let encryption = &row.encryption;
    sqlx::query(
        "UPDATE versions SET blob = $1, key_id = $2, master_key_id = $3, wrapped_key = $4, \
         plain_size = $5, plain_digest = $6, plain_cid = $7, plain_blob = $8, plain_content = $9, \
         plain_end_epoch = $10, \
         etag_id = COALESCE(etag_id, CASE WHEN etag_from_upload = 0 THEN $11 ELSE $12 END) \
         WHERE blob = $8",
    )
    .bind(key.to_vec())
    .bind(&encryption.key.id)
    .bind(&encryption.key.master_key_id)
    .bind(&encryption.key.bytes[..])
    .bind(sql(encryption.size))
    .bind(&encryption.digest[..])
    .bind(encryption.cid.as_ref().map(ToString::to_string))
    .bind(row.plain.to_vec())
    .bind(&plain.content[..])
    .bind(plain.end_epoch)
    .bind(content_id.clone().or(upload_id.clone()))
    .bind(upload_id.or(content_id))
    .execute(&mut **tx)
    .await?;
    Ok(())
}
