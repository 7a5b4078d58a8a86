//! Arguments of purges, blocks and the commands that inspect changes.

use std::path::PathBuf;

use clap::Args as ClapArgs;
use wcdn_proto::Position;

use super::{SelectorArgs, WaitArgs};
use crate::text;

/// Content IDs, given as arguments or in a file.
#[derive(Debug, ClapArgs)]
pub(crate) struct IdArgs {
    /// Content to act on, given as VAULT/NAME, a URL (signed or not), or the Walrus ID of a blob or batched file. The
    /// purge and blocks commands also accept IPFS CIDs
    #[arg(value_name = "ID")]
    pub(crate) ids: Vec<String>,
    /// Read names, URLs or IDs from this file, or "-" for standard input. The input can be a table with an "id" column,
    /// or any list that `wcdn blocks import` accepts
    #[arg(long, alias = "file", value_name = "FILE")]
    pub(crate) from_file: Option<PathBuf>,
}

/// The idempotency token option.
#[derive(Debug, ClapArgs)]
pub(crate) struct TokenArgs {
    /// Token that makes retries safe: requests with the same token take effect only once [default: a random token,
    /// which is printed if the request's outcome is unknown]
    #[arg(long, value_name = "TOKEN")]
    pub(crate) idempotency_token: Option<String>,
}

impl TokenArgs {
    /// Returns the given token, or a random one.
    pub(crate) fn text(&self) -> String {
        let generate = || format!("cli-{:032x}", rand::random::<u128>());
        self.idempotency_token.clone().unwrap_or_else(generate)
    }
}

#[derive(Debug, ClapArgs)]
pub(crate) struct PurgeArgs {
    #[command(flatten)]
    pub(crate) ids: IdArgs,
    /// Purge the entire cache
    #[arg(long, conflicts_with_all = ["ids", "from_file"])]
    pub(crate) all: bool,
    #[command(flatten)]
    pub(crate) files: SelectorArgs,
    /// Purge the files of every deploy of this site; also requires the files:read scope. Cannot be combined with paths,
    /// --prefix or --pattern: to purge one page, or to remove a hashed file of an earlier deploy, pass its URL instead
    #[arg(long, value_name = "NAME")]
    #[arg(conflicts_with_all = ["all", "vault"])]
    pub(crate) site: Option<String>,
    /// Also purge pinned content, which stays pinned and is fetched again by the edges
    #[arg(long)]
    pub(crate) force: bool,
    /// Show how many blobs would be purged, without purging them
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Skip the confirmation prompt for --all, which appears only on a terminal
    #[arg(long, short)]
    pub(crate) yes: bool,
    #[command(flatten)]
    pub(crate) token: TokenArgs,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct BlockArgs {
    #[command(flatten)]
    pub(crate) ids: IdArgs,
    /// Reason for the block, shown by `wcdn blocks list`
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = text::parse_words)]
    pub(crate) reason: String,
    #[command(flatten)]
    pub(crate) token: TokenArgs,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct UnblockArgs {
    #[command(flatten)]
    pub(crate) ids: IdArgs,
    #[command(flatten)]
    pub(crate) token: TokenArgs,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ReceiptArgs {
    /// Change ID (chg_…), as printed by commands such as `wcdn purge`
    pub(crate) change: String,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct EventsArgs {
    /// Show only the events that follow this position in the event log, such as 1:42 [default: the last 20 events, or
    /// only new events with --follow]
    #[arg(long, value_name = "LOG_EPOCH:SEQ", value_parser = text::parse_position)]
    pub(crate) after: Option<Position>,
    /// Keep printing new events until interrupted. After a dropped connection, the command resumes without missing
    /// events
    #[arg(long, short)]
    pub(crate) follow: bool,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct ExplainArgs {
    /// Content to look up, given as VAULT/NAME, a URL (signed or not), an IPFS CID, or the Walrus ID of a blob or
    /// batched file
    #[arg(value_parser = text::parse_id)]
    pub(crate) id: String,
}
