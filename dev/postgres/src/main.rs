//! Runs a command next to a temporary PostgreSQL server, which all test processes that it starts share.

use std::{env, process::ExitCode};

use anyhow::Context as _;
use tokio::process::Command;
use wcdn_postgres::{SHARED_SERVER_VARIABLE, start_for_tests};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<ExitCode> {
    let mut arguments = env::args_os().skip(1);
    let program = arguments.next().context("usage: wcdn-postgres COMMAND [ARGUMENT...]")?;
    let server = start_for_tests().await?;
    let mut command = Command::new(&program);
    command.args(arguments).env(SHARED_SERVER_VARIABLE, server.url("postgres"));
    let status = command.status().await.with_context(|| format!("cannot start {program:?}"))?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
