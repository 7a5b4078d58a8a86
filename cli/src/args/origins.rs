//! Arguments of `wcdn origins`.

use std::path::PathBuf;

use clap::{Args as ClapArgs, Subcommand};
use wcdn_proto::OriginName;

use super::{WaitArgs, help::examples};

#[derive(Debug, ClapArgs)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct OriginsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<OriginsCommand>,
    #[command(flatten)]
    pub(crate) list: ListArgs,
}

/// Which of them to list.
#[derive(Debug, Clone, Default, ClapArgs)]
pub(crate) struct ListArgs {
    /// List only healthy origins
    #[arg(long)]
    pub(crate) healthy: bool,
    /// List only the N best-performing origins, best first
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub(crate) best: Option<u32>,
    /// List only publishers, which store uploads on Walrus
    #[arg(long, conflicts_with = "aggregators")]
    pub(crate) publishers: bool,
    /// List only aggregators, which serve reads from Walrus
    #[arg(long)]
    pub(crate) aggregators: bool,
}

/// One of them, and what to do about it.
#[derive(Debug, ClapArgs)]
pub(crate) struct OneArgs {
    /// Origin name
    pub(crate) name: OriginName,
    /// Treat NAME as the name of a publisher (for uploads) instead of an aggregator (for reads)
    #[arg(long)]
    pub(crate) publisher: bool,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, Subcommand)]
pub(crate) enum OriginsCommand {
    /// List origins and their health
    #[command(after_long_help = examples(&["wcdn origins list --healthy"]))]
    List(ListArgs),
    /// Show an origin's recent health probes, traffic by region and state changes
    ///
    /// An origin's traffic data comes from the edges, and covers about the last 15 minutes.
    #[command(after_long_help = examples(&["wcdn origins show my-aggregator"]))]
    Show {
        /// Origin names
        #[arg(required = true)]
        names: Vec<OriginName>,
    },
    /// Run a health probe now, and print each result as it arrives
    #[command(after_long_help = examples(&["wcdn origins probe my-aggregator"]))]
    Probe {
        /// Origin names [default: all origins]
        names: Vec<OriginName>,
    },
    /// Add a Walrus aggregator (for reads) or publisher (for uploads)
    #[command(name = "create")]
    #[command(after_long_help = examples(&[
        "wcdn origins create my-aggregator https://aggregator.example.com --weight 200 --wait",
        "wcdn origins create my-publisher https://publisher.example.com --publisher",
    ]))]
    Add {
        /// Name for the origin
        name: OriginName,
        /// Base URL of the origin
        url: String,
        /// Accept this origin's "blob not found" responses without checking a second origin
        #[arg(long)]
        trusted: bool,
        /// Load balancing weight, from 1 to 1000. Among origins of similar speed, a higher weight receives more
        /// requests
        #[arg(long, value_name = "WEIGHT", default_value_t = 100, value_parser = weight())]
        weight: u32,
        /// Add a publisher (for uploads) instead of an aggregator (for reads)
        #[arg(long)]
        publisher: bool,
        /// API version to use, if this origin is the Tusky storage service. To upload through the Tusky storage
        /// service, you must also add your account and its API key to the control plane's configuration
        #[arg(long, value_parser = ["tusky-v1", "tusky-v2"], requires = "publisher")]
        dialect: Option<String>,
        /// Download URL of the Tusky storage service, if it differs from the upload URL
        #[arg(long, value_name = "URL", requires = "dialect")]
        cdn: Option<String>,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Remove an origin
    #[command(name = "delete")]
    #[command(after_long_help = examples(&["wcdn origins delete my-aggregator --wait"]))]
    Remove {
        #[command(flatten)]
        one: OneArgs,
    },
    /// Stop using an origin, except as a last resort, until you run `wcdn origins restore`
    #[command(after_long_help = examples(&["wcdn origins eject my-aggregator --reason maintenance"]))]
    Eject {
        #[command(flatten)]
        one: OneArgs,
        /// Reason for the ejection, shown by `wcdn origins list`. If you eject an origin again without --reason, the earlier
        /// reason is kept
        #[arg(long, value_name = "TEXT")]
        reason: Option<String>,
    },
    /// Resume using an origin that was taken out of service (ejected)
    #[command(name = "restore", alias = "return")]
    #[command(after_long_help = examples(&["wcdn origins restore my-aggregator"]))]
    Return {
        #[command(flatten)]
        one: OneArgs,
    },
    /// Set an origin's load balancing weight, which divides requests among origins of similar speed
    #[command(name = "update")]
    #[command(after_long_help = examples(&["wcdn origins update my-aggregator --weight 200"]))]
    Weight {
        /// Origin name
        name: OriginName,
        /// New weight, from 1 to 1000. An origin's default weight is 100
        #[arg(long, value_name = "WEIGHT", value_parser = weight())]
        weight: u32,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Mark an origin as trusted, so that edges accept its "blob not found" responses as final
    ///
    /// By default, two origins must agree that a blob does not exist. Edges still verify the content from a trusted origin.
    #[command(after_long_help = examples(&[
        "wcdn origins trust my-aggregator",
        "wcdn origins trust my-aggregator --off",
    ]))]
    Trust {
        #[command(flatten)]
        one: OneArgs,
        /// Stop trusting the origin
        #[arg(long)]
        off: bool,
    },
    /// Print the origin configuration. With --json, the output can be edited and passed to `wcdn origins import`
    #[command(name = "export", alias = "get")]
    #[command(after_long_help = examples(&["wcdn origins export --json > origins.json"]))]
    Get,
    /// Replace all origins with an edited copy of the output of `wcdn origins export --json`
    ///
    /// If someone has changed the origins since you ran `wcdn origins export`, the command fails and changes nothing. To
    /// change one origin without conflicting with other users' edits, use a command such as `wcdn origins create`, which
    /// retries automatically.
    #[command(name = "import", alias = "set")]
    #[command(after_long_help = examples(&["wcdn origins import origins.json --wait"]))]
    Set {
        /// JSON file, or "-" for standard input
        file: PathBuf,
        #[command(flatten)]
        wait: WaitArgs,
    },
    /// Update the origins from a published list of public Walrus aggregators and publishers
    #[command(after_long_help = examples(&["wcdn origins refresh operators.json --dry-run"]))]
    Refresh {
        /// List of public Walrus servers, published as operators.json in the Walrus documentation. Give a file path,
        /// "-" for standard input, or a URL for the control plane to fetch
        #[arg(value_name = "FILE|URL")]
        from: String,
        /// Show what would change, without changing it
        #[arg(long)]
        dry_run: bool,
        /// Apply the update even if it removes more than half of the aggregators
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        wait: WaitArgs,
    },
}

fn weight() -> clap::builder::RangedI64ValueParser<u32> {
    clap::value_parser!(u32).range(1..=1_000)
}
