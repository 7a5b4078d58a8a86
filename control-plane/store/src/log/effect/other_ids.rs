//! Extends a request to the other IDs of its content.

use std::collections::BTreeSet;

use wcdn_proto::{BlobId, ContentId, Purge, RemovalTarget};

use crate::{
    StoreError,
    log::{Batch, model::Action},
    publishing::aliases,
};

impl Batch {
    /// Returns the sets of IDs that are blocked and unblocked together with one of `targets`.
    pub(super) async fn block_groups(
        &mut self,
        targets: &[&RemovalTarget],
    ) -> Result<Vec<BTreeSet<RemovalTarget>>, StoreError> {
        let mut groups = aliases::all_content_aliases(&mut self.tx, targets).await?;
        groups.extend(self.former_patches.block_groups(&mut self.tx, targets).await?);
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
                // The old quilt is about to expire, after which no edge could load it.
                all.retain(|id| added.contains(id) || !successors.contains_key(id));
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
