//! Scans the upload's sources for files, and assigns each its name in the vault.

use std::{
    collections::{BTreeMap, BTreeSet, btree_map::Entry},
    fs,
    io::Read as _,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
};

use wcdn_proto::normalize_nfc;
use wcdn_site::review::exclusions::is_litter;

use super::{
    exclude::{ExclusionRules, IGNORE_FILE, SuspectedList, contains_working_directory},
    local_file::{FileSizeAndTimestamps, LocalFile, read_metadata},
    stdin::ReplayableStdin,
};
use crate::{args::UploadArgs, failure::UploadError, output::complain, text::count};

/// Files that tools leave in an otherwise empty folder.
const PLACEHOLDER_FILE_NAMES: [&str; 3] = [".gitkeep", ".keep", ".gitignore"];

/// The result of scanning the sources.
#[derive(Debug, Default)]
pub(super) struct FileSelection {
    /// The files to upload, by their names in NFC, as the vault stores them.
    pub(super) files: BTreeMap<String, LocalFile>,
    /// Litter, and paths that a pattern excludes. Those of folders end with a slash.
    pub(super) excluded: Vec<PathBuf>,
    /// Names in NFC of the entries that exist locally and are not uploaded.
    pub(super) skipped: BTreeSet<String>,
    /// The sources that are folders.
    pub(super) folders: Vec<SourceFolder>,
    /// Entries that are neither regular files nor links to them.
    pub(super) unsupported: Vec<PathBuf>,
}

/// A source folder.
#[derive(Debug)]
pub(super) struct SourceFolder {
    /// Name prefix of the folder's files, in NFC: empty, or ending with a slash.
    pub(super) prefix: String,
    pub(super) rules: ExclusionRules,
}

/// Collects the files given as arguments and those in the given folders, except for excluded ones.
///
/// # Errors
/// If a source is missing, has no usable name, or has the same name as another.
pub(super) fn collect_files(args: &UploadArgs) -> Result<FileSelection, UploadError> {
    let (mut selection, mut parents) = (FileSelection::default(), BTreeMap::new());
    // An unset shell variable must not extend `--delete` from one folder to the whole vault.
    if args.delete && args.prefix.as_deref() == Some("") {
        return Err(UploadError::DeleteWithEmptyPrefix);
    }
    let folder = args.prefix.as_deref().unwrap_or_default().trim_matches('/');
    if args.name.is_some() && args.paths.len() > 1 {
        return Err(UploadError::NameNeedsSingleFile);
    }
    for path in &args.paths {
        if path.as_os_str() == "-" {
            let name = args.name.clone().ok_or(UploadError::NoName)?;
            // Otherwise a failed piped command would replace a file with an empty one. The byte read here is replayed
            // later.
            if ReplayableStdin::default().read(&mut [0]).is_ok_and(|read| read == 0) {
                return Err(UploadError::EmptyInput);
            }
            selection.add_file(folder, name, path, None)?;
            continue;
        }
        let meta = read_metadata(path)?;
        // Of several sources, a shell may have chosen some with a wildcard.
        let depth = if args.paths.len() > 1 { usize::MAX } else { usize::from(meta.is_file()) };
        if is_excluded(path.ancestors().take(depth), &args.exclude, &mut parents)?
            || (args.paths.len() > 1 && is_litter(&path.to_string_lossy()))
        {
            selection.exclude_source(path, folder, meta.is_dir())?;
            continue;
        }
        if meta.is_dir() {
            if args.name.is_some() {
                return Err(UploadError::NameNeedsSingleFile);
            }
            let inner =
                if refers_to_folder_contents(path) { String::new() } else { utf8_file_name(path)? };
            let files = selection.walk_folder(
                path,
                &join_folder_and_name(folder, &inner),
                ExclusionRules::new(path, &args.exclude)?,
            )?;
            if files == 0 && args.delete {
                return Err(UploadError::EmptySource { path: path.clone() });
            }
        } else if meta.is_file() {
            let name = args.name.clone().map_or_else(|| utf8_file_name(path), Ok)?;
            selection.add_file(
                folder,
                name,
                path,
                Some(FileSizeAndTimestamps::from_metadata(&meta)),
            )?;
        } else {
            return Err(UploadError::NotRegularFile { path: path.clone() });
        }
    }
    if let [first, others @ ..] = selection.unsupported.as_slice() {
        let more = match others.len() {
            0 => String::new(),
            more => format!(" and {} more", count(more as u64, "path")),
        };
        complain(&format!(
            "skipped {}{more}: not a regular file or a symbolic link to one",
            first.display()
        ));
    }
    selection.excluded.sort();
    match selection.files.is_empty() {
        true if selection.excluded.is_empty() => Err(UploadError::NoFiles),
        true => Err(UploadError::AllExcluded),
        false if args.delete && selection.folders.is_empty() => Err(UploadError::DeleteNeedsFolder),
        false => Ok(selection),
    }
}

