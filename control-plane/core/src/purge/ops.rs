//! Calls that change something everywhere.

pub mod blocks;
pub mod bulk;
pub(crate) mod former_patches;
pub mod hooks;
pub mod purge;
pub mod receipts;
pub mod urls;

use std::sync::Arc;

use tokio::time::Instant;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft, AuditOutcome},
    },
    log::{model, model::Action},
};

pub use self::purge::{purge, selector_from_fields};
use self::urls::UrlContext;
use super::block_matching::BlockMatcher;
use crate::{auth::Caller, ops::parse, records::Records, refusal::Refusal};

const MAX_LISTED_OWNERS: usize = 100;

pub async fn block(
    records: &Records,
    urls: &UrlContext,
    matcher: &BlockMatcher,
    caller: &Caller,
    mut request: admin::BlockRequest,
) -> Result<admin::BlockResponse, Refusal> {
    let url_owners = urls.replace_all(caller, &mut request.ids).await?.owners;
    let ids = parse::blocked(&request.ids)?;
    let reason: Arc<str> = parse::text("reason", request.reason)?.into();
    let token = parse::token(request.idempotency_token)?;
    let blocks = ids.iter().map(|id| (id.clone(), Arc::clone(&reason))).collect();
    let change = append(records, Action::block(blocks), caller, token).await?;
    Box::pin(matcher.match_now(&ids, &reason)).await;
    // The block is committed, so a failed lookup must not fail the call.
    let owners = records.store.in_time(records.store.owners_of_content(&ids)).await;
    let owners = owners
        .inspect_err(|error| tracing::warn!(%error, "cannot list the owners of blocked content"));
    let others = owners
        .into_iter()
        .flatten()
        .filter(|owner| !owner.is_empty() && !url_owners.contains(owner));
    Ok(admin::BlockResponse {
        change: Some(change),
        other_owners: others.take(MAX_LISTED_OWNERS).collect(),
    })
}

pub async fn unblock(
    records: &Records,
    urls: &UrlContext,
    caller: &Caller,
    mut request: admin::UnblockRequest,
) -> Result<admin::UnblockResponse, Refusal> {
    urls.replace_all(caller, &mut request.ids).await?;
    let ids = parse::blocked(&request.ids)?;
    let token = parse::token(request.idempotency_token)?;
    let change = append(records, Action::Unblock(ids), caller, token).await?;
    Ok(admin::UnblockResponse { change: Some(change) })
}

pub async fn pin(
    records: &Records,
    urls: &UrlContext,
    caller: &Caller,
    mut request: admin::PinRequest,
) -> Result<admin::PinResponse, Refusal> {
    urls.replace_all(caller, &mut request.ids).await?;
    let ids = parse::pinned(&request.ids)?;
    let note = parse::text("note", request.note)?;
    let token = parse::token(request.idempotency_token)?;
    let change = append(records, Action::Pin { ids, note }, caller, token).await?;
    Ok(admin::PinResponse { change: Some(change) })
}

pub async fn unpin(
    records: &Records,
    urls: &UrlContext,
    caller: &Caller,
    mut request: admin::UnpinRequest,
) -> Result<admin::UnpinResponse, Refusal> {
    urls.replace_all(caller, &mut request.ids).await?;
    let ids = parse::pinned(&request.ids)?;
    let token = parse::token(request.idempotency_token)?;
    let change = append(records, Action::Unpin(ids), caller, token).await?;
    Ok(admin::UnpinResponse { change: Some(change) })
}

pub async fn barrier(
    records: &Records,
    caller: &Caller,
    _: admin::BarrierRequest,
) -> Result<admin::BarrierResponse, Refusal> {
    let change = append(records, Action::Barrier, caller, None).await?;
    Ok(admin::BarrierResponse { change: Some(change) })
}

/// Returns once it is on the disk.
pub async fn append(
    records: &Records,
    action: Action,
    caller: &Caller,
    token: Option<String>,
) -> Result<admin::Change, Refusal> {
    append_as(records, action, caller.author(), token).await
}

pub(crate) async fn append_as(
    records: &Records,
    action: Action,
    by: Author,
    token: Option<String>,
) -> Result<admin::Change, Refusal> {
    let audit_action = action.audit_action();
    let request = model::Request { action, by: by.clone(), token };
    match records.log.append(request).await.map_err(Refusal::from) {
        Ok(recorded) => Ok(recorded.to_wire()),
        Err(refusal) => {
            if let Some(action) = audit_action {
                note_refused(records, action, by, &refusal);
            }
            Err(refusal)
        }
    }
}

/// What was not done is remembered, too.
pub(crate) fn note_refused(records: &Records, action: AuditAction, by: Author, refusal: &Refusal) {
    let target = refusal.reason().to_owned();
    let outcome = if matches!(refusal, Refusal::StoreFailed) {
        AuditOutcome::Failed
    } else {
        AuditOutcome::Refused
    };
    let draft = AuditDraft::new_successful(AuditCategory::Operation, action, by);
    records.audit.note_often(AuditDraft { outcome, target, ..draft }, Instant::now());
}
