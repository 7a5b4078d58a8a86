//! The effect of a change on the current state, applied in the transaction that appends it to the log.

mod certification;
mod other_ids;

use std::{borrow::Cow, collections::BTreeSet};

use wcdn_gossip::frame;
use wcdn_proto::{
    BlobId, Change, ContentId, KeyState, Name, Purge, RemovalTarget,
    pb::{edge::v1::OriginPool, event::v1::IdEntry},
};

use super::{
    Batch, LogRequestRefused,
    model::{Action, Request},
    read,
};
use crate::{
    StoreError,
    audit::model::detail::Before,
    files::{
        delete, deployed, names,
        names::{NAME_BATCH_SIZE, NameChangeCause},
    },
    fleet::{pins, pins::Spared},
    id_index::{entries::dequeue_changed, rows::update_names},
    keep_warm::changes::update_files,
    keys,
    publishing::former_patches::FormerPatches,
    purge::{
        block_matching::{MATCHER_NAME, is_blocked, skip_split_files},
        blocks, bulk,
        split_blocks::BlockState,
    },
    sites::invalidate,
    sql,
    webhooks::model::AffectedFile,
};

/// The consequences of a change, beyond what its request names.
#[derive(Debug, Default)]
pub(crate) struct ChangeEffect {
    /// The key state to send to nodes.
    pub(crate) key: Option<KeyState>,
    /// Content that is blocked because the same bytes are blocked under another ID.
    pub(crate) blocked: Vec<ContentId>,
    /// Blobs to purge: those that the request names, or that are no longer referenced.
    pub(crate) removed: Vec<BlobId>,
    /// Number of blobs that stay cached instead, because edges may hold their last copy.
    pub(crate) spared: u64,
    /// Repacked quilts that took over a pin.
    pub(crate) pinned: Vec<BlobId>,
    /// Blobs whose pins were removed, because their files were deleted or repacked.
    pub(crate) unpinned: Vec<BlobId>,
    /// Number of blobs of the deleted files, including those that stay cached for other files.
    pub(crate) released: usize,
    /// Names whose target has changed.
    pub(crate) names: Vec<Name>,
    /// Entries of the ID index that have changed.
    pub(crate) ids: Vec<IdEntry>,
    /// Files that were deleted or certified.
    pub(crate) files: Vec<AffectedFile>,
}

impl ChangeEffect {
    /// Returns the number of IDs that the change covers.
    pub(crate) fn id_count(&self, action: &Action) -> usize {
        match action {
            Action::MoveNames => self.names.len(),
            Action::Batch(batch) => {
                let ids = batch.summary.as_ref().map_or(0, |summary| summary.ids);
                usize::try_from(ids).unwrap_or(usize::MAX)
            }
            _ => action.ids().max(self.released),
        }
    }

    /// Converts the effect to events. Edges receive a block before the blob's certification, the certification before a
    /// name points to the blob, and a name's new target before its old blob is purged.
    pub(crate) fn into_events(self, action: &Action) -> Vec<Change> {
        let Self { key, blocked, removed, pinned, unpinned, names, ids, .. } = self;
        let mut changes = frame::split(Change::Block(blocked));
        // The events of these actions depend on the state, so the effect has all of them.
        let is_described_by_effect = matches!(
            action,
            Action::Purge(Purge::Ids(_))
                | Action::ForcedPurge(Purge::Ids(_))
                | Action::PurgeContent { .. }
                | Action::DeleteFiles(_)
                | Action::DeleteVersion { .. }
                | Action::Batch(_)
                | Action::MoveNames
        );
        if !is_described_by_effect {
            changes.extend(action.changes(key));
        }
        changes.extend(frame::split(Change::Pin(pinned)));
        changes.extend(frame::split(Change::Ids(ids)));
        changes.extend(frame::split(Change::Names(names)));
        changes.extend(frame::split(Change::Unpin(unpinned)));
        changes.extend(frame::split(Change::Purge(Purge::Ids(removed))));
        if changes.is_empty() {
            // The caller still gets a receipt.
            changes.push(Change::Barrier);
        }
        changes
    }
}

