//! The files of a followed address.
//!
//! Following changes only a file that it has added and that no user has taken over: one with the address in its metadata, its
//! original name, and a single version. Backups keep those facts, so they also hold after a recovery.

use std::collections::BTreeMap;

use wcdn_proto::{BlobId, pb::admin::v1::FollowedBlobState};

use super::{
    CORRUPT_FOLLOW_ERROR, load,
    model::{ADDRESS_FIELD, ChainObject, FileAction, Follow, FoundBy, ObjectUpdate, UpdateRefused},
    objects::{encode_state, save},
};
use crate::{
    Commit, ROWS, Rollback, Store, StoreError, Tx,
    audit::author::Author,
    db::{row::from_row, statement::Statement},
    files::{
        change::move_to_or_from_trash,
        model::{FileId, FileRefused, NewVersion},
    },
    imports::model::LinkedContent,
    jobs::FencingToken,
    publishing::{blob_key::BlobKey, content_id_upper_bound, expiry::imported},
    s3::{
        model::ObjectRefused,
        put::{Put, Source, write_objects},
    },
    vaults,
};

/// Number of files that share the statements of one write.
const FILES_PER_WRITE: usize = 128;

from_row! {
    struct FileRow {
        id: String,
        name: Vec<u8>,
        metadata: String,
        latest: i64,
        blob: Vec<u8>,
    }
}

/// Decides which files of a group to write.
struct WritePlan<'a> {
    follow: &'a Follow,
    /// The content under each name that is in use, and whether following may change that file.
    names: BTreeMap<Vec<u8>, (Option<BlobId>, bool)>,
    puts: Vec<Put>,
}

impl FileRow {
    fn belongs_to(&self, follow: &Follow) -> bool {
        let metadata: BTreeMap<String, String> =
            serde_json::from_str(&self.metadata).unwrap_or_default();
        self.latest == 1 && metadata.get(ADDRESS_FIELD) == Some(&follow.address.to_string())
    }
}

impl<'a> WritePlan<'a> {
    /// Loads the files that have the names of `updates`.
    async fn load(
        tx: &mut Tx,
        follow: &'a Follow,
        updates: &[ObjectUpdate],
    ) -> Result<Self, StoreError> {
        let mut wanted = Vec::new();
        for update in updates {
            if let FileAction::Add(files, _) | FileAction::Refresh(files, _) = &update.files {
                wanted.extend(files.iter().map(|(new, _)| new.name.as_str().as_bytes().to_vec()));
            }
        }
        let mut plan = Self { follow, names: BTreeMap::new(), puts: Vec::new() };
        for names in wanted.chunks(ROWS) {
            let mut select = Statement::new(
                tx,
                "SELECT f.id, f.name, f.metadata, f.latest, r.blob FROM files f CROSS JOIN versions r \
                 WHERE r.file = f.id AND r.number = f.current AND f.trashed_at_ms = 0 AND f.vault = ",
            );
            select.bind(follow.vault.as_str()).push(" AND f.name IN ").list(names.to_vec());
            for file in select.build_as::<FileRow>().fetch_all(&mut **tx).await? {
                let content = BlobKey::parse(&file.blob).map(BlobKey::blob);
                let is_own = file.belongs_to(follow);
                plan.names.insert(file.name, (content, is_own));
            }
        }
        Ok(plan)
    }

    /// Adds the files whose names are free. Returns the first name that has other content.
    fn add(&mut self, files: &[(NewVersion, LinkedContent)]) -> Option<String> {
        let mut taken = None;
        for (new, link) in files {
            match self.names.get(new.name.as_str().as_bytes()) {
                None => self.write(new, link),
                Some((content, _)) if *content == Some(link.id()) => {}
                Some(_) => taken = taken.or_else(|| Some(new.name.to_string())),
            }
        }
        taken
    }

    /// Writes the same content again, which changes only the media type.
    fn refresh(&mut self, files: &[(NewVersion, LinkedContent)]) {
        for (new, link) in files {
            if self.names.get(new.name.as_str().as_bytes()) == Some(&(Some(link.id()), true)) {
                self.write(new, link);
            }
        }
    }

    fn write(&mut self, new: &NewVersion, link: &LinkedContent) {
        // A name is written at most once in a group.
        self.names.insert(new.name.as_str().as_bytes().to_vec(), (Some(link.id()), false));
        let mut new = new.clone();
        new.metadata.insert(ADDRESS_FIELD.to_owned(), self.follow.address.to_string());
        self.puts.push(Put { new, write: None, source: Source::Linked(*link) });
    }

    /// Carries out the writes. After a refusal, the transaction must be rolled back.
    async fn execute(self, tx: &mut Tx) -> Result<Result<(), FileRefused>, StoreError> {
        for puts in self.puts.chunks(FILES_PER_WRITE) {
            // The quota check needs the vault's size after the previous write.
            let vault = vaults::load(tx, self.follow.vault.as_str()).await?;
            let vault = vault.ok_or(CORRUPT_FOLLOW_ERROR)?;
            let puts = Vec::from_iter(puts);
            let results = match Box::pin(write_objects(tx, &vault, &puts)).await? {
                Ok(results) => results,
                Err(refused) => return Ok(Err(refused)),
            };
            match results.into_iter().find_map(Result::err) {
                None => {}
                Some(ObjectRefused::File(refused)) => return Ok(Err(refused)),
                // Only S3 writes have conditions.
                Some(_) => return Err(CORRUPT_FOLLOW_ERROR),
            }
        }
        Ok(Ok(()))
    }
}

