//! Decides what becomes of the objects that are due, and changes their files.
//!
//! A blob object records no creator, and anyone can transfer one to any address. Only its owner can change it afterwards, so the
//! sender of its last transaction is either the owner or the address that sent it. That sender must be trusted. The transaction is
//! recorded when the object is first seen certified, so the owner's later changes do not hide the sender.

use std::{collections::BTreeSet, time::Duration};

use futures_util::future::join_all;
use wcdn_proto::{ObjectId, pb::admin::v1::FollowedBlobState as State};
use wcdn_store::{
    follows::model::{FileAction, Follow, FollowedObject, ObjectUpdate, UpdateRefused},
    now_ms,
    publishing::expiry::ImportExpiry,
    vaults::model::Vault,
};

use super::{Context, FollowError};
use crate::{
    auth::Caller,
    imports::{BlobFile, ChainReader, next_check_ms, specific_media_type},
    refusal::Refusal,
};

const BATCH_SIZE: u32 = 1_000;

/// Approximate number of files that one transaction changes. Other writers wait during it.
const FILES_PER_TRANSACTION: usize = 250;

const CONCURRENT_QUILTS: usize = 4;

/// Time after which a batch reads no further quilts, so that the next poll is not delayed.
const QUILT_TIME_LIMIT: Duration = Duration::from_secs(5);

const FIRST_RETRY_MS: u64 = 5_000;
const MAX_RETRY_MS: u64 = 24 * 3_600_000;

/// The state under which one batch of objects is processed.
pub(super) struct Batch<'a> {
    pub(super) context: &'a Context,
    pub(super) chain: &'a ChainReader,
    pub(super) follow: &'a Follow,
    pub(super) caller: Caller,
    pub(super) vault: Vault,
    pub(super) epoch: u32,
    /// The oldest checkpoint from which a response is accepted.
    pub(super) checkpoint: Option<u64>,
}

/// The changes of a batch.
#[derive(Default)]
struct Updates {
    list: Vec<ObjectUpdate>,
    /// The total size of the files that they add.
    added_bytes: u64,
}

