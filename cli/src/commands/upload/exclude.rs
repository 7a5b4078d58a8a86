//! The patterns of `--exclude` and `.wcdnignore`, in gitignore syntax.

mod list;

use std::{
    collections::HashMap,
    io,
    path::{Component, Path, PathBuf},
};

use ignore::{
    Match,
    gitignore::{Gitignore, GitignoreBuilder, Glob},
};
use wcdn_proto::normalize_nfc;
use wcdn_site::{
    is_blank,
    review::exclusions::{self, ASSETS_IGNORE},
};

pub(super) use self::list::SuspectedList;
use crate::{config::project, failure::UploadError, files};

/// Name of the files that list patterns.
pub(super) const IGNORE_FILE: &str = ".wcdnignore";

/// Size limit of such a file.
const MAX_IGNORE_FILE_BYTES: u64 = 1 << 20;

/// The exclusion rules of one source folder. Paths are relative to that folder, with `/` between their parts.
#[derive(Debug)]
pub(super) struct ExclusionRules {
    /// The `--exclude` patterns, which take precedence over files.
    flags: Gitignore,
    /// Path from the working directory to the folder; empty if the folder is not below it.
    base: PathBuf,
    /// The patterns of each `.wcdnignore`, by its folder. These paths start with `base`.
    files: HashMap<PathBuf, Gitignore>,
    /// The files with the lowest precedence, each with the path that its patterns use for the folder: the working
    /// directory's `.wcdnignore` if the folder is not below it, then those up to the root of a deploy's project.
    outer: Vec<(Gitignore, PathBuf)>,
    /// For a deploy, the files that the site's previous host kept private. A deploy also skips hidden files by default.
    private: Option<Gitignore>,
    /// The lines of ignore files that may have been meant as lists.
    pub(super) suspected_lists: Vec<SuspectedList>,
}

impl ExclusionRules {
    /// Compiles `patterns`, and reads the `.wcdnignore` files from the working directory down to `folder`.
    pub(super) fn new(folder: &Path, patterns: &[String]) -> Result<Self, UploadError> {
        let relative_folder = relative_to(Path::new(""), folder);
        let base = relative_folder.as_deref().map(normalize_path).unwrap_or_default();
        let mut flags = GitignoreBuilder::new(".");
        for pattern in patterns {
            let pattern = normalize_nfc(pattern);
            add_pattern(&mut flags, &pattern, "--exclude")?;
            if let Some(anchored) = completed_pattern(folder, &pattern) {
                add_pattern(&mut flags, &anchored, "--exclude")?;
            }
        }
        let mut rules = Self {
            flags: build_matcher(&flags, "--exclude")?,
            base,
            files: HashMap::new(),
            outer: Vec::new(),
            private: None,
            suspected_lists: Vec::new(),
        };
        if relative_folder.is_none() {
            let file = rules.read_ignore_file(Path::new(""))?;
            rules.outer.extend(file.map(|file| (file, PathBuf::new())));
        }
        for parent in
            relative_folder.iter().flat_map(|relative_folder| relative_folder.ancestors().skip(1))
        {
            rules.load_ignore_file(parent, normalize_path(parent))?;
        }
        rules.enter_folder(folder, "")?;
        Ok(rules)
    }

    /// Returns the rules of a deploy, which also skip the `private` patterns and those in `.assetsignore`.
    pub(super) fn for_deploy(
        folder: &Path,
        patterns: &[String],
        private: &[String],
    ) -> Result<Self, UploadError> {
        let mut rules = Self::new(folder, patterns)?;
        let mut builder = read_patterns(&folder.join(ASSETS_IGNORE), &mut rules.suspected_lists)?
            .unwrap_or_else(|| GitignoreBuilder::new("."));
        // Adapters list the rule files there, because they are not assets.
        let rule_files = wcdn_site::checks::RULE_FILES.map(|name| format!("!/{name}"));
        for pattern in private.iter().chain(&rule_files) {
            add_pattern(&mut builder, &normalize_nfc(pattern), "ws-resources.json")?;
        }
        rules.private = Some(build_matcher(&builder, ASSETS_IGNORE)?);
        if let Some(root) = project::parent_root() {
            rules.load_project_files(&root, folder)?;
        }
        Ok(rules)
    }

