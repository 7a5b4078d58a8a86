//! What can be said of files.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, builder::NonEmptyStringValueParser};
use wcdn_proto::Span;

use super::WaitArgs;

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct FilesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<FilesCommand>,
    #[command(flatten)]
    pub(crate) list: FilesListArgs,
}

/// Which of them to list: all that is given must hold. What is empty would stand for all, and is no filter.
#[derive(Debug, Default, ClapArgs)]
pub(crate) struct FilesListArgs {
    /// Only those in this vault, by its id or its name
    #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// Only those whose names begin so
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) prefix: Option<String>,
    /// Only those that have this in their names, in upper or lower case
    #[arg(long, value_name = "TEXT", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) search: Option<String>,
    /// Only those with this tag
    #[arg(long, value_name = "TAG", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
    /// Only those of which a version is this: the id of a blob, of a quilt's file, or of a quilt
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) blob: Option<String>,
    /// Those in the trash instead
    #[arg(long)]
    pub(crate) trashed: bool,
    /// Only the first so many
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) limit: Option<u32>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum FilesCommand {
    /// List them, as without a word
    List {
        #[command(flatten)]
        list: FilesListArgs,
    },
    /// Show one, with where it is served from
    Show {
        /// Its id, or VAULT/NAME
        file: String,
    },
    /// List what a file was, the latest first
    Versions {
        /// Its id, or VAULT/NAME
        file: String,
    },
    /// Make a version the one that the file is
    Use {
        /// Its id, or VAULT/NAME
        file: String,
        /// The number of the version
        version: u32,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Rename a file, or move it to another vault
    Mv {
        /// Its id, or VAULT/NAME
        file: String,
        /// VAULT/NAME; VAULT/ alone keeps the name
        #[arg(value_name = "VAULT/NAME", value_parser = destination)]
        to: Destination,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Give tags to a file, or take them away
    Tag {
        /// Its id, or VAULT/NAME
        file: String,
        /// What it is to have
        #[arg(value_name = "TAG", required_unless_present = "remove")]
        add: Vec<String>,
        /// What it is not to have; can be given several times
        #[arg(long, value_name = "TAG")]
        remove: Vec<String>,
    },
    /// Put files into the trash, where they stay for 30 days
    Trash {
        /// Ids, or VAULT/NAME
        #[arg(value_name = "FILE", required = true)]
        files: Vec<String>,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Take files out of the trash
    Restore {
        /// Ids, as `wcdn files --trashed` lists them
        #[arg(value_name = "ID", required = true)]
        files: Vec<String>,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Retry failed uploads from the bytes that the control plane has retained
    Retry {
        /// File IDs, or VAULT/NAME
        #[arg(value_name = "FILE", required_unless_present = "vault", conflicts_with = "vault")]
        files: Vec<String>,
        /// Retry every failed upload in this vault
        #[arg(long, value_name = "VAULT", value_parser = NonEmptyStringValueParser::new())]
        vault: Option<String>,
    },
    /// Delete files with all their versions, for good, and remove them from every edge
    Rm {
        /// Ids, or VAULT/NAME
        #[arg(value_name = "FILE", required = true)]
        files: Vec<String>,
        /// Do not ask on a terminal whether it is meant; scripts are never asked
        #[arg(long, short)]
        yes: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
}

/// Where a file goes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Destination {
    pub(crate) vault: String,
    /// None if it keeps the one that it has.
    pub(crate) name: Option<String>,
}

fn destination(text: &str) -> Result<Destination, String> {
    match text.split_once('/') {
        Some((vault, name)) if !vault.is_empty() => {
            let name = Some(name.to_owned()).filter(|name| !name.is_empty());
            Ok(Destination { vault: vault.to_owned(), name })
        }
        _ => Err("write VAULT/NAME, or VAULT/ to keep the name".to_owned()),
    }
}

/// Files by what they have in common. None of it may be empty: a script whose variable is not set would remove more than it meant.
#[derive(Debug, Clone, Default, ClapArgs)]
pub(crate) struct SelectorArgs {
    /// Instead of ids, remove the content of files, all versions: of those in this vault. Of several such
    /// options all must hold
    #[arg(long, value_name = "VAULT", conflicts_with_all = IDS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) vault: Option<String>,
    /// Of files in vaults of this owner
    #[arg(long, value_name = "OWNER", conflicts_with_all = IDS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) owner: Option<String>,
    /// Of files that have this tag, or whose vault has it
    #[arg(long, value_name = "TAG", conflicts_with_all = IDS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) tag: Option<String>,
    /// Of files whose names begin so
    #[arg(long, value_name = "TEXT", conflicts_with_all = IDS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) prefix: Option<String>,
    /// Of files whose names look so, in upper or lower case: "*" stands for any characters, "?" for one
    #[arg(long, value_name = "PATTERN", conflicts_with_all = IDS, value_parser = NonEmptyStringValueParser::new())]
    pub(crate) pattern: Option<String>,
}

/// What else a purge can be of.
const IDS: [&str; 3] = ["ids", "from_file", "all"];

#[derive(Debug, ClapArgs)]
pub(crate) struct UploadArgs {
    /// Files, and folders with all that is in them; "-" is standard input
    #[arg(value_name = "PATH", required = true)]
    pub(crate) paths: Vec<PathBuf>,
    /// Where they go: the id or the name of a vault
    #[arg(long, value_name = "VAULT")]
    pub(crate) vault: String,
    /// Send nothing unless the vault is encrypted, whatever control plane answers
    #[arg(long)]
    pub(crate) encrypt: bool,
    /// A folder to put them into, such as 2026/summer
    #[arg(long, value_name = "FOLDER", default_value = "", hide_default_value = true)]
    pub(crate) prefix: String,
    /// What to call it: of one file, or of standard input
    #[arg(long, value_name = "NAME")]
    pub(crate) name: Option<String>,
    /// Skip files and folders that match this gitignore pattern; can be repeated
    #[arg(long, value_name = "PATTERN")]
    pub(crate) exclude: Vec<String>,
    /// After all uploads succeed, move files that are absent locally and not excluded to the trash; implies --wait
    #[arg(long)]
    pub(crate) delete: bool,
    /// List the uploads, exclusions and deletions, and change nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Upload sensitive files, such as .env, without asking on a terminal
    #[arg(long, short)]
    pub(crate) yes: bool,
    /// A tag for each; can be given several times
    #[arg(long = "tag", value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// For how many epochs they are stored; as the vault has it if it is left out
    #[arg(long, value_name = "N", default_value_t = 0, hide_default_value = true)]
    pub(crate) epochs: u32,
    /// How many are sent at once
    #[arg(long, value_name = "N", default_value_t = 4, value_parser = clap::value_parser!(u16).range(1..=64))]
    pub(crate) jobs: u16,
    /// Wait until Walrus has each, and every region has fetched it
    #[arg(long)]
    pub(crate) wait: bool,
    /// How long to wait
    #[arg(long, value_name = "SPAN", default_value_t = Span::secs(300))]
    pub(crate) timeout: Span,
}
