//! The one certificate that every target shows, and what the client that sees it insists on.

use std::{
    fs,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use anyhow::Context;
use rcgen::{CertificateParams, KeyPair, PKCS_ECDSA_P256_SHA256};
use rustls::pki_types::CertificateDer;
use tempfile::TempDir;

/// OpenSSL's order of suites differs from what others choose by themselves, and some targets let the
/// client decide: so the client offers a single one, and all targets do the same work.
const CLIENT: &str = "openssl_conf = init\n[init]\nssl_conf = ssl\n[ssl]\nsystem_default = only\n\
    [only]\nMinProtocol = TLSv1.3\nCiphersuites = TLS_AES_128_GCM_SHA256\n";

/// A certificate of an ECDSA key on P-256, which signed itself, in files.
#[derive(Debug)]
pub(crate) struct Certificate {
    folder: TempDir,
    /// What a client trusts.
    pub(crate) der: CertificateDer<'static>,
}

impl Certificate {
    /// Makes one for 127.0.0.1.
    pub(crate) fn new() -> anyhow::Result<Self> {
        let pair = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let params = CertificateParams::new([Ipv4Addr::LOCALHOST.to_string()])?;
        let issued = params.self_signed(&pair).context("cannot generate a certificate")?;
        let chain = issued.pem();
        let key = pair.serialize_pem();
        let made = Self { folder: tempfile::tempdir()?, der: issued.der().clone() };
        fs::write(made.both(), format!("{chain}{key}"))?;
        fs::write(made.chain(), chain)?;
        fs::write(made.key(), key)?;
        fs::write(made.client(), CLIENT)?;
        Ok(made)
    }

    pub(crate) fn chain(&self) -> PathBuf {
        self.file("tls.crt")
    }

    pub(crate) fn key(&self) -> PathBuf {
        self.file("tls.key")
    }

    /// Both in one file, as HAProxy wants them.
    pub(crate) fn both(&self) -> PathBuf {
        self.file("both.pem")
    }

    /// The configuration of OpenSSL for clients.
    pub(crate) fn client(&self) -> PathBuf {
        self.file("client.cnf")
    }

    fn file(&self, name: &str) -> PathBuf {
        Path::new(self.folder.path()).join(name)
    }
}
