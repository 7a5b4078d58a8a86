//! The origin pool: reading it and replacing it.

pub mod health;

use wcdn_proto::{
    Change, Position,
    pb::{
        admin::v1::{self as admin, refresh_origins_request::Source},
        edge::v1::OriginPool,
    },
};
use wcdn_store::{
    log::model::Action, origins::model::fault::with_causes, revision::RevisionPrecondition,
};
use wcdn_walrus::Operators;

use super::{
    Monitor,
    operators::{Difference, ListError},
    refresh::RefreshError,
};
use crate::{
    auth::Caller, log::ops, ops::parse, purge::ops::append, records::Records, refusal::Refusal,
};

pub fn get(
    health: &Monitor,
    _: &Caller,
    _: admin::GetOriginsRequest,
) -> Result<admin::GetOriginsResponse, Refusal> {
    let pool = health.pools.now();
    Ok(admin::GetOriginsResponse { pool: Some(pool) })
}

pub async fn set(
    records: &Records,
    health: &Monitor,
    caller: &Caller,
    request: admin::SetOriginsRequest,
) -> Result<admin::SetOriginsResponse, Refusal> {
    let revision = request.pool.as_ref().map_or(0, |pool| pool.revision);
    set_if(records, health, caller, request.pool, RevisionPrecondition::exact_revision(revision))
        .await
}

/// The same of one of these revisions, whatever the pool says itself.
#[wcdn_boxed::boxed]
pub async fn set_if(
    records: &Records,
    health: &Monitor,
    caller: &Caller,
    pool: Option<OriginPool>,
    replaces: RevisionPrecondition,
) -> Result<admin::SetOriginsResponse, Refusal> {
    let pool = parse::pool(pool)?;
    let action = Action::Origins { pool: pool.clone(), replaces };
    let change = append(records, action, caller, None).await?;
    // It is done, whether or not the store can be read now.
    let revision = revision_of(records, health, &change).await;
    let revision = revision.unwrap_or_else(|_| health.pools.now().revision);
    let pool = Some(OriginPool { revision, ..pool });
    Ok(admin::SetOriginsResponse { change: Some(change), pool })
}

/// The revision that a change of the pool has made: the log tells it.
async fn revision_of(
    records: &Records,
    health: &Monitor,
    change: &admin::Change,
) -> Result<u64, Refusal> {
    let first = Position::from(change.first);
    let before = Position { seq: first.seq.saturating_sub(1), ..first };
    for frame in ops::next_frames(records, before).await? {
        let events = frame.events()?;
        let mut revisions = events.iter().filter_map(|(position, event)| match event {
            Change::Origins { revision } if position == first => Some(*revision),
            _ => None,
        });
        if let Some(revision) = revisions.next() {
            return Ok(revision);
        }
    }
    Ok(health.pools.now().revision)
}

pub async fn refresh(
    health: &Monitor,
    caller: &Caller,
    request: admin::RefreshOriginsRequest,
) -> Result<admin::RefreshOriginsResponse, Refusal> {
    let (lists, pools) = (&health.lists, &health.pools);
    let operators = match request.source {
        Some(Source::Document(document)) => Operators::parse(&document).map_err(|error| {
            Refusal::invalid("document", format!("is invalid: {}", with_causes(&error)))
        })?,
        Some(Source::Url(url)) => lists.fetch(&url).await?,
        None => return Err(Refusal::invalid("source", "is missing; specify a document or a URL")),
    };
    let (mut difference, mut next) = (Difference::default(), OriginPool::default());
    let merge = |pool: &mut OriginPool| -> Result<bool, RefreshError> {
        difference = lists.merge(pool, &operators, request.force)?;
        let is_another = !difference.is_empty() && !request.dry_run;
        next = OriginPool { revision: pool.revision + u64::from(is_another), ..pool.clone() };
        Ok(is_another)
    };
    let change = pools.edit(&caller.author(), merge).await?;
    Ok(admin::RefreshOriginsResponse {
        change: change.map(|change| change.to_wire()),
        pool: Some(next),
        added: difference.added,
        removed: difference.removed,
        altered: difference.altered,
        skipped: u32::try_from(operators.skipped()).unwrap_or(u32::MAX),
    })
}

impl From<ListError> for Refusal {
    fn from(error: ListError) -> Self {
        Self::List { problem: with_causes(&error) }
    }
}

impl From<RefreshError> for Refusal {
    fn from(error: RefreshError) -> Self {
        match error {
            RefreshError::List(error) => error.into(),
            RefreshError::Log(error) => error.into(),
        }
    }
}
