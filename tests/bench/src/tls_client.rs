//! A TLS client that offers one set of parameters, and controls which connections resume a session.

use std::{
    collections::VecDeque,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
};

use anyhow::{Context as _, ensure};
use parking_lot::Mutex;
use rustls::{
    ClientConfig, HandshakeKind, RootCertStore,
    client::Resumption,
    crypto::{
        CryptoProvider,
        aws_lc_rs::{cipher_suite, default_provider, kx_group},
    },
    pki_types::ServerName,
};
use tokio::net::TcpStream;
use tokio_rustls::{TlsConnector, client::TlsStream};

use crate::target::certificate::Certificate;

/// The kind of a TLS handshake.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Handshake {
    Full,
    Resumed,
}

/// Connections to one server, with TLS 1.3, AES-128-GCM, X25519 and HTTP/2.
pub(crate) struct TlsClient {
    pub(crate) port: u16,
    template: ClientConfig,
    /// The session stores of earlier full handshakes, oldest first. Each is resumed once.
    sessions: Mutex<VecDeque<Arc<ClientConfig>>>,
}

impl TlsClient {
    pub(crate) fn new(port: u16, certificate: &Certificate) -> anyhow::Result<Self> {
        let provider = CryptoProvider {
            cipher_suites: vec![cipher_suite::TLS13_AES_128_GCM_SHA256],
            kx_groups: vec![kx_group::X25519],
            ..default_provider()
        };
        let mut roots = RootCertStore::empty();
        roots.add(certificate.der.clone())?;
        let mut template = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_protocol_versions(&[&rustls::version::TLS13])?
            .with_root_certificates(roots)
            .with_no_client_auth();
        template.alpn_protocols = vec![b"h2".to_vec()];
        Ok(Self { port, template, sessions: Mutex::default() })
    }

    /// Connects, and fails unless the server performs the `expected` handshake.
    ///
    /// Tickets arrive after a handshake, so the connection that is resumed must have been read from.
    pub(crate) async fn connect(
        &self,
        expected: Handshake,
    ) -> anyhow::Result<TlsStream<TcpStream>> {
        let connector = TlsConnector::from(self.config(expected)?);
        let address = IpAddr::from(Ipv4Addr::LOCALHOST);
        let socket = TcpStream::connect((address, self.port)).await?;
        socket.set_nodelay(true)?;
        let stream = connector.connect(ServerName::from(address), socket).await?;
        let (_, session) = stream.get_ref();
        ensure!(session.alpn_protocol() == Some(&b"h2"[..]), "the server did not select HTTP/2");
        let actual = match session.handshake_kind() {
            Some(HandshakeKind::Resumed) => Handshake::Resumed,
            _ => Handshake::Full,
        };
        ensure!(actual == expected, "the TLS handshake was {actual:?} instead of {expected:?}");
        Ok(stream)
    }

    fn config(&self, handshake: Handshake) -> anyhow::Result<Arc<ClientConfig>> {
        let mut sessions = self.sessions.lock();
        if handshake == Handshake::Resumed {
            return sessions.pop_front().context("no TLS session is left to resume");
        }
        let mut config = self.template.clone();
        config.resumption = Resumption::in_memory_sessions(32);
        let config = Arc::new(config);
        sessions.push_back(Arc::clone(&config));
        Ok(config)
    }
}
