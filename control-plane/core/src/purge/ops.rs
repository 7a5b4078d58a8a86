//! Calls that change something everywhere.

pub mod blocks;
pub mod bulk;
pub mod hooks;
pub mod purge;
pub mod receipts;
pub(crate) mod urls;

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
use crate::{
    auth::Caller, fleet::Nodes, ops::parse, records::Records, refusal::Refusal,
    walrus_sites::WalrusSites,
};

pub async fn block(
    records: &Records,
    nodes: &Nodes,
    walrus_sites: &WalrusSites,
    caller: &Caller,
    mut request: admin::BlockRequest,
) -> Result<admin::BlockResponse, Refusal> {
    urls::walrus_site::resolve_all(records, walrus_sites, caller, &mut request.ids).await?;
    urls::resolve_all(records, nodes, caller, &mut request.ids).await?;
    let ids = parse::blocked(&request.ids)?;
    let reason: Arc<str> = parse::text("reason", request.reason)?.into();
    let token = parse::token(request.idempotency_token)?;
    let ids = ids.into_iter().map(|id| (id, Arc::clone(&reason))).collect();
    let change = append(records, Action::block(ids), caller, token).await?;
    Ok(admin::BlockResponse { change: Some(change) })
}

pub async fn unblock(
    records: &Records,
    nodes: &Nodes,
    walrus_sites: &WalrusSites,
    caller: &Caller,
    mut request: admin::UnblockRequest,
) -> Result<admin::UnblockResponse, Refusal> {
    urls::walrus_site::resolve_all(records, walrus_sites, caller, &mut request.ids).await?;
    urls::resolve_all(records, nodes, caller, &mut request.ids).await?;
    let ids = parse::blocked(&request.ids)?;
    let token = parse::token(request.idempotency_token)?;
    let change = append(records, Action::Unblock(ids), caller, token).await?;
    Ok(admin::UnblockResponse { change: Some(change) })
}

pub async fn pin(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    mut request: admin::PinRequest,
) -> Result<admin::PinResponse, Refusal> {
    urls::resolve_all(records, nodes, caller, &mut request.ids).await?;
    let ids = parse::pinned(&request.ids)?;
    let note = parse::text("note", request.note)?;
    let token = parse::token(request.idempotency_token)?;
    let change = append(records, Action::Pin { ids, note }, caller, token).await?;
    Ok(admin::PinResponse { change: Some(change) })
}

pub async fn unpin(
    records: &Records,
    nodes: &Nodes,
    caller: &Caller,
    mut request: admin::UnpinRequest,
) -> Result<admin::UnpinResponse, Refusal> {
    urls::resolve_all(records, nodes, caller, &mut request.ids).await?;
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
    let (audit_action, by) = (action.audit_action(), caller.author());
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
