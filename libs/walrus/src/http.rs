//! The HTTP client that aggregators and publishers are asked with.

mod authorities;
mod broken;
mod connector;
pub(crate) mod dial;
pub(crate) mod dns;
pub(crate) mod outage;
mod payload;
mod pinned;
mod pool;
pub(crate) mod public;

use std::{sync::Arc, time::Duration};

use http::{HeaderValue, Request, Response, header};
use http_body_util::BodyExt;
pub use hyper::body::Incoming as Body;
use hyper_rustls::{HttpsConnector, HttpsConnectorBuilder};

#[allow(deprecated)]
pub use self::payload::Pieces;
pub use self::payload::{Payload, StreamingBody};
use self::{
    dial::Dial,
    dns::{DnsOptions, Resolver},
    outage::Unanswered,
    pool::{ClientError, Pool},
};
use crate::NetworkKey;

/// A pool of connections. Cheap to clone; clones share the pool.
#[derive(Debug, Clone)]
pub struct HttpClient {
    dial: Dial,
    pool: Arc<Pool>,
    user_agent: HeaderValue,
}

/// How connections are made and kept.
#[derive(Debug, Clone)]
pub struct HttpOptions {
    /// To connect, over all addresses of a host: they are tried in turn, and each has its share of
    /// the time.
    pub connect_timeout: Duration,
    /// How long an idle connection is kept.
    pub pool_idle_timeout: Duration,
    /// Idle connections kept to one host.
    pub max_idle_per_host: usize,
    /// Who we say we are.
    pub user_agent: &'static str,
    /// How names are looked up.
    pub dns: DnsOptions,
    /// Whether only hosts in the public internet are connected to, whatever their names lead to.
    pub public_only: bool,
}

impl Default for HttpOptions {
    fn default() -> Self {
        Self {
            connect_timeout: Duration::from_secs(2),
            pool_idle_timeout: Duration::from_secs(15),
            max_idle_per_host: 32,
            user_agent: concat!("wcdn/", env!("CARGO_PKG_VERSION")),
            dns: DnsOptions::default(),
            public_only: false,
        }
    }
}

/// How long a connection over IPv6 may take before one over IPv4 is tried as well (RFC 8305 §8).
const HAPPY_EYEBALLS: Duration = Duration::from_millis(250);

/// Bytes of an error's body that are read: the rest would only cost.
const MAX_ERROR_BODY: usize = 16 << 10;

impl HttpClient {
    /// A pool without connections.
    ///
    /// # Panics
    /// Never: the cryptography that is compiled in supports the protocol versions asked for.
    pub fn new(options: HttpOptions) -> Self {
        let mut dial = Dial::new(Resolver::new(options.dns), options.public_only);
        let tcp = dial.tcp();
        tcp.enforce_http(false);
        tcp.set_nodelay(true);
        tcp.set_connect_timeout(Some(options.connect_timeout));
        tcp.set_happy_eyeballs_timeout(Some(HAPPY_EYEBALLS));
        let provider = rustls::crypto::aws_lc_rs::default_provider();
        let connector = HttpsConnectorBuilder::new()
            .with_provider_and_webpki_roots(provider)
            .expect("the provider supports TLS 1.2 and 1.3")
            .https_or_http()
            .enable_http1()
            .wrap_connector(dial.clone());
        let pool =
            Arc::new(Pool::new(connector, options.max_idle_per_host, options.pool_idle_timeout));
        Self { dial, pool, user_agent: HeaderValue::from_static(options.user_agent) }
    }

    /// The same for a host that is known by its key: it is let in if it proves to hold that, whatever its
    /// certificate says, and not otherwise. What is known of names is shared, connections are not.
    #[must_use]
    pub fn pinned(&self, key: NetworkKey) -> Self {
        let connector = HttpsConnector::from((self.dial.clone(), pinned::pinned_tls_config(key)));
        Self {
            dial: self.dial.clone(),
            pool: Arc::new(self.pool.with_connector(connector)),
            user_agent: self.user_agent.clone(),
        }
    }

    /// Returns a client that also trusts the certificate authorities in `pem`. It has its own connections.
    #[must_use]
    pub fn with_authorities(&self, pem: &[u8]) -> Self {
        let connector = HttpsConnector::from((self.dial.clone(), authorities::tls_config(pem)));
        Self { pool: Arc::new(self.pool.with_connector(connector)), ..self.clone() }
    }

    /// What connects over TCP.
    pub(crate) fn dial(&self) -> Dial {
        self.dial.clone()
    }

    /// Sends a request to an absolute URL; resolves with the response head. One that met a connection
    /// that was just being closed is sent once more over a new one, if it only reads or was not begun.
    ///
    /// # Errors
    /// [`Unanswered`]; any answer is a success.
    pub fn send(
        &self,
        request: Request<impl Into<Payload>>,
    ) -> impl Future<Output = Result<Response<Body>, Unanswered>> {
        let mut request = request.map(Into::into);
        let headers = request.headers_mut();
        // The pool sets `Host` from the URL.
        headers.remove(header::HOST);
        headers.insert(header::USER_AGENT, self.user_agent.clone());
        // Aggregators copy Accept into Content-Type unless it has an asterisk.
        headers.entry(header::ACCEPT).or_insert(HeaderValue::from_static("*/*"));
        self.pool.send(request)
    }
}

/// An error and what caused it, down to the first cause.
fn causes<'a>(
    error: &'a (dyn std::error::Error + 'static),
) -> impl Iterator<Item = &'a (dyn std::error::Error + 'static)> {
    std::iter::successors(Some(error), |error| error.source())
        .map(|error| error.downcast_ref().map_or(error, ClientError::inner))
}

/// The beginning of an error's body, as text; what has come of it, if it breaks off.
pub(crate) async fn error_text(mut body: Body) -> String {
    let mut text = Vec::new();
    while text.len() < MAX_ERROR_BODY
        && let Some(Ok(frame)) = body.frame().await
    {
        text.extend(frame.into_data().iter().flatten());
    }
    text.truncate(MAX_ERROR_BODY);
    String::from_utf8_lossy(&text).into_owned()
}
