//! Arguments of `wcdn blocks`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};

use super::{
    BlockArgs, UnblockArgs,
    help::{self, examples},
};
use crate::text::parse_words;

#[derive(Debug, ClapArgs)]
pub(crate) struct BlocksArgs {
    #[command(subcommand)]
    pub(crate) command: Option<BlocksCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum BlocksCommand {
    /// List blocked content
    #[command(after_long_help = examples(&["wcdn blocks list"]))]
    List,
    /// Block content, so that every edge returns HTTP 451 for it
    ///
    /// Downloads of the blocked content that are in progress are aborted. A block applies to the content, not to its
    /// name: if you upload a new version of a blocked file, edges serve the new version. Blocked content stays
    /// available on Walrus itself.
    ///
    /// An uploaded file can have two IDs: a Walrus blob ID and an IPFS CID. Blocking a file blocks both its Walrus ID
    /// and its IPFS ID, so the output can count more IDs than you entered.
    #[command(after_long_help = examples(&[
        "wcdn blocks create https://cdn.example.com/cdn/n/photos/cat.jpg --reason 'court order' --wait",
        "wcdn blocks create --from-file takedowns.txt",
    ]) + help::CHANGE)]
    Create(BlockArgs),
    /// Remove a block, so that edges serve the content again
    #[command(after_long_help = examples(&[
        "wcdn blocks delete M4hsZGQ1oCktdzegB6HnI6Mi28S2nqOPHxK-W7_4BUk --wait",
    ]) + help::CHANGE)]
    Delete(UnblockArgs),
    /// Block all content in a denylist: a plain list, a table or the IPFS compact denylist format (IPIP-383)
    ///
    /// The whole list is validated before anything is blocked. If a line is invalid, nothing is blocked and the exit
    /// code is 2. You can safely rerun an interrupted import, because existing blocks and their reasons are kept.
    ///
    /// Blocks are sent to the edges in batches of 10,000 IDs. To check that the edges have applied the whole import,
    /// run `wcdn edges receipt` with the last change ID (chg_…) that the import prints.
    #[command(after_long_help = examples(&[
        "wcdn blocks import denylist.txt --dry-run",
        "curl -s https://example.com/denylist.txt | wcdn blocks import - --reason 'partner list'",
    ]) + help::DENYLIST)]
    Import(ImportArgs),
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ImportArgs {
    /// File that contains the list, or "-" for standard input
    #[arg(value_name = "FILE")]
    pub(crate) file: PathBuf,
    /// Reason to record for list entries that do not give their own reason
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = parse_words)]
    pub(crate) reason: String,
    /// Show what would be blocked, without blocking it
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Skip invalid lines. By default, a single invalid line cancels the whole import
    #[arg(long)]
    pub(crate) lenient: bool,
}
