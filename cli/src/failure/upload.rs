//! Why files are not sent.

use std::{io, path::PathBuf};

/// Why what was named is not sent, or not to its end.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UploadError {
    #[error("cannot read {}", path.display())]
    Unreadable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error(
        "{} is neither a file nor a folder; what a program writes is sent by: wcdn upload - --name NAME",
        path.display()
    )]
    NoFile { path: PathBuf },
    #[error("there is no file in what was named")]
    Nothing,
    #[error("every file is excluded; check --exclude and .wcdnignore")]
    AllExcluded,
    #[error("invalid pattern in {place}: {problem}")]
    Pattern { place: String, problem: String },
    #[error(
        "{} has no files to upload, so --delete would empty its destination; check the path, --exclude and .wcdnignore",
        path.display()
    )]
    EmptySource { path: PathBuf },
    #[error("--delete needs a folder to compare the vault with, such as dist/")]
    NoFolder,
    #[error("the name of {} is no text in UTF-8; rename it", path.display())]
    NoText { path: PathBuf },
    #[error("standard input has no name; give it one by --name")]
    NoName,
    #[error(
        "standard input is empty: what was to write it may have failed; an empty file is sent by its path"
    )]
    EmptyInput,
    #[error("--name is for one file, not for several or a folder; see --prefix")]
    ManyNames,
    #[error("{} and {} would both be {name:?}; send them apart, with another --prefix", one.display(), other.display())]
    SameName { name: String, one: PathBuf, other: PathBuf },
    #[error("{} was changed while it was sent; send it again", path.display())]
    Changed { path: PathBuf },
}

impl UploadError {
    /// Whether the command line is wrong, or what it names.
    pub(crate) fn is_usage(&self) -> bool {
        !matches!(self, Self::Changed { .. })
    }
}
