//! Extraction of uploaded zip archives.

use std::io::{Cursor, Read as _};

use bytes::Bytes;
use zip::{ZipArchive, result::ZipResult};

/// Returns the files of an archive with their paths.
pub(super) fn unzip(archive: Bytes) -> ZipResult<Vec<(String, Bytes)>> {
    let mut archive = ZipArchive::new(Cursor::new(archive))?;
    let mut files = Vec::new();
    for n in 0..archive.len() {
        let mut file = archive.by_index(n)?;
        let path = file.enclosed_name().filter(|_| !file.is_dir());
        if let Some(path) = path {
            let mut content = Vec::new();
            file.read_to_end(&mut content)?;
            files.push((path.to_string_lossy().into_owned(), content.into()));
        }
    }
    Ok(files)
}
