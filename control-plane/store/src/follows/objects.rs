//! The blob objects of a followed address, as they were last read from Sui.

use std::collections::{BTreeMap, BTreeSet};

use wcdn_proto::{BlobId, ObjectId, pb::admin::v1::FollowedBlobState};

use super::{
    CORRUPT_FOLLOW_ERROR,
    model::{ChainObject, Follow, FollowCounts, FollowId, FollowedObject, FoundBy, MAX_OBJECTS},
};
use crate::{
    Commit, ROWS, Store, StoreError, Tx,
    db::{row::from_row, statement::Statement},
    jobs::FencingToken,
    number, sql,
};

const MAX_LISTED_SENDERS: i64 = 10;

from_row! {
    struct Row {
        object: Vec<u8>,
        version: i64,
        blob: Vec<u8>,
        length: i64,
        end_epoch: i64,
        is_certified: i64,
        last_transaction: String,
        is_owned: i64,
        sender: String,
        state: i64,
        media_type: String,
        problem: String,
        attempts: i64,
        due_ms: i64,
    }
}

/// Builds a query for the objects of the follow `$1`.
macro_rules! select {
    ($rest:literal) => {
        concat!(
            "SELECT object, version, blob, length, end_epoch, is_certified, last_transaction, \
             is_owned, sender, state, media_type, problem, attempts, due_ms \
             FROM followed_objects WHERE follow = $1 ",
            $rest
        )
    };
}

impl Row {
    fn into_object(self) -> Result<FollowedObject, StoreError> {
        let chain = ChainObject {
            id: ObjectId::from_bytes(to_array(&self.object)?),
            version: number(self.version),
            blob: BlobId::from_bytes(to_array(&self.blob)?),
            length: number(self.length),
            end_epoch: u32::try_from(self.end_epoch).map_err(|_| CORRUPT_FOLLOW_ERROR)?,
            is_certified: self.is_certified != 0,
            last_transaction: self.last_transaction,
        };
        Ok(FollowedObject {
            chain,
            is_owned: self.is_owned != 0,
            sender: self.sender,
            state: decode_state(self.state)?,
            media_type: self.media_type,
            problem: self.problem,
            attempts: u32::try_from(self.attempts).unwrap_or(u32::MAX),
            due_ms: number(self.due_ms),
        })
    }
}

fn to_array(bytes: &[u8]) -> Result<[u8; 32], StoreError> {
    bytes.try_into().map_err(|_| CORRUPT_FOLLOW_ERROR)
}

fn decode_state(stored: i64) -> Result<FollowedBlobState, StoreError> {
    let state = i32::try_from(stored).ok().and_then(|it| FollowedBlobState::try_from(it).ok());
    state.ok_or(CORRUPT_FOLLOW_ERROR)
}

pub(super) fn encode_state(state: FollowedBlobState) -> i64 {
    i64::from(state as i32)
}

/// Saves a processed object, or deletes it if it has left the address.
pub(super) async fn save(
    tx: &mut Tx,
    follow: &FollowId,
    object: &FollowedObject,
) -> Result<(), StoreError> {
    let write = match object.is_owned {
        false => sqlx::query("DELETE FROM followed_objects WHERE follow = $1 AND object = $2"),
        true => sqlx::query(
            "UPDATE followed_objects SET sender = $1, state = $2, media_type = $3, problem = $4, \
             attempts = $5, due_ms = $6 WHERE follow = $7 AND object = $8",
        )
        .bind(object.sender.clone())
        .bind(encode_state(object.state))
        .bind(object.media_type.clone())
        .bind(object.problem.clone())
        .bind(i64::from(object.attempts))
        .bind(sql(object.due_ms)),
    };
    let id = object.chain.id.as_bytes().to_vec();
    write.bind(follow.to_string()).bind(id).execute(&mut **tx).await?;
    Ok(())
}

