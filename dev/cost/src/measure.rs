//! Runs a command, and measures it together with all processes that it starts.

#![allow(clippy::disallowed_methods, reason = "this program has no async runtime")]

use std::{
    ffi::{OsStr, OsString},
    io,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use nix::{
    errno::Errno,
    sys::{
        resource::{UsageWho, getrusage},
        time::TimeValLike as _,
        wait::{WaitPidFlag, WaitStatus, wait, waitpid},
    },
    unistd::Pid,
};

use crate::record::Cost;

/// Time to wait for processes that the command killed as it exited. One that lives longer counts only for its phase.
const ORPHAN_TIMEOUT: Duration = Duration::from_millis(50);

/// Returns the command's exit status, as a shell reports it, and its cost.
pub(crate) fn run(program: &OsStr, arguments: &[OsString]) -> io::Result<(u8, Cost)> {
    // The kernel adds a process's CPU time to the parent that waits for it. Tests often kill a server without waiting,
    // so this process must adopt the orphans.
    #[cfg(target_os = "linux")]
    nix::sys::prctl::set_child_subreaper(true)?;
    let started = Instant::now();
    let child = Command::new(program).args(arguments).spawn().map_err(|error| {
        io::Error::new(error.kind(), format!("cannot start {}: {error}", program.display()))
    })?;
    let status = reap_until(Pid::from_raw(child.id().cast_signed()), program)?;
    let wall_seconds = started.elapsed().as_secs_f64();
    reap_orphans();
    let usage = getrusage(UsageWho::RUSAGE_CHILDREN)?;
    let cpu_seconds = (usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6;
    Ok((status, Cost { cpu_seconds, wall_seconds }))
}

/// Reaps children until `command` exits, and returns its status.
fn reap_until(command: Pid, program: &OsStr) -> io::Result<u8> {
    loop {
        let status = match wait() {
            Ok(WaitStatus::Exited(pid, code)) if pid == command => code,
            Ok(WaitStatus::Signaled(pid, signal, _)) if pid == command => {
                eprintln!("{} was terminated by {signal:?}", program.display());
                128 + signal as i32
            }
            Ok(_) | Err(Errno::EINTR) => continue,
            Err(error) => return Err(error.into()),
        };
        return Ok(u8::try_from(status).unwrap_or(u8::MAX));
    }
}

fn reap_orphans() {
    let deadline = Instant::now() + ORPHAN_TIMEOUT;
    // The call fails when no child is left.
    while let Ok(status) = waitpid(None, Some(WaitPidFlag::WNOHANG)) {
        if status == WaitStatus::StillAlive {
            if Instant::now() >= deadline {
                return;
            }
            thread::sleep(Duration::from_millis(2));
        }
    }
}
