//! Rejection of debug builds, which `make run` links into `target/release`.
//!
//! The check reads the binary itself, so it also works for copies and for older versions.

use std::{path::Path, process::Command};

use anyhow::{Context as _, bail, ensure};

/// Panic messages of the checks that the compiler adds to a debug build. `wide_area/deployment.py` has the same list.
const DEBUG_MESSAGES: [&str; 2] =
    ["attempt to add with overflow", "unsafe precondition(s) violated"];

const PROGRAMS: [&str; 5] = ["wcdn", "wcdn-node", "wcdn-control-plane", "wcdn-dev", "wcdn-image"];

/// Fails if this program, or a WCDN program in its folder, is a debug build.
pub(crate) fn require_all() -> anyhow::Result<()> {
    if cfg!(debug_assertions) {
        bail!("wcdn-bench is a debug build; run `make bench`");
    }
    let this = std::env::current_exe()?;
    let programs = PROGRAMS.map(|name| this.with_file_name(name));
    programs.iter().filter(|path| path.exists()).try_for_each(|path| require(path))
}

/// Fails if `binary` is a debug build or cannot be read.
pub(crate) fn require(binary: &Path) -> anyhow::Result<()> {
    for message in DEBUG_MESSAGES {
        let mut grep = Command::new("grep");
        grep.env("LC_ALL", "C").args(["-qF", "--", message]).arg(binary);
        let status = grep.status().context("cannot run grep")?;
        if status.code() == Some(1) {
            return Ok(());
        }
        ensure!(status.success(), "cannot read {}", binary.display());
    }
    bail!("{} is a debug build; run `make build`", binary.display())
}

#[cfg(test)]
mod tests {
    use std::{fs, path::PathBuf};

    use super::*;

    /// Compiles a small program, so that the tests notice if a new compiler changes its messages.
    fn compile(folder: &Path, options: &[&str]) -> PathBuf {
        let source = folder.join("main.rs");
        let text = "fn main() { dbg!(vec![7; std::env::args().len() + 1].pop()); }";
        fs::write(&source, text).unwrap();
        let binary = folder.join("wcdn-node");
        let status =
            Command::new("rustc").args(options).arg(source).arg("-o").arg(&binary).status();
        assert!(status.unwrap().success());
        binary
    }

    #[test]
    fn only_a_release_build_is_accepted() {
        let folder = tempfile::tempdir().unwrap();
        let error = require(&compile(folder.path(), &[])).unwrap_err();
        assert!(error.to_string().contains("wcdn-node is a debug build"), "{error}");
        require(&compile(folder.path(), &["-O"])).unwrap();
        require(&folder.path().join("missing")).unwrap_err();
    }

    #[test]
    #[ignore = "needs Python"]
    fn wide_area_rejects_a_debug_build() {
        let folder = tempfile::tempdir().unwrap();
        compile(folder.path(), &[]);
        let package = concat!(env!("CARGO_MANIFEST_DIR"), "/wide_area");
        let output =
            Command::new("python3").args(["-B", package]).arg(folder.path()).output().unwrap();
        let errors = String::from_utf8_lossy(&output.stderr);
        assert!(errors.contains("wcdn-node is a debug build"), "{errors}");
        assert_eq!(output.status.code(), Some(2));
    }
}