impl Batch {
    /// Completes a request from the current state. A pool replacement gets the current revision, and a block or unblock
    /// is extended to every known ID of the same bytes. Purges and pins follow repacked files. Other requests are unchanged.
    pub(crate) async fn complete_request_from_state<'a>(
        &mut self,
        request: &'a Request,
    ) -> Result<Cow<'a, Request>, StoreError> {
        let action = match &request.action {
            Action::Origins { pool, replaces } => {
                let (revision, replaces) =
                    (self.current_origin_pool().await?.revision, replaces.clone());
                let pool = OriginPool { revision, ..pool.clone() };
                Action::Origins { pool, replaces }
            }
            Action::Block { ids, is_listed } => {
                if request.by.key_id.is_empty()
                    && request.by.name == MATCHER_NAME
                    && let [(id, _)] = &ids[..]
                    && !is_blocked(&mut self.tx, id.id()).await?
                {
                    return Ok(Cow::Owned(Request { action: Action::Barrier, ..request.clone() }));
                }
                let names: Vec<&RemovalTarget> = ids.iter().map(|(id, _)| id).collect();
                let alias_groups = self.block_groups(&names, BlockState::Blocked).await?;
                if alias_groups.is_empty() {
                    return Ok(Cow::Borrowed(request));
                }
                let ids = blocks::by_every_name(ids, &alias_groups);
                Action::Block { ids, is_listed: *is_listed }
            }
            Action::Unblock(ids) => {
                let names: Vec<&RemovalTarget> = ids.iter().collect();
                let alias_groups = self.block_groups(&names, BlockState::Unblocked).await?;
                if alias_groups.is_empty() {
                    return Ok(Cow::Borrowed(request));
                }
                let all: BTreeSet<RemovalTarget> =
                    ids.iter().cloned().chain(alias_groups.into_iter().flatten()).collect();
                Action::Unblock(all.into_iter().collect())
            }
            action => match self.follow_repacks(action).await? {
                Some(action) => action,
                None => return Ok(Cow::Borrowed(request)),
            },
        };
        Ok(Cow::Owned(Request { action, ..request.clone() }))
    }

    /// Returns the reason to reject an action, if any. Otherwise reserves the capacity that it needs.
    pub(crate) async fn check_admission(
        &mut self,
        action: &Action,
    ) -> Result<Option<LogRequestRefused>, StoreError> {
        Ok(match action {
            Action::Origins { pool: OriginPool { revision, .. }, replaces } => {
                let revision = *revision;
                (!replaces.allows_revision(revision))
                    .then_some(LogRequestRefused::PoolChanged { revision })
            }
            Action::Block { ids, .. } => {
                let ids = ids.iter().map(|(id, _)| id.id().to_vec());
                let has_capacity = self.blocks.takes(&mut self.tx, ids).await?;
                (!has_capacity)
                    .then_some(LogRequestRefused::BlocksFull { most: self.blocks.most() })
            }
            Action::Pin { ids, .. } => {
                let ids = ids.iter().map(|id| id.as_bytes().to_vec());
                let has_capacity = self.pins.takes(&mut self.tx, ids).await?;
                (!has_capacity).then_some(LogRequestRefused::PinsFull { most: self.pins.most() })
            }
            Action::Purge(purge) => {
                self.pinned_blobs_in_purge(purge).await?.map(LogRequestRefused::Pinned)
            }
            Action::PurgeContent { content, force: false } => {
                let purge = Purge::Ids(RemovalTarget::cache_ids(content));
                self.pinned_blobs_in_purge(&purge).await?.map(LogRequestRefused::Pinned)
            }
            Action::Batch(batch) if !batch.unless_pinned.is_empty() => self
                .pinned_blobs_in_purge(&Purge::Ids(batch.unless_pinned.clone()))
                .await?
                .map(LogRequestRefused::Pinned),
            Action::ForcedPurge(_)
            | Action::PurgeContent { .. }
            | Action::Unblock(_)
            | Action::Unpin(_)
            | Action::Key(_)
            | Action::Batch(_)
            | Action::DeleteFiles(_)
            | Action::DeleteVersion { .. }
            | Action::Certify(_)
            | Action::MoveNames
            | Action::Barrier => None,
        })
    }

    /// Returns the pinned blobs among those that a purge covers.
    pub(crate) async fn pinned_blobs_in_purge(
        &mut self,
        purge: &Purge,
    ) -> Result<Option<Spared>, StoreError> {
        let spared = match (self.pins.present(&mut self.tx).await?, purge) {
            (0, _) => return Ok(None),
            (_, Purge::Ids(ids)) => pins::among(&mut self.tx, ids).await?,
            (count, Purge::All) => pins::some(&mut self.tx, count).await?,
        };
        Ok(Some(spared).filter(|spared| spared.count > 0))
    }

    /// Applies a change to the tables that hold the current state, and returns its consequences.
    pub(crate) async fn apply_effect(
        &mut self,
        request: &Request,
    ) -> Result<Result<ChangeEffect, LogRequestRefused>, StoreError> {
        let mut effect = ChangeEffect::default();
        let (tx, by, now) = (&mut self.tx, &request.by.name, sql(self.now_ms));
        match &request.action {
            Action::Block { ids, .. } => {
                blocks::insert(tx, ids, by, now).await?;
                let targets = Vec::from_iter(ids.iter().map(|(id, _)| id));
                Box::pin(skip_split_files(tx, &targets, now)).await?;
            }
            Action::Unblock(ids) => self.blocks.gone(blocks::delete(tx, ids).await?),
            Action::Pin { ids, note } => pins::insert(tx, ids, note, by, now).await?,
            Action::Unpin(ids) => self.pins.gone(pins::delete(tx, ids).await?),
            Action::Key(change) => {
                let changed = keys::change(tx, change, &request.by, now, self.max_keys).await?;
                match changed {
                    Ok(key) => effect.key = Some(key),
                    Err(refused) => return Ok(Err(LogRequestRefused::Key(refused))),
                }
            }
            Action::DeleteFiles(deletion) => {
                if let Err(refused) = deployed::check_deletion(tx, deletion, &request.by).await? {
                    return Ok(Err(LogRequestRefused::File(refused)));
                }
                let deleted = delete::delete_first_batch(tx, deletion).await?;
                let unresolved = |(vault, name): &(String, String)| {
                    names::name_event_without_target(vault, name.as_bytes())
                };
                effect.names = deleted.names.iter().map(unresolved).collect();
                let paths = deleted.names.into_iter().map(|(vault, name)| (vault, name.into()));
                let paths: Vec<_> = paths.collect();
                update_files(tx, &paths).await?;
                update_names(tx, &paths).await?;
                effect.names.extend(invalidate::for_changed_files(tx, &paths, true).await?);
                (effect.removed, effect.files) = (deleted.blobs, deleted.files);
                effect.released = deleted.released;
                effect.unpinned = pins::delete_unused(tx, &effect.removed).await?;
            }
            Action::DeleteVersion { file, number } => {
                let deleting = delete::version::delete(tx, file, *number, &request.by);
                let deleted = match Box::pin(deleting).await? {
                    Ok(deleted) => deleted,
                    Err(refused) => return Ok(Err(LogRequestRefused::File(refused))),
                };
                effect.names = deleted.names;
                effect.removed = deleted.blobs;
                effect.unpinned = pins::delete_unused(tx, &effect.removed).await?;
            }
            Action::Batch(batch) => {
                if let Some(lease) = &batch.completes
                    && !bulk::complete_job(tx, lease).await?
                {
                    return Ok(Err(LogRequestRefused::Superseded));
                }
                let paths = batch.names.iter().cloned().map(|(vault, name)| (vault, name.into()));
                effect.names =
                    names::resolve_name_targets(tx, paths.collect(), batch.is_deletion).await?;
                effect.removed.clone_from(&batch.blobs);
                effect.spared = batch.summary.as_ref().map_or(0, |summary| summary.spared);
                if batch.is_deletion {
                    effect.unpinned = pins::delete_unused(tx, &batch.blobs).await?;
                }
            }
            Action::Certify(certified) => {
                effect = match Box::pin(certification::apply(tx, certified, now)).await {
                    // The other requests in this transaction need not fail.
                    Err(StoreError::Superseded { .. }) => {
                        return Ok(Err(LogRequestRefused::Superseded));
                    }
                    result => result?,
                };
                self.blocks.added(effect.blocked.len() as u64);
                self.pins.added(effect.pinned.len() as u64);
                if !certified.moves.is_empty() {
                    self.former_patches = FormerPatches::Unchecked;
                }
            }
            Action::MoveNames if !request.is_noted() => {
                for moved in [NameChangeCause::Caller, NameChangeCause::BlobState] {
                    effect
                        .names
                        .extend(names::dequeue_names_up_to(tx, moved, NAME_BATCH_SIZE).await?);
                }
            }
            Action::MoveNames => {
                // Callers changed their names before this transaction, so publishing once covers them all.
                if !std::mem::replace(&mut self.has_told_names, true) {
                    effect.names = names::dequeue_names(tx, NameChangeCause::Caller).await?;
                }
            }
            Action::Purge(Purge::Ids(ids)) | Action::ForcedPurge(Purge::Ids(ids)) => {
                effect.removed.clone_from(ids);
            }
            Action::PurgeContent { content, .. } => {
                effect.removed = RemovalTarget::cache_ids(content);
            }
            Action::Purge(Purge::All) | Action::ForcedPurge(Purge::All) => {
                // Edges invalidate everything older than this event, and cannot make exceptions.
                if let Some(vault) = self.at_risk.find_vault(tx).await? {
                    return Ok(Err(LogRequestRefused::LastCopyAtRisk { vault }));
                }
            }
            Action::Origins { .. } | Action::Barrier => {}
        }
        // A deletion has found the former quilts of its own files already.
        let is_deletion = match &request.action {
            Action::Batch(batch) => batch.is_deletion,
            action => matches!(action, Action::DeleteFiles(_) | Action::DeleteVersion { .. }),
        };
        if !is_deletion {
            self.former_patches.add_predecessors(tx, &mut effect.removed).await?;
        }
        if is_deletion
            || matches!(request.action, Action::Batch(_) | Action::Certify(_) | Action::MoveNames)
        {
            effect.ids = Box::pin(dequeue_changed(tx)).await?;
        }
        // Deleted files are gone by now, so a deletion spares only the quilts that other files need.
        effect.spared += self.at_risk.spare(tx, &mut effect.removed).await?;
        self.pins.gone(effect.unpinned.len() as u64);
        if let Some(pool) = request.action.next_pool() {
            self.pool = Some(pool);
        }
        Ok(Ok(effect))
    }

    /// Returns the state before a change, as far as the audit log records it.
    pub(crate) async fn audit_state_before_change(
        &mut self,
        action: &Action,
    ) -> Result<Before, StoreError> {
        Ok(match action {
            Action::Origins { .. } => {
                let pool = self.current_origin_pool().await?;
                Before { pool: Some(pool).filter(|pool| pool.revision > 0), key: None }
            }
            Action::Key(change) => {
                Before { key: keys::row::load_key(&mut self.tx, change.id()).await?, pool: None }
            }
            _ => Before::default(),
        })
    }

    pub(crate) async fn current_origin_pool(&mut self) -> Result<OriginPool, StoreError> {
        if let Some(pool) = &self.pool {
            return Ok(pool.clone());
        }
        let pool =
            sqlx::query_scalar("SELECT bytes FROM pool").fetch_optional(&mut *self.tx).await?;
        read::pool(pool)
    }
}
