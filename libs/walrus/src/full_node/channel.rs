//! An HTTP/2 channel to a full node, using the same dialer as all other outbound connections.

use std::{sync::Arc, time::Duration};

use http::{Uri, uri::Scheme};
use hyper_rustls::{ConfigBuilderExt as _, HttpsConnector};
use rustls::{ClientConfig, crypto::aws_lc_rs};
use tonic::transport::{Channel, Endpoint};
use tower::{ServiceExt as _, service_fn};

use crate::{BaseUrl, HttpClient};

/// Connection timeout, including the TLS handshake.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Time without data after which a call sends a ping. A connection that a firewall dropped silently is then replaced.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(30);

/// Timeout for the response to a ping.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Creates a channel that connects lazily and reconnects after a failure.
pub(super) fn connect_lazy(http: &HttpClient, url: &BaseUrl) -> Channel {
    let target = url.join("/");
    let connector = HttpsConnector::from((http.dial(), tls_config()));
    let connect = service_fn(move |_: Uri| connector.clone().oneshot(target.clone()));
    // With an `https` URL, tonic would do TLS itself, but it has no root certificates.
    let mut plain = url.join("/").into_parts();
    plain.scheme = Some(Scheme::HTTP);
    let plain = Uri::from_parts(plain).expect("another scheme leaves it a URI");
    let endpoint = Endpoint::from(plain)
        .origin(url.join("/"))
        .http2_keep_alive_interval(KEEP_ALIVE_INTERVAL)
        .keep_alive_timeout(KEEP_ALIVE_TIMEOUT);
    endpoint.connect_timeout(CONNECT_TIMEOUT).connect_with_connector_lazy(connect)
}

/// Builds a TLS configuration that trusts public certificate authorities.
fn tls_config() -> ClientConfig {
    let provider = Arc::new(aws_lc_rs::default_provider());
    let mut config = ClientConfig::builder_with_provider(provider)
        .with_safe_default_protocol_versions()
        .expect("the provider supports TLS 1.2 and 1.3")
        .with_webpki_roots()
        .with_no_client_auth();
    config.alpn_protocols = vec![b"h2".to_vec()];
    config
}
