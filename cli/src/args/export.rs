//! Arguments of `wcdn export`.

use std::path::PathBuf;

use clap::Args as ClapArgs;

#[derive(Debug, ClapArgs)]
pub(crate) struct ExportArgs {
    /// Name or ID of the vault to export
    #[arg(long, value_name = "VAULT")]
    pub(crate) vault: String,
    /// Write the list of file versions to this file, as CSV, or as JSON if the name ends in .json. Without --list or
    /// --to, the list goes to standard output
    #[arg(long, value_name = "FILE")]
    pub(crate) list: Option<PathBuf>,
    /// Download every file into this folder
    #[arg(long, value_name = "FOLDER")]
    pub(crate) to: Option<PathBuf>,
}
