//! Reading the audit log by whatever is known of its entries.
//!
//! Each list is read along one index in which its entries stand in order, so that a page of a long log costs
//! what one of a short log does: by the first thing asked for of `By`, which finds few, while of the others
//! each entry is asked. Times are turned into numbers of entries first, since both only grow. What each entry
//! follows is looked up for the page alone.

use serde_json::value::RawValue;
use sqlx::AnyConnection;
use wcdn_proto::{
    KeyId,
    audit::{AuditEntry, AuditHash},
};

use crate::{
    Store, StoreError,
    db::{row::from_row, statement::Statement},
    number, sql,
};

/// Which entries are wanted: all that is given must hold.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Filter {
    /// Unix time in milliseconds; from then on.
    pub from_ms: u64,
    /// Before then; 0 for no end.
    pub until_ms: u64,
    pub class: Option<String>,
    /// With a dot at the end, all that begin so.
    pub action: Option<String>,
    pub outcome: Option<String>,
    /// An id or a name.
    pub key: Option<String>,
    pub target: Option<String>,
    pub request_id: Option<String>,
}

/// Which way entries are read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Order {
    /// Those before this one, the latest first.
    LatestBefore(u64),
    /// Those after this one, the oldest first.
    OldestAfter(u64),
}

/// Some of what was asked for was forgotten while it was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Forgotten;

/// What entries are found by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum By {
    Request,
    Target,
    Key,
    Action,
    /// One text of both, by which SQLite looks nowhere else: of two conditions it may take the one that finds
    /// more.
    ActionOutcome,
    Outcome,
    Topic,
    Class,
    Nothing,
}

