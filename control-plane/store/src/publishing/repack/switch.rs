//! The switch from old quilts to a repacked one, in the transaction that certifies it.

use std::collections::BTreeSet;

use serde_json::json;
use wcdn_proto::{BlobId, ContentId, Name, NameKey, NameTarget, RemovalTarget};

use crate::{
    ROWS, StoreError, Tx, audit,
    audit::model::{AuditAction, AuditDraft, detail::NAMED},
    db::{statement::Statement, states::with_states},
    files::{
        etag,
        log_change::{Certification, PatchMove},
    },
    publishing::{blob_key::BlobKey, reencryption},
    purge::{block_matching::is_blocked, blocks},
    webhooks::model::AffectedFile,
};

/// Maximum number of cached versions that one repack invalidates, for each [`ROWS`] files.
const MAX_INVALIDATED_VERSIONS: i64 = 10_000;

/// Gives the rows their new patch IDs, and returns the moves that took place.
///
/// A row stays where it is if it has changed since the quilt was built. In particular, a file that has left its vault must not
/// learn the ID of a quilt with more of that vault's files. The next renewal round finds it.
pub(crate) async fn move_rows(
    tx: &mut Tx,
    certification: &Certification,
) -> Result<Vec<PatchMove>, StoreError> {
    // The new patch of an encrypted row has other bytes, so only a new row can refer to it.
    let encrypted = BTreeSet::from_iter(certification.encrypted.iter().map(|it| it.plain));
    let moves =
        Vec::from_iter(certification.moves.iter().filter(|it| !encrypted.contains(&it.key)));
    let keys = Vec::from_iter(moves.iter().map(|it| it.key.to_vec()));
    etag::keep_patch_ids(tx, &keys).await?;
    let mut moved = Vec::new();
    for planned in moves {
        let updated = sqlx::query(with_states!(
            "UPDATE blobs SET content = $1 WHERE id = $2 AND content = $3 AND vault = $4 \
             AND end_epoch <= $5 AND state IN ({blob.certified}, {blob.expired})"
        ))
        .bind(planned.to.to_bytes().to_vec())
        .bind(planned.key.to_vec())
        .bind(planned.from.to_bytes().to_vec())
        .bind(planned.vault.clone())
        .bind(i64::from(certification.end_epoch))
        .execute(&mut **tx)
        .await?;
        if updated.rows_affected() > 0 {
            reencryption::move_plain_copies(tx, planned).await?;
            moved.push(planned.clone());
        }
    }
    for moves in moved.chunks(ROWS) {
        let mut insert = Statement::new(tx, "INSERT INTO former_patches (patch, blob) VALUES ");
        insert.rows(moves, |row, it| {
            row.bind(it.from.to_bytes().to_vec()).bind(it.key.to_vec());
        });
        insert.push(" ON CONFLICT DO NOTHING");
        insert.build().execute(&mut **tx).await?;
    }
    Ok(moved)
}

/// Returns the quilts that files leave.
pub(crate) fn source_quilts(moves: &[PatchMove]) -> Vec<BlobId> {
    Vec::from_iter(BTreeSet::from_iter(moves.iter().map(|it| it.from.quilt())))
}

/// Blocks the new ID of each blocked file, and the new quilt if it replaces a blocked one. Returns those IDs.
///
/// `moves` must include the files that were deleted meanwhile: the new quilt holds them too.
pub(crate) async fn extend_blocks(
    tx: &mut Tx,
    moves: &[PatchMove],
    now: i64,
) -> Result<Vec<ContentId>, StoreError> {
    let sources = source_quilts(moves);
    let mut blocked_quilts = BTreeSet::new();
    for quilt in &sources {
        if is_blocked(tx, ContentId::Blob(*quilt)).await? {
            blocked_quilts.insert(*quilt);
        }
    }
    let mut groups = BTreeSet::new();
    for PatchMove { from, to, .. } in moves {
        let mut old_id = ContentId::Patch(*from);
        if blocked_quilts.contains(&from.quilt()) {
            if sources.len() == 1 {
                let quilts = [from.quilt(), to.quilt()].map(ContentId::Blob);
                groups.insert(BTreeSet::from(quilts.map(RemovalTarget::from)));
            } else {
                // The quilt was blocked during a merge, whose other files must stay available.
                old_id = ContentId::Blob(from.quilt());
            }
        }
        groups.insert(BTreeSet::from([old_id, ContentId::Patch(*to)].map(RemovalTarget::from)));
    }
    blocks::complete(tx, &Vec::from_iter(groups), now).await
}

