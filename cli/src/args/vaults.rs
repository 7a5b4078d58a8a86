//! What can be said of vaults.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, ValueEnum, builder::NonEmptyStringValueParser};
use wcdn_proto::{ByteSize, Span, pb::admin::v1::VaultAccess};

use super::WaitArgs;

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct VaultsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<VaultsCommand>,
    #[command(flatten)]
    pub(crate) list: VaultsListArgs,
}

/// Which of them to list: all that is given must hold. What is empty would stand for all, and is no filter.
#[derive(Debug, Default, ClapArgs)]
pub(crate) struct VaultsListArgs {
    /// Only those that have this in their names, in upper or lower case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) search: Option<String>,
    /// Only those of this owner
    #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// Only those with this tag
    #[arg(long, value_name = "TAG", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum VaultsCommand {
    /// List them, as without a word
    List {
        #[command(flatten)]
        list: VaultsListArgs,
    },
    /// Make a vault
    Create {
        /// Unique
        name: String,
        /// Whose it is: a name that keys can be restricted to; that of the key if it is left out
        #[arg(long, value_name = "OWNER", default_value = "", hide_default_value = true)]
        owner: String,
        /// Encrypt files before they leave this machine, for members alone to open; it stays so
        #[arg(long)]
        encrypted: bool,
        /// A new file for the recovery code, which is shown on the terminal else
        #[arg(long, value_name = "FILE", requires = "encrypted")]
        recovery_file: Option<PathBuf>,
        #[command(flatten)]
        change: VaultChangeArgs,
    },
    /// Show one
    Show {
        /// Its id or its name
        vault: String,
    },
    /// Change one: what is not given stays
    Update {
        /// Its id or its name
        vault: String,
        /// Another name
        #[arg(long, value_name = "NAME")]
        name: Option<String>,
        /// Give it to another owner; needs a key that is restricted to nothing
        #[arg(long, value_name = "OWNER")]
        owner: Option<String>,
        /// Without any tag
        #[arg(long, conflicts_with = "tags")]
        no_tags: bool,
        #[command(flatten)]
        change: VaultChangeArgs,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Give an encrypted one new keys, for files to come, and seal them to its members
    Rotate {
        /// Its id or its name
        vault: String,
        /// A new file for the recovery code, if it has none yet
        #[arg(long, value_name = "FILE")]
        recovery_file: Option<PathBuf>,
    },
    /// Open an encrypted one again by its recovery code, from the terminal or standard input
    Recover {
        /// Its id or its name
        vault: String,
    },
    /// Delete every file in one, for good
    Empty {
        /// Its id or its name
        vault: String,
        /// Do not ask on a terminal whether it is meant; scripts are never asked
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Delete one
    Rm {
        /// Its id or its name
        vault: String,
        /// With the files in it, for good; without it a vault with files stays
        #[arg(long)]
        files: bool,
        /// Do not ask on a terminal whether it is meant; scripts are never asked
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// List the former names of renamed and deleted vaults; requires an operator key
    Reserved {
        /// Only names that are reserved for this owner
        #[arg(long, value_name = "OWNER", value_parser = NonEmptyStringValueParser::new())]
        owner: Option<String>,
    },
    /// Make reserved names available to every owner; requires an operator key
    Release {
        /// Names from `wcdn vaults reserved`
        #[arg(required = true, value_name = "NAME")]
        names: Vec<String>,
    },
}

/// What is true of all files in a vault.
#[derive(Debug, ClapArgs)]
pub(crate) struct VaultChangeArgs {
    /// A tag; can be given several times
    #[arg(long = "tag", value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// For how many epochs files are stored; 0 for as many as the control plane is configured to
    #[arg(long, value_name = "N")]
    pub(crate) epochs: Option<u32>,
    /// Whether files are stored again before their end
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) renew: Option<bool>,
    /// Whether small files share a blob: they cost a fraction then, and have their ids a little later
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) batch: Option<bool>,
    /// What all versions in it may have together, such as 50GiB; 0 for no limit
    #[arg(long, value_name = "SIZE")]
    pub(crate) max_bytes: Option<ByteSize>,
    /// The Tusky endpoint that stores its files, without --epochs, --renew and --batch; "" for publishers of Walrus
    #[arg(long, value_name = "NAME")]
    pub(crate) backend: Option<String>,
    /// Who gets its files by their names
    #[arg(long, value_name = "WHO")]
    pub(crate) access: Option<AccessWord>,
    /// For how long browsers keep what they got by a name, such as 5m; 0 to have them ask each time
    #[arg(long, value_name = "SPAN")]
    pub(crate) max_age: Option<Span>,
    /// Whether it is a website: folders show their index.html, and _redirects and _headers are heeded
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub(crate) site: Option<bool>,
}

/// Who gets files by their names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum AccessWord {
    /// Everybody, as of a new vault
    Public,
    /// Whoever shows an API key that may read the vault, or has a link
    Key,
    /// Whoever has a link
    Private,
}

impl From<AccessWord> for VaultAccess {
    fn from(word: AccessWord) -> Self {
        match word {
            AccessWord::Public => Self::Public,
            AccessWord::Key => Self::Key,
            AccessWord::Private => Self::Private,
        }
    }
}
