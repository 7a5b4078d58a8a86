//! Upload errors.

use std::{io, path::PathBuf};

use crate::text::{count, quoted};

/// A local error while selecting or reading the files to upload.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UploadError {
    #[error("cannot read {}", path.display())]
    Unreadable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error(
        "{} is not a regular file or a folder; to upload a program's output, pipe it to: wcdn upload - --name \
         NAME",
        path.display()
    )]
    NotRegularFile { path: PathBuf },
    #[error(
        "--prefix is empty, so --delete could trash files anywhere in the vault; name a folder, \
         or pass --prefix / for the vault's root"
    )]
    DeleteWithEmptyPrefix,
    #[error("no files found in the given paths")]
    NoFiles,
    #[error("every file is excluded; check --exclude and .wcdnignore")]
    AllExcluded,
    #[error("invalid pattern in {place}: {problem}")]
    Pattern { place: String, problem: String },
    #[error(
        "{} has no files to upload, so --delete would remove every file at the destination; check the path, \
         --exclude and .wcdnignore",
        path.display()
    )]
    EmptySource { path: PathBuf },
    #[error("--delete works only when you upload a folder, such as dist/")]
    DeleteNeedsFolder,
    #[error("the name of {} is not valid UTF-8; rename the file", path.display())]
    NonUtf8Name { path: PathBuf },
    #[error(
        "{} would be named {name}, but a backslash does not separate folders, so the file would \
         not be found at its URL; rename it, or extract the archive with a tool that converts \
         Windows paths",
        path.display()
    )]
    Backslash { name: String, path: PathBuf },
    #[error("uploading standard input requires a file name; set one with --name")]
    NoName,
    #[error(
        "standard input is empty, so the piped command may have failed; to upload an empty file, pass the \
         file's path"
    )]
    EmptyInput,
    #[error("--name applies only to a single file; for several files or a folder, use --prefix")]
    NameNeedsSingleFile,
    #[error("{} and {} would both be named {name:?}; upload them separately, each with its own --prefix", one.display(), other.display())]
    DuplicateName { name: String, one: PathBuf, other: PathBuf },
    #[error("{} changed during the upload; upload it again", path.display())]
    Changed { path: PathBuf },
    #[error("the estimated cost is {estimate}, but --max-cost is {limit}; nothing was uploaded")]
    TooExpensive { estimate: String, limit: String },
    #[error(
        "cannot check --max-cost, because the cost of standard input or of a Tusky vault is unknown; nothing was uploaded"
    )]
    UnknownCost,
    #[error(
        "found {}, so nothing was published; {}; to publish anyway, add: {flags}",
        count(*risks as u64, "risk"),
        if *can_exclude {
            "to skip a file, use --exclude or .wcdnignore"
        } else {
            "correct the rules or the site's name"
        }
    )]
    Risks { risks: usize, flags: String, can_exclude: bool },
    #[error("found {} and --strict is set; nothing was published", count(*warnings as u64, "warning"))]
    Strict { warnings: usize },
    #[error(
        "the control plane is older than this CLI and cannot review the files, so nothing was \
         published; try again once the operator has upgraded it"
    )]
    NotReviewed,
    #[error(
        "--require-encryption is set, but vault {vault} is not encrypted, so nothing was uploaded; check the name, or \
         run: wcdn vaults update {} --server-side-encryption",
        quoted(vault)
    )]
    NotEncrypted { vault: String },
}

impl UploadError {
    /// Returns whether this is a usage error: an invalid argument or input.
    pub(crate) fn is_usage_error(&self) -> bool {
        !matches!(self, Self::Changed { .. } | Self::TooExpensive { .. } | Self::NotReviewed)
    }
}
