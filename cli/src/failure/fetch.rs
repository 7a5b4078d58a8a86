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
    #[error("cannot download {file}, because the edges reject its blob URL (content.only)")]
    Restricted {
        file: String,
        #[source]
        reason: Restriction,
    },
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

/// Why a signed URL cannot replace a blob URL that the edges reject.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Restriction {
    #[error("a file in the trash has no signed URL; restore it with `wcdn files restore`")]
    Trashed,
    #[error(
        "verifying this imported file requires its whole quilt, which has no signed URL; fetch quilt patch \
         {id} from a Walrus aggregator"
    )]
    Quilt { id: String },
    #[error("they serve only pinned content; run `wcdn pin {id}`")]
    Unpinned { id: String },
    #[error("a website does not serve its rule files by name; fetch {id} from a Walrus aggregator")]
    Rules { id: String },
    #[error(
        "the bytes from its signed URL do not match its digest or blob ID and were discarded; the file was \
         just replaced, a website rule rewrites its path, or the data is corrupt"
    )]
    Mismatch,
    #[error("its signed URL also failed")]
    Failed(#[source] io::Error),
}
