//! Operations that list and revoke sessions.

use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    StoreError,
    keys::model::KeyChange,
    log::model::Action,
    sign_in::sessions::{Session, SessionFilter, SessionId},
};

use crate::{
    auth::{Caller, Operation},
    ops::page::PageBuilder,
    purge::ops::append,
    records::Records,
    refusal::Refusal,
};

/// Stands for the caller's own session in a request.
const CURRENT: &str = "current";

pub async fn list(
    records: &Records,
    caller: &Caller,
    request: admin::ListSessionsRequest,
) -> Result<admin::ListSessionsResponse, Refusal> {
    let mut page = PageBuilder::new(request.page_size, &request.page_token)?;
    let person = match caller.key.holder.person_id() {
        _ if manages_all(caller) => None,
        Some(person) => Some(person),
        None => {
            let own = current(records, caller).await?.map(|session| session.wire);
            let sessions = own.into_iter().collect();
            return Ok(admin::ListSessionsResponse { sessions, ..Default::default() });
        }
    };
    let store = &records.store;
    while let Some(rows) = page.next_batch_size() {
        let after = &page.text_cursor()?;
        let batch =
            store.in_time(store.sessions(SessionFilter::Page { after, person }, rows)).await?;
        page.extend(batch.into_iter().map(|it| (it.wire.id.clone().into_bytes(), it.wire)));
    }
    let (sessions, next_page_token) = page.finish();
    Ok(admin::ListSessionsResponse { sessions, next_page_token })
}

pub async fn revoke(
    records: &Records,
    caller: &Caller,
    request: admin::RevokeSessionRequest,
) -> Result<admin::RevokeSessionResponse, Refusal> {
    let store = &records.store;
    let session = if request.session == CURRENT {
        current(records, caller).await?
    } else if request.session.parse::<SessionId>().is_ok() {
        let found = store.in_time(store.session(SessionFilter::Id(&request.session))).await?;
        let is_own = |it: &Session| caller.key.holder.person_id() == Some(&it.wire.person_id);
        found.filter(|session| manages_all(caller) || is_own(session))
    } else {
        None
    };
    let Session { key_id, wire } = session.ok_or(Refusal::NoSession)?;
    let id = key_id.parse().map_err(|_| StoreError::Damaged { what: "session" })?;
    // Every replica drops its cached keys when it sees a change of one in the log.
    let change = KeyChange::EndSessions { id, session: Some(wire.id) };
    append(records, Action::Key(change), caller, None).await?;
    Ok(admin::RevokeSessionResponse {})
}

/// Returns the session that authenticated the caller, or `None` if it sent an API key.
pub(super) async fn current(
    records: &Records,
    caller: &Caller,
) -> Result<Option<Session>, Refusal> {
    let Some(grant) = caller.grant.filter(|_| !caller.key.holder.has_secret()) else {
        return Ok(None);
    };
    let store = &records.store;
    Ok(store.in_time(store.session(SessionFilter::Token(&grant.hash))).await?)
}

fn manages_all(caller: &Caller) -> bool {
    caller.may(Operation::ListKeys).is_ok()
}
