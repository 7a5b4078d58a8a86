//! A program from its first argument to its exit code.

use std::{
    future::Future,
    io::{self, IsTerminal as _},
    process::ExitCode,
    time::Duration,
};

use tokio::runtime::{Builder, Runtime};
#[cfg(not(feature = "otlp"))]
use tracing_subscriber::layer::Identity;

#[cfg(feature = "otlp")]
use crate::traces::Traces;
use crate::{
    Failure,
    args::{Common, HasCommon},
    config, logs, panics,
    signals::{self, Signals},
    version::VERSION,
};

/// Runs a program: parses its arguments, sets up logs, panics, signals and a runtime, and turns
/// the outcome into an exit code: 0 fine, 2 usage or configuration, 1 anything else.
///
/// `main` gets the arguments and what it hears of signals: SIGTERM or SIGINT ask it to drain, the
/// second of them ends the process at once, SIGHUP asks it to reload.
pub fn run<A, F>(name: &'static str, main: impl FnOnce(A, Signals) -> F) -> ExitCode
where
    A: HasCommon,
    F: Future<Output = Result<(), Failure>>,
{
    use_small_pages();
    let args: A = parse(name);
    let common = args.common().clone();
    let runtime = match runtime(common.threads) {
        Ok(runtime) => runtime,
        Err(error) => {
            eprintln!("{name}: cannot start worker threads: {error}");
            return ExitCode::from(1);
        }
    };
    #[cfg(feature = "otlp")]
    let traces = match Traces::start(name, &common.otlp, &runtime) {
        Ok(traces) => traces,
        Err(error) => {
            eprintln!("{name}: cannot start the trace exporter: {error}");
            return ExitCode::from(2);
        }
    };
    #[cfg(feature = "otlp")]
    let logging = logs::start(&common.log, common.log_format, traces.layer());
    #[cfg(not(feature = "otlp"))]
    let logging = logs::start(&common.log, common.log_format, None::<Identity>);
    if let Err(error) = logging {
        eprintln!("{name}: invalid --log filter {:?}: {error}", common.log);
        return ExitCode::from(2);
    }
    panics::install_hook(name);
    raise_file_limit();
    let outcome = runtime.block_on(async {
        let signals = signals::listen().map_err(Failure::other)?;
        main(args, signals).await
    });
    #[cfg(feature = "otlp")]
    traces.flush();
    // Whatever still blocks a thread has been given its time to drain.
    runtime.shutdown_background();
    if outcome.is_ok() && common.check_config && io::stdout().is_terminal() {
        let sources = config::sources(common.config.as_deref(), config::variables());
        println!("{name}: the configuration is valid ({sources})");
    }
    outcome.err().map_or(ExitCode::SUCCESS, |failure| tell(name, &common, &failure))
}

fn tell(name: &str, common: &Common, failure: &Failure) -> ExitCode {
    let sources = config::sources(common.config.as_deref(), config::variables());
    eprintln!("{}", failure.report(name, &sources));
    failure.exit_code()
}

/// Ends the process for `--help`, `--version` and arguments that make no sense.
fn parse<A: HasCommon>(name: &'static str) -> A {
    let mut command = A::command().name(name).version(VERSION.as_str());
    let matches = command.get_matches_mut();
    A::from_arg_matches(&matches).unwrap_or_else(|error| error.format(&mut command).exit())
}

fn runtime(threads: Option<u16>) -> io::Result<Runtime> {
    let mut builder = Builder::new_multi_thread();
    if let Some(threads) = threads {
        builder.worker_threads(threads.into());
    }
    // Idle blocking threads take turns, so with a longer timeout, all threads of a burst stay alive and each grows its own heap.
    builder.thread_keep_alive(Duration::from_millis(250)).enable_all().build()
}

/// Memory comes in pages of 4 KiB, whatever the system prefers. To clear one of 2 MiB takes the kernel milliseconds, in
/// which its thread serves nobody: with a cache that grows, 1 % of all answers were 4 ms late, and no hit was faster.
#[cfg(target_os = "linux")]
fn use_small_pages() {
    // A kernel that knows no such pages refuses, and a program without logs yet has nobody to tell.
    let _is_known = rustix::thread::disable_transparent_huge_pages(true).is_ok();
}

#[cfg(not(target_os = "linux"))]
fn use_small_pages() {}

/// Each connection takes a file descriptor, and the usual soft limit is 1,024.
fn raise_file_limit() {
    use rustix::process::{Resource, getrlimit, setrlimit};
    let mut limit = getrlimit(Resource::Nofile);
    limit.current = limit.maximum;
    if let Err(error) = setrlimit(Resource::Nofile, limit) {
        tracing::warn!(%error, "cannot raise the open file limit");
    }
}
