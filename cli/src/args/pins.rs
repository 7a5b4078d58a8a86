//! Arguments of `wcdn cache pins` and `wcdn cache preload`.

use clap::{Args as ClapArgs, ValueEnum};
use wcdn_proto::{Region, Span};

use super::{IdArgs, TokenArgs, WaitArgs};
use crate::text::parse_words;

#[derive(Debug, ClapArgs)]
pub(crate) struct PinArgs {
    #[command(flatten)]
    pub(crate) ids: IdArgs,
    /// Note about the pin's purpose, shown by `wcdn cache pins list`
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = parse_words)]
    pub(crate) note: String,
    #[command(flatten)]
    pub(crate) token: TokenArgs,
    /// Wait until every edge that should hold the pinned blobs has cached them or reported an error
    #[arg(long)]
    pub(crate) wait: bool,
    /// Maximum time to wait with --wait
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(300))]
    pub(crate) timeout: Span,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct UnpinArgs {
    #[command(flatten)]
    pub(crate) ids: IdArgs,
    #[command(flatten)]
    pub(crate) token: TokenArgs,
    #[command(flatten)]
    pub(crate) wait: WaitArgs,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct PinsArgs {
    /// List only pins in this state
    #[arg(long)]
    pub(crate) state: Option<PinWord>,
}

#[derive(Debug, ClapArgs)]
pub(crate) struct PreloadArgs {
    #[command(flatten)]
    pub(crate) ids: IdArgs,
    /// Preload only in this region; can be repeated [default: all regions]
    #[arg(long = "region", value_name = "REGION")]
    pub(crate) regions: Vec<Region>,
    /// Show the status of an earlier preload instead of starting a new one
    #[arg(long, value_name = "JOB", conflicts_with_all = ["ids", "from_file", "regions"])]
    pub(crate) job: Option<String>,
    /// Wait until every blob is cached or has failed
    #[arg(long)]
    pub(crate) wait: bool,
    /// Maximum time to wait with --wait
    #[arg(long, value_name = "DURATION", default_value_t = Span::secs(300))]
    pub(crate) timeout: Span,
}

/// How far a pin is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum PinWord {
    /// The pin was created, but no edge has reported progress yet
    Requested,
    /// Edges are fetching the pinned blob
    Filling,
    /// Every edge that should hold the pinned blob has cached it
    Held,
    /// An edge has lost the pinned blob or cannot fetch it
    Degraded,
    /// An edge has run out of memory for pins
    OverBudget,
}
