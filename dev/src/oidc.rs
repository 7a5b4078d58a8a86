//! A simulated issuer of OpenID Connect tokens, which signs whatever claims a test chooses.
//!
//! It has the endpoint from which a GitHub Actions job gets its token. It has no login page: its token endpoint returns the
//! authorization code as the ID token, so that a test can send one that no real provider would.

use std::{
    fmt, io,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use aws_lc_rs::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair as _},
};
use axum::{
    Json, Router,
    extract::State,
    http::{HeaderMap, StatusCode, Uri, header::AUTHORIZATION},
    routing::{get, post},
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio_util::task::AbortOnDropHandle;

const KEY_ID: &str = "only";

/// The lifetime of a token of GitHub Actions, in seconds.
const LIFETIME_S: i64 = 300;

/// An issuer on a free port. It stops when it is dropped.
#[derive(Debug)]
pub struct Issuer {
    signer: Arc<Signer>,
    _server: AbortOnDropHandle<io::Result<()>>,
}

struct Signer {
    url: String,
    key: EcdsaKeyPair,
    issued: AtomicU64,
}

impl Issuer {
    /// Starts an issuer with a new key.
    ///
    /// # Errors
    /// If no port is free.
    pub async fn start() -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let url = format!("http://{}", listener.local_addr()?);
        let key =
            EcdsaKeyPair::generate(&ECDSA_P256_SHA256_FIXED_SIGNING).map_err(io::Error::other)?;
        let signer = Arc::new(Signer { url, key, issued: AtomicU64::new(0) });
        let router = Router::new()
            .route("/.well-known/openid-configuration", get(discovery))
            .route("/keys", get(keys))
            .route("/token", post(redeem))
            .route("/job", get(job_token))
            .with_state(Arc::clone(&signer));
        #[expect(clippy::disallowed_methods, reason = "dropping the issuer aborts the task")]
        let server = tokio::spawn(async { axum::serve(listener, router).await });
        Ok(Self { signer, _server: AbortOnDropHandle::new(server) })
    }

    /// Returns the value of the `iss` claim.
    pub fn url(&self) -> &str {
        &self.signer.url
    }

    /// Signs a valid token with these claims, which replace the standard ones. A null claim is omitted.
    pub fn sign(&self, claims: &Value) -> String {
        self.signer.sign(claims)
    }

    /// Returns the environment variables with which a GitHub Actions job requests a token that has these claims.
    pub fn job_environment(&self, claims: &Value) -> [(&'static str, String); 2] {
        [
            ("ACTIONS_ID_TOKEN_REQUEST_URL", format!("{}/job?api-version=2.0", self.url())),
            ("ACTIONS_ID_TOKEN_REQUEST_TOKEN", URL_SAFE_NO_PAD.encode(claims.to_string())),
        ]
    }
}

impl Signer {
    fn sign(&self, claims: &Value) -> String {
        let now = jiff::Timestamp::now().as_second();
        let id = self.issued.fetch_add(1, Ordering::Relaxed).to_string();
        let standard = json!({"iss": self.url, "iat": now, "exp": now + LIFETIME_S, "jti": id});
        let mut all = standard.as_object().cloned().unwrap_or_default();
        all.extend(claims.as_object().cloned().unwrap_or_default());
        all.retain(|_, value| !value.is_null());
        let header = json!({"alg": "ES256", "typ": "JWT", "kid": KEY_ID});
        let parts =
            [header, Value::Object(all)].map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        let signed = parts.join(".");
        let signature = self.key.sign(&SystemRandom::new(), signed.as_bytes());
        format!("{signed}.{}", URL_SAFE_NO_PAD.encode(signature.expect("the key is valid")))
    }
}

impl fmt::Debug for Signer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url)
    }
}

async fn discovery(State(signer): State<Arc<Signer>>) -> Json<Value> {
    let url = &signer.url;
    Json(json!({
        "issuer": url,
        "jwks_uri": format!("{url}/keys"),
        "authorization_endpoint": format!("{url}/authorize"),
        "token_endpoint": format!("{url}/token"),
    }))
}

async fn keys(State(signer): State<Arc<Signer>>) -> Json<Value> {
    // An uncompressed point is one byte, followed by both coordinates.
    let (x, y) = signer.key.public_key().as_ref()[1..].split_at(32);
    let [x, y] = [x, y].map(|coordinate| URL_SAFE_NO_PAD.encode(coordinate));
    Json(
        json!({"keys": [{"kty": "EC", "crv": "P-256", "use": "sig", "kid": KEY_ID, "x": x, "y": y}]}),
    )
}

async fn redeem(form: String) -> Json<Value> {
    Json(json!({"id_token": parameter(&form, "code"), "token_type": "Bearer"}))
}

async fn job_token(
    State(signer): State<Arc<Signer>>,
    uri: Uri,
    headers: HeaderMap,
) -> Result<Json<Value>, StatusCode> {
    let bearer = headers.get(AUTHORIZATION).and_then(|it| it.as_bytes().strip_prefix(b"Bearer "));
    let claims =
        bearer.and_then(|it| serde_json::from_slice(&URL_SAFE_NO_PAD.decode(it).ok()?).ok());
    let mut claims: Value = claims.filter(Value::is_object).ok_or(StatusCode::UNAUTHORIZED)?;
    claims["aud"] = json!(parameter(uri.query().unwrap_or_default(), "audience"));
    Ok(Json(json!({"value": signer.sign(&claims)})))
}

/// Finds a parameter in a query or a form.
pub fn parameter(query: &str, name: &str) -> Option<String> {
    let value = query.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
    Some(percent_decode_str(value).decode_utf8_lossy().into_owned())
}
