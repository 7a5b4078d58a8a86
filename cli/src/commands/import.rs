//! `wcdn vaults import`: imports files from other services.
//!
//! - `account`: a whole account, imported by the control plane in the background
//! - `listed`: a list of files that are already on Walrus
//! - `table`: the parser for such lists

mod account;
mod listed;
mod table;

use self::listed::ListImport;
use crate::{
    args::{ImportAccountArgs, ImportCommand, ImportFilesArgs},
    client::Client,
    failure::Failure,
    list::InvalidList,
    outcome::CommandOutcome,
    output::Output,
};

/// A parsed import command.
pub(super) enum ImportAction {
    Account(ImportAccountArgs),
    List(ListImport),
    Stop(String),
}

impl ImportAction {
    /// Parses the arguments, and reads the file list if the command has one.
    pub(super) fn from_args(args: ImportFilesArgs) -> Result<Self, InvalidList> {
        Ok(match args.command {
            ImportCommand::Tusky(args) => Self::Account(args),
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
            Self::List(listed) => listed.execute(client, output).await,
            Self::Stop(import) => account::stop(client, output, import).await,
        }
    }
}
