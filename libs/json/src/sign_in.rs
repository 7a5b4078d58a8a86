//! JSON types for signing in. Those that hold a secret do not implement `Debug`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use wcdn_proto::pb::admin::v1 as admin;

use crate::{some, time};

/// A session of a person or a CI job, without its token.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct Session {
    #[schema(example = "ses_01jd8m5x2q9v7k3w4r6t8y0z")]
    pub id: String,
    /// `dashboard`, `cli` or `ci`. Later versions may add kinds.
    #[schema(example = "cli")]
    pub kind: String,
    /// Name under which the audit log records the session's requests.
    pub key_name: String,
    /// ID of the person. Null for a CI job.
    pub person_id: Option<String>,
    /// The person's role. Null for a CI job.
    pub role: Option<String>,
    /// Name of the CI job's trust rule. Null for a person.
    pub trust_rule: Option<String>,
    /// IP address from which the session was started.
    pub address: Option<String>,
    #[schema(format = DateTime)]
    pub created_at: Option<String>,
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
}

/// The ways to sign in, besides an API key.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct SignInOptions {
    /// Host name of the provider at which people sign in. Null if there is none.
    pub provider: Option<String>,
    /// URL of the dashboard, to which the provider returns the browser. Null if there is no provider.
    pub dashboard_url: Option<String>,
}

/// A sign-in that waits for the provider.
#[derive(Serialize, ToSchema)]
pub struct StartedSignIn {
    /// The provider's page to open.
    pub url: String,
    /// Secret that ties the sign-in to this browser tab. Keep it until the browser returns, and never put it in a URL.
    pub secret: String,
}

/// The provider's response to a sign-in.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignInCallback {
    /// The secret from the start of the sign-in.
    #[schema(example = "secret")]
    secret: String,
    /// The `code` parameter of the URL to which the provider returned the browser.
    #[schema(example = "code")]
    code: String,
    /// The `state` parameter of that URL.
    #[schema(example = "state")]
    state: String,
    /// Role to use. Optional if the person has only one.
    #[serde(default)]
    role: Option<String>,
}

/// The result of a sign-in.
#[derive(Serialize, ToSchema)]
pub struct FinishedSignIn {
    /// The session's token, to send like an API key. Null if the person must choose one of `roles`.
    pub token: Option<String>,
    pub session: Option<Session>,
    /// All roles of the person. To use one, start a new sign-in and name it.
    pub roles: Vec<String>,
}

/// A login that waits for a person's approval.
#[derive(Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct StartedLogin {
    /// Secret with which to poll.
    pub device_code: String,
    /// Code that the person types in the dashboard.
    #[schema(example = "BCDF-GHJK")]
    pub user_code: String,
    /// Dashboard page on which to type it.
    pub url: String,
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
    /// Time to wait between two polls, in milliseconds.
    pub interval_ms: u32,
}

/// The login to poll.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct LoginPoll {
    #[schema(example = "code")]
    pub device_code: String,
}

/// A new session. Both fields are null while a login is pending.
#[derive(Serialize, ToSchema)]
pub struct NewSession {
    /// The session's token, to send like an API key. It is only returned in this response.
    pub token: Option<String>,
    pub session: Option<Session>,
}

/// A login that a person is asked to approve.
#[derive(Debug, Serialize, ToSchema)]
#[serde(rename_all = "camelCase")]
pub struct PendingLogin {
    /// IP address from which the login was started.
    pub address: Option<String>,
    #[schema(format = DateTime)]
    pub expires_at: Option<String>,
}

/// A person's response to a login.
#[derive(Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct LoginApproval {
    /// True to approve the login, and false to deny it.
    #[schema(example = false)]
    pub approve: bool,
}

/// A CI job's token.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, rename_all = "camelCase")]
pub struct TokenExchange {
    /// Name of the trust rule that the token matches.
    #[schema(example = "example")]
    pub trust_rule: String,
    /// The job's OpenID Connect token.
    #[schema(example = "token")]
    pub token: String,
}

impl NewSession {
    pub fn new(token: String, session: Option<admin::Session>) -> Self {
        Self { token: some(token), session: session.map(Session::from) }
    }
}

impl From<admin::Session> for Session {
    fn from(session: admin::Session) -> Self {
        Self {
            id: session.id,
            kind: session.kind,
            key_name: session.key_name,
            person_id: some(session.person_id),
            role: some(session.role),
            trust_rule: some(session.trust_rule),
            address: some(session.address),
            created_at: time(session.created_at_ms),
            expires_at: time(session.expires_at_ms),
        }
    }
}

impl From<admin::GetSignInOptionsResponse> for SignInOptions {
    fn from(response: admin::GetSignInOptionsResponse) -> Self {
        Self { provider: some(response.provider), dashboard_url: some(response.dashboard_url) }
    }
}

impl From<SignInCallback> for admin::FinishSignInRequest {
    fn from(SignInCallback { secret, code, state, role }: SignInCallback) -> Self {
        Self { secret, code, state, role: role.unwrap_or_default() }
    }
}

impl From<admin::FinishSignInResponse> for FinishedSignIn {
    fn from(response: admin::FinishSignInResponse) -> Self {
        let admin::FinishSignInResponse { token, session, roles } = response;
        Self { token: some(token), session: session.map(Session::from), roles }
    }
}

impl From<admin::StartLoginResponse> for StartedLogin {
    fn from(response: admin::StartLoginResponse) -> Self {
        Self {
            device_code: response.device_code,
            user_code: response.user_code,
            url: response.url,
            expires_at: time(response.expires_at_ms),
            interval_ms: response.interval_ms,
        }
    }
}

impl From<admin::GetLoginResponse> for PendingLogin {
    fn from(response: admin::GetLoginResponse) -> Self {
        Self { address: some(response.address), expires_at: time(response.expires_at_ms) }
    }
}
