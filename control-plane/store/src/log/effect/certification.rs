//! The effect of a certification.

use std::{borrow::Cow, collections::BTreeSet};

use wcdn_proto::{BlobId, ContentId, RemovalTarget};

use super::ChangeEffect;
use crate::{
    StoreError, Tx,
    files::{
        log_change::{Certification, PatchMove},
        names::{self, NAME_BATCH_SIZE, NameChangeCause},
        split_ids,
    },
    fleet::pins,
    id_index::{provenance, rows::update_blobs},
    publishing::{
        aliases, certify, former_patches, reencryption, reencryption::switch::ReplacedRow,
        repack::switch, reupload,
    },
    purge::{
        block_matching::{is_blocked, skip_split_files},
        blocks,
        split_blocks::{BlockState, affected_parts},
    },
    webhooks::model::AffectedFile,
};

/// Maximum number of names published with a certification. The rest follow in the background.
const MAX_NAMES_PER_CERTIFICATION: u32 = 2_000;

/// Records a certification. If it is that of a repacked quilt, the files move into it with their blocks and pins.
pub(super) async fn apply(
    tx: &mut Tx,
    certification: &Certification,
    now: i64,
) -> Result<ChangeEffect, StoreError> {
    let mut certified = Cow::Borrowed(certification);
    let mut moved = Vec::new();
    let mut replaced = Vec::new();
    if !certification.moves.is_empty() || !certification.encrypted.is_empty() {
        // A superseded request fails without a rollback, so this comes before the first write.
        certification.fence.hold(tx).await?;
        replaced = Box::pin(reencryption::switch::replace_rows(tx, certification, now)).await?;
        moved = switch::move_rows(tx, certification).await?;
        let entries =
            moved.iter().map(PatchMove::to_entry).chain(replaced.iter().map(|it| it.entry));
        certified.to_mut().blobs = entries.collect();
        moved.extend(replaced.iter().filter_map(ReplacedRow::to_move));
        replaced.retain(|row| row.to_move().is_none());
    }
    reencryption::extend_plain_copies(tx, certification).await?;
    let (mut queued_names, blobs) = certify::mark_certified(tx, &certified, now).await?;
    let reuploaded = if certification.moves.is_empty() {
        reupload::settle_moves(tx, &blobs).await?
    } else {
        Vec::new()
    };
    let quilt = certification.announced.id;
    provenance::record_certification(tx, &quilt, certification.end_epoch).await?;
    let mut indexed = blobs.clone();
    indexed.extend(moved.iter().map(|it| it.key.to_vec()));
    indexed.extend(replaced.iter().map(|row| row.key.to_vec()));
    Box::pin(update_blobs(tx, &indexed)).await?;
    let mut effect = ChangeEffect {
        files: blobs.into_iter().map(AffectedFile::WithContent).collect(),
        blocked: block_new_ids(tx, &certified, now).await?,
        ..ChangeEffect::default()
    };
    effect.blocked.extend(Box::pin(block_new_parts(tx, &certified, now)).await?);
    effect.blocked.extend(switch::extend_blocks(tx, &certification.moves, now).await?);
    if !reuploaded.is_empty() {
        // The block of a whole quilt does not follow, because the new one can hold unrelated uploads.
        let both_ids = |it: &PatchMove| {
            BTreeSet::from([it.from, it.to].map(ContentId::Patch).map(RemovalTarget::from))
        };
        let groups = Vec::from_iter(reuploaded.iter().map(both_ids));
        effect.blocked.extend(blocks::complete(tx, &groups, now).await?);
        follow_moves(tx, &reuploaded, quilt, &mut effect).await?;
    }
    if !moved.is_empty() {
        follow_moves(tx, &moved, quilt, &mut effect).await?;
        let keys = Vec::from_iter(moved.iter().map(|it| it.key.to_vec()));
        queued_names += names::enqueue_for_blobs(tx, &keys).await?;
        switch::record(tx, &quilt, &moved).await?;
    }
    for row in &replaced {
        queued_names += Box::pin(follow_ciphertext(tx, row, now, &mut effect)).await?;
    }
    if queued_names > 0 {
        // The newest pending names of a kind are taken first, so these are included.
        let limit = u32::try_from(queued_names).unwrap_or(u32::MAX).saturating_add(NAME_BATCH_SIZE);
        let limit = limit.min(MAX_NAMES_PER_CERTIFICATION);
        let changed = names::dequeue_names_up_to(tx, NameChangeCause::BlobState, limit).await?;
        effect.names.extend(changed);
    }
    Ok(effect)
}

