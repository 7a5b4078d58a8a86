//! A person's sign-in in a browser: the authorization code flow with PKCE.
//!
//! A pending sign-in is not stored. The dashboard's tab keeps a secret, from which any replica derives the state, the nonce and the
//! code verifier. Nobody can fill the database with attempts, and a code works only in the tab that asked for it.

use aws_lc_rs::digest::{SHA256, digest};
use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD},
};
use http::{Request, header::AUTHORIZATION};
use serde::Deserialize;
use serde_json::{Value, json};
use url::{Url, form_urlencoded};
use wcdn_proto::pb::admin::v1 as admin;
use wcdn_store::{
    base32,
    sign_in::{conditions::RoleConditions, people::NameSource, sessions::SessionKind},
};

use super::{SessionPlan, audit_refusal, expiry_after, holder_keys, offboarded, start_session};
use crate::{
    auth::{AccessControl, Caller},
    records::Records,
    refusal::Refusal,
    sign_in::{
        SignIn,
        claims::Claims,
        provider::{Discovery, unavailable},
        token::{Expected, Verified},
    },
};

/// The dashboard page to which the provider returns the browser.
const REDIRECT_PATH: &str = "/sign-in";

/// The longest `sub` claim that OpenID Connect allows.
const MAX_SUBJECT_BYTES: usize = 255;

/// The values that tie a provider's response to one tab's secret.
struct Attempt {
    state: String,
    nonce: String,
    verifier: String,
}

/// A token endpoint's response, for success and for errors.
#[derive(Default, Deserialize)]
#[serde(default)]
struct TokenResponse {
    id_token: String,
    access_token: String,
    error: String,
}

pub fn options(
    sign_in: &SignIn,
    _: &Caller,
    _: admin::GetSignInOptionsRequest,
) -> Result<admin::GetSignInOptionsResponse, Refusal> {
    let issuer = Url::parse(&sign_in.config.issuer).ok();
    Ok(admin::GetSignInOptionsResponse {
        provider: issuer.as_ref().and_then(Url::host_str).unwrap_or_default().to_owned(),
        dashboard_url: sign_in.dashboard_page("/").unwrap_or_default(),
    })
}

pub async fn start(
    sign_in: &SignIn,
    access: &AccessControl,
    _: &Caller,
    _: admin::StartSignInRequest,
) -> Result<admin::StartSignInResponse, Refusal> {
    let redirect_uri = sign_in.dashboard_page(REDIRECT_PATH)?;
    let config = &sign_in.config;
    let provider = sign_in.providers.get(&config.issuer).await?;
    let url = Url::parse(&provider.discovery.authorization_endpoint).ok();
    let url = url.filter(|url| matches!(url.scheme(), "https" | "http"));
    let mut url =
        url.ok_or_else(|| unavailable(&config.issuer, "has no authorization endpoint"))?;
    let secret = base32::encode(&rand::random::<[u8; 32]>());
    let Attempt { state, nonce, verifier } = Attempt::of(access, &secret);
    url.query_pairs_mut()
        .append_pair("response_type", "code")
        .append_pair("client_id", &config.client_id)
        .append_pair("redirect_uri", &redirect_uri)
        .append_pair("scope", &config.request_scopes.join(" "))
        .append_pair("state", &state)
        .append_pair("nonce", &nonce)
        .append_pair(
            "code_challenge",
            &URL_SAFE_NO_PAD.encode(digest(&SHA256, verifier.as_bytes())),
        )
        .append_pair("code_challenge_method", "S256");
    Ok(admin::StartSignInResponse { url: url.into(), secret })
}

pub async fn finish(
    records: &Records,
    sign_in: &SignIn,
    access: &AccessControl,
    caller: &Caller,
    request: admin::FinishSignInRequest,
) -> Result<admin::FinishSignInResponse, Refusal> {
    let redirect_uri = sign_in.dashboard_page(REDIRECT_PATH)?;
    let mut detail = json!({});
    let result = async {
        let verified = Box::pin(identify(sign_in, access, &request, &redirect_uri)).await?;
        detail["person"] = json!(verified.claims.person_name(&sign_in.config));
        Box::pin(admit(records, sign_in, access, caller, verified, &request.role)).await
    };
    let result = result.await;
    result.inspect_err(|refusal| audit_refusal(records, caller, refusal, detail))
}

impl Attempt {
    fn of(access: &AccessControl, secret: &str) -> Self {
        let derive = |purpose: &str| {
            let hash = access.keyring.hashes(&format!("sign-in {purpose}\n{secret}")).hash;
            URL_SAFE_NO_PAD.encode(hash.as_bytes())
        };
        Self { state: derive("state"), nonce: derive("nonce"), verifier: derive("verifier") }
    }
}

