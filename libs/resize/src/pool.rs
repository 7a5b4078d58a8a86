//! Starting, reusing and stopping worker processes.

use std::{env, io, path::PathBuf, time::Duration};

use bytes::Bytes;
use parking_lot::Mutex;
use tokio::time::{Instant, timeout};

use crate::{
    job::{FramedJob, Limits, Outcome, ResizeError},
    wire::Settings,
    worker::Worker,
};

const PROGRAM: &str = "wcdn-image";

/// Time that a job gets at idle priority, before it starts again at normal priority.
const IDLE_PRIORITY_TIMEOUT: Duration = Duration::from_secs(2);

/// Time for which jobs skip idle priority after one of them starved.
const STARVATION_BACKOFF: Duration = Duration::from_secs(30);

/// Worker processes, started on demand. There is one for each concurrent job, so the caller must limit concurrency.
#[derive(Debug)]
pub struct Pool {
    program: Option<PathBuf>,
    settings: Settings,
    deadline: Duration,
    idle: Mutex<Vec<Worker>>,
    starved_at: Mutex<Option<Instant>>,
}

impl Pool {
    /// Creates an empty pool. By default, the program is `wcdn-image` beside the current program or on `PATH`.
    pub fn new(program: Option<PathBuf>, limits: Limits) -> Self {
        let settings = Settings {
            max_pixels: limits.max_pixels,
            memory_bytes: limits.memory_bytes,
            cpu_seconds: limits.cpu_time.as_secs().max(1),
            has_idle_priority: true,
        };
        Self {
            program,
            settings,
            deadline: limits.deadline,
            idle: Mutex::default(),
            starved_at: Mutex::default(),
        }
    }

    /// Runs workers at the caller's CPU priority. By default, a job tries idle priority first.
    #[must_use]
    pub fn at_normal_priority(mut self) -> Self {
        self.settings.has_idle_priority = false;
        self
    }

    /// Resizes the image that consists of the chunks in `source`.
    ///
    /// # Cancel safety
    ///
    /// Dropping the future kills its worker, and does not affect other jobs.
    pub async fn resize(
        &self,
        job: impl Into<FramedJob>,
        source: &[Bytes],
    ) -> Result<Outcome, ResizeError> {
        let result = timeout(self.deadline, self.run_with_fallback(job.into(), source)).await;
        result.unwrap_or(Err(ResizeError::Deadline))
    }

    async fn run_with_fallback(
        &self,
        job: FramedJob,
        source: &[Bytes],
    ) -> Result<Outcome, ResizeError> {
        let normal = Settings { has_idle_priority: false, ..self.settings };
        let is_host_busy =
            self.starved_at.lock().is_some_and(|at| at.elapsed() < STARVATION_BACKOFF);
        if is_host_busy || !self.settings.has_idle_priority {
            return self.run(normal, job, source).await;
        }
        let limit = IDLE_PRIORITY_TIMEOUT.min(self.deadline / 2);
        if let Ok(result) = timeout(limit, self.run(self.settings, job, source)).await {
            return result;
        }
        // Raising a process's priority needs privileges, so the job moves to a new worker.
        let started = Instant::now();
        let result = self.run(normal, job, source).await;
        // An image that is slow at any priority must not raise the priority of other jobs.
        if started.elapsed() < limit / 2 {
            *self.starved_at.lock() = Some(Instant::now());
        }
        result
    }

    async fn run(
        &self,
        settings: Settings,
        job: FramedJob,
        source: &[Bytes],
    ) -> Result<Outcome, ResizeError> {
        let mut worker = self.take_worker(settings)?;
        let outcome = worker.run(job, source).await?;
        self.idle.lock().push(worker);
        Ok(outcome)
    }

    fn take_worker(&self, settings: Settings) -> Result<Worker, ResizeError> {
        let idle = self.idle.lock().pop();
        if let Some(mut worker) = idle
            && worker.is_reusable(settings)
        {
            return Ok(worker);
        }
        // The search is repeated, because `make run` builds the program while the edge is already serving.
        let spawned = match self.program.clone().or_else(find_program) {
            Some(program) => Worker::spawn(&program, settings),
            None => Err(io::ErrorKind::NotFound.into()),
        };
        spawned.map_err(|error| {
            ResizeError::Unavailable(if error.kind() == io::ErrorKind::NotFound {
                format!("{PROGRAM} is missing or still being built; install it beside wcdn-node")
            } else {
                format!("cannot start {PROGRAM}: {error}")
            })
        })
    }
}

fn find_program() -> Option<PathBuf> {
    let own_folder = env::current_exe().ok().and_then(|path| Some(path.parent()?.to_owned()));
    let search_path = env::var_os("PATH").unwrap_or_default();
    let others = env::split_paths(&search_path).filter(|folder| folder.is_absolute());
    own_folder
        .into_iter()
        .chain(others)
        .map(|folder| folder.join(PROGRAM))
        .find(|path| path.is_file())
}