    /// Reads the `.wcdnignore` of a subfolder, if it has one.
    pub(super) fn enter_folder(
        &mut self,
        folder: &Path,
        relative: &str,
    ) -> Result<(), UploadError> {
        self.load_ignore_file(folder, self.base.join(&*normalize_nfc(relative)))
    }

    /// Whether the patterns exclude this entry. Its parent folders are not checked.
    pub(super) fn excludes(&self, relative: &str, is_folder: bool) -> bool {
        self.verdict(relative, is_folder).unwrap_or_else(|| self.hides(relative))
    }

    /// Whether an entry is skipped unless a pattern includes it.
    fn hides(&self, relative: &str) -> bool {
        self.private.is_some() && has_hidden_name(relative) && relative != ".well-known"
    }

    /// Returns whether the deciding pattern excludes an entry, or `None` if no pattern matches.
    pub(super) fn verdict(&self, relative: &str, is_folder: bool) -> Option<bool> {
        let relative = normalize_nfc(relative);
        if self.private.as_ref().is_some_and(|it| it.matched(&*relative, is_folder).is_ignore()) {
            return Some(true);
        }
        let path = self.base.join(&*relative);
        let by_files = path.ancestors().skip(1).filter_map(|folder| {
            Some(self.files.get(folder)?.matched(path.strip_prefix(folder).ok()?, is_folder))
        });
        let by_outer = self
            .outer
            .iter()
            .map(|(file, folder)| file.matched(folder.join(&*relative), is_folder));
        // A general pattern such as `!*/` must not publish `.git`.
        let applies = |verdict: &Match<&Glob>| match verdict {
            Match::Whitelist(glob) if self.hides(&relative) => {
                has_hidden_name(glob.original().trim_start_matches('!'))
            }
            _ => true,
        };
        let mut verdicts = [self.flags.matched(&*relative, is_folder)]
            .into_iter()
            .chain(by_files.chain(by_outer).filter(applies));
        verdicts.find(|verdict| !verdict.is_none()).map(|verdict| verdict.is_ignore())
    }

    /// Whether a file would be excluded if it existed, by itself or with one of its folders.
    pub(super) fn excludes_path_or_ancestor(&self, relative: &str) -> bool {
        let mut folders = relative.match_indices('/').filter_map(|(at, _)| relative.get(..at));
        folders.any(|folder| self.excludes(folder, true)) || self.excludes(relative, false)
    }

    /// Compiles the `.wcdnignore` of a folder, if it has one.
    fn read_ignore_file(&mut self, folder: &Path) -> Result<Option<Gitignore>, UploadError> {
        let path = folder.join(IGNORE_FILE);
        let Some(builder) = read_patterns(&path, &mut self.suspected_lists)? else {
            return Ok(None);
        };
        build_matcher(&builder, &path.display().to_string()).map(Some)
    }

    fn load_ignore_file(&mut self, folder: &Path, key: PathBuf) -> Result<(), UploadError> {
        if let Some(file) = self.read_ignore_file(folder)? {
            self.files.insert(key, file);
        }
        Ok(())
    }

    /// Reads the `.wcdnignore` files that would apply to `folder` if the command ran in `root`.
    fn load_project_files(&mut self, root: &Path, folder: &Path) -> Result<(), UploadError> {
        let Some(relative) = relative_to(root, folder) else { return Ok(()) };
        for parent in relative.ancestors().skip(1) {
            if let Some(file) = self.read_ignore_file(&root.join(parent))? {
                let rest = relative.strip_prefix(parent).expect("an ancestor is a prefix");
                self.outer.push((file, normalize_path(rest)));
            }
        }
        Ok(())
    }
}