/// Redeems the code, and returns the person's claims.
async fn identify(
    sign_in: &SignIn,
    access: &AccessControl,
    request: &admin::FinishSignInRequest,
    redirect_uri: &str,
) -> Result<Verified, Refusal> {
    let SignIn { config, providers, .. } = sign_in;
    let attempt = Attempt::of(access, &request.secret);
    if request.secret.is_empty() || request.state != attempt.state {
        let problem = "the sign-in was not started in this browser tab; start it again";
        return Err(Refusal::sign_in_rejected("state", problem));
    }
    let provider = providers.get(&config.issuer).await?;
    let discovery = &provider.discovery;
    let tokens = redeem(sign_in, discovery, &request.code, &attempt, redirect_uri).await?;
    let expected = Expected { issuer: &config.issuer, audience: &config.client_id };
    let mut verified = providers.verify(&tokens.id_token, expected).await?;
    let claims = &mut verified.claims;
    if claims.text("nonce") != Some(attempt.nonce) {
        return Err(Refusal::sign_in_rejected("nonce", "the token belongs to another sign-in"));
    }
    if claims.text("azp").is_some_and(|client| client != config.client_id) {
        return Err(Refusal::sign_in_rejected(
            "audience",
            "the token was issued to another client",
        ));
    }
    // A provider may send groups and names only there.
    if !discovery.userinfo_endpoint.is_empty() {
        let bearer = format!("Bearer {}", tokens.access_token);
        let request = Request::get(&discovery.userinfo_endpoint).header(AUTHORIZATION, bearer);
        let user_info: Claims = providers.get_json(request).await?;
        if user_info.text("sub") != claims.text("sub") {
            let problem = "the provider's UserInfo describes another person than its token";
            return Err(Refusal::sign_in_rejected("claims", problem));
        }
        claims.fill_from(user_info);
    }
    Ok(verified)
}

async fn redeem(
    sign_in: &SignIn,
    discovery: &Discovery,
    code: &str,
    attempt: &Attempt,
    redirect_uri: &str,
) -> Result<TokenResponse, Refusal> {
    let url = &discovery.token_endpoint;
    let client_id = sign_in.config.client_id.as_str();
    let mut request =
        Request::post(url).header("content-type", "application/x-www-form-urlencoded");
    let mut form = vec![
        ("grant_type", "authorization_code"),
        ("code", code),
        ("code_verifier", &attempt.verifier),
        ("redirect_uri", redirect_uri),
        ("client_id", client_id),
    ];
    let methods = &discovery.token_endpoint_auth_methods_supported;
    let accepts_basic = methods.is_empty() || methods.iter().any(|it| it == "client_secret_basic");
    match &sign_in.client_secret {
        Some(secret) if accepts_basic => {
            let encode =
                |text: &str| String::from_iter(form_urlencoded::byte_serialize(text.as_bytes()));
            let pair = format!("{}:{}", encode(client_id), encode(secret.expose()));
            request = request.header(AUTHORIZATION, format!("Basic {}", STANDARD.encode(pair)));
        }
        Some(secret) => form.push(("client_secret", secret.expose())),
        None => {}
    }
    let form = form_urlencoded::Serializer::new(String::new()).extend_pairs(form).finish();
    let (status, body) = sign_in.providers.send(request, form.into()).await?;
    let response: TokenResponse = serde_json::from_slice(&body).unwrap_or_default();
    match response.error.as_str() {
        "" if status.is_success() && !response.id_token.is_empty() => Ok(response),
        "" => Err(unavailable(url, format!("returned {status} without an ID token"))),
        "invalid_grant" => {
            let problem = "the provider's code has expired or was already used; sign in again";
            Err(Refusal::sign_in_rejected("code", problem))
        }
        error => {
            let error: String = error.chars().take(80).collect();
            let advice = "check sso.client_id and sso.client_secret_file";
            Err(unavailable(url, format!("returned the error {error:?}; {advice}")))
        }
    }
}

/// Starts a session in the chosen role, or lists the roles if the person has yet to choose.
async fn admit(
    records: &Records,
    sign_in: &SignIn,
    access: &AccessControl,
    caller: &Caller,
    Verified { claims, proof }: Verified,
    chosen: &str,
) -> Result<admin::FinishSignInResponse, Refusal> {
    let config = &sign_in.config;
    let matching = claims.roles(config);
    let roles = matching.iter().map(|role| role.name.clone()).collect();
    let role = match (matching.iter().find(|role| role.name == chosen), matching.as_slice()) {
        (_, []) => return Err(Refusal::NoRole { problem: claims.no_role_problem(config) }),
        (Some(role), _) => *role,
        (None, [only]) if chosen.is_empty() => *only,
        (None, _) => return Ok(admin::FinishSignInResponse { roles, ..Default::default() }),
    };
    let is_storable = |it: &&str| (1..=MAX_SUBJECT_BYTES).contains(&it.len()) && !it.contains('\0');
    let subject = claims.get("sub").and_then(Value::as_str).filter(is_storable);
    let subject = subject
        .ok_or_else(|| Refusal::sign_in_rejected("claims", "the token has no valid sub claim"))?;
    let settings = holder_keys::role_settings(records, role).await?;
    let name = claims.person_name(config).unwrap_or_else(|| "unnamed".to_owned());
    let source = match claims.text(&config.name_claim) {
        Some(configured) if configured == name => NameSource::Configured,
        _ => NameSource::Fallback,
    };
    let person = records.store.save_person(&config.issuer, subject, &name, source).await?;
    if person.offboarded_at_ms > 0 {
        return Err(offboarded());
    }
    let key = holder_keys::of_person(records, access, &person, role, settings).await?;
    let plan = SessionPlan {
        key: &key,
        kind: SessionKind::Dashboard,
        expires_at_ms: expiry_after(config.session_lifetime),
        proof,
        conditions: Some(RoleConditions::new(config, role)),
        detail: json!({"person": person.id, "name": person.name, "role": role.name}),
    };
    let (token, session) = start_session(records, access, caller, plan).await?;
    Ok(admin::FinishSignInResponse { token, session: Some(session), roles })
}