/// Moves the pins of the files' old quilts to `quilt`, and makes edges look up the old IDs again.
async fn follow_moves(
    tx: &mut Tx,
    moves: &[PatchMove],
    quilt: BlobId,
    effect: &mut ChangeEffect,
) -> Result<(), StoreError> {
    let sources = switch::source_quilts(moves);
    if switch::copy_pin(tx, &sources, &quilt).await? {
        effect.pinned.push(quilt);
    }
    let settled = reupload::omit_awaited(tx, &sources).await?;
    effect.unpinned = pins::delete_unused(tx, &settled).await?;
    effect.names = switch::invalidations(tx, moves).await?;
    Ok(())
}

/// Gives the ciphertext of a file outside any quilt the blocks and pins of its plain text. Returns the number of queued names.
async fn follow_ciphertext(
    tx: &mut Tx,
    row: &ReplacedRow,
    now: i64,
    effect: &mut ChangeEffect,
) -> Result<u64, StoreError> {
    for plain in &row.plain_blobs {
        if is_blocked(tx, ContentId::Blob(*plain)).await? {
            let ids = row.blobs.iter().chain([plain]).copied();
            let group = ids.map(ContentId::Blob).map(RemovalTarget::from).collect();
            effect.blocked.extend(blocks::complete(tx, &[group], now).await?);
            break;
        }
    }
    let pinned = pins::among(tx, &row.plain_blobs).await?;
    for blob in row.blobs.iter().filter(|_| pinned.count > 0) {
        if switch::copy_pin(tx, &row.plain_blobs, blob).await? {
            effect.pinned.push(*blob);
        }
    }
    effect.unpinned.extend(pins::delete_unused(tx, &row.plain_blobs).await?);
    effect.names.extend(switch::version_invalidations(tx, &[row.key]).await?);
    row.record(tx).await?;
    names::enqueue_for_blobs(tx, &[row.key.to_vec()]).await
}

/// Blocks the certified bytes under all of their IDs if they are blocked under one. Returns the IDs that were not blocked yet.
async fn block_new_ids(
    tx: &mut Tx,
    certification: &Certification,
    now: i64,
) -> Result<Vec<ContentId>, StoreError> {
    let ids = certification.blobs.iter().map(|blob| ContentId::Blob(blob.id.blob()));
    let ids = Vec::from_iter(ids.map(RemovalTarget::from));
    let mut alias_groups = aliases::all_content_aliases(tx, &Vec::from_iter(&ids)).await?;
    former_patches::remove_repacked(tx, &mut alias_groups).await?;
    blocks::complete(tx, &alias_groups, now).await
}

/// Blocks the new parts of blocked files. Returns the IDs that were not blocked yet.
async fn block_new_parts(
    tx: &mut Tx,
    certification: &Certification,
    now: i64,
) -> Result<Vec<ContentId>, StoreError> {
    let standalone =
        certification.blobs.iter().filter(|it| matches!(it.content, ContentId::Blob(_)));
    let keys = Vec::from_iter(standalone.map(|blob| blob.id));
    let mut blocked = Vec::new();
    for file in split_ids::parts_among(tx, &keys).await?.into_keys() {
        // The block may name only the file's plain text, or one blob with all of its bytes.
        let alias_groups = aliases::all_content_aliases(tx, &[&file]).await?;
        blocked.extend(blocks::complete(tx, &alias_groups, now).await?);
        if is_blocked(tx, file.id()).await? {
            let mut affected = affected_parts(tx, &[&file], BlockState::Blocked).await?;
            let parts = affected.remove(&file).unwrap_or_default();
            let mut group = BTreeSet::from([file.clone()]);
            group.extend(parts.into_iter().map(ContentId::Blob).map(RemovalTarget::from));
            blocked.extend(blocks::complete(tx, &[group], now).await?);
            skip_split_files(tx, &[&file], now).await?;
        }
    }
    Ok(blocked)
}
