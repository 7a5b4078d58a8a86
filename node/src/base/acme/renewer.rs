//! The task that keeps a certificate fresh.

use std::{
    error::Error,
    io,
    sync::Arc,
    time::{Duration, SystemTime},
};

use parking_lot::Mutex;
use rustls::{
    RootCertStore,
    pki_types::{CertificateDer, pem::PemObject as _},
};
use tokio::{
    task::spawn_blocking,
    time::{sleep, timeout},
};
use tokio_util::sync::CancellationToken;
use wcdn_acme::{
    Account, CertificateIdentifier, account,
    error::{AcmeError, reason},
    http::{Http, MAX_RETRY_AFTER, Patience},
    order::{ORDER_TIMEOUT, order},
    renewal_info::{self, RenewalInfo},
    schedule::{self, Tries},
};
use wcdn_daemon::tls::{Certificates, TlsError};

use super::{challenges::Challenges, store::Store};
use crate::{acme::metrics::OrderMetrics, config::Acme};

/// What one task keeps, and by what means.
#[derive(Debug)]
pub(super) struct Renewer {
    acme: Acme,
    roots: Option<Arc<RootCertStore>>,
    store: Store,
    certificates: Certificates,
    challenges: Challenges,
    orders: OrderMetrics,
    status: Status,
    tries: Tries,
    /// What the authority says of the certificate.
    renewal_info: RenewalInfo,
    /// How late in the span for it this certificate is renewed, from 0 to 1.
    spread: f64,
}

/// Why the latest order brought no certificate, for the operator. Clones share it.
#[derive(Debug, Clone, Default)]
pub(super) struct Status(Arc<Mutex<Option<String>>>);

/// How long the authority may take to say when to renew.
const ADVICE_TIMEOUT: Duration = Duration::from_secs(60);

/// How often the clock is looked at while nothing is due: a machine may sleep, and be told the time.
const LOOK_EVERY: Duration = Duration::from_secs(60 * 60);

impl Status {
    pub(super) fn failure(&self) -> Option<String> {
        self.0.lock().clone()
    }
}

impl Renewer {
    /// Shows what is kept from before, if anything is. It blocks on the disk.
    pub(super) fn new(
        acme: Acme,
        store: Store,
        certificates: Certificates,
        challenges: Challenges,
        orders: OrderMetrics,
        roots: Option<Arc<RootCertStore>>,
    ) -> Self {
        let is_damaged = |error: &TlsError| match error {
            TlsError::Read { cause, .. } => cause.kind() != io::ErrorKind::NotFound,
            _ => true,
        };
        if let Err(error) = certificates.reload()
            && is_damaged(&error)
        {
            let error: &dyn Error = &error;
            tracing::warn!(error, "the stored certificate is unusable; ordering a new one");
        }
        let now = SystemTime::now();
        let tries = store.tries(now);
        let status = Status::default();
        let spread = rand::random();
        let renewal_info = RenewalInfo::default();
        let renewer = Self {
            acme,
            roots,
            store,
            certificates,
            challenges,
            orders,
            status,
            tries,
            renewal_info,
            spread,
        };
        let waits = renewer.next_try(now).duration_since(now).unwrap_or_default();
        if renewer.certificates.validity().is_none() && !waits.is_zero() {
            let waits = Duration::from_secs(waits.as_secs());
            let reason = format!(
                "an order was attempted before this restart; the next attempt is in {waits:?}"
            );
            tracing::warn!(next_in = ?waits, "no TLS certificate yet; waiting to retry after a recent order attempt");
            *renewer.status.0.lock() = Some(reason);
        }
        renewer
    }

    pub(super) fn status(&self) -> Status {
        self.status.clone()
    }

    /// Orders whenever an order is due, until `shutdown`, which also ends one under way.
    pub(super) async fn run(mut self, shutdown: CancellationToken) {
        loop {
            let waiting = shutdown.run_until_cancelled(self.wait());
            if waiting.await.is_none() {
                return;
            }
            let trying = shutdown.run_until_cancelled(Box::pin(self.attempt()));
            match trying.await {
                Some(outcome) => self.tell(outcome),
                None => return,
            }
        }
    }

