//! REST handlers for sessions, people and trust rules.

use axum::{Json, body::Body};
use http::StatusCode;
use wcdn_core::auth::Operation;
use wcdn_json::{
    Page,
    keys::offboarding::KeyImpact,
    sign_in::Session,
    team::{NewTrustRule, Offboarding, Person, TrustRule},
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, read::Cursor, request::ApiCall};

/// List sessions
///
/// Returns all valid sessions to a caller who may list API keys, and otherwise the caller's own.
#[utoipa::path(get, path = "/sessions", tag = "team", operation_id = "listSessions", params(Cursor),
    responses((status = 200, body = Page<Session>)))]
pub(crate) async fn list_sessions(call: ApiCall) -> Result<Json<Page<Session>>, Problem> {
    let (caller, Cursor { cursor, limit }) = call.admit_asking(Operation::ListSessions).await?;
    let request = admin::ListSessionsRequest { page_size: limit.0, page_token: cursor };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.sessions, list.next_page_token)))
}

/// Revoke a session
///
/// Also ends the CLI logins that the session approved. People can revoke their own sessions. A caller who may list API
/// keys can revoke any.
#[utoipa::path(delete, path = "/sessions/{id}", tag = "team", operation_id = "revokeSession",
    params(("id" = String, Path, description = "Session ID, or `current` for the session of this request.")),
    responses((status = 204)))]
pub(crate) async fn revoke_session(call: ApiCall, session: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::RevokeSession).await?;
    call.services.run(&caller, admin::RevokeSessionRequest { session: session.read()? }).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the people who have signed in
#[utoipa::path(get, path = "/people", tag = "team", operation_id = "listPeople", params(Cursor),
    responses((status = 200, body = Page<Person>)))]
pub(crate) async fn list_people(call: ApiCall) -> Result<Json<Page<Person>>, Problem> {
    let (caller, Cursor { cursor, limit }) = call.admit_asking(Operation::ListPeople).await?;
    let request = admin::ListPeopleRequest { page_size: limit.0, page_token: cursor };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.people, list.next_page_token)))
}

/// Get the impact of offboarding a person
///
/// Lists what stops, and the access that outlives them, across all their roles. Also accepts an offboarded person.
#[utoipa::path(get, path = "/people/{id}/impact", tag = "team", operation_id = "getPersonImpact",
    params(("id" = String, Path, description = "ID or name of the person.")),
    responses((status = 200, body = KeyImpact)))]
pub(crate) async fn person_impact(call: ApiCall, person: Id) -> Result<Json<KeyImpact>, Problem> {
    let caller = call.admit(Operation::GetPersonImpact).await?;
    let request = admin::GetPersonImpactRequest { person: person.read()? };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(response.impact.unwrap_or_default().into()))
}

/// Offboard a person
///
/// Ends their access in all roles, and rejects their further sign-ins. `GET /people/{id}/impact` lists what stays valid.
#[utoipa::path(post, path = "/people/{id}/offboard", tag = "team", operation_id = "offboardPerson",
    params(("id" = String, Path, description = "ID or name of the person.")),
    request_body(content = Option<Offboarding>), responses((status = 200, body = Person)))]
pub(crate) async fn offboard(
    call: ApiCall,
    person: Id,
    body: Body,
) -> Result<Json<Person>, Problem> {
    let caller = call.admit(Operation::OffboardPerson).await?;
    let person = person.read()?;
    let Offboarding { reason } = read::json_or_nothing(&call.head, body).await?;
    let response =
        call.services.run(&caller, admin::OffboardPersonRequest { person, reason }).await?;
    Ok(Json(response.person.unwrap_or_default().into()))
}

/// Let an offboarded person sign in again
///
/// Their sessions, webhooks and memberships do not return.
#[utoipa::path(post, path = "/people/{id}/restore", tag = "team", operation_id = "restorePerson",
    params(("id" = String, Path, description = "ID or name of the person.")),
    responses((status = 200, body = Person)))]
pub(crate) async fn restore(call: ApiCall, person: Id) -> Result<Json<Person>, Problem> {
    let caller = call.admit(Operation::RestorePerson).await?;
    let request = admin::RestorePersonRequest { person: person.read()? };
    Ok(Json(call.services.run(&caller, request).await?.person.unwrap_or_default().into()))
}

/// List trust rules
#[utoipa::path(get, path = "/trust-rules", tag = "team", operation_id = "listTrustRules", params(Cursor),
    responses((status = 200, body = Page<TrustRule>)))]
pub(crate) async fn list_trust_rules(call: ApiCall) -> Result<Json<Page<TrustRule>>, Problem> {
    let (caller, Cursor { cursor, limit }) = call.admit_asking(Operation::ListTrustRules).await?;
    let request = admin::ListTrustRulesRequest { page_size: limit.0, page_token: cursor };
    let list = call.services.run(&caller, request).await?;
    Ok(Json(Page::new(list.rules, list.next_page_token)))
}

/// Create a trust rule
///
/// A CI job whose token matches the rule can exchange it for a session with `POST /sign-in/token`.
#[utoipa::path(post, path = "/trust-rules", tag = "team", operation_id = "createTrustRule",
    request_body = NewTrustRule, responses((status = 201, body = TrustRule)))]
pub(crate) async fn create_trust_rule(
    call: ApiCall,
    body: Body,
) -> Result<(StatusCode, Json<TrustRule>), Problem> {
    let caller = call.admit(Operation::CreateTrustRule).await?;
    let body: NewTrustRule = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, body.into_request()?).await?;
    Ok((StatusCode::CREATED, Json(response.rule.unwrap_or_default().into())))
}

/// Delete a trust rule
///
/// Also ends its sessions.
#[utoipa::path(delete, path = "/trust-rules/{id}", tag = "team", operation_id = "deleteTrustRule",
    params(("id" = String, Path, description = "Name of the trust rule.")),
    responses((status = 204)))]
pub(crate) async fn delete_trust_rule(call: ApiCall, rule: Id) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::DeleteTrustRule).await?;
    call.services.run(&caller, admin::DeleteTrustRuleRequest { rule: rule.read()? }).await?;
    Ok(StatusCode::NO_CONTENT)
}
