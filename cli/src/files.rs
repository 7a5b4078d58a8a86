//! Helpers for local files given on the command line, and for standard input.

use std::{
    fs::File,
    io::{self, Read},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

use wcdn_proto::written;

/// Opens a file; `-` is standard input.
pub(crate) fn open_file_or_stdin(path: &Path) -> io::Result<Box<dyn Read>> {
    if path.as_os_str() == "-" {
        return Ok(Box::new(io::stdin().lock()));
    }
    Ok(Box::new(File::open(path)?))
}

/// Reads at most `max_bytes` of a text file, detecting its encoding.
pub(crate) fn read_text(path: &Path, max_bytes: u64) -> io::Result<String> {
    let mut bytes = Vec::new();
    open_file_or_stdin(path)?.take(max_bytes).read_to_end(&mut bytes)?;
    let text = written::text(&bytes);
    text.map(|text| text.into_owned())
        .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Returns whether a file is world-readable.
pub(crate) fn is_world_readable(path: &Path) -> bool {
    std::fs::metadata(path).is_ok_and(|metadata| metadata.permissions().mode() & 0o004 != 0)
}

/// Returns the path of a temporary file next to `path`: its name plus `suffix`. A name that would be too long becomes a hash.
pub(crate) fn temp_path_with_suffix(path: &Path, suffix: &str) -> PathBuf {
    const MAX_NAME: usize = 255;
    let mut name = path.file_name().unwrap_or_default().to_owned();
    if name.len() + suffix.len() > MAX_NAME {
        name = format!("wcdn-{}", blake3::hash(name.as_encoded_bytes())).into();
    }
    name.push(suffix);
    path.with_file_name(name)
}

/// Returns whether a path is `-`, or exists as something other than a regular file.
pub(crate) fn is_special(path: &Path) -> bool {
    path.as_os_str() == "-" || std::fs::metadata(path).is_ok_and(|metadata| !metadata.is_file())
}
