//! When a certificate is valid, as the verifier sees it.
//!
//! webpki reads the validity of a certificate but does not show it; what it says of one that has
//! expired, or is yet to begin, tells. So the certificate is verified at the end of time and at its
//! beginning, which saves an X.509 parser.

use std::{
    sync::Arc,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use rustls::{
    CertificateError, Error, RootCertStore,
    client::{WebPkiServerVerifier, danger::ServerCertVerifier},
    crypto::{CryptoProvider, aws_lc_rs},
    pki_types::{CertificateDer, ServerName, UnixTime, pem::PemObject as _},
};

/// From when to when a certificate is valid.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Validity {
    /// Its first moment, 1970 at the earliest.
    pub not_before: SystemTime,
    /// Its last.
    pub not_after: SystemTime,
}

impl Validity {
    /// Reads the validity of the first certificate in a PEM file.
    pub fn of_pem(pem: &[u8]) -> Option<Self> {
        let certificate = CertificateDer::from_pem_slice(pem).ok()?;
        validity(&certificate, &Arc::new(aws_lc_rs::default_provider()))
    }

    /// How long it is still valid; zero if it has expired.
    pub fn left(&self, now: SystemTime) -> Duration {
        self.not_after.duration_since(now).unwrap_or_default()
    }
}

/// The validity, or `None` if it has no end that could be read.
pub(super) fn validity(
    certificate: &CertificateDer<'static>,
    provider: &Arc<CryptoProvider>,
) -> Option<Validity> {
    // A verifier needs a root; validity is looked at before who signed what.
    let mut roots = RootCertStore::empty();
    roots.add(certificate.clone()).ok()?;
    let provider = Arc::clone(provider);
    let verifier = WebPkiServerVerifier::builder_with_provider(roots.into(), provider);
    let verifier = verifier.build().ok()?;
    let anyone = ServerName::try_from("expiry.invalid").ok()?;
    let at = |seconds| {
        let time = UnixTime::since_unix_epoch(Duration::from_secs(seconds));
        verifier.verify_server_cert(certificate, &[], &anyone, &[], time).err()
    };
    let Some(Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. })) =
        at(u64::MAX)
    else {
        return None;
    };
    let not_before = match at(0) {
        Some(Error::InvalidCertificate(CertificateError::NotValidYetContext {
            not_before,
            ..
        })) => not_before.as_secs(),
        _ => 0,
    };
    let time = |seconds| UNIX_EPOCH.checked_add(Duration::from_secs(seconds));
    Some(Validity { not_before: time(not_before)?, not_after: time(not_after.as_secs())? })
}
