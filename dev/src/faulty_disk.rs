//! A FUSE pass-through file system with fault injection, for testing the disk cache.
//!
//! Mounting needs Linux, `/dev/fuse`, and root in the current user namespace. Only other processes may use the mount: a
//! process that exits while it waits for its own FUSE server can never be reaped.

mod protocol;

use std::{
    fs::{self, File},
    io::{self, Read, Write},
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
    thread,
    time::Duration,
};

use anyhow::{Context, ensure};
use parking_lot::{Condvar, Mutex};
use rustix::{io::Errno, process};

use self::protocol::{PassThrough, Request};

/// How the file system handles each operation.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Fault {
    /// Operations pass through.
    #[default]
    None,
    /// Operations block until another fault is set. As with a real disk, a blocked process does not exit until then,
    /// even after `SIGKILL`.
    Hang,
    /// Operations run one at a time, each after this delay.
    Slow(Duration),
    /// Operations fail with `EIO`.
    Error,
}

/// A mounted file system. Dropping it clears the fault and unmounts it.
#[derive(Debug)]
pub struct FaultyDisk {
    mount_point: PathBuf,
    injector: Arc<Injector>,
}

#[derive(Debug, Default)]
struct Injector {
    fault: Mutex<Fault>,
    changed: Condvar,
}

impl FaultyDisk {
    /// Mounts the file system at `directory/mount`, and stores its files in `directory/backing`.
    ///
    /// # Errors
    /// Fails if the directories cannot be created, or the process may not mount FUSE file systems.
    pub fn mount(directory: &Path) -> anyhow::Result<Self> {
        let (mount_point, backing) = (directory.join("mount"), directory.join("backing"));
        for path in [&mount_point, &backing] {
            fs::create_dir_all(path)
                .with_context(|| format!("cannot create {}", path.display()))?;
        }
        let device = File::options().read(true).write(true).open("/dev/fuse");
        let device = device.context("cannot open /dev/fuse")?;
        let (user, group) = (process::geteuid().as_raw(), process::getegid().as_raw());
        let output = Command::new("mount")
            .args(["--internal-only", "--types", "fuse", "--options"])
            .arg(format!("fd=0,rootmode=40000,user_id={user},group_id={group},allow_other"))
            .arg("faulty-disk")
            .arg(&mount_point)
            .stdin(device.try_clone()?)
            .output()
            .context("cannot run mount")?;
        ensure!(
            output.status.success(),
            "cannot mount a FUSE file system, which needs root: {}",
            String::from_utf8_lossy(&output.stderr).trim()
        );
        let disk = Self { mount_point, injector: Arc::default() };
        let injector = Arc::clone(&disk.injector);
        thread::Builder::new().name("faulty-disk".into()).spawn(move || {
            if let Err(error) = serve(device, PassThrough::new(backing), &injector) {
                tracing::error!(%error, "FUSE server stopped");
            }
        })?;
        Ok(disk)
    }

    /// Returns the mount point.
    pub fn path(&self) -> &Path {
        &self.mount_point
    }

    /// Sets the fault for later operations, and for those that are blocked.
    pub fn set(&self, fault: Fault) {
        *self.injector.fault.lock() = fault;
        self.injector.changed.notify_all();
    }
}

impl Drop for FaultyDisk {
    fn drop(&mut self) {
        self.set(Fault::None);
        let status = Command::new("umount").arg("--lazy").arg(&self.mount_point).status();
        if !status.is_ok_and(|status| status.success()) {
            tracing::warn!(path = %self.mount_point.display(), "cannot unmount the faulty disk");
        }
    }
}

impl Injector {
    /// Blocks, sleeps or fails as the current fault requires.
    fn inject(&self) -> io::Result<()> {
        let mut fault = self.fault.lock();
        if let Fault::Slow(delay) = *fault {
            self.changed.wait_for(&mut fault, delay);
        }
        self.changed.wait_while(&mut fault, |fault| *fault == Fault::Hang);
        if *fault == Fault::Error { Err(Errno::IO.into()) } else { Ok(()) }
    }
}

/// Handles requests from the kernel until the file system is unmounted and no longer in use.
fn serve(mut device: File, mut files: PassThrough, injector: &Injector) -> io::Result<()> {
    let mut buffer = vec![0; protocol::MAX_REQUEST];
    loop {
        let length = match device.read(&mut buffer) {
            Ok(length) => length,
            Err(error) => match Errno::from_io_error(&error) {
                Some(Errno::NODEV) => return Ok(()),
                Some(Errno::INTR | Errno::NOENT) => continue,
                _ => return Err(error),
            },
        };
        let request = Request::parse(&buffer[..length]);
        if !request.expects_reply() {
            continue;
        }
        let injected = if request.reaches_disk() { injector.inject() } else { Ok(()) };
        let reply = request.reply(injected.and_then(|()| files.handle(&request)));
        // ENOENT means that the kernel has abandoned the request.
        if let Err(error) = device.write_all(&reply)
            && error.kind() != io::ErrorKind::NotFound
        {
            return Err(error);
        }
    }
}
