//! The background job that checks domains, orders their certificates and re-encrypts their keys.

use std::{sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use wcdn_daemon::fair::{Capacity, FairSemaphore, OwnerKey};
use wcdn_store::{
    StoreError,
    domains::{change::Updater, model::Domain},
    jobs::FencingToken,
    now_ms,
};

use super::{
    DomainManager,
    acme::AcmeClient,
    certificate::{open_key, seal_key},
};
use crate::jobs::{ItemTasks, Job, LeasedJobs, record_item};

const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Interval between searches for old ciphertexts and schedules. Other control planes may write them during a rollout.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(60 * 60);
const RECONCILE_BATCH_SIZE: usize = 50;

/// Domains that are processed at once.
const DOMAIN_SLOTS: Capacity = Capacity { shared: 32, reserved: 16 };

/// The job, for the duration of one lease.
#[derive(Debug)]
pub(super) struct DomainJob {
    manager: DomainManager,
    fence: FencingToken,
    acme: AcmeClient,
}

impl DomainJob {
    pub(super) fn new(manager: DomainManager, fence: FencingToken) -> Self {
        Self { acme: AcmeClient::new(manager.clone(), fence), manager, fence }
    }

    pub(super) fn add_to(self, leased: &mut LeasedJobs) {
        let job = Arc::new(self);
        let state = (Arc::clone(&job), ItemTasks::default(), FairSemaphore::new(DOMAIN_SLOTS));
        let check = Job::new("check-domains", state, |(job, tasks, slots)| {
            job.start_due_domains(tasks, slots).boxed()
        });
        leased.add(check.every(POLL_INTERVAL).delayed());
        let reconcile = Job::new("reconcile-domains", job, |job| job.reconcile().boxed());
        leased.add(reconcile.every(RECONCILE_INTERVAL));
    }

    /// Starts a task for each due domain whose owner has a free slot.
    async fn start_due_domains(
        self: &Arc<Self>,
        tasks: &mut ItemTasks<(String, String)>,
        slots: &FairSemaphore,
    ) -> Result<(), StoreError> {
        let store = &self.manager.store;
        tasks.collect_finished();
        let due = store.in_time(store.due_domains(now_ms(), 2 * DOMAIN_SLOTS.total())).await?;
        for domain in due {
            let key = (domain.vault.clone(), domain.host.clone());
            if !tasks.is_running(&key)
                && let Some(slot) = slots.try_acquire(OwnerKey::new(&domain.owner))
            {
                let job = Arc::clone(self);
                tasks.start(key, async move {
                    let host = domain.host.clone();
                    record_item(host, Box::pin(job.process(domain)).await);
                    drop(slot);
                });
            }
        }
        Ok(())
    }

    async fn process(&self, domain: Domain) -> Result<(), StoreError> {
        let manager = &self.manager;
        let is_due = |time: Option<u64>| time.is_some_and(|time| time <= now_ms());
        let mut domain = manager.check_dns(&domain, Updater::Job(self.fence)).await?;
        if let Some(current) = &domain
            && is_due(manager.schedule().renewal_poll_at(current))
        {
            domain = self.acme.poll_renewal_info(current).await?;
        }
        match domain {
            Some(domain) if is_due(manager.schedule().order_at(&domain)) => {
                self.acme.order(&domain).await
            }
            _ => Ok(()),
        }
    }

    /// Applies configuration changes to stored domains: re-encrypts the account and the private keys after a cluster
    /// key rotation, schedules orders after ACME is enabled, and follows a change of `sites.url_scheme`.
    async fn reconcile(&self) -> Result<(), StoreError> {
        self.acme.reseal_account().await?;
        let DomainManager { store, sealer, .. } = &self.manager;
        let stale_key = |domain: &Domain| {
            let key = open_key(sealer, &domain.host, domain.certificate.as_ref()?);
            key.filter(|key| key.needs_reseal)
        };
        let reseal_key = |domain: &mut Domain| {
            if let (Some(key), Some(certificate)) = (stale_key(domain), &mut domain.certificate) {
                certificate.sealed_key = seal_key(sealer, &domain.host, &key.bytes);
            }
        };
        let hosts = store.in_time(store.verified_hosts()).await?;
        let hosts: Vec<String> = hosts.into_iter().map(|custom| custom.host).collect();
        for batch in hosts.chunks(RECONCILE_BATCH_SIZE) {
            for domain in store.in_time(store.verified_domains(batch)).await? {
                let order_at = self.manager.schedule().order_at(&domain);
                let is_late = order_at.is_some_and(|time| time < domain.next_check_at_ms);
                let is_outdated = self.manager.is_reachable(&domain) != domain.is_reachable;
                // Every update also reschedules the domain, and decides again whether it is reachable.
                if is_late || is_outdated || stale_key(&domain).is_some() {
                    self.manager.update(&domain, Updater::Job(self.fence), reseal_key).await?;
                }
            }
        }
        Ok(())
    }
}
