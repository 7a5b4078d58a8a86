//! One worker process, as the edge sees it.

use std::{
    io,
    os::unix::process::ExitStatusExt,
    path::Path,
    process::{ExitStatus, Stdio},
};

use bytes::Bytes;
use rustix::process::Signal;
use tokio::process::{Child, ChildStdin, ChildStdout, Command};

use crate::{
    job::{FramedJob, Outcome, ResizeError},
    wire::{self, EXIT_PANIC, EXIT_USAGE, Settings},
};

/// Number of jobs after which a worker is replaced, so that heap fragmentation cannot use up its memory limit.
const MAX_JOBS: u32 = 256;

/// A child process that is killed when dropped.
#[derive(Debug)]
pub(crate) struct Worker {
    child: Child,
    requests: ChildStdin,
    responses: ChildStdout,
    jobs: u32,
    has_idle_priority: bool,
}

impl Worker {
    pub(crate) fn spawn(program: &Path, settings: Settings) -> io::Result<Self> {
        let mut child = Command::new(program)
            .args(settings.to_arguments())
            // The edge's environment may contain secrets.
            .env_clear()
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .kill_on_drop(true)
            .spawn()?;
        let requests = child.stdin.take().expect("standard input is piped");
        let responses = child.stdout.take().expect("standard output is piped");
        Ok(Self {
            child,
            requests,
            responses,
            jobs: 0,
            has_idle_priority: settings.has_idle_priority,
        })
    }

    pub(crate) fn is_reusable(&mut self, settings: Settings) -> bool {
        self.has_idle_priority == settings.has_idle_priority
            && self.jobs < MAX_JOBS
            && matches!(self.child.try_wait(), Ok(None))
    }

    /// Runs one job. After an error or a cancellation, the caller must drop the worker.
    pub(crate) async fn run(
        &mut self,
        job: FramedJob,
        source: &[Bytes],
    ) -> Result<Outcome, ResizeError> {
        self.jobs += 1;
        let response = match wire::write_request(&mut self.requests, job, source).await {
            Ok(()) => wire::read_response(&mut self.responses).await,
            Err(error) => Err(error),
        };
        let error = match response {
            Ok(result) => return result,
            Err(error) => error,
        };
        if matches!(error.kind(), io::ErrorKind::BrokenPipe | io::ErrorKind::UnexpectedEof)
            && let Ok(status) = self.child.wait().await
        {
            return Err(exit_error(status));
        }
        Err(ResizeError::Unavailable(format!("cannot read the response of wcdn-image: {error}")))
    }
}

/// Distinguishes exits that the source caused from those that a retry may avoid.
fn exit_error(status: ExitStatus) -> ResizeError {
    let received = |signal: Signal| status.signal() == Some(signal.as_raw());
    if received(Signal::XCPU) {
        ResizeError::TooLarge("it exceeds the CPU time limit".to_owned())
    } else if received(Signal::ABORT) {
        ResizeError::out_of_memory()
    } else if received(Signal::SEGV) || status.code() == Some(EXIT_PANIC) {
        ResizeError::Damaged("the decoder crashed".to_owned())
    } else if status.code() == Some(i32::from(EXIT_USAGE)) {
        ResizeError::Unavailable("wcdn-image and wcdn-node must have the same version".to_owned())
    } else {
        ResizeError::Unavailable(format!("wcdn-image stopped ({status})"))
    }
}
