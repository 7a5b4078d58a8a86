//! REST handlers that lead to a session.

use axum::{Json, body::Body};
use http::StatusCode;
use wcdn_core::auth::Operation;
use wcdn_json::sign_in::{
    FinishedSignIn, LoginApproval, LoginPoll, NewSession, PendingLogin, SignInCallback,
    SignInOptions, StartedLogin, StartedSignIn, TokenExchange,
};
use wcdn_proto::pb::admin::v1 as admin;

use crate::server::{error::Problem, id::Id, read, request::ApiCall};

/// Get the ways to sign in
///
/// Requires no API key.
#[utoipa::path(get, path = "/sign-in/options", tag = "sign-in", operation_id = "getSignInOptions",
    security(()), responses((status = 200, body = SignInOptions)))]
pub(crate) async fn options(call: ApiCall) -> Result<Json<SignInOptions>, Problem> {
    let caller = call.admit(Operation::GetSignInOptions).await?;
    Ok(Json(call.services.run(&caller, admin::GetSignInOptionsRequest {}).await?.into()))
}

/// Start a sign-in in a browser
///
/// Requires no API key. The provider returns the browser to the dashboard's `/sign-in` page.
#[utoipa::path(post, path = "/sign-in/start", tag = "sign-in", operation_id = "startSignIn",
    security(()), responses((status = 200, body = StartedSignIn)))]
pub(crate) async fn start(call: ApiCall) -> Result<Json<StartedSignIn>, Problem> {
    let caller = call.admit(Operation::StartSignIn).await?;
    let admin::StartSignInResponse { url, secret } =
        call.services.run(&caller, admin::StartSignInRequest {}).await?;
    Ok(Json(StartedSignIn { url, secret }))
}

/// Finish a sign-in in a browser
///
/// Requires no API key. Redeems the provider's code for a session.
#[utoipa::path(post, path = "/sign-in/finish", tag = "sign-in", operation_id = "finishSignIn",
    security(()), request_body = SignInCallback, responses((status = 200, body = FinishedSignIn)))]
pub(crate) async fn finish(call: ApiCall, body: Body) -> Result<Json<FinishedSignIn>, Problem> {
    let caller = call.admit(Operation::FinishSignIn).await?;
    let body: SignInCallback = read::json(&call.head, body, read::BODY).await?;
    Ok(Json(call.services.run(&caller, admin::FinishSignInRequest::from(body)).await?.into()))
}

/// Exchange a CI job's token for a session
///
/// Requires no API key. The token must match the trust rule, and is accepted once.
#[utoipa::path(post, path = "/sign-in/token", tag = "sign-in", operation_id = "exchangeToken",
    security(()), request_body = TokenExchange, responses((status = 200, body = NewSession)))]
pub(crate) async fn exchange(call: ApiCall, body: Body) -> Result<Json<NewSession>, Problem> {
    let caller = call.admit(Operation::ExchangeToken).await?;
    let TokenExchange { trust_rule, token } = read::json(&call.head, body, read::BODY).await?;
    let request = admin::ExchangeTokenRequest { trust_rule, token };
    let response = call.services.run(&caller, request).await?;
    Ok(Json(NewSession::new(response.token, response.session)))
}

/// Start a login without a browser
///
/// Requires no API key. Show the user code and the URL to the person, then poll until they have approved it.
#[utoipa::path(post, path = "/sign-in/device", tag = "sign-in", operation_id = "startLogin",
    security(()), responses((status = 200, body = StartedLogin)))]
pub(crate) async fn start_login(call: ApiCall) -> Result<Json<StartedLogin>, Problem> {
    let caller = call.admit(Operation::StartLogin).await?;
    Ok(Json(call.services.run(&caller, admin::StartLoginRequest {}).await?.into()))
}

/// Poll a login
///
/// Requires no API key. Returns the session once, after the login is approved.
#[utoipa::path(post, path = "/sign-in/device/poll", tag = "sign-in", operation_id = "pollLogin",
    security(()), request_body = LoginPoll, responses((status = 200, body = NewSession)))]
pub(crate) async fn poll_login(call: ApiCall, body: Body) -> Result<Json<NewSession>, Problem> {
    let caller = call.admit(Operation::PollLogin).await?;
    let LoginPoll { device_code } = read::json(&call.head, body, read::BODY).await?;
    let response = call.services.run(&caller, admin::PollLoginRequest { device_code }).await?;
    Ok(Json(NewSession::new(response.token, response.session)))
}

/// Get a pending login
///
/// Requires a person's session.
#[utoipa::path(get, path = "/logins/{id}", tag = "sign-in", operation_id = "getLogin",
    params(("id" = String, Path, description = "The user code that the program shows.")),
    responses((status = 200, body = PendingLogin)))]
pub(crate) async fn get_login(call: ApiCall, code: Id) -> Result<Json<PendingLogin>, Problem> {
    let caller = call.admit(Operation::GetLogin).await?;
    let request = admin::GetLoginRequest { user_code: code.read()? };
    Ok(Json(call.services.run(&caller, request).await?.into()))
}

/// Approve or deny a pending login
///
/// Requires a person's session. The new session gets its role and its expiry.
#[utoipa::path(post, path = "/logins/{id}/approval", tag = "sign-in", operation_id = "approveLogin",
    params(("id" = String, Path, description = "The user code that the program shows.")),
    request_body = LoginApproval, responses((status = 204)))]
pub(crate) async fn approve_login(
    call: ApiCall,
    code: Id,
    body: Body,
) -> Result<StatusCode, Problem> {
    let caller = call.admit(Operation::ApproveLogin).await?;
    let user_code = code.read()?;
    let LoginApproval { approve } = read::json(&call.head, body, read::BODY).await?;
    call.services.run(&caller, admin::ApproveLoginRequest { user_code, approve }).await?;
    Ok(StatusCode::NO_CONTENT)
}