/// Whether the patterns exclude one of `paths`: a source and its parent folders. `cache` holds the rules of each parent.
fn is_excluded<'a>(
    paths: impl Iterator<Item = &'a Path>,
    patterns: &[String],
    cache: &mut BTreeMap<&'a Path, ExclusionRules>,
) -> Result<bool, UploadError> {
    for path in paths {
        let (Some(parent), Some(name)) = (path.parent(), path.file_name()) else { break };
        let is_folder = path.is_dir();
        // An absolute path may start with the working directory, which is never excluded.
        if is_folder && contains_working_directory(path) {
            break;
        }
        let rules = match cache.entry(parent) {
            Entry::Occupied(cache) => cache.into_mut(),
            Entry::Vacant(new) => new.insert(ExclusionRules::new(parent, patterns)?),
        };
        if rules.excludes(&name.to_string_lossy(), is_folder) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns whether a path refers to a folder's contents instead of the folder itself: `dist/`, `.`.
fn refers_to_folder_contents(folder: &Path) -> bool {
    let text = folder.as_os_str().as_bytes();
    text.ends_with(b"/") || text.ends_with(b"/.") || folder.file_name().is_none()
}

impl FileSelection {
    /// Returns a warning for each of `patterns`, and each line of an ignore file, that was meant as a list.
    pub(super) fn pattern_warnings(&self, patterns: &[String]) -> BTreeSet<String> {
        let parse =
            |pattern: &String| SuspectedList::parse(&normalize_nfc(pattern), "the exclusion");
        let given = Vec::from_iter(patterns.iter().filter_map(parse));
        let in_files = self.folders.iter().flat_map(|folder| &folder.rules.suspected_lists);
        let included = Vec::from_iter(self.files.keys().map(|name| self.path_in_source(name)));
        let skipped = Vec::from_iter(self.skipped.iter().map(|name| self.path_in_source(name)));
        given.iter().chain(in_files).filter_map(|list| list.warning(&included, &skipped)).collect()
    }

    /// Converts a name in the vault to the path that patterns match.
    fn path_in_source<'a>(&self, name: &'a str) -> &'a str {
        let relative = self.folders.iter().find_map(|folder| name.strip_prefix(&folder.prefix));
        relative.unwrap_or(name).trim_start_matches('/')
    }

    /// Adds the files in a folder, and returns their number without placeholders. Links to folders are not followed, because
    /// they could form a cycle.
    pub(super) fn walk_folder(
        &mut self,
        root: &Path,
        name: &str,
        mut rules: ExclusionRules,
    ) -> Result<usize, UploadError> {
        let mut files = 0;
        let mut folders = vec![(root.to_owned(), String::new())];
        while let Some((folder, subfolder)) = folders.pop() {
            let unreadable = |cause| UploadError::Unreadable { path: folder.clone(), cause };
            for entry in fs::read_dir(&folder).map_err(unreadable)? {
                let entry = entry.map_err(unreadable)?;
                let path = entry.path();
                let kind = entry.file_type().map_err(unreadable)?;
                let relative =
                    join_folder_and_name(&subfolder, &entry.file_name().to_string_lossy());
                let full = join_folder_and_name(name, &relative);
                // Litter is no pattern, so `--delete` still trashes a copy that is absent locally.
                if entry.file_name() == IGNORE_FILE
                    || is_litter(&relative)
                    || rules.excludes(&relative, kind.is_dir())
                {
                    self.exclude(&path, &full, kind.is_dir());
                    continue;
                }
                if kind.is_dir() {
                    let inner = join_folder_and_name(&subfolder, &utf8_file_name(&path)?);
                    rules.enter_folder(&path, &inner)?;
                    folders.push((path, inner));
                    continue;
                }
                match fs::metadata(&path) {
                    Ok(meta) if meta.is_file() => {
                        let stamp = Some(FileSizeAndTimestamps::from_metadata(&meta));
                        self.add_file(
                            &join_folder_and_name(name, &subfolder),
                            utf8_file_name(&path)?,
                            &path,
                            stamp,
                        )?;
                        let is_placeholder = PLACEHOLDER_FILE_NAMES
                            .iter()
                            .any(|it| entry.file_name().eq_ignore_ascii_case(it));
                        files += usize::from(!is_placeholder);
                    }
                    Err(cause) if !kind.is_symlink() => {
                        return Err(UploadError::Unreadable { path, cause });
                    }
                    // A link to a folder, a dangling link, a socket or a pipe.
                    _ => {
                        self.skipped.insert(normalize_nfc(&full).into_owned());
                        self.unsupported.push(path);
                    }
                }
            }
        }
        let prefix =
            if name.is_empty() { String::new() } else { format!("{}/", normalize_nfc(name)) };
        self.folders.push(SourceFolder { prefix, rules });
        Ok(files)
    }

    /// Skips a source, and protects the names that it would have under `folder` from `--delete`.
    fn exclude_source(
        &mut self,
        path: &Path,
        folder: &str,
        is_folder: bool,
    ) -> Result<(), UploadError> {
        if !refers_to_folder_contents(path) {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            self.exclude(path, &join_folder_and_name(folder, &name), is_folder);
            return Ok(());
        }
        let unreadable = |cause| UploadError::Unreadable { path: path.to_owned(), cause };
        for entry in fs::read_dir(path).map_err(unreadable)? {
            let name = join_folder_and_name(
                folder,
                &entry.map_err(unreadable)?.file_name().to_string_lossy(),
            );
            self.skipped.insert(normalize_nfc(&name).into_owned());
        }
        self.excluded.push(path.join(""));
        Ok(())
    }

    fn exclude(&mut self, path: &Path, name: &str, is_folder: bool) {
        self.skipped.insert(normalize_nfc(name).into_owned());
        self.excluded.push(if is_folder { path.join("") } else { path.to_owned() });
    }

    fn add_file(
        &mut self,
        folder: &str,
        name: String,
        path: &Path,
        stamp: Option<FileSizeAndTimestamps>,
    ) -> Result<(), UploadError> {
        let (name, path) = (join_folder_and_name(folder, &name), path.to_owned());
        if name.contains('\\') {
            return Err(UploadError::Backslash { name, path });
        }
        let key = normalize_nfc(&name).into_owned();
        match self.files.get(&key) {
            // The same file was given twice.
            Some(existing) if existing.path == path => Ok(()),
            Some(existing) => {
                Err(UploadError::DuplicateName { name, one: existing.path.clone(), other: path })
            }
            None => {
                self.files.insert(key, LocalFile { name, path, stamp });
                Ok(())
            }
        }
    }
}

/// Returns the last component of a path.
fn utf8_file_name(path: &Path) -> Result<String, UploadError> {
    let name = path.file_name().unwrap_or_default().to_str();
    name.map(str::to_owned).ok_or_else(|| UploadError::NonUtf8Name { path: path.to_owned() })
}

/// Joins a folder and a name with `/`. Either may be empty.
fn join_folder_and_name(folder: &str, name: &str) -> String {
    match (folder, name) {
        ("", name) => name.to_owned(),
        (folder, "") => folder.to_owned(),
        (folder, name) => format!("{folder}/{name}"),
    }
}
