//! Download errors.

use std::{io, path::PathBuf};

/// An error while downloading a file from an edge.
#[derive(Debug, thiserror::Error)]
pub(crate) enum FetchError {
    #[error("{file} is not available yet: {problem}")]
    NotServed { file: String, problem: String },
    #[error("cannot download {file}")]
    Transfer {
        file: String,
        #[source]
        cause: io::Error,
    },
    #[error(
        "cannot download {file}, because its storage on Walrus has expired and no edge returned a cached \
         copy; upload the file again"
    )]
    Expired {
        file: String,
        #[source]
        cause: io::Error,
    },
    #[error(
        "the download of {file} failed its integrity check and was discarded, because an edge, origin or \
         proxy returned corrupt data; purge the file and try again"
    )]
    Mismatch { file: String },
    #[error(
        "cannot download {file}, because the edges do not serve it by blob ID: it is not public, or they are restricted (content.only)"
    )]
    Restricted {
        file: String,
        #[source]
        reason: SignedUrlFallbackError,
    },
    #[error("cannot download {file}, which has server-side encryption and is served only by name")]
    Encrypted {
        file: String,
        #[source]
        reason: SignedUrlFallbackError,
    },
    #[error("cannot download {file}, which is stored in parts and is served only by name")]
    Split {
        file: String,
        #[source]
        reason: SignedUrlFallbackError,
    },
    #[error("cannot decrypt {file}: {problem}")]
    Decrypt { file: String, problem: String },
    #[error("{} already exists; choose another path with --output", path.display())]
    AlreadyExists { path: PathBuf },
    #[error("the folder {} does not exist; create it, or choose another path with --output", path.display())]
    NoFolder { path: PathBuf },
    #[error("cannot write {}", path.display())]
    Unwritable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
}

/// Why a signed URL cannot replace a blob URL that the edges reject, or that returns ciphertext.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SignedUrlFallbackError {
    #[error(
        "the file is in the trash and cannot get a signed URL; restore the file with `wcdn files restore`"
    )]
    Trashed,
    #[error(
        "cannot verify a signed URL download of this imported file, because Walrus stores it in a bundle with \
         other files; download {id} from a Walrus aggregator instead"
    )]
    Quilt { id: String },
    #[error("the edges serve only pinned content; pin the file with `wcdn cache pins create {id}`")]
    Unpinned { id: String },
    #[error(
        "a website does not serve its _headers and _redirects files; download {id} from a Walrus aggregator instead"
    )]
    SiteRuleFile { id: String },
    #[error(
        "a website does not serve its _headers and _redirects files; download {id} from a Walrus aggregator, and \
         decrypt it with the key from `wcdn files export-key`"
    )]
    EncryptedSiteRuleFile { id: String },
    #[error(
        "the download from the file's signed URL failed its integrity check and was discarded; the file may \
         have just been replaced, a website rule may have rewritten the URL, or the data may be corrupt"
    )]
    Mismatch,
    #[error(
        "the edges refused to serve the file by ID, and downloading it through a signed URL also failed"
    )]
    Failed(#[source] io::Error),
}
