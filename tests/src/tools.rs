//! Programs of others, which `make test` puts among what is built.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

/// Where this file of `target/tools` is.
///
/// # Panics
/// When it is not installed.
pub fn tool(file: &str) -> PathBuf {
    let program = std::env::current_exe().expect("a test is a program");
    let place = |folder: &Path| folder.join("tools").join(file);
    let found = program.ancestors().map(place).find(|path| path.exists());
    found.unwrap_or_else(|| panic!("{file} is not installed; run `scripts/install clients deploy`"))
}

/// A program in Python of `target/tools`. Its own first line names the interpreter by where that was when it was
/// installed; since then the folder may have moved.
///
/// # Panics
/// When it is not installed.
pub fn in_python(home: &str, program: &str) -> Command {
    let mut python = Command::new(tool(&format!("{home}/bin/python")));
    python.arg(tool(&format!("{home}/bin/{program}")));
    python
}

/// Where this script of ours is.
pub fn script(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tools").join(name)
}