/// Removes the new objects that exceed the limit. Returns whether there were any.
async fn drop_excess(
    tx: &mut Tx,
    follow: &FollowId,
    objects: &mut BTreeMap<Vec<u8>, &ChainObject>,
) -> Result<bool, StoreError> {
    let count = sqlx::query_scalar("SELECT COUNT(*) FROM followed_objects WHERE follow = $1");
    let count: i64 = count.bind(follow.as_str()).fetch_one(&mut **tx).await?;
    let room = usize::try_from(MAX_OBJECTS.saturating_sub(number(count))).unwrap_or(usize::MAX);
    if objects.len() <= room {
        return Ok(false);
    }
    let mut select = Statement::new(tx, "SELECT object FROM followed_objects WHERE follow = ");
    select.bind(follow.as_str()).push(" AND object IN ").list(objects.keys().cloned());
    let known = BTreeSet::from_iter(select.build_scalar::<Vec<u8>>().fetch_all(&mut **tx).await?);
    let new = objects.keys().filter(|id| !known.contains(*id));
    let excess = Vec::from_iter(new.skip(room).cloned());
    for id in &excess {
        objects.remove(id);
    }
    Ok(!excess.is_empty())
}

/// Inserts objects, and makes the known ones due if they or the follow have changed.
///
/// A certified object keeps its recorded transaction. Any later one is the owner's, and would hide who sent the object.
async fn upsert(
    tx: &mut Tx,
    follow: &Follow,
    objects: BTreeMap<Vec<u8>, &ChainObject>,
    found_by: FoundBy,
) -> Result<(), StoreError> {
    if objects.is_empty() {
        return Ok(());
    }
    let mut upsert = Statement::new(
        tx,
        "INSERT INTO followed_objects (follow, object, revision, version, blob, length, end_epoch, \
         is_certified, last_transaction, due_ms) VALUES ",
    );
    upsert.rows(objects, |row, (id, object)| {
        row.bind(follow.id.as_str()).bind(id).bind(sql(follow.revision)).bind(sql(object.version));
        row.bind(object.blob.as_bytes().to_vec()).bind(sql(object.length));
        row.bind(i64::from(object.end_epoch)).bind(i64::from(object.is_certified));
        row.bind(object.last_transaction.as_str()).bind(found_by as i64);
    });
    upsert.push(
        " ON CONFLICT (follow, object) DO UPDATE SET revision = excluded.revision, \
         version = excluded.version, end_epoch = excluded.end_epoch, \
         is_certified = excluded.is_certified, \
         last_transaction = CASE WHEN followed_objects.is_certified = 1 \
         THEN followed_objects.last_transaction ELSE excluded.last_transaction END, \
         is_owned = 1, attempts = 0, due_ms = excluded.due_ms \
         WHERE excluded.version > followed_objects.version \
         OR (excluded.version = followed_objects.version \
         AND (excluded.revision <> followed_objects.revision OR followed_objects.is_owned = 0))",
    );
    upsert.build().execute(&mut **tx).await?;
    Ok(())
}

impl Store {
    /// Records objects that the address owns. Returns whether new ones were left out because of [`MAX_OBJECTS`].
    pub async fn record_owned_objects(
        &self,
        fence: FencingToken,
        follow: &Follow,
        objects: &[ChainObject],
        found_by: FoundBy,
    ) -> Result<bool, StoreError> {
        let mut is_full = false;
        for objects in objects.chunks(ROWS) {
            let record = self.transaction(fence, |mut tx| async {
                let mut by_id = BTreeMap::new();
                for object in objects {
                    by_id.insert(object.id.as_bytes().to_vec(), object);
                }
                let has_excess = drop_excess(&mut tx, &follow.id, &mut by_id).await?;
                upsert(&mut tx, follow, by_id, found_by).await?;
                Ok(Commit(tx, has_excess))
            });
            is_full |= record.await?;
        }
        Ok(is_full)
    }

