//! ACME Renewal Information (RFC 9773). A certificate authority (CA) uses it to request early renewal before a mass
//! revocation.

use std::time::{Duration, SystemTime};

use instant_acme::{Account, CertificateIdentifier};
use rustls::pki_types::CertificateDer;

use super::{error::AcmeError, schedule};

/// The CA's renewal advice for one certificate.
#[derive(Debug, Clone, Copy)]
pub struct RenewalInfo {
    /// Time to renew the certificate; `None` if the CA gives no advice.
    pub renewal: Option<SystemTime>,
    /// Time of the next poll.
    pub next_poll_at: SystemTime,
}

/// Poll interval when the CA gave no advice.
const DEFAULT_POLL_INTERVAL: Duration = Duration::from_secs(6 * 60 * 60);

/// Limits on the poll interval that the CA may request.
const MIN_POLL_INTERVAL: Duration = Duration::from_secs(60);
const MAX_POLL_INTERVAL: Duration = Duration::from_secs(24 * 60 * 60);

impl Default for RenewalInfo {
    /// Returns the state before the first poll, which is due immediately.
    fn default() -> Self {
        Self { renewal: None, next_poll_at: SystemTime::UNIX_EPOCH }
    }
}

impl RenewalInfo {
    /// Keeps the current advice and schedules the next poll.
    pub fn postpone_poll(self, now: SystemTime) -> Self {
        Self { next_poll_at: now + DEFAULT_POLL_INTERVAL, ..self }
    }
}

/// Returns the ID by which the CA identifies a certificate; `None` if the certificate does not identify its issuer.
pub fn certificate_id(certificate: &CertificateDer<'_>) -> Option<CertificateIdentifier<'static>> {
    CertificateIdentifier::try_from(certificate).ok().map(CertificateIdentifier::into_owned)
}

/// Fetches the renewal window of a certificate. `spread` selects a time within the window.
pub async fn fetch_renewal_info(
    account: &Account,
    id: &CertificateIdentifier<'_>,
    spread: f64,
) -> Result<RenewalInfo, AcmeError> {
    let response =
        account.renewal_info(id).await.map_err(AcmeError::answered("renewal information"))?;
    let (window, poll_interval) =
        (response.0.suggested_window, response.1.clamp(MIN_POLL_INTERVAL, MAX_POLL_INTERVAL));
    let renewal = schedule::within(window.start.into()..window.end.into(), spread);
    Ok(RenewalInfo { renewal, next_poll_at: SystemTime::now() + poll_interval })
}
