//! Arguments of `wcdn edges regions`.

use clap::{Args as ClapArgs, Subcommand};

use super::help::examples;
use crate::text;

pub(super) const HELP: &str = "\
JSON output:
  A region: {region, state, edges, servingEdges, connectedEdges, drainReason, drainedBy, drainedAt}
  list: {regions: [REGION]}

  A region's `state` is serving, drained, or unavailable if none of its edges is live and uncordoned.";

#[derive(Debug, ClapArgs)]
pub(crate) struct RegionsArgs {
    #[command(subcommand)]
    pub(crate) command: Option<RegionsCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum RegionsCommand {
    /// List regions, with their state and number of serving edges
    #[command(after_long_help = examples(&["wcdn edges regions list"]))]
    List,
    /// Take a region out of DNS, so that viewers move to other regions
    ///
    /// The region's edges fail their public health check, /health, but still serve the requests that reach them. The
    /// drain also applies to edges that join later.
    #[command(after_long_help = examples(&["wcdn edges regions drain eu-west --reason 'cluster upgrade'"]))]
    Drain {
        /// Region name
        region: String,
        /// Reason to record. If you drain a region again without --reason, the earlier reason is kept
        #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = text::parse_words)]
        reason: String,
        /// Drain the region even if no other region is serving, or if it has no edges yet
        #[arg(long)]
        force: bool,
    },
    /// Return a drained region to DNS
    #[command(after_long_help = examples(&["wcdn edges regions resume eu-west"]))]
    Resume {
        /// Region name
        region: String,
    },
}
