//! Certificate selection by SNI.

use std::sync::Arc;

use rustls::{
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use wcdn_daemon::tls::{Certificates, covers_name};
use wcdn_types::site::Subdomain;

use super::{Hosting, hosts::with_normalized};

impl Hosting {
    /// Returns the certificate for an SNI name: the custom domain's, the wildcard for sites, or the default.
    pub(super) fn select_certificate(
        &self,
        server_name: Option<&str>,
    ) -> Option<Arc<CertifiedKey>> {
        let hosts = self.hosts.load();
        let wildcard = || self.wildcard_certificate.as_ref()?.current();
        let of_site = |name: &str| match (hosts.certificate(name), hosts.subdomain(name)) {
            (Some(custom), _) => Some(Arc::clone(&custom.key)),
            (None, Some(Subdomain::Site(_))) => wildcard(),
            (None, Some(Subdomain::WalrusSite(_))) => {
                wildcard().filter(|key| covers_name(key, name))
            }
            (None, _) => None,
        };
        server_name
            .and_then(|name| with_normalized(name.as_bytes(), of_site))
            .or_else(|| self.default_certificate.as_ref().and_then(Certificates::current))
    }

    /// Returns whether the edge has a certificate for a host name.
    pub(crate) fn has_certificate(&self, host: &str) -> bool {
        self.select_certificate(Some(host)).is_some_and(|key| covers_name(&key, host))
    }

    /// Returns whether the edge's own certificate covers a `Host` header.
    pub(super) fn is_own_host(&self, host: &[u8]) -> bool {
        let certificate = self.default_certificate.as_ref().and_then(Certificates::current);
        with_normalized(host, |host| Some(covers_name(&*certificate?, host))).unwrap_or(false)
    }

    /// Returns whether a TLS connection that was opened for `server_name` may carry requests for `host`.
    ///
    /// Equal names always pass, because a new connection would get the same certificate.
    pub(crate) fn connection_covers(&self, server_name: Option<&str>, host: &[u8]) -> bool {
        let covers = |host: &str| {
            let is_same = server_name.is_some_and(|name| name.eq_ignore_ascii_case(host));
            let is_in_certificate =
                || self.select_certificate(server_name).is_some_and(|key| covers_name(&key, host));
            Some(is_same || is_in_certificate())
        };
        with_normalized(host, covers).unwrap_or(false)
    }
}

impl ResolvesServerCert for Hosting {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        self.select_certificate(hello.server_name())
    }
}