impl Batch<'_> {
    /// Processes the most urgent objects. Returns false if none were due.
    pub(super) async fn process(&self) -> Result<bool, FollowError> {
        let Context { store, importer, .. } = self.context;
        let due = store.due_followed_objects(&self.follow.id, now_ms(), BATCH_SIZE);
        let mut due = store.in_time(due).await?;
        if due.is_empty() {
            return Ok(false);
        }
        let with_new_sender = Box::pin(self.find_senders(&mut due)).await?;
        // Adding these would publish other vaults' files, or keep a deleted upload renewing.
        let new = due.iter().filter(|object| !object.has_files());
        let new = Vec::from_iter(new.map(|object| object.chain.blob));
        let stored_here = store.blobs_stored_here(&new, &self.follow.owner);
        let stored_here = Box::pin(store.in_time(stored_here)).await?;
        let mut updates = Updates::default();
        let (mut plain, mut quilts) = (Vec::new(), Vec::new());
        for object in due {
            match skip_reason(self.follow, &object, self.epoch) {
                _ if !object.is_owned => updates.push(object, FileAction::Release),
                Some(state) => updates.skip(object, state),
                None if !object.has_files() && stored_here.contains(&object.chain.blob) => {
                    updates.skip(object, State::StoredHere);
                }
                None if object.state != State::Added
                    && importer.may_be_quilt(object.chain.length) =>
                {
                    quilts.push(object);
                }
                None => plain.push(object),
            }
        }
        let unread = Box::pin(self.add_quilts(quilts, &mut plain, &mut updates)).await;
        // They stay due. Saving the sender spares the next batch its lookup.
        for object in unread.into_iter().filter(|it| with_new_sender.contains(&it.chain.id)) {
            updates.push(object, FileAction::None);
        }
        let ids = Vec::from_iter(plain.iter().map(|object| object.chain.id));
        let types = Box::pin(self.chain.media_types(&ids, self.checkpoint)).await?;
        for (object, recorded_type) in plain.into_iter().zip(types) {
            self.add_plain(object, specific_media_type(&recorded_type), &mut updates);
        }
        Box::pin(self.save(&updates.list)).await?;
        Ok(true)
    }

    /// Looks up the senders that are needed and unknown. Returns the objects that got one.
    async fn find_senders(
        &self,
        objects: &mut [FollowedObject],
    ) -> Result<BTreeSet<ObjectId>, FollowError> {
        let needs_sender = |object: &FollowedObject| {
            object.is_owned
                && skip_reason(self.follow, object, self.epoch) == Some(State::UnknownSender)
        };
        let mut digests = BTreeSet::new();
        for object in objects.iter().filter(|object| needs_sender(object)) {
            digests.insert(object.chain.last_transaction.clone());
        }
        let senders = self.chain.senders(Vec::from_iter(digests), self.checkpoint).await?;
        let mut found = BTreeSet::new();
        for object in objects {
            if needs_sender(object)
                && let Some(sender) = senders.get(&object.chain.last_transaction)
            {
                object.sender = sender.to_string();
                found.insert(object.chain.id);
            }
        }
        Ok(found)
    }

    /// Adds the files of quilts, and moves the objects that are none to `plain`. Returns those for which there was no time.
    async fn add_quilts(
        &self,
        mut objects: Vec<FollowedObject>,
        plain: &mut Vec<FollowedObject>,
        updates: &mut Updates,
    ) -> Vec<FollowedObject> {
        let Context { importer, clock, .. } = self.context;
        let deadline = clock.now() + QUILT_TIME_LIMIT;
        while !objects.is_empty() {
            let wave = Vec::from_iter(objects.drain(..objects.len().min(CONCURRENT_QUILTS)));
            let mut reads = Vec::with_capacity(wave.len());
            for object in &wave {
                reads.push(Box::pin(importer.quilt_files(object.chain.blob, object.chain.length)));
            }
            let results = join_all(reads).await;
            for (object, result) in wave.into_iter().zip(results) {
                match result {
                    Ok(Some(files)) => self.add_files(object, &files, updates),
                    Ok(None) => plain.push(object),
                    Err(refusal) => updates.retry(object, State::Pending, refusal.message()),
                }
            }
            if clock.now() >= deadline {
                break;
            }
        }
        objects
    }

    /// Adds a plain blob, or refreshes any blob that was added before.
    fn add_plain(&self, object: FollowedObject, media_type: String, updates: &mut Updates) {
        let file = BlobFile::plain(object.chain.blob, object.chain.length, media_type.clone());
        let has_new_type = media_type != object.media_type;
        let object = FollowedObject { media_type, ..object };
        if object.state != State::Added {
            return self.add_files(object, &[file], updates);
        }
        let changed = file.to_version(&self.vault.id, &self.caller.author()).ok();
        let changed = Vec::from_iter(changed.filter(|_| has_new_type));
        let action = FileAction::Refresh(changed, self.expiry(&object));
        updates.push(settled(object, State::Added, String::new()), action);
    }

    fn add_files(&self, object: FollowedObject, files: &[BlobFile], updates: &mut Updates) {
        let bytes =
            files.iter().map(|file| file.bytes).fold(updates.added_bytes, u64::saturating_add);
        if let Err(refusal) = self.check_limits(files, bytes) {
            return updates.retry(object, State::OverLimit, refusal.message());
        }
        updates.added_bytes = bytes;
        let author = self.caller.author();
        let mut versions = Vec::with_capacity(files.len());
        let mut problem = String::new();
        for file in files {
            match file.to_version(&self.vault.id, &author) {
                Ok(version) => versions.push(version),
                Err(invalid) => problem = invalid,
            }
        }
        let state = if problem.is_empty() { State::Added } else { State::Incomplete };
        let action = FileAction::Add(versions, self.expiry(&object));
        updates.push(settled(object, state, problem), action);
    }

    /// Checks the limits that the transaction enforces, so that one large blob does not fail the others in it.
    fn check_limits(&self, files: &[BlobFile], added_bytes: u64) -> Result<(), Refusal> {
        files.iter().try_for_each(|file| self.caller.check_imported_size(file.bytes))?;
        let exceeds = |most: u64, used: u64| most > 0 && used.saturating_add(added_bytes) > most;
        let key = &self.caller.key;
        if exceeds(self.vault.settings.max_bytes, self.vault.bytes) {
            return Err(Refusal::VaultFull { most: self.vault.settings.max_bytes });
        }
        if exceeds(key.settings.max_bytes, key.uploaded_bytes) {
            return Err(Refusal::KeyFull { most: key.settings.max_bytes });
        }
        Ok(())
    }

    fn expiry(&self, object: &FollowedObject) -> ImportExpiry {
        let end_epoch = object.chain.end_epoch;
        ImportExpiry {
            blob: object.chain.blob,
            end_epoch,
            object: Some(object.chain.id),
            is_object_read: true,
            next_check_ms: next_check_ms(&self.context.committees, end_epoch),
        }
    }

    async fn save(&self, mut updates: &[ObjectUpdate]) -> Result<(), FollowError> {
        let Context { store, fence, .. } = self.context;
        let author = self.caller.author();
        while !updates.is_empty() {
            let (group, rest) = updates.split_at(self.group_size(updates));
            match store.update_followed_objects(*fence, self.follow, group, &author).await? {
                Ok(()) => updates = rest,
                Err(UpdateRefused::Outdated) => return Err(FollowError::Outdated),
                Err(UpdateRefused::File(refused)) => {
                    return Err(FollowError::Blocked(Refusal::from(refused).message()));
                }
            }
        }
        Ok(())
    }

    /// Returns how many of the first updates share a transaction.
    fn group_size(&self, updates: &[ObjectUpdate]) -> usize {
        let mut files = 0;
        let is_full = |update: &ObjectUpdate| {
            let may_be_quilt = self.context.importer.may_be_quilt(update.object.chain.length);
            files += match &update.files {
                FileAction::Add(versions, _) => versions.len().max(1),
                FileAction::Release | FileAction::Refresh(..) if may_be_quilt => {
                    FILES_PER_TRANSACTION
                }
                _ => 1,
            };
            files >= FILES_PER_TRANSACTION
        };
        updates.iter().position(is_full).map_or(updates.len(), |last| last + 1)
    }
}

