//! Errors of the website hosting commands.

use std::path::{Path, PathBuf};

use crate::text::{count, quoted};

/// The reason why a deploy or a certificate upload was stopped.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SiteError {
    #[error("{} is not a folder; pass the folder that contains index.html", path.display())]
    NotFolder { path: PathBuf },
    #[error(
        "{} has no files to deploy{}; build the website first, or check the path",
        path.display(), if *all_skipped { " that are not hidden or excluded" } else { "" }
    )]
    EmptyFolder { path: PathBuf, all_skipped: bool },
    #[error("{} has no index.html; {}", path.display(), suggest(suggestion.as_deref())
        + if suggestion.is_some() { "" } else { ", or add a rule for / to _redirects" })]
    NoIndex { path: PathBuf, suggestion: Option<PathBuf> },
    #[error(
        "{} has {files} files, and a deploy can have at most {limit}; skip some with --exclude or .wcdnignore",
        path.display()
    )]
    TooManyFiles { path: PathBuf, files: usize, limit: usize },
    #[error("found {} in the rule files; nothing was deployed", count(*errors as u64, "error"))]
    InvalidRules { errors: usize },
    #[error("{problem}; correct the file, or add --no-saved-options")]
    InvalidProject { problem: String },
    #[error(
        "site {site} has no live deploy; pass a deploy ID from `wcdn deploys list --site {site}`"
    )]
    NotLive { site: String },
    #[error("{} is not empty; choose another folder with --to", path.display())]
    FolderInUse { path: PathBuf },
    #[error(
        "the file was deleted or replaced in the site's vault; to repair the deploy, deploy that build again"
    )]
    FileGone,
    #[error(
        "the list of {files} files exceeds the control plane's limits.max_message ({detail}); deploy fewer files, \
         or ask the operator to raise the limit"
    )]
    ManifestTooLarge { files: usize, detail: String },
    #[error("{} is empty; pass a PEM file", path.display())]
    EmptyPem { path: PathBuf },
    #[error(
        "{} changed during the deploy, so nothing was published; deploy again when the build has finished",
        path.display()
    )]
    Changed { path: PathBuf },
    #[error(
        "deploy {deploy} failed, so nothing was published: {problem}; run the same command again to retry"
    )]
    NotStored { deploy: String, problem: String },
    #[error(
        "cannot prompt for the password without a terminal; pass --password-file FILE, or - for standard input"
    )]
    NoPassword,
    #[error(
        "--require-encryption is set, but site {site} {}, so nothing was deployed; check the name, or run: {}",
        if *exists { "is not encrypted" } else { "does not exist" }, protect_command(site, *exists)
    )]
    NotEncrypted { site: String, exists: bool },
}

fn protect_command(site: &str, exists: bool) -> String {
    let site = quoted(site);
    let protect = format!("wcdn sites protect {site}");
    if exists { protect } else { format!("wcdn sites create {site} && {protect}") }
}

fn suggest(build_folder: Option<&Path>) -> String {
    match build_folder {
        Some(folder) => format!("did you mean {}?", quoted(&folder.to_string_lossy())),
        None => "pass the folder that contains the built website, with that name in lowercase"
            .to_owned(),
    }
}

impl SiteError {
    /// Returns whether this is a usage error: an invalid argument or input.
    pub(crate) fn is_usage_error(&self) -> bool {
        !matches!(self, Self::Changed { .. } | Self::NotStored { .. })
    }
}
