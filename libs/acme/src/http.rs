//! The HTTP client that the authority is asked with: TLS only, with a bound for everything.

use std::{
    future::Future,
    io,
    path::Path,
    pin::Pin,
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use http::{
    HeaderMap, HeaderValue, Request, StatusCode,
    header::{RETRY_AFTER, USER_AGENT},
};
use http_body_util::{BodyExt, Limited};
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};
use hyper_util::{
    client::legacy::{Client, ResponseFuture, connect::HttpConnector},
    rt::{TokioExecutor, TokioTimer},
};
use instant_acme::{BodyWrapper, BytesResponse, HttpClient};
use parking_lot::Mutex;
use rustls::{
    ClientConfig, RootCertStore,
    crypto::aws_lc_rs,
    pki_types::{CertificateDer, pem::PemObject as _},
};
use tokio::time::timeout;
use wcdn_daemon::tls::authorities;
use wcdn_types::parse_retry_after;

/// A client for one order.
#[derive(Debug)]
pub struct Http {
    client: Client<HttpsConnector<HttpConnector>, BodyWrapper<Bytes>>,
    patience: Patience,
}

/// How long the authority asked to be left alone, as far as it did.
#[derive(Debug, Clone, Default)]
pub struct Patience(Arc<Mutex<Option<Duration>>>);

/// Why a request brought no answer.
#[derive(Debug, thiserror::Error)]
enum RequestError {
    #[error("{0} did not respond within {REQUEST_TIMEOUT:?}")]
    Slow(String),
    #[error("cannot reach {0}")]
    Unreachable(String, #[source] hyper_util::client::legacy::Error),
    #[error("the response from {0} is truncated or larger than 256 KiB")]
    Body(String, #[source] Box<dyn std::error::Error + Send + Sync>),
}

/// From connecting to the last byte of an answer; authorities answer within a second.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Bytes of an answer: a chain of certificates has some KiB.
const MAX_ANSWER: usize = 256 << 10;

/// An authority is not waited for longer than this, however long it asks for.
pub const MAX_RETRY_AFTER: Duration = Duration::from_secs(24 * 60 * 60);

const WHO_WE_ARE: HeaderValue =
    HeaderValue::from_static(concat!("wcdn/", env!("CARGO_PKG_VERSION"), " instant-acme"));

impl Http {
    /// Trusts these authorities, or those of the web.
    ///
    /// # Panics
    /// Never: the cryptography that is compiled in supports the protocol versions asked for.
    pub fn new(roots: Option<&Arc<RootCertStore>>, patience: Patience) -> Self {
        let provider = aws_lc_rs::default_provider();
        let builder = HttpsConnectorBuilder::new();
        let builder = match roots {
            Some(roots) => builder.with_tls_config(trusting(roots, provider)),
            None => builder
                .with_provider_and_webpki_roots(provider)
                .expect("the provider supports TLS 1.2 and 1.3"),
        };
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .build(builder.https_only().enable_http1().build());
        Self { client, patience }
    }
}

/// Reads the CA certificates that verify an ACME server.
///
/// # Errors
/// Fails if the file is unreadable, or contains no certificate or an invalid one.
pub fn load_roots(path: &Path) -> io::Result<RootCertStore> {
    let (pem, mut roots) = (authorities(path)?, RootCertStore::empty());
    for certificate in CertificateDer::pem_slice_iter(&pem) {
        if !certificate.is_ok_and(|certificate| roots.add(certificate).is_ok()) {
            let problem = format!("{} contains an invalid certificate", path.display());
            return Err(io::Error::other(problem));
        }
    }
    Ok(roots)
}

fn trusting(roots: &Arc<RootCertStore>, provider: rustls::crypto::CryptoProvider) -> ClientConfig {
    ClientConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .expect("the provider supports TLS 1.2 and 1.3")
        .with_root_certificates(Arc::clone(roots))
        .with_no_client_auth()
}

impl HttpClient for Http {
    fn request(
        &self,
        mut request: Request<BodyWrapper<Bytes>>,
    ) -> Pin<Box<dyn Future<Output = Result<BytesResponse, instant_acme::Error>> + Send>> {
        request.headers_mut().insert(USER_AGENT, WHO_WE_ARE);
        let host = request.uri().authority().map(ToString::to_string).unwrap_or_default();
        let (asking, patience) = (self.client.request(request), self.patience.clone());
        Box::pin(async move {
            let answered = timeout(REQUEST_TIMEOUT, answer(asking, &host, &patience)).await;
            let answered = answered.unwrap_or(Err(RequestError::Slow(host)));
            answered.map_err(|error| instant_acme::Error::Other(error.into()))
        })
    }
}

async fn answer(
    asking: ResponseFuture,
    host: &str,
    patience: &Patience,
) -> Result<BytesResponse, RequestError> {
    let response = asking.await.map_err(|error| RequestError::Unreachable(host.into(), error))?;
    let (mut parts, body) = response.into_parts();
    let body = Limited::new(body, MAX_ANSWER).collect().await;
    let body = body.map_err(|error| RequestError::Body(host.into(), error))?.to_bytes();
    let wait = bounded(&mut parts.headers);
    if matches!(parts.status, StatusCode::TOO_MANY_REQUESTS | StatusCode::SERVICE_UNAVAILABLE) {
        *patience.0.lock() = wait;
    }
    Ok(BytesResponse { parts, body: Box::new(body) })
}

impl Patience {
    /// What was asked for last, once.
    pub fn take(&self) -> Option<Duration> {
        self.0.lock().take()
    }
}

/// Bounds `Retry-After`, of which the library believes everything, and takes it out where it makes no
/// sense; how long it asks to wait.
fn bounded(headers: &mut HeaderMap) -> Option<Duration> {
    let wait = parse_retry_after(headers, SystemTime::now());
    headers.remove(RETRY_AFTER);
    let wait = wait?.min(MAX_RETRY_AFTER);
    headers.insert(RETRY_AFTER, HeaderValue::from(wait.as_secs()));
    Some(wait)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn invalid_responses_do_not_reach_the_library() {
        let header = |text: &'static str| {
            HeaderMap::from_iter([(RETRY_AFTER, HeaderValue::from_static(text))])
        };
        let mut headers = header("18446744073709551615");
        assert_eq!(bounded(&mut headers), Some(MAX_RETRY_AFTER));
        assert_eq!(headers, header("86400"));
        let mut headers = header("soon");
        assert_eq!((bounded(&mut headers), headers.len()), (None, 0));
    }

    proptest! {
        #[test]
        fn retry_after_is_capped_at_one_day(text in "\\PC{0,40}|[0-9]{1,30}") {
            let mut headers = HeaderMap::from_iter([(RETRY_AFTER, text.as_bytes().try_into().unwrap())]);
            let wait = bounded(&mut headers).unwrap_or_default();
            prop_assert!(wait <= MAX_RETRY_AFTER);
        }
    }
}