impl Updates {
    fn push(&mut self, object: FollowedObject, files: FileAction) {
        self.list.push(ObjectUpdate { object, files });
    }

    fn skip(&mut self, object: FollowedObject, state: State) {
        match state {
            // Its files were added while every sender was trusted.
            State::UnknownSender if object.has_files() => {
                let due_ms = now_ms().saturating_add(FIRST_RETRY_MS);
                let object = FollowedObject { state, attempts: 1, due_ms, ..object };
                self.push(object, FileAction::Release);
            }
            // A transaction that has just finished may not be in a checkpoint yet.
            State::UnknownSender if object.attempts == 0 => {
                self.retry(object, State::Pending, String::new());
            }
            State::UnknownSender => self.retry(object, state, String::new()),
            State::UntrustedSender if object.has_files() => {
                self.push(settled(object, state, String::new()), FileAction::Release);
            }
            _ => self.push(settled(object, state, String::new()), FileAction::None),
        }
    }

    /// Schedules another attempt. An object that has files keeps its state, so that they can still be released.
    fn retry(&mut self, object: FollowedObject, state: State, problem: String) {
        let delay_ms = FIRST_RETRY_MS.saturating_mul(4_u64.saturating_pow(object.attempts));
        let object = FollowedObject {
            state: if object.has_files() { object.state } else { state },
            problem,
            attempts: object.attempts.saturating_add(1),
            due_ms: now_ms().saturating_add(delay_ms.min(MAX_RETRY_MS)),
            ..object
        };
        self.push(object, FileAction::None);
    }
}

fn settled(object: FollowedObject, state: State, problem: String) -> FollowedObject {
    FollowedObject { state, problem, attempts: 0, due_ms: 0, ..object }
}

/// Returns why an object gets no files, or `None` if it does.
fn skip_reason(follow: &Follow, object: &FollowedObject, epoch: u32) -> Option<State> {
    if object.chain.end_epoch <= epoch {
        Some(State::Expired)
    } else if !object.chain.is_certified {
        Some(State::Uncertified)
    } else if follow.trusts(&object.sender) {
        None
    } else if object.sender.is_empty() {
        Some(State::UnknownSender)
    } else {
        Some(State::UntrustedSender)
    }
}

#[cfg(test)]
mod tests {
    use wcdn_proto::BlobId;
    use wcdn_store::follows::model::ChainObject;

    use super::*;

    #[test]
    fn files_are_released_unless_the_sender_is_known_and_trusted() {
        let added = FollowedObject {
            chain: ChainObject {
                id: ObjectId::from_bytes([1; 32]),
                version: 1,
                blob: BlobId::from_bytes([2; 32]),
                length: 10,
                end_epoch: 40,
                is_certified: true,
                last_transaction: "digest".to_owned(),
            },
            is_owned: true,
            sender: String::new(),
            state: State::Added,
            media_type: String::new(),
            problem: String::new(),
            attempts: 0,
            due_ms: 1,
        };
        for (state, is_retried) in [(State::UntrustedSender, false), (State::UnknownSender, true)] {
            let mut updates = Updates::default();
            updates.skip(added.clone(), state);
            let ObjectUpdate { object, files } = updates.list.remove(0);
            assert!(matches!(files, FileAction::Release), "{state:?}");
            assert_eq!((object.state, object.due_ms > 0), (state, is_retried));
        }
    }
}
