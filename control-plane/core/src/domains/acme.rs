//! Certificate orders and renewal information for one domain.

use std::time::{Duration, SystemTime};

use tokio::{sync::Semaphore, time::timeout};
use tokio_rustls::rustls::pki_types::{CertificateDer, pem::PemObject as _};
use wcdn_acme::{
    Account, CertificateIdentifier,
    account::{self, SavedAccount},
    error::{AcmeError, reason},
    http::{Http, Patience},
    order::{ORDER_TIMEOUT, order},
    renewal_info::{self, RenewalInfo},
    schedule::Tries,
};
use wcdn_daemon::fair::Capacity;
use wcdn_store::{
    StoreError,
    domains::{
        change::Updater,
        model::{Certificate, Challenge, Domain},
    },
    jobs::FencingToken,
    now_ms,
};

use super::{
    DomainManager,
    certificate::{self, InvalidCertificate},
    schedule::{jitter, to_ms, update_backoff},
};

const RENEWAL_INFO_TIMEOUT: Duration = Duration::from_secs(60);

/// The ACME client of the control plane that holds the job's lease.
#[derive(Debug)]
pub(super) struct AcmeClient {
    manager: DomainManager,
    fence: FencingToken,
    /// Serializes access to the stored account, so that concurrent orders create only one.
    account_permit: Semaphore,
}

