//! Small JSON files in which the simulator keeps its state across restarts.

use std::{fs, io, path::Path};

use serde::{Serialize, de::DeserializeOwned};

/// Reads a file, or returns `None` if it does not exist.
pub(super) fn load<T: DeserializeOwned>(path: &Path) -> io::Result<Option<T>> {
    let bytes = match fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    serde_json::from_slice(&bytes).map(Some).map_err(|error| {
        let path = path.display();
        io::Error::other(format!(
            "{path} is damaged ({error}); delete it, or use another data directory"
        ))
    })
}

/// Replaces a file atomically. A failure is only logged, because the simulator runs from memory.
///
/// Calls for the same path must not overlap.
pub(super) fn save(path: &Path, value: &impl Serialize) {
    if let Err(error) = replace(path, value) {
        tracing::warn!(%error, path = %path.display(), "the Walrus simulator cannot save its state");
    }
}

fn replace(path: &Path, value: &impl Serialize) -> io::Result<()> {
    let partial = path.with_extension("partial");
    fs::write(&partial, serde_json::to_vec(value)?)?;
    fs::rename(&partial, path)
}
