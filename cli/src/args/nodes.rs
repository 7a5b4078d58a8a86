//! Arguments of `wcdn edges`.

use clap::{Args as ClapArgs, Subcommand};

use super::{
    EventsArgs, ReceiptArgs, WaitArgs,
    help::{self, examples},
    regions::{self, RegionsArgs},
};
use crate::text;

#[derive(Debug, ClapArgs)]
pub(crate) struct NodesArgs {
    #[command(subcommand)]
    pub(crate) command: Option<NodesCommand>,
}

#[derive(Debug, Subcommand)]
pub(crate) enum NodesCommand {
    /// List edges, including offline ones
    #[command(after_long_help = examples(&["wcdn edges list"]))]
    List,
    /// Show an edge's state, version and load
    #[command(after_long_help = examples(&["wcdn edges show us-west-1"]))]
    Show {
        /// Edge name
        edge: String,
    },
    /// Take an edge out of service, so that load balancers stop sending it traffic
    ///
    /// A cordoned edge fails its readiness check, but still serves the requests that reach it.
    #[command(after_long_help = examples(&["wcdn edges cordon us-west-1 --reason 'disk replacement'"]))]
    Cordon(CordonArgs),
    /// Return a cordoned edge to service
    #[command(after_long_help = examples(&["wcdn edges uncordon us-west-1"]))]
    Uncordon(CordonArgs),
    /// Hide an offline edge until it reconnects. A hidden edge is left out of the edge list, alerts and the results of
    /// changes such as purges
    #[command(name = "delete", alias = "forget")]
    #[command(after_long_help = examples(&["wcdn edges delete us-west-1"]))]
    Forget {
        /// Edge name
        #[arg(value_name = "EDGE")]
        node: String,
    },
    /// Send a test message to every edge, to check that purges and other changes can reach them
    #[command(after_long_help = examples(&["wcdn edges ping --wait"]) + help::CHANGE)]
    Ping(WaitArgs),
    /// Show whether the edges have applied a change, such as a purge; --verbose lists each edge and its latency
    ///
    /// The exit code is 5 if any edge has not applied the change.
    #[command(after_long_help = examples(&["wcdn edges receipt \"$CHANGE_ID\" --wait"]) + help::RECEIPT)]
    Receipt(ReceiptArgs),
    /// Show the event log, which records every change that is sent to the edges
    #[command(after_long_help = examples(&["wcdn edges events", "wcdn edges events --after 1:42 --follow"]) + help::EVENTS)]
    Events(EventsArgs),
    /// Regions: list, drain, resume. The short form is `wcdn regions`
    #[command(after_long_help = examples(&["wcdn edges regions list"]) + regions::HELP)]
    Regions(RegionsArgs),
}

#[derive(Debug, ClapArgs)]
pub(crate) struct CordonArgs {
    /// Edge name
    #[arg(value_name = "EDGE")]
    pub(crate) node: String,
    /// Reason to record. If you cordon an edge again without --reason, the earlier reason is kept
    #[arg(long, value_name = "TEXT", default_value = "", hide_default_value = true, value_parser = text::parse_words)]
    pub(crate) reason: String,
}
