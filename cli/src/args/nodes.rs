//! Arguments of `wcdn nodes`.

use clap::{Args as ClapArgs, Subcommand};

use super::help::examples;
use crate::text;

#[derive(Debug, ClapArgs)]
pub(crate) struct NodesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<NodesCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodesCommand {
    /// Take a node out of service, so that load balancers stop sending it traffic
    ///
    /// A cordoned node fails its readiness check, but still serves the requests that reach it.
    #[command(after_long_help = examples(&["wcdn nodes cordon us-west-1 --reason 'disk replacement'"]))]
    Cordon(CordonArgs),
    /// Return a cordoned node to service
    #[command(after_long_help = examples(&["wcdn nodes uncordon us-west-1"]))]
    Uncordon(CordonArgs),
    /// Hide an offline node until it reconnects. A hidden node is left out of the node list, alerts and the results of
    /// changes such as purges
    #[command(after_long_help = examples(&["wcdn nodes forget us-west-1"]))]
    Forget {
        /// Node name
        node: String,
    },
}

#[derive(Debug, ClapArgs)]
pub(crate) struct CordonArgs {
    /// Node name
    pub(crate) node: String,
    /// Reason to record. If you cordon a node again without --reason, the earlier reason is kept
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = text::parse_words)]
    pub(crate) reason: String,
}
