//! A storage node's TLS identity: its network key and self-signed certificate.

use std::{io, sync::Arc};

use rcgen::{CertificateParams, KeyPair, PKCS_ECDSA_P256_SHA256};
use tokio_rustls::{
    TlsAcceptor,
    rustls::{
        ServerConfig,
        crypto::aws_lc_rs,
        pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer},
    },
};

/// A node's network key and the TLS acceptor that presents it.
#[derive(Clone)]
pub(super) struct TlsIdentity {
    /// The public key in its on-chain form.
    pub(super) network_key: Vec<u8>,
    pub(super) tls: TlsAcceptor,
}

impl TlsIdentity {
    /// Generates a key and a self-signed certificate with two names, as a real node does if no certificate is
    /// configured.
    pub(super) fn new(host: &str) -> io::Result<Self> {
        let pair = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).map_err(io::Error::other)?;
        let network_key = compress_point(pair.public_key_raw())?;
        // Each byte is written without a leading zero.
        let digits: String = network_key.iter().take(4).map(|byte| format!("{byte:x}")).collect();
        let names = [host.to_owned(), format!("{digits}.network.walrus.alt")];
        let certificate =
            CertificateParams::new(names).and_then(|params| params.self_signed(&pair));
        let certificate = certificate.map_err(io::Error::other)?.der().clone();
        let private = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(pair.serialize_der()));
        let config = ServerConfig::builder_with_provider(Arc::new(aws_lc_rs::default_provider()))
            .with_safe_default_protocol_versions()
            .and_then(|config| {
                config.with_no_client_auth().with_single_cert(vec![certificate], private)
            })
            .map_err(io::Error::other)?;
        Ok(Self { network_key, tls: TlsAcceptor::from(Arc::new(config)) })
    }
}

impl std::fmt::Debug for TlsIdentity {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Identity(…)")
    }
}

/// Compresses a P-256 point to X and the parity of Y.
fn compress_point(point: &[u8]) -> io::Result<Vec<u8>> {
    match point {
        [4, rest @ .., last] if rest.len() == 63 => Ok([&[2 + (last & 1)], &rest[..32]].concat()),
        _ => Err(io::Error::other("the key is not a P-256 key")),
    }
}