/// Returns the meaning of a pattern that includes the source folder, as after tab completion: with the source `dist`,
/// `dist/maps` means `/maps`.
pub(crate) fn completed_pattern(folder: &Path, pattern: &str) -> Option<String> {
    let prefix = format!("{}/", normalize_path(folder).display());
    let pattern = normalize_nfc(pattern);
    let rest = pattern.strip_prefix("./").unwrap_or(&pattern).strip_prefix(&prefix)?;
    (!rest.is_empty() && prefix != "/").then(|| format!("/{rest}"))
}

fn has_hidden_name(path: &str) -> bool {
    path.trim_end_matches('/').rsplit('/').next().is_some_and(|name| name.starts_with('.'))
}

/// Reads a file of patterns, if it exists.
fn read_patterns(
    path: &Path,
    suspected_lists: &mut Vec<SuspectedList>,
) -> Result<Option<GitignoreBuilder>, UploadError> {
    if path.symlink_metadata().is_err() {
        return Ok(None);
    }
    let unreadable = |cause| UploadError::Unreadable { path: path.to_owned(), cause };
    let metadata = path.metadata().map_err(unreadable)?;
    if !metadata.is_file() || metadata.len() > MAX_IGNORE_FILE_BYTES {
        return Err(unreadable(io::Error::other("it must be a text file of at most 1 MiB")));
    }
    let text = files::read_text(path, MAX_IGNORE_FILE_BYTES).map_err(unreadable)?;
    let mut builder = GitignoreBuilder::new(".");
    for (line, number) in text.lines().zip(1..) {
        if line.trim_start_matches(is_blank).starts_with('#') {
            continue;
        }
        let line = normalize_nfc(line);
        let location = format!("{} line {number}", path.display());
        add_pattern(&mut builder, &line, &location)?;
        suspected_lists.extend(SuspectedList::parse(&line, &format!("{location}:")));
    }
    Ok(Some(builder))
}

/// Adds a pattern. One that can never match is an error, because the files it was meant for would be published.
fn add_pattern(
    builder: &mut GitignoreBuilder,
    pattern: &str,
    location: &str,
) -> Result<(), UploadError> {
    let invalid = |problem| UploadError::Pattern { place: location.to_owned(), problem };
    exclusions::add_pattern(builder, pattern).map_err(invalid)
}

fn build_matcher(builder: &GitignoreBuilder, location: &str) -> Result<Gitignore, UploadError> {
    let invalid = |problem| UploadError::Pattern { place: location.to_owned(), problem };
    builder.build().map_err(|error| invalid(error.to_string()))
}

/// Returns the path from `root` to a folder below it. Symbolic links are resolved only until the path is inside `root`.
fn relative_to(root: &Path, folder: &Path) -> Option<PathBuf> {
    let root = canonicalize_path(root)?;
    let below = |start: &Path| {
        let relative = canonicalize_path(start)?
            .strip_prefix(&root)
            .ok()?
            .join(folder.strip_prefix(start).ok()?);
        let parts = relative.components().filter(|part| *part != Component::CurDir);
        parts.map(|part| matches!(part, Component::Normal(_)).then_some(part)).collect()
    };
    folder.ancestors().filter_map(below).last()
}

/// Whether a folder is the working directory or one of its parents.
pub(super) fn contains_working_directory(folder: &Path) -> bool {
    let paths = canonicalize_path(Path::new("")).zip(canonicalize_path(folder));
    paths.is_some_and(|(working_dir, folder)| working_dir.starts_with(folder))
}

/// Resolves a path. An empty one is the working directory.
fn canonicalize_path(path: &Path) -> Option<PathBuf> {
    Path::new(".").join(path).canonicalize().ok()
}

/// Returns a path in NFC, without `.` parts or a trailing slash.
fn normalize_path(path: &Path) -> PathBuf {
    let path: PathBuf = path.components().filter(|part| *part != Component::CurDir).collect();
    normalize_nfc(&path.to_string_lossy()).as_ref().into()
}