/// Which part of a list of a key: that of its id, or that of its name.
#[derive(Debug, Clone, Copy)]
enum Part<'a> {
    All,
    Id(&'a str),
    Name(&'a str),
    /// Those of the name that are not of the id.
    NameAlone(&'a str),
}

/// A column with a condition, and the same so that no index is used for it.
macro_rules! column {
    ($name:literal) => {
        (concat!(" AND ", $name, " = "), concat!(" AND ", $name, " || '' = "))
    };
}

/// Entries between these two numbers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Bounds {
    after: u64,
    before: u64,
}

/// The first entry that was written then or later: those of one write have one time.
const FIRST_SINCE: &str = "SELECT MIN(seq) FROM audit WHERE at_ms = \
    (SELECT MIN(at_ms) FROM audit WHERE at_ms >= $1)";

from_row! {
    struct Row {
        seq: i64,
        at_ms: i64,
        class: String,
        action: String,
        outcome: String,
        key_id: String,
        key_name: String,
        address: String,
        request_id: String,
        target: String,
        count: i64,
        detail: String,
        hash: Vec<u8>,
        previous: Vec<u8>,
    }
}

impl Row {
    fn entry(self) -> Result<AuditEntry, StoreError> {
        let damaged = |_| StoreError::Damaged { what: "audit entry" };
        Ok(AuditEntry {
            seq: number(self.seq),
            at_ms: number(self.at_ms),
            class: self.class,
            action: self.action,
            outcome: self.outcome,
            key_id: self.key_id,
            key_name: self.key_name,
            address: self.address,
            request_id: self.request_id,
            target: self.target,
            count: number(self.count),
            detail: RawValue::from_string(self.detail)
                .map_err(|_| StoreError::Damaged { what: "audit entry" })?,
            previous: AuditHash(self.previous.try_into().map_err(damaged)?),
            hash: AuditHash(self.hash.try_into().map_err(damaged)?),
        })
    }
}

impl Store {
    /// Some entries.
    pub async fn audit(
        &self,
        filter: &Filter,
        order: Order,
        most: u32,
    ) -> Result<Vec<AuditEntry>, StoreError> {
        self.chain_audit_unless_damaged().await?;
        read(&mut *self.readers.acquire().await?, filter, order, most).await
    }

    /// Some entries after this one, the oldest first, if all that follow it are there.
    pub async fn audit_part(
        &self,
        filter: &Filter,
        after: u64,
        most: u32,
    ) -> Result<Result<Vec<AuditEntry>, Forgotten>, StoreError> {
        let mut tx = self.read_at_once().await?;
        let floor: i64 =
            sqlx::query_scalar("SELECT floor_seq FROM audit_head").fetch_one(&mut *tx).await?;
        if number(floor) > after {
            return Ok(Err(Forgotten));
        }
        read(&mut tx, filter, Order::OldestAfter(after), most).await.map(Ok)
    }
}

async fn read(
    connection: &mut AnyConnection,
    filter: &Filter,
    order: Order,
    most: u32,
) -> Result<Vec<AuditEntry>, StoreError> {
    let bounds = bounds(connection, filter, order).await?;
    let select = page(connection, filter, order, bounds, most);
    let rows: Vec<Row> = select.build_as().fetch_all(connection).await?;
    let mut entries: Vec<AuditEntry> =
        rows.into_iter().map(Row::entry).collect::<Result<_, _>>()?;
    // In the order of the page, which the outer statement need not keep.
    entries.sort_unstable_by_key(|entry| entry.seq);
    if let Order::LatestBefore(_) = order {
        entries.reverse();
    }
    Ok(entries)
}

/// Which entries a page may have, by their times and by where it begins.
async fn bounds(
    connection: &mut AnyConnection,
    filter: &Filter,
    order: Order,
) -> Result<Bounds, StoreError> {
    let mut bounds = match order {
        Order::LatestBefore(before) => Bounds { after: 0, before },
        Order::OldestAfter(after) => Bounds { after, before: u64::MAX },
    };
    if filter.from_ms > 0 {
        let first = first_since(connection, filter.from_ms).await?.unwrap_or(u64::MAX);
        bounds.after = bounds.after.max(first.saturating_sub(1));
    }
    if filter.until_ms > 0 {
        let first = first_since(connection, filter.until_ms).await?.unwrap_or(u64::MAX);
        bounds.before = bounds.before.min(first);
    }
    Ok(bounds)
}

async fn first_since(
    connection: &mut AnyConnection,
    time_ms: u64,
) -> Result<Option<u64>, StoreError> {
    let first: Option<i64> =
        sqlx::query_scalar(FIRST_SINCE).bind(sql(time_ms)).fetch_one(connection).await?;
    Ok(first.map(number))
}

/// The statement that reads a page. One bound at each side: SQLite looks by no more.
fn page(
    connection: &AnyConnection,
    filter: &Filter,
    order: Order,
    bounds: Bounds,
    most: u32,
) -> Statement {
    let mut select = Statement::new(
        connection,
        "SELECT a.seq, a.at_ms, a.class, a.action, a.outcome, a.key_id, a.key_name, a.address, \
         a.request_id, a.target, a.count, a.detail, a.hash, COALESCE( \
           (SELECT b.hash FROM audit b WHERE b.seq = a.seq - 1), \
           (SELECT floor_hash FROM audit_head)) AS previous FROM (",
    );
    for (n, part) in filter.parts().into_iter().enumerate() {
        select.push(if n == 0 { "" } else { " UNION ALL " });
        select.push(
            "SELECT seq, at_ms, class, action, outcome, key_id, key_name, address, request_id, target, \
             count, detail, hash FROM audit WHERE seq > ",
        );
        select.bind(sql(bounds.after)).push(" AND seq < ").bind(sql(bounds.before));
        filter.narrow(&mut select, part);
    }
    select.push(match order {
        Order::LatestBefore(_) => " ORDER BY seq DESC LIMIT ",
        Order::OldestAfter(_) => " ORDER BY seq LIMIT ",
    });
    select.bind(i64::from(most)).push(") a");
    select
}

impl Filter {
    /// Whether it lets everything through.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// What finds the fewest, as far as that can be told beforehand.
    fn by(&self) -> By {
        // Nearly everything is done.
        let is_rare = self.outcome.as_deref().is_some_and(|outcome| outcome != "done");
        match self {
            Self { request_id: Some(_), .. } => By::Request,
            Self { target: Some(_), .. } => By::Target,
            Self { key: Some(_), .. } => By::Key,
            Self { action: Some(action), outcome, .. } if !action.ends_with('.') => match outcome {
                Some(_) => By::ActionOutcome,
                None => By::Action,
            },
            _ if is_rare => By::Outcome,
            Self { action: Some(_), .. } => By::Topic,
            Self { class: Some(_), .. } => By::Class,
            Self { outcome: Some(_), .. } => By::Outcome,
            _ => By::Nothing,
        }
    }

    /// Few names could be an id: for the others one list is enough.
    fn parts(&self) -> Vec<Part<'_>> {
        match &self.key {
            None => vec![Part::All],
            Some(key) if key.parse::<KeyId>().is_ok() => vec![Part::Id(key), Part::NameAlone(key)],
            Some(key) => vec![Part::Name(key)],
        }
    }

    fn narrow(&self, select: &mut Statement, part: Part<'_>) {
        let by = self.by();
        let topic = self.action.as_deref().and_then(|action| action.strip_suffix('.'));
        let action = self.action.as_deref().filter(|_| topic.is_none());
        let outcome = self.outcome.as_deref();
        let (id, name) = match part {
            Part::Id(id) => (Some(id), None),
            Part::Name(name) | Part::NameAlone(name) => (None, Some(name)),
            Part::All => (None, None),
        };
        for ((indexed, plain), value, is_indexed) in [
            (column!("request_id"), self.request_id.as_deref(), by == By::Request),
            (column!("target"), self.target.as_deref(), by == By::Target),
            (column!("key_id"), id, by == By::Key),
            (column!("key_name"), name, by == By::Key),
            (column!("action"), action, by == By::Action),
            (column!("topic"), topic, by == By::Topic),
            (column!("outcome"), outcome, by == By::Outcome),
            (column!("class"), self.class.as_deref(), by == By::Class),
        ] {
            if let Some(value) = value {
                select.push(if is_indexed { indexed } else { plain }).bind(value.to_owned());
            }
        }
        if let (By::ActionOutcome, Some(action), Some(outcome)) = (by, action, outcome) {
            select.push(" AND (action || ' ' || outcome) = ").bind(format!("{action} {outcome}"));
        }
        if let Part::NameAlone(key) = part {
            select.push(" AND key_id <> ").bind(key.to_owned());
        }
    }
}

#[cfg(test)]
mod tests;
