//! Small file systems that a test can fill up or make read-only. They need a private mount namespace.

use std::{
    env,
    fs::{self, File},
    io,
    path::{Path, PathBuf},
    process::Command,
};

use wcdn_tests::deploy::told;

/// A mounted tmpfs. Dropping it unmounts it.
pub(crate) struct Volume {
    path: PathBuf,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Failure {
    Full,
    ReadOnly,
}

/// Returns true inside a private mount namespace. Outside, it runs the named test again in one, and returns false once
/// that has passed. Mounts then need no root, and disappear with the test.
pub(crate) fn enter_mount_namespace(test: &str) -> bool {
    const INSIDE: &str = "TEST_MOUNT_NAMESPACE";
    if env::var_os(INSIDE).is_some() {
        return true;
    }
    let mut command = Command::new("unshare");
    command.args(["--map-root-user", "--mount"]).arg(env::current_exe().unwrap()).env(INSIDE, "1");
    let output = command.args(["--ignored", "--exact", test]).output().unwrap();
    let passed = String::from_utf8_lossy(&output.stdout).contains(" 1 passed;");
    if !passed {
        // A panic message would be shortened.
        println!("{}", told(output));
    }
    assert!(passed, "the test failed in its mount namespace");
    false
}

impl Volume {
    pub(crate) fn mount(path: PathBuf, mebibytes: u64) -> Self {
        fs::create_dir_all(&path).unwrap();
        mount_tmpfs(&path, &format!("size={mebibytes}m"));
        Self { path }
    }

    /// Returns the directory for an edge's files.
    pub(crate) fn directory(&self) -> PathBuf {
        self.path.join("data")
    }

    pub(crate) fn erase(&self) {
        fs::remove_dir_all(self.directory()).unwrap();
    }

    /// Makes writes fail. For [`Failure::ReadOnly`], no file may be open for writing.
    pub(crate) fn fail(&self, failure: Failure) {
        match failure {
            Failure::Full => {
                let mut ballast =
                    File::options().create(true).append(true).open(self.ballast()).unwrap();
                let error = io::copy(&mut io::repeat(0), &mut ballast).unwrap_err();
                assert_eq!(error.kind(), io::ErrorKind::StorageFull);
            }
            Failure::ReadOnly => mount_tmpfs(&self.path, "remount,ro"),
        }
    }

    pub(crate) fn repair(&self, failure: Failure) {
        match failure {
            Failure::Full => fs::remove_file(self.ballast()).unwrap(),
            Failure::ReadOnly => mount_tmpfs(&self.path, "remount,rw"),
        }
    }

    fn ballast(&self) -> PathBuf {
        self.path.join("ballast")
    }
}

impl Drop for Volume {
    fn drop(&mut self) {
        // The mount also ends with the namespace.
        drop(Command::new("umount").arg("--lazy").arg(&self.path).status());
    }
}

pub(crate) fn mount_tmpfs(path: &Path, options: &str) {
    let mut mount = Command::new("mount");
    mount.args(["--types", "tmpfs", "--options", options, "tmpfs"]).arg(path);
    assert_eq!(told(mount.output().unwrap()), "");
}
