//! Why a file is not fetched.

use std::{io, path::PathBuf};

/// Why a file does not come from an edge, or not to its end.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FetchError {
    #[error("{file} is served nowhere yet: {problem}")]
    NotServed { file: String, problem: String },
    #[error("cannot fetch {file}")]
    Broken {
        file: String,
        #[source]
        cause: io::Error,
    },
    #[error(
        "the bytes received for {file} do not match its digest or blob ID, so they were discarded; an edge, origin or proxy \
         serves wrong bytes: purge the file and try again"
    )]
    Mismatch { file: String },
    #[error("cannot open {file}, which is encrypted: {problem}")]
    Locked { file: String, problem: String },
    #[error("{} is there already; name another place by --output", path.display())]
    Taken { path: PathBuf },
    #[error("cannot write {}", path.display())]
    Unwritable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
}
