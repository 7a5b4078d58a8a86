//! Errors in the arguments of a catalog export or import.

use std::{io, path::PathBuf};

/// A catalog file or a recipient that cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum CatalogError {
    #[error(
        "invalid --recipient: expected a public key that starts with age1, from `age-keygen` or `wcdn vaults identity`"
    )]
    InvalidRecipient,
    #[error("a catalog must be a regular file, not a pipe or a standard stream")]
    NotAFile,
    #[error("cannot read the catalog {}", path.display())]
    Unreadable {
        path: PathBuf,
        #[source]
        cause: io::Error,
    },
    #[error("{} is not an encrypted catalog; create one with `wcdn vaults export --catalog`", path.display())]
    NotACatalog { path: PathBuf },
    #[error("{} is encrypted to another key than yours ({tried}); pass the recipient's private key file with --identity", path.display())]
    WrongIdentity {
        path: PathBuf,
        /// The public keys of the identities that were tried.
        tried: String,
    },
    #[error("{} is truncated or damaged; copy or export it again", path.display())]
    Damaged { path: PathBuf },
}
