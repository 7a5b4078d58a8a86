//! When the authority would have a certificate renewed (RFC 9773): sooner than usual before it revokes many.

use std::time::{Duration, SystemTime};

use instant_acme::{Account, CertificateIdentifier};
use rustls::pki_types::CertificateDer;

use super::{error::AcmeError, schedule};

/// What was said of one certificate.
#[derive(Debug, Clone, Copy)]
pub(super) struct RenewalInfo {
    /// When to renew it; `None` where the authority does not say.
    pub(super) renewal: Option<SystemTime>,
    /// When to ask again.
    pub(super) again: SystemTime,
}

/// When to ask again where nothing was said.
const PAUSE: Duration = Duration::from_secs(6 * 60 * 60);

/// The bounds of what an authority may ask for instead.
const SHORTEST: Duration = Duration::from_secs(60);
const LONGEST: Duration = Duration::from_secs(24 * 60 * 60);

impl Default for RenewalInfo {
    /// Of a certificate that nobody was asked about yet.
    fn default() -> Self {
        Self { renewal: None, again: SystemTime::UNIX_EPOCH }
    }
}

impl RenewalInfo {
    /// The same, since nothing new was heard.
    pub(super) fn later(self, now: SystemTime) -> Self {
        Self { again: now + PAUSE, ..self }
    }
}

/// What the authority tells certificates apart by; `None` where this one does not say who issued it.
pub(super) fn name(certificate: &CertificateDer<'_>) -> Option<CertificateIdentifier<'static>> {
    CertificateIdentifier::try_from(certificate).ok().map(CertificateIdentifier::into_owned)
}

/// Asks when to renew a certificate. Of the time that it gives for that, `spread` picks a moment.
pub(super) async fn ask(
    account: &Account,
    name: &CertificateIdentifier<'_>,
    spread: f64,
) -> Result<RenewalInfo, AcmeError> {
    let reason =
        account.renewal_info(name).await.map_err(AcmeError::answered("renewal information"))?;
    let (window, again) = (reason.0.suggested_window, reason.1.clamp(SHORTEST, LONGEST));
    let renewal = schedule::within(window.start.into()..window.end.into(), spread);
    Ok(RenewalInfo { renewal, again: SystemTime::now() + again })
}
