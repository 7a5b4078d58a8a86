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
use wcdn_proto::normalize_nfc;
use wcdn_site::checks;

use super::{
    advice,
    report::Report,
    rules::{SiteRules, read_host_configs},
    settings::ProjectContext,
};
use crate::{
    args::sites::DeployArgs,
    commands::upload::{
        LocalFile, inspect_for_secrets, links,
        review::{Review, Risk},
        site_scan::{self, MAX_FILES, SiteScan},
    },
    config::project,
    failure::{Failure, SiteError, UploadError},
};

const INDEX: &str = "index.html";

/// Folders into which common tools build a website, in order of preference.
const BUILD_FOLDERS: [&str; 5] = ["dist", "build", "out", "_site", "public"];

/// The content of a deploy.
#[derive(Debug)]
pub(super) struct Manifest {
    /// The files and their hashes, by path in the site. The rule files are not included.
    pub(super) files: BTreeMap<String, (LocalFile, Hash)>,
    pub(super) rules: SiteRules,
    /// Hidden and excluded paths. Those of folders end with a slash.
    pub(super) skipped: Vec<PathBuf>,
    /// The risks that do not depend on the site.
    pub(super) risks: Review,
    /// The first file among the risks that may have required a login on the previous host.
    pub(super) lost_login: Option<String>,
    /// The number of warnings that were printed.
    pub(super) warnings: usize,
    /// The files that look like secrets and are not allowed, by path. They are risks only if their content is new.
    pub(super) sensitive: BTreeMap<String, Risk>,
}

impl Manifest {
    /// Reads a folder, and prints its warnings and errors. Adds the project's allowed paths to `args`.
    pub(super) fn read(args: &mut DeployArgs, context: &ProjectContext) -> Result<Self, Failure> {
        let folder = args.folder.as_path();
        let path = folder.to_owned();
        let metadata = folder.metadata();
        if !metadata
            .map_err(|cause| UploadError::Unreadable { path: path.clone(), cause })?
            .is_dir()
        {
            return Err(SiteError::NotFolder { path }.into());
        }
        let configs = read_host_configs(args)?;
        let mut private: Vec<_> =
            configs.iter().flat_map(|(_, config)| config.private.clone()).collect();
        private.push(format!("/{}", project::FILE_NAME));
        let in_folder = configs.iter().filter(|(path, _)| path.parent() == Some(folder));
        let functions: Vec<_> =
            in_folder.flat_map(|(_, config)| config.function_folders.clone()).collect();
        let SiteScan { mut files, skipped, warnings } =
            site_scan::scan(folder, &args.exclude, &private)?;
        if files.is_empty() {
            return Err(SiteError::EmptyFolder { path, all_skipped: !skipped.is_empty() }.into());
        }
        context.add_saved_allow(&files, &mut args.allow);
        let mut report = Report::default();
        for warning in warnings {
            report.warn(warning);
        }
        let mut rules = SiteRules::collect(args, configs, &mut files, &mut report)?;
        if files.len() > MAX_FILES {
            return Err(
                SiteError::TooManyFiles { path, files: files.len(), limit: MAX_FILES }.into()
            );
        }
        let parsed = rules.parse();
        let mut risks = advice::private_paths(&files, &parsed, &functions, args, &mut report);
        let is_allowed =
            |file: &LocalFile| checks::is_allowed(&normalize_nfc(&file.name), &args.allow);
        risks.extend(links::outside_links(&files, is_allowed));
        let logins = advice::lost_logins(&report, &args.allow);
        let lost_login = logins.first().map(|risk| risk.subject.clone());
        risks.extend(logins);
        let warnings = report.print()?;
        // The configuration in a project's root may cover `/` too.
        let suggestion = find_build_folder(folder).filter(|_| !files.contains_key(INDEX));
        if suggestion.is_some() && !args.yes
            || !checks::has_home_page(&parsed, |name| files.contains_key(name))
        {
            return Err(SiteError::NoIndex { path, suggestion }.into());
        }
        rules.notices.extend(advice::hints(&files, &parsed));
        let results = map_in_parallel(&files.values().collect::<Vec<_>>(), |file| {
            (hash(file), inspect_for_secrets(file))
        });
        let mut hashed = BTreeMap::new();
        let mut sensitive = BTreeMap::new();
        for ((name, file), (hash, risk)) in files.into_iter().zip(results) {
            if let Some(risk) = risk.filter(|_| !is_allowed(&file)) {
                sensitive.insert(name.clone(), risk);
            }
            hashed.insert(name, (file, hash?));
        }
        Ok(Self { files: hashed, rules, skipped, risks, lost_login, warnings, sensitive })
    }

    /// Checks that no file has changed since the scan, so that a deploy never mixes two builds.
    pub(super) fn check_unchanged(&self) -> Result<(), SiteError> {
        let mut files = self.files.values().map(|(file, _)| file).chain(&self.rules.sources);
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

/// Reads the files with one thread per core, and returns the results in the same order.
fn map_in_parallel<T: Send + Sync>(files: &[&LocalFile], read: fn(&LocalFile) -> T) -> Vec<T> {
    let results: Vec<OnceLock<T>> = files.iter().map(|_| OnceLock::new()).collect();
    let next = AtomicUsize::new(0);
    let work = || {
        loop {
            let index = next.fetch_add(1, Ordering::Relaxed);
            let Some((file, result)) = files.get(index).zip(results.get(index)) else { return };
            result.get_or_init(|| read(file));
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, NonZeroUsize::get) {
            scope.spawn(work);
        }
    });
    results.into_iter().map(|result| result.into_inner().expect("every file was read")).collect()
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

    use clap::{Args as _, Command, FromArgMatches as _};
    use wcdn_site::REDIRECTS;

    use super::*;

    fn read(folder: &Path) -> Manifest {
        let matches = DeployArgs::augment_args(Command::new("deploy")).get_matches_from(["deploy"]);
        let defaults = DeployArgs::from_arg_matches(&matches).unwrap();
        let mut args = DeployArgs { folder: folder.to_owned(), ..defaults };
        Manifest::read(&mut args, &ProjectContext::default()).unwrap()
    }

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
        let manifest = read(folder.path());
        assert_eq!(
            Vec::from_iter(manifest.files.keys()),
            [".well-known/a", "caf\u{e9}.txt", INDEX]
        );
        assert!(
            manifest.files.values().all(|(file, hash)| *hash == blake3::hash(file.name.as_bytes()))
        );
        assert_eq!(
            (manifest.skipped.len(), &manifest.rules.redirects.content[..]),
            (3, &b"/a /b"[..])
        );

        manifest.check_unchanged().unwrap();
        fs::write(folder.path().join(REDIRECTS), "/a /other").unwrap();
        assert!(matches!(manifest.check_unchanged(), Err(SiteError::Changed { .. })));

        fs::write(folder.path().join(".wcdnignore"), ".well-known/").unwrap();
        assert_eq!(read(folder.path()).files.len(), 2);
    }
}
