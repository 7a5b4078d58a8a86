//! Local causes of a failed renewal download, and the operator's next step for each.

use super::SpoolError;

const TOO_LARGE: &str =
    "the data is larger than the control plane's spool; the operator must raise uploads.max_spool";
const DISK_FULL: &str =
    "the control plane's disk is full; the operator must free disk space for renewals";
const IO_FAILED: &str =
    "the control plane cannot write the data to its disk; the operator must repair the spool";

/// The reason why the control plane cannot hold a blob that a source has. Users see the message on the file.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(crate) enum ReserveFailure {
    #[error("{TOO_LARGE}")]
    TooLarge,
    #[error("{DISK_FULL}")]
    DiskFull,
    /// Another I/O error, with its description.
    #[error("{IO_FAILED}: {0}")]
    Io(String),
}

impl ReserveFailure {
    /// Classifies an error from a reserved entry. [`SpoolError::Full`] is not local: the source sent more than it declared.
    pub(crate) fn from_spool_error(error: &SpoolError) -> Option<Self> {
        match error {
            SpoolError::DiskFull => Some(Self::DiskFull),
            SpoolError::File(error) => Some(Self::Io(error.to_string())),
            SpoolError::Full | SpoolError::Superseded | SpoolError::Store(_) => None,
        }
    }

    /// Returns the operator's next step, if a stored renewal problem is one of these failures.
    pub(crate) fn next_step(problem: &str) -> Option<&'static str> {
        if problem == TOO_LARGE {
            Some(
                "Raise uploads.max_spool above the size of the largest blob, \
                 and restart the control planes.",
            )
        } else if problem == DISK_FULL {
            Some(
                "Free space on the control plane's volumes for the spool and TMPDIR, \
                 or enlarge them; see docs/guides/renewal.md. WCDN retries automatically.",
            )
        } else if problem.starts_with(IO_FAILED) {
            Some(
                "Check that the control plane's spool directory and TMPDIR are mounted \
                 and writable. WCDN retries automatically.",
            )
        } else {
            None
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::{self, ErrorKind};

    use super::*;

    #[test]
    fn each_local_cause_has_its_own_next_step() {
        let from_kind =
            |kind| ReserveFailure::from_spool_error(&io::Error::from(kind).into()).unwrap();
        for (failure, expected) in [
            (ReserveFailure::TooLarge, "Raise uploads.max_spool"),
            (from_kind(ErrorKind::StorageFull), "Free space"),
            (from_kind(ErrorKind::QuotaExceeded), "Free space"),
            (from_kind(ErrorKind::ReadOnlyFilesystem), "writable"),
        ] {
            let next_step = ReserveFailure::next_step(&failure.to_string()).unwrap();
            assert!(next_step.contains(expected), "{failure}: {next_step}");
        }
        assert_eq!(ReserveFailure::next_step("the publisher timed out"), None);
    }
}
