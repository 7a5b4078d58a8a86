//! `wcdn vaults import`: imports files from other services.
//!
//! - `account`: a whole account, imported by the control plane in the background
//! - `catalog`: a vault's catalog from another deployment
//! - `listed`: a list of files that are already on Walrus
//! - `table`: the parser for such lists

mod account;
mod catalog;
mod listed;
mod table;

use self::{catalog::CatalogImport, listed::ListImport};
use crate::{
    args::{ImportAccountArgs, ImportCommand, ImportFilesArgs},
    client::Client,
    failure::Failure,
    outcome::CommandOutcome,
    output::Output,
};

const NOT_RENEWED: &str = "the imported files are not renewed; to pay for their storage, run the same command with --renew";

/// A parsed import command.
pub(super) enum ImportAction {
    Account(ImportAccountArgs),
    Catalog(CatalogImport),
    List(ListImport),
    Stop(String),
}

impl ImportAction {
    /// Parses the arguments, and reads the list or catalog if the command has one.
    pub(super) fn from_args(args: ImportFilesArgs) -> Result<Self, Failure> {
        Ok(match args.command {
            ImportCommand::Tusky(args) => Self::Account(args),
            ImportCommand::Catalog(args) => Self::Catalog(CatalogImport::from_args(args)?),
            ImportCommand::List(args) => Self::List(ListImport::from_args(args)?),
            ImportCommand::Stop { import } => Self::Stop(import),
        })
    }

    pub(super) async fn execute(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<CommandOutcome, Failure> {
        match self {
            Self::Account(args) => account::import_account(client, output, args).await,
            Self::Catalog(catalog) => Box::pin(catalog.execute(client, output)).await,
            Self::List(listed) => listed.execute(client, output).await,
            Self::Stop(import) => account::stop(client, output, import).await,
        }
    }
}
