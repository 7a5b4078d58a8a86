//! Kinds of failure to join a control plane, and the remedy for each.

use std::{error::Error, io, iter::successors};

use rustls::{AlertDescription as Alert, CertificateError as Certificate};

/// Why this edge has no usable session with a control plane.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum JoinFailure {
    UnrelatedLog,
    UntrustedIssuer,
    Dns,
    CertificateName,
    CertificateExpired,
    CertificateUntrusted,
    ClientCertificate,
    ClusterKey,
    ConnectionRefused,
    Unreachable,
    Other,
}

/// The TLS alerts by which a server rejects a client certificate.
const CLIENT_CERTIFICATE_ALERTS: [Alert; 7] = [
    Alert::BadCertificate,
    Alert::CertificateExpired,
    Alert::CertificateRequired,
    Alert::CertificateRevoked,
    Alert::CertificateUnknown,
    Alert::DecryptError,
    Alert::UnknownCA,
];

impl JoinFailure {
    /// Classifies a transport error by the types of its causes.
    pub(super) fn from_transport_error(error: &(dyn Error + 'static)) -> Self {
        // `io::Error::source` skips the error that it wraps.
        let causes = || {
            successors(Some(error), |&error| match error.downcast_ref::<io::Error>() {
                Some(error) => error.get_ref().map(|inner| inner as _),
                None => error.source(),
            })
        };
        let by_text = || causes().any(is_tls_alert_message).then_some(Self::ClientCertificate);
        causes().find_map(Self::from_cause).or_else(by_text).unwrap_or(Self::Other)
    }

    fn from_cause(cause: &(dyn Error + 'static)) -> Option<Self> {
        if let Some(error) = cause.downcast_ref::<io::Error>() {
            return match error.kind() {
                io::ErrorKind::ConnectionRefused => Some(Self::ConnectionRefused),
                io::ErrorKind::TimedOut
                | io::ErrorKind::HostUnreachable
                | io::ErrorKind::NetworkUnreachable => Some(Self::Unreachable),
                _ => None,
            };
        }
        if cause.is::<tokio::time::error::Elapsed>()
            || cause.downcast_ref().is_some_and(hyper::Error::is_timeout)
        {
            return Some(Self::Unreachable);
        }
        match cause.downcast_ref::<rustls::Error>()? {
            rustls::Error::InvalidCertificate(error) => Some(match error {
                Certificate::NotValidForName | Certificate::NotValidForNameContext { .. } => {
                    Self::CertificateName
                }
                Certificate::Expired
                | Certificate::ExpiredContext { .. }
                | Certificate::NotValidYet
                | Certificate::NotValidYetContext { .. } => Self::CertificateExpired,
                _ => Self::CertificateUntrusted,
            }),
            rustls::Error::AlertReceived(alert) if CLIENT_CERTIFICATE_ALERTS.contains(alert) => {
                Some(Self::ClientCertificate)
            }
            _ => None,
        }
    }

    /// Returns the advice for the log and for `/readyz/control-plane`.
    pub(super) fn troubleshooting_hint(self) -> &'static str {
        match self {
            Self::UnrelatedLog => {
                "restore the control plane's database from a backup, or run `wcdn-control-plane adopt-edges` to \
                 discard this edge's sites and names"
            }
            Self::UntrustedIssuer => {
                "add this key to gossip.issuer_keys; until then, this edge cannot apply purges or blocks"
            }
            Self::Dns => {
                "check the host name in control.endpoints, and that this edge can reach its DNS servers"
            }
            Self::CertificateName => {
                "use a name from the control plane's certificate in control.endpoints, or add this name to the \
                 certificate"
            }
            Self::CertificateExpired => {
                "renew the control plane's certificate, or correct this host's clock"
            }
            Self::CertificateUntrusted => {
                "set control.ca_file to the certificate authority (CA) that signed the control plane's certificate"
            }
            Self::ClientCertificate => {
                "the control plane rejected this edge's client certificate; control.certificate must be unexpired \
                 and signed by the control plane's tls.client_ca"
            }
            Self::ClusterKey => {
                "the control plane rejected this edge's cluster key; cluster.key_file must hold the same key on both"
            }
            Self::ConnectionRefused => {
                "check that the control plane is running, and that control.endpoints has its gRPC port"
            }
            Self::Unreachable => {
                "check the address, and that firewalls and network policies allow TCP to the control plane's gRPC port"
            }
            Self::Other => {
                "if this persists, read the control plane's log, and check that control.endpoints has its gRPC \
                 port and scheme (http or https), and that it trusts control.certificate"
            }
        }
    }
}

/// Matches third-party error text. TLS 1.3 sends these alerts after the handshake, and the h2 crate then keeps only
/// their message. The expected text comes from rustls itself.
fn is_tls_alert_message(cause: &(dyn Error + 'static)) -> bool {
    let text = cause.to_string();
    let message = |alert| rustls::Error::AlertReceived(alert).to_string();
    CLIENT_CERTIFICATE_ALERTS.into_iter().any(|alert| text.contains(&message(alert)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_type_of_a_cause_decides_and_not_its_wording() {
        let expired = rustls::Error::InvalidCertificate(Certificate::Expired);
        let alert = rustls::Error::AlertReceived(Alert::UnknownCA).to_string();
        for (error, expected) in [
            (
                io::Error::new(io::ErrorKind::ConnectionRefused, "no"),
                JoinFailure::ConnectionRefused,
            ),
            (io::Error::other(io::Error::other(expired)), JoinFailure::CertificateExpired),
            (io::Error::other(alert), JoinFailure::ClientCertificate),
            (
                io::Error::other("unauthenticated: connection refused, timed out"),
                JoinFailure::Other,
            ),
        ] {
            assert_eq!(JoinFailure::from_transport_error(&error), expected, "{error}");
        }
    }
}