    /// Waits until an order is due.
    ///
    /// # Cancel safety
    /// Cancel safe: the authority is asked again when to renew.
    async fn wait(&mut self) {
        loop {
            self.take_advice().await;
            let now = SystemTime::now();
            match self.due(now).duration_since(now) {
                Ok(left) if !left.is_zero() => {
                    let renewal_info =
                        self.renewal_info.next_poll_at.duration_since(now).unwrap_or(LOOK_EVERY);
                    sleep(left.min(renewal_info).min(LOOK_EVERY)).await;
                }
                _ => return,
            }
        }
    }

    /// Asks the authority when to renew, if that is due.
    async fn take_advice(&mut self) {
        let now = SystemTime::now();
        let is_valid = self.certificates.validity().is_some_and(|it| !it.left(now).is_zero());
        if !is_valid || !self.is_for_some() || now < self.renewal_info.next_poll_at {
            return;
        }
        let asking = timeout(ADVICE_TIMEOUT, Box::pin(self.advised())).await;
        let advised = asking.unwrap_or(Err(AcmeError::Slow(ADVICE_TIMEOUT)));
        self.renewal_info = advised.unwrap_or_else(|error| {
            let error: &dyn Error = &error;
            tracing::debug!(error, "cannot get renewal information from the certificate authority");
            self.renewal_info.postpone_poll(now)
        });
    }

    async fn advised(&self) -> Result<RenewalInfo, AcmeError> {
        let account = self.on_disk(|store| Ok(store.account())).await?;
        // Nobody gets an account for a question.
        let Some(name) = self.name().await?.filter(|_| account.is_some()) else {
            return Ok(RenewalInfo::default().postpone_poll(SystemTime::now()));
        };
        let account = self.account(Patience::default()).await?;
        renewal_info::fetch_renewal_info(&account, &name, self.spread).await
    }

