//! Operations that start and manage sessions, and what they share.

pub mod browser;
pub mod exchange;
pub mod holder_keys;
pub mod logins;
pub mod people;
pub mod sessions;
pub mod trust_rules;

use serde_json::{Value, json};
use tokio::time::Instant;
use wcdn_proto::{Span, pb::admin::v1 as admin};
use wcdn_store::{
    audit::{
        author::Author,
        model::{AuditAction, AuditCategory, AuditDraft, AuditOutcome},
    },
    keys::{api_key::ApiKey, model::Key},
    now_ms,
    sign_in::{
        conditions::RoleConditions,
        sessions::{MAX_SESSIONS_PER_KEY, NewSession, Proof, SessionKind, SessionRefused},
    },
};

use crate::{
    auth::{AccessControl, Caller},
    records::Records,
    refusal::Refusal,
};

/// A session to start.
struct SessionPlan<'a> {
    key: &'a Key,
    kind: SessionKind,
    expires_at_ms: u64,
    proof: Proof,
    conditions: Option<RoleConditions>,
    /// A JSON object with further facts for the audit entry.
    detail: Value,
}

/// Starts a session. Returns its token and its description.
async fn start_session(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    plan: SessionPlan<'_>,
) -> Result<(String, admin::Session), Refusal> {
    let SessionPlan { key, kind, expires_at_ms, proof, conditions, detail } = plan;
    let token = ApiKey::generate_session_token();
    let hash = access.keyring.hashes(token.expose()).hash;
    let new = NewSession { key, hash, kind, expires_at_ms, proof, conditions, detail };
    let session = records.store.add_session(&new, &client_of(caller)).await?;
    let session = session.map_err(|refused| match refused {
        SessionRefused::Replayed => {
            Refusal::sign_in_rejected("replayed", "the token was already used; request a new one")
        }
        SessionRefused::Offboarded => offboarded(),
        SessionRefused::ApproverEnded => Refusal::LoginDenied,
        SessionRefused::TooMany => Refusal::LimitReached {
            what: "sessions of one role or trust rule",
            most: MAX_SESSIONS_PER_KEY,
        },
    })?;
    // Otherwise others who send invalid keys from the same address could lock the new session out.
    access.keyring.recognise([hash]);
    Ok((token.expose().to_owned(), session))
}

/// Records a failed attempt to start a session. `detail` is a JSON object with what is known about the client.
fn audit_refusal(records: &Records, caller: &Caller, refusal: &Refusal, mut detail: Value) {
    let (outcome, cause) = match refusal {
        Refusal::SignInRejected { cause, .. } => (AuditOutcome::Refused, *cause),
        Refusal::ProviderUnavailable { .. } | Refusal::StoreFailed => (AuditOutcome::Failed, ""),
        _ => (AuditOutcome::Refused, ""),
    };
    if let Refusal::ProviderUnavailable { problem } = refusal {
        tracing::warn!(problem, "a sign-in failed because of its OpenID Connect provider");
    }
    detail["problem"] = json!(refusal.message());
    // Entries with the same target are merged, so each cause and each verified identity has its own.
    let identity = detail["person"].as_str().or(detail["job"]["sub"].as_str());
    let parts = [refusal.reason(), cause, identity.unwrap_or_default()];
    let target = Vec::from_iter(parts.into_iter().filter(|part| !part.is_empty())).join(" ");
    let action = AuditAction::SESSION_CREATE;
    let draft =
        AuditDraft::new_successful(AuditCategory::Authentication, action, client_of(caller));
    records.audit.note_often(AuditDraft { outcome, target, detail, ..draft }, Instant::now());
}

/// Returns the audit author of a caller who is not authenticated.
fn client_of(caller: &Caller) -> Author {
    Author { key_id: String::new(), ..caller.author() }
}

fn offboarded() -> Refusal {
    let problem =
        "you were offboarded, or another account with your name was; ask the operator for access";
    Refusal::NoRole { problem: problem.to_owned() }
}

fn expiry_after(lifetime: Span) -> u64 {
    now_ms().saturating_add(u64::try_from(lifetime.duration().as_millis()).unwrap_or(u64::MAX))
}
