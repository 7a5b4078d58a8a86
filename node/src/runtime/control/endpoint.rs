//! Where a control plane is, and how this node shows who it is.

use std::{
    collections::BTreeSet,
    fmt,
    net::{IpAddr, SocketAddr},
    sync::{Arc, OnceLock},
    time::Duration,
};

use tonic::{
    Request, Status,
    metadata::{Ascii, MetadataValue},
    service::Interceptor,
    transport::{self, Certificate, ClientTlsConfig, Identity},
};
use wcdn_walrus::{Resolver, Unresolved};

use wcdn_types::{Liveness, lineage::LINEAGE_METADATA_KEY, pb::EDGE_TOKEN_CONTEXT};

use crate::{config::Config, secrets::Secrets};

/// The token that all nodes of a cluster show, derived from the cluster's key.
#[derive(Clone)]
pub struct Token {
    bearer: MetadataValue<Ascii>,
    lineage: ExpectedLineage,
}

/// The lineage that every call on a connection requires of the control plane, once its session has named one.
pub(super) type ExpectedLineage = Arc<OnceLock<MetadataValue<Ascii>>>;

/// What is listed as a control plane. Its name may be that of several.
#[derive(Debug)]
pub struct Endpoint {
    url: String,
    named: transport::Endpoint,
    /// Where it is `https`.
    tls: Option<ClientTlsConfig>,
    token: Token,
    liveness: Liveness,
}

/// How one control plane is reached.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Route {
    /// As it is listed: by an address, or on this machine.
    Listed,
    /// By this address of its name.
    Address(SocketAddr),
}

/// Control planes of one name.
const MAX_ROUTES: usize = 16;

/// To open a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);

/// A control plane that is silent for so long, and then does not answer a ping in time, is gone: as
/// patient as it is with us, and in no haste, for datagrams tell of events meanwhile.
const KEEP_ALIVE: Duration = Duration::from_secs(5);
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(5);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token(…)")
    }
}

impl Token {
    /// The token of a cluster.
    pub fn new(cluster_key: &[u8; 32]) -> Self {
        let token = blake3::Hash::from_bytes(blake3::derive_key(EDGE_TOKEN_CONTEXT, cluster_key));
        let text = format!("Bearer {}", token.to_hex());
        let mut value: MetadataValue<Ascii> = text.parse().expect("hexadecimal is ASCII");
        value.set_sensitive(true);
        Self { bearer: value, lineage: ExpectedLineage::default() }
    }
}

impl Interceptor for Token {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        request.metadata_mut().insert("authorization", self.bearer.clone());
        if let Some(lineage) = self.lineage.get() {
            request.metadata_mut().insert(LINEAGE_METADATA_KEY, lineage.clone());
        }
        Ok(request)
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Listed => f.write_str("as listed"),
            Self::Address(address) => address.fmt(f),
        }
    }
}

/// Those that a configuration lists.
///
/// # Errors
/// When a URL, or what TLS needs, makes no sense.
pub(crate) fn listed(
    config: &Config,
    secrets: &Secrets,
    cluster_key: &[u8; 32],
) -> Result<Vec<Endpoint>, transport::Error> {
    let (tls, token) = (tls(secrets), Token::new(cluster_key));
    let urls = config.control.endpoints.iter();
    urls.map(|url| Endpoint::new(url, &tls, token.clone(), config.liveness)).collect()
}

impl Endpoint {
    fn new(
        url: &str,
        tls: &ClientTlsConfig,
        token: Token,
        liveness: Liveness,
    ) -> Result<Self, transport::Error> {
        let named = patient(transport::Endpoint::from_shared(url.to_owned())?, liveness);
        let is_https = named.uri().scheme_str() == Some("https");
        let tls = is_https.then(|| tls.clone());
        let named = match &tls {
            Some(tls) => named.tls_config(tls.clone())?,
            None => named,
        };
        Ok(Self { url: url.to_owned(), named, tls, token, liveness })
    }

    /// As it is listed.
    pub(super) fn url(&self) -> &str {
        &self.url
    }

    fn host(&self) -> &str {
        self.named.uri().host().unwrap_or_default().trim_matches(['[', ']'])
    }