    /// What the authority knows the certificate by.
    async fn name(&self) -> Result<Option<CertificateIdentifier<'static>>, AcmeError> {
        let kept = self.on_disk(|store| Ok(CertificateDer::from_pem_file(store.certificate())));
        Ok(kept.await?.ok().and_then(|certificate| renewal_info::certificate_id(&certificate)))
    }

    fn due(&self, now: SystemTime) -> SystemTime {
        let is_for_all = self.acme.names.iter().all(|name| self.certificates.is_for(name));
        let renewal = self.renewal().filter(|_| is_for_all).unwrap_or(now);
        renewal.max(self.next_try(now))
    }

    /// Whether the certificate is for a name that is wanted: others are nobody's business any more.
    fn is_for_some(&self) -> bool {
        self.acme.names.iter().any(|name| self.certificates.is_for(name))
    }

    fn is_fresh(&self, now: SystemTime) -> bool {
        self.renewal().is_some_and(|renewal| renewal > now)
    }

    /// When the certificate is to be renewed, if there is one.
    fn renewal(&self) -> Option<SystemTime> {
        let validity = self.certificates.validity()?;
        let advised =
            self.renewal_info.renewal.map(|advised| advised.min(schedule::latest(validity)));
        Some(advised.unwrap_or_else(|| schedule::renewal(validity, self.spread)))
    }

    fn next_try(&self, now: SystemTime) -> SystemTime {
        self.tries.next(self.acme.retry.duration(), MAX_RETRY_AFTER, now)
    }

    /// One order, from the note that it begins to the certificate in use.
    ///
    /// # Cancel safety
    /// What is kept is whole, and says that a try began.
    async fn attempt(&mut self) -> Result<(), AcmeError> {
        // Whoever renews when it was advised to, and says so, is spared limits. An authority may find fault with it.
        let says_so =
            self.renewal_info.renewal.is_some() && self.is_for_some() && !self.tries.have_failed();
        let old = if says_so { self.name().await? } else { None };
        self.tries = self.tries.begun(SystemTime::now());
        self.keep_tries().await?;
        let patience = Patience::default();
        let ordering = timeout(ORDER_TIMEOUT, self.order(old, patience.clone())).await;
        let outcome = ordering.unwrap_or(Err(AcmeError::Slow(ORDER_TIMEOUT)));
        if outcome.is_ok() {
            // Whether the new one is to be renewed as well is part of whether all is well.
            self.renewal_info = RenewalInfo::default();
            self.take_advice().await;
        }
        self.tries = match (&outcome, patience.take()) {
            (Ok(()), _) if self.is_fresh(SystemTime::now()) => self.tries.succeeded(),
            // It is due again already, as with a clock that is wrong: that must not go on and on.
            (Ok(()), _) => self.tries,
            (Err(_), Some(wait)) => self.tries.asked_to_wait(SystemTime::now(), wait),
            (Err(_), None) => return outcome,
        };
        // The certificate is in use, whatever the disk says now.
        let kept = self.keep_tries().await;
        outcome.and(kept)
    }

    async fn order(
        &self,
        old: Option<CertificateIdentifier<'static>>,
        patience: Patience,
    ) -> Result<(), AcmeError> {
        let publish = |token: String, authorization: String| {
            let problem = "the challenge token is invalid, or too many challenges are pending";
            let proof = self.challenges.prove(&token, &authorization);
            std::future::ready(proof.ok_or_else(|| problem.to_owned()))
        };
        let ordered = match self.account(patience).await {
            Ok(account) => order(&account, &self.acme.names, old, publish).await,
            Err(error) => Err(error),
        };
        if let Err(AcmeError::NoAccount) = ordered {
            self.on_disk(Store::forget_account).await?;
        }
        let (pem, names) = (ordered?, self.acme.names.clone());
        self.on_disk(move |store| take(store, &pem, &names)).await?;
        let certificates = self.certificates.clone();
        self.on_disk(move |_| certificates.reload().map_err(AcmeError::Unusable)).await?;
        Ok(())
    }

    /// The account from before, or a new one.
    async fn account(&self, patience: Patience) -> Result<Account, AcmeError> {
        let http = Http::new(self.roots.as_ref(), patience);
        let saved = self.on_disk(|store| Ok(store.account())).await?;
        let (account, changed) =
            account::open(http, &self.acme.directory, &self.acme.contact, saved).await?;
        if let Some(changed) = changed {
            self.on_disk(move |store| store.keep_account(&changed)).await?;
        }
        Ok(account)
    }

    async fn keep_tries(&self) -> Result<(), AcmeError> {
        let tries = self.tries;
        self.on_disk(move |store| store.keep_tries(tries)).await
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Store) -> Result<T, AcmeError> + Send + 'static,
    ) -> Result<T, AcmeError> {
        let store = self.store.clone();
        let working = spawn_blocking(move || work(&store)).await;
        // It fails only when the runtime ends.
        working.unwrap_or_else(|error| {
            let (path, cause) = (self.store.certificate(), io::Error::other(error));
            Err(AcmeError::Disk { path, cause })
        })
    }

    fn tell(&mut self, outcome: Result<(), AcmeError>) {
        let (now, names) = (SystemTime::now(), &self.acme.names);
        let validity = self.certificates.validity();
        let days = validity.map_or(0, |it| it.left(now).as_secs() / (24 * 60 * 60));
        let Err(error) = outcome else {
            self.orders.issued.inc();
            self.spread = rand::random();
            *self.status.0.lock() = None;
            tracing::info!(?names, expires_in_days = days, "certificate issued");
            return;
        };
        self.orders.failed.inc();
        *self.status.0.lock() = Some(reason(&error));
        let again_in = self.next_try(now).duration_since(now).unwrap_or_default();
        let error: &dyn Error = &error;
        match validity {
            Some(_) => tracing::warn!(
                error,
                ?names,
                ?again_in,
                expires_in_days = days,
                "cannot renew the certificate; keeping the current one"
            ),
            None => tracing::warn!(
                error,
                ?names,
                ?again_in,
                "no TLS certificate yet; TLS handshakes fail until one is issued"
            ),
        }
    }
}

/// Looks at what was issued, and puts it in the place of the certificate if it does.
fn take(store: &Store, pem: &str, names: &[String]) -> Result<(), AcmeError> {
    let file = store.keep_issued(pem)?;
    let issued = Certificates::load(&file, &file).map_err(AcmeError::Unusable)?;
    if !names.iter().all(|name| issued.is_for(name)) {
        return Err(AcmeError::Useless("does not cover all requested domains"));
    }
    if issued.validity().is_none_or(|it| it.left(SystemTime::now()).is_zero()) {
        return Err(AcmeError::Useless("has already expired; check this host's clock"));
    }
    store.take_issued()
}
