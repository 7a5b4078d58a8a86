//! Measures the CPU time of each phase, crate and test of a test run. `scripts/phase` builds and runs it.
//!
//! ```text
//! wcdn-cost --phase NAME COMMAND...   Run one phase of the run.
//! wcdn-cost --test PROGRAM ARGS...    Run a test program, as cargo's target runner.
//! wcdn-cost COMPILER ARGS...          Compile a crate, as RUSTC_WRAPPER.
//! wcdn-cost --report                  Print the costs, and start a new run.
//! ```
//!
//! Each measured command appends one line to the file that `COST_RECORDS` names.

mod measure;
mod record;
mod report;

use std::{
    env,
    ffi::OsString,
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::ExitCode,
};

use crate::record::{Record, Subject};

const USAGE: &str = "usage: wcdn-cost --phase NAME COMMAND... | --test PROGRAM... | COMPILER... \
                     | --report";

fn main() -> ExitCode {
    let arguments: Vec<OsString> = env::args_os().skip(1).collect();
    run(&arguments).unwrap_or_else(|error| {
        eprintln!("wcdn-cost: {error}");
        ExitCode::FAILURE
    })
}

fn run(arguments: &[OsString]) -> io::Result<ExitCode> {
    let records = env::var_os("COST_RECORDS").map(PathBuf::from);
    let records = records.ok_or_else(|| io::Error::other("set COST_RECORDS to a file name"))?;
    let (subject, command) = match arguments {
        [flag] if flag == "--report" => return print_report(&records),
        [flag, name, command @ ..] if flag == "--phase" => (Some(Subject::phase(name)), command),
        [flag, command @ ..] if flag == "--test" => (Subject::test(command), command),
        command => (Subject::compilation(command), command),
    };
    let (program, arguments) = command.split_first().ok_or_else(|| io::Error::other(USAGE))?;
    let (status, cost) = measure::run(program, arguments)?;
    if let Some(subject) = subject
        && let Err(error) = (Record { subject, cost }).append_to(&records)
    {
        // The command's own result matters more than its cost.
        eprintln!("wcdn-cost: cannot write to {}: {error}", records.display());
    }
    Ok(ExitCode::from(status))
}

/// Prints the report, and moves the records aside so that the next run starts without any.
fn print_report(path: &Path) -> io::Result<ExitCode> {
    let text = fs::read_to_string(path).map_err(|error| {
        io::Error::new(error.kind(), format!("cannot read {}: {error}", path.display()))
    })?;
    let records: Vec<Record> = text.lines().filter_map(Record::parse).collect();
    let kept = path.with_file_name("last-run.tsv");
    fs::rename(path, &kept)?;
    let mut out = io::stdout().lock();
    report::write(&mut out, &records)?;
    writeln!(out, "\nEvery crate and test is listed in {}", kept.display())?;
    Ok(ExitCode::SUCCESS)
}
