//! A file in `node.state_dir` that records that this edge reported a clean stop.
//!
//! Receipts omit such an edge until it registers again, so it must catch up before it serves after a restart.

use std::{
    io,
    path::{Path, PathBuf},
};

/// The marker file. An edge without a state directory has none, and always waits at startup.
#[derive(Debug)]
pub(crate) struct StopMarker(Option<PathBuf>);

impl StopMarker {
    pub(crate) fn new(state_dir: Option<&Path>) -> Self {
        Self(state_dir.map(|dir| dir.join("stopped")))
    }

    pub(crate) fn is_set(&self) -> bool {
        self.0.as_ref().is_some_and(|path| path.exists())
    }

    /// Creates the marker.
    ///
    /// # Errors
    /// If the file cannot be written. The stop must not be reported then.
    pub(super) async fn set(&self) -> io::Result<()> {
        let Some(path) = &self.0 else { return Ok(()) };
        tokio::fs::write(path, b"").await
    }

    /// Removes the marker. If that fails, the next start only waits longer than it needs to.
    pub(super) async fn clear(&self) {
        if let Some(path) = &self.0 {
            drop(tokio::fs::remove_file(path).await);
        }
    }
}
