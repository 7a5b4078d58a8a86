//! Decides when a domain needs its next DNS check, certificate order or expiry warning.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use serde::Deserialize as _;
use wcdn_acme::{
    http::MAX_RETRY_AFTER,
    schedule::{self, Tries},
};
use wcdn_config::Sites;
use wcdn_daemon::tls::Validity;
use wcdn_store::{
    domains::model::{Certificate, Domain},
    sealing::Sealer,
};

use super::certificate::open_key;

/// Minimum interval between automatic DNS checks of a domain that has a problem.
pub(super) const MIN_RECHECK_MS: u64 = 10_000;

/// Time for edges to learn a newly verified host name before the certificate authority requests it.
const PROPAGATION_MS: u64 = 3_000;

/// Bounds of the delay between orders for a host name that may not reach the edges. The minimum is a multiple of
/// `sites.acme.retry`.
const SLOW_RETRY_FACTOR: u32 = 12;
const MAX_SLOW_RETRY: Duration = Duration::from_secs(86_400);

/// How long before it expires a certificate that is not renewed automatically is reported.
const EXPIRY_WARNING_MS: u64 = 14 * 86_400_000;

/// The inputs of scheduling decisions. All times are in Unix milliseconds.
#[derive(Debug, Clone, Copy)]
pub(super) struct Schedule<'a> {
    pub(super) config: &'a Sites,
    pub(super) sealer: &'a Sealer,
    pub(super) now_ms: u64,
}

impl Schedule<'_> {
    /// Sets the time of the domain's next check, and warns about a certificate that the tenant must replace.
    pub(super) fn apply(self, domain: &mut Domain) {
        let mut warning_at = None;
        if let Some(certificate) = domain.certificate.as_ref().filter(|_| !self.uses_acme(domain)) {
            let warn_at = certificate.expires_at_ms.saturating_sub(EXPIRY_WARNING_MS);
            let expiry = jiff::Timestamp::try_from(to_time(certificate.expires_at_ms));
            let expiry = expiry.unwrap_or(jiff::Timestamp::MAX);
            domain.status.certificate_problem = if !self.has_key(domain, certificate) {
                "the private key cannot be decrypted because the cluster key changed; \
                 upload the certificate again"
                    .to_owned()
            } else if warn_at <= self.now_ms {
                format!("the certificate is valid only until {expiry}; upload a new one")
            } else {
                warning_at = Some(warn_at);
                String::new()
            };
        }
        let others = [warning_at, self.order_at(domain), self.renewal_poll_at(domain)];
        domain.next_check_at_ms =
            others.into_iter().flatten().fold(self.dns_check_at(domain), u64::min);
    }

    /// Returns when to order a certificate, or `None` if no order is planned.
    pub(super) fn order_at(self, domain: &Domain) -> Option<u64> {
        if !self.uses_acme(domain) {
            return None;
        }
        let (status, mut retry) = (&domain.status, self.config.acme.retry.duration());
        // A renewal ignores DNS problems, so that they cannot take HTTPS down.
        if status.dns_problem_since_ms != 0 && !self.has_unexpired(domain) {
            let resolves =
                status.routing.lookup_error.is_empty() && !status.routing.found.is_empty();
            if !resolves || !status.ownership.is_confirmed() {
                return None;
            }
            // Only an order shows whether unknown addresses reach the edges, but failures count against rate limits.
            let age_ms = status.checked_at_ms.saturating_sub(status.dns_problem_since_ms);
            let delay = Duration::from_millis(age_ms / 2).min(MAX_SLOW_RETRY);
            retry = delay.max(retry * SLOW_RETRY_FACTOR);
        }
        let backoff_ends = backoff(domain).next(retry, MAX_RETRY_AFTER, to_time(self.now_ms));
        let propagated_at = domain.status.verified_at_ms + PROPAGATION_MS;
        Some(self.renewal_at(domain).max(to_ms(backoff_ends)).max(propagated_at))
    }

    /// Returns when to fetch renewal information (ARI), or `None` if the certificate is not an automatic one.
    pub(super) fn renewal_poll_at(self, domain: &Domain) -> Option<u64> {
        (self.uses_acme(domain) && self.has_unexpired(domain))
            .then_some(domain.status.next_renewal_poll_at_ms)
    }

    /// Returns when to replace the certificate: 0 if there is no usable one.
    pub(super) fn renewal_at(self, domain: &Domain) -> u64 {
        let Some(certificate) = domain.certificate.as_ref().filter(|it| self.has_key(domain, it))
        else {
            return 0;
        };
        let validity = Validity {
            not_before: to_time(certificate.not_before_ms),
            not_after: to_time(certificate.expires_at_ms),
        };
        match domain.status.suggested_renewal_at_ms {
            Some(suggested) => suggested.min(to_ms(schedule::latest(validity))),
            None => to_ms(schedule::renewal(validity, jitter(certificate))),
        }
    }

    pub(super) fn uses_acme(self, domain: &Domain) -> bool {
        let is_uploaded = domain.certificate.as_ref().is_some_and(|it| it.is_uploaded);
        self.config.acme.agree_to_terms && domain.is_verified && !is_uploaded
    }

    /// Returns when to check DNS. While there is a problem, the interval is a tenth of the newest problem's age.
    fn dns_check_at(self, domain: &Domain) -> u64 {
        let (status, interval) = (&domain.status, self.config.check_interval.duration());
        let interval = u64::try_from(interval.as_millis()).unwrap_or(u64::MAX);
        let lookup_error_since_ms =
            status.ownership.lookup_error_since_ms.max(status.routing.lookup_error_since_ms);
        let delay = match status.dns_problem_since_ms.max(lookup_error_since_ms) {
            0 if domain.is_verified => interval,
            0 => MIN_RECHECK_MS,
            since => (status.checked_at_ms.saturating_sub(since) / 10).max(MIN_RECHECK_MS),
        };
        status.checked_at_ms + delay.min(interval)
    }

    fn has_unexpired(self, domain: &Domain) -> bool {
        domain.certificate.as_ref().is_some_and(|it| it.expires_at_ms > self.now_ms)
    }

    fn has_key(self, domain: &Domain, certificate: &Certificate) -> bool {
        open_key(self.sealer, &domain.host, certificate).is_some()
    }
}

