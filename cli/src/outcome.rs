//! Command outcomes and their exit codes.

use std::process::ExitCode;

/// The outcome of a command that ran without an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CommandOutcome {
    Done,
    /// A URL resolves to no content. The output has the cause.
    Unresolved,
    /// A node has not applied the change, or does not have the expected content.
    Incomplete,
    /// The user pressed Ctrl-C.
    Interrupted,
}

impl CommandOutcome {
    /// Returns the exit code that `--help` documents.
    pub(crate) fn exit_code(self) -> ExitCode {
        ExitCode::from(match self {
            Self::Done => 0,
            Self::Unresolved => 2,
            Self::Incomplete => 5,
            Self::Interrupted => 130,
        })
    }
}
