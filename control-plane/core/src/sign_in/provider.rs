//! Requests to OpenID Connect providers, and the cache of their endpoints and keys.

use std::{error::Error, sync::Arc, time::Duration};

use bytes::Bytes;
use http::{Request, StatusCode, request::Builder};
use http_body_util::{BodyExt as _, Full, Limited};
use moka::sync::Cache;
use serde::{Deserialize, de::DeserializeOwned};
use serde_json::Value;
use tokio::{
    sync::Semaphore,
    time::{Instant, timeout},
};
use wcdn_daemon::with_causes;
use wcdn_walrus::{HttpClient, HttpOptions, Outage};

use super::token::{self, Expected, SigningKeys, Verified};
use crate::refusal::Refusal;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_RESPONSE_BYTES: usize = 1 << 20;

/// Anybody can cause a request, so their number is limited.
const MAX_CONCURRENT_REQUESTS: usize = 16;

/// How long a key that a provider has withdrawn may still be accepted.
const CACHE_TTL: Duration = Duration::from_secs(600);
const MAX_CACHED_ISSUERS: u64 = 1_000;

/// Minimum time between two reloads that tokens with an unknown key cause.
const MIN_RELOAD_INTERVAL: Duration = Duration::from_secs(60);

/// A client for any number of issuers.
#[derive(Debug)]
pub(super) struct Providers {
    http: HttpClient,
    allow_private: bool,
    /// The permits for requests to each host, so that one that hangs delays no other.
    requests: Cache<String, Arc<Semaphore>>,
    cache: Cache<String, Arc<Provider>>,
}

/// The published data of one issuer.
#[derive(Debug)]
pub(super) struct Provider {
    pub(super) discovery: Discovery,
    keys: SigningKeys,
    loaded_at: Instant,
}

/// The fields of a discovery document that are used. An issuer for CI jobs has no endpoints for people.
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(super) struct Discovery {
    issuer: String,
    jwks_uri: String,
    pub(super) authorization_endpoint: String,
    pub(super) token_endpoint: String,
    pub(super) userinfo_endpoint: String,
    pub(super) token_endpoint_auth_methods_supported: Vec<String>,
}

#[derive(Deserialize)]
struct KeySet {
    keys: Vec<Value>,
}

impl Providers {
    pub(super) fn new(allow_private: bool, authorities: Option<&[u8]>) -> Self {
        let mut http = HttpClient::new(HttpOptions {
            connect_timeout: REQUEST_TIMEOUT,
            // A code can be redeemed only once, so its request must not meet a connection that is being closed.
            max_idle_per_host: 0,
            public_only: !allow_private,
            ..HttpOptions::default()
        });
        if let Some(pem) = authorities {
            http = http.with_authorities(pem);
        }
        Self {
            http,
            allow_private,
            requests: Cache::builder().time_to_idle(CACHE_TTL).build(),
            cache: Cache::builder()
                .max_capacity(MAX_CACHED_ISSUERS)
                .time_to_live(CACHE_TTL)
                .build(),
        }
    }

    /// Returns an issuer's endpoints and keys.
    pub(super) async fn get(&self, issuer: &str) -> Result<Arc<Provider>, Refusal> {
        match self.cache.get(issuer) {
            Some(provider) => Ok(provider),
            None => self.reload(issuer).await,
        }
    }

    /// Like [`Self::get`], but bypasses the cache.
    pub(super) async fn reload(&self, issuer: &str) -> Result<Arc<Provider>, Refusal> {
        let url = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let discovery: Discovery = self.get_json(Request::get(&url)).await?;
        if discovery.issuer != issuer {
            let found: String = discovery.issuer.chars().take(200).collect();
            return Err(unavailable(&url, format!("names the issuer {found:?}; use exactly that")));
        }
        let KeySet { keys } = self.get_json(Request::get(&discovery.jwks_uri)).await?;
        let keys = SigningKeys::from_jwks(keys);
        if keys.is_empty() {
            return Err(unavailable(&discovery.jwks_uri, "has no RS256 or ES256 key"));
        }
        let provider = Arc::new(Provider { discovery, keys, loaded_at: Instant::now() });
        self.cache.insert(issuer.to_owned(), Arc::clone(&provider));
        Ok(provider)
    }

    /// Verifies a token with the keys of the expected issuer. The token cannot choose the issuer or the keys.
    pub(super) async fn verify(
        &self,
        token: &str,
        expected: Expected<'_>,
    ) -> Result<Verified, Refusal> {
        let header = token::parse_header(token)?;
        let mut provider = self.get(expected.issuer).await?;
        if !provider.keys.can_verify(&header) && provider.loaded_at.elapsed() >= MIN_RELOAD_INTERVAL
        {
            provider = self.reload(expected.issuer).await?;
        }
        provider.keys.verify(token, &header, expected)
    }

    /// Sends a request without a body, and parses its successful response.
    pub(super) async fn get_json<T: DeserializeOwned>(
        &self,
        request: Builder,
    ) -> Result<T, Refusal> {
        let url = request.uri_ref().map(ToString::to_string).unwrap_or_default();
        match self.send(request, Bytes::new()).await? {
            (StatusCode::OK, body) => serde_json::from_slice(&body)
                .map_err(|_| unavailable(&url, "did not return the expected JSON document")),
            (status, _) => Err(unavailable(&url, format!("returned {status}"))),
        }
    }

    /// Sends a request, and returns the response with any status. Redirects are not followed.
    pub(super) async fn send(
        &self,
        request: Builder,
        body: Bytes,
    ) -> Result<(StatusCode, Bytes), Refusal> {
        let request = request.header("accept", "application/json").body(Full::new(body));
        let request = request.ok().filter(|request| request.uri().host().is_some());
        let request = request.ok_or_else(|| {
            unavailable("its discovery document", "lacks an endpoint, or has an invalid one")
        })?;
        let url = request.uri().to_string();
        if request.uri().scheme_str() != Some("https") && !self.allow_private {
            return Err(unavailable(&url, "must use https, unless sso.allow_private is true"));
        }
        let host = request.uri().authority().map(ToString::to_string).unwrap_or_default();
        let permits =
            self.requests.get_with(host, || Arc::new(Semaphore::new(MAX_CONCURRENT_REQUESTS)));
        let exchange = Box::pin(async {
            let _permit = permits.acquire().await;
            let response =
                self.http.send(request).await.map_err(|error| match Outage::of(&error) {
                    Outage::Private => {
                        "has a private address; set sso.allow_private = true".to_owned()
                    }
                    Outage::Tls => {
                        "failed the TLS handshake; for a private CA, set sso.ca_file".to_owned()
                    }
                    _ => format!("is unreachable: {}", with_causes(&error as &dyn Error)),
                })?;
            let status = response.status();
            let body = Limited::new(response.into_body(), MAX_RESPONSE_BYTES).collect().await;
            let body = body.map_err(|_| "sent an incomplete or oversized response".to_owned())?;
            Ok::<_, String>((status, body.to_bytes()))
        });
        match timeout(REQUEST_TIMEOUT, exchange).await {
            Ok(result) => result.map_err(|problem| unavailable(&url, problem)),
            Err(_) => Err(unavailable(&url, format!("did not respond within {REQUEST_TIMEOUT:?}"))),
        }
    }
}

/// Describes a failure of a provider. `problem` completes a sentence about `url`.
pub(super) fn unavailable(url: &str, problem: impl AsRef<str>) -> Refusal {
    Refusal::ProviderUnavailable { problem: format!("{url} {}", problem.as_ref()) }
}
