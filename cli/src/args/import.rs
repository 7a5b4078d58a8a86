//! What can be said of files that come over from elsewhere.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

#[derive(Debug, ClapArgs)]
pub(crate) struct MoveInArgs {
    #[command(subcommand)]
    pub(crate) command: MoveInCommand,
}

#[derive(Debug, Subcommand)]
pub(crate) enum MoveInCommand {
    /// Bring all that an account at Tusky has: vaults, folders, files and their versions
    #[command(after_long_help = TUSKY)]
    Tusky(AccountArgs),
    /// Add files that Walrus has already, by a list of names and ids
    #[command(after_long_help = LIST)]
    List(ListedArgs),
    /// End an import before its end; what came stays
    Stop {
        /// The id of the import, such as imp_…
        import: String,
    },
}

/// An account, and how its vaults are called here.
#[derive(Debug, ClapArgs)]
pub(crate) struct AccountArgs {
    /// The publisher that the configuration of the control plane has for it
    #[arg(value_name = "PUBLISHER")]
    pub(crate) publisher: String,
    /// Only tell what would come
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// What names of vaults are to begin with here, such as "tusky "
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true)]
    pub(crate) vault_prefix: String,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ListedArgs {
    /// The list; "-" is standard input
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Where they go: the id or the name of a vault
    #[arg(long, value_name = "VAULT")]
    pub(crate) vault: String,
    /// A tag for each; can be given several times
    #[arg(long = "tag", value_name = "TAG")]
    pub(crate) tags: Vec<String>,
    /// Only tell what would be done
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Leave damaged lines out; without it one of them is enough that nothing is sent
    #[arg(long)]
    pub(crate) lenient: bool,
}

const TUSKY: &str = "\
JSON: {import: {id, publisher, vaultPrefix, dryRun, state, problem, linked, copied, known, failed, left: {files,
bytes}, begunAt, endedAt}, failures: [{id, vault, name, problem}]}.

What Walrus has is linked: none of its bytes is moved. What only the account has is copied. What came before comes no
second time, so the same command follows an import that goes on, and goes on with one that broke off.

  wcdn import tusky old --dry-run
  wcdn import tusky old --vault-prefix 'tusky '";

const LIST: &str = "\
JSON: {files: [{name, id, size}], failures: [{name, problem}], dryRun, renewalCostFrost}. renewalCostFrost is the estimated
cost of the storage that a vault with --renew buys after the import; it is omitted if no purchase is due.

The list is a table with commas, semicolons, tabs or | between cells. Columns are found by their titles (name, path or file;
quiltPatchId, blobId, id or url; type), or else by their content. Title rows above the header are skipped. A line that starts
with # is a comment, unless a cell holds an ID or a column title. An ID may be a URL that contains one. A file without a name
is named by its ID. `wcdn export --list` writes such a list.

A name that is there gets another version. A folder of this machine is brought by `wcdn upload`.";
