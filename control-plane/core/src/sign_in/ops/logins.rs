//! The login of a program without a browser, after the device flow of RFC 8628. A person approves it in the dashboard.
//!
//! The control plane serves the flow itself, so it works with every provider and needs no second client.

use rand::seq::IndexedRandom as _;
use serde_json::json;
use wcdn_daemon::proxy::Customer;
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    base32, now_ms,
    sign_in::{
        logins::{Approval, NewLogin},
        sessions::{Proof, SessionFilter, SessionKind},
    },
};

use super::{SessionPlan, sessions, start_session};
use crate::{
    auth::{AccessControl, Caller},
    limits::Attempt,
    records::Records,
    refusal::Refusal,
    sign_in::SignIn,
};

/// The dashboard page on which a person types the user code. The code is never part of the URL, because a link could be phishing.
const APPROVAL_PATH: &str = "/device";

const LIFETIME_MS: u64 = 600_000;
const POLL_INTERVAL_MS: u32 = 2_000;

/// Consonants only, so that a code cannot form a word, or be confused with digits.
const CODE_ALPHABET: &[u8] = b"BCDFGHJKLMNPQRSTVWXZ";
const CODE_LENGTH: usize = 8;

/// Separates the tags of device codes from those of other tokens.
const TAG_PURPOSE: &str = "device code";

pub async fn start(
    records: &Records,
    sign_in: &SignIn,
    access: &AccessControl,
    caller: &Caller,
    _: admin::StartLoginRequest,
) -> Result<admin::StartLoginResponse, Refusal> {
    let url = sign_in.dashboard_page(APPROVAL_PATH)?;
    let device_code = access.new_tagged_token(TAG_PURPOSE);
    let letter = |_| CODE_ALPHABET.choose(&mut rand::rng()).copied().map(char::from);
    let login = NewLogin {
        id: login_id(access, &device_code),
        user_code: (0..CODE_LENGTH).filter_map(letter).collect(),
        address: caller.author().address,
        client: format!("{:?}", caller.address.map(Customer::from)),
        expires_at_ms: now_ms() + LIFETIME_MS,
    };
    if !records.store.add_login(&login).await? {
        return Err(Refusal::Full { what: "pending logins" });
    }
    let (first, second) = login.user_code.split_at(CODE_LENGTH / 2);
    Ok(admin::StartLoginResponse {
        device_code,
        user_code: format!("{first}-{second}"),
        url,
        expires_at_ms: login.expires_at_ms,
        interval_ms: POLL_INTERVAL_MS,
    })
}

pub async fn poll(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::PollLoginRequest,
) -> Result<admin::PollLoginResponse, Refusal> {
    if !access.has_valid_tag(TAG_PURPOSE, &request.device_code) {
        return Err(Refusal::NoLogin);
    }
    let id = login_id(access, &request.device_code);
    let store = &records.store;
    let approver = match store.in_time(store.login_approval(&id)).await?.ok_or(Refusal::NoLogin)? {
        Approval::Pending => return Ok(admin::PollLoginResponse::default()),
        Approval::Denied => return Err(Refusal::LoginDenied),
        Approval::Approved(session) => session,
    };
    let approver = store.in_time(store.session(SessionFilter::Id(&approver))).await?;
    let approver = approver.ok_or(Refusal::LoginDenied)?;
    let key = store.in_time(store.key(&approver.key_id)).await?.ok_or(Refusal::LoginDenied)?;
    let admin::Session { id: approved_by, person_id, role, expires_at_ms, .. } = approver.wire;
    let plan = SessionPlan {
        key: &key,
        kind: SessionKind::Cli,
        // Otherwise each login could approve the next, and the provider would never be asked again.
        expires_at_ms,
        detail: json!({"person": person_id, "role": role, "approvedBy": approved_by}),
        proof: Proof::Login { id, approved_by },
        conditions: None,
    };
    let (token, session) = start_session(records, access, caller, plan).await?;
    Ok(admin::PollLoginResponse { token, session: Some(session) })
}

pub async fn get(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::GetLoginRequest,
) -> Result<admin::GetLoginResponse, Refusal> {
    let guess = begin_guess(access, caller)?;
    let store = &records.store;
    let code = normalize_code(&request.user_code);
    let (address, expires_at_ms) =
        store.in_time(store.pending_login(&code)).await?.ok_or(Refusal::NoLogin)?;
    guess.refund();
    Ok(admin::GetLoginResponse { address, expires_at_ms })
}

pub async fn approve(
    records: &Records,
    access: &AccessControl,
    caller: &Caller,
    request: admin::ApproveLoginRequest,
) -> Result<admin::ApproveLoginResponse, Refusal> {
    let guess = begin_guess(access, caller)?;
    // Otherwise a token that was copied from a computer could start further sessions.
    let session = sessions::current(records, caller).await?;
    let session = session.filter(|it| it.wire.kind == SessionKind::Dashboard.as_str());
    let session = session.ok_or(Refusal::SessionRequired)?;
    let approved_by = request.approve.then_some(session.wire.id.as_str());
    let code = normalize_code(&request.user_code);
    if !records.store.answer_login(&code, approved_by, &caller.author()).await? {
        return Err(Refusal::NoLogin);
    }
    guess.refund();
    Ok(admin::ApproveLoginResponse {})
}

/// Checks that the caller is a person, and counts a failure against their address until it is refunded.
fn begin_guess<'a>(access: &'a AccessControl, caller: &Caller) -> Result<Attempt<'a>, Refusal> {
    caller.key.holder.person_id().ok_or(Refusal::SessionRequired)?;
    access.limiter.attempt(caller.address).map_err(|wait| Refusal::TooManyFailures { wait })
}

fn normalize_code(typed: &str) -> String {
    let letters = typed.chars().filter(char::is_ascii_alphanumeric).take(CODE_LENGTH + 1);
    letters.map(|letter| letter.to_ascii_uppercase()).collect()
}

fn login_id(access: &AccessControl, device_code: &str) -> String {
    base32::encode(access.keyring.hashes(&format!("login ID\n{device_code}")).hash.as_bytes())
}
