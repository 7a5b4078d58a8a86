//! The parts that are blocked and unblocked with a split file.
//!
//! An uploader chooses the bytes of each part, and so can include another tenant's blob. A block of the file must not affect that tenant.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, RemovalTarget};

use crate::{
    ROWS, StoreError, Tx,
    db::statement::Statement,
    files::{
        served::pending_id,
        split_ids::{PartsByFile, parts_of_files},
    },
    publishing::blob_key::BlobKey,
};

/// The state that a change gives to its targets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum BlockState {
    Blocked,
    Unblocked,
}

/// The IDs of the parts that each file uses.
type PartUsers = BTreeMap<RemovalTarget, BTreeSet<Vec<u8>>>;

/// Returns the parts of the split files among `targets`, except those that an unblocked file uses if this is a block.
pub(crate) async fn affected_parts(
    tx: &mut Tx,
    targets: &[&RemovalTarget],
    state: BlockState,
) -> Result<PartsByFile, StoreError> {
    let mut files = parts_of_files(tx, targets, None).await?;
    // An unblocked file needs all of its parts. A blocked file that shares one stays blocked by its own ID.
    if files.is_empty() || state == BlockState::Unblocked {
        return Ok(files);
    }
    let parts = Vec::from_iter(BTreeSet::from_iter(files.values().flatten().copied()));
    let mut users = find_users(tx, &parts).await?;
    for target in targets {
        users.remove(*target);
    }
    let ids = Vec::from_iter(users.keys());
    let blocked = blocked_among(tx, &ids).await?;
    let user_parts = parts_of_files(tx, &ids, None).await?;
    let part_sets: BTreeSet<BTreeSet<&BlobId>> = files.values().map(BTreeSet::from_iter).collect();
    let mut shared: BTreeSet<Vec<u8>> = BTreeSet::new();
    for (user, used) in users {
        let is_blocked = blocked.contains(&user.id().to_vec());
        // An import gives the same file another ID, which must not evade the block.
        let is_imported_copy = user.cid().is_none()
            && user_parts.get(&user).is_some_and(|it| part_sets.contains(&BTreeSet::from_iter(it)));
        if !is_blocked && !is_imported_copy {
            shared.extend(used);
        }
    }
    for parts in files.values_mut() {
        parts.retain(|part| !shared.contains(&part.as_bytes()[..]));
    }
    Ok(files)
}

/// Finds the files that use one of `parts` as a part, as their blob or as their quilt.
async fn find_users(tx: &mut Tx, parts: &[BlobId]) -> Result<PartUsers, StoreError> {
    const SELECT: &str = "SELECT a.id, SUBSTR(w.id, 1, 32), w.digest, w.cid \
        FROM a CROSS JOIN blobs b CROSS JOIN blobs w WHERE w.id = COALESCE(b.split_of, b.id) AND ";
    let mut users = PartUsers::new();
    for parts in parts.chunks(ROWS) {
        let mut select = Statement::new(tx, "WITH a (id, upper_id) AS (VALUES ");
        select.rows(parts, |row, part| {
            let (start, end) = BlobKey::key_range(part);
            row.bind(start).bind(end);
        });
        select.push(") ").push(SELECT).push("b.content >= a.id AND b.content < a.upper_id");
        // A pending upload may have no content ID yet.
        select.push(" UNION ").push(SELECT).push("b.id >= a.id AND b.id < a.upper_id");
        let select = select.build_as::<(Vec<u8>, Vec<u8>, Vec<u8>, String)>();
        for (part, key, digest, cid) in select.fetch_all(&mut **tx).await? {
            if let Some(user) = pending_id(&key, &digest, &cid) {
                users.entry(user).or_default().insert(part);
            }
        }
    }
    Ok(users)
}

async fn blocked_among(
    tx: &mut Tx,
    ids: &[&RemovalTarget],
) -> Result<BTreeSet<Vec<u8>>, StoreError> {
    let mut blocked = BTreeSet::new();
    for ids in ids.chunks(ROWS) {
        let mut select = Statement::new(tx, "SELECT content FROM blocks WHERE content IN ");
        select.list(ids.iter().map(|id| id.id().to_vec()));
        blocked.extend(select.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?);
    }
    Ok(blocked)
}