/// Trashes the files of an object, unless another object of the address has its blob. A file that WCDN renews is kept.
async fn release(
    tx: &mut Tx,
    follow: &Follow,
    object: &ChainObject,
    author: &Author,
) -> Result<(), StoreError> {
    let blob = object.blob.as_bytes().to_vec();
    // Processing the other objects again records their expiry instead.
    let others = sqlx::query(
        "UPDATE followed_objects SET due_ms = $1 WHERE follow = $2 AND blob = $3 \
         AND object <> $4 AND is_owned = 1 AND state <= $5",
    );
    let others = others.bind(FoundBy::Change as i64).bind(follow.id.as_str()).bind(blob.clone());
    let others = others.bind(object.id.as_bytes().to_vec());
    let others = others.bind(encode_state(FollowedBlobState::Incomplete));
    if others.execute(&mut **tx).await?.rows_affected() > 0 {
        return imported::forget_object(tx, &follow.vault, &object.blob, &object.id).await;
    }
    // The CASE keeps the planner from starting with all files of the vault.
    let files: Vec<FileRow> = sqlx::query_as(
        "SELECT f.id, f.name, f.metadata, f.latest, r.blob FROM blobs b CROSS JOIN versions r \
         CROSS JOIN files f WHERE b.content >= $1 AND b.content < $2 AND r.blob = b.id \
         AND f.id = r.file AND CASE WHEN f.vault = $3 AND f.trashed_at_ms = 0 \
         AND b.skips_renewal = 1 THEN 1 ELSE 0 END = 1",
    )
    .bind(blob)
    .bind(content_id_upper_bound(&object.blob))
    .bind(follow.vault.as_str())
    .fetch_all(&mut **tx)
    .await?;
    let name = object.blob.to_string();
    for file in files {
        let top = file.name.split(|byte| *byte == b'/').next();
        if top == Some(name.as_bytes()) && file.belongs_to(follow) {
            let id: FileId = file.id.parse().map_err(|()| CORRUPT_FOLLOW_ERROR)?;
            if let Err(refused) = Box::pin(move_to_or_from_trash(tx, &id, true, author)).await? {
                tracing::warn!(file = %id, ?refused, "cannot trash the file of a followed blob");
            }
        }
    }
    Ok(())
}

async fn apply(
    tx: &mut Tx,
    follow: &Follow,
    updates: &[ObjectUpdate],
    author: &Author,
) -> Result<Result<(), FileRefused>, StoreError> {
    // Releases come first, so that they cannot undo what another object of the same blob records.
    let mut kept = Vec::with_capacity(updates.len());
    for update in updates {
        if let FileAction::Release = update.files {
            release(tx, follow, &update.object.chain, author).await?;
            save(tx, &follow.id, &update.object).await?;
        } else {
            kept.push(update);
        }
    }
    let mut plan = WritePlan::load(tx, follow, updates).await?;
    let mut expiries = Vec::with_capacity(kept.len());
    for update in kept {
        let mut object = update.object.clone();
        match &update.files {
            FileAction::Add(files, expiry) => {
                if let Some(name) = plan.add(files) {
                    object.state = FollowedBlobState::Incomplete;
                    object.problem =
                        format!("another file has the name {name:?}; rename it, and follow again");
                }
                expiries.push(expiry);
            }
            FileAction::Refresh(files, expiry) => {
                plan.refresh(files);
                expiries.push(expiry);
            }
            FileAction::None | FileAction::Release => {}
        }
        save(tx, &follow.id, &object).await?;
    }
    if let Err(refused) = plan.execute(tx).await? {
        return Ok(Err(refused));
    }
    for expiry in expiries {
        imported::record(tx, &follow.vault, expiry).await?;
    }
    Ok(Ok(()))
}

impl Store {
    /// Saves processed objects and changes their files, all or nothing.
    pub async fn update_followed_objects(
        &self,
        fence: FencingToken,
        follow: &Follow,
        updates: &[ObjectUpdate],
        author: &Author,
    ) -> Result<Result<(), UpdateRefused>, StoreError> {
        self.unbounded_transaction(fence, |mut tx| async {
            vaults::load_and_lock(&mut tx, &follow.vault).await?;
            let current = load(&mut tx, &follow.vault).await?;
            if current.is_none_or(|it| it.id != follow.id || it.revision != follow.revision) {
                return Ok(Rollback(Err(UpdateRefused::Outdated)));
            }
            let result = Box::pin(apply(&mut tx, follow, updates, author)).await?;
            let result = result.map_err(UpdateRefused::File);
            Ok(if result.is_ok() { Commit(tx, result) } else { Rollback(result) })
        })
        .await
    }
}
