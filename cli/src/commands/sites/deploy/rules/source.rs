//! Identifies and reads the files that hold rules.

use std::{fs::File, io::Read as _, path::Path};

use wcdn_proto::written;
use wcdn_site::{HEADERS, REDIRECTS, checks::RULE_FILES, is_blank, media_type::is_subresource};

use crate::failure::UploadError;

/// Bytes of a rule file that are read.
const MAX_READ_BYTES: u64 = 16 << 20;

/// Returns the file's name if it is `_redirects` or `_headers`, which need no conversion.
pub(super) fn native_name(path: &Path) -> Option<&'static str> {
    [REDIRECTS, HEADERS].into_iter().find(|name| path.ends_with(name))
}

/// Returns the rule file that a misspelled or misplaced file was meant to be.
pub(super) fn intended_name(path: &str) -> Option<&'static str> {
    let name = path.rsplit('/').next()?.trim_matches(is_blank).to_ascii_lowercase();
    let stem = name.strip_suffix(".txt").unwrap_or(&name);
    match stem {
        "_redirect" | "__redirects" | "_redirects.file" | "redirects" if !path.contains('/') => {
            Some(REDIRECTS)
        }
        "_header" | "__headers" | "headers" if !path.contains('/') => Some(HEADERS),
        _ => RULE_FILES.into_iter().find(|it| {
            stem.starts_with(it) && !stem.ends_with(".html") && !is_subresource(stem) || *it == stem
        }),
    }
}

pub(super) fn is_same_file(one: &Path, other: &Path) -> bool {
    one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}

pub(super) fn read(path: &Path) -> Result<Vec<u8>, UploadError> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(MAX_READ_BYTES).read_to_end(&mut bytes));
    read.map(|_| bytes).map_err(|cause| UploadError::Unreadable { path: path.to_owned(), cause })
}

pub(super) fn decode(bytes: &[u8]) -> String {
    written::text(bytes).unwrap_or_else(|_| String::from_utf8_lossy(bytes)).into_owned()
}
