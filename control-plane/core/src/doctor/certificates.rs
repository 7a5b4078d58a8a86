//! Checks when TLS certificates expire.

use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use tokio::net::TcpStream;
use tokio_rustls::{
    TlsConnector,
    rustls::{
        self, CertificateError, ClientConfig, RootCertStore,
        pki_types::{ServerName, UnixTime},
        time_provider::TimeProvider,
    },
};
use wcdn_daemon::tls::Certificates;
use wcdn_proto::pb::admin::v1::Check;
use wcdn_store::now_ms;
use wcdn_walrus::BaseUrl;

use super::{
    check::{CheckBuilder, format_name_list},
    self_tests::TestedEdge,
};

/// The threshold of the default certificate alert.
const EXPIRY_WARNING_DAYS: u64 = 14;
const DAY_MS: u64 = 86_400_000;

/// When one certificate expires.
#[derive(Debug)]
pub(super) struct CertificateExpiry {
    /// The server that presents the certificate.
    pub(super) subject: String,
    /// Which of its certificates this is.
    pub(super) label: String,
    /// Unix time in milliseconds; 0 if the certificate has not been issued yet.
    pub(super) expires_at_ms: u64,
}

/// Checks the certificates of the control plane, the edges and the public URLs.
pub(super) fn check(
    own: Option<&Certificates>,
    edges: &[TestedEdge],
    urls: Vec<CertificateExpiry>,
) -> Vec<Check> {
    let own = own.and_then(Certificates::validity).map(|validity| CertificateExpiry {
        subject: "control plane".to_owned(),
        label: "tls.certificate".to_owned(),
        expires_at_ms: millis(validity.not_after.duration_since(UNIX_EPOCH).unwrap_or_default()),
    });
    // Edges usually share one certificate.
    let mut shared = BTreeMap::<_, Vec<_>>::new();
    for edge in edges {
        for certificate in &edge.result.certificates {
            let key = (&edge.registration.region, &certificate.setting, certificate.expires_at_ms);
            shared.entry(key).or_default().push(&edge.registration.node);
        }
    }
    let edge_expiries =
        shared.into_iter().map(|((region, setting, expires_at_ms), nodes)| CertificateExpiry {
            subject: region.to_string(),
            label: format!("{setting} of {}", format_name_list(nodes)),
            expires_at_ms,
        });
    let expiries = own.into_iter().chain(edge_expiries).chain(urls);
    let checks: Vec<Check> = expiries.map(|expiry| expiry.check(now_ms())).collect();
    match checks.is_empty() {
        true => vec![CheckBuilder::new("certificate", "").pass("no TLS certificates are in use")],
        false => checks,
    }
}

impl CertificateExpiry {
    pub(super) fn check(self, now_ms: u64) -> Check {
        let Self { subject, label, expires_at_ms } = self;
        let subject = CheckBuilder::new("certificate", subject);
        if expires_at_ms == 0 {
            return subject.fail(
                format!("{label} has not been issued yet"),
                "The edge's log shows the ACME error. \
                 Check that port 80 of each name reaches the edge.",
            );
        }
        let time = i64::try_from(expires_at_ms)
            .ok()
            .and_then(|it| jiff::Timestamp::from_millisecond(it).ok());
        let time = time.unwrap_or(jiff::Timestamp::MAX);
        let renew = "Renew the certificate. tls.certificate is reloaded automatically; \
                     control.certificate needs a restart of the edge.";
        match expires_at_ms.checked_sub(now_ms).map(|remaining_ms| remaining_ms / DAY_MS) {
            None => subject.fail(format!("{label} expired at {time}"), renew),
            Some(..EXPIRY_WARNING_DAYS) => {
                subject.warn(format!("{label} expires soon, at {time}"), renew)
            }
            Some(days) => subject.pass(format!("{label} expires in {days} days")),
        }
    }
}

/// A clock at which every certificate has expired.
#[derive(Debug)]
struct FarFutureClock;

impl TimeProvider for FarFutureClock {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::MAX))
    }
}

/// Reads the expiry of the certificate at an HTTPS URL, which often belongs to a load balancer.
///
/// The handshake is made to fail, because rustls's "expired" error carries the date. That avoids an X.509
/// parser and works for untrusted certificates; the public URL check reports trust.
pub(super) async fn fetch_certificate_expiry(url: &BaseUrl) -> Option<CertificateExpiry> {
    let text = url.to_string();
    if !text.starts_with("https://") {
        return None;
    }
    let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
    let config = ClientConfig::builder_with_details(provider, Arc::new(FarFutureClock));
    let config = config.with_safe_default_protocol_versions().ok()?;
    let config = config.with_root_certificates(RootCertStore::empty()).with_no_client_auth();
    let host = url.host().trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).ok()?;
    let stream = TcpStream::connect((host, url.port().unwrap_or(443))).await.ok()?;
    let error = TlsConnector::from(Arc::new(config)).connect(name, stream).await.err()?;
    match error.get_ref()?.downcast_ref()? {
        rustls::Error::InvalidCertificate(CertificateError::ExpiredContext {
            not_after, ..
        }) => {
            let expires_at_ms = not_after.as_secs().saturating_mul(1_000);
            Some(CertificateExpiry {
                subject: "public URL".to_owned(),
                label: format!("the certificate of {text}"),
                expires_at_ms,
            })
        }
        _ => None,
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}
