//! Scans, validates and hashes the folder of a deploy, without contacting the control plane.

use std::{
    collections::BTreeMap,
    io::Read as _,
    num::NonZeroUsize,
    path::{Path, PathBuf},
    sync::{
        OnceLock,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use blake3::{Hash, Hasher};
use wcdn_site::{HEADERS, Ignored, REDIRECTS};

use crate::{
    commands::upload::{LocalFile, site_files},
    failure::{Failure, SiteError, UploadError},
    output::complain,
};

/// Maximum number of rule errors that are printed.
const MAX_PRINTED_ERRORS: usize = 20;

/// The API's limit on the files in a deploy.
const MAX_FILES: usize = 50_000;

const INDEX: &str = "index.html";

/// Folders into which common tools build a website, in order of preference.
const BUILD_FOLDERS: [&str; 5] = ["dist", "build", "out", "_site", "public"];

/// The content of a deploy.
#[derive(Debug)]
pub(super) struct Manifest {
    /// The files and their hashes, by path in the site. The rule files are not included.
    pub(super) files: BTreeMap<String, (LocalFile, Hash)>,
    pub(super) redirects: Vec<u8>,
    pub(super) headers: Vec<u8>,
    /// Hidden and excluded paths. Those of folders end with a slash.
    pub(super) skipped: Vec<PathBuf>,
    rule_files: Vec<LocalFile>,
}

impl Manifest {
    /// Reads a folder, and prints every invalid rule line.
    pub(super) fn read(folder: &Path, exclude: &[String]) -> Result<Self, Failure> {
        let path = folder.to_owned();
        let metadata = folder.metadata();
        if !metadata
            .map_err(|cause| UploadError::Unreadable { path: path.clone(), cause })?
            .is_dir()
        {
            return Err(SiteError::NotFolder { path }.into());
        }
        let (mut files, skipped) = match site_files::scan(folder, exclude) {
            Err(error @ (UploadError::NoFiles | UploadError::AllExcluded)) => {
                let all_skipped = matches!(error, UploadError::AllExcluded);
                return Err(SiteError::EmptyFolder { path, all_skipped }.into());
            }
            scanned => scanned?,
        };
        let rule_files = [REDIRECTS, HEADERS].map(|name| files.remove(name));
        if !files.contains_key(INDEX) {
            return Err(SiteError::NoIndex { path, suggestion: find_build_folder(folder) }.into());
        }
        if files.len() > MAX_FILES {
            return Err(
                SiteError::TooManyFiles { path, files: files.len(), limit: MAX_FILES }.into()
            );
        }
        let mut errors = 0;
        let [redirects, headers] = rule_files.each_ref().map(|file| match file {
            Some(file) => read_rules(file, &mut errors),
            None => Ok(Vec::new()),
        });
        let (redirects, headers) = (redirects?, headers?);
        if errors > MAX_PRINTED_ERRORS {
            complain(&format!("and {} more", errors - MAX_PRINTED_ERRORS));
        }
        if errors > 0 {
            return Err(SiteError::InvalidRules { errors }.into());
        }
        let hashes = hash_in_parallel(&files.values().collect::<Vec<_>>())?;
        let files = files.into_iter().zip(hashes).map(|((name, file), hash)| (name, (file, hash)));
        let rule_files = rule_files.into_iter().flatten().collect();
        Ok(Self { files: files.collect(), redirects, headers, skipped, rule_files })
    }

    /// Returns the entry that marks the folder as a project's source code instead of its build output.
    pub(super) fn source_code_marker(&self) -> Option<&'static str> {
        let has_folder = |prefix: &str| self.files.keys().any(|path| path.starts_with(prefix));
        if has_folder("node_modules/") {
            return Some("node_modules/");
        }
        let has_package = self.files.contains_key("package.json");
        (has_package && ["src/", "dist/", "build/"].into_iter().any(has_folder))
            .then_some("package.json")
    }

    /// Checks that no file has changed since the scan, so that a deploy never mixes two builds.
    pub(super) fn check_unchanged(&self) -> Result<(), SiteError> {
        let mut files = self.files.values().map(|(file, _)| file).chain(&self.rule_files);
        match files.find(|file| file.check_unchanged().is_err()) {
            Some(file) => Err(SiteError::Changed { path: file.path.clone() }),
            None => Ok(()),
        }
    }
}

/// Returns the subfolder that contains a built website, if there is one.
pub(super) fn find_build_folder(folder: &Path) -> Option<PathBuf> {
    let mut candidates = BUILD_FOLDERS.iter().map(|name| folder.join(name));
    candidates.find(|candidate| candidate.join(INDEX).is_file())
}

/// Reads a rule file. Counts the lines that edges would ignore in `errors`, and prints the first ones.
fn read_rules(file: &LocalFile, errors: &mut usize) -> Result<Vec<u8>, UploadError> {
    let (mut bytes, path) = (Vec::new(), file.path.display());
    if file.size() > wcdn_site::MAX_FILE as u64 {
        let (size, limit) = (file.size(), wcdn_site::MAX_FILE);
        complain(&format!("{path}: the file has {size} bytes, and the limit is {limit}"));
        *errors += 1;
        return Ok(bytes);
    }
    let read = file.open(0)?.take(file.size()).read_to_end(&mut bytes);
    read.map_err(|cause| file.to_upload_read_error(cause))?;
    for Ignored { line, reason } in wcdn_site::ignored(&file.name, &bytes) {
        let line = line.map(|number| format!(" line {number}")).unwrap_or_default();
        if *errors < MAX_PRINTED_ERRORS {
            complain(&format!("{path}{line}: {reason}"));
        }
        *errors += 1;
    }
    Ok(bytes)
}

/// Hashes the files with one thread per core, and returns the hashes in the same order.
fn hash_in_parallel(files: &[&LocalFile]) -> Result<Vec<Hash>, UploadError> {
    let results: Vec<OnceLock<Result<Hash, UploadError>>> =
        files.iter().map(|_| OnceLock::new()).collect();
    let next = AtomicUsize::new(0);
    let work = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some((file, result)) = files.get(index).zip(results.get(index)) else { return };
            result.get_or_init(|| hash(file));
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZeroUsize::get) {
            scope.spawn(work);
        }
    });
    results.into_iter().map(|result| result.into_inner().expect("every file was hashed")).collect()
}

