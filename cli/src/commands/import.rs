//! `wcdn import`: imports files from other services.
//!
//! - `account`: a whole account, imported by the control plane in the background
//! - `listed`: a list of files that are already on Walrus
//! - `table`: the parser for such lists

mod account;
mod listed;
mod table;

use self::listed::Listed;
use crate::{
    args::{AccountArgs, MoveInArgs, MoveInCommand},
    client::Client,
    failure::Failure,
    list::InvalidList,
    outcome::Outcome,
    output::Output,
};

/// A parsed import command.
pub(super) enum Asked {
    Account(AccountArgs),
    Listed(Listed),
    Stop(String),
}

impl Asked {
    /// Parses the arguments, and reads the file list if the command has one.
    pub(super) fn read(args: MoveInArgs) -> Result<Self, InvalidList> {
        Ok(match args.command {
            MoveInCommand::Tusky(args) => Self::Account(args),
            MoveInCommand::List(args) => Self::Listed(Listed::read(args)?),
            MoveInCommand::Stop { import } => Self::Stop(import),
        })
    }

    pub(super) async fn make(
        self,
        client: &mut Client,
        output: &Output,
    ) -> Result<Outcome, Failure> {
        match self {
            Self::Account(args) => account::import(client, output, args).await,
            Self::Listed(listed) => listed.make(client, output).await,
            Self::Stop(import) => account::stop(client, output, import).await,
        }
    }
}
