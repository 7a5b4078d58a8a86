//! The certificate that viewers are shown.

mod acme;

use std::path::PathBuf;

use serde::{Deserialize, Serialize};
use wcdn_daemon::config::Problems;
use wcdn_types::Span;

pub use self::acme::Acme;
pub(crate) use self::acme::MAX_CERTIFICATE_NAMES;
use super::{Control, Identity, Listen};

/// Files of the certificate, which are read again when they change, or the authority that it is ordered from.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Tls {
    /// The certificate and those that lead to its root, PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub certificate: Option<PathBuf>,
    /// Its private key, PEM.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub key: Option<PathBuf>,
    /// PEM file with the wildcard certificate chain for the sites domain.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sites_certificate: Option<PathBuf>,
    /// PEM file with the private key of `sites_certificate`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sites_key: Option<PathBuf>,
    /// The authority that the node orders its certificate from, in the place of files.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acme: Option<Acme>,
    /// Whether browsers are told to come by TLS only, and for how long.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hsts: Option<Hsts>,
}

/// HTTP Strict Transport Security (RFC 6797): said over TLS, and never without it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Hsts {
    /// How long browsers remember it; zero makes them forget.
    pub max_age: Span,
    /// Whether it holds for every name below this one.
    pub include_subdomains: bool,
    /// Whether makers of browsers may ship it with them. It cannot be taken back for months.
    pub preload: bool,
}

impl Default for Hsts {
    fn default() -> Self {
        Self { max_age: YEAR, include_subdomains: false, preload: false }
    }
}

/// What lists that browsers ship with ask for (hstspreload.org).
const YEAR: Span = Span::secs(365 * 24 * 60 * 60);

impl Tls {
    pub(super) fn check(
        &self,
        node: &Identity,
        listen: &Listen,
        control: &Control,
        problems: &mut Problems,
    ) {
        // A control plane supplies the certificates of custom domains.
        let has_site_certificates = self.sites_certificate.is_some() || control.is_given();
        let needs_pair = !has_site_certificates || self.certificate.is_some() || self.key.is_some();
        for (key, path) in [("tls.certificate", &self.certificate), ("tls.key", &self.key)] {
            match (path, &self.acme) {
                (Some(_), Some(_)) => {
                    problems.push(key, "cannot be combined with tls.acme; remove one of them")
                }
                (None, None) if listen.tls.is_some() && needs_pair => {
                    problems.push(key, "is missing; listen.tls requires it unless tls.acme is set");
                }
                _ => {}
            }
        }
        match (&self.sites_certificate, &self.sites_key) {
            (Some(_), None) => {
                problems.push("tls.sites_key", "is missing; tls.sites_certificate requires it")
            }
            (None, Some(_)) => {
                problems.push("tls.sites_certificate", "is missing; tls.sites_key requires it")
            }
            _ => {}
        }
        if let Some(acme) = &self.acme {
            acme.check(node, listen, problems);
        }
        if let Some(hsts) = &self.hsts {
            hsts.check(listen, problems);
        }
    }
}

impl Hsts {
    /// `Strict-Transport-Security`.
    pub fn header(&self) -> String {
        let mut header = format!("max-age={}", self.max_age.duration().as_secs());
        if self.include_subdomains {
            header.push_str("; includeSubDomains");
        }
        if self.preload {
            header.push_str("; preload");
        }
        header
    }

    /// Returns the policy for custom domains, whose subdomains and preload status are not the operator's to decide.
    pub(crate) fn max_age_only(&self) -> Self {
        Self { include_subdomains: false, preload: false, ..*self }
    }

    fn check(&self, listen: &Listen, problems: &mut Problems) {
        if listen.tls.is_none() {
            problems.push(
                "tls.hsts",
                "requires listen.tls, because the HSTS header is only sent over TLS",
            );
        }
        if self.preload && !(self.include_subdomains && self.max_age >= YEAR) {
            problems.push(
                "tls.hsts.preload",
                "is true; HSTS preload lists require include_subdomains and a max_age of at least 365d",
            );
        }
    }
}
