//! How files come over from elsewhere: those of an account at Tusky, and what a list names that Walrus has.
//!
//! ```text
//! reading: all that the account has ─► Store::plan_import ─► moving: a few at a time ─┬─► linked: Walrus has it
//!                                                                                     └─► copied: Intake::take
//! ```
//!
//! - `reading`: what an account has
//! - `names`: what that is called here
//! - `moving`: file after file
//! - `linking`: versions of what Walrus has
//! - `presence`: whether Walrus has it
//!
//! One control plane at a time does it, one import after the other. What came is noted by its id in the account: whoever goes
//! on after a crash, and whoever imports the same account again, brings nothing twice.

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

/// A handle. Clones share it.
#[derive(Debug, Clone)]
pub(crate) struct Importing(Arc<Shared>);

/// What files are brought with.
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
    /// `storing.epochs`.
    default_epochs: u32,
    sources: Sources,
    wake: Notify,
}

/// The turn of this control plane.
struct Turn {
    shared: Arc<Shared>,
    fence: Fence,
}

/// Why no more of an account comes now.
#[derive(Debug)]
enum Halt {
    /// It lets nobody in, or has not answered for long.
    Account(TuskyError),
    /// Somebody stopped the import.
    Stopped,
}

/// Between two looks whether there is an import, should nobody tell: other control planes take calls, too.
const LOOK: Duration = Duration::from_secs(2);

/// Between two tries to use the store.
const PAUSE: Duration = Duration::from_secs(1);

/// How long an account may take for the beginning of an answer.
const ANSWER: Duration = Duration::from_secs(30);

/// Between two tries of something that may succeed later: twice as long each time, up to the longest.
const FIRST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(60);

/// How long an account may fail before its import does. A new one goes on where that was.
const PATIENCE: Duration = Duration::from_secs(3_600);

impl Importing {
    /// Imports whenever no other control plane does.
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

    /// Names of the accounts that can be imported.
    pub(crate) fn accounts(&self) -> impl Iterator<Item = &str> {
        self.0.accounts.names()
    }

    /// There is an import to begin with.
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

    /// Brings what is left of an account, and says how that ended.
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

    /// Asks an account, and again as long as it may answer later. What it waits for is told meanwhile.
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

    /// Tells how an import stands, unless somebody stopped it.
    async fn note(&self, import: &Import, state: ImportState, problem: &str) -> Result<(), Halt> {
        let noting = || self.store().note_import(self.fence, &import.id, state, problem);
        if self.surely(noting).await { Ok(()) } else { Err(Halt::Stopped) }
    }

    /// Does this with the store, and again until it answers. Whoever has no turn any more waits here for the end of this one.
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

/// An error with what caused it, for people.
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
