//! Why a file is not fetched.

use std::{io, path::PathBuf};

/// Why a file does not come from an edge, or not to its end.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FetchError {
    #[error("{file} is not available yet: {problem}")]
    NotServed { file: String, problem: String },
    #[error("cannot download {file}")]
    Broken {
        file: String,
        #[source]
        cause: io::Error,
    },
    #[error(
        "the bytes received for {file} do not match its digest or blob ID and were discarded; an edge, origin \
         or proxy returned corrupt data; purge the file and try again"
    )]
    Mismatch { file: String },
    #[error("cannot decrypt {file}: {problem}")]
    Locked { file: String, problem: String },
    #[error("{} already exists; choose another path with --output", path.display())]
    Taken { path: PathBuf },
    #[error("the folder {} does not exist; create it, or choose another path with --output", path.display())]
    NoFolder { path: PathBuf },
    #[error("cannot write {}", path.display())]
    Unwritable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
}
