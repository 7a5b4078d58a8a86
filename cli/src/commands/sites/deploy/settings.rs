//! Combines the arguments of a deploy with `wcdn.toml`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use wcdn_proto::normalize_nfc;
use wcdn_site::review::PathSet;

use crate::{
    args::sites::DeployArgs,
    commands::upload::{LocalFile, completed_pattern, site_scan},
    config::project::{self, DeployOptions, Project},
    failure::{Failure, SiteError},
    output::{Output, complain},
};

/// The parts of `wcdn.toml` that the review needs.
#[derive(Debug, Default)]
pub(super) struct ProjectContext {
    pub(super) project: Option<Project>,
    /// The saved `allow` paths, which are checked after the scan.
    saved_allow: Vec<String>,
}

impl ProjectContext {
    /// Fills in the site, the folder and the options that `args` omits.
    pub(super) fn apply(args: &mut DeployArgs, output: &Output) -> Result<Self, Failure> {
        let mut context = Self::default();
        let mut used = Vec::new();
        match (args.given_site.take(), args.given_folder.take()) {
            (Some(site), Some(folder)) => {
                args.site = site;
                args.folder = folder;
                match Project::nearest() {
                    Ok(project) => context.project = Some(project),
                    Err(_) if args.no_saved_options => {}
                    Err(error) => {
                        let problem = Failure::from(error).line();
                        return Err(SiteError::InvalidProject { problem }.into());
                    }
                }
            }
            (site, folder) => {
                let project = Project::nearest()?;
                let is_saved_site = site.is_none();
                let is_saved_folder = folder.is_none();
                args.site = site.map_or_else(|| project.site_for(folder.as_deref()), Ok)?;
                args.folder = folder.map_or_else(|| project.folder(), Ok)?;
                used.extend(is_saved_site.then(|| format!("site {}", args.site)));
                used.extend(is_saved_folder.then(|| format!("folder {}", args.folder.display())));
                context.project = Some(project);
            }
        }
        let mut saved = DeployOptions::default();
        if let Some(project) = &context.project {
            if !args.no_saved_options && project.describes(&args.site, &args.folder) {
                saved = project.options()?;
                saved.exclude = anchor_patterns(&saved.exclude, project.dir());
            }
            let entries = saved.entries().into_iter().filter(|(key, _)| !is_overridden(key, args));
            used.extend(entries.filter_map(|(key, value)| value.map(|_| key.to_owned())));
            if !used.is_empty() && !output.is_quiet() {
                complain(&format!("using {}: {}", project.path.display(), used.join(", ")));
            }
        }
        args.spa = args.given_spa.unwrap_or(saved.spa);
        args.strict = args.given_strict.unwrap_or(saved.strict);
        args.require_encryption = args.given_require_encryption.unwrap_or(saved.require_encryption);
        args.instant = args.given_instant.unwrap_or(saved.instant);
        args.immutable = args.given_immutable.unwrap_or(saved.immutable);
        args.max_cost = args.max_cost.or(saved.max_cost);
        // Flags add to the saved lists, so that one more `--exclude` does not publish what the file excludes.
        args.exclude = [saved.exclude, anchor_patterns(&args.exclude, &args.folder)].concat();
        args.rules.extend(saved.rules);
        args.allow = args.allow.iter().map(|path| path_in_site(path, &args.folder)).collect();
        context.saved_allow = saved.allow.iter().map(|path| normalize_path(path)).collect();
        Ok(context)
    }

    /// Adds the saved `allow` paths to `allowed`. A committed file cannot allow a link that leaves the project, because
    /// a pull request could then publish the files of a CI runner.
    pub(super) fn add_saved_allow(
        &self,
        files: &BTreeMap<String, LocalFile>,
        allowed: &mut Vec<String>,
    ) {
        let Some(project) = &self.project else { return };
        let by_flags = PathSet::new(allowed);
        for path in &self.saved_allow {
            let saved = PathSet::new(std::slice::from_ref(path));
            let outside = files.iter().find(|(name, file)| {
                saved.contains(name)
                    && !by_flags.contains(name)
                    && file.path.is_symlink()
                    && !project.contains(&file.path)
            });
            match outside {
                Some((name, _)) => complain(&format!(
                    "{}: ignored {path} in `allow`, because {name} links to a file outside the project; pass --allow instead",
                    project.path.display()
                )),
                None => allowed.push(path.clone()),
            }
        }
    }

    /// Returns the options that `--save` writes.
    pub(super) fn options_to_save(&self, args: &DeployArgs) -> DeployOptions {
        DeployOptions {
            spa: args.spa,
            strict: args.strict,
            require_encryption: args.require_encryption,
            instant: args.instant,
            immutable: args.immutable,
            exclude: without_repeats(args.exclude.iter()),
            rules: args.rules.clone(),
            allow: without_repeats(self.saved_allow.iter().chain(&args.allow)),
            max_cost: args.max_cost,
        }
    }
}

/// Returns the folders that may hold the project's sources: the working directory, the deployed folder's parent, and the
/// folder of a `wcdn.toml` that names the deployed folder.
pub(super) fn project_folders(deployed: &Path) -> Vec<PathBuf> {
    let parent = deployed.parent().map(Path::to_owned);
    let root = project::parent_root()
        .filter(|_| Project::nearest().is_ok_and(|it| it.is_own_folder(deployed)));
    let resolve = |folder: &Path| folder.join(".").canonicalize().ok();
    let mut folders = vec![PathBuf::new()];
    for folder in parent.into_iter().chain(root) {
        if !folders.iter().any(|other| resolve(other) == resolve(&folder)) {
            folders.push(folder);
        }
    }
    folders
}

/// Returns whether a flag replaces the saved value of `key`.
fn is_overridden(key: &str, args: &DeployArgs) -> bool {
    match key {
        "spa" => args.given_spa.is_some(),
        "strict" => args.given_strict.is_some(),
        "require_encryption" => args.given_require_encryption.is_some(),
        "instant" => args.given_instant.is_some(),
        "immutable" => args.given_immutable.is_some(),
        "max_cost" => args.max_cost.is_some(),
        _ => false,
    }
}

/// Follows each pattern such as `dist/maps` with `/maps`, which also matches when the folder is named by another path.
fn anchor_patterns(patterns: &[String], folder: &Path) -> Vec<String> {
    let mut anchored = Vec::new();
    for pattern in patterns {
        anchored.push(pattern.clone());
        anchored.extend(completed_pattern(folder, pattern));
    }
    anchored
}

/// Keeps the last of equal items, because the last matching pattern decides. Omits empty items.
fn without_repeats<'a>(items: impl Iterator<Item = &'a String>) -> Vec<String> {
    let mut unique: Vec<String> = Vec::new();
    for item in items.filter(|item| !item.is_empty()) {
        unique.retain(|earlier| earlier != item);
        unique.push(item.clone());
    }
    unique
}

/// Converts the value of `--allow`. Tab completion includes the folder's own path.
fn path_in_site(path: &str, folder: &Path) -> String {
    if Path::new(path).is_relative() && folder.join(path).exists() {
        return normalize_path(path);
    }
    let folder = std::path::absolute(folder).unwrap_or_default();
    let file = std::path::absolute(path).unwrap_or_default();
    let completed = site_scan::relative(&folder, &file).filter(|_| file.exists());
    completed.unwrap_or_else(|| normalize_path(path))
}

fn normalize_path(path: &str) -> String {
    normalize_nfc(path.trim_start_matches("./").trim_start_matches('/')).into_owned()
}