/// Pins `quilt` like the first pinned one of `sources`. Returns whether that added a pin.
pub(crate) async fn copy_pin(
    tx: &mut Tx,
    sources: &[BlobId],
    quilt: &BlobId,
) -> Result<bool, StoreError> {
    for source in sources {
        let inserted = sqlx::query(
            "INSERT INTO pins (content, note, pinned_by, pinned_at_ms) \
             SELECT $1, note, pinned_by, pinned_at_ms FROM pins WHERE content = $2 \
             ON CONFLICT (content) DO NOTHING",
        )
        .bind(quilt.as_bytes().to_vec())
        .bind(source.as_bytes().to_vec())
        .execute(&mut **tx)
        .await?;
        if inserted.rows_affected() > 0 {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the events that make edges look up again where the old patch IDs and the files' version URLs point.
pub(crate) async fn invalidations(
    tx: &mut Tx,
    moved: &[PatchMove],
) -> Result<Vec<Name>, StoreError> {
    let rows = Vec::from_iter(moved.iter().map(|it| it.key));
    let mut names =
        Vec::from_iter(source_quilts(moved).iter().map(NameKey::of_quilt).map(invalidate));
    names.extend(version_invalidations(tx, &rows).await?);
    Ok(names)
}

/// Returns the events that make edges look up the version URLs of these rows again.
pub(crate) async fn version_invalidations(
    tx: &mut Tx,
    rows: &[BlobKey],
) -> Result<Vec<Name>, StoreError> {
    let mut keys = Vec::new();
    for rows in rows.chunks(ROWS) {
        // Edges never look up the only version of a file by its number.
        let mut select = Statement::new(
            tx,
            "SELECT r.file, r.number FROM versions r CROSS JOIN files f \
             WHERE f.id = r.file AND f.latest > 1 AND r.blob IN ",
        );
        select.list(rows.iter().map(|key| key.to_vec()));
        select.push(" LIMIT ").bind(MAX_INVALIDATED_VERSIONS);
        let versions: Vec<(String, i64)> = select.build_as().fetch_all(&mut **tx).await?;
        for (file, number) in versions {
            keys.push(NameKey::of_version(&file, u32::try_from(number).unwrap_or(0)));
        }
    }
    Ok(keys.into_iter().map(invalidate).collect())
}

fn invalidate(key: NameKey) -> Name {
    // Edges of every version drop the entry of any key that has this target.
    Name { key, leads_to: Some(NameTarget::ChangedVault) }
}

/// Writes the audit entry from which the `file.repacked` events follow.
pub(crate) async fn record(
    tx: &mut Tx,
    quilt: &BlobId,
    moved: &[PatchMove],
) -> Result<(), StoreError> {
    let sources = source_quilts(moved);
    let previous = Vec::from_iter(sources.iter().take(NAMED).map(ToString::to_string));
    let detail = json!({"files": moved.len(), "quilts": sources.len(), "previous": previous});
    let to_file = |it: &PatchMove| AffectedFile::Repacked {
        blob: it.key.to_vec(),
        previous_id: it.from.to_string(),
    };
    let draft = AuditDraft {
        files: moved.iter().map(to_file).collect(),
        ..AuditDraft::system(AuditAction::FILE_REPACK, quilt.to_string(), detail)
    };
    audit::append(tx, &[draft]).await
}