    /// Records that the address does not own these objects. Unknown IDs are ignored.
    pub async fn record_departed_objects(
        &self,
        fence: FencingToken,
        follow: &FollowId,
        ids: &[ObjectId],
    ) -> Result<(), StoreError> {
        for ids in ids.chunks(ROWS) {
            let ids = Vec::from_iter(ids.iter().map(|id| id.as_bytes().to_vec()));
            let record = self.transaction(fence, |mut tx| async {
                let mut update =
                    Statement::new(&tx, "UPDATE followed_objects SET is_owned = 0, due_ms = ");
                update.bind(FoundBy::Change as i64).push(" WHERE follow = ").bind(follow.as_str());
                update.push(" AND object IN ").list(ids.clone());
                update.build().execute(&mut *tx).await?;
                Ok(Commit(tx, ()))
            });
            record.await?;
        }
        Ok(())
    }

    /// Lists the IDs of a follow's objects after `after`, in order.
    pub async fn followed_object_ids(
        &self,
        follow: &FollowId,
        after: Option<ObjectId>,
        limit: u32,
    ) -> Result<Vec<ObjectId>, StoreError> {
        let ids: Vec<Vec<u8>> = sqlx::query_scalar(
            "SELECT object FROM followed_objects WHERE follow = $1 AND object > $2 \
             ORDER BY object LIMIT $3",
        )
        .bind(follow.as_str())
        .bind(after.map(|id| id.as_bytes().to_vec()).unwrap_or_default())
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        ids.iter().map(|id| to_array(id).map(ObjectId::from_bytes)).collect()
    }

    /// Returns the objects that are due, the most urgent first.
    pub async fn due_followed_objects(
        &self,
        follow: &FollowId,
        now_ms: u64,
        limit: u32,
    ) -> Result<Vec<FollowedObject>, StoreError> {
        let select =
            sqlx::query_as(select!("AND due_ms > 0 AND due_ms <= $2 ORDER BY due_ms LIMIT $3"));
        let select = select.bind(follow.as_str()).bind(sql(now_ms)).bind(i64::from(limit));
        let rows: Vec<Row> = select.fetch_all(&self.readers).await?;
        rows.into_iter().map(Row::into_object).collect()
    }

    /// Lists the objects that were skipped or have a problem, in the order of their IDs, after the ID `after`.
    pub async fn skipped_followed_objects(
        &self,
        follow: &FollowId,
        after: &[u8],
        limit: u32,
    ) -> Result<Vec<FollowedObject>, StoreError> {
        let rows: Vec<Row> = sqlx::query_as(select!(
            "AND object > $2 AND (state > $3 OR problem <> '') ORDER BY object LIMIT $4"
        ))
        .bind(follow.as_str())
        .bind(after.to_vec())
        .bind(encode_state(FollowedBlobState::Added))
        .bind(i64::from(limit))
        .fetch_all(&self.readers)
        .await?;
        rows.into_iter().map(Row::into_object).collect()
    }

    pub async fn follow_counts(&self, follow: &FollowId) -> Result<FollowCounts, StoreError> {
        let select = sqlx::query_as(
            "SELECT state, COUNT(*) FROM followed_objects WHERE follow = $1 GROUP BY state",
        );
        let states: Vec<(i64, i64)> = select.bind(follow.as_str()).fetch_all(&self.readers).await?;
        let mut counts = FollowCounts::default();
        for (state, objects) in states {
            match decode_state(state)? {
                FollowedBlobState::Pending => counts.pending += number(objects),
                FollowedBlobState::Added => counts.added += number(objects),
                _ => counts.skipped += number(objects),
            }
        }
        if counts.skipped == 0 {
            return Ok(counts);
        }
        let senders: Vec<(String, i64)> = sqlx::query_as(
            "SELECT sender, COUNT(*) FROM followed_objects WHERE follow = $1 AND state = $2 \
             GROUP BY sender ORDER BY COUNT(*) DESC, sender LIMIT $3",
        )
        .bind(follow.as_str())
        .bind(encode_state(FollowedBlobState::UntrustedSender))
        .bind(MAX_LISTED_SENDERS)
        .fetch_all(&self.readers)
        .await?;
        let senders = senders.into_iter().map(|(sender, objects)| (sender, number(objects)));
        Ok(FollowCounts { untrusted_senders: senders.collect(), ..counts })
    }
}
