//! Arguments of `wcdn vaults export`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, builder::NonEmptyStringValueParser};

#[derive(Debug, ClapArgs)]
pub(crate) struct ExportArgs {
    /// Name or ID of the vault to export
    #[arg(value_name = "VAULT", required_unless_present_any = ["vault", "site"])]
    name: Option<String>,
    /// Alternative to the VAULT argument
    #[arg(long, value_name = "VAULT", conflicts_with = "name")]
    pub(crate) vault: Option<String>,
    /// Export this site's vault. To get the files of one deploy, use `wcdn sites download`
    #[arg(long, value_name = "NAME", conflicts_with_all = ["name", "vault"], value_parser = NonEmptyStringValueParser::new())]
    pub(crate) site: Option<String>,
    /// Write the list of file versions to this file, as CSV, or as JSON if the name ends in .json. Without --list,
    /// --to or --catalog, the list goes to standard output
    #[arg(long, value_name = "FILE")]
    pub(crate) list: Option<PathBuf>,
    /// Download every file into this folder
    #[arg(long, value_name = "FOLDER")]
    pub(crate) to: Option<PathBuf>,
    /// Write the vault's catalog, including its encryption keys, to this age file; for owners of the vault. An existing
    /// file is kept as FILE.1, or with the next unused number
    #[arg(long, value_name = "FILE", conflicts_with_all = ["list", "to"])]
    pub(crate) catalog: Option<PathBuf>,
    /// Public age key (age1…) that can decrypt the catalog; can be repeated. The default is your key from `wcdn vaults identity`
    #[arg(long = "recipient", value_name = "KEY", requires = "catalog", conflicts_with_all = ["list", "to"])]
    pub(crate) recipients: Vec<String>,
}

impl ExportArgs {
    /// Returns the vault, from either of its two forms. Resolve `site` into `vault` first.
    pub(crate) fn vault(&self) -> String {
        self.name.as_ref().or(self.vault.as_ref()).cloned().unwrap_or_default()
    }
}
