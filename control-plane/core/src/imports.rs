//! Imports of files from a Tusky account, a list of content already on Walrus, or a vault's catalog.
//!
//! ```text
//! list the account ─► plan the import ─► transfer in batches ─┬─► linked: already on Walrus
//!                                                             └─► copied: ingested as an upload
//! ```
//!
//! One control plane at a time runs imports, one after another. Each imported file is recorded by its ID in the
//! account, so resuming after a crash or importing the account again transfers nothing twice.

mod blob_files;
mod chain;
mod ciphertext;
mod expiry;
mod linking;
mod moving;
mod names;
pub mod ops;
mod presence;
mod quilt_cache;
mod quilt_lengths;
mod quilts;
mod reading;
mod resolving;

use std::{fmt, sync::Arc, time::Duration};

use futures_util::FutureExt as _;
use tokio::{
    sync::Notify,
    time::{Instant, sleep},
};
use wcdn_config::{Config, WalrusNetwork};
use wcdn_proto::{Backoff, pb::admin::v1::ImportState};
use wcdn_store::{Store, StoreError, imports::model::Import, jobs::FencingToken};
use wcdn_tusky::{Tusky, TuskyError, with_timeout};
use wcdn_walrus::{BlobStatus, Encoding};

pub use self::chain::ChainReader;
pub(crate) use self::{
    blob_files::BlobFile,
    expiry::next_check_ms,
    linking::{ExistingWalrusContent, check_not_encrypted, check_vault_renews},
    resolving::specific_media_type,
};
use self::{presence::ContentPresenceProber, quilt_cache::QuiltCache, quilts::QuiltInspector};
use crate::{
    committee::CommitteeTracker,
    fleet::Nodes,
    jobs::{Job, Jobs, Next, RetryForever as _},
    origins::Monitor,
    publishing::{EndEpochResolver, TuskyAccount, TuskyEndpoints},
    uploads::UploadPipeline,
};

/// Handle to the import service. Clones share the same state.
#[derive(Debug, Clone)]
pub struct Importer(Arc<ImporterInner>);

/// Dependencies of the import service.
pub struct ImporterDeps {
    pub accounts: TuskyEndpoints,
    pub store: Store,
    pub intake: UploadPipeline,
    pub committees: CommitteeTracker,
    pub nodes: Arc<Nodes>,
    pub health: Monitor,
    /// `None` if no full node is configured.
    pub chain: Option<ChainReader>,
}

struct ImporterInner {
    accounts: TuskyEndpoints,
    store: Store,
    intake: UploadPipeline,
    end_epochs: EndEpochResolver,
    committees: CommitteeTracker,
    encoding: Encoding,
    network: WalrusNetwork,
    /// The value of `storing.epochs`.
    default_epochs: u32,
    sources: ContentPresenceProber,
    chain: Option<ChainReader>,
    quilts: QuiltInspector,
    quilt_statuses: QuiltCache<BlobStatus>,
    quilt_sizes: QuiltCache<u64>,
    wake: Notify,
}

/// Worker that runs imports while this control plane holds the job.
struct ImportWorker {
    shared: Arc<ImporterInner>,
    fence: FencingToken,
}

/// Reason for ending an import early.
#[derive(Debug)]
enum ImportStopReason {
    /// Tusky rejected the account, or has been unavailable for too long.
    Account(TuskyError),
    /// A user stopped the import.
    Stopped,
}

/// Polling interval for new imports. One started through another control plane does not wake this one.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Timeout for Tusky to start a response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Backoff after a transient error. The maximum also caps `Retry-After`.
const BACKOFF: Backoff = Backoff::new(Duration::from_secs(1), MAX_BACKOFF);
const MAX_BACKOFF: Duration = Duration::from_secs(60);

/// How long Tusky may keep failing before the import fails. A new import resumes where it stopped.
const MAX_RETRY_TIME: Duration = Duration::from_secs(3_600);

impl Importer {
    pub fn new(config: &Config, deps: ImporterDeps) -> Self {
        let ImporterDeps { accounts, store, intake, committees, nodes, health, chain } = deps;
        let (end_epochs, sources) =
            (EndEpochResolver::new(committees.clone()), ContentPresenceProber::new(nodes, health));
        let wake = Notify::new();
        let (encoding, default_epochs) = (config.walrus.encoding(), config.storing.epochs);
        Self(Arc::new(ImporterInner {
            accounts,
            store,
            intake,
            end_epochs,
            committees,
            encoding,
            network: config.walrus.network,
            default_epochs,
            sources,
            chain,
            quilts: QuiltInspector::new(encoding),
            quilt_statuses: QuiltCache::new(),
            quilt_sizes: QuiltCache::new(),
            wake,
        }))
    }

    /// Adds the jobs that run imports, measure imported quilts and refresh their expiry. They run on one control plane at a time.
    pub fn add_jobs(&self, jobs: &Jobs) {
        let shared = Arc::clone(&self.0);
        jobs.add_singleton("importing", move |fence, leased| {
            let worker = ImportWorker { shared: Arc::clone(&shared), fence };
            let import = Job::new("run-imports", worker, |worker| worker.run_next().boxed())
                .every(POLL_INTERVAL)
                .woken_by(|worker| worker.shared.wake.notified().boxed())
                .without_time_limit();
            leased.add(import);
            let measure = Job::new("measure-quilts", Arc::clone(&shared), move |shared| {
                quilt_lengths::measure_warm_quilts(&shared.store, &shared.sources, fence).boxed()
            });
            leased.add(measure.every(quilt_lengths::POLL_INTERVAL));
            let refresh = Job::new("refresh-import-expiry", Arc::clone(&shared), move |shared| {
                shared.refresh_expiry(fence).boxed()
            });
            leased.add(refresh.every(expiry::POLL_INTERVAL));
        });
    }

