//! Arguments of `wcdn vaults import`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

use super::help::{self, examples};

#[derive(Debug, ClapArgs)]
pub(crate) struct ImportFilesArgs {
    #[command(subcommand)]
    pub(crate) command: ImportCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum ImportCommand {
    /// Import the vaults, folders, files and versions from an account at the Tusky storage service
    ///
    /// Files that are already on Walrus are added by their IDs, without transferring data. Files that the Tusky storage
    /// service has not stored on Walrus are copied, which needs --renew. No file is imported twice, so you can rerun the
    /// command to watch a running import or to resume an interrupted one.
    #[command(after_long_help = examples(&[
        "wcdn vaults import tusky old-account --dry-run",
        "wcdn vaults import tusky old-account --vault-prefix tusky-",
    ]) + help::IMPORT_TUSKY)]
    Tusky(ImportAccountArgs),
    /// Add files that are already on Walrus to a vault, from a list of IDs, URLs or JSON
    ///
    /// A quilt (a batch of files in one blob) is imported as its files. If a file name already exists in the vault, that file gets a new version. To add local files, use `wcdn upload`.
    #[command(name = "blobs")]
    #[command(after_long_help = examples(&[
        "wcdn vaults import blobs files.csv --vault photos --dry-run",
        "wcdn vaults import blobs publisher-response.json --vault photos",
    ]) + help::IMPORT_LIST)]
    List(ImportListArgs),
    /// Add the files of an exported catalog to a vault, with their encryption keys
    ///
    /// Create the catalog with `wcdn vaults export --catalog`. The files are not stored again, so both deployments must use
    /// the same Walrus network. To resume an interrupted import, run the same command again.
    #[command(after_long_help = examples(&["wcdn vaults import catalog photos.age --vault photos --identity key.txt"]) + help::IMPORT_CATALOG)]
    Catalog(ImportCatalogArgs),
    /// Cancel a running import. Files that were already imported are kept
    #[command(after_long_help = examples(&["wcdn vaults import stop \"$IMPORT_ID\""]))]
    Stop {
        /// Import ID (imp_…)
        import: String,
    },
}

/// The account to import, and the naming of its vaults.
#[derive(Debug, ClapArgs)]
pub(crate) struct ImportAccountArgs {
    /// Tusky account to import from. Give the name under which the control plane's configuration lists the account, in a
    /// `[[publisher]]` section
    #[arg(value_name = "PUBLISHER")]
    pub(crate) publisher: String,
    /// Show what would be imported, without importing it
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Buy storage: copy the files that are not on Walrus, and renew the imported files, including those of earlier
    /// imports. By default, the import buys nothing
    #[arg(long)]
    pub(crate) renew: bool,
    /// Prefix to add to the names of the imported vaults
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(crate) vault_prefix: String,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ImportListArgs {
    /// File that contains the list, or "-" for standard input
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Name or ID of the destination vault
    #[arg(long, value_name = "VAULT")]
    pub(crate) vault: String,
    /// Tag to add to every imported file; can be repeated
    #[arg(long = "tag", value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// Show what would be imported, without importing it
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Renew the files, including those that were imported before. By default, WCDN buys no storage for them
    #[arg(long)]
    pub(crate) renew: bool,
    /// Skip invalid rows. By default, a single invalid row cancels the whole import
    #[arg(long)]
    pub(crate) lenient: bool,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ImportCatalogArgs {
    /// The encrypted catalog
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Name or ID of the destination vault. If it does not exist, it is created as a private vault
    #[arg(long, value_name = "VAULT")]
    pub(crate) vault: String,
    /// File with the private age key that decrypts the catalog, or "-" for standard input. The default is your key from
    /// `wcdn vaults identity`
    #[arg(long, value_name = "FILE")]
    pub(crate) identity: Option<PathBuf>,
    /// Import even if the vault's access setting is less strict than that of the exported vault
    #[arg(long)]
    pub(crate) allow_wider_access: bool,
    /// Add new versions to files that exist with other content. By default, those files are reported and left unchanged
    #[arg(long)]
    pub(crate) overwrite: bool,
    /// Renew the files, including those that were imported before. Use this to move a vault here. By default, WCDN buys no
    /// storage for them
    #[arg(long)]
    pub(crate) renew: bool,
    /// Check the files and their keys, without importing them
    #[arg(long)]
    pub(crate) dry_run: bool,
}
