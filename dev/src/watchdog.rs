//! Kills a child process when this process dies, even by SIGKILL.

use std::{
    os::unix::process::CommandExt as _,
    process::{Child, Command, Stdio},
};

use anyhow::Context as _;

/// A shell that kills a process when its standard input closes. Dropping the watchdog leaves that process running.
#[derive(Debug)]
pub(crate) struct Watchdog(Child);

impl Watchdog {
    /// Starts a watchdog for `pid`. Drop it when the process is reaped, because the ID can then be reused.
    pub(crate) fn start(pid: u32) -> anyhow::Result<Self> {
        let mut shell = Command::new("sh");
        shell.args(["-c", r#"read -r _; kill -KILL "$1""#, "sh", &pid.to_string()]);
        shell.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::null());
        // Its own process group protects it from Ctrl-C.
        Ok(Self(shell.process_group(0).spawn().context("cannot start a shell")?))
    }
}

impl Drop for Watchdog {
    fn drop(&mut self) {
        if let Err(error) = self.0.kill().and_then(|()| self.0.wait()) {
            tracing::debug!(%error, "the watchdog had already exited");
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;

    use super::*;

    /// Returns a process that runs until its standard input closes, and its watchdog.
    fn watched() -> (Child, Watchdog) {
        let child = Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
        let watchdog = Watchdog::start(child.id()).unwrap();
        (child, watchdog)
    }

    #[test]
    fn the_child_is_killed_when_the_parent_dies() {
        let (mut child, mut watchdog) = watched();
        // Waiting closes the pipe, as the kernel does when the parent dies.
        watchdog.0.wait().unwrap();
        assert_eq!(child.wait().unwrap().signal(), Some(9));
    }

    #[test]
    fn dropping_the_watchdog_leaves_the_child_running() {
        let (mut child, watchdog) = watched();
        drop(watchdog);
        assert!(child.wait().unwrap().success());
    }
}
