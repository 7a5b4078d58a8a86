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
use wcdn_site::{
    checks,
    review::{PathSet, RiskKind, exclusions::ASSETS_IGNORE},
};

use super::{
    advice,
    rules::{SiteRules, read_host_configs},
    settings::ProjectContext,
};
use crate::{
    args::sites::DeployArgs,
    commands::upload::{
        LocalFile, links,
        review::{Review, Risk},
        site_scan::{self, MAX_FILES, SiteScan},
    },
    config::project,
    failure::{Failure, SiteError, UploadError},
    output::complain,
    text::count,
};

const INDEX: &str = "index.html";

/// Folders into which common tools build a website, in order of preference.
const BUILD_FOLDERS: [&str; 5] = ["dist", "build", "out", "_site", "public"];

/// Skipped paths that the notice lists.
const MAX_LISTED_SKIPPED_PATHS: usize = 10;

/// The content of a deploy.
#[derive(Debug)]
pub(super) struct Manifest {
    /// The files and their hashes, by path in the site. The rule files are not included.
    pub(super) files: BTreeMap<String, (LocalFile, Hash)>,
    pub(super) rules: SiteRules,
    /// Hidden and excluded paths. Those of folders end with a slash.
    pub(super) skipped: Vec<PathBuf>,
    /// The files whose content should stay private and that are not allowed, by path. They are risks unless the live deploy
    /// has the same content at that path.
    pub(super) sensitive: BTreeMap<String, Risk>,
}

impl Manifest {
    /// Reads a folder, and adds its warnings and risks to `review`. Adds the project's allowed paths to `args`.
    pub(super) fn read(
        args: &mut DeployArgs,
        context: &ProjectContext,
        review: &mut Review,
    ) -> Result<Self, Failure> {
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
        let mut private: Vec<_> = configs.iter().flat_map(|it| it.convert().private).collect();
        private.extend([project::FILE_NAME, ASSETS_IGNORE].map(|name| format!("/{name}")));
        let SiteScan { mut files, skipped, warnings } =
            site_scan::scan(folder, &args.exclude, &private)?;
        if files.is_empty() {
            return Err(SiteError::EmptyFolder { path, all_skipped: !skipped.is_empty() }.into());
        }
        context.add_saved_allow(&files, &mut args.allow);
        for warning in warnings {
            review.warn(&warning);
        }
        let mut rules = SiteRules::collect(args, configs, &mut files, review)?;
        if files.len() > MAX_FILES {
            return Err(
                SiteError::TooManyFiles { path, files: files.len(), limit: MAX_FILES }.into()
            );
        }
        let suggestion = find_build_folder(folder).filter(|_| !files.contains_key(INDEX));
        if !checks::has_home_page(&rules.merged, |name| files.contains_key(name)) {
            return Err(SiteError::NoIndex { path, suggestion }.into());
        }
        let allowed = PathSet::new(&args.allow);
        // The configuration in a project's root may cover `/` too.
        let root_risk = suggestion.and_then(|build| project_root_risk(folder, &build));
        review.extend(root_risk.filter(|risk| !allowed.contains(&risk.value)));
        review
            .extend(links::outside_links(&files, |it| allowed.contains(&normalize_nfc(&it.name))));
        rules.notices.extend(advice::spa_hint(&files, &rules.merged));
        let results = map_in_parallel(&files.values().collect::<Vec<_>>(), |file| {
            (hash(file), advice::content_risk(&file.name, file))
        });
        let mut hashed = BTreeMap::new();
        let mut sensitive = BTreeMap::new();
        for ((name, file), (hash, risk)) in files.into_iter().zip(results) {
            if let Some(risk) = risk.filter(|_| !allowed.contains(&name)) {
                sensitive.insert(name.clone(), Risk::from(risk));
            }
            hashed.insert(name, (file, hash?));
        }
        Ok(Self { files: hashed, rules, skipped, sensitive })
    }

    /// Prints the paths that were skipped, and the notices about rules.
    pub(super) fn print_notices(&self) {
        let skipped = &self.skipped;
        if !skipped.is_empty() {
            let listed = skipped.iter().take(MAX_LISTED_SKIPPED_PATHS);
            let mut names: Vec<String> = listed.map(|path| path.display().to_string()).collect();
            if skipped.len() > names.len() {
                names.push(format!("and {} more", skipped.len() - names.len()));
            }
            let paths = count(skipped.len() as u64, "hidden or excluded path");
            complain(&format!("skipped {paths}: {}", names.join(", ")));
        }
        for notice in &self.rules.notices {
            complain(notice);
        }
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

/// Returns the risk of deploying a folder that has no `index.html`, although its subfolder `build` has one.
fn project_root_risk(folder: &Path, build: &Path) -> Option<Risk> {
    let page = site_scan::relative(folder, &build.join(INDEX))?;
    let message = format!(
        "{} has no {INDEX}, so it looks like a project's root; did you mean {}?",
        folder.display(),
        build.display()
    );
    Some(Risk::of_path(RiskKind::SourceCode.as_str(), &page, message))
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
        Manifest::read(&mut args, &ProjectContext::default(), &mut Review::default()).unwrap()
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
            (manifest.skipped.len(), &manifest.rules.to_request().redirects[..]),
            (3, &b"/a /b"[..])
        );

        manifest.check_unchanged().unwrap();
        fs::write(folder.path().join(REDIRECTS), "/a /other").unwrap();
        assert!(matches!(manifest.check_unchanged(), Err(SiteError::Changed { .. })));

        fs::write(folder.path().join(".wcdnignore"), ".well-known/").unwrap();
        assert_eq!(read(folder.path()).files.len(), 2);
    }
}
