//! Arguments of `wcdn audit`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand, ValueEnum};
use wcdn_proto::{Span, audit::AuditLink};

use super::help::examples;
use crate::text::{self, Moment};

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct AuditArgs {
    #[command(subcommand)]
    pub(crate) command: Option<AuditCommand>,
    #[command(flatten)]
    pub(crate) list: AuditListArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct AuditListArgs {
    #[command(flatten)]
    pub(crate) filter: FilterArgs,
    /// Maximum number of entries to list, starting with the most recent
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub(crate) limit: u32,
}

#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    /// List the most recent entries that match all of the filters
    #[command(after_long_help = examples(&["wcdn audit list --from 24h"]))]
    List(AuditListArgs),
    /// Export audit log entries, oldest first
    ///
    /// Only a JSON Lines export without filters can be checked with `wcdn audit verify`.
    #[command(after_long_help = examples(&[
        "wcdn audit export --output audit.jsonl",
        "wcdn audit export --from 30d --format csv > audit.csv",
    ]))]
    Export {
        #[command(flatten)]
        filter: FilterArgs,
        /// Output format: JSON Lines or CSV
        #[arg(long, value_enum, default_value_t = Format::Jsonl)]
        format: Format,
        /// File to write [default: standard output]
        #[arg(long = "output", short = 'o', alias = "to", value_name = "FILE")]
        to: Option<PathBuf>,
    },
    /// Verify offline that an exported audit log has not been tampered with
    ///
    /// Each entry contains the hash of the previous entry, so a modified, removed or reordered entry is detected. An
    /// unfiltered export ends with the control plane's signature of the last entry. This command prints the last
    /// entry's sequence number and hash as SEQ:HASH. To check that no entries are missing between two exports, pass the
    /// earlier export's last entry to --after.
    #[command(after_long_help = examples(&[
        "wcdn audit verify audit.jsonl --issuer-key \"$ISSUER_KEY\" --max-age 24h",
    ]))]
    Verify {
        /// Exported file, or "-" for standard input
        file: PathBuf,
        /// Public key that must have signed the export, from `wcdn-control-plane issuer-key`
        #[arg(long, value_name = "KEY")]
        issuer_key: Option<String>,
        /// Last entry of an earlier export, as printed when you verified it. Verification fails unless the new export
        /// overlaps or directly continues the earlier export
        #[arg(long, value_name = "SEQ:HASH", value_parser = parse_end)]
        after: Option<AuditLink>,
        /// Reject an export whose signature is older than this, such as 24h
        #[arg(long, value_name = "DURATION")]
        max_age: Option<Span>,
    },
}

/// Audit log filters. An entry must match all of them.
#[derive(Debug, Clone, Default, ClapArgs)]
pub(crate) struct FilterArgs {
    /// Start of the time range: a timestamp, or a duration before now, such as 24h
    #[arg(long, value_name = "TIME", value_parser = text::parse_past)]
    pub(crate) from: Option<Moment>,
    /// End of the time range (exclusive): a timestamp, or a duration before now
    #[arg(long, value_name = "TIME", value_parser = text::parse_past)]
    pub(crate) until: Option<Moment>,
    /// Filter by entry class: authentication (an API key was presented), operation (a requested action) or system (an
    /// automatic action)
    #[arg(long)]
    pub(crate) class: Option<String>,
    /// Filter by action, such as purge. A trailing dot matches a prefix, so "key." matches all API key actions
    #[arg(long)]
    pub(crate) action: Option<String>,
    /// Filter by outcome: done, refused or failed
    #[arg(long)]
    pub(crate) outcome: Option<String>,
    /// Filter by the name or ID of the API key that made the request
    #[arg(long)]
    pub(crate) key: Option<String>,
    /// Filter by the ID of the action's target, such as a change, an API key or an edge. List IDs with --verbose
    #[arg(long)]
    pub(crate) target: Option<String>,
    /// Filter by request ID, to match audit entries with lines in other logs
    #[arg(long)]
    pub(crate) request_id: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    Jsonl,
    Csv,
}

fn parse_end(text: &str) -> Result<AuditLink, String> {
    let parts = text.split_once(':');
    let end = parts.and_then(|(seq, hash)| {
        Some(AuditLink { seq: seq.parse().ok()?, hash: hash.parse().ok()? })
    });
    end.ok_or_else(|| "expected SEQ:HASH, as printed by `wcdn audit verify`".to_owned())
}
