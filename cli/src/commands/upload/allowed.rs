//! Matches local files against the paths of `--allow`.

use wcdn_proto::normalize_nfc;
use wcdn_site::review::PathSet;

use super::local_file::LocalFile;

/// The values of `--allow`: local paths, or names in the vault.
#[derive(Debug)]
pub(super) struct AllowedFiles(PathSet);

impl AllowedFiles {
    pub(super) fn new(paths: &[String]) -> Self {
        Self(PathSet::new(paths))
    }

    pub(super) fn contains(&self, file: &LocalFile) -> bool {
        let contains = |path: &str| self.0.contains(&normalize_nfc(path.trim_start_matches("./")));
        contains(&file.name) || contains(&file.path.to_string_lossy())
    }
}
