//! What is withheld at the head of the log.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use wcdn_proto::{ContentId, RemovalTarget};

use crate::{ROWS, Store, StoreError, Tx, db::statement::Statement, log::read::content, number};

/// What is withheld, and why.
#[derive(Debug, Clone)]
pub struct Blocked {
    /// What, as it is known to be called.
    pub content: RemovalTarget,
    /// For people.
    pub reason: String,
    /// The name of the API key.
    pub by: String,
    /// When: Unix time in milliseconds.
    pub at_ms: u64,
}

impl Store {
    /// What is withheld, by id, after this one.
    pub async fn list_blocks(&self, after: &[u8], most: u32) -> Result<Vec<Blocked>, StoreError> {
        let rows: Vec<(Vec<u8>, String, String, String, i64)> = sqlx::query_as(
            "SELECT content, cid, reason, blocked_by, blocked_at_ms FROM blocks \
             WHERE content > $1 ORDER BY content LIMIT $2",
        )
        .bind(after)
        .bind(i64::from(most))
        .fetch_all(&self.readers)
        .await?;
        let damaged = |_| StoreError::Damaged { what: "block" };
        let blocked = |(bytes, cid, reason, by, at): (Vec<u8>, String, _, _, _)| {
            let content = match cid.is_empty() {
                true => RemovalTarget::Walrus(content(&bytes)?),
                false => RemovalTarget::Ipfs(cid.parse().map_err(damaged)?),
            };
            Ok(Blocked { content, reason, by, at_ms: number(at) })
        };
        rows.into_iter().map(blocked).collect()
    }
}

pub(crate) async fn insert(
    tx: &mut Tx,
    ids: &[(RemovalTarget, Arc<str>)],
    by: &str,
    at: i64,
) -> Result<(), StoreError> {
    // PostgreSQL refuses to change a row twice in one statement.
    let ids = ids.iter().map(|(content, reason)| (content.id(), (content.cid(), &**reason)));
    let ids: Vec<_> = ids.collect::<BTreeMap<_, _>>().into_iter().collect();
    for ids in ids.chunks(ROWS) {
        let mut insert = Statement::new(
            tx,
            "INSERT INTO blocks (content, cid, reason, blocked_by, blocked_at_ms) VALUES ",
        );
        insert.rows(ids, |row, (id, (cid, reason))| {
            let cid = cid.map(ToString::to_string).unwrap_or_default();
            row.bind(id.to_vec()).bind(cid).bind(*reason).bind(by).bind(at);
        });
        insert.push(
            // Since when stays; why stays unless something else is said, and who said it.
            " ON CONFLICT (content) DO UPDATE SET blocked_by = CASE \
               WHEN excluded.reason IN ('', blocks.reason) THEN blocks.blocked_by \
               ELSE excluded.blocked_by END, \
             reason = CASE WHEN excluded.reason = '' THEN blocks.reason ELSE excluded.reason END, \
             cid = CASE WHEN excluded.cid = '' THEN blocks.cid ELSE excluded.cid END",
        );
        insert.build().execute(&mut **tx).await?;
    }
    Ok(())
}

/// These, and whatever else the same bytes are `called`, for the same reason: who withholds content means its bytes.
pub(crate) fn by_every_name(
    ids: &[(RemovalTarget, Arc<str>)],
    called: &[BTreeSet<RemovalTarget>],
) -> Vec<(RemovalTarget, Arc<str>)> {
    let reasons: BTreeMap<&RemovalTarget, &Arc<str>> =
        ids.iter().map(|(id, why)| (id, why)).collect();
    let mut all = ids.to_vec();
    for names in called {
        let Some(why) = names.iter().find_map(|name| reasons.get(name).copied()) else {
            continue;
        };
        let others = names.iter().filter(|name| !reasons.contains_key(name));
        all.extend(others.map(|name| (name.clone(), Arc::clone(why))));
    }
    all
}

/// Withholds bytes by all that they are `called` if they are withheld by some of it: that was done before anybody knew the rest.
/// What is new.
pub(crate) async fn complete(
    tx: &mut Tx,
    called: &[BTreeSet<RemovalTarget>],
    at: i64,
) -> Result<Vec<ContentId>, StoreError> {
    let ids: Vec<ContentId> = called.iter().flatten().map(RemovalTarget::id).collect();
    let mut known = BTreeMap::new();
    for ids in ids.chunks(ROWS) {
        let mut select =
            Statement::new(tx, "SELECT content, reason, blocked_by FROM blocks WHERE content IN ");
        select.list(ids.iter().map(ContentId::to_vec));
        let rows: Vec<(Vec<u8>, String, String)> = select.build_as().fetch_all(&mut **tx).await?;
        for (id, reason, by) in rows {
            known.insert(content(&id)?, (reason, by));
        }
    }
    let mut new = Vec::new();
    for names in called {
        let Some((why, by)) = names.iter().find_map(|name| known.get(&name.id())) else { continue };
        let why: Arc<str> = why.as_str().into();
        let others = names.iter().filter(|name| !known.contains_key(&name.id()));
        let others: Vec<_> = others.map(|name| (name.clone(), Arc::clone(&why))).collect();
        insert(tx, &others, by, at).await?;
        new.extend(others.iter().map(|(name, _)| name.id()));
    }
    Ok(new)
}

/// How many there were.
pub(crate) async fn delete(tx: &mut Tx, ids: &[RemovalTarget]) -> Result<u64, StoreError> {
    let mut deleted = 0;
    for ids in ids.chunks(ROWS) {
        let mut delete = Statement::new(tx, "DELETE FROM blocks WHERE content IN ");
        delete.list(ids.iter().map(|content| content.id().to_vec()));
        deleted += delete.build().execute(&mut **tx).await?.rows_affected();
    }
    Ok(deleted)
}
