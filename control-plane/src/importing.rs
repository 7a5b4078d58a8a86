//! Imports of files from a Tusky account, or from a list of content already on Walrus.
//!
//! ```text
//! list the account ─► plan the import ─► transfer in batches ─┬─► linked: already on Walrus
//!                                                             └─► copied: ingested as an upload
//! ```
//!
//! - `reading`: listing the account
//! - `names`: local names for its vaults and files
//! - `moving`: transferring the files
//! - `linking`: versions that refer to existing Walrus content
//! - `presence`: checking that content is on Walrus
//!
//! One control plane at a time runs imports, one after another. Each imported file is recorded by its ID in the
//! account, so resuming after a crash or importing the account again transfers nothing twice.

mod linking;
mod moving;
mod names;
mod presence;
mod reading;

use std::{fmt, future::pending, sync::Arc, time::Duration};

use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout},
};
use wcdn_proto::pb::admin::v1::ImportState;
use wcdn_tusky::{Tusky, TuskyError, in_time};
use wcdn_walrus::Encoding;

pub(crate) use self::linking::Linkable;
use self::presence::Sources;
use crate::{
    committee::Committees,
    config::Config,
    health::Monitor,
    intake::Intake,
    jobs::Jobs,
    model::import::Import,
    nodes::Nodes,
    store::{Store, StoreError, jobs::Fence},
    storing::{Ends, TuskyAccount, TuskyEndpoints},
};

/// Handle to the import service. Clones share the same state.
#[derive(Debug, Clone)]
pub(crate) struct Importing(Arc<Shared>);

/// Dependencies of the import service.
pub(crate) struct Parts {
    pub(crate) accounts: TuskyEndpoints,
    pub(crate) store: Store,
    pub(crate) intake: Intake,
    pub(crate) committees: Committees,
    pub(crate) nodes: Arc<Nodes>,
    pub(crate) health: Monitor,
}

struct Shared {
    accounts: TuskyEndpoints,
    store: Store,
    intake: Intake,
    ends: Ends,
    committees: Committees,
    encoding: Encoding,
    /// The value of `storing.epochs`.
    default_epochs: u32,
    sources: Sources,
    wake: Notify,
}

/// Worker that runs imports while this control plane holds the job.
struct Turn {
    shared: Arc<Shared>,
    fence: Fence,
}

/// Reason for ending an import early.
#[derive(Debug)]
enum Halt {
    /// Tusky rejected the account, or has been unavailable for too long.
    Account(TuskyError),
    /// A user stopped the import.
    Stopped,
}

/// Polling interval for new imports. One started through another control plane does not wake this one.
const LOOK: Duration = Duration::from_secs(2);

/// Delay between retries of a database operation.
const PAUSE: Duration = Duration::from_secs(1);

/// Timeout for Tusky to start a response.
const ANSWER: Duration = Duration::from_secs(30);

/// Initial and maximum backoff after a transient error. The delay doubles each time.
const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(60);

/// How long Tusky may keep failing before the import fails. A new import resumes where it stopped.
const PATIENCE: Duration = Duration::from_secs(3_600);

impl Importing {
    /// Starts the import job. It runs here only while no other control plane runs it.
    pub(crate) fn start(config: &Config, parts: Parts, jobs: &Jobs) -> Self {
        let Parts { accounts, store, intake, committees, nodes, health } = parts;
        let (ends, sources) = (Ends::new(committees.clone()), Sources::new(nodes, health));
        let wake = Notify::new();
        let (encoding, default_epochs) = (config.walrus.encoding(), config.storing.epochs);
        let shared = Arc::new(Shared {
            accounts,
            store,
            intake,
            ends,
            committees,
            encoding,
            default_epochs,
            sources,
            wake,
        });
        let importing = Self(Arc::clone(&shared));
        jobs.run_as_singleton("importing", move |fence| {
            let turn = Turn { shared: Arc::clone(&shared), fence };
            async move { turn.run().await }
        });
        importing
    }

    /// Returns the names of the accounts that can be imported.
    pub(crate) fn accounts(&self) -> impl Iterator<Item = &str> {
        self.0.accounts.names()
    }