#[derive(Debug, thiserror::Error)]
enum OrderError {
    #[error(transparent)]
    Acme(#[from] AcmeError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("the issued certificate {0}")]
    Invalid(#[from] InvalidCertificate),
}

impl AcmeClient {
    pub(super) fn new(manager: DomainManager, fence: FencingToken) -> Self {
        Self { manager, fence, account_permit: Semaphore::new(1) }
    }

    /// Orders a certificate, and stores it or the reason for the failure.
    ///
    /// # Cancel safety
    /// The attempt is stored as failed before it starts, so an interrupted order is retried after the backoff.
    pub(super) async fn order(&self, domain: &Domain) -> Result<(), StoreError> {
        if !self.admit_order(domain).await? {
            return Ok(());
        }
        // Naming the replaced certificate lifts rate limits, but may be why the previous attempt was rejected.
        let names_replaced = domain.status.suggested_renewal_at_ms.is_some()
            && domain.certificate_failure().is_none();
        let replaced = domain.certificate.as_ref().filter(|_| names_replaced).and_then(ari_id);
        let begin = |current: &mut Domain| {
            update_backoff(current, |tries| tries.begun(SystemTime::now()));
            if is_trial(domain) {
                // A growing backoff would delay HTTPS for hours after the tenant switches DNS.
                update_backoff(current, Tries::succeeded);
            }
        };
        if self.update(domain, begin).await?.is_none() {
            return Ok(());
        }
        let retry_after = Patience::default();
        let attempt = Box::pin(self.attempt(domain, replaced, retry_after.clone()));
        let outcome = timeout(ORDER_TIMEOUT, attempt).await;
        let outcome = match outcome.unwrap_or_else(|_| Err(AcmeError::Slow(ORDER_TIMEOUT).into())) {
            Ok(certificate) => Ok(certificate),
            Err(OrderError::Store(error)) => return Err(error),
            Err(OrderError::Acme(AcmeError::NoAccount)) => {
                self.save_account(None).await?;
                Err("the certificate authority no longer knows the ACME account; \
                     the next order creates one"
                    .to_owned())
            }
            Err(OrderError::Acme(AcmeError::Unproved { reason })) => Err(format!(
                "the certificate authority cannot validate the domain; its port 80 must reach the edges: {reason}"
            )),
            Err(error) => Err(reason(&error)),
        };
        match &outcome {
            Ok(_) => tracing::info!(host = domain.host, "certificate issued for a custom domain"),
            Err(problem) => {
                tracing::warn!(host = domain.host, problem, "certificate order failed");
            }
        }
        self.update(domain, |current| {
            current.challenge = None;
            // During the order, the tenant may have uploaded a certificate, or the host name may have moved.
            if !self.manager.schedule().uses_acme(current) {
                return;
            }
            match outcome {
                Ok(certificate) => {
                    replace_certificate(current, Some(certificate));
                    let routing = &domain.status.routing;
                    current.status.validated_routes =
                        if routing.is_unrecognized { routing.found.clone() } else { Vec::new() };
                    current.status.summarize_dns();
                }
                Err(problem) if is_trial(domain) => current.status.trial_problem = problem,
                Err(problem) => current.status.certificate_problem = problem,
            }
            if let Some(wait) = retry_after.take() {
                update_backoff(current, |tries| tries.asked_to_wait(SystemTime::now(), wait));
            }
        })
        .await
        .map(drop)
    }

    /// Counts an order against the account's limit, or postpones it. A renewal's first attempt is never postponed.
    async fn admit_order(&self, domain: &Domain) -> Result<bool, StoreError> {
        const PROBLEM: &str = "too many certificates were ordered in the last 3 hours (sites.acme.max_orders); \
                               the order is retried automatically";
        let DomainManager { store, config, .. } = &self.manager;
        // A tenth is left for the renewals that become due later. Trials leave half for other orders.
        let orders = config.acme.max_orders as usize;
        let limit = match (&domain.certificate, domain.certificate_failure()) {
            _ if is_trial(domain) => orders.div_ceil(2),
            (None, _) => orders - orders / 10,
            (Some(_), Some(_)) => orders,
            (Some(_), None) => 0,
        };
        let limit = (limit > 0).then(|| Capacity::of_total(limit));
        if store.count_certificate_order(domain, limit, now_ms(), self.fence).await? {
            return Ok(true);
        }
        let postpone = |current: &mut Domain| {
            if !is_trial(domain) {
                PROBLEM.clone_into(&mut current.status.certificate_problem);
            }
            update_backoff(current, |tries| {
                tries.asked_to_wait(SystemTime::now(), config.acme.retry.duration())
            });
        };
        self.update(domain, postpone).await.map(|_| false)
    }

    /// Fetches and stores the renewal time that the certificate authority suggests.
    pub(super) async fn poll_renewal_info(
        &self,
        domain: &Domain,
    ) -> Result<Option<Domain>, StoreError> {
        let fetch = timeout(RENEWAL_INFO_TIMEOUT, Box::pin(self.fetch_renewal_info(domain)));
        let info = fetch.await.ok().flatten();
        let info = info.unwrap_or_else(|| RenewalInfo::default().postpone_poll(SystemTime::now()));
        self.update(domain, |current| {
            if current.certificate_id() != domain.certificate_id() {
                return;
            }
            let status = &mut current.status;
            status.suggested_renewal_at_ms =
                info.renewal.map(to_ms).or(status.suggested_renewal_at_ms);
            status.next_renewal_poll_at_ms = to_ms(info.next_poll_at);
            // The backoff keeps growing while new certificates are due at once, as they are with a wrong clock.
            let schedule = self.manager.schedule();
            if schedule.renewal_at(current) > schedule.now_ms {
                update_backoff(current, Tries::succeeded);
                current.status.certificate_problem.clear();
            }
        })
        .await
    }

    /// Re-encrypts the account after a cluster key rotation.
    pub(super) async fn reseal_account(&self) -> Result<(), StoreError> {
        let _permit = self.account_permit.acquire().await;
        self.load_account().await.map(drop)
    }

    async fn attempt(
        &self,
        domain: &Domain,
        replaced: Option<CertificateIdentifier<'static>>,
        retry_after: Patience,
    ) -> Result<Certificate, OrderError> {
        let account = self.open_account(retry_after).await?;
        let publish = |token: String, key_authorization: String| async move {
            let challenge = Some(Challenge { token, key_authorization });
            match self.update(domain, |current| current.challenge = challenge).await {
                Ok(Some(_)) => Ok(()),
                Ok(None) => Err("the domain was removed".to_owned()),
                Err(_) => Err("the challenge could not be stored".to_owned()),
            }
        };
        let pem = order(&account, std::slice::from_ref(&domain.host), replaced, publish).await?;
        Ok(certificate::validate(&domain.host, &pem, &pem, &self.manager.sealer)?)
    }

    async fn fetch_renewal_info(&self, domain: &Domain) -> Option<RenewalInfo> {
        let certificate = domain.certificate.as_ref()?;
        let id = ari_id(certificate)?;
        let account = self.open_account(Patience::default()).await.ok()?;
        let info = renewal_info::fetch_renewal_info(&account, &id, jitter(certificate)).await;
        info.inspect_err(|error| tracing::debug!(%error, "cannot get renewal information")).ok()
    }

    async fn open_account(&self, retry_after: Patience) -> Result<Account, OrderError> {
        let (acme, roots) = (&self.manager.config.acme, self.manager.acme_roots.as_ref());
        let permit = self.account_permit.acquire().await;
        let saved = self.load_account().await?;
        // Restoring an unchanged account writes nothing, so a slow server need not delay other orders.
        let _permit = saved.as_ref().is_none_or(|it| it.contact != acme.contact).then_some(permit);
        let http = Http::new(roots, retry_after);
        let (account, changed) = account::open(http, &acme.directory, &acme.contact, saved).await?;
        if let Some(changed) = changed {
            self.save_account(Some(serde_json::json!(changed).to_string().as_bytes())).await?;
        }
        Ok(account)
    }

    /// Loads the account, and re-encrypts it if the previous cluster key protects it.
    async fn load_account(&self) -> Result<Option<SavedAccount>, StoreError> {
        let DomainManager { store, sealer, config, .. } = &self.manager;
        let directory = &config.acme.directory;
        let sealed = store.in_time(store.acme_account(directory)).await?;
        let Some(secret) = sealed.and_then(|sealed| sealer.open(directory, &sealed)) else {
            return Ok(None);
        };
        if secret.needs_reseal {
            self.save_account(Some(&secret.bytes)).await?;
        }
        Ok(SavedAccount::parse(&secret.bytes))
    }

    async fn save_account(&self, json: Option<&[u8]>) -> Result<(), StoreError> {
        let DomainManager { store, sealer, config, .. } = &self.manager;
        let directory = &config.acme.directory;
        let sealed = json.map(|json| sealer.seal(directory, json));
        store.save_acme_account(directory, sealed.as_deref(), self.fence).await
    }

    async fn update(
        &self,
        domain: &Domain,
        change: impl FnOnce(&mut Domain) + Send,
    ) -> Result<Option<Domain>, StoreError> {
        self.manager.update(domain, Updater::Job(self.fence), change).await
    }
}

/// Replaces a domain's certificate, and clears the state that describes the previous one.
pub(super) fn replace_certificate(domain: &mut Domain, certificate: Option<Certificate>) {
    domain.certificate = certificate;
    domain.status.certificate_problem.clear();
    (domain.status.suggested_renewal_at_ms, domain.status.next_renewal_poll_at_ms) = (None, 0);
}

/// Returns whether an order is a first one despite a DNS problem. Its failure is not reported to the tenant, who may
/// not have moved the domain's traffic yet.
fn is_trial(domain: &Domain) -> bool {
    domain.certificate.is_none() && domain.status.dns_problem_since_ms != 0
}

fn ari_id(certificate: &Certificate) -> Option<CertificateIdentifier<'static>> {
    let leaf = CertificateDer::from_pem_slice(certificate.chain_pem.as_bytes()).ok()?;
    renewal_info::certificate_id(&leaf)
}
