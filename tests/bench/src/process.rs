//! Programs that run while something is measured.

use std::{
    fs,
    net::{TcpListener, TcpStream},
    path::PathBuf,
    process::{Child, Command, Stdio},
    thread,
    time::Duration,
};

use anyhow::{Context, bail, ensure};

use crate::cpu::Stopwatch;

/// Folders with the peers' programs, relative to the target directory.
const PEER_FOLDERS: [&str; 2] = ["tools/nginx/sbin", "tools/peers/bin"];

/// A program that runs, and is asked to stop when this is dropped.
#[derive(Debug)]
pub(crate) struct Process(Child);

impl Process {
    /// Starts it, without a voice.
    pub(crate) fn start(command: &mut Command) -> anyhow::Result<Self> {
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let started = command.spawn();
        Ok(Self(started.with_context(|| format!("cannot run {:?}", command.get_program()))?))
    }

    /// Whether it ended by itself.
    pub(crate) fn has_ended(&mut self) -> bool {
        !matches!(self.0.try_wait(), Ok(None))
    }

    /// Sends `SIGKILL`, and waits until the process has exited.
    pub(crate) fn kill(&mut self) -> anyhow::Result<()> {
        self.0.kill()?;
        self.0.wait()?;
        Ok(())
    }

    pub(crate) fn pid(&self) -> u32 {
        self.0.id()
    }

    /// Waits until the process has used less than a tenth of a core for one second.
    pub(crate) fn wait_until_idle(&self) -> anyhow::Result<()> {
        wait_until_idle(self.pid())
    }

    /// Takes the memory that it has now for the most that it ever had.
    pub(crate) fn forget_peak(&self) -> anyhow::Result<()> {
        forget_peak(self.pid())
    }

    /// Its memory in MiB: `VmRSS:` now, `VmHWM:` the most there ever was.
    pub(crate) fn resident(&self, field: &str) -> anyhow::Result<f64> {
        resident(self.pid(), field)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The ID of a reaped process may belong to another one by now.
        if self.has_ended() {
            return;
        }
        // SIGTERM, so that a parent takes its workers with it.
        let asked = Command::new("kill").arg(self.0.id().to_string()).status();
        if !asked.is_ok_and(|status| status.success()) {
            let _gone = self.0.kill().is_err();
        }
        let _reaped = self.0.wait().is_ok();
    }
}

/// Like [`Process::wait_until_idle`], for any process.
pub(crate) fn wait_until_idle(pid: u32) -> anyhow::Result<()> {
    for _ in 0..600 {
        let cpu = Stopwatch::start(pid);
        pause(Duration::from_secs(1));
        if cpu.seconds()? < 0.1 {
            return Ok(());
        }
    }
    bail!("process {pid} is still busy after 10 minutes")
}

/// Resets the peak memory of a process to its current memory.
pub(crate) fn forget_peak(pid: u32) -> anyhow::Result<()> {
    let file = format!("/proc/{pid}/clear_refs");
    fs::write(&file, "5").with_context(|| format!("cannot write {file}"))
}

/// The memory of a process in MiB, as [`Process::resident`] has it.
pub(crate) fn resident(pid: u32, field: &str) -> anyhow::Result<f64> {
    Ok(kib(&format!("/proc/{pid}/status"), field)? / 1_024.0)
}

/// Returns a size in KiB from a `/proc` file of `Field: value` lines.
pub(crate) fn kib(file: &str, field: &str) -> anyhow::Result<f64> {
    let text = fs::read_to_string(file)?;
    let line = text.lines().find_map(|line| line.strip_prefix(field));
    let kib = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
    kib.with_context(|| format!("cannot read {field} in {file}"))
}

/// The number that this program writes in another role, in a process of its own.
pub(crate) fn number_of(role: &str, arguments: &[u64]) -> anyhow::Result<f64> {
    let mut command = Command::new(std::env::current_exe()?);
    let output = command.arg(role).args(arguments.iter().map(u64::to_string)).output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let text = String::from_utf8(output.stdout)?;
    text.trim().parse().with_context(|| format!("expected a number: {text}"))
}

/// Returns once somebody listens at a port.
pub(crate) fn wait_until_it_listens(port: u16, name: &str) -> anyhow::Result<()> {
    wait_until(&format!("{name} is listening"), || TcpStream::connect(("127.0.0.1", port)).is_ok())
}

/// Returns once something holds.
pub(crate) fn wait_until(what: &str, mut holds: impl FnMut() -> bool) -> anyhow::Result<()> {
    for _ in 0..2_000 {
        if holds() {
            return Ok(());
        }
        pause(Duration::from_millis(10));
    }
    bail!("timed out after 20 s waiting until {what}")
}

#[allow(clippy::disallowed_methods, reason = "this program has no executor to block")]
pub(crate) fn pause(time: Duration) {
    thread::sleep(time);
}

pub(crate) fn free_port() -> anyhow::Result<u16> {
    Ok(TcpListener::bind("127.0.0.1:0")?.local_addr()?.port())
}

/// A program of this project, built beside this one.
pub(crate) fn sibling(name: &str) -> anyhow::Result<PathBuf> {
    let path = std::env::current_exe()?.with_file_name(name);
    ensure!(path.exists(), "{} is missing; run `make build`", path.display());
    Ok(path)
}

/// Finds a third-party program. The peers that `scripts/install bench` unpacks take precedence over the system's.
pub(crate) fn program(name: &str) -> anyhow::Result<PathBuf> {
    let this = std::env::current_exe()?;
    let peers = this.ancestors().flat_map(|folder| PEER_FOLDERS.map(|peer| folder.join(peer)));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders =
        peers.chain(std::env::split_paths(&path)).chain(["/usr/sbin".into(), "/sbin".into()]);
    let found = folders.map(|folder| folder.join(name)).find(|path| path.is_file());
    found.with_context(|| format!("{name} is missing; `make bench` installs it"))
}
