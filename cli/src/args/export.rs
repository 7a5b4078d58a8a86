//! Arguments of `wcdn vaults export`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

#[derive(Debug, ClapArgs)]
pub(crate) struct ExportArgs {
    /// Name or ID of the vault to export
    #[arg(value_name = "VAULT", required_unless_present = "vault")]
    name: Option<String>,
    /// Alternative to the VAULT argument
    #[arg(long, value_name = "VAULT", conflicts_with = "name")]
    vault: Option<String>,
    /// Write the list of file versions to this file, as CSV, or as JSON if the name ends in .json. Without --list or
    /// --to, the list goes to standard output
    #[arg(long, value_name = "FILE")]
    pub(crate) list: Option<PathBuf>,
    /// Download every file into this folder
    #[arg(long, value_name = "FOLDER")]
    pub(crate) to: Option<PathBuf>,
}

impl ExportArgs {
    /// Returns the vault, which the parser requires in one of its two forms.
    pub(crate) fn vault(&self) -> String {
        self.name.as_ref().or(self.vault.as_ref()).cloned().unwrap_or_default()
    }
}