fn hash(file: &LocalFile) -> Result<Hash, UploadError> {
    let mut hasher = Hasher::new();
    let content = file.open(0)?.take(file.size());
    hasher.update_reader(content).map_err(|cause| file.to_upload_read_error(cause))?;
    Ok(hasher.finalize())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn files_are_hashed_by_normalized_path_and_later_changes_are_detected() {
        let folder = tempfile::tempdir().unwrap();
        for name in [INDEX, "cafe\u{301}.txt", ".well-known/a", ".well-known/.b", "c/.d", ".git/e"]
        {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, name).unwrap();
        }
        fs::write(folder.path().join(REDIRECTS), "/a /b").unwrap();
        let manifest = Manifest::read(folder.path(), &[]).unwrap();
        assert_eq!(
            Vec::from_iter(manifest.files.keys()),
            [".well-known/a", "caf\u{e9}.txt", INDEX]
        );
        assert!(
            manifest.files.values().all(|(file, hash)| *hash == blake3::hash(file.name.as_bytes()))
        );
        assert_eq!((manifest.skipped.len(), &manifest.redirects[..]), (3, &b"/a /b"[..]));

        manifest.check_unchanged().unwrap();
        fs::write(folder.path().join(REDIRECTS), "/a /other").unwrap();
        assert!(matches!(manifest.check_unchanged(), Err(SiteError::Changed { .. })));

        fs::write(folder.path().join(".wcdnignore"), ".well-known/").unwrap();
        assert_eq!(Manifest::read(folder.path(), &[]).unwrap().files.len(), 2);
    }
}
