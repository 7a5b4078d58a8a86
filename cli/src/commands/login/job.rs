//! The login of a CI job, which exchanges its OpenID Connect token for a session.

use std::{path::Path, time::Duration};

use bytes::Bytes;
use http::{Request, StatusCode, header::AUTHORIZATION};
use http_body_util::{BodyExt as _, Full, Limited};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use tokio::time::timeout;
use wcdn_proto::{pb::admin::v1::ExchangeTokenRequest, with_causes};
use wcdn_walrus::{HttpClient, HttpOptions};

use super::{LOGIN_LABEL, env_var};
use crate::{
    client::{Admin, Client},
    config::ConfigError,
    failure::{Failure, JobTokenError},
    files::read_text,
};

const MAX_TOKEN_BYTES: usize = 64 << 10;
const GITHUB_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Deserialize)]
struct GitHubToken {
    value: String,
}

/// Reads the job's token from the first source that has one.
pub(super) async fn read_token(file: Option<&Path>, audience: &str) -> Result<String, Failure> {
    if let Some(path) = file {
        let unreadable = |cause| ConfigError::Unreadable { path: path.to_owned(), cause };
        return Ok(read_text(path, MAX_TOKEN_BYTES as u64).map_err(unreadable)?);
    }
    if let Some(token) = env_var("WCDN_OIDC_TOKEN") {
        return Ok(token);
    }
    let url = env_var("ACTIONS_ID_TOKEN_REQUEST_URL").ok_or(JobTokenError::Missing)?;
    let bearer = env_var("ACTIONS_ID_TOKEN_REQUEST_TOKEN").ok_or(JobTokenError::Missing)?;
    let token =
        timeout(GITHUB_TIMEOUT, Box::pin(request_github_token(&url, &bearer, audience))).await;
    let token = token.unwrap_or_else(|_| Err(format!("no response within {GITHUB_TIMEOUT:?}")));
    Ok(token.map_err(|problem| JobTokenError::Unavailable { problem })?)
}

/// Returns the token of a new session.
pub(super) async fn exchange(
    client: &mut Client,
    trust_rule: String,
    token: &str,
) -> Result<String, Failure> {
    let request = ExchangeTokenRequest { trust_rule, token: token.trim().to_owned() };
    let rpc = async |admin: &mut Admin, request| admin.sign_in.exchange_token(request).await;
    Ok(client.call(LOGIN_LABEL, request, rpc).await?.token)
}

async fn request_github_token(url: &str, bearer: &str, audience: &str) -> Result<String, String> {
    let separator = if url.contains('?') { '&' } else { '?' };
    let audience = utf8_percent_encode(audience, NON_ALPHANUMERIC);
    let request = Request::get(format!("{url}{separator}audience={audience}"))
        .header(AUTHORIZATION, format!("Bearer {bearer}"))
        .body(Full::new(Bytes::new()))
        .map_err(|_| "the ACTIONS_ID_TOKEN_REQUEST variables are invalid")?;
    let http = HttpClient::new(HttpOptions::default());
    let response = http.send(request).await.map_err(|error| with_causes(&error))?;
    if response.status() != StatusCode::OK {
        return Err(format!("it returned {}", response.status()));
    }
    let body = Limited::new(response.into_body(), MAX_TOKEN_BYTES).collect().await;
    let body = body.map_err(|_| "the response is incomplete")?.to_bytes();
    let token: GitHubToken =
        serde_json::from_slice(&body).map_err(|_| "the response has no token")?;
    Ok(token.value)
}