    /// How each control plane of this name is reached, at present. The DNS cache is bypassed: a replaced
    /// control plane must be found before the TTL of its old address expires.
    ///
    /// # Errors
    /// [`Unresolved`] when nobody says which addresses the name has.
    pub(super) async fn routes(&self, resolver: &Resolver) -> Result<BTreeSet<Route>, Unresolved> {
        let host = self.host();
        if host.parse::<IpAddr>().is_ok() || host.eq_ignore_ascii_case("localhost") {
            return Ok(BTreeSet::from([Route::Listed]));
        }
        let port = self.named.uri().port_u16();
        let port = port.unwrap_or(if self.tls.is_some() { 443 } else { 80 });
        let addresses = resolver.uncached(host).await?;
        let routes: BTreeSet<_> =
            addresses.iter().map(|ip| Route::Address(SocketAddr::new(*ip, port))).collect();
        Ok(routes.into_iter().take(MAX_ROUTES).collect())
    }

    /// Returns the settings for connections over `route`.
    ///
    /// # Errors
    /// If the TLS configuration is invalid.
    pub(super) fn target(&self, route: Route) -> Result<transport::Endpoint, transport::Error> {
        match route {
            Route::Listed => Ok(self.named.clone()),
            Route::Address(address) => self.at(address),
        }
    }

    /// Returns the credentials for the calls of one session.
    pub(super) fn token(&self, lineage: ExpectedLineage) -> Token {
        Token { lineage, ..self.token.clone() }
    }

    /// The same at one address of its name; its certificate is that of the name all the same.
    fn at(&self, address: SocketAddr) -> Result<transport::Endpoint, transport::Error> {
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let url = format!("{scheme}://{address}");
        let endpoint = patient(transport::Endpoint::from_shared(url)?, self.liveness);
        let endpoint = endpoint.origin(self.named.uri().clone());
        match &self.tls {
            Some(tls) => endpoint.tls_config(tls.clone().domain_name(self.host())),
            None => Ok(endpoint),
        }
    }
}

fn patient(endpoint: transport::Endpoint, liveness: Liveness) -> transport::Endpoint {
    endpoint
        .connect_timeout(liveness.scale(CONNECT_TIMEOUT))
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(liveness.scale(KEEP_ALIVE_TIMEOUT))
        .keep_alive_while_idle(true)
}

fn tls(secrets: &Secrets) -> ClientTlsConfig {
    let mut tls = ClientTlsConfig::new();
    if let Some(ca) = &secrets.control_ca {
        tls = tls.ca_certificate(Certificate::from_pem(ca));
    }
    if let Some((certificate, key)) = &secrets.control_identity {
        tls = tls.identity(Identity::from_pem(certificate, key.expose()));
    }
    tls
}

#[cfg(test)]
mod tests {
    use wcdn_walrus::DnsOptions;

    use super::*;

    #[test]
    fn a_token_says_nothing_of_the_key_and_is_not_shown() {
        let token = Token::new(&[7; 32]);
        let text = token.bearer.to_str().unwrap();
        assert_eq!(text.len(), "Bearer ".len() + 64);
        assert!(!text.contains("0707"));
        assert_ne!(token.bearer, Token::new(&[8; 32]).bearer);
        assert_eq!(format!("{token:?}"), "Token(…)");
    }

    async fn routes(url: &str) -> Result<Vec<Route>, Unresolved> {
        let endpoint =
            Endpoint::new(url, &ClientTlsConfig::new(), Token::new(&[7; 32]), Liveness::default())
                .unwrap();
        // Nobody answers there.
        let nobody = DnsOptions {
            servers: vec![([127, 0, 0, 1], 9).into()],
            timeout: Duration::from_millis(100),
        };
        let routes = endpoint.routes(&Resolver::new(nobody)).await?;
        Ok(routes.into_iter().collect())
    }

    #[tokio::test]
    async fn what_is_listed_by_its_address_is_not_looked_up() {
        for url in ["http://127.0.0.1:1", "https://[::1]:1", "http://LocalHost:1"] {
            assert_eq!(routes(url).await.unwrap(), [Route::Listed], "{url}");
        }
        let unresolved = routes("https://control.test:4501").await.unwrap_err();
        assert!(unresolved.to_string().contains("control.test"), "{unresolved}");
    }

    #[test]
    fn one_of_several_of_a_name_is_called_by_the_name() {
        let tls = ClientTlsConfig::new();
        let url = "https://control.test:4501";
        let endpoint = Endpoint::new(url, &tls, Token::new(&[7; 32]), Liveness::default()).unwrap();
        let address = "[2001:db8::1]:4501".parse().unwrap();
        assert_eq!(endpoint.at(address).unwrap().uri(), "https://[2001:db8::1]:4501/");
        assert_eq!(endpoint.host(), "control.test");
    }
}
