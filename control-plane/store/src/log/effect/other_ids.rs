//! Extends a request to the other IDs of its content.

use std::collections::BTreeSet;

use wcdn_proto::{BlobId, ContentId, Purge, RemovalTarget};

use crate::{
    StoreError, Tx,
    db::states::with_states,
    files::served::is_served_by_id,
    files::stable_id,
    log::{Batch, model::Action},
    publishing::{aliases, content_id_upper_bound},
    purge::split_blocks::{BlockState, affected_parts},
};

impl Batch {
    /// Returns the sets of IDs that are blocked and unblocked together with one of `targets`.
    pub(super) async fn block_groups(
        &mut self,
        targets: &[&RemovalTarget],
        state: BlockState,
    ) -> Result<Vec<BTreeSet<RemovalTarget>>, StoreError> {
        let mut groups = aliases::all_content_aliases(&mut self.tx, targets).await?;
        Box::pin(add_parts(&mut self.tx, targets, state, &mut groups)).await?;
        groups.extend(self.former_patches.block_groups(&mut self.tx, targets).await?);
        let patches = Vec::from_iter(targets.iter().filter_map(|target| match target.id() {
            ContentId::Patch(patch) => Some(patch),
            ContentId::Blob(_) => None,
        }));
        for (stable, current) in stable_id::resolve(&mut self.tx, &patches).await? {
            let ids = [current, stable].map(ContentId::Patch).map(RemovalTarget::from);
            let aliases = aliases::all_content_aliases(&mut self.tx, &[&ids[0]]).await?;
            groups.push(aliases.into_iter().flatten().chain(ids).collect());
        }
        Ok(groups)
    }

    /// Applies a purge, pin or unpin of a repacked quilt to the quilts that now hold its files. Returns `None` if nothing changes.
    pub(super) async fn follow_repacks(
        &mut self,
        action: &Action,
    ) -> Result<Option<Action>, StoreError> {
        let ids = match action {
            Action::Purge(Purge::Ids(ids))
            | Action::ForcedPurge(Purge::Ids(ids))
            | Action::Pin { ids, .. }
            | Action::Unpin(ids) => ids.clone(),
            Action::PurgeContent { content, .. } => RemovalTarget::cache_ids(content),
            _ => return Ok(None),
        };
        let successors = self.former_patches.successors(&mut self.tx, &ids).await?;
        if successors.is_empty() {
            return Ok(None);
        }
        let added: BTreeSet<BlobId> = successors.values().flatten().copied().collect();
        let mut all = added.clone();
        all.extend(ids);
        Ok(Some(match action {
            Action::Purge(_) => Action::Purge(Purge::Ids(Vec::from_iter(all))),
            Action::ForcedPurge(_) => Action::ForcedPurge(Purge::Ids(Vec::from_iter(all))),
            Action::Unpin(_) => Action::Unpin(Vec::from_iter(all)),
            Action::Pin { note, .. } => {
                for old in successors.keys() {
                    // An empty quilt is about to expire, after which no edge could load it.
                    if !added.contains(old) && !has_served_row(&mut self.tx, old).await? {
                        all.remove(old);
                    }
                }
                Action::Pin { ids: Vec::from_iter(all), note: note.clone() }
            }
            Action::PurgeContent { content, force } => {
                let mut content = content.clone();
                content.extend(added.iter().map(|id| RemovalTarget::from(ContentId::Blob(*id))));
                Action::PurgeContent { content, force: *force }
            }
            _ => return Ok(None),
        }))
    }
}

/// Adds the parts of split files to their groups. A part selects no other ID, because unrelated files can share it.
async fn add_parts(
    tx: &mut Tx,
    targets: &[&RemovalTarget],
    state: BlockState,
    groups: &mut Vec<BTreeSet<RemovalTarget>>,
) -> Result<(), StoreError> {
    let mut ids = BTreeSet::from_iter(targets.iter().copied());
    ids.extend(groups.iter().flatten());
    let ids = Vec::from_iter(ids);
    for (file, parts) in affected_parts(tx, &ids, state).await? {
        let parts = parts.into_iter().map(ContentId::Blob).map(RemovalTarget::from);
        match groups.iter_mut().find(|group| group.contains(&file)) {
            Some(group) => group.extend(parts),
            None => groups.push(parts.chain([file]).collect()),
        }
    }
    Ok(())
}

/// Checks whether edges still serve a file from this quilt.
async fn has_served_row(tx: &mut Tx, quilt: &BlobId) -> Result<bool, StoreError> {
    let select = sqlx::query(with_states!(concat!(
        "SELECT b.id FROM blobs b WHERE b.content >= $1 AND b.content < $2 AND CASE WHEN ",
        is_served_by_id!(),
        " THEN 1 ELSE 0 END = 1 ORDER BY b.content LIMIT 1"
    )));
    let select = select.bind(quilt.as_bytes().to_vec()).bind(content_id_upper_bound(quilt));
    Ok(select.fetch_optional(&mut **tx).await?.is_some())
}
