//! `wcdn`: the operator's command line, a client of `wcdn.admin.v1` and nothing more.

use std::process::ExitCode;

use crate::{args::Args, failure::Failure, outcome::CommandOutcome, output::Output};

mod args;
mod client;
mod commands;
mod config;
mod contract;
mod encryption;
mod failure;
mod fetching;
mod files;
mod fit;
mod ids;
mod list;
mod outcome;
mod output;
mod progress;
mod receipt;
mod table;
mod text;

fn main() -> ExitCode {
    let args = Args::read(std::env::args_os()).unwrap_or_else(|error| error.exit());
    match run(args) {
        Ok(outcome) => outcome.exit_code(),
        Err(failure) => {
            // A reader that has gone away, such as `head`, has what it wanted.
            if !failure.is_closed_pipe() {
                output::complain(&failure.line());
            }
            failure.exit_code()
        }
    }
}

/// Runs the command on this thread, and its connections on a worker thread. A command may therefore block on a scan, a
/// prompt or a full pipe while the worker answers the control plane's keepalive pings.
fn run(args: Args) -> Result<CommandOutcome, Failure> {
    for note in &args.notes {
        output::complain(note);
    }
    let output = Output::new(args.output);
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
    let outcome = runtime.block_on(commands::run(args.connection, args.command, output));
    // Looking up a name cannot be called off, and nobody waits for it.
    runtime.shutdown_background();
    outcome
}