    /// Returns the names of the accounts that can be imported.
    pub fn accounts(&self) -> impl Iterator<Item = &str> {
        self.0.accounts.names()
    }

    /// Returns the name that catalogs use for this deployment's Walrus network.
    pub(crate) fn network(&self) -> &'static str {
        catalog_network_name(self.0.network)
    }

    /// Returns the reader of blob objects, unless no full node is configured.
    pub(crate) fn chain(&self) -> Option<&ChainReader> {
        self.0.chain.as_ref()
    }

    /// Wakes the worker because a new import is waiting.
    pub fn wake(&self) {
        self.0.wake.notify_one();
    }
}

impl ImportWorker {
    async fn run_next(&self) -> Result<Next, StoreError> {
        let store = self.store();
        let Some(import) = store.in_time(store.next_unfinished_import()).await? else {
            return Ok(Next::Idle);
        };
        Box::pin(self.run_or_resume_import(&import)).await;
        Ok(Next::More)
    }

    /// Runs or resumes an import, and records its outcome.
    async fn run_or_resume_import(&self, import: &Import) {
        while self
            .store()
            .retry_forever("prune imports", || self.store().prune_old_imports(self.fence, import))
            .await
        {}
        let (state, problem) = match self.shared.accounts.get(&import.publisher) {
            None => (
                ImportState::Failed,
                "the Tusky account is no longer in the configuration".to_owned(),
            ),
            Some(TuskyAccount { tusky, .. }) => match self.run_phases(tusky, import).await {
                Ok(()) => (ImportState::Done, String::new()),
                Err(ImportStopReason::Stopped) => return,
                Err(ImportStopReason::Account(error)) => (ImportState::Failed, error_chain(&error)),
            },
        };
        tracing::info!(import = %import.id, publisher = import.publisher, problem, "import finished");
        self.store()
            .retry_forever("finish import", || {
                self.store().set_import_state(self.fence, &import.id, state, &problem)
            })
            .await;
    }

    async fn run_phases(&self, account: &Tusky, import: &Import) -> Result<(), ImportStopReason> {
        if import.state == ImportState::Reading {
            self.list_and_record_account_files(account, import).await?;
        }
        if import.is_dry_run {
            return Ok(());
        }
        self.record_state(import, ImportState::Moving, "").await?;
        self.transfer_all(account, import).await
    }

    fn store(&self) -> &Store {
        &self.shared.store
    }

    /// Sends a request to Tusky, retrying transient errors with backoff. The import's status shows the error meanwhile.
    async fn with_backoff<T, W>(
        &self,
        import: &Import,
        state: ImportState,
        send_request: impl Fn() -> W,
    ) -> Result<Result<T, TuskyError>, ImportStopReason>
    where
        W: Future<Output = Result<T, TuskyError>>,
    {
        let (started, mut retries) = (Instant::now(), 0);
        loop {
            let error = match with_timeout(RESPONSE_TIMEOUT, send_request()).await {
                Err(error) if error.may_succeed_later() => error,
                result => {
                    if retries > 0 {
                        self.record_state(import, state, "").await?;
                    }
                    return match result {
                        Err(error @ (TuskyError::Key { .. } | TuskyError::Quota { .. })) => {
                            Err(ImportStopReason::Account(error))
                        }
                        result => Ok(result),
                    };
                }
            };
            if started.elapsed() > MAX_RETRY_TIME {
                return Err(ImportStopReason::Account(error));
            }
            self.record_state(import, state, &error_chain(&error)).await?;
            let delay = error.retry_after().filter(|delay| !delay.is_zero());
            sleep(delay.unwrap_or(BACKOFF.delay(retries)).min(MAX_BACKOFF)).await;
            retries += 1;
        }
    }

    /// Records the import's state. Fails if the import was stopped.
    async fn record_state(
        &self,
        import: &Import,
        state: ImportState,
        problem: &str,
    ) -> Result<(), ImportStopReason> {
        let update = || self.store().set_import_state(self.fence, &import.id, state, problem);
        if self.store().retry_forever("update import", update).await {
            Ok(())
        } else {
            Err(ImportStopReason::Stopped)
        }
    }
}

/// Formats an error with its chain of causes.
fn error_chain(error: &TuskyError) -> String {
    let mut text = error.to_string();
    let mut cause = std::error::Error::source(error);
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

impl fmt::Debug for ImporterInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared").field("accounts", &self.accounts).finish_non_exhaustive()
    }
}

/// Returns the name that catalogs use for a Walrus network.
pub fn catalog_network_name(network: WalrusNetwork) -> &'static str {
    match network {
        WalrusNetwork::Mainnet => "mainnet",
        WalrusNetwork::Testnet => "testnet",
        WalrusNetwork::Local => "local",
    }
}
