//! Fault injection for tests of work that must survive a panic.

use std::{env, process::Command};

use bytes::Bytes;

/// The prefix of an input that causes a panic.
pub(crate) const MARKER: &[u8] = b"an input that triggers a bug";

const MESSAGE: &str = "injected panic";
const CHILD_VARIABLE: &str = "PANIC_INJECTION_CHILD";

pub(crate) fn panic_if_marked(input: &[Bytes]) {
    assert!(!input.first().is_some_and(|slice| slice.starts_with(MARKER)), "{MESSAGE}");
}

/// Runs `body` under the servers' panic hook. The hook applies to a whole process, so the test `name` runs again as a child.
pub(crate) fn run_with_real_hook(name: &str, body: impl FnOnce()) {
    if env::var_os(CHILD_VARIABLE).is_some() {
        wcdn_daemon::panics::install_hook("test");
        return body();
    }
    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", name, "--nocapture"]).env(CHILD_VARIABLE, "1");
    let output = child.output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{}: {stderr}", output.status);
    assert!(stderr.contains(MESSAGE) && stderr.contains("this is a bug"), "{stderr}");
}