    /// Wakes the worker because a new import is waiting.
    pub(crate) fn wake(&self) {
        self.0.wake.notify_one();
    }
}

impl Turn {
    async fn run(self) {
        loop {
            match self.surely(|| self.store().open_import()).await {
                Some(import) => Box::pin(self.import(&import)).await,
                None => drop(timeout(LOOK, self.shared.wake.notified()).await),
            }
        }
    }

    /// Runs or resumes an import, and records its outcome.
    async fn import(&self, import: &Import) {
        while self.surely(|| self.store().forget_imports(self.fence, import)).await {}
        let (state, problem) = match self.shared.accounts.get(&import.publisher) {
            None => (
                ImportState::Failed,
                "the Tusky account is no longer in the configuration".to_owned(),
            ),
            Some(TuskyAccount { tusky, .. }) => match self.bring(tusky, import).await {
                Ok(()) => (ImportState::Done, String::new()),
                Err(Halt::Stopped) => return,
                Err(Halt::Account(error)) => (ImportState::Failed, told(&error)),
            },
        };
        tracing::info!(import = %import.id, publisher = import.publisher, problem, "import finished");
        self.surely(|| self.store().note_import(self.fence, &import.id, state, &problem)).await;
    }

    async fn bring(&self, account: &Tusky, import: &Import) -> Result<(), Halt> {
        if import.state == ImportState::Reading {
            self.read(account, import).await?;
        }
        if import.is_dry {
            return Ok(());
        }
        self.note(import, ImportState::Moving, "").await?;
        self.move_all(account, import).await
    }

    fn store(&self) -> &Store {
        &self.shared.store
    }

    /// Sends a request to Tusky, retrying transient errors with backoff. The import's status shows the error meanwhile.
    async fn patiently<T, W>(
        &self,
        import: &Import,
        state: ImportState,
        ask: impl Fn() -> W,
    ) -> Result<Result<T, TuskyError>, Halt>
    where
        W: Future<Output = Result<T, TuskyError>>,
    {
        let (begun, mut pause) = (Instant::now(), FIRST);
        loop {
            let error = match in_time(ANSWER, ask()).await {
                Err(error) if error.may_succeed_later() => error,
                answer => {
                    if pause > FIRST {
                        self.note(import, state, "").await?;
                    }
                    return match answer {
                        Err(error @ (TuskyError::Key { .. } | TuskyError::Quota { .. })) => {
                            Err(Halt::Account(error))
                        }
                        answer => Ok(answer),
                    };
                }
            };
            if begun.elapsed() > PATIENCE {
                return Err(Halt::Account(error));
            }
            self.note(import, state, &told(&error)).await?;
            sleep(error.retry_after().unwrap_or(pause).min(LONGEST)).await;
            pause = (pause * 2).min(LONGEST);
        }
    }

    /// Records the import's state. Fails if the import was stopped.
    async fn note(&self, import: &Import, state: ImportState, problem: &str) -> Result<(), Halt> {
        let noting = || self.store().note_import(self.fence, &import.id, state, problem);
        if self.surely(noting).await { Ok(()) } else { Err(Halt::Stopped) }
    }

    /// Retries a database operation until it succeeds. If another control plane has taken over the job, waits here to
    /// be cancelled.
    async fn surely<T, W>(&self, work: impl Fn() -> W) -> T
    where
        W: Future<Output = Result<T, StoreError>> + Send,
    {
        loop {
            match self.store().in_time(work()).await {
                Ok(done) => return done,
                Err(StoreError::Superseded { .. }) => pending().await,
                Err(error) => {
                    tracing::warn!(
                        error = &error as &dyn std::error::Error,
                        "database operation for an import failed; retrying"
                    );
                    sleep(PAUSE).await;
                }
            }
        }
    }
}

/// Formats an error with its chain of causes.
fn told(error: &TuskyError) -> String {
    let mut text = error.to_string();
    let mut cause = std::error::Error::source(error);
    while let Some(error) = cause {
        text = format!("{text}: {error}");
        cause = error.source();
    }
    text
}

impl fmt::Debug for Shared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Shared").field("accounts", &self.accounts).finish_non_exhaustive()
    }
}