/// Returns the backoff state of the domain's orders.
fn backoff(domain: &Domain) -> Tries {
    Tries::deserialize(&domain.status.order_backoff).unwrap_or_default()
}

pub(super) fn update_backoff(domain: &mut Domain, change: impl FnOnce(Tries) -> Tries) {
    domain.status.order_backoff = serde_json::json!(change(backoff(domain)));
}

/// Returns a number from 0 to 1 that is constant for a certificate, so that renewals are spread out.
pub(super) fn jitter(certificate: &Certificate) -> f64 {
    f64::from(blake3::hash(certificate.id.as_bytes()).as_bytes()[0]) / 255.0
}

pub(super) fn to_ms(time: SystemTime) -> u64 {
    let elapsed = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX)
}

fn to_time(ms: u64) -> SystemTime {
    UNIX_EPOCH + Duration::from_millis(ms)
}

#[cfg(test)]
mod tests {
    use super::{super::certificate::seal_key, *};

    const DAY: u64 = 86_400_000;

    #[test]
    fn orders_for_unknown_addresses_slow_from_hourly_to_daily_until_dns_is_correct() {
        let (mut config, sealer) = (Sites::default(), Sealer::new([&[1; 32]]));
        config.acme.agree_to_terms = true;
        let schedule = Schedule { config: &config, sealer: &sealer, now_ms: 9 * DAY };
        let mut domain = Domain { is_verified: true, ..Domain::default() };
        domain.status.routing.found = vec!["192.0.2.1".to_owned()];
        domain.status.checked_at_ms = 9 * DAY;
        update_backoff(&mut domain, |tries| tries.begun(to_time(9 * DAY)));
        for (since, delay) in [(9 * DAY, DAY / 24), (DAY, DAY), (0, 300_000)] {
            domain.status.dns_problem_since_ms = since;
            assert_eq!(schedule.order_at(&domain), Some(9 * DAY + delay + 1_000));
        }
    }

    #[test]
    fn renewal_ignores_dns_problems_until_expiry_and_uploads_get_a_warning() {
        let (mut config, sealer) = (Sites::default(), Sealer::new([&[1; 32]]));
        config.acme.agree_to_terms = true;
        let on_day = |day| Schedule { config: &config, sealer: &sealer, now_ms: day * DAY };
        let mut domain = Domain { is_verified: true, ..Domain::default() };
        domain.status.dns_problem_since_ms = 1;
        assert_eq!(on_day(1).order_at(&domain), None, "a first order waits for DNS");

        domain.certificate = Some(Certificate {
            id: "a".into(),
            chain_pem: String::new(),
            issuer: String::new(),
            not_before_ms: 0,
            expires_at_ms: 90 * DAY,
            is_uploaded: false,
            sealed_key: seal_key(&sealer, "", b"key"),
        });
        assert!((60 * DAY..=63 * DAY).contains(&on_day(1).order_at(&domain).unwrap()));
        assert_eq!(on_day(90).order_at(&domain), None);
        domain.status.suggested_renewal_at_ms = Some(100 * DAY);
        assert_eq!(on_day(1).order_at(&domain), Some(75 * DAY));

        domain.certificate.as_mut().unwrap().is_uploaded = true;
        assert_eq!(on_day(80).order_at(&domain), None);
        on_day(75).apply(&mut domain);
        assert_eq!(domain.certificate_failure(), None);
        on_day(76).apply(&mut domain);
        assert!(domain.certificate_failure().unwrap().contains("until 1970-04-01T00:00:00Z"));
    }
}
